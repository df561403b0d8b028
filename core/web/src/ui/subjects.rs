//! The subjects of listed alerts: the text that tells them apart.

use alloc::{format, string::String, vec::Vec};

use campana_labels::Labels;
use campana_model::{
    alert::{Entry, firing},
    page_label::PAGE_LABEL,
};
use campana_template::{is_object_label, object_label, subjects_of};
use maud::{Html, html};

use super::{
    context::Context,
    formatting::{CHIP_TEXT_MAX, severity_of, short},
    layout::{self, severity_icon},
    paging::PREVIEW_ALERTS_MAX,
    problems::{shared_labels, worst},
};

/// Returns whether a label is left out of subjects: the name is shown apart, and the ID of a page
/// by hand says nothing to a reader.
pub(super) fn is_omitted(name: &str) -> bool {
    name == "alertname" || name == PAGE_LABEL
}

/// Returns the subject of one alert, without its name.
pub(super) fn subject(labels: &Labels) -> String {
    subjects_of(&[labels], &is_omitted).concat()
}

/// Returns the subjects of the rows of a list, without their names and the labels that all share.
pub(super) fn of_rows(rows: &[&Labels]) -> Vec<String> {
    let differ = rows.iter().any(|it| *it != rows[0]);
    let shared = shared_labels(rows.iter().copied().filter(|_| differ));
    subjects_of(rows, &|it| is_omitted(it) || shared.get(it).is_some())
}

/// Returns the labels that describe several alerts. If their objects differ, the object labels that
/// they share name the exporter, so only those of the `grouping` remain.
pub(super) fn common(shared: &Labels, example: &Labels, grouping: &Labels) -> Labels {
    let differing = object_label(example).filter(|it| shared.get(it).is_none());
    // A container belongs to a pod, so that of a job or a deployment is the exporter's too.
    let is_exporters = |name: &str| {
        differing
            .is_some_and(|object| is_object_label(name) || name == "container" && object != "pod")
    };
    shared.filter(|it| it != PAGE_LABEL && (!is_exporters(it) || grouping.get(it).is_some()))
}

/// Lists the most severe of some alerts. `more` returns the end of an alert's first line.
pub(super) fn list(cx: Context<'_>, alerts: &[&Entry], more: impl Fn(&Entry) -> Html) -> Html {
    let shown = worst(alerts, PREVIEW_ALERTS_MAX);
    let labels = Vec::from_iter(shown.iter().map(|it| &it.alert.labels));
    let all = alerts.iter().map(|it| &it.alert.labels).filter(|_| alerts.len() > 1);
    let shared = shared_labels(all);
    let subjects = subjects_of(&labels, &|it| is_omitted(it) || shared.get(it).is_some());
    let common = labels.first().map(|it| subject(&common(&shared, it, &Labels::empty())));
    html! {
        @if let Some(common) = common.filter(|it| !it.is_empty()) {
            p.soft { "All of them: " bdi { (common) } }
        }
        ul.hitlist {
            @for ((entry, labels), subject) in shown.iter().zip(labels).zip(subjects) {
                li {
                    (severity_icon(severity_of(labels)))
                    span {
                        a href=(cx.link(&format!("/alerts/{}", entry.fingerprint), &[])) {
                            b { bdi { (name_of(labels)) } }
                        }
                        " " bdi { (subject) }
                        small { (cx.age(firing::start(&entry.alert))) (more(entry)) }
                    }
                }
            }
        }
        (layout::and_more(alerts.len() - shown.len(), "alert"))
    }
}

/// Returns the name of an alert for a list.
pub(super) fn name_of(labels: &Labels) -> String {
    short(labels.get("alertname").unwrap_or("no name"), CHIP_TEXT_MAX)
}
