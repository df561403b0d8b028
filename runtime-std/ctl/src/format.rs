//! The output formats: simple, extended and JSON.

use std::{collections::BTreeMap, net::IpAddr};

use campana_base::text::export::for_terminal;
use campana_core::label::{Labels, quote::quote};
use campana_template::subjects_of;

use crate::{
    model::{
        Acknowledgement, Alert, Cluster, Page, Pairs, Peer, Silence, SilenceMatcher, Status,
        to_json,
    },
    session::{Failure, OutputFormat, Session, print, print_raw},
    tabs::{align, row},
};

/// Rows of a table, with tabs between the cells.
struct Table {
    text: String,
    is_terminal: bool,
    /// Whether that terminal shows colours.
    colours: bool,
}

impl Table {
    fn new(session: &Session, names: &[&str]) -> Self {
        let Session { is_terminal, colours, .. } = *session;
        let mut table = Self { text: String::new(), is_terminal, colours };
        table.row(names.iter().map(|name| (*name).to_owned()));
        table
    }

    fn row(&mut self, cells: impl IntoIterator<Item = String>) {
        for cell in cells {
            // Control characters in a label must not reach the terminal or break the columns.
            if self.is_terminal {
                self.text.push_str(&printable(&cell))
            } else {
                self.text.push_str(&cell)
            }
            self.text.push('\t');
        }
        self.text.push('\n');
    }

    fn print(self) -> Result<(), Failure> {
        let aligned = align(&self.text);
        if !self.colours {
            return print(&aligned);
        }
        let (head, rows) = aligned.split_once('\n').unwrap_or((&aligned, ""));
        print_raw(&format!("\x1b[1m{}\x1b[0m\n{}", head.trim_end(), paint_states(rows)))
    }
}

/// Replaces the control characters of a text, and escapes those that reorder it.
fn printable(text: &str) -> String {
    for_terminal(&text.replace(char::is_control, "␣")).into_owned()
}

/// Colours the state at the end of each row.
fn paint_states(rows: &str) -> String {
    let mut out = String::new();
    for row in rows.lines() {
        let row = row.trim_end();
        let colour = match row.rsplit("  ").next() {
            Some("active") => "31",
            Some("suppressed") => "33",
            Some("unprocessed") => "36",
            _ => "",
        };
        match (colour, row.rfind("  ")) {
            ("", _) | (_, None) => out.push_str(row),
            (colour, Some(at)) => {
                out.push_str(&format!("{}\x1b[{colour}m{}\x1b[0m", &row[..at + 2], &row[at + 2..]));
            }
        }
        out.push('\n');
    }
    out
}

/// Prints alerts, the oldest first. The columns that amtool lacks come before the last one.
pub(crate) fn alerts(
    session: &Session,
    mut alerts: Vec<Alert>,
    acknowledgements: &[Acknowledgement],
    paged: Option<Pairs>,
) -> Result<(), Failure> {
    if session.output_format() == OutputFormat::Json {
        return print(&to_json(&alerts));
    }
    alerts.sort_by_key(|alert| alert.starts_at.0.at);
    let layout = session.text("date.format");
    let value = |pairs: &Pairs, name: &str| pairs.get(name).cloned().unwrap_or_default();
    let column =
        |name, cell: &dyn Fn(&Alert) -> String| (name, Vec::from_iter(alerts.iter().map(cell)));
    let starts = column("Starts At", &|it| it.starts_at.format(layout));
    let mut columns = if session.output_format() == OutputFormat::Extended {
        Vec::from([
            column("Labels", &|it| pairs(&it.labels)),
            column("Annotations", &|it| pairs(&it.annotations)),
            starts,
            column("Ends At", &|it| it.ends_at.format(layout)),
            column("Generator URL", &|it| it.generator_url.clone()),
        ])
    } else {
        let mut columns = Vec::from([
            column("Alertname", &|it| value(&it.labels, "alertname")),
            starts,
            column("Summary", &|it| value(&it.annotations, "summary")),
        ]);
        // Scripts get the columns of amtool.
        if session.is_terminal && !session.is_amtool() {
            columns.push(("Subject", subjects(&alerts)));
        }
        columns
    };
    columns.extend(paged.map(|paged| column("Paged", &|it| value(&paged, &it.fingerprint))));
    let mut ascending = Vec::from_iter(acknowledgements);
    ascending.sort_by_key(|it| it.ends_at.0.at);
    let by_alert = ascending.into_iter().flat_map(|it| it.alerts.iter().map(move |id| (id, it)));
    let by_alert = BTreeMap::from_iter(by_alert);
    if alerts.iter().any(|it| by_alert.contains_key(&it.fingerprint)) {
        columns.push(column("Acknowledged", &|alert| match by_alert.get(&alert.fingerprint) {
            Some(it) => {
                format!("by {} until {}", printable(&it.created_by), it.ends_at.format(layout))
            }
            None => "no".to_owned(),
        }));
    }
    columns.push(column("State", &|it| it.status.state.clone()));
    let mut table = Table::new(session, &Vec::from_iter(columns.iter().map(|it| it.0)));
    (0..alerts.len()).for_each(|row| table.row(columns.iter().map(|it| it.1[row].clone())));
    table.print()
}

/// Returns the subjects of alerts, without their names and the labels that all of them share.
fn subjects(alerts: &[Alert]) -> Vec<String> {
    let labels =
        |it: &Alert| Labels::from_pairs(it.labels.iter().map(|(name, it)| (&**name, &**it)));
    let (all, first) = (Vec::from_iter(alerts.iter().map(labels)), alerts.iter().take(1));
    let is_shared = |pair: &(&String, &String)| {
        alerts.len() > 1 && alerts.iter().all(|it| it.labels.get(pair.0) == Some(pair.1))
    };
    let shared =
        Vec::from_iter(first.flat_map(|it| &it.labels).filter(is_shared).map(|it| &**it.0));
    subjects_of(&Vec::from_iter(&all), &|it| it == "alertname" || shared.contains(&it))
}

fn pairs(pairs: &Pairs) -> String {
    let pairs: Vec<String> = pairs.iter().map(|(n, v)| format!("{n}=\"{v}\"")).collect();
    pairs.join(" ")
}

/// Prints silences, those that end first at the top.
pub(crate) fn silences(session: &Session, mut silences: Vec<Silence>) -> Result<(), Failure> {
    let layout = session.text("date.format");
    if session.output_format() == OutputFormat::Json {
        return print(&to_json(&silences));
    }
    silences.sort_by_key(|silence| silence.body.ends_at.0.at);
    let mut table;
    if session.output_format() == OutputFormat::Extended {
        let names =
            ["ID", "Matchers", "Starts At", "Ends At", "Updated At", "Created By", "Comment"];
        table = Table::new(session, &names);
        for silence in silences {
            let body = silence.body;
            table.row([
                silence.id,
                format!("{{{}}}", matchers(&body.matchers, ",")),
                body.starts_at.format(layout),
                body.ends_at.format(layout),
                silence.updated_at.format(layout),
                body.created_by,
                body.comment,
            ]);
        }
    } else {
        table = Table::new(session, &["ID", "Matchers", "Ends At", "Created By", "Comment"]);
        for silence in silences {
            let body = silence.body;
            table.row([
                silence.id,
                matchers(&body.matchers, " "),
                body.ends_at.format(layout),
                body.created_by,
                body.comment,
            ]);
        }
    }
    table.print()
}

/// Prints acknowledgements, those that end first at the top.
pub(crate) fn acknowledgements(
    session: &Session,
    mut all: Vec<Acknowledgement>,
) -> Result<(), Failure> {
    let layout = session.text("date.format");
    if session.output_format() == OutputFormat::Json {
        return print(&to_json(&all));
    }
    all.sort_by_key(|it| it.ends_at.0.at);
    let is_extended = session.output_format() == OutputFormat::Extended;
    let is_shown = |name: &&str| is_extended || *name != "Starts At";
    let names = ["ID", "Matchers", "Alerts", "Starts At", "Ends At", "Created By", "Comment"];
    let mut table = Table::new(session, &names.into_iter().filter(is_shown).collect::<Vec<_>>());
    for it in all {
        let sets = if it.matcher_sets.is_empty() { vec![it.matchers] } else { it.matcher_sets };
        let sets: Vec<_> = sets.iter().map(|set| matchers(set, " ")).collect();
        let cells = [
            it.id,
            sets.join(" or "),
            if is_extended { it.alerts.join(" ") } else { it.alerts.len().to_string() },
            it.starts_at.format(layout),
            it.ends_at.format(layout),
            it.created_by,
            it.comment,
        ];
        // This output need not equal amtool's, so a pipe gets no control characters either.
        let cells = names.iter().zip(cells).filter(|(name, _)| is_shown(name));
        table.row(cells.map(|(_, cell)| printable(&cell)));
    }
    table.print()
}

/// Prints pages in the server's order, the newest first.
pub(crate) fn pages(session: &Session, pages: Vec<Page>) -> Result<(), Failure> {
    if session.output_format() == OutputFormat::Json {
        return print(&to_json(&pages));
    }
    let is_extended = session.output_format() == OutputFormat::Extended;
    let mut names = vec!["ID", "Receiver", "Person", "Starts At", "Created By", "State"];
    names.extend(is_extended.then_some("Alerts"));
    names.push("Summary");
    let mut table = Table::new(session, &names);
    for page in pages {
        let starts_at = page.starts_at.format(session.text("date.format"));
        let person = page.person.unwrap_or_default();
        let cells = [page.id, page.receiver, person, starts_at, page.created_by, page.status.state];
        let alerts = is_extended.then(|| page.alerts.join(" "));
        let cells = cells.into_iter().chain(alerts).chain([page.summary]);
        table.row(cells.map(|cell| printable(&cell)));
    }
    table.print()
}

fn matchers(matchers: &[SilenceMatcher], between: &str) -> String {
    let texts: Vec<String> =
        matchers.iter().map(|m| format!("{}{}{}", m.name, m.op(), quote(&m.value))).collect();
    texts.join(between)
}

/// Shows the configuration.
pub(crate) fn config(session: &Session, status: &Status) -> String {
    let config =
        if session.is_amtool() { status.config.original.clone() } else { status.config.joined() };
    match session.output_format() {
        OutputFormat::Json => to_json(status),
        OutputFormat::Simple => format!("{config}\n"),
        OutputFormat::Extended => {
            let version = &status.version_info;
            let mut text = format!("{config}\n");
            for (name, value) in [
                ("buildUser", &version.build_user),
                ("goVersion", &version.go_version),
                ("revision", &version.revision),
                ("version", &version.version),
                ("branch", &version.branch),
                ("buildDate", &version.build_date),
                ("uptime", &status.uptime.text()),
            ] {
                text.push_str(&format!("{name} {value}\n"));
            }
            text
        }
    }
}

/// Shows the cluster's state, and in the extended format its `missing` peers.
pub(crate) fn cluster(session: &Session, cluster: &Cluster, missing: &[Peer]) -> String {
    if session.output_format() == OutputFormat::Json {
        return to_json(cluster);
    }
    let mut text =
        row(&["Cluster Status:", &cluster.status]) + &row(&["Node Name:", &cluster.name]);
    if session.output_format() == OutputFormat::Extended {
        let mut peers: Vec<_> = cluster.peers.iter().collect();
        peers.sort_by_key(|peer| sort_key(&peer.address));
        text.push_str("\nAddress\tName\n");
        for peer in peers {
            text.push_str(&row(&[&peer.address, &peer.name, ""]));
        }
        if !missing.is_empty() {
            text.push_str("\nMissing\tName\n");
        }
        for peer in missing {
            let name = if peer.name.is_empty() { "(never reached)" } else { &peer.name };
            text.push_str(&row(&[&peer.address, name]));
        }
    }
    align(&text)
}

/// Returns the sort key of a peer: the bytes of its address, then its port.
fn sort_key(address: &str) -> (Vec<u8>, u16) {
    let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
    let host = host.trim_matches(['[', ']']);
    let bytes = match host.parse() {
        Ok(IpAddr::V4(ip)) => ip.to_ipv6_mapped().octets().to_vec(),
        Ok(IpAddr::V6(ip)) => ip.octets().to_vec(),
        Err(_) => Vec::new(),
    };
    (bytes, port.parse().unwrap_or(0))
}
