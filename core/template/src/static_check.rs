//! Static checks for errors that are certain to occur when execution reaches them: calls of
//! undefined templates, and fields that the data does not have.
//!
//! Nothing is executed. The walk follows every branch and template call with a sample value of each
//! type, and reports nothing about values of unknown type.

use alloc::{collections::BTreeSet, format, vec::Vec};

use crate::{
    ast::{At, Branch, Command, List, Node, Operand, OperandKind, Pipe, Templates, Tree},
    error::{ExecError, ExecErrorKind},
    exec, method,
    set::Set,
    value::{Text, Value},
};

/// Maximum static errors reported per template string; the next load reports the remaining ones.
pub(crate) const TEMPLATE_ERRORS_MAX: usize = 10;

/// A sample value that represents its type; `None` if the type is unknown.
type Sample = Option<Value>;

impl Set {
    /// Returns the static errors of a template string, which are those that rendering would give;
    /// empty if none is certain. No list in `data` may be empty.
    pub fn static_errors(&self, text: &str, is_html: bool, data: &Value) -> Vec<ExecError> {
        let program = match self.compile(text) {
            Ok(Some(program)) => program,
            Ok(None) => return Vec::new(),
            Err(error) => return [error].into(),
        };
        let found = Walk::new(&program.templates, &program.root).run(data);
        if found.is_empty()
            && is_html
            && let Err(error) = self.escape(&program)
        {
            return [error].into();
        }
        found
    }
}

struct Walk<'a> {
    templates: &'a Templates,
    /// The unnamed template.
    root: &'a Tree,
    /// The template being checked.
    tree: &'a Tree,
    /// Called templates that remain to be checked, with their arguments.
    pending: Vec<(&'a Tree, Sample)>,
    /// The templates that were already queued, with their argument types.
    called: BTreeSet<(Text, &'static str)>,
    variables: Vec<(Text, Sample)>,
    found: Vec<ExecError>,
}

impl<'a> Walk<'a> {
    fn new(templates: &'a Templates, root: &'a Tree) -> Self {
        Self {
            templates,
            root,
            tree: root,
            pending: Vec::new(),
            called: BTreeSet::new(),
            variables: Vec::new(),
            found: Vec::new(),
        }
    }

    fn run(mut self, data: &Value) -> Vec<ExecError> {
        self.pending.push((self.root, Some(data.clone())));
        while let Some((tree, dot)) = self.pending.pop() {
            self.tree = tree;
            self.variables = [("$".into(), dot.clone())].into();
            self.list(&dot, &tree.root);
        }
        self.found
    }

    fn note(&mut self, at: At<'_>, why: &str) {
        self.add(exec::failure(self.tree, at, ExecErrorKind::Other, why));
    }

    fn add(&mut self, error: ExecError) {
        if self.found.len() < TEMPLATE_ERRORS_MAX && !self.found.contains(&error) {
            self.found.push(error);
        }
    }

    fn list(&mut self, dot: &Sample, list: &'a List) {
        for node in list {
            match node {
                Node::Text(..) | Node::Break(_) | Node::Continue(_) => {}
                Node::Action(action) => drop(self.pipe(dot, &action.pipe)),
                Node::If(branch) => self.branch(dot, branch, |_| dot.clone()),
                Node::With(branch) => self.branch(dot, branch, |value| value),
                Node::Range(branch) => self.range(dot, branch),
                Node::Template(call) => {
                    let with = match &call.pipe {
                        Some(pipe) => self.pipe(dot, pipe),
                        None => None,
                    };
                    let known = match &*call.name {
                        "" => Some(self.root),
                        name => self.templates.get(name),
                    };
                    match known {
                        Some(tree) => self.call(tree, with),
                        None => self.add(exec::undefined_template(self.tree, call)),
                    }
                }
            }
        }
    }

    fn call(&mut self, tree: &'a Tree, with: Sample) {
        let type_name = with.as_ref().map_or("", Value::type_name);
        if self.called.insert((tree.name.clone(), type_name)) {
            self.pending.push((tree, with));
        }
    }

    fn branch(&mut self, dot: &Sample, branch: &'a Branch, inner: impl FnOnce(Sample) -> Sample) {
        let outside = self.variables.len();
        let value = self.pipe(dot, &branch.pipe);
        self.list(&inner(value), &branch.list);
        if let Some(other) = &branch.other {
            self.list(dot, other);
        }
        self.variables.truncate(outside);
    }

    fn range(&mut self, dot: &Sample, branch: &'a Branch) {
        let outside = self.variables.len();
        let all = self.commands(dot, &branch.pipe);
        let item = match &all {
            Some(Value::Kv(_)) => Some(Value::text("")),
            Some(list) => list.item(0).filter(|item| !item.dynamic).map(|item| item.value),
            None => None,
        };
        match &*branch.pipe.decl {
            [] => {}
            [one] => self.declare(branch.pipe.assign, one, item.clone()),
            [first, second, ..] => {
                self.declare(branch.pipe.assign, first, None);
                self.declare(branch.pipe.assign, second, item.clone());
            }
        }
        self.list(&item, &branch.list);
        if let Some(other) = &branch.other {
            self.list(dot, other);
        }
        self.variables.truncate(outside);
    }

    fn pipe(&mut self, dot: &Sample, pipe: &'a Pipe) -> Sample {
        let value = self.commands(dot, pipe);
        for name in &pipe.decl {
            self.declare(pipe.assign, name, value.clone());
        }
        value
    }

    fn declare(&mut self, is_assigned: bool, name: &Text, value: Sample) {
        if !is_assigned {
            self.variables.push((name.clone(), value));
            return;
        }
        let known = self.variables.iter_mut().rev().find(|(known, _)| known == name);
        if let Some((_, known)) = known {
            // If the types differ, the variable's later type depends on the branch taken.
            let type_of = |value: &Sample| value.as_ref().map(Value::type_name);
            if type_of(known) != type_of(&value) {
                *known = None;
            }
        }
    }

    fn commands(&mut self, dot: &Sample, pipe: &'a Pipe) -> Sample {
        let mut value = None;
        for (i, command) in pipe.cmds.iter().enumerate() {
            value = self.command(dot, command, i > 0);
        }
        value
    }

    fn command(&mut self, dot: &Sample, command: &'a Command, is_fed: bool) -> Sample {
        let (first, args) = command.args.split_first()?;
        let value = self.operand(dot, first);
        for arg in args {
            self.operand(dot, arg);
        }
        // The result type of a function or method with arguments is unknown.
        if args.is_empty() && !is_fed { value } else { None }
    }

    fn operand(&mut self, dot: &Sample, operand: &'a Operand) -> Sample {
        match &operand.kind {
            OperandKind::Dot => dot.clone(),
            OperandKind::Str(..) => Some(Value::text("")),
            OperandKind::Pipe(pipe) => self.pipe(dot, pipe),
            OperandKind::Field(names) => self.path(dot.clone(), names, operand),
            OperandKind::Variable(names) => {
                let (name, names) = names.split_first()?;
                let known = self.variables.iter().rev().find(|(known, _)| known == name);
                let value = known.and_then(|(_, value)| value.clone());
                self.path(value, names, operand)
            }
            OperandKind::Chain(head, names) => {
                let value = self.operand(dot, head);
                self.path(value, names, operand)
            }
            OperandKind::Nil
            | OperandKind::Bool(_)
            | OperandKind::Number(_)
            | OperandKind::Identifier(_) => None,
        }
    }

    fn path(&mut self, from: Sample, names: &[Text], operand: &Operand) -> Sample {
        let mut value = from?;
        for name in names {
            value = self.field(&value, name, operand)?;
        }
        Some(value)
    }

    fn field(&mut self, value: &Value, name: &str, operand: &Operand) -> Sample {
        if let Some(method) = method::lookup(value, name) {
            let call = method.call.ok().filter(|_| method.params.is_empty())?;
            return call(value, &[]).ok();
        }
        if let Some(field) = value.field(name) {
            return Some(field);
        }
        if let Some(field) = exec::computed_field(value, name, value, None) {
            return Some(field);
        }
        match value {
            Value::Kv(_) => Some(Value::text("")),
            Value::Nil | Value::Map(..) => None,
            _ => {
                let type_name = value.type_name();
                let why = format!("can't evaluate field {name} in type {type_name}");
                self.note(At::Operand(operand), &why);
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::{
        string::{String, ToString as _},
        vec,
    };

    use super::*;
    use crate::{Data, Env};

    const DATA: &str = r#"{"status": "firing", "externalURL": "http://h", "receiver": "r",
        "commonLabels": {"a": "b"}, "groupLabels": {"a": "b"}, "alerts": [
            {"status": "firing", "labels": {"a": "b"}, "annotations": {"s": "t"}},
            {"status": "resolved", "labels": {"a": "b"}, "annotations": {"s": "t"}}]}"#;

    const FILE: &str = r#"
        {{ define "dead" }}{{ template "nowhere" . }}{{ end }}
        {{ define "fine" }}{{ range .Alerts }}{{ .Labels.x }}{{ end }}{{ end }}
        {{ define "of an alert" }}{{ .Labels.x }}{{ .GroupLabels.x }}{{ end }}
        {{ define "deep" }}{{ if .CommonLabels.x }}{{ template "deeper" . }}{{ end }}{{ end }}
        {{ define "deeper" }}{{ template "deep" . }}{{ template "nowhere" . }}{{ end }}"#;

    fn set() -> Set {
        let mut set = Set::with_defaults();
        set.parse("f.tmpl", FILE).expect("templates");
        set
    }

    fn data() -> Value {
        Value::Data(Data::from_json(DATA).expect("data").into())
    }

    #[test]
    fn valid_templates_have_no_static_errors() {
        let set = set();
        let defaults = set.names().filter(|name| name.contains(".default."));
        let calls = defaults.map(|name| format!("{{{{ template {name:?} . }}}}"));
        let mut texts: Vec<String> = calls.collect();
        texts.extend(
            [
                "",
                "no template",
                r#"{{ template "fine" . }}"#,
                "{{ range .Alerts.Firing }}{{ .StartsAt.Unix }}{{ .Labels.SortedPairs }}{{ end }}",
                "{{ range $i, $a := .Alerts }}{{ $a.Annotations.x }}{{ $.Status }}{{ end }}",
                "{{ with .CommonLabels.team }}{{ . }}{{ else }}{{ .Status }}{{ end }}",
                "{{ (index .Alerts 0).Whatever }}{{ slice .Receiver 5 9 }}",
                "{{ $x := . }}{{ range .Alerts }}{{ $x = . }}{{ end }}{{ $x.Labels }}",
                r#"{{ define "own" }}{{ .Status }}{{ end }}{{ template "own" . }}"#,
                "{{ range .CommonLabels.SortedPairs }}{{ .Name }}={{ .Value }}{{ end }}",
            ]
            .map(String::from),
        );
        for text in texts {
            for is_html in [false, true] {
                let found = set.static_errors(&text, is_html, &data());
                assert_eq!(found, [], "{text}");
            }
        }
    }

    #[test]
    fn static_errors_have_the_message_of_the_rendering_error() {
        let set = set();
        for (text, whys) in [
            ("{{ .Nope }}", vec!["can't evaluate field Nope in type template.Data"]),
            ("{{", vec!["unclosed action"]),
            ("{{ nope . }}", vec![r#"function "nope" not defined"#]),
            (r#"{{ template "nowhere" . }}"#, vec![r#"template "nowhere" not defined"#]),
            (
                "{{ range .Alerts }}{{ .Lables.x }}{{ end }}{{ .CommonLabels.a.b }}",
                vec!["field Lables in type template.Alert", "field b in type string"],
            ),
            (
                r#"{{ range .Alerts }}{{ template "of an alert" . }}{{ end }}"#,
                vec!["f.tmpl:4:64: executing \"of an alert\" at <.GroupLabels.x>: can't"],
            ),
        ] {
            let found = set.static_errors(text, false, &data());
            assert_eq!(found.len(), whys.len(), "{text}: {found:?}");
            for (found, why) in found.iter().zip(whys) {
                assert!(found.to_string().contains(why), "{text}: {found}");
            }
            let error = set.render(text, &data(), &Env::default()).expect_err("it fails");
            assert_eq!(error, found[0]);
        }
    }

    #[test]
    fn branches_that_a_sample_render_skips_are_checked() {
        let set = set();
        let text = r#"{{ template "deep" . }}"#;
        assert_eq!(set.render(text, &data(), &Env::default()).as_deref(), Ok(""));
        let found = set.static_errors(text, false, &data());
        assert_eq!(found.len(), 1, "{found:?}");
        let error = found[0].to_string();
        assert!(error.contains("f.tmpl:6:") && error.ends_with(r#""nowhere" not defined"#));
    }

    #[test]
    fn the_kind_of_an_error_does_not_depend_on_its_message() {
        let (set, data, env) = (set(), data(), Env::default());
        for (text, is_undefined) in [
            (r#"{{ template "nowhere" . }}"#, true),
            (r#"{{ range .Alerts }}{{ template "nowhere" . }}{{ end }}"#, true),
            ("{{ nope . }}", false),
            (r#"{{ slice "no such template >: exceeded " 99 }}"#, false),
        ] {
            for result in [set.render(text, &data, &env), set.render_html(text, &data, &env)] {
                let error = result.expect_err(text);
                let kind = (error.is_undefined_template(), error.is_limit());
                assert_eq!(kind, (is_undefined, false), "{error}");
            }
        }
    }

    #[test]
    fn html_that_cannot_be_escaped_is_found() {
        let text = "<a href='{{ .Status }}";
        assert_eq!(set().static_errors(text, false, &data()), []);
        let found = set().static_errors(text, true, &data());
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].to_string().contains("non-text context"), "{found:?}");
    }
}
