//! `.Subject`, `.Headline` and `.Summary`: an alert in one line.

use alloc::{collections::BTreeMap, format, string::String, vec::Vec};

use campana_labels::Labels;

use crate::value::{Alert, Data, Kv, Value};

/// The label that a fallback notification adds to its alerts. The stored alerts do not have it.
pub(super) const FALLBACK_LABEL: &str = "undelivered";

/// The label with the ID of a page by hand, which says nothing to a reader.
pub(super) const PAGE_LABEL: &str = "campana_page";

/// The label with the rule's name in Grafana's `DatasourceNoData` and `DatasourceError`.
const RULE_LABEL: &str = "rulename";

/// The labels that name the affected object, the most specific first.
const OBJECTS: [&str; 14] = [
    "persistentvolumeclaim",
    "horizontalpodautoscaler",
    "deployment",
    "statefulset",
    "daemonset",
    "job_name",
    "cronjob",
    "pod",
    "node",
    "host",
    "hostname",
    "instance",
    "service",
    "job",
];
/// The labels that say where the object is.
const PLACES: [&str; 4] = ["namespace", "cluster", "env", "environment"];
/// The labels that describe monitoring or routing, not the problem.
const IGNORED: [&str; 11] = [
    "endpoint",
    "fstype",
    "id",
    "image",
    "metrics_path",
    "monitor",
    "owner",
    "prometheus",
    "prometheus_replica",
    "team",
    "uid",
];

/// The maximum number of further label values in a subject, and the length up to which they are
/// added. The others are omitted, to leave room for the summary in an SMS.
const DETAILS_MAX: usize = 3;
const DETAILED_BYTES_MAX: usize = 110;
/// The maximum length of a label value, which suffices for a pod. A longer one is truncated.
const VALUE_CHARS_MAX: usize = 80;
/// The maximum length of a summary, so that a list stays readable. A longer one is truncated.
const SUMMARY_CHARS_MAX: usize = 300;

/// Returns a field of an alert. `root` is the data of the whole rendering.
pub(super) fn field(value: &Value, name: &str, root: &Value) -> Option<Value> {
    let Value::Alert(alert) = value else { return None };
    let data = if let Value::Data(data) = root { Some(&**data) } else { None };
    Some(Value::text(match name {
        "Subject" => subject(&alert.labels, data),
        "Headline" => format!("{} {}", state(alert), subject(&alert.labels, data)),
        "Summary" => {
            let mut names = ["summary", "description", "message"].into_iter();
            let text = names.find_map(|it| present(&alert.annotations, it));
            one_line(text.unwrap_or_default(), SUMMARY_CHARS_MAX)
        }
        _ => return None,
    }))
}

/// Lists the first names of some alerts with their counts, and counts the other alerts.
pub(super) fn names(alerts: &Value) -> String {
    /// Leaves room in an SMS for the counts and the link.
    const NAMES_BYTES_MAX: usize = 100;
    let Value::Alerts(Some(alerts), _) = alerts else { return String::new() };
    let mut rest: Vec<&str> =
        alerts.iter().map(|it| present(&it.labels, "alertname").unwrap_or("Alert")).collect();
    let mut text = String::new();
    while let Some(&first) = rest.first() {
        let name = one_line(first, VALUE_CHARS_MAX);
        if !text.is_empty() {
            if text.len() + name.len() > NAMES_BYTES_MAX {
                return format!("{text} and {} more", rest.len());
            }
            text += ", ";
        }
        text += &match rest.extract_if(.., |it| *it == first).count() {
            1 => name,
            count => format!("{name} ({count})"),
        };
    }
    text
}

/// Returns the `.Subject` of an alert outside of a notification.
pub fn subject_of(labels: &Labels) -> String {
    subject(&Kv::new(labels.iter()), None)
}

/// Returns the subjects of the alerts of a list, without the labels that are `omitted`. Alerts of
/// one name that would look alike also get the labels in which they differ.
pub fn subjects_of(all: &[&Labels], omitted: &dyn Fn(&str) -> bool) -> Vec<String> {
    let plain = |it: &&Labels| words(&Kv::new(it.iter()), None, omitted).join(" ");
    let mut subjects = Vec::from_iter(all.iter().map(plain));
    loop {
        let mut alike = BTreeMap::<_, Vec<usize>>::new();
        for (index, (labels, subject)) in all.iter().zip(&subjects).enumerate() {
            alike.entry((labels.get("alertname"), subject.clone())).or_default().push(index);
        }
        // Each round splits every set of alerts that look alike, so the rounds end.
        let mut is_done = true;
        for set in alike.into_values() {
            let labels = Vec::from_iter(set.iter().map(|it| all[*it]));
            for (index, text) in set.iter().zip(difference(&labels).unwrap_or_default()) {
                subjects[*index] = format!("{} {text}", subjects[*index]).trim().into();
                is_done = false;
            }
        }
        if is_done {
            return subjects;
        }
    }
}

/// Returns a text for each label set, not all the same; `None` if the sets are equal.
fn difference(all: &[&Labels]) -> Option<Vec<String>> {
    if all.iter().all(|it| *it == all[0]) {
        return None;
    }
    let mut names = Vec::from_iter(all.iter().flat_map(|it| it.iter()).map(|it| it.0));
    names.retain(|name| !is_internal(name));
    names.sort_by_key(|it| (IGNORED.contains(it), *it));
    names.dedup();
    let pair = |labels: &Labels, name: &str| {
        let value = labels.get(name).map(|it| one_line(it, VALUE_CHARS_MAX));
        value.map(|it| format!("{}={it}", one_line(name, VALUE_CHARS_MAX))).unwrap_or_default()
    };
    let pairs = names.into_iter().map(|name| Vec::from_iter(all.iter().map(|it| pair(it, name))));
    // Long values may differ only in the part that is cut off.
    let fingerprints = Vec::from_iter(all.iter().map(|it| format!("#{}", it.fingerprint())));
    pairs.chain([fingerprints]).find(|texts| texts.iter().any(|it| *it != texts[0]))
}

/// Returns whether a label can name the affected object.
pub fn is_object_label(name: &str) -> bool {
    OBJECTS.contains(&name)
}

/// Returns the label that names the affected object of an alert.
pub fn object_label(labels: &Labels) -> Option<&'static str> {
    let labels = Kv::new(labels.iter());
    OBJECTS.into_iter().find(|it| own_value(&labels, it).is_some())
}

/// Returns the value of a label, unless it describes the exporter. Kubernetes service discovery
/// adds the exporter's own pod to metrics that have none.
fn own_value(labels: &Kv, name: &str) -> Option<String> {
    let value = present(labels, name)?;
    let is_foreign = matches!(name, "pod" | "container")
        && present(labels, "pod").zip(present(labels, "job")).is_some_and(|(pod, job)| {
            pod.contains(job) && (job.ends_with("exporter") || job == "kube-state-metrics")
        });
    (!is_foreign).then(|| one_line(value, VALUE_CHARS_MAX))
}

fn state(alert: &Alert) -> String {
    let severity = present(&alert.labels, "severity");
    let severity = severity.filter(|it| &*alert.status == "firing" && *it != "none");
    one_line(severity.unwrap_or(&alert.status), VALUE_CHARS_MAX).to_uppercase()
}

fn subject(labels: &Kv, data: Option<&Data>) -> String {
    words(labels, data, &|_| false).join(" ")
}

/// Returns the name, the rule, the object, some details and the place of an alert.
fn words(labels: &Kv, data: Option<&Data>, omitted: &dyn Fn(&str) -> bool) -> Vec<String> {
    let value = |name: &str| if omitted(name) { None } else { own_value(labels, name) };
    let name = || value("alertname").unwrap_or_else(|| "Alert".into());
    let mut words = Vec::from_iter((!omitted("alertname")).then(name));
    words.extend(value(RULE_LABEL));
    words.dedup();
    words.extend(OBJECTS.into_iter().find_map(value));

    let is_grouped = |name: &str| data.is_some_and(|it| it.group_labels.value_of(name).is_some());
    let is_common = |name: &str| data.is_none_or(|it| it.common_labels.value_of(name).is_some());
    let mut details: Vec<&str> = labels.pairs().iter().map(|it| &*it.name).collect();
    // The name of a receiver test already says what its label `test=true` does.
    let is_test = || present(labels, "alertname") == Some("CampanaTest");
    details.retain(|it| {
        !["alertname", "severity", FALLBACK_LABEL, PAGE_LABEL, RULE_LABEL].contains(it)
            && !is_internal(it)
            && (*it != "test" || !is_test())
            && !PLACES.contains(it)
            && (is_grouped(it) || !OBJECTS.contains(it) && !IGNORED.contains(it))
    });
    details.sort_by_key(|it| (is_common(it), !is_grouped(it)));
    let words_max = words.len() + DETAILS_MAX;
    for detail in details.into_iter().filter_map(value) {
        let bytes = words.iter().map(String::len).sum::<usize>() + detail.len();
        if words.len() < words_max && bytes <= DETAILED_BYTES_MAX && !words.contains(&detail) {
            words.push(detail);
        }
    }

    let mut places: Vec<String> = PLACES.into_iter().filter_map(value).collect();
    places.dedup();
    places.extend(value(FALLBACK_LABEL));
    words.extend((!places.is_empty()).then(|| format!("({})", places.join(", "))));
    words
}

/// Returns whether a label has an ID of its sender, such as Grafana, which no subject shows.
fn is_internal(name: &str) -> bool {
    name.starts_with("__") || matches!(name, "datasource_uid" | "ref_id")
}

fn present<'a>(set: &'a Kv, name: &str) -> Option<&'a str> {
    set.value_of(name).map(|it| it.trim()).filter(|it| !it.is_empty())
}

/// Joins lines, and truncates with dots: an ellipsis would double the segments of an SMS.
pub(super) fn one_line(text: &str, chars_max: usize) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control());
    let line = words.filter(|it| !it.is_empty()).take(chars_max).collect::<Vec<_>>().join(" ");
    if line.chars().nth(chars_max).is_none() {
        return line;
    }
    line.chars().take(chars_max - 3).chain("...".chars()).collect()
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_list_omits_shared_labels_and_adds_those_that_tell_alerts_apart() {
        let job = |name, team| {
            let exporter = [("alertname", "A"), ("instance", "10.0.0.1:80"), ("cluster", "eu")];
            Labels::from_pairs(exporter.into_iter().chain([("job_name", name), ("team", team)]))
        };
        let all = [job("backup", "db"), job("mail", "db"), job("mail", "web")];
        let subjects = subjects_of(&all.each_ref(), &|it| ["alertname", "cluster"].contains(&it));
        assert_eq!(subjects, ["backup", "mail team=db", "mail team=web"]);
    }

    #[test]
    fn only_a_receiver_test_omits_the_label_test() {
        let of =
            |name, test| subject_of(&Labels::from_pairs([("alertname", name), ("test", test)]));
        assert_eq!(
            [of("CampanaTest", "true"), of("Flaky", "login")],
            ["CampanaTest", "Flaky login"]
        );
    }

    #[test]
    fn an_alert_of_grafana_has_its_rule_and_no_id() {
        let no_data = |rule_uid, team| {
            Labels::from_pairs([
                ("__alert_rule_namespace_uid__", "ef3k9x2m1qa0wd"),
                ("__alert_rule_uid__", rule_uid),
                ("alertname", "DatasourceNoData"),
                ("datasource_uid", "PBFA97CFB590B2093"),
                ("grafana_folder", "Infra"),
                ("ref_id", "A"),
                ("rulename", "CheckoutErrors"),
                ("team", team),
            ])
        };
        let all = [no_data("bf7h2c8z", "db"), no_data("c81kq0vn", "web")];
        assert_eq!(subject_of(&all[0]), "DatasourceNoData CheckoutErrors Infra");
        let labels = Kv::new(all[0].iter());
        let grouped = Data { group_labels: labels.clone(), ..Data::default() };
        assert_eq!(subject(&labels, Some(&grouped)), "DatasourceNoData CheckoutErrors Infra db");
        assert_eq!(
            subjects_of(&all.each_ref(), &|name| name == "alertname"),
            ["CheckoutErrors Infra team=db", "CheckoutErrors Infra team=web"]
        );
    }

    proptest! {
        #[test]
        fn different_alerts_never_look_alike(
            sets in proptest::collection::vec(
                proptest::collection::btree_map("pod|instance|team|env|a|b", "[ab ]|x{90}[ab]", 0..5),
                0..8,
            ),
        ) {
            let pairs = sets.iter().map(|it| it.iter().map(|it| (&**it.0, &**it.1)));
            let all = Vec::from_iter(pairs.map(Labels::from_pairs));
            let subjects = subjects_of(&Vec::from_iter(&all), &|_| false);
            let labels = BTreeSet::from_iter(all.iter().map(Labels::as_bytes));
            prop_assert_eq!(BTreeSet::from_iter(subjects).len(), labels.len());
        }
    }
}
