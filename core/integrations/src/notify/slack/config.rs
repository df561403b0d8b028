//! The settings of Slack.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use crate::{
    client::{HttpConfig, Secret, secret::SecretUrl},
    notify::pair,
    schema::{Context, GoDuration, Url, schema},
    yaml::{Abort, Cursor},
};

/// The endpoint for bots, the only one whose messages can be updated or have threads.
pub(super) const POST_MESSAGE: &str = "https://slack.com/api/chat.postMessage";

schema! {
    /// The settings in `slack_configs`.
    pub struct SlackConfig check Self::check {
        /// Whether to notify about resolved alerts.
        pub send_resolved: bool; always,
        /// The HTTP client settings.
        pub http_config: Option<HttpConfig>,
        /// The incoming webhook, or the endpoint for bots.
        pub api_url: SecretUrl,
        /// The file with that URL.
        pub api_url_file: String,
        /// The token of an app.
        pub app_token: Secret,
        /// The file with that token.
        pub app_token_file: String,
        /// The URL that the app posts to.
        pub app_url: Url,
        /// The channel or user; a template.
        pub channel: String,
        /// The user name to post as; a template.
        pub username: String = r#"{{ template "slack.default.username" . }}"#.to_string(),
        /// The colour of the attachment; a template.
        pub color: String = r#"{{ template "slack.default.color" . }}"#.to_string(),
        /// The title of the attachment; a template.
        pub title: String = r#"{{ template "slack.default.title" . }}"#.to_string(),
        /// The link of the title; a template.
        pub title_link: String = r#"{{ template "slack.default.titlelink" . }}"#.to_string(),
        /// The text above the attachment; a template.
        pub pretext: String = r#"{{ template "slack.default.pretext" . }}"#.to_string(),
        /// The text of the attachment; a template.
        pub text: String = r#"{{ template "slack.default.text" . }}"#.to_string(),
        /// The text of the message itself; a template.
        pub message_text: String,
        /// Columns of the attachment.
        pub fields: Vec<SlackField>,
        /// The default for `short` in fields.
        pub short_fields: bool; always,
        /// The footer; a template.
        pub footer: String = r#"{{ template "slack.default.footer" . }}"#.to_string(),
        /// The text for clients that cannot show attachments; a template.
        pub fallback: String = r#"{{ template "slack.default.fallback" . }}"#.to_string(),
        /// The id for the app's actions; a template.
        pub callback_id: String = r#"{{ template "slack.default.callbackid" . }}"#.to_string(),
        /// The sender's icon as an emoji; a template.
        pub icon_emoji: String = r#"{{ template "slack.default.iconemoji" . }}"#.to_string(),
        /// The URL of the sender's icon; a template.
        pub icon_url: String = r#"{{ template "slack.default.iconurl" . }}"#.to_string(),
        /// The attachment's image URL; a template.
        pub image_url: String,
        /// The attachment's thumbnail URL; a template.
        pub thumb_url: String,
        /// Whether names of users and channels become links.
        pub link_names: bool; always,
        /// The parts of the attachment that are marked up.
        pub mrkdwn_in: Vec<String>,
        /// Buttons.
        pub actions: Vec<SlackAction>,
        /// Whether later notifications of a group replace its message.
        pub update_message: bool; always,
        /// Whether later notifications of a group are posted to the thread of its first message.
        pub post_updates_to_thread: bool,
        /// The timeout of one attempt; with 0, only the notification's deadline applies.
        pub timeout: GoDuration; always,
    }
}

schema! {
    /// A column of an attachment.
    pub struct SlackField check Self::check {
        /// The title; a template.
        pub title: String,
        /// The content; a template.
        pub value: String,
        /// Whether the field is short enough to be shown next to others.
        pub short: Option<bool>,
    }
}

schema! {
    /// A button.
    pub struct SlackAction check Self::check {
        /// `button`; a template.
        pub kind: String as "type",
        /// The label; a template.
        pub text: String,
        /// The link target; a template.
        pub url: String,
        /// The button's style; a template.
        pub style: String,
        /// Its name, for the app; a template.
        pub name: String,
        /// Its value, for the app; a template.
        pub value: String,
        /// The confirmation dialog.
        pub confirm: Option<SlackConfirmation>,
    }
}

schema! {
    /// The confirmation dialog of a button. All fields are templates.
    pub struct SlackConfirmation check Self::check {
        /// The question.
        pub text: String,
        /// Its title.
        pub title: String,
        /// The label of the confirm button.
        pub ok_text: String,
        /// The label of the dismiss button.
        pub dismiss_text: String,
    }
}

impl SlackField {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        match (self.title.is_empty(), self.value.is_empty()) {
            (true, _) => Err(at.fail("missing title in Slack field configuration")),
            (_, true) => Err(at.fail("missing value in Slack field configuration")),
            _ => Ok(()),
        }
    }
}

impl SlackAction {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if self.kind.is_empty() {
            return Err(at.fail("missing type in Slack action configuration"));
        }
        if self.text.is_empty() {
            return Err(at.fail("missing text in Slack action configuration"));
        }
        if !self.url.is_empty() {
            // A link needs nothing else.
            self.name.clear();
            self.value.clear();
            self.confirm = None;
        } else if self.name.is_empty() {
            return Err(at.fail("missing name or url in Slack action configuration"));
        }
        Ok(())
    }
}

impl SlackConfirmation {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if self.text.is_empty() {
            return Err(at.fail("missing text in Slack confirmation configuration"));
        }
        Ok(())
    }
}

impl SlackConfig {
    /// Returns whether an app's token is set.
    pub(super) fn has_token(&self) -> bool {
        !self.app_token.is_empty() || !self.app_token_file.is_empty()
    }

    /// Returns whether this is a printed configuration read back. It has both an app token and
    /// `api_url`, which is otherwise invalid.
    pub(super) fn is_printed(&self) -> bool {
        self.has_token() && self.api_url.0.is_masked()
    }

    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let url = (!self.api_url.0.is_empty(), !self.api_url_file.is_empty());
        let token = (!self.app_token.is_empty(), !self.app_token_file.is_empty());
        pair::at_most_one(at, "api_url", url.0, url.1)?;
        pair::at_most_one(at, "app_token", token.0, token.1)?;
        if (url.0 || url.1) && (token.0 || token.1) && !self.is_printed() {
            return Err(at.fail(
                "at most one of api_url/api_url_file & app_token/app_token_file must be configured",
            ));
        }
        let url = &self.api_url.0;
        let is_other = !url.is_empty() && url.expose() != POST_MESSAGE && !url.is_masked();
        // A URL in a file is not known until a message is sent.
        match self.bot_url_error() {
            Some(error) if is_other => Err(at.fail(error)),
            _ => Ok(()),
        }
    }

    /// Returns the error for a URL other than the bot endpoint, if a setting requires that
    /// endpoint.
    pub(super) fn bot_url_error(&self) -> Option<String> {
        let key = if self.update_message {
            "update_message"
        } else if self.post_updates_to_thread {
            "post_updates_to_thread"
        } else {
            return None;
        };
        Some(format!(
            "{key} can only be used with bot tokens. api_url must be set to {POST_MESSAGE}"
        ))
    }
}
