//! Microsoft Teams: posts an adaptive card to a workflow's webhook.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    HttpConfig, HttpResponse, Outcome, Request,
    schema::{Context, schema},
    secret::SecretUrl,
};
use campana_yaml::{Abort, Cursor};

use crate::{
    constraint::{
        Constraint::{Chars, RequiredUnless},
        Rule,
    },
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    global::Global,
    json::{self, Object},
    pair::exactly_one,
    service::{AttemptContext, NextAction, Service},
};

/// The maximum size in bytes of a fallback message in the title.
const TITLE_MAX: usize = 500;
/// The maximum size of a message in bytes. Above about 28 kB, Teams reports success but shows
/// nothing.
pub(super) const MESSAGE_BYTES_MAX: usize = 27_000;
/// A connector reports an error with status 200 and one of these phrases in the body. The first is
/// followed by the real status.
const WRAPPED_STATUS: &str = "Microsoft Teams endpoint returned HTTP error ";
const DELIVERY_FAILED: &str = "Webhook message delivery failed";
/// The colours of the title, by Microsoft's names: firing, resolved.
const COLORS: [&str; 2] = ["Attention", "Good"];

schema! {
    /// Posts an Adaptive Card to a Microsoft Teams workflow. Either `webhook_url` or
    /// `webhook_url_file` is required.
    pub struct MsTeamsV2Config as "msteamsv2_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones, except that `proxy_url` is
        /// inherited.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// URL of the workflow's webhook.
        pub webhook_url: SecretUrl,
        /// File that contains the value of `webhook_url`. Set only one of the two.
        pub webhook_url_file: String,
        /// Title of the card.
        pub title: String = r#"{{ template "msteamsv2.default.title" . }}"#.to_string()
            => templated(),
        /// Body of the card.
        pub text: String = r#"{{ template "msteamsv2.default.text" . }}"#.to_string()
            => templated(),
    }
}

impl MsTeamsV2Config {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let inline = !self.webhook_url.0.is_empty();
        let file = !self.webhook_url_file.is_empty();
        exactly_one(at, "webhook_url", inline, file)
    }
}

impl Service for MsTeamsV2Config {
    const NAME: &'static str = "msteamsv2";

    const PLACEHOLDER: &'static str = "webhook_url: <secret>";

    const CONSTRAINTS: &'static [Rule] =
        &[("title", &[Chars(1024)]), ("text", &[RequiredUnless(&["title"])])];

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        // Since Alertmanager 0.34, an own `http_config` also inherits the global proxy.
        if let (Some(own), Some(global)) = (&mut self.http_config, &global.http_config)
            && own.proxy.url.is_none()
        {
            own.proxy.url.clone_from(&global.proxy.url);
        }
        Ok(())
    }

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("webhook_url_file", &*self.webhook_url_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[self.webhook_url.0.expose(), &self.webhook_url_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(self.webhook_url.0.expose());
        id.literal(&[&self.webhook_url_file]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            return Ok(classify(context, response).into());
        }
        let mut render = context.render();
        let form = FieldFormat::line(Markup::Markdown, TITLE_MAX);
        let title = render.message("title", &self.title, &form);
        let form = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
        let color = COLORS[usize::from(!context.is_firing())];
        let fits = |text: &str| message(&title, text, color).len() <= MESSAGE_BYTES_MAX;
        let text = render.message_within("text", &self.text, &form, &fits);
        render.finish()?;
        let body = message(&title, &text, color);
        let url = context.inline_or_file(&self.webhook_url.0, &self.webhook_url_file);
        Ok(Request::post_json(url, body).into())
    }
}

/// Classifies a response of Teams. Both integrations can post to a connector.
pub(super) fn classify(context: &AttemptContext<'_>, response: &HttpResponse) -> Outcome {
    let outcome = context.judge_body(response, &[]);
    let body = String::from_utf8_lossy(&response.body);
    let wrapped = body.split_once(WRAPPED_STATUS).and_then(|(_, rest)| rest.get(..3)?.parse().ok());
    // A failure without a status is retried.
    let status = wrapped.or_else(|| body.starts_with(DELIVERY_FAILED).then_some(500));
    match status {
        Some(status @ 400..) if outcome == Outcome::Delivered => {
            context.judge_body(&HttpResponse { status, ..response.clone() }, &[408, 412])
        }
        _ => outcome,
    }
}

/// Writes a message with one card: a title and a text.
fn message(title: &str, text: &str, color: &str) -> String {
    let title = Object::new()
        .text("type", "TextBlock")
        .text("text", title)
        .text("weight", "Bolder")
        .text("size", "Medium")
        .boolean("wrap", true)
        .text("style", "heading")
        .text("color", color)
        .done();
    let text =
        Object::new().text("type", "TextBlock").text("text", text).boolean("wrap", true).done();
    let card = Object::new()
        .text("$schema", "http://adaptivecards.io/schemas/adaptive-card.json")
        .text("type", "AdaptiveCard")
        .text("version", "1.2")
        .raw("body", &json::list([title, text]))
        .raw("msteams", &Object::new().text("width", "full").done())
        .done();
    let attachment = Object::new()
        .text("contentType", "application/vnd.microsoft.card.adaptive")
        .raw("contentUrl", "null")
        .raw("content", &card)
        .done();
    Object::new().text("type", "message").raw("attachments", &json::list([attachment])).done()
}

#[cfg(test)]
mod tests {
    use alloc::{format, vec::Vec};

    use campana_client::{Secret, SessionInput};
    use campana_labels::Labels;

    use super::*;
    use crate::{
        Kind, NotificationAlert, Step,
        fixture::{attempt, job, make_alert},
    };

    fn body(alerts: Vec<NotificationAlert>) -> String {
        let config = MsTeamsV2Config {
            webhook_url: SecretUrl(Secret::new("http://teams/")),
            ..MsTeamsV2Config::default()
        };
        let job = job(alerts, Kind::MsTeamsV2(config.into()), HttpConfig::default());
        let Step::Send(exchange) = attempt().step(&job, SessionInput::Start) else {
            panic!("it is sent")
        };
        String::from_utf8(exchange.body.to_vec()).expect("JSON")
    }

    fn alert(n: usize, description: &str) -> NotificationAlert {
        let labels = Labels::from_pairs([("alertname", format!("Pod{n:02}"))]);
        let annotations = Labels::from_pairs([("description", description)]);
        make_alert(labels, annotations, "2024-01-01", "", "http://prom/")
    }

    #[test]
    fn a_long_message_includes_fewer_alerts() {
        let text = "The pod \"web\" keeps restarting. ".repeat(30);
        let long = body((0..60).map(|n| alert(n, &text)).collect());
        assert!(long.len() <= MESSAGE_BYTES_MAX, "{}", long.len());
        assert!(long.contains("[FIRING:60]"), "the title counts all");
        let included = (0..60).filter(|n| long.contains(&format!("alertname = Pod{n:02}"))).count();
        assert!(included > 10, "as many as fit: {included}");
        assert!(long.contains(&format!("... and {} more", 60 - included)), "{included}");
    }

    #[test]
    fn a_single_oversized_alert_is_truncated() {
        let long = body([alert(1, &"é\"".repeat(40_000))].into());
        assert!(long.len() <= MESSAGE_BYTES_MAX && long.len() > MESSAGE_BYTES_MAX - 10);
        assert!(long.contains("...\",\"wrap\":true"), "{}", &long[long.len() - 300..]);
    }
}
