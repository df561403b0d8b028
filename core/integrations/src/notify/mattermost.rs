//! Mattermost: posts a message with attachments to a channel's webhook.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use super::{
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
use crate::{
    client::{HttpConfig, Outcome, Request, secret::SecretUrl},
    schema::{Context, schema},
    yaml::{Abort, Cursor},
};

/// The maximum size in bytes of a fallback message in the title.
const TITLE_MAX: usize = 500;

schema! {
    /// The settings in `mattermost_configs`. Without `attachments`, the top-level fields form one
    /// attachment.
    pub struct MattermostConfig check Self::check {
        /// Whether to notify about resolved alerts.
        pub send_resolved: bool = true; always,
        /// The HTTP client settings.
        pub http_config: Option<HttpConfig>,
        /// The webhook.
        pub webhook_url: SecretUrl,
        /// The file with that URL.
        pub webhook_url_file: String,
        /// The channel, if not the webhook's own; a template.
        pub channel: String,
        /// The user name to post as; a template.
        pub username: String = r#"{{ template "mattermost.default.username" . }}"#.to_string(),
        /// The text; a template.
        pub text: String = r#"{{ template "mattermost.default.text" . }}"#.to_string(),
        /// The text for clients that cannot show attachments; a template.
        pub fallback: String = r#"{{ template "mattermost.default.fallback" . }}"#.to_string(),
        /// The colour of the attachment's border; a template.
        pub color: String = r#"{{ template "mattermost.default.color" . }}"#.to_string(),
        /// The text above the attachment; a template.
        pub pretext: String,
        /// The author; a template.
        pub author_name: String,
        /// The link of the author's name; a template.
        pub author_link: String,
        /// The author's icon; a template.
        pub author_icon: String,
        /// The title; a template.
        pub title: String = r#"{{ template "mattermost.default.title" . }}"#.to_string(),
        /// The link of the title; a template.
        pub title_link: String = r#"{{ template "mattermost.default.titlelink" . }}"#.to_string(),
        /// The table.
        pub fields: Vec<MattermostField>,
        /// The thumbnail URL; a template.
        pub thumb_url: String,
        /// The footer; a template.
        pub footer: String,
        /// The footer's icon; a template.
        pub footer_icon: String,
        /// The image URL; a template.
        pub image_url: String,
        /// The URL of the sender's icon; a template.
        pub icon_url: String,
        /// The sender's icon as an emoji; a template.
        pub icon_emoji: String,
        /// The attachments, which replace the one built from the fields above.
        pub attachments: Vec<MattermostAttachment>,
        /// The type of the post; a template.
        pub kind: String as "type",
        /// The properties of the post.
        pub props: Option<MattermostProps>,
        /// The priority of the post.
        pub priority: Option<MattermostPriority>,
    }
}

schema! {
    /// A field of a table.
    pub struct MattermostField check Self::check {
        /// Its title; a template.
        pub title: String,
        /// Its value; a template.
        pub value: String,
        /// Whether it takes half of the width.
        pub short: Option<bool>,
    }
}

schema! {
    /// An attachment. All strings are templates.
    pub struct MattermostAttachment {
        /// The text for clients that cannot show attachments.
        pub fallback: String,
        /// The colour of the border.
        pub color: String,
        /// The text above the attachment.
        pub pretext: String,
        /// The text.
        pub text: String,
        /// The author.
        pub author_name: String,
        /// The link of the author's name.
        pub author_link: String,
        /// The author's icon.
        pub author_icon: String,
        /// The title.
        pub title: String,
        /// The link of the title.
        pub title_link: String,
        /// The table.
        pub fields: Vec<MattermostField>,
        /// The thumbnail URL.
        pub thumb_url: String,
        /// The footer.
        pub footer: String,
        /// The footer's icon.
        pub footer_icon: String,
        /// The image URL.
        pub image_url: String,
    }
}

schema! {
    /// The properties of a post.
    pub struct MattermostProps {
        /// The text of the card at the post's side; a template.
        pub card: String,
    }
}

schema! {
    /// The priority of a post.
    pub struct MattermostPriority {
        /// `urgent`, `important` or `standard`; a template. Any other value counts as `standard`,
        /// and an empty one as no priority.
        pub priority: String,
        /// Whether readers are asked to acknowledge; not at standard priority.
        pub requested_ack: bool,
        /// Whether readers are reminded until they acknowledge; at urgent priority only.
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
    fn body(&self, render: &mut Render<'_>) -> Option<String> {
        let word = render.optional("priority", &self.priority, "");
        if word.is_empty() {
            return None;
        }
        let mut body = Object::new();
        body.text("priority", &word);
        if self.requested_ack && word != "standard" {
            body.boolean("requested_ack", true);
        }
        if self.persistent_notifications && word == "urgent" {
            body.boolean("persistent_notifications", true);
        }
        Some(body.done())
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

    fn body(&self, render: &mut Render<'_>) -> String {
        let (text, attachments) = if self.attachments.is_empty() {
            (String::new(), Vec::from([self.own_attachment().body(render)]))
        } else {
            let form = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
            let text = render.message("text", &self.text, &form);
            let attachments = self.attachments.iter().map(|one| one.body(render)).collect();
            (render.repair("text (with attachments)", text, ""), attachments)
        };
        let mut body = Object::new();
        body.some_text("text", &text)
            .some_text("channel", &render.text(&self.channel))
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
        if let Some(priority) = self.priority.as_ref().and_then(|one| one.body(render)) {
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
        if !super::pair::or_global((&mut self.webhook_url.0, &mut self.webhook_url_file), url) {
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

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let mut render = context.render(0);
        if let [response, ..] = context.answers {
            let prefix = format!("channel {:?}: ", render.text(&self.channel));
            return Ok(context.judge_body(response, &[]).with_prefix(&prefix).into());
        }
        let body = self.body(&mut render);
        render.finish()?;
        let url = context.inline_or_file(&self.webhook_url.0, &self.webhook_url_file);
        Ok(Request::post_json(url, body).into())
    }
}
