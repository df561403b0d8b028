//! VictorOps, now Splunk On-Call: posts to the generic REST endpoint.

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::url::{PATH, escape};
use campana_client::{
    HttpConfig, Outcome, Request, Secret,
    schema::{Context, Url, schema},
};
use campana_yaml::{Abort, Cursor};

use crate::{
    constraint::{
        Constraint::{Chars, Exactly},
        Rule,
    },
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    global::Global,
    json::Object,
    pair,
    service::{AttemptContext, NextAction, Service},
};

/// The maximum size in bytes of a fallback message in the summary.
const DISPLAY_NAME_MAX: usize = 500;
/// Fields that every message has, which custom ones cannot replace.
const RESERVED: [&str; 7] = [
    "routing_key",
    "message_type",
    "state_message",
    "entity_display_name",
    "monitoring_tool",
    "entity_id",
    "entity_state",
];

schema! {
    /// Opens and resolves incidents in Splunk On-Call (VictorOps). An API key is required here or
    /// in `global`.
    pub struct VictoropsConfig as "victorops_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// API key.
        pub api_key: Secret => or_global("victorops_api_key"),
        /// File that contains the value of `api_key`. Set only one of the two.
        pub api_key_file: String => or_global("victorops_api_key_file"),
        /// Base URL of the REST endpoint.
        pub api_url: Url; always => or_global("victorops_api_url"),
        /// Routing key that selects the team.
        pub routing_key: String; always => templated().required(),
        /// Type of firing notifications: `CRITICAL`, `WARNING` or `INFO`.
        pub message_type: String = "CRITICAL".to_string(); always => templated(),
        /// Description of the incident.
        pub state_message: String =
            r#"{{ template "victorops.default.state_message" . }}"#.to_string(); always
            => templated(),
        /// Title of the incident.
        pub entity_display_name: String =
            r#"{{ template "victorops.default.entity_display_name" . }}"#.to_string(); always
            => templated(),
        /// Name of the monitoring system.
        pub monitoring_tool: String =
            r#"{{ template "victorops.default.monitoring_tool" . }}"#.to_string(); always
            => templated(),
        /// Further fields of the request. They cannot have the name of a standard field.
        pub custom_fields: BTreeMap<String, String> => templated(),
    }
}

impl VictoropsConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if self.routing_key.is_empty() {
            return Err(at.fail("missing Routing key in VictorOps config; add routing_key: KEY"));
        }
        let inline = &self.api_key;
        let file = &self.api_key_file;
        pair::at_most_one(at, "api_key", !inline.is_empty(), !file.is_empty())?;
        match RESERVED.iter().find(|name| self.custom_fields.contains_key(**name)) {
            None => Ok(()),
            Some(name) => Err(at.fail(format!(
                "victorOps config contains custom field {name} which cannot be used as it \
                 conflicts with the fixed/static fields"
            ))),
        }
    }
}

impl Service for VictoropsConfig {
    const NAME: &'static str = "victorops";

    const PAGES_ONCE_PER_KEY: bool = true;

    const PLACEHOLDER: &'static str = "api_key: <secret>, routing_key: x";

    const CONSTRAINTS: &'static [Rule] = &[
        // Correcting the case would turn `warning`, which pages as CRITICAL, into a type that may
        // not.
        ("message_type", &[Exactly(&["INFO", "WARNING", "CRITICAL"])]),
        ("state_message", &[Chars(20_480)]),
    ];
    const PAGES: bool = true;

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        self.api_url.or_global(&global.victorops_api_url, "VictorOps")?;
        self.api_url = self.api_url.with_slash();
        // In Alertmanager, a key in `global` overrides a file configured here.
        let global = (&global.victorops_api_key, &global.victorops_api_key_file);
        if !pair::or_global((&mut self.api_key, &mut self.api_key_file), global) {
            return Err("no global VictorOps API Key set; add api_key or api_key_file here, or \
                            victorops_api_key to global"
                .into());
        }
        Ok(())
    }

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("api_key_file", &*self.api_key_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.api_url.0]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.literal(&[self.api_key.expose(), &self.api_key_file]);
        id.rendered(&[&self.routing_key]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url.0);
        id.literal(&[&self.routing_key]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            return Ok(context.judge_json(response, "result", &"failure".into()).into());
        }
        let mut render = context.render();
        let kind = if context.is_firing() {
            render.optional("message_type", &self.message_type, "CRITICAL")
        } else {
            "RECOVERY".to_string()
        };
        let form = FieldFormat::lines(Markup::Plain, FALLBACK_BYTES_MAX);
        let state = render.message("state_message", &self.state_message, &form);
        let mut fields = BTreeMap::new();
        for (name, value) in &self.custom_fields {
            let form = FieldFormat::aside(Markup::Plain);
            fields.insert(name.clone(), render.message("custom_fields", value, &form));
        }
        let mut put = |name: &str, text: String| fields.insert(name.into(), text);
        let form = FieldFormat::line(Markup::Plain, DISPLAY_NAME_MAX);
        let name = render.message("entity_display_name", &self.entity_display_name, &form);
        put("entity_display_name", name);
        put("entity_id", context.key_hash());
        put("message_type", kind);
        put("monitoring_tool", render.optional("monitoring_tool", &self.monitoring_tool, ""));
        put("state_message", state);
        let routing_key = render.destination("routing_key", &self.routing_key);
        render.finish()?;
        let mut body = Object::new();
        for (name, text) in &fields {
            body.text(name, text);
        }
        let key = context.inline_or_file(&self.api_key, &self.api_key_file);
        let tail = format!("{}/{}", escape_path(key), escape_path(&routing_key));
        let url = self.api_url.extended(&tail, &[]);
        Ok(Request::post_json(url, body.done()).secret(key).into())
    }
}

/// Percent-encodes a URL path. Slashes are kept, as in Go's `URL.EscapedPath`.
fn escape_path(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    escape(&mut out, text, PATH);
    out
}
