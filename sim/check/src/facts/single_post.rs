//! An alert that was posted once and without an end keeps firing until its last step is due. For an
//! hour after that it is only kept: it starts nothing and inhibits nothing, and a post is a new
//! firing.

use super::{Bounds, Cluster, Firing, NEVER, firing::Update};
use crate::{
    rules,
    schedule::{Layout, Role, Span, Times},
};

/// Adds the holds of an alert to its firings, which are by member. `takeovers` has the times at
/// which the alert may take over a timer, which brings its last step forward.
pub(super) fn hold(cluster: &Cluster<'_>, alert: usize, takeovers: &Times, firings: &mut [Firing]) {
    let Some(last_step) = last_step(cluster, alert) else { return };
    let settings = cluster.schedule.settings;
    let mut posts = Vec::from_iter(firings.iter().flat_map(|firing| firing.posts.iter().copied()));
    posts.sort_by(|one, other| one.at.total_cmp(&other.at));
    for (member, firing) in firings.iter_mut().enumerate() {
        let (mut valid, mut kept) = (Bounds::default(), Bounds::default());
        let add = |times: &mut Times, from, until| *times = times.or(&Times::between(from, until));
        for (index, post) in firing.posts.iter().enumerate().filter(|(_, post)| !post.has_end) {
            let next = firing.posts.get(index + 1).map(|next| next.at);
            if may_be_single(cluster, member, firing, post, next) {
                let (until, next) =
                    (latest_release(cluster, post, last_step, &posts), next.unwrap_or(NEVER));
                add(&mut valid.may, post.at, next.min(until));
                add(&mut kept.may, post.at, next.min(until + rules::LINGER_TIME));
            }
            let is_certain = |until: f64| {
                let held = Span::new(post.at, until);
                is_certain(cluster, alert, held, &posts)
                    && (settings.is_per_alert || !takeovers.overlaps(held))
            };
            let released = post.at + last_step - rules::SAME_POST_WITHIN;
            if !is_certain(released) {
                continue;
            }
            add(&mut valid.must, post.at, released);
            let repost =
                posts.iter().find(|later| later.at >= released).map_or(NEVER, |later| later.at);
            let until =
                (repost - 0.01).min(released + rules::LINGER_TIME).min(cluster.schedule.end);
            if is_certain(until) {
                add(&mut kept.must, post.at, until);
                let earlier = posts.iter().rfind(|earlier| earlier.at < repost).unwrap_or(post);
                let last_step_at = post.at
                    + last_step
                    + settings.group_wait.max(settings.group_interval)
                    + settings.start_delay;
                let lingers_at = earlier.times.until.max(last_step_at) + rules::LATENESS_MAX;
                firing
                    .reposts
                    .extend((lingers_at < repost && repost < until + 1.0).then_some(repost));
            }
        }
        firing.valid.must = firing.valid.must.or(&valid.must);
        firing.valid.may = firing.valid.may.or(&valid.may);
        firing.kept.must = firing.kept.must.or(&valid.must).or(&kept.must);
        firing.kept.may = firing.kept.may.or(&kept.may);
        firing.held = kept.may;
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

/// Returns whether nothing can end a hold within a period: the cluster has had only this post and
/// those that follow the expiry of the last one, and no member stops, reloads, or may find the
/// alert muted or acknowledged.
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
    let has_lapsed = |post: &Update| {
        let mut earlier = posts.iter().filter(|earlier| earlier.at < post.at - 1.0);
        !post.has_end
            && post.at > held.from
            && earlier.all(|earlier| earlier.times.until + 1.0 + 2.0 * cluster.skew < post.at)
    };
    let mut known = posts.iter().filter(|post| post.at < before.until);
    let is_single = known.all(|post| is_same(post) || has_lapsed(post));
    is_single && is_calm && !may_be_released && !has_other_steps
}
