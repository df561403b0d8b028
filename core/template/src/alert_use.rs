//! Finds how much a template needs to know about the alerts of its data.

use alloc::{collections::BTreeSet, sync::Arc};

use crate::ast::{List, Node, Operand, OperandKind, Pipe, Templates, Tree};

/// How much of the alerts a template can read. A later variant includes the earlier ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum AlertUse {
    /// Nothing.
    #[default]
    None,
    /// `.Status`, `.CommonLabels` or `.CommonAnnotations`.
    Summary,
    /// `.Alerts`, or the data as a whole, as in `toJson .`.
    Each,
}

/// Returns what a template and those that it calls can read, in any branch.
pub(super) fn of(templates: &Templates, root: &Tree) -> AlertUse {
    let mut search = Search { templates, called: BTreeSet::new(), found: AlertUse::None };
    search.list(&root.root, true);
    let mut visited = BTreeSet::new();
    // A loop, because a chain of calls can be longer than the stack allows.
    while let Some(name) = search.called.pop_first() {
        if let Some(tree) = search.templates.get(&name).filter(|_| visited.insert(name.clone())) {
            search.list(&tree.root, true);
        }
    }
    search.found
}

/// The fields of the data are the only way to its alerts. So a value that comes from a field needs
/// no further search, and a template that is called with such a value needs none either.
struct Search<'a> {
    templates: &'a Templates,
    /// The templates that are called with the data, and not searched yet.
    called: BTreeSet<Arc<str>>,
    found: AlertUse,
}

impl Search<'_> {
    fn list(&mut self, list: &List, dot_is_data: bool) {
        for node in list {
            match node {
                Node::Text(..) | Node::Break(_) | Node::Continue(_) => {}
                Node::Action(action) => self.pipe(&action.pipe, dot_is_data),
                Node::If(branch) | Node::With(branch) | Node::Range(branch) => {
                    self.pipe(&branch.pipe, dot_is_data);
                    self.list(&branch.list, dot_is_data && matches!(node, Node::If(_)));
                    if let Some(other) = &branch.other {
                        self.list(other, dot_is_data);
                    }
                }
                Node::Template(call) => match &call.pipe {
                    Some(pipe) if is_only_data(pipe, dot_is_data) => {
                        self.called.insert(call.name.clone());
                    }
                    Some(pipe) => self.pipe(pipe, dot_is_data),
                    None => {}
                },
            }
        }
    }

    fn pipe(&mut self, pipe: &Pipe, dot_is_data: bool) {
        for operand in pipe.cmds.iter().flat_map(|command| &command.args) {
            self.operand(operand, dot_is_data);
        }
    }

    fn operand(&mut self, operand: &Operand, dot_is_data: bool) {
        match &operand.kind {
            _ if is_data(operand, dot_is_data) => self.found = AlertUse::Each,
            OperandKind::Field(names) if dot_is_data => self.field(&names[0]),
            OperandKind::Variable(names) if *names[0] == *"$" => self.field(&names[1]),
            OperandKind::Pipe(pipe) => self.pipe(pipe, dot_is_data),
            OperandKind::Chain(head, _) => self.operand(head, dot_is_data),
            _ => {}
        }
    }

    /// Takes a field of the data.
    fn field(&mut self, name: &str) {
        self.found = self.found.max(match name {
            "Aggregation" | "ExternalURL" | "GroupKey" | "GroupLabels" | "NotificationReason"
            | "Receiver" | "RouteLabels" => AlertUse::None,
            "CommonAnnotations" | "CommonLabels" | "Status" => AlertUse::Summary,
            _ => AlertUse::Each,
        });
    }
}

fn is_data(operand: &Operand, dot_is_data: bool) -> bool {
    match &operand.kind {
        OperandKind::Dot => dot_is_data,
        OperandKind::Variable(names) => names.len() == 1 && *names[0] == *"$",
        _ => false,
    }
}

fn is_only_data(pipe: &Pipe, dot_is_data: bool) -> bool {
    let [command] = &pipe.cmds[..] else { return false };
    pipe.decl.is_empty() && matches!(&command.args[..], [only] if is_data(only, dot_is_data))
}

#[cfg(test)]
mod tests {
    use super::AlertUse;
    use crate::Set;

    #[test]
    fn every_way_to_the_alerts_is_found() {
        let set = Set::with_defaults();
        for (text, expected) in [
            ("plain", AlertUse::None),
            ("{{ .GroupLabels.Alerts }}{{ .Receiver | toUpper }}", AlertUse::None),
            ("{{ with .GroupLabels.team }}{{ . }}{{ end }}", AlertUse::None),
            (r#"{{ template "__alertmanager" . }}"#, AlertUse::None),
            ("{{ if .Receiver }}{{ .Status }}{{ end }}", AlertUse::Summary),
            ("{{ range .GroupLabels }}{{ $.CommonLabels.team }}{{ end }}", AlertUse::Summary),
            ("{{ with .Receiver }}{{ else }}{{ (.CommonLabels).a }}{{ end }}", AlertUse::Summary),
            ("{{ len .Alerts }}", AlertUse::Each),
            ("{{ toJson . }}", AlertUse::Each),
            ("{{ $data := . }}", AlertUse::Each),
            ("{{ with .Receiver }}{{ print $ }}{{ end }}", AlertUse::Each),
            (r#"{{ template "slack.default.title" . }}"#, AlertUse::Each),
            (
                r#"{{ define "a" }}{{ template "a" . }}{{ end }}{{ template "a" $ }}"#,
                AlertUse::None,
            ),
        ] {
            assert_eq!(set.alert_use(text), expected, "{text}");
        }
    }
}
