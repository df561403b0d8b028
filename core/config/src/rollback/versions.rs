//! The minor version of Alertmanager that introduced each key, function and default template.

/// The oldest version for which the tables hold, which is that of Debian 12.
const OLDEST: u32 = 25;

/// The version of the features that Alertmanager has merged, but not released.
pub(super) const UNRELEASED: u32 = u32::MAX;

const GO_FUNCTIONS: &str =
    "and call eq ge gt html index js le len lt ne not or print printf println slice urlquery";

/// All template functions.
const FUNCTIONS: &[(u32, &str)] = &[
    (OLDEST, GO_FUNCTIONS),
    (OLDEST, "join match reReplaceAll safeHtml stringSlice title toLower toUpper"),
    (26, "trimSpace"),
    (28, "date humanizeDuration since tz"),
    (30, "safeUrl toJson urlUnescape"),
    (32, "append dict list"),
    (33, "now"),
    (34, "base64decode base64encode mustToDate routeLabels toDate"),
    (35, "addDuration"),
];

/// The beginnings of the names of later default templates. The last row that fits counts.
const TEMPLATES: &[(u32, &str)] = &[
    (26, "__text_alert_list_markdown msteams.default."),
    (27, "msteams.default.summary"),
    (28, "discord.default.content jira.default. msteamsv2.default. rocketchat.default."),
    (32, "mattermost.default. slack.default.color"),
    (30, "mattermost.default.text"),
    (UNRELEASED, "discord.default.color"),
];

/// The later keys, by section. The keys inside a later section need no row.
const KEYS: &[(u32, &str, &str)] = &[
    (26, "receiver", "msteams_configs"),
    (26, "http_config", "no_proxy proxy_connect_header proxy_from_environment"),
    (26, "oauth2", "no_proxy proxy_connect_header proxy_from_environment"),
    (26, "tls_config", "ca cert key"),
    (26, "pushover_config", "device token_file user_key_file"),
    (26, "telegram_config", "bot_token_file"),
    (26, "webhook_config", "url_file"),
    (27, "basic_auth", "username_file"),
    (27, "discord_config", "webhook_url_file"),
    (27, "msteams_config", "summary webhook_url_file"),
    (27, "pushover_config", "ttl"),
    (
        28,
        "global",
        "jira_api_url rocketchat_api_url rocketchat_token rocketchat_token_file \
         rocketchat_token_id rocketchat_token_id_file smtp_tls_config",
    ),
    (28, "receiver", "jira_configs msteamsv2_configs rocketchat_configs"),
    (28, "http_config", "http_headers"),
    (28, "discord_config", "avatar_url content username"),
    (28, "telegram_config", "message_thread_id"),
    (28, "webhook_config", "timeout"),
    (29, "receiver", "incidentio_configs"),
    (29, "jira_config", "api_type"),
    (29, "pushover_config", "monospace"),
    (29, "sigv4", "service_name use_fips_sts_endpoint"),
    (30, "configuration", "tracing"),
    (30, "global", "slack_app_token slack_app_token_file slack_app_url"),
    (30, "inhibit_rule", "name"),
    (30, "receiver", "mattermost_configs"),
    (
        30,
        "oauth2",
        "audience claims client_certificate_key client_certificate_key_file \
         client_certificate_key_id grant_type iss signature_algorithm",
    ),
    (30, "email_config", "threading"),
    (30, "pagerduty_config", "timeout"),
    (30, "slack_config", "app_token app_token_file app_url timeout"),
    (
        31,
        "global",
        "smtp_auth_secret_file smtp_force_implicit_tls telegram_bot_token telegram_bot_token_file \
         wechat_api_secret_file",
    ),
    (31, "email_config", "auth_secret_file force_implicit_tls"),
    (31, "slack_config", "message_text"),
    (31, "telegram_config", "chat_id_file"),
    (31, "wechat_config", "api_secret_file"),
    (32, "global", "mattermost_webhook_url mattermost_webhook_url_file"),
    (
        32,
        "mattermost_config",
        "author_icon author_link author_name color fallback fields footer footer_icon image_url \
         pretext thumb_url title title_link",
    ),
    (32, "slack_config", "update_message"),
    (32, "webhook_config", "payload"),
    (33, "configuration", "event_recorder"),
    (33, "receiver", "labels"),
    (33, "sns_config", "use_aws_http_client"),
    (34, "route", "labels"),
    (34, "sigv4", "external_id"),
    (34, "event_recorder", "stdout_outputs"),
    (34, "webhook_output", "batch batch_max_events batch_max_bytes batch_flush_interval"),
    (35, "file_output", "name"),
    (35, "kafka_output", "name"),
    (35, "stdout_output", "name"),
    (35, "webhook_output", "name"),
    (35, "incidentio_config", "metadata"),
    (35, "rocketchat_config", "message_text"),
    (35, "sigv4", "session_name tags"),
    (35, "slack_config", "post_updates_to_thread"),
    (35, "telegram_config", "timeout"),
    (UNRELEASED, "discord_config", "color"),
];

/// Returns `None` for a function that only campana has.
pub(super) fn of_function(name: &str) -> Option<u32> {
    FUNCTIONS.iter().find(|row| row.1.split(' ').any(|it| it == name)).map(|row| row.0)
}

pub(super) fn is_go_function(name: &str) -> bool {
    GO_FUNCTIONS.split(' ').any(|known| known == name)
}

pub(super) fn of_template(name: &str) -> u32 {
    let row = TEMPLATES.iter().rfind(|row| row.1.split(' ').any(|it| name.starts_with(it)));
    row.map_or(OLDEST, |row| row.0)
}

pub(super) fn of_key(section: &str, name: &str) -> u32 {
    let row = KEYS.iter().find(|row| row.1 == section && row.2.split(' ').any(|it| it == name));
    row.map_or(OLDEST, |row| row.0)
}

#[cfg(test)]
mod tests {
    use super::KEYS;
    use crate::walk::Schema;

    #[test]
    fn every_listed_key_is_declared() {
        for (_, section, names) in KEYS {
            for name in names.split(' ') {
                assert!(Schema::shared().key(section, name).is_some(), "{section}: {name}");
            }
        }
    }
}
