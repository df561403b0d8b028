//! The events that the server logs at startup about its build and its settings.

use alloc::{format, vec::Vec};

use campana_base::event::Event;

use super::parts::Settings;
use crate::build::Build;

impl Settings {
    /// Returns the events to log at startup: the build, the features and any ignored settings.
    pub fn start_events(&self) -> Vec<Event> {
        let build = Build::this();
        let mut events = Vec::from([
            Event::Starting {
                version: build.version.into(),
                branch: build.branch.into(),
                revision: build.revision.into(),
            },
            Event::BuildContext {
                language: build.language.into(),
                platform: build.platform(),
                user: build.user.into(),
                date: build.date.into(),
                tags: build.tags.into(),
            },
        ]);
        let names = self.features.names();
        events.extend(names.into_iter().map(|name| Event::FeatureEnabled { feature: name.into() }));
        if self.features.auto_gomemlimit {
            events.push(Event::SettingIgnored {
                setting: "auto-gomemlimit".into(),
                reason: "campana has no garbage collector".into(),
            });
        }
        if self.wants_muted_in_nflog {
            events.push(Event::SettingIgnored {
                setting: "muted-alerts-in-nflog".into(),
                reason: "turn it off on Alertmanager peers too: it stops the repeats of a partly \
                         silenced group on all members"
                    .into(),
            });
        }
        let peers = self.cluster.peers.iter().filter(|peer| has_invalid_port(peer));
        events.extend(peers.map(|peer| Event::SettingIgnored {
            setting: format!("cluster.peer={peer}"),
            reason: "the port is not a number from 0 to 65535".into(),
        }));
        if self.dispatch_maintenance_interval != Self::default().dispatch_maintenance_interval {
            events.push(Event::SettingIgnored {
                setting: "dispatch.maintenance-interval".into(),
                reason: "empty groups are removed immediately".into(),
            });
        }
        events
    }
}

/// Returns whether `host:port` has a port that cannot be dialled. Alertmanager starts with such a
/// peer, although not with one that has no port at all.
pub fn has_invalid_port(peer: &str) -> bool {
    let port = peer.rsplit_once(':').map(|(_, port)| port);
    port.is_some_and(|port| !port.contains(']') && port.parse::<u16>().is_err())
}
