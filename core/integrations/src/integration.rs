//! An integration: an entry of one of a receiver's `*_configs` lists.

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};

use campana_client::{
    Environment, HttpConfig, HttpResponse, Outcome, SendError,
    http::TlsConfig,
    schema::{Context, Field as _, keys},
    secret_cache::SecretCache,
};
use campana_labels::nflog;
use campana_yaml::{Abort, Cursor, Out, SectionKey as _};

use crate::{
    constraint::Rule,
    destination::{Destination, Identity},
    service::{AttemptContext, NextAction, Service},
    *,
};

/// One entry of a receiver's `*_configs` lists, ready to use.
#[derive(Clone, Debug, PartialEq)]
pub struct Integration {
    /// The kind of integration, with its settings.
    pub kind: Kind,
    /// The name of its kind in metrics and the notification log, as in [`Kind::name`].
    pub name: &'static str,
    /// Its zero-based index among the receiver's entries of the same kind.
    pub index: u32,
    /// Whether to notify about resolved alerts.
    pub send_resolved: bool,
    /// The HTTP client settings: its own `http_config`, else the global one.
    pub http: Arc<HttpConfig>,
    /// Who gets its notifications.
    pub destination: Destination,
}

impl Integration {
    /// Creates the integration with these settings, at an index among those of its kind.
    pub fn new(kind: Kind, index: u32) -> Self {
        let http = Arc::new(kind.http());
        let destination = Destination::of(&kind, &http);
        let (name, send_resolved) = (kind.name(), kind.send_resolved());
        Self { kind, name, index, send_resolved, http, destination }
    }

    /// Returns the notification log key for this integration and a group.
    pub fn log_key(&self, group_key: &Arc<str>, receiver: &Arc<str>) -> nflog::Key {
        nflog::Key {
            group_key: group_key.clone(),
            receiver: receiver.clone(),
            integration: Arc::from(self.name),
            index: self.index,
        }
    }

    /// Returns the alerts of a notification that this integration sends: all of them, or only the
    /// firing ones without `send_resolved`.
    pub fn sent_alerts<'a>(
        &self,
        notification: &'a Notification,
    ) -> impl Iterator<Item = &'a NotificationAlert> {
        let with_resolved = self.send_resolved;
        notification.alerts.iter().filter(move |entry| with_resolved || !entry.resolved)
    }
}

/// Defines `Kind`, its tables and its methods from the rows of the registry in `notify.rs`.
macro_rules! kinds {
    ($(
        $(#[doc = $doc:literal])+
        $kind:ident($config:ty), $list:literal, $position:literal $(, $without:ident)?
            $(=> $note:ident())?;
    )*) => {
        keys! {
            /// The keys of a receiver that hold integrations.
            pub ListKey as "integrations" {
                $( $(#[doc = $doc])+ $kind = $list: [$config] $(=> $note())?, )*
            }
        }

        /// The kinds of integration, with their settings.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Kind {
            $( $(#[doc = $doc])+ $kind(Box<$config>), )*
        }

        $( impl From<$config> for Kind {
            fn from(config: $config) -> Self {
                Self::$kind(Box::new(config))
            }
        } )*

        /// The keys of a receiver that hold integrations, in Alertmanager's order.
        pub const LISTS: &[&str] = ListKey::NAMES;

        const REGISTRY: [Row; LISTS.len()] = [$(
            Row {
                list: $list,
                position: $position,
                name: <$config as Service>::NAME,
                placeholder: <$config as Service>::PLACEHOLDER,
                pages: <$config as Service>::PAGES,
                has_metrics: <$config as Service>::HAS_METRICS,
            },
        )*];

        /// The name and the constraints of every kind.
        #[cfg(test)]
        pub(super) const CONSTRAINTS: [(&str, &[Rule]); LISTS.len()] =
            [$( (<$config as Service>::NAME, <$config as Service>::CONSTRAINTS), )*];

        impl Kind {
            /// Returns the position of the kind in the order of building and delivery. It is not
            /// stored: a log key has the [`name`](Self::name) and the [`Integration::index`].
            #[doc(hidden)]
            pub const fn position(&self) -> usize {
                match self {
                    $( Self::$kind(_) => $position, )*
                }
            }

            /// See [`Service::NOTIFIES_EVERY_FIRING`].
            #[doc(hidden)]
            pub const fn notifies_every_firing(&self) -> bool {
                match self {
                    $( Self::$kind(_) => <$config as Service>::NOTIFIES_EVERY_FIRING, )*
                }
            }

            /// Returns the name of the kind in metrics and the notification log.
            pub const fn name(&self) -> &'static str {
                SORTED[self.position()].name
            }

            /// Returns the key of a receiver that holds integrations of this kind.
            pub const fn list(&self) -> &'static str {
                SORTED[self.position()].list
            }

            /// Reads one element of a list.
            ///
            /// # Errors
            /// The first invalid value in the element.
            pub fn read(
                list: ListKey,
                at: &Cursor<'_>,
                context: &Context<'_>,
            ) -> Result<Self, Abort> {
                match list {
                    $( ListKey::$kind => {
                        let mut config = <$config>::default();
                        config.read(at, context).map(|()| config.into())
                    } )*
                }
            }

            /// Returns the settings as they are printed.
            pub fn print(&self) -> Out {
                match self {
                    $( Self::$kind(config) => config.print(), )*
                }
            }

            /// Returns whether to notify about resolved alerts.
            pub fn send_resolved(&self) -> bool {
                match self {
                    $( Self::$kind(config) => config.send_resolved, )*
                }
            }

            fn own_http(&self) -> Option<&HttpConfig> {
                match self {
                    $( Self::$kind(config) => kinds!(@own config $($without)?), )*
                }
            }

            /// Returns the HTTP client settings.
            pub fn http(&self) -> HttpConfig {
                let mut http = self.own_http().cloned().unwrap_or_default();
                match self {
                    $( Self::$kind(config) => config.adjust_http(&mut http), )*
                }
                http
            }

            /// Returns the TLS settings for SMTP, if this is an email integration.
            pub fn mail_tls(&self) -> Option<&TlsConfig> {
                match self {
                    Self::Email(config) => config.tls_config.as_ref(),
                    _ => None,
                }
            }

            /// Returns the files that must exist when the configuration is loaded, because
            /// Alertmanager reads them then.
            pub fn early_files(&self) -> Vec<&str> {
                let paths = match self {
                    Self::Rocketchat(config) => [&*config.token_file, &config.token_id_file],
                    Self::Incidentio(config) => [&*config.alert_source_token_file, ""],
                    _ => return Vec::new(),
                };
                paths.into_iter().filter(|path| !path.is_empty()).collect()
            }

            /// Fills in unset settings from `global`, and validates the result.
            ///
            /// # Errors
            /// A setting is missing, or settings conflict.
            pub fn inherit(&mut self, global: &Global) -> Result<(), String> {
                match self {
                    $( Self::$kind(config) => {
                        // Later checks of a refused configuration see the settings as written.
                        let mut inherited = <$config>::clone(config);
                        inherited.inherit(global)?;
                        kinds!(@take inherited, global $($without)?);
                        **config = inherited;
                    } )*
                }
                Ok(())
            }

            /// Returns the files to read before each attempt: key and path.
            pub fn files(&self) -> Vec<(&'static str, &str)> {
                match self {
                    $( Self::$kind(config) => config.files(), )*
                }
            }

            /// Returns the files to read before each attempt if they exist.
            pub fn optional_files(&self, environment: &Environment) -> Vec<String> {
                match self {
                    $( Self::$kind(config) => config.optional_files(environment), )*
                }
            }

            /// Returns whether [`turn`](Self::turn) takes only microseconds for a few alerts.
            pub fn is_light(&self) -> bool {
                match self {
                    $( Self::$kind(config) => config.is_light(), )*
                }
            }

            /// Returns whether a response refuses a message for its size: by status 413, or by the
            /// service's own code.
            pub fn is_too_large(&self, response: &HttpResponse) -> bool {
                response.status == 413 || match self {
                    $( Self::$kind(config) => config.has_size_code(response), )*
                }
            }

            /// See [`Service::is_final`].
            pub(super) fn is_final(&self, response: &HttpResponse) -> bool {
                match self {
                    $( Self::$kind(config) => config.is_final(response), )*
                }
            }

            /// Returns the cache for later attempts, if a transport error changes it.
            pub fn learn(
                &self,
                context: &AttemptContext<'_>,
                error: &SendError,
            ) -> Option<SecretCache> {
                match self {
                    $( Self::$kind(config) => config.learn(context, error), )*
                }
            }

            pub(super) fn constraints(&self) -> &'static [Rule] {
                match self {
                    $( Self::$kind(_) => <$config as Service>::CONSTRAINTS, )*
                }
            }

            pub(super) fn sees_transport_errors(&self) -> bool {
                match self {
                    $( Self::$kind(_) => <$config as Service>::SEES_TRANSPORT_ERRORS, )*
                }
            }

            pub(super) fn address(&self, id: &mut Identity<'_>) {
                match self {
                    $( Self::$kind(config) => config.identify_address(id), )*
                }
            }

            pub(super) fn target(&self, id: &mut Identity<'_>) {
                match self {
                    $( Self::$kind(config) => config.identify_target(id), )*
                }
            }

            pub(super) fn destination(&self, id: &mut Identity<'_>) {
                match self {
                    $( Self::$kind(config) => config.identify_destination(id), )*
                }
            }

            pub(super) fn recipients(&self) -> Vec<String> {
                match self {
                    $( Self::$kind(config) => config.recipients(), )*
                }
            }

            /// See [`Service::PAGES_ONCE_PER_KEY`].
            pub fn pages_once_per_key(&self) -> bool {
                match self {
                    $( Self::$kind(_) => <$config as Service>::PAGES_ONCE_PER_KEY, )*
                }
            }

            /// Returns the next request of an attempt, or its outcome.
            ///
            /// # Errors
            /// The outcome of the attempt, if there is no state to save.
            pub fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
                match self {
                    $( Self::$kind(config) => if <$config as Service>::PAGES_ONCE_PER_KEY {
                        incidents::turn(context, |context| config.turn(context))
                    } else {
                        config.turn(context)
                    }, )*
                }
            }
        }
    };
    (@own $config:ident) => { $config.http_config.as_ref() };
    (@own $config:ident $without:ident) => {{
        let _ = $config;
        None
    }};
    (@take $config:ident, $global:ident) => {
        if $config.http_config.is_none() {
            $config.http_config = Some($global.http()?);
        }
    };
    (@take $config:ident, $global:ident $without:ident) => {};
}

registry!(kinds);

/// The properties of a kind that do not depend on its settings.
#[derive(Clone, Copy)]
struct Row {
    list: &'static str,
    position: usize,
    name: &'static str,
    placeholder: &'static str,
    pages: bool,
    has_metrics: bool,
}

/// The registry, sorted by position. A position that is out of range or repeated does not compile.
const SORTED: [Row; LISTS.len()] = {
    let mut sorted = REGISTRY;
    let mut is_taken = [false; LISTS.len()];
    let mut index = 0;
    while index < REGISTRY.len() {
        let row = REGISTRY[index];
        assert!(!is_taken[row.position], "two integrations have the same position");
        is_taken[row.position] = true;
        sorted[row.position] = row;
        index += 1;
    }
    sorted
};

/// The number of kinds that have notification metrics.
const WITH_METRICS: usize = {
    let (mut index, mut count) = (0, 0);
    while index < REGISTRY.len() {
        count += REGISTRY[index].has_metrics as usize;
        index += 1;
    }
    count
};

/// The names of the integrations, as the metric label `integration` shows them.
pub const METRIC_NAMES: [&str; WITH_METRICS] = {
    let mut names = [""; WITH_METRICS];
    let (mut index, mut count) = (0, 0);
    while index < SORTED.len() {
        if SORTED[index].has_metrics {
            names[count] = SORTED[index].name;
            count += 1;
        }
        index += 1;
    }
    names
};

/// Returns the names of the integrations that page a person.
pub fn pagers() -> impl Iterator<Item = &'static str> {
    REGISTRY.iter().filter(|row| row.pages).map(|row| row.name)
}

/// Returns the minimal settings of the integrations under the key `list` of a receiver, or `None`
/// if that key holds no integrations.
pub fn placeholder(list: &str) -> Option<&'static str> {
    REGISTRY.iter().find(|row| row.list == list).map(|row| row.placeholder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_registry_has_alertmanagers_order() {
        let names = "webhook email pagerduty opsgenie wechat slack victorops pushover sns telegram \
                     discord webex msteams msteamsv2 jira incidentio rocketchat mattermost";
        for (index, name) in names.split(' ').enumerate() {
            assert_eq!(METRIC_NAMES[index], name);
            assert_eq!(SORTED[index].list.strip_suffix("_configs"), Some(name));
        }
        assert!(LISTS.contains(&"log_configs") && !METRIC_NAMES.contains(&"log"));
    }
}
