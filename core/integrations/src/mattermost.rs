//! Mattermost: posts a message with attachments to a channel's webhook.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    HttpConfig, HttpResponse, Outcome, Request,
    schema::{Context, schema},
    secret::SecretUrl,
};
use campana_yaml::{Abort, Cursor};
use serde_json::Value as Json;

use crate::{
    constraint::{
        Constraint::{Chars, OneOfOr, StartsWith},
        Rule,
    },
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    global::Global,
    json::{self, Object},
    pair::at_most_one,
    render::Render,
    service::{AttemptContext, NextAction, Service},
};

/// The maximum size in bytes of a fallback message in the title.
const TITLE_MAX: usize = 500;

const WITHOUT_REMINDERS: &str = "Mattermost rejected the message; sent it without \
    persistent_notifications, which needs one to five mentioned members of the channel";

schema! {
    /// Posts to a Mattermost incoming webhook, whose URL is required here or in `global`. Without
    /// `attachments`, the attachment keys of this section form one attachment.
    pub struct MattermostConfig as "mattermost_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// URL of the incoming webhook.
        pub webhook_url: SecretUrl => or_global("mattermost_webhook_url"),
        /// File that contains the value of `webhook_url`. Set only one of the two.
        pub webhook_url_file: String => or_global("mattermost_webhook_url_file"),
        /// Channel to post to.
        pub channel: String => templated().or_derived("the webhook's channel"),
        /// Display name of the sender.
        pub username: String = r#"{{ template "mattermost.default.username" . }}"#.to_string()
            => templated(),
        /// Body of the attachment.
        pub text: String = r#"{{ template "mattermost.default.text" . }}"#.to_string()
            => templated(),
        /// Plain text for clients that cannot show attachments.
        pub fallback: String = r#"{{ template "mattermost.default.fallback" . }}"#.to_string()
            => templated(),
        /// Color of the attachment's border.
        pub color: String = r#"{{ template "mattermost.default.color" . }}"#.to_string()
            => templated(),
        /// Text above the attachment.
        pub pretext: String => templated(),
        /// Author shown in the attachment.
        pub author_name: String => templated(),
        /// URL that the author's name links to.
        pub author_link: String => templated(),
        /// URL of the author's icon.
        pub author_icon: String => templated(),
        /// Title of the attachment.
        pub title: String = r#"{{ template "mattermost.default.title" . }}"#.to_string()
            => templated(),
        /// URL that the title links to.
        pub title_link: String = r#"{{ template "mattermost.default.titlelink" . }}"#.to_string()
            => templated(),
        /// Table fields of the attachment.
        pub fields: Vec<MattermostField>,
        /// URL of a thumbnail in the attachment.
        pub thumb_url: String => templated(),
        /// Footer of the attachment.
        pub footer: String => templated(),
        /// URL of the footer's icon.
        pub footer_icon: String => templated(),
        /// URL of an image in the attachment.
        pub image_url: String => templated(),
        /// URL of the sender's avatar.
        pub icon_url: String => templated(),
        /// Emoji used as the sender's avatar.
        pub icon_emoji: String => templated(),
        /// Attachments that replace the one formed by the keys above.
        pub attachments: Vec<MattermostAttachment>,
        /// Post type, for plugins.
        pub kind: String as "type" => templated(),
        /// Properties of the post.
        pub props: Option<MattermostProps>,
        /// Priority of the post.
        pub priority: Option<MattermostPriority>,
    }
}

schema! {
    /// A table field of a Mattermost attachment.
    pub struct MattermostField as "mattermost_field" check Self::check {
        /// Heading of the field.
        pub title: String => templated().required(),
        /// Content of the field.
        pub value: String => templated().required(),
        /// Whether the field is narrow enough to share a row.
        pub short: Option<bool>,
    }
}

schema! {
    /// An attachment of a Mattermost post.
    pub struct MattermostAttachment as "mattermost_attachment" {
        /// Plain text for clients that cannot show attachments.
        pub fallback: String => templated(),
        /// Color of the attachment's border.
        pub color: String => templated(),
        /// Text above the attachment.
        pub pretext: String => templated(),
        /// Body of the attachment.
        pub text: String => templated(),
        /// Author shown in the attachment.
        pub author_name: String => templated(),
        /// URL that the author's name links to.
        pub author_link: String => templated(),
        /// URL of the author's icon.
        pub author_icon: String => templated(),
        /// Title of the attachment.
        pub title: String => templated(),
        /// URL that the title links to.
        pub title_link: String => templated(),
        /// Table fields of the attachment.
        pub fields: Vec<MattermostField>,
        /// URL of a thumbnail in the attachment.
        pub thumb_url: String => templated(),
        /// Footer of the attachment.
        pub footer: String => templated(),
        /// URL of the footer's icon.
        pub footer_icon: String => templated(),
        /// URL of an image in the attachment.
        pub image_url: String => templated(),
    }
}

schema! {
    /// The properties of a Mattermost post.
    pub struct MattermostProps as "mattermost_props" {
        /// Markdown shown in the side panel of the post.
        pub card: String => templated(),
    }
}

schema! {
    /// The priority of a Mattermost post.
    pub struct MattermostPriority as "mattermost_priority" {
        /// `urgent`, `important` or `standard`. Any other word counts as `standard`. An empty
        /// string means no priority.
        pub priority: String => templated(),
        /// Whether readers are asked to acknowledge the post. Ignored at standard priority.
        pub requested_ack: bool,
        /// Whether readers are reminded until they acknowledge. Only at urgent priority.
        pub persistent_notifications: bool,
    }
}

impl MattermostField {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let missing = match (&*self.title, &*self.value) {
            ("", _) => "title",
            (_, "") => "value",
            _ => return Ok(()),
        };
        Err(at.fail(format!("missing {missing} in Mattermost field configuration")))
    }
}

impl MattermostAttachment {
    fn body(&self, render: &mut Render<'_>) -> String {
        let line = FieldFormat::line(Markup::Plain, TITLE_MAX);
        let aside = FieldFormat::aside(Markup::Markdown);
        let lines = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
        let mut body = Object::new();
        body.some_text("fallback", &render.message("fallback", &self.fallback, &line))
            .some_text("color", &render.optional("color", &self.color, ""))
            .some_text("pretext", &render.message("pretext", &self.pretext, &lines))
            .some_text("text", &render.message("text", &self.text, &lines))
            .some_text("author_name", &render.optional("author_name", &self.author_name, ""))
            .some_text("author_link", &render.optional("author_link", &self.author_link, ""))
            .some_text("author_icon", &render.optional("author_icon", &self.author_icon, ""))
            .some_text("title", &render.message("title", &self.title, &line))
            .some_text("title_link", &render.optional("title_link", &self.title_link, ""));
        let fields = self.fields.iter().map(|field| {
            let mut body = Object::new();
            body.some_text("title", &render.message("fields", &field.title, &aside));
            body.some_text("value", &render.message("fields", &field.value, &aside));
            if let Some(short) = field.short {
                body.boolean("short", short);
            }
            body.done()
        });
        if !self.fields.is_empty() {
            body.raw("fields", &json::list(fields));
        }
        body.some_text("thumb_url", &render.optional("thumb_url", &self.thumb_url, ""))
            .some_text("footer", &render.message("footer", &self.footer, &aside))
            .some_text("footer_icon", &render.optional("footer_icon", &self.footer_icon, ""))
            .some_text("image_url", &render.optional("image_url", &self.image_url, ""));
        body.done()
    }
}

impl MattermostPriority {
    /// Writes the priority, with the options that Mattermost allows at that priority.
    fn body(&self, render: &mut Render<'_>, may_remind: bool) -> Option<String> {
        let word = render.optional("priority", &self.priority, "");
        if word.is_empty() {
            return None;
        }
        let mut body = Object::new();
        body.text("priority", &word);
        if self.requested_ack && word != "standard" {
            body.boolean("requested_ack", true);
        }
        if may_remind && self.reminds_at(&word) {
            body.boolean("persistent_notifications", true);
        }
        Some(body.done())
    }

    fn reminds_at(&self, priority: &str) -> bool {
        self.persistent_notifications && priority == "urgent"
    }
}

impl MattermostConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let inline = !self.webhook_url.0.is_empty();
        let file = !self.webhook_url_file.is_empty();
        at_most_one(at, "webhook_url", inline, file)
    }

    /// Returns the attachment built from the top-level fields.
    fn own_attachment(&self) -> MattermostAttachment {
        MattermostAttachment {
            fallback: self.fallback.clone(),
            color: self.color.clone(),
            pretext: self.pretext.clone(),
            text: self.text.clone(),
            author_name: self.author_name.clone(),
            author_link: self.author_link.clone(),
            author_icon: self.author_icon.clone(),
            title: self.title.clone(),
            title_link: self.title_link.clone(),
            fields: self.fields.clone(),
            thumb_url: self.thumb_url.clone(),
            footer: self.footer.clone(),
            footer_icon: self.footer_icon.clone(),
            image_url: self.image_url.clone(),
        }
    }

    /// Returns whether Mattermost may have refused a post because of its reminders. They need one
    /// to five mentioned members of the channel, but the error does not name that cause.
    fn blames_reminders(&self, render: &mut Render<'_>, response: &HttpResponse) -> bool {
        let is_own_error = || {
            serde_json::from_slice(&response.body).is_ok_and(|json: Json| json["id"].is_string())
        };
        matches!(response.status, 400 | 403 | 500)
            && is_own_error()
            && self.priority.as_ref().is_some_and(|settings| {
                settings.reminds_at(&render.optional("priority", &settings.priority, ""))
            })
    }

    fn body(&self, render: &mut Render<'_>, may_remind: bool) -> String {
        let (text, attachments) = if self.attachments.is_empty() {
            (String::new(), Vec::from([self.own_attachment().body(render)]))
        } else {
            let form = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
            let text = render.message("text", &self.text, &form);
            let text = render.fit_constraints("text (with attachments)", &self.text, &form, text);
            let attachments = self.attachments.iter().map(|one| one.body(render)).collect();
            (render.repair("text (with attachments)", text, ""), attachments)
        };
        let mut body = Object::new();
        body.some_text("text", &text)
            .some_text("channel", &render.webhook_channel(&self.channel))
            .some_text("username", &render.optional("username", &self.username, ""))
            .some_text("icon_url", &render.optional("icon_url", &self.icon_url, ""))
            .some_text("icon_emoji", &render.optional("icon_emoji", &self.icon_emoji, ""))
            .raw("attachments", &json::list(attachments))
            .some_text("type", &render.optional("type", &self.kind, ""));
        let form = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
        let card =
            self.props.as_ref().map(|props| render.message("props.card", &props.card, &form));
        let card = card.unwrap_or_default();
        if !card.is_empty() {
            body.raw("props", &Object::new().text("card", &card).done());
        }
        if let Some(priority) = self.priority.as_ref().and_then(|one| one.body(render, may_remind))
        {
            body.raw("priority", &priority);
        }
        body.done()
    }
}

impl Service for MattermostConfig {
    const NAME: &'static str = "mattermost";

    const PLACEHOLDER: &'static str = "webhook_url: <secret>";

    const CONSTRAINTS: &'static [Rule] = &[
        ("text (with attachments)", &[Chars(16_383)]),
        ("pretext", &[Chars(100_000)]),
        ("fields", &[Chars(100_000)]),
        ("props.card", &[Chars(100_000)]),
        ("type", &[StartsWith(&["custom_", "slack_attachment"])]),
        ("priority", &[OneOfOr(&["urgent", "important", "standard", ""], "standard")]),
    ];

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        let url = (&global.mattermost_webhook_url.0, &global.mattermost_webhook_url_file);
        if !crate::pair::or_global((&mut self.webhook_url.0, &mut self.webhook_url_file), url) {
            let text = "missing webhook_url or webhook_url_file on mattermost_config";
            return Err(text.to_string());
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
        id.literal(&[&self.webhook_url_file, &self.channel]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let mut render = context.render();
        let may_remind = match context.answers {
            [] => true,
            [first] if self.blames_reminders(&mut render, first) => false,
            [earlier @ .., last] => {
                let outcome = context.judge_body(last, &[]);
                if !earlier.is_empty() && outcome == Outcome::Delivered {
                    render.warn(WITHOUT_REMINDERS);
                }
                let prefix = format!("channel {:?}: ", render.text(&self.channel));
                return Ok(outcome.with_prefix(&prefix).into());
            }
        };
        let body = self.body(&mut render, may_remind);
        render.finish()?;
        let url = context.inline_or_file(&self.webhook_url.0, &self.webhook_url_file);
        Ok(Request::post_json(url, body).into())
    }
}
