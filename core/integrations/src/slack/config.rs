//! The settings of Slack.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    HttpConfig, Secret,
    schema::{Context, GoDuration, Url, schema},
    secret::SecretUrl,
};
use campana_yaml::{Abort, Cursor};

use crate::pair;

/// The endpoint for bots, the only one whose messages can be updated or have threads.
pub(super) const POST_MESSAGE: &str = "https://slack.com/api/chat.postMessage";

schema! {
    /// Posts a message with one attachment to Slack. Either a webhook URL or a bot token is
    /// required, here or in `global`.
    pub struct SlackConfig as "slack_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// URL of an incoming webhook, or of `chat.postMessage` with a token in `http_config`.
        pub api_url: SecretUrl => or_global("slack_api_url"),
        /// File that contains the value of `api_url`. Set only one of the two.
        pub api_url_file: String => or_global("slack_api_url_file"),
        /// Bot token of a Slack app. Excludes `api_url`.
        pub app_token: Secret => or_global("slack_app_token"),
        /// File that contains the value of `app_token`. Set only one of the two.
        pub app_token_file: String => or_global("slack_app_token_file"),
        /// API method that is called with the bot token.
        pub app_url: Url => or_global("slack_app_url"),
        /// Channel or user to post to. The webhook of a Slack app ignores it.
        pub channel: String => templated(),
        /// Display name of the sender.
        pub username: String = r#"{{ template "slack.default.username" . }}"#.to_string()
            => templated(),
        /// Color of the attachment's border.
        pub color: String = r#"{{ template "slack.default.color" . }}"#.to_string() => templated(),
        /// Title of the attachment.
        pub title: String = r#"{{ template "slack.default.title" . }}"#.to_string() => templated(),
        /// URL that the title links to.
        pub title_link: String = r#"{{ template "slack.default.titlelink" . }}"#.to_string()
            => templated(),
        /// Text above the attachment.
        pub pretext: String = r#"{{ template "slack.default.pretext" . }}"#.to_string()
            => templated(),
        /// Body of the attachment.
        pub text: String = r#"{{ template "slack.default.text" . }}"#.to_string() => templated(),
        /// Text of the message itself, outside the attachment.
        pub message_text: String => templated(),
        /// Table fields of the attachment.
        pub fields: Vec<SlackField>,
        /// Default of `short` for all fields.
        pub short_fields: bool; always,
        /// Footer of the attachment.
        pub footer: String = r#"{{ template "slack.default.footer" . }}"#.to_string()
            => templated(),
        /// Plain text for clients that cannot show attachments.
        pub fallback: String = r#"{{ template "slack.default.fallback" . }}"#.to_string()
            => templated(),
        /// ID that Slack passes to the app when a button is clicked.
        pub callback_id: String = r#"{{ template "slack.default.callbackid" . }}"#.to_string()
            => templated(),
        /// Emoji used as the sender's avatar.
        pub icon_emoji: String = r#"{{ template "slack.default.iconemoji" . }}"#.to_string()
            => templated(),
        /// URL of the sender's avatar.
        pub icon_url: String = r#"{{ template "slack.default.iconurl" . }}"#.to_string()
            => templated(),
        /// URL of an image in the attachment.
        pub image_url: String => templated(),
        /// URL of a thumbnail in the attachment.
        pub thumb_url: String => templated(),
        /// Whether `@user` and `#channel` become links.
        pub link_names: bool; always,
        /// Attachment fields that Slack formats as mrkdwn.
        pub mrkdwn_in: Vec<String> => or(r#"["fallback", "pretext", "text"]"#),
        /// Buttons of the attachment.
        pub actions: Vec<SlackAction>,
        /// Whether later notifications of a group edit its first message. Requires a bot token.
        pub update_message: bool; always,
        /// Whether later notifications of a group are replies to its first message. Requires a bot
        /// token.
        pub post_updates_to_thread: bool,
        /// Timeout of one attempt. With 0, an attempt may run until its flush ends.
        pub timeout: GoDuration; always => or("0s"),
    }
}

schema! {
    /// A table field of a Slack attachment.
    pub struct SlackField as "slack_field" check Self::check {
        /// Heading of the field.
        pub title: String => templated().required(),
        /// Content of the field.
        pub value: String => templated().required(),
        /// Whether the field is narrow enough to share a row.
        pub short: Option<bool> => or_derived("`short_fields`"),
    }
}

schema! {
    /// A button of a Slack attachment. Either `url` or `name` is required.
    pub struct SlackAction as "slack_action" check Self::check {
        /// Kind of action, normally `button`.
        pub kind: String as "type" => templated().required(),
        /// Label of the button.
        pub text: String => templated().required(),
        /// URL that the button opens. With it, `name`, `value` and `confirm` are ignored.
        pub url: String => templated(),
        /// Style of the button: `default`, `primary` or `danger`.
        pub style: String => templated(),
        /// Action name that Slack passes to the app.
        pub name: String => templated(),
        /// Value that Slack passes to the app.
        pub value: String => templated(),
        /// Confirmation dialog shown before the action runs.
        pub confirm: Option<SlackConfirmation>,
    }
}

schema! {
    /// The confirmation dialog of a Slack button.
    pub struct SlackConfirmation as "slack_confirmation" check Self::check {
        /// Question in the dialog.
        pub text: String => templated().required(),
        /// Title of the dialog.
        pub title: String => templated(),
        /// Label of the button that confirms.
        pub ok_text: String => templated(),
        /// Label of the button that cancels.
        pub dismiss_text: String => templated(),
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
