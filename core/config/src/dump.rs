//! The effective configuration as YAML, as the status API and `config show` print it.
//!
//! Fields are in Alertmanager's order, defaults are filled in, and secrets are masked. The output
//! can be loaded again, so, unlike in Alertmanager, an empty expression prints as an empty string
//! instead of null. As in Alertmanager, an empty list of ranges, which never matches, is omitted.

use alloc::{format, string::String, vec::Vec};

use campana_base::{time::duration::format_prometheus, url::redact};
use campana_client::schema::Field as _;
use campana_integrations::{Kind, integration::LISTS};
use campana_model::interval::{Spec, TimeRange};
use campana_yaml::{Out, emit::Fields};

use crate::raw::{
    File, inhibit::InhibitRule, interval::Interval, on_call, receiver::Receiver, route::Route,
};

/// How many receivers are formatted together. With their defaults, all at once would be the peak of
/// a reload's memory.
const RECEIVERS_PER_BATCH: usize = 32;

/// Formats a configuration as YAML.
pub(super) fn dump(file: &File) -> String {
    let mut fields = Fields::default();
    fields.put("global", file.global.print());
    if let Some(root) = &file.route {
        fields.put("route", route(root));
    }
    if !file.inhibit_rules.is_empty() {
        fields
            .put("inhibit_rules", Out::List(file.inhibit_rules.iter().map(inhibit_rule).collect()));
    }
    let mut text = core::mem::take(&mut fields).done().emit();
    text.extend((!file.receivers.is_empty()).then_some("receivers:\n"));
    for some in file.receivers.chunks(RECEIVERS_PER_BATCH) {
        // A list in a map is not indented, so it can be written in parts.
        text += &Out::List(some.iter().map(receiver).collect()).emit();
    }
    let mut list = |key: &str, items: Vec<Out>| {
        if !items.is_empty() || key == "templates" {
            fields.put(key, Out::List(items));
        }
    };
    list("templates", file.templates.iter().map(|glob| Out::text(glob)).collect());
    list("mute_time_intervals", file.mute_time_intervals.iter().map(interval).collect());
    list("time_intervals", file.time_intervals.iter().map(interval).collect());
    if let Some(tracing) = &file.tracing {
        let mut tracing = tracing.clone();
        // Collectors are often documented with a URL that has a key.
        tracing.endpoint = redact(&tracing.endpoint);
        fields.put("tracing", tracing.print());
    }
    if let Some(recorder) = file.event_recorder.as_ref().filter(|recorder| !recorder.is_zero()) {
        fields.put("event_recorder", recorder.print());
    }
    text + &fields.done().emit()
}

fn route(raw: &Route) -> Out {
    let mut fields = Fields::default();
    fields.text("receiver", Some(&raw.receiver));
    fields.texts("group_by", raw.group_by.as_deref().unwrap_or_default());
    text_map(&mut fields, "match", &raw.equal);
    text_map(&mut fields, "match_re", &raw.regex);
    matchers(&mut fields, "matchers", &raw.matchers);
    let names =
        |list: &[(String, _)]| list.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>();
    fields.texts("mute_time_intervals", &names(&raw.mute));
    fields.texts("active_time_intervals", &names(&raw.active));
    fields.put("continue", Out::boolean(raw.continues));
    if !raw.routes.is_empty() {
        fields.put("routes", Out::List(raw.routes.iter().map(route).collect()));
    }
    for (key, span) in [
        ("group_wait", raw.group_wait),
        ("group_interval", raw.group_interval),
        ("repeat_interval", raw.repeat_interval),
    ] {
        if let Some(span) = span {
            fields.put(key, Out::text(&format_prometheus(span)));
        }
    }
    text_map(&mut fields, "labels", &raw.labels);
    fields.done()
}

fn text_map(fields: &mut Fields, key: &str, map: &[(String, String)]) {
    if !map.is_empty() {
        fields.put(key, Out::sorted(map.iter().map(|(name, value)| (name, Out::text(value)))));
    }
}

fn matchers(fields: &mut Fields, key: &str, list: &[campana_labels::Matcher]) {
    fields.texts(key, &list.iter().map(|matcher| format!("{matcher}")).collect::<Vec<_>>());
}

fn inhibit_rule(rule: &InhibitRule) -> Out {
    let mut fields = Fields::default();
    fields.text("name", Some(&rule.name));
    for (side, name) in [(&rule.source, "source"), (&rule.target, "target")] {
        text_map(&mut fields, &format!("{name}_match"), &side.equal);
        text_map(&mut fields, &format!("{name}_match_re"), &side.regex);
        matchers(&mut fields, &format!("{name}_matchers"), &side.matchers);
    }
    fields.texts("equal", &rule.equal);
    fields.done()
}

pub(super) fn receiver(raw: &Receiver) -> Out {
    let mut fields = Fields::default();
    fields.put("name", Out::text(&raw.name));
    text_map(&mut fields, "labels", &raw.labels);
    for list in LISTS {
        let entries = raw.entries.iter().filter(|entry| entry.kind.list() == *list);
        let entries: Vec<Out> = entries.map(|entry| integration(&entry.kind)).collect();
        if !entries.is_empty() {
            fields.put(list, Out::List(entries));
        }
    }
    if let Some(on_failure) = &raw.on_failure {
        let mut own = Fields::default();
        own.text("receiver", Some(&on_failure.receiver));
        if let Some(after) = on_failure.after {
            own.put("after", Out::text(&format_prometheus(after)));
        }
        fields.put("on_failure", own.done());
    }
    if let Some(resolve_muted) = raw.resolve_muted {
        fields.put("resolve_muted", Out::boolean(resolve_muted));
    }
    if let Some(target) = &raw.on_call {
        fields.put("on_call", on_call::print(&target.value));
    }
    if let Some(limit) = &raw.limit {
        fields.put("limit", limit.value.print());
    }
    for (key, is_true) in [
        ("acknowledge_by_reply", raw.acknowledge_by_reply.is_some()),
        ("notify_acknowledged", raw.notify_acknowledged.is_some()),
        ("optional", raw.is_optional),
    ] {
        if is_true {
            fields.put(key, Out::boolean(true));
        }
    }
    fields.done()
}

fn integration(kind: &Kind) -> Out {
    let mut printed = kind.print();
    // This URL is a template, so its type does not mask it.
    if let (Kind::Sns(sns), Out::Map(entries)) = (kind, &mut printed)
        && let Some((_, url)) = entries.iter_mut().find(|(key, _)| key.as_str() == "api_url")
    {
        *url = Out::text(&redact(&sns.api_url));
    }
    printed
}

fn interval(raw: &Interval) -> Out {
    let mut fields = Fields::default();
    fields.put("name", Out::text(&raw.name));
    fields.put("time_intervals", Out::List(raw.specs.iter().map(spec).collect()));
    fields.done()
}

fn spec(spec: &Spec) -> Out {
    let mut fields = Fields::default();
    let time = |range: &TimeRange| {
        let mut fields = Fields::default();
        fields.text("start_time", Some(&range.start_text()));
        fields.text("end_time", Some(&range.end_text()));
        fields.done()
    };
    if let Some(times) = spec.times.as_ref().filter(|times| !times.is_empty()) {
        fields.put("times", Out::List(times.iter().map(time).collect()));
    }
    flow(&mut fields, "weekdays", spec.weekdays.as_deref());
    flow(&mut fields, "days_of_month", spec.days_of_month.as_deref());
    flow(&mut fields, "months", spec.months.as_deref());
    flow(&mut fields, "years", spec.years.as_deref());
    if let Some(zone) = spec.location.as_ref().filter(|zone| !zone.name().is_empty()) {
        fields.put("location", Out::TextBeforeFlow(zone.name().into()));
    }
    fields.done()
}

fn flow<T: core::fmt::Display>(fields: &mut Fields, key: &str, list: Option<&[T]>) {
    if let Some(list) = list.filter(|list| !list.is_empty()) {
        let texts = list.iter().map(|range| Out::text(&format!("{range}"))).collect();
        fields.put(key, Out::Flow(texts));
    }
}
