//! The general-purpose integrations, and the keys that most integrations share.

use crate::schema::model::{Key, Section, file, key, template, typed};

pub(super) fn send_resolved() -> Key {
    key("send_resolved", "Whether resolved notifications are sent.")
}

pub(super) fn http_config() -> Key {
    key("http_config", "HTTP client settings. They replace the global ones as a whole.")
        .or_global("http_config")
}

pub(super) fn timeout() -> Key {
    key("timeout", "Timeout of one attempt. With 0, an attempt may run until its flush ends.")
        .or("0s")
}

pub(super) fn max_alerts() -> Key {
    key("max_alerts", "Maximum number of alerts per request; the rest are omitted. 0: no limit.")
}

#[rustfmt::skip]
pub(super) fn sections() -> Vec<Section> {
    vec![
        Section::declared("webhook_config", "WebhookConfig", "Posts each notification as JSON. Either `url` or `url_file` is required.", vec![
            send_resolved(),
            http_config(),
            template("url", "URL that receives the POST request."),
            file("url"),
            max_alerts(),
            timeout(),
            template("payload", "Custom JSON body that replaces the standard one."),
        ]),
        Section::declared("email_config", "EmailConfig", "Sends email through an SMTP server. `from` and `smarthost` are required here or in `global`.", vec![
            send_resolved(),
            template("to", "Recipient addresses, separated by commas.").required(),
            template("from", "Sender address.").or_global("smtp_from"),
            key("hello", "Host name sent in EHLO.").or_global("smtp_hello"),
            key("smarthost", "SMTP server that relays the email.").or_global("smtp_smarthost"),
            key("auth_username", "SMTP user name.").or_global("smtp_auth_username"),
            key("auth_password", "Password for PLAIN and LOGIN, or a static access token for XOAUTH2.").or_global("smtp_auth_password"),
            typed("auth_password_file", "path", "File that contains the password. It takes precedence over `auth_password`.").or_global("smtp_auth_password_file"),
            key("auth_secret", "Shared secret for CRAM-MD5.").or_global("smtp_auth_secret"),
            typed("auth_secret_file", "path", "File that contains the shared secret. It takes precedence over `auth_secret`.").or_global("smtp_auth_secret_file"),
            key("auth_identity", "Authorization identity for PLAIN.").or_global("smtp_auth_identity"),
            template("headers", "Email headers, such as `Subject`, which defaults to the template `email.default.subject`. `Cc` and `Bcc` add recipients."),
            template("html", "HTML body. An empty string omits it."),
            template("text", "Plain text body."),
            key("require_tls", "Whether the connection must be upgraded with STARTTLS.").or_global("smtp_require_tls"),
            key("tls_config", "TLS settings of the SMTP connection.").or_global("smtp_tls_config"),
            key("force_implicit_tls", "Whether the connection starts with TLS instead of using STARTTLS.").or_global("smtp_force_implicit_tls"),
            key("threading", "Threading of the emails about one alert group."),
            key("auth_mechanism", "SMTP authentication mechanism to use: `PLAIN`, `LOGIN`, `CRAM-MD5` or `XOAUTH2`.").or_derived("the first usable one that the server offers").campana_only(),
            key("auth_oauth2", "Source of access tokens for XOAUTH2. Requires `auth_username` and excludes `auth_password`.").or_global("smtp_auth_oauth2").campana_only(),
        ]),
        Section::declared("email_threading", "Threading", "Adds `References` and `In-Reply-To` headers, so that mail clients show the emails about one group as a thread.", vec![
            key("enabled", "Whether the headers are added."),
            key("thread_by_date", "`daily` starts a new thread each day; `none` keeps one thread. Required if threading is enabled."),
        ]),
        Section::declared("sns_config", "SnsConfig", "Publishes to Amazon SNS. Exactly one of `topic_arn`, `phone_number` and `target_arn` is required.", vec![
            send_resolved(),
            http_config(),
            template("api_url", "URL of the SNS API.").or_derived("the endpoint of the region"),
            key("sigv4", "Region and credentials for signing requests."),
            template("topic_arn", "ARN of the topic to publish to."),
            template("phone_number", "Phone number in E.164 format that gets an SMS."),
            template("target_arn", "ARN of a mobile platform endpoint."),
            template("subject", "Subject line for email subscriptions."),
            template("message", "Message body."),
            template("attributes", "SNS message attributes."),
            key("use_aws_http_client", "Whether to ignore all of `http_config` except its TLS and proxy settings."),
        ]),
        Section::declared("sigv4", "Sigv4", "AWS Signature Version 4. Without keys or a profile, credentials come from the environment, a web identity token, the shared AWS files, the container or the EC2 instance, in this order.", vec![
            key("region", "AWS region.").or_derived("from the environment or the profile"),
            key("access_key", "Access key ID. Requires `secret_key`."),
            key("secret_key", "Secret access key. Requires `access_key`."),
            key("profile", "Profile in the shared AWS config and credentials files."),
            key("role_arn", "ARN of an IAM role to assume."),
            key("external_id", "External ID that the role's trust policy requires. Requires `role_arn`."),
            key("use_fips_sts_endpoint", "Whether the role is assumed through the FIPS endpoint of STS."),
            key("service_name", "Accepted, but has no effect."),
        ]),
        Section::declared("jira_config", "JiraConfig", "Creates, updates, resolves and reopens one Jira issue per alert group. Credentials go in `http_config`. `api_url` is required here or in `global`.", vec![
            send_resolved(),
            http_config(),
            key("api_url", "Base URL of the REST API, such as `https://example.atlassian.net/rest/api/2/`.").or_global("jira_api_url"),
            key("api_type", "Jira edition; `auto` detects it from the host name.").one_of(&["auto", "cloud", "datacenter"]),
            template("project", "Key of the project.").required(),
            template("summary", "Issue summary."),
            template("description", "Issue description."),
            template("labels", "Labels added to the issue."),
            template("priority", "Name of the issue priority."),
            template("issue_type", "Name of the issue type, such as `Bug`.").required(),
            key("reopen_transition", "Workflow transition that reopens a resolved issue when its group fires again."),
            key("resolve_transition", "Workflow transition that resolves the issue when its group resolves."),
            key("wont_fix_resolution", "Issues with this resolution are never updated or reopened."),
            key("reopen_duration", "How long after its resolution an issue is reopened instead of creating a new one. Requires `reopen_transition`."),
            template("fields", "Further issue fields, such as `customfield_10001`. They override the keys above."),
        ]),
        Section::new("jira_field", "The long form of a Jira `summary` or `description`.", vec![
            typed("template", "string", "Text of the field.").templated(),
            typed("enable_update", "boolean", "Whether later notifications overwrite the field of an existing issue.").or(true),
        ]),
        Section::declared("log_config", "LogConfig", "Writes each notification to campana's log. Useful for trying out a configuration.", vec![
            send_resolved().campana_only(),
        ]),
    ]
}
