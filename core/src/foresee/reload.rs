//! What a reload would change: the answer of `POST /-/reload?dry_run=true`.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};

use super::{Ears, Run, Told, printing, undisturbed};
use crate::{
    config::Config,
    group::{Change, Next},
    id::GroupId,
    limits::REHEARSAL_ITEMS_MAX,
    node::{Node, Rehearsal},
    view::View,
    wire::json::Json,
};

/// Returns as JSON what changing over to a configuration would do to groups and receivers. Only
/// what the change itself causes is listed, not what is due anyway.
pub fn answer(rehearsal: Rehearsal) -> String {
    let Rehearsal { view, options, config } = rehearsal;
    let options = Arc::new(undisturbed(&options));
    let before = Arc::new(printing((*view.config).clone()));
    let node = Node::fork(&view, options.clone(), before.clone());
    let change = node.compare_groups(&config);
    let due = told(node, &view, None);
    let after = Arc::new(printing((*config).clone()));
    let told = told(Node::fork(&view, options, before), &view, Some(after));
    let caused = caused(&view, &config, &change, &due, told);
    report(&view, &config, &change, &caused)
}

/// Returns what a node tells if every group has its turn now, after a change of its configuration
/// if there is one.
fn told(node: Node, view: &View, config: Option<Arc<Config>>) -> Vec<Told> {
    let mut run = Run::of(view.at, node, Ears::default());
    // Where a large list grows, the allocator may copy it while others wait for memory.
    run.world.told.reserve(view.groups.len());
    if let Some(config) = config {
        run.node.apply(view.at, config);
    }
    run.node.look_after_all(view.at);
    run.play_until(view.at.instant);
    run.world.told
}

/// Leaves out what would be told without the change as well.
fn caused(
    view: &View,
    config: &Config,
    change: &Change,
    due: &[Told],
    mut told: Vec<Told>,
) -> Vec<Told> {
    let due: BTreeSet<(&str, &str, &str)> =
        due.iter().map(|it| (&*it.receiver, &*it.integration, &*it.group_key)).collect();
    // What groups that go on are called now, by what they will be called.
    let goes_on = change.kept.iter().chain(&change.rekeyed);
    let names: BTreeMap<String, &str> = goes_on
        .filter_map(|next| {
            let old = view.groups.get(next.id?.0)?;
            Some((config.tree.route(next.route).group_key(&next.labels), &*old.key))
        })
        .collect();
    told.retain(|it| {
        let name = names.get(&*it.group_key);
        name.is_none_or(|old| !due.contains(&(&*it.receiver, &*it.integration, old)))
    });
    told
}

fn report(view: &View, config: &Config, change: &Change, caused: &[Told]) -> String {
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
        list(json, "notifications", caused, |json, told| {
            json.text("receiver", &told.receiver);
            json.text("integration", &told.integration);
            json.text("groupKey", &told.group_key);
            json.text("reason", &told.reason);
            json.number("alerts", told.firing + told.resolved);
        });
        json.number("warningsCount", config.warnings.len());
        json.key("warnings");
        json.list(config.warnings.iter().take(REHEARSAL_ITEMS_MAX), |json, warning| {
            json.string(&format!("{warning}"));
        });
    });
    json.text.push('\n');
    json.text
}

/// Writes a list of objects and how long it is; of a long one only the beginning.
fn list<T>(json: &mut Json, name: &str, items: &[T], mut write: impl FnMut(&mut Json, &T)) {
    json.number(&format!("{name}Count"), items.len());
    json.key(name);
    json.list(items.iter().take(REHEARSAL_ITEMS_MAX), |json, item| {
        json.object(|json| write(json, item));
    });
}
