//! References to environment variables: `${env:NAME}` in [connection settings](crate::connection).
//!
//! A file with references is read twice. The first reading has placeholders, and yields every text
//! that is shown or stored. Only the second one has the values.

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::{hash::xxh64_seeded, url::redact};
use campana_client::{Environment, redactor::Redactor, url};
use campana_yaml::{Form, Node, Out, Problem, ProblemKind, Scalar, Value};

use crate::{connection::Syntax, source::tag_as_extensions_file, walk::Place};

/// The start of a reference.
pub(super) const OPENING: &str = "${env:";

/// The meaning of references.
#[derive(Clone, Copy)]
pub enum Expansion<'a> {
    /// They are literal text, as in Alertmanager.
    Off,
    /// They become placeholders, because nothing will be sent.
    Placeholders,
    /// They become the values of these variables.
    Values(&'a Environment),
}

/// Replaces references, and remembers them.
#[derive(Default)]
pub(super) struct References {
    /// The settings as written, by their placeholders.
    written: BTreeMap<String, String>,
    /// For each expanded setting, the advice to give if its value is invalid.
    advice: Vec<Problem>,
    pub(super) values: Redactor,
}

impl References {
    /// Replaces a setting that has references by a placeholder.
    pub(super) fn put_placeholder(&mut self, place: &Place<'_>, node: &mut Node) {
        let Some(text) = node.text().filter(|it| it.contains(OPENING)) else { return };
        let syntax = Syntax::of(place.section, place.key);
        let text = match (substitute(text, |_| Err(String::new())), syntax) {
            (Ok(unescaped), _) => unescaped,
            (Err(_), None) => return,
            (Err(_), Some(syntax)) => {
                let placeholder = syntax.placeholder(xxh64_seeded(text.as_bytes(), 0));
                // The literal part of a secret stays masked, like the credentials in a URL.
                if !place.type_name.starts_with("secret") {
                    let shown = if syntax.is_url() { redact(text) } else { text.into() };
                    self.written.insert(placeholder.clone(), shown);
                }
                placeholder
            }
        };
        set(node, &text, syntax);
    }

    /// Replaces the references of a setting by their values.
    pub(super) fn put_values(
        &mut self,
        place: &Place<'_>,
        node: &mut Node,
        variables: &Environment,
    ) -> Result<(), Problem> {
        let Some(text) = node.text().filter(|it| it.contains(OPENING)) else { return Ok(()) };
        let syntax = Syntax::of(place.section, place.key);
        let expanded = substitute(text, |name| {
            let syntax = syntax.ok_or_else(|| {
                format!(
                    "${{env:{name}}} is allowed only in secrets, addresses and recipients; write \
                     the value here, or $${{env:{name}}} for the literal text"
                )
            })?;
            let value = variables.get(name).filter(|it| !it.is_empty()).ok_or_else(|| {
                format!(
                    "environment variable {name} is unset or empty; set it before campana starts"
                )
            })?;
            let (value, key) = (value.expose(), place.key.name);
            self.values.add_url(value);
            // Errors may quote a part of the value.
            if syntax == Syntax::HostPort {
                value.rsplitn(2, ':').for_each(|it| self.values.add(it));
            }
            if syntax.is_url() {
                self.values.add(url::host(value));
            }
            if syntax == Syntax::Email {
                let addresses = value.split([',', ';', '<', '>', ' ']);
                addresses.filter(|it| it.contains('@')).for_each(|it| self.values.add(it));
            }
            let mut advice = format!("${{env:{name}}} must give {key} {}", syntax.description());
            if value.trim() != value {
                advice += ", without the spaces or line break around it";
            }
            self.advice.push(place.problem(advice));
            // A value is data, not a template.
            Ok(if place.key.is_template { value.replace("{{", "{{`{{`}}") } else { value.into() })
        });
        set(node, &expanded.map_err(|text| place.problem(text))?, syntax);
        Ok(())
    }

    /// Puts the references back into a printed configuration.
    pub(super) fn restore(&self, printed: &str) -> String {
        let Ok(Some(mut root)) = campana_yaml::load(printed) else { return printed.into() };
        self.restore_node(&mut root);
        Out::from(&root).emit()
    }

    fn restore_node(&self, node: &mut Node) {
        match &mut node.value {
            Value::List(items) => items.iter_mut().for_each(|it| self.restore_node(it)),
            Value::Map(entries) => entries.iter_mut().for_each(|it| self.restore_node(&mut it.1)),
            Value::Scalar(scalar) => {
                if let Some(written) = self.written.get(&*scalar.text) {
                    set(node, written, None);
                }
            }
        }
    }

    /// Replaces the message of a problem that a value caused, since it may quote a part of it.
    pub(super) fn conceal(&self, problem: &mut Problem) {
        let below = |path: &str| -> Vec<&str> {
            self.advice.iter().filter(|it| it.path.starts_with(path)).map(|it| &*it.text).collect()
        };
        let mut own = below(&problem.path);
        // An address has another path than the key that it fills.
        let is_here = |advice: &&Problem| {
            let mut line = advice.line;
            tag_as_extensions_file(&mut line);
            (line, advice.column) == (problem.line, problem.column)
        };
        if own.is_empty() {
            own.extend(self.advice.iter().filter(is_here).map(|advice| &*advice.text));
        }
        let advice = if own.is_empty() { below("global") } else { own }.join("; ");
        problem.text = format!("invalid value from the environment; {advice}");
        problem.kind = ProblemKind::Other;
    }
}

/// Adds the fix to a problem on a line of `text` that has a reference.
pub(super) fn explain(problem: &mut Problem, text: &[u8], expansion: Expansion<'_>) {
    let line = text.split(|it| *it == b'\n').nth((problem.line as usize).saturating_sub(1));
    if memchr::memmem::find(line.unwrap_or_default(), OPENING.as_bytes()).is_none() {
        return;
    }
    if problem.kind == ProblemKind::Syntax {
        problem.text += "; inside {...} and [...], put quotes around ${env:NAME}";
    } else if matches!(expansion, Expansion::Off) {
        problem.text += "; ${env:NAME} is expanded only with --config.expand-env";
    }
}

/// Replaces each reference once, and removes the escapes.
pub(super) fn substitute(
    mut text: &str,
    mut value_of: impl FnMut(&str) -> Result<String, String>,
) -> Result<String, String> {
    let is_name = |name: &str| {
        !name.is_empty() && name.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_')
    };
    let mut out = String::new();
    while let Some((before, after)) = text.split_once(OPENING) {
        if let Some(before) = before.strip_suffix('$') {
            out.extend([before, OPENING]);
            text = after;
            continue;
        }
        let (name, rest) = after.split_once('}').filter(|(name, _)| is_name(name)).ok_or(
            "invalid reference; write ${env:NAME} with letters, digits and _ and without a \
             default, or $${env: for the literal text",
        )?;
        out.extend([before, &value_of(name)?]);
        text = rest;
    }
    Ok(out + text)
}

/// Sets a scalar. The setting decides its type, not the text.
fn set(node: &mut Node, text: &str, syntax: Option<Syntax>) {
    node.value = Value::Scalar(match (syntax, text.trim().parse::<i64>()) {
        (Some(Syntax::Integer), Ok(it)) => {
            Scalar { text: it.to_string().into(), form: Form::Plain }
        }
        _ => Scalar { text: text.into(), form: Form::Text },
    });
}
