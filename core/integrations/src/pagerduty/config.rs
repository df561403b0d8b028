//! The settings of PagerDuty.

use alloc::{
    borrow::ToOwned as _,
    collections::BTreeMap,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    HttpConfig, Secret,
    schema::{Any, Context, GoDuration, Url, schema},
};
use campana_yaml::{Abort, Cursor};

use crate::pair;

schema! {
    /// Triggers and resolves one PagerDuty incident per alert group. A routing key or a service key
    /// is required.
    pub struct PagerdutyConfig as "pagerduty_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Integration key for the Events API v1.
        pub service_key: Secret => templated(),
        /// File that contains the value of `service_key`. Set only one of the two.
        pub service_key_file: String,
        /// Integration key for the Events API v2.
        pub routing_key: Secret => templated(),
        /// File that contains the value of `routing_key`. Set only one of the two.
        pub routing_key_file: String,
        /// URL of the Events API v2.
        pub url: Url => or_global("pagerduty_url"),
        /// Name of the monitoring system that PagerDuty shows.
        pub client: String = r#"{{ template "pagerduty.default.client" . }}"#.to_string()
            => templated(),
        /// Link back to the monitoring system.
        pub client_url: String = r#"{{ template "pagerduty.default.clientURL" . }}"#.to_string()
            => templated(),
        /// Summary of the incident.
        pub description: String =
            r#"{{ template "pagerduty.default.description" .}}"#.to_string() => templated(),
        /// Custom details. They are merged with the default entries.
        pub details: BTreeMap<String, Any> = default_details() => templated(),
        /// Images attached to the incident.
        pub images: Vec<Image>,
        /// Links attached to the incident.
        pub links: Vec<Link>,
        /// The affected system, such as a host name.
        pub source: String => templated().or_derived("`client`"),
        /// Severity of the event: `critical`, `error`, `warning` or `info`.
        pub severity: String => templated().or("error"),
        /// Type of the event, such as `disk full`.
        pub class: String => templated(),
        /// The affected component, such as `postgres`.
        pub component: String => templated(),
        /// The logical group of the component, such as `storage`.
        pub group: String => templated(),
        /// Timeout of one attempt. With 0, an attempt may run until its flush ends.
        pub timeout: GoDuration; always => or("0s"),
    }
}

schema! {
    /// An image attached to a PagerDuty incident.
    pub struct Image as "pagerduty_image" {
        /// URL of the image. Without it, the image is omitted.
        pub src: String => templated(),
        /// Alternative text.
        pub alt: String => templated(),
        /// URL that the image links to.
        pub href: String => templated(),
    }
}

schema! {
    /// A link attached to a PagerDuty incident.
    pub struct Link as "pagerduty_link" {
        /// URL of the link. Without it, the link is omitted.
        pub href: String => templated(),
        /// Text of the link.
        pub text: String => templated(),
    }
}

fn default_details() -> BTreeMap<String, Any> {
    [
        ("firing", "{{ .Alerts.Firing | toJson }}"),
        ("resolved", "{{ .Alerts.Resolved | toJson }}"),
        ("num_firing", "{{ .Alerts.Firing | len }}"),
        ("num_resolved", "{{ .Alerts.Resolved | len }}"),
    ]
    .map(|(name, text)| (name.to_owned(), Any::text(text)))
    .into()
}

impl PagerdutyConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let routing = (!self.routing_key.is_empty(), !self.routing_key_file.is_empty());
        let service = (!self.service_key.is_empty(), !self.service_key_file.is_empty());
        if (routing, service) == ((false, false), (false, false)) {
            return Err(
                at.fail("missing service or routing key in PagerDuty config; add routing_key: KEY")
            );
        }
        pair::at_most_one(at, "routing_key", routing.0, routing.1)?;
        pair::at_most_one(at, "service_key", service.0, service.1)?;
        for (name, text) in default_details() {
            self.details.entry(name).or_insert(text);
        }
        if self.source.is_empty() {
            self.source.clone_from(&self.client);
        }
        Ok(())
    }
}
