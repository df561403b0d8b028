//! `optional: true`: entries that are skipped while their receiver does not exist.
//!
//! Under the Prometheus Operator the two files have different owners, and any team can remove a
//! receiver from the main file.

use alloc::{collections::BTreeSet, format, string::String, vec::Vec};

use campana_client::schema::Warning;
use campana_model::on_call::Escalation;

use super::escalations::{Name, Names};

/// Returns whether a name has the operator's form, `NAMESPACE/RESOURCE/RECEIVER`.
fn is_generated(name: &str) -> bool {
    name.split('/').filter(|it| !it.is_empty()).count() >= 3
}

/// Returns the end of the error about an undefined receiver in an escalation.
pub(super) fn hint(name: &str) -> &'static str {
    if is_generated(name) { "; if the operator generates it, add optional: true" } else { "" }
}

/// Returns the advice for an entry that is not optional, if the operator seems to own its receiver.
pub(super) fn advice((name, at): &Name) -> Option<Warning> {
    let text = format!(
        "the operator seems to generate receiver {name:?}; add optional: true, or deleting its \
         AlertmanagerConfig can make reloads and starts fail"
    );
    is_generated(name).then(|| Warning(at.problem("", text)))
}

/// The entries that a configuration leaves out.
#[derive(Debug, Default)]
pub(super) struct Skipped {
    /// One description for each entry.
    pub(super) entries: Vec<String>,
    pub(super) warnings: Vec<Warning>,
}

impl Skipped {
    /// Notes an entry of some `kind`, whose receiver is missing.
    pub(super) fn add(&mut self, kind: &str, (name, at): &Name) {
        let entry = format!("the {kind} receiver {name:?}");
        let text = format!("{entry} is skipped, because the main file lacks that receiver");
        self.warnings.push(Warning(at.problem("", text)));
        self.entries.push(entry);
    }

    /// Removes the optional escalations whose receiver is not `defined`. If only the receiver of a
    /// step is missing, the other steps remain, so that somebody is still paged.
    pub(super) fn remove_escalations(
        &mut self,
        all: &mut Vec<Escalation>,
        names: &mut Vec<Names>,
        defined: &BTreeSet<&str>,
    ) {
        let pairs = core::mem::take(all).into_iter().zip(core::mem::take(names));
        for (mut escalation, mut own) in pairs {
            if own.is_optional {
                if !defined.contains(&*escalation.receiver) {
                    self.add("escalation of", &own.source);
                    continue;
                }
                for step in own.steps.extract_if(.., |it| !defined.contains(&*it.0)) {
                    self.add("step to", &step);
                }
                escalation.steps.retain(|it| defined.contains(&*it.receiver));
            }
            if !escalation.steps.is_empty() {
                all.push(escalation);
                names.push(own);
            }
        }
    }
}
