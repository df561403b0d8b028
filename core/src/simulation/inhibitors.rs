//! Finds the alert that inhibited another one in a run.

use alloc::{collections::BTreeMap, vec::Vec};

use campana_labels::Labels;
use campana_model::{inhibit::Rule, page_label::is_page};

use super::tally::{ByBytes, Tally};

/// The start, the end and the labels of a source alert. Times are in microseconds.
type Firing<'a> = (i64, i64, &'a Labels);

/// The sources of a rule, by the values of its `equal` labels, by whether they are also targets,
/// and by whether the rule separates them. Both the starts and the ends of each list ascend.
type Sources<'a> = BTreeMap<(Vec<&'a str>, bool, bool), Vec<Firing<'a>>>;

/// The source alerts of a run. Each rule is indexed on its first use.
pub(super) struct Inhibitors<'a> {
    tally: &'a Tally,
    rules: &'a [Rule],
    sources: BTreeMap<usize, Sources<'a>>,
}

impl<'a> Inhibitors<'a> {
    pub(super) const fn new(tally: &'a Tally, rules: &'a [Rule]) -> Self {
        Self { tally, rules, sources: BTreeMap::new() }
    }

    /// Returns the index of a rule and an alert that inhibit `target` at a time.
    pub(super) fn find(&mut self, target: &'a Labels, at: i64) -> Option<(usize, &'a Labels)> {
        let mut rules = self.rules.iter().enumerate().filter(|it| it.1.target.matches(target));
        rules.find_map(|(index, rule)| {
            let sources = self.sources.entry(index).or_insert_with(|| sources(self.tally, rule));
            let kinds = [(false, false), (true, false), (false, true), (true, true)];
            kinds.into_iter().find_map(|(is_target, is_separate)| {
                let all = sources.get(&(equal_values(rule, target), is_target, is_separate))?;
                let &(_, end, source) = all[..all.partition_point(|it| it.0 <= at)].last()?;
                (at < end && rule.inhibits(source, target)).then_some((index, source))
            })
        })
    }
}

fn equal_values<'a>(rule: &Rule, labels: &'a Labels) -> Vec<&'a str> {
    rule.equal.iter().map(|it| labels.get(it).unwrap_or_default()).collect()
}

fn sources<'a>(tally: &'a Tally, rule: &Rule) -> Sources<'a> {
    let is_source = |labels: &Labels| rule.source.matches(labels) && !is_page(labels);
    let mut episodes = Vec::from_iter(tally.episodes().filter(|(ByBytes(own), _)| is_source(own)));
    episodes.sort_by_key(|it| it.1.seen_at);
    let mut sources = Sources::new();
    for (ByBytes(labels), episode) in episodes {
        let key = (equal_values(rule, labels), rule.target.matches(labels), rule.separates(labels));
        let (all, end) = (sources.entry(key).or_default(), episode.ended_at.unwrap_or(i64::MAX));
        if all.last().is_none_or(|last| last.1 < end) {
            all.push((episode.seen_at, end, labels));
        }
    }
    sources
}
