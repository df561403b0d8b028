//! The commands `config routes show` and `config routes test`.

use campana_core::time::duration::format_prometheus;
use campana_model::route::{GroupBy, Route, Tree};

use crate::{
    args, configuration,
    session::{Failure, Session, print},
};

/// Shows the tree.
pub(crate) fn show(session: &Session) -> Result<(), Failure> {
    let tree = configuration::load(session)?.tree;
    print(&match session.text("format") {
        "mermaid" => mermaid(&tree),
        "dot" => dot(&tree),
        _ => {
            let root = TreeLine::of(&tree, tree.root(), &|route| Some(full_label(route)));
            format!("Routing tree:\n{}\n", draw(&root))
        }
    })
}

/// Prints the receivers that an alert is routed to.
pub(crate) fn test(session: &Session) -> Result<(), Failure> {
    // amtool ends these messages with an extra line feed.
    let ended = |e: Failure| if session.is_amtool() { format!("{e}\n") } else { e };
    let tree = configuration::load(session).map_err(ended)?.tree;
    let labels = args::sample(session).map_err(ended)?;
    let mut ids = Vec::new();
    tree.matches(&labels, &mut ids);
    let mut out = String::new();
    if session.switch("tree") {
        let mut on_path = ids.clone();
        let mut at = 0;
        while let Some(&id) = on_path.get(at) {
            on_path.extend(tree.route(id).parent);
            at += 1;
        }
        let label = |route: &Route| {
            let is_end = ids.contains(&route.id);
            let receiver = if is_end { receiver(route) } else { String::new() };
            on_path.contains(&route.id).then(|| format!("{}{receiver}", name(route)))
        };
        let root = TreeLine::of(&tree, tree.root(), &label);
        out.push_str(&format!("Matching routes:\n{}\n\n", draw(&root)));
    }
    let receivers: Vec<&str> = ids.iter().map(|id| &*tree.route(*id).receiver).collect();
    let receivers = receivers.join(",");
    out.push_str(&format!("{receivers}\n"));
    print(&out)?;
    match session.optional("verify.receivers") {
        Some(expected) if expected != receivers => Err(format!(
            "expected receivers did not match resolved receivers: expected {expected}, got \
             {receivers}"
        )),
        _ => Ok(()),
    }
}

/// Returns a route's matchers, or `default-route` if it has none.
fn name(route: &Route) -> String {
    if route.matchers.is_empty() { "default-route".to_owned() } else { route.matchers.to_string() }
}

fn receiver(route: &Route) -> String {
    format!("  receiver: {}", route.receiver)
}

fn full_label(route: &Route) -> String {
    let continues = if route.continues { "  continue: true" } else { "" };
    format!("{}{continues}{}", name(route), receiver(route))
}

/// A line of the printed tree, with its children.
struct TreeLine {
    line: Option<String>,
    below: Vec<Self>,
}

impl TreeLine {
    fn of(tree: &Tree, route: &Route, label: &dyn Fn(&Route) -> Option<String>) -> Self {
        let below = route.children.iter().map(|id| Self::of(tree, tree.route(*id), label));
        let below = below.filter(|node| node.line.is_some()).collect();
        Self { line: label(route), below }
    }
}

fn draw(root: &TreeLine) -> String {
    fn below(out: &mut String, node: &TreeLine, indent: &str, is_last: bool) {
        let (branch, more) =
            if is_last { ("└── ", "    ") } else { ("├── ", "│   ") };
        out.push_str(&format!("{indent}{branch}{}\n", node.line.as_deref().unwrap_or_default()));
        let indent = format!("{indent}{more}");
        for (i, child) in node.below.iter().enumerate() {
            below(out, child, &indent, i + 1 == node.below.len());
        }
    }
    let mut out = String::from(".\n");
    below(&mut out, root, "", true);
    out
}

/// Returns the lines of a route's label in a diagram.
fn details(tree: &Tree, route: &Route) -> Vec<String> {
    let above = route.parent.map(|id| tree.route(id));
    let mut details = vec![name(route), format!("→ {}", route.receiver)];
    if above.is_none_or(|above| above.group_by != route.group_by) {
        details.push(match &route.group_by {
            GroupBy::All => "by all labels".to_owned(),
            GroupBy::Names(names) if names.is_empty() => "in one group".to_owned(),
            GroupBy::Names(names) => format!("by {}", names.join(", ")),
        });
    }
    let times = |route: &Route| {
        [route.group_wait, route.group_interval, route.repeat_interval].map(format_prometheus)
    };
    if above.is_none_or(|above| times(above) != times(route)) {
        let [wait, interval, repeat] = times(route);
        details.push(format!("wait {wait}, interval {interval}, repeat {repeat}"));
    }
    for (what, names) in
        [("mute", &route.mute_time_intervals), ("active", &route.active_time_intervals)]
    {
        if !names.is_empty() {
            details.push(format!("{what}: {}", names.join(", ")));
        }
    }
    details
}

fn mermaid(tree: &Tree) -> String {
    let escape = |text: &str| {
        text.chars()
            .map(|c| match c {
                '#' | '"' | '<' | '>' | '&' | '\\' | '`' => format!("#{};", u32::from(c)),
                c => c.to_string(),
            })
            .collect::<String>()
    };
    let mut out = String::from("flowchart LR\n");
    for route in tree {
        let details: Vec<String> =
            details(tree, route).iter().map(|detail| escape(detail)).collect();
        out.push_str(&format!("    r{}[\"{}\"]\n", route.id.0, details.join("<br>")));
    }
    for route in tree {
        for child in route.children.iter().map(|id| tree.route(*id)) {
            // A dotted edge means that the following siblings are tried as well.
            let line = if child.continues { "-. continue .->" } else { "-->" };
            out.push_str(&format!("    r{} {line} r{}\n", route.id.0, child.id.0));
        }
    }
    out
}

fn dot(tree: &Tree) -> String {
    let escape = |text: &str| text.replace('\\', "\\\\").replace('"', "\\\"");
    let mut out = String::from(
        "digraph routes {\n    rankdir=LR;\n    node [shape=box, style=rounded, \
         fontname=\"sans-serif\"];\n",
    );
    for route in tree {
        let details: Vec<String> =
            details(tree, route).iter().map(|detail| escape(detail)).collect();
        out.push_str(&format!("    r{} [label=\"{}\"];\n", route.id.0, details.join("\\n")));
    }
    for route in tree {
        for child in route.children.iter().map(|id| tree.route(*id)) {
            let style = if child.continues { " [style=dashed, label=\"continue\"]" } else { "" };
            out.push_str(&format!("    r{} -> r{}{style};\n", route.id.0, child.id.0));
        }
    }
    out.push_str("}\n");
    out
}
