//! The integrations: state machines that build the messages for each notification service.
//!
//! The transport protocols are in [`client`](campana_client).
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod attempt;
mod chat_bot;
mod constraint;
pub mod data;
mod destination;
#[doc(hidden)]
pub mod dry_run;
pub mod fallback_message;
#[doc(hidden)]
pub mod fixture;
#[doc(hidden)]
pub mod follow;
pub mod global;
mod incidents;
pub mod integration;
pub mod job;
pub mod json;
mod news;
#[doc(hidden)]
pub mod notice;
pub mod pair;
mod rejection;
pub mod render;
pub mod route_labels;
pub mod sample_render;
pub mod secret_check;
pub mod service;
mod signature;

// The integrations. The registry does not declare these modules, because rustfmt skips the files of
// modules that a macro declares.
pub mod dingtalk;
pub mod discord;
pub mod email;
pub mod feishu;
pub mod incidentio;
pub mod jira;
pub mod log;
pub mod matrix;
pub mod mattermost;
pub mod msteams;
pub mod msteamsv2;
pub mod ntfy;
pub mod opsgenie;
pub mod pagerduty;
pub mod pushover;
pub mod rocketchat;
pub mod slack;
pub mod sns;
pub mod telegram;
pub mod twilio;
pub mod victorops;
pub mod webex;
pub mod webhook;
pub mod wechat;

/// Passes the list of integrations to the macro `$define`.
///
/// A row has a name with the type of its settings, its key in a receiver, its position in the
/// delivery order, and `no_http` if it has no `http_config`. The order of the rows is
/// Alertmanager's for keys in a receiver, and for printing; a new row goes at the end. The doc
/// comment of a row describes its key in the reference.
macro_rules! registry {
    ($define:ident) => {
        $define! {
            /// Discord messages.
            Discord(discord::DiscordConfig), "discord_configs", 10;
            /// Emails over SMTP.
            Email(email::EmailConfig), "email_configs", 1, no_http;
            /// incident.io alerts.
            Incidentio(incidentio::IncidentioConfig), "incidentio_configs", 15;
            /// PagerDuty incidents.
            Pagerduty(pagerduty::PagerdutyConfig), "pagerduty_configs", 2;
            /// Slack messages.
            Slack(slack::SlackConfig), "slack_configs", 5;
            /// HTTP POST requests with a JSON body.
            Webhook(webhook::WebhookConfig), "webhook_configs", 0;
            /// Opsgenie or Jira Service Management alerts.
            Opsgenie(opsgenie::OpsgenieConfig), "opsgenie_configs", 3;
            /// WeChat Work messages.
            Wechat(wechat::WechatConfig), "wechat_configs", 4;
            /// Pushover push notifications.
            Pushover(pushover::PushoverConfig), "pushover_configs", 7;
            /// Splunk On-Call (VictorOps) incidents.
            Victorops(victorops::VictoropsConfig), "victorops_configs", 6;
            /// Amazon SNS messages.
            Sns(sns::SnsConfig), "sns_configs", 8;
            /// Telegram messages.
            Telegram(telegram::TelegramConfig), "telegram_configs", 9;
            /// Webex messages.
            Webex(webex::WebexConfig), "webex_configs", 11;
            /// Microsoft Teams messages through connectors, which Microsoft has retired.
            MsTeams(msteams::MsTeamsConfig), "msteams_configs", 12;
            /// Microsoft Teams messages through workflows.
            MsTeamsV2(msteamsv2::MsTeamsV2Config), "msteamsv2_configs", 13;
            /// Jira issues.
            Jira(jira::JiraConfig), "jira_configs", 14;
            /// Rocket.Chat messages.
            Rocketchat(rocketchat::RocketchatConfig), "rocketchat_configs", 16;
            /// Mattermost posts.
            Mattermost(mattermost::MattermostConfig), "mattermost_configs", 17;
            /// Lines in campana's own log.
            Log(log::LogConfig), "log_configs", 18, no_http => campana_only();
            /// DingTalk messages.
            Dingtalk(dingtalk::DingtalkConfig), "dingtalk_configs", 19 => campana_only();
            /// Feishu or Lark cards.
            Feishu(feishu::FeishuConfig), "feishu_configs", 20 => campana_only();
            /// Matrix messages.
            Matrix(matrix::MatrixConfig), "matrix_configs", 21 => campana_only();
            /// ntfy push notifications.
            Ntfy(ntfy::NtfyConfig), "ntfy_configs", 22 => campana_only();
            /// SMS or phone calls through Twilio.
            Twilio(twilio::TwilioConfig), "twilio_configs", 23 => campana_only();
        }
    };
}
use registry;

pub use self::{
    attempt::{Attempt, Step},
    destination::{Destination, host_of},
    global::Global,
    incidents::Incidents,
    integration::{Integration, Kind},
    job::{Job, Notification, NotificationAlert},
    news::{GroupedAlert, News, NewsKind},
    webhook::WebhookConfig,
};
