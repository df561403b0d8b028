//! The settings of a server without flags.

use campana_config::settings;

use crate::schedule::Settings;

/// Returns the server's default flags and route timers.
pub fn default_settings(is_clustered: bool) -> Settings {
    let flags = settings::Settings::default();
    let (cluster, dispatch_start_delay, dispatch_warm_up) =
        (flags.cluster(), *flags.dispatch_start_delay(), *flags.dispatch_warm_up());
    let if_clustered = |it: std::time::Duration| if is_clustered { it.as_secs_f64() } else { 0.0 };
    Settings {
        group_wait: 30.0,
        group_interval: 300.0,
        repeat_interval: 14_400.0,
        is_clustered,
        peer_timeout: if_clustered(cluster.peer_timeout),
        settle_timeout: if_clustered(cluster.settle_timeout),
        gossip_interval: cluster.gossip_interval.as_secs_f64(),
        tcp_timeout: cluster.tcp_timeout.as_secs_f64(),
        pushpull_interval: cluster.pushpull_interval.as_secs_f64(),
        probe_interval: cluster.probe_interval.as_secs_f64(),
        reconnect_interval: cluster.reconnect_interval.as_secs_f64(),
        start_delay: dispatch_start_delay.as_secs_f64(),
        warm_up: dispatch_warm_up.as_secs_f64(),
        ..Settings::default()
    }
}
