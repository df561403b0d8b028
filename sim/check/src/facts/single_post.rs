//! An alert that was posted once and without an end keeps firing until its last step is due.

use super::{Cluster, Firing, firing::Update};
use crate::{
    rules,
    schedule::{Layout, Role, Span, Times},
};

/// Adds the holds of an alert to its firings, which are by member.
pub(super) fn hold(cluster: &Cluster<'_>, alert: usize, firings: &mut [Firing]) {
    let Some(last_step) = last_step(cluster, alert) else { return };
    let posts = Vec::from_iter(firings.iter().flat_map(|firing| firing.posts.iter().copied()));
    for (member, firing) in firings.iter_mut().enumerate() {
        let (mut must, mut may) = (Vec::new(), Vec::new());
        for (index, post) in firing.posts.iter().enumerate().filter(|(_, post)| !post.has_end) {
            let next = firing.posts.get(index + 1).map(|next| next.at);
            if may_be_single(cluster, member, firing, post, next) {
                let until = latest_release(cluster, post, last_step, &posts);
                may.push(Span::new(post.at, next.map_or(until, |next| next.min(until))));
            }
            let held = Span::new(post.at, post.at + last_step - rules::SAME_POST_WITHIN);
            if is_certain(cluster, alert, held, &posts) {
                must.push(held);
            }
        }
        let (must, may) = (Times::from_iter(must), Times::from_iter(may));
        for bounds in [&mut firing.valid, &mut firing.kept] {
            bounds.must = bounds.must.or(&must);
            bounds.may = bounds.may.or(&may);
        }
    }
}

/// Returns the largest `after` of the steps that an alert can have.
fn last_step(cluster: &Cluster<'_>, alert: usize) -> Option<f64> {
    let schedule = cluster.schedule;
    let steps = (0..2).filter(|step| schedule.webhooks_of(Role::Step(*step)).next().is_some());
    let rota = schedule.rota.as_ref().filter(|_| schedule.reaches(Role::Person(0), alert));
    let of_rota = rota.map(|rota| rota.after(1)).filter(|after| *after > 0.0);
    steps.map(|step| schedule.settings.steps[step]).chain(of_rota).reduce(f64::max)
}

/// Returns whether a member may know of no earlier post of the firing. A restart forgets them.
fn may_be_single(
    cluster: &Cluster<'_>,
    member: usize,
    firing: &Firing,
    post: &Update,
    next: Option<f64>,
) -> bool {
    let since = post.at - rules::SAME_POST_WITHIN - 2.0 * cluster.skew - 0.5;
    let until = next.unwrap_or(f64::INFINITY).min(post.times.until + cluster.skew);
    !firing.valid.must.covers(Span::new(since, post.at))
        || !cluster.running[member].covers(Span::new(since, until))
}

/// Returns by when the last step is due. Whatever can restart the count or delay its steps before
/// that time moves it.
fn latest_release(cluster: &Cluster<'_>, post: &Update, last_step: f64, posts: &[Update]) -> f64 {
    let schedule = cluster.schedule;
    let settings = schedule.settings;
    let round = settings.group_wait.max(settings.group_interval) * 1.002
        + settings.warm_up
        + last_step
        + rules::LATENESS_MAX
        + 2.0 * cluster.skew;
    let configs = schedule.reloads.iter().map(|(_, config)| config).chain([&schedule.config]);
    let planned = configs
        .flat_map(|config| config.window.map(|(_, span)| span).into_iter().chain(config.quiet));
    let mut events = Vec::from_iter(planned);
    events.extend(schedule.silences.iter().map(|silence| silence.span));
    events.extend(schedule.acknowledgements.iter().map(|acknowledgement| acknowledgement.span));
    events.extend(schedule.partitions.iter().map(|partition| partition.span));
    events.extend(cluster.ready.iter().flat_map(|ready| Vec::from_iter(ready.complement().iter())));
    events.extend(cluster.reloading.iter().flat_map(Times::iter));
    // An expiry at a peer stops the count.
    events.extend(posts.iter().map(|post| Span::new(post.at, post.times.until.max(post.at))));
    events.sort_by(|one, other| one.from.total_cmp(&other.from));
    events.iter().fold(post.times.until + round, |until, event| {
        if event.from < until { until.max(event.until + round) } else { until }
    })
}

/// Returns whether nothing can end a hold within a period: the cluster has had only this post, and
/// no member stops, reloads, or may find the alert muted or acknowledged.
fn is_certain(cluster: &Cluster<'_>, alert: usize, held: Span, posts: &[Update]) -> bool {
    let schedule = cluster.schedule;
    let (labels, config) = (&schedule.alerts[alert], &schedule.config);
    let before = Span::new(0.0, held.until + 2.0 * cluster.skew);
    let is_same = |post: &Update| !post.has_end && (post.at - held.from).abs() < 1.0;
    let silences = schedule.silences.iter().map(|silence| (silence.selector, silence.span));
    let acknowledgements = schedule.acknowledgements.iter().map(|ack| (ack.selector, ack.span));
    let mut reactions = silences.chain(acknowledgements).chain(config.window);
    let may_be_released = reactions
        .any(|(selector, span)| selector.matches(labels) && span.overlaps(before))
        || config.quiet.is_some_and(|quiet| quiet.overlaps(before))
        || (config.inhibits && labels.is_target())
        || !schedule.escalations.is_empty();
    let has_other_steps =
        schedule.rota.is_some() || config.lacks_step || config.layout == Layout::Elsewhere;
    let is_calm = schedule.reloads.iter().all(|(at, _)| *at > before.until)
        && cluster.running.iter().all(|running| running.covers(held.widened(1.0, 0.0)))
        && cluster.skew < 1.0;
    let is_single = posts.iter().filter(|post| post.at < before.until).all(is_same);
    is_single && is_calm && !may_be_released && !has_other_steps
}
