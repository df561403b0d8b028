//! The connection settings: secrets, addresses and recipients. Routing depends on none of them.

use alloc::{format, string::String};

use campana_client::schema::DeclaredKey;

/// The keys of type `string` that name an account or a recipient in free form.
const NAMES: &str = "access_key account_sid agent_id auth_identity auth_username channel client_id \
    corp_id device external_id hello mention_mobiles mention_user_ids no_proxy profile project \
    region role_arn routing_key server_name session_name smtp_auth_identity smtp_auth_username \
    smtp_hello target_arn to_party to_tag to_user topic_arn username values wechat_api_corp_id";

/// The syntax of a connection setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Syntax {
    Text,
    Url,
    /// A URL that some of Slack's settings require to be the endpoint for bots.
    SlackUrl,
    HostPort,
    Integer,
    Email,
    Phone,
    MatrixRoom,
}

impl Syntax {
    /// Returns the syntax of a key's values, if it is a connection setting.
    pub(super) fn of(section: &str, key: &DeclaredKey) -> Option<Self> {
        Some(match (section, key.name, key.type_name.rsplit(' ').next()?) {
            ("slack_config", "api_url", _) | (_, "slack_api_url", _) => Self::SlackUrl,
            (.., "url" | "secret_url") | (_, "api_url" | "proxy_url" | "token_url", _) => Self::Url,
            (.., "host_port") => Self::HostPort,
            (_, "chat_id" | "message_thread_id", _) => Self::Integer,
            ("email_config", "to" | "from", _) | (_, "smtp_from", _) => Self::Email,
            ("twilio_config", "to" | "from", _) | (_, "phone_number", _) => Self::Phone,
            ("matrix_config", "room_id", _) => Self::MatrixRoom,
            (.., "secret") | (_, "room_id", _) | ("opsgenie_responder", "id" | "name", _) => {
                Self::Text
            }
            (_, name, "string") if NAMES.split(' ').any(|it| it == name) => Self::Text,
            _ => return None,
        })
    }

    pub(super) const fn is_url(self) -> bool {
        matches!(self, Self::Url | Self::SlackUrl)
    }

    /// Returns a valid value that reaches nobody. It contains `id`, unless it is never printed.
    pub(super) fn placeholder(self, id: u64) -> String {
        let id = id % 1_000_000_000_000;
        match self {
            Self::Text => format!("env-{id}"),
            Self::Url => format!("https://env-{id}.invalid/"),
            Self::SlackUrl => "https://slack.com/api/chat.postMessage".into(),
            Self::HostPort => format!("env-{id}.invalid:25"),
            Self::Integer => format!("999{id}"),
            Self::Email => format!("env@env-{id}.invalid"),
            Self::Phone => format!("+999{id}"),
            Self::MatrixRoom => format!("!env:env-{id}.invalid"),
        }
    }

    /// Describes the valid values.
    pub(super) const fn description(self) -> &'static str {
        match self {
            Self::Text => "a value that the service allows",
            Self::Url | Self::SlackUrl => "an http or https URL",
            Self::HostPort => "host:port",
            Self::Integer => "a whole number",
            Self::Email => "email addresses, separated by commas",
            Self::Phone => "a phone number that starts with +",
            Self::MatrixRoom => "a room ID that starts with !",
        }
    }
}
