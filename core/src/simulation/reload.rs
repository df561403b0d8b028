//! The reload dry run: the response to `POST /-/reload?dry_run=true`.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};

use campana_base::{id::GroupId, json::Json, time::rfc3339::utc_millis};
use campana_config::Config;
use campana_model::group::{Change, Next};
use campana_snapshot::View;

use super::{
    ForecastNotification, RecordingReceivers, run::Run, simulation_settings,
    with_logging_integrations,
};
use crate::engine::{Engine, ReloadDryRun};

/// Maximum entries in each list of groups or notifications in the response to a reload dry run.
#[doc(hidden)]
pub const DRY_RUN_ITEMS_MAX: usize = 1000;

/// Returns, as JSON, the effect of a new configuration on groups and receivers. Only the effects of
/// the change itself are listed, not notifications that are due anyway.
pub(crate) fn dry_run(dry_run: ReloadDryRun) -> String {
    let ReloadDryRun { view, settings, config } = dry_run;
    let settings = Arc::new(simulation_settings(&settings));
    let before = Arc::new(with_logging_integrations((*view.config).clone()));
    let node = Engine::fork(&view, settings.clone(), before.clone());
    let change = node.compare_groups(&config);
    let due = flush_all(node, &view, None);
    let after = Arc::new(with_logging_integrations((*config).clone()));
    let sent = flush_all(Engine::fork(&view, settings, before), &view, Some(after));
    let caused = caused(&view, &config, &change, &due, sent);
    report(&view, &config, &change, &caused)
}

/// Returns the notifications that a node sends if every group flushes now, after applying `config`
/// if one is given.
fn flush_all(
    mut node: Engine,
    view: &View,
    config: Option<Arc<Config>>,
) -> Vec<ForecastNotification> {
    node.adopt_pending(view);
    // Before the run starts: it flushes the groups that were being notified, which would deliver
    // their pending alerts under the old configuration.
    if let Some(config) = config {
        node.apply(view.at, config);
    }
    let mut run = Run::of(view.at, node, RecordingReceivers::default());
    // Growing a large list may make the allocator copy it while other threads wait for memory.
    run.world.told.reserve(view.groups.len());
    run.engine.flush_all(view.at);
    run.play_until(view.at.instant);
    run.world.told
}

/// Removes the notifications that would also be sent without the change.
fn caused(
    view: &View,
    config: &Config,
    change: &Change,
    due: &[ForecastNotification],
    mut sent: Vec<ForecastNotification>,
) -> Vec<ForecastNotification> {
    let due: BTreeSet<(&str, &str, &str)> =
        due.iter().map(|it| (&*it.receiver, &*it.integration, &*it.group_key)).collect();
    // The current key of each surviving group, by its new key.
    let surviving = change.kept.iter().chain(&change.rekeyed);
    let names: BTreeMap<String, &str> = surviving
        .filter_map(|next| {
            let old = view.groups.get(next.id?.0)?;
            Some((config.tree.route(next.route).group_key(&next.labels), &*old.key))
        })
        .collect();
    sent.retain(|it| {
        let name = names.get(&*it.group_key);
        name.is_none_or(|old| !due.contains(&(&*it.receiver, &*it.integration, old)))
    });
    sent
}

fn report(
    view: &View,
    config: &Config,
    change: &Change,
    caused: &[ForecastNotification],
) -> String {
    let group = |id: GroupId| view.groups.get(id.0);
    let receiver = |next: &Next| config.tree.route(next.route).receiver.clone();
    let key = |next: &Next| config.tree.route(next.route).group_key(&next.labels);
    let mut json = Json::default();
    json.object(|json| {
        json.number("kept", change.kept.len());
        list(json, "rekeyed", &change.rekeyed, |json, next| {
            json.text("receiver", &receiver(next));
            json.text("from", next.id.and_then(group).map_or("", |group| &*group.key));
            json.text("to", &key(next));
            json.number("alerts", next.members.len());
        });
        list(json, "created", &change.made, |json, next| {
            json.text("receiver", &receiver(next));
            json.text("groupKey", &key(next));
            json.number("alerts", next.members.len());
        });
        list(json, "dropped", &change.dropped, |json, id| {
            let Some(group) = group(*id) else { return };
            json.text("receiver", &view.config.tree.route(group.route).receiver);
            json.text("groupKey", &group.key);
            json.number("alerts", group.members.len());
        });
        list(json, "notifications", caused, |json, sent| {
            json.text("receiver", &sent.receiver);
            json.text("integration", &sent.integration);
            json.text("groupKey", &sent.group_key);
            json.text("reason", &sent.reason);
            json.number("alerts", sent.firing + sent.resolved);
        });
        let (roster, now) = (config.roster(view.overrides()), view.at.wall);
        list(json, "shifts", &view.roster().changes_to(roster, now), |json, change| {
            json.text("schedule", &change.schedule.name);
            json.text("startsAt", &utc_millis(change.starts_at));
            json.text("endsAt", &utc_millis(change.ends_at));
            change.before.inspect(|it| json.text("before", it));
            change.after.inspect(|it| json.text("after", it));
        });
        let of_schedules = roster.warnings(now);
        json.number("warningsCount", config.warnings.len() + of_schedules.len());
        json.key("warnings");
        let warnings = config.warnings.iter().map(|it| config.warning_text("", it));
        json.list(warnings.chain(of_schedules).take(DRY_RUN_ITEMS_MAX), |json, warning| {
            // Only the warnings of the extensions file name their file.
            json.string(warning.trim_start_matches(':'));
        });
    });
    json.text.push('\n');
    json.text
}

/// Writes the length of a list of objects, and the list itself, truncated if it is long.
fn list<T>(json: &mut Json, name: &str, items: &[T], mut write: impl FnMut(&mut Json, &T)) {
    json.number(&format!("{name}Count"), items.len());
    json.key(name);
    json.list(items.iter().take(DRY_RUN_ITEMS_MAX), |json, item| {
        json.object(|json| write(json, item));
    });
}
