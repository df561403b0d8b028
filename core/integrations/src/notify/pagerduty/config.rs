//! The settings of PagerDuty.

use alloc::{
    borrow::ToOwned as _,
    collections::BTreeMap,
    string::{String, ToString as _},
    vec::Vec,
};

use crate::{
    client::{HttpConfig, Secret},
    notify::pair,
    schema::{Any, Context, GoDuration, Url, schema},
    yaml::{Abort, Cursor},
};

schema! {
    /// The settings in `pagerduty_configs`.
    pub struct PagerdutyConfig check Self::check {
        /// Whether to notify about resolved alerts.
        pub send_resolved: bool = true; always,
        /// The HTTP client settings.
        pub http_config: Option<HttpConfig>,
        /// The key of a service, for the events API 1; a template.
        pub service_key: Secret,
        /// The file with that key.
        pub service_key_file: String,
        /// The key of an integration, for the events API 2; a template.
        pub routing_key: Secret,
        /// The file with that key.
        pub routing_key_file: String,
        /// The events API 2.
        pub url: Url,
        /// The name of this server; a template.
        pub client: String = r#"{{ template "pagerduty.default.client" . }}"#.to_string(),
        /// The URL of this server; a template.
        pub client_url: String = r#"{{ template "pagerduty.default.clientURL" . }}"#.to_string(),
        /// The incident's description; a template.
        pub description: String =
            r#"{{ template "pagerduty.default.description" .}}"#.to_string(),
        /// The incident's details, a structure of templates.
        pub details: BTreeMap<String, Any> = default_details(),
        /// Images attached to the incident.
        pub images: Vec<Image>,
        /// Links attached to the incident.
        pub links: Vec<Link>,
        /// The affected system; a template. Defaults to `client`.
        pub source: String,
        /// The severity, `error` unless set; a template.
        pub severity: String,
        /// The kind of event; a template.
        pub class: String,
        /// The affected component; a template.
        pub component: String,
        /// The affected group of components; a template.
        pub group: String,
        /// The timeout of one attempt; with 0, only the notification's deadline applies.
        pub timeout: GoDuration; always,
    }
}

schema! {
    /// An image attached to an incident. All fields are templates; an image without `src` is
    /// omitted.
    pub struct Image {
        /// The image URL.
        pub src: String,
        /// The alternative text.
        pub alt: String,
        /// The link target.
        pub href: String,
    }
}

schema! {
    /// A link attached to an incident. All fields are templates; a link without `href` is omitted.
    pub struct Link {
        /// The link target.
        pub href: String,
        /// The link text.
        pub text: String,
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
