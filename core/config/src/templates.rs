//! The second phase of loading: parsing the template files, and a sample render of every template.

use alloc::{
    collections::BTreeSet,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::text;
use campana_client::http::{Auth, TlsConfig};
use campana_integrations::{
    Integration,
    sample_render::{Role, SampleRenderer, TemplateDefect, TemplateFailure},
};
use campana_template::Set;
use campana_yaml::{Node, Problem};

use crate::{
    Config, ConfigError, Warning, glob,
    hold::has_templates,
    lint::is_phone,
    location::{find, find_texts},
    source::file_problem,
    walk::Schema,
};

/// A file that one of [`Config::template_globs`] matched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TemplateFile {
    /// Its path, for messages. The file name is also the name of the file's top-level template.
    pub path: String,
    /// Its content.
    pub text: Vec<u8>,
}

/// The files that a configuration needs before it can be used. The caller that has file access
/// rejects the configuration if one is missing, as Alertmanager does when it builds its receivers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RequiredFiles {
    /// The glob patterns of the template files.
    pub globs: Vec<String>,
    /// TLS settings that have to be usable.
    pub tls: Vec<TlsConfig>,
    /// Files that have to be readable. They are read again for every attempt.
    pub files: Vec<String>,
    /// Files with secrets and addresses of receivers. If one is missing, its integration cannot
    /// notify; that deserves a warning but is no reason to reject the rest. A request for nothing
    /// but secrets fails if one of them is unusable, which is how a reload gets that warning.
    pub secrets: Vec<String>,
}

impl RequiredFiles {
    /// Returns whether no file is required; `secrets` do not count, since they may be missing.
    pub fn is_empty(&self) -> bool {
        self.globs.is_empty() && self.tls.is_empty() && self.files.is_empty()
    }
}

/// The warning about templates that were written for one group, in a receiver with a limit.
const BLANK_SUMMARY: &str = "a summary above the limit has several groups, and these templates \
    would not name its most severe alert; add \
    {{ if .IsSummary }}{{ template \"campana.summary\" . }}{{ end }}";

impl Config {
    /// Parses the template files, in the order of the patterns and by name within each, and renders
    /// every template of every receiver in use with sample data. A failure is only a warning: the
    /// template may work with other alerts, and most fields are optional in a notification. A
    /// configuration that is already complete is returned unchanged.
    ///
    /// # Errors
    /// A file is not a valid template.
    pub fn complete(mut self, files: &[TemplateFile]) -> Result<Self, ConfigError> {
        if self.templates.is_some() {
            return Ok(self);
        }
        let mut set = Set::with_defaults().in_zone(&self.local);
        for file in files {
            let name = file.path.rsplit('/').next().unwrap_or_default();
            let (text, is_text) = match text::decode(&file.text) {
                Ok(text) => (text, true),
                Err(_) => (String::from_utf8_lossy(&file.text), false),
            };
            if !is_text {
                let text = "the file is not valid UTF-8; invalid bytes are replaced with U+FFFD";
                self.warnings.push(Warning(file_problem(format!("{}: {text}", file.path))));
            }
            self.template_files.insert(file.path.clone(), has_templates(&text));
            set.parse(name, &text).map_err(|error| {
                let line = error.line(name).unwrap_or(1);
                let problem = Problem { line, ..file_problem(error.to_string()) };
                ConfigError { file: file.path.clone(), problems: Vec::from([problem]) }
            })?;
        }
        let mut renderer = SampleRenderer::new(&set);
        self.check_templates(&mut renderer, files);
        self.relocate_warnings();
        self.templates = Some(set);
        Ok(self)
    }

    /// Warns about failing templates of the receivers in use.
    fn check_templates(&mut self, renderer: &mut SampleRenderer<'_>, files: &[TemplateFile]) {
        let document = self.document.take();
        let unmatched_hint = self.unmatched_hint(files);
        let others = self.untold.len();
        for (i, receiver) in self.receivers.iter().enumerate().filter(|(_, it)| it.used) {
            for integration in &receiver.integrations {
                let path =
                    format!("receivers[{i}].{}[{}]", integration.kind.list(), integration.index);
                let warning = |path: String, text: &str| {
                    let node = document.as_deref().and_then(|it| find(it, &path));
                    let (line, column) = node.map_or((1, 1), |node| (node.line, node.column));
                    let text = format!("receiver {:?}: {text}", receiver.name);
                    Warning(Problem::new(line, column, path, text))
                };
                if self.takes_replies(&receiver.name)
                    && let Some(text) = renderer.missing_code(&receiver.name, integration)
                {
                    self.warnings.push(warning(format!("{path}.message"), &text));
                }
                if self.limit(&receiver.name).is_some()
                    && !is_phone(&integration.kind)
                    && renderer.has_blank_summary(&receiver.name, integration)
                {
                    self.warnings.push(warning(path.clone(), BLANK_SUMMARY));
                }
                for defect in renderer.flaws(&receiver.name, integration) {
                    let hint = if renderer.lacks_template(&defect) { &unmatched_hint } else { "" };
                    let text = describe_failure(&receiver.name, integration, &defect, hint);
                    let text = self.expanded.hide(&text);
                    let list = Schema::shared().key("receiver", integration.kind.list());
                    let fails_check = defect.is_certain
                        && defect.role == Role::Needed
                        && hint.is_empty()
                        && list.is_some_and(|list| list.is_campana_only);
                    for (path, node) in locations(document.as_deref(), &path, &defect) {
                        let (line, column) = node.map_or((1, 1), |node| (node.line, node.column));
                        let warning = Warning(Problem::new(line, column, path, text.clone()));
                        self.failures.extend(fails_check.then(|| warning.clone()));
                        if defect.is_certain {
                            self.untold.push(warning.clone());
                        }
                        self.warnings.push(warning);
                    }
                }
            }
        }
        // One template may have several errors.
        let broken = self.untold[others..].iter().map(|Warning(problem)| &*problem.path);
        let broken: BTreeSet<&str> = broken.collect();
        self.broken_templates = broken.len();
    }

    /// Returns the [patterns](Self::template_globs) that match none of the files.
    pub fn unmatched_globs(&self, files: &[TemplateFile]) -> Vec<String> {
        let has_none =
            |pattern: &&String| !files.iter().any(|file| glob::matches_path(pattern, &file.path));
        self.template_globs.iter().filter(has_none).cloned().collect()
    }

    /// Returns a message suffix that lists the patterns without a matching file, which may explain
    /// an undefined template.
    fn unmatched_hint(&self, files: &[TemplateFile]) -> String {
        match &*self.unmatched_globs(files) {
            [] => String::new(),
            patterns => {
                format!("; templates: no file on this host matches {}", patterns.join(" and "))
            }
        }
    }

    /// Returns the files that the configuration needs before it can be used.
    pub fn needs(&self) -> RequiredFiles {
        let used = self.receivers.iter().filter(|receiver| receiver.used);
        let kinds = used.flat_map(|it| &it.integrations).map(|it| &it.kind);
        let files = kinds.flat_map(|kind| kind.early_files()).map(|path| path.to_string());
        RequiredFiles {
            globs: self.template_globs.clone(),
            tls: self.tls_material(),
            files: files.collect(),
            secrets: self.secret_files(),
        }
    }

    /// Returns the TLS settings in use that name certificates or keys.
    fn tls_material(&self) -> Vec<TlsConfig> {
        let mut found: Vec<TlsConfig> = Vec::new();
        let mut add = |tls: Option<&TlsConfig>| {
            let Some(tls) = tls else { return };
            let has_any = tls.ca.is_some() || tls.cert.is_some() || tls.key.is_some();
            if has_any && !found.contains(tls) {
                found.push(tls.clone());
            }
        };
        add(self.tracing.as_ref().and_then(|tracing| tracing.tls_config.as_ref()));
        let used = self.receivers.iter().filter(|receiver| receiver.used);
        for integration in used.flat_map(|receiver| &receiver.integrations) {
            let http = &integration.http;
            add(http.tls.as_ref());
            if let Auth::OAuth2(oauth2) = &http.auth {
                add(oauth2.tls.as_ref());
            }
            add(integration.kind.mail_tls());
        }
        let recorder = self.event_recorder.iter().flat_map(|recorder| &recorder.webhook_outputs);
        for http in recorder.filter_map(|output| output.http_config.as_ref()) {
            add(http.tls.as_ref());
            if let Auth::OAuth2(oauth2) = &http.auth {
                add(oauth2.tls.as_ref());
            }
        }
        found
    }

    /// Returns the template set, which is empty before [`complete`](Self::complete).
    pub fn template_set(&self) -> Set {
        self.templates.clone().unwrap_or_default()
    }
}

/// Describes a template error and its effect on notifications.
fn describe_failure(
    receiver: &str,
    integration: &Integration,
    defect: &TemplateDefect,
    unmatched_hint: &str,
) -> String {
    let TemplateFailure { field, error } = &defect.broken;
    if !defect.is_certain {
        let kind = integration.name;
        let index = integration.index;
        let location = if field.is_empty() { String::new() } else { format!(" in {field}") };
        return format!(
            "receiver {receiver:?}: rendering a sample notification for {kind}[{index}] \
             fails{location}: {error}"
        );
    }
    let end = match defect.role {
        Role::Told => "so the fallback message is sent",
        Role::Beside => "so the notification is sent without it",
        Role::Needed => "so no notification can be sent",
    };
    format!("receiver {receiver:?}: this template always fails, {end}: {error}{unmatched_hint}")
}

/// Returns the paths and nodes of the strings that contain the failing template in the integration
/// at `path`. If no string contains it, returns the node of the whole integration.
fn locations<'a>(
    document: Option<&'a Node>,
    path: &str,
    defect: &TemplateDefect,
) -> Vec<(String, Option<&'a Node>)> {
    let integration = document.and_then(|document| find(document, path));
    if let Some(integration) = integration.filter(|_| !defect.template.is_empty()) {
        let found = find_texts(integration, path, &defect.template);
        if !found.is_empty() {
            return found.into_iter().map(|(path, node)| (path, Some(node))).collect();
        }
    }
    let path = match &*defect.broken.field {
        "" => path.to_string(),
        field => format!("{path}.{field}"),
    };
    [(path, integration)].into()
}
