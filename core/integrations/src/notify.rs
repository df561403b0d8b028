//! The integrations: state machines that build the messages for each notification service.
//!
//! The transport protocols are in [`client`](crate::client).

pub mod attempt;
mod constraint;
pub mod data;
mod destination;
pub mod discord;
#[doc(hidden)]
pub mod dry_run;
pub mod email;
pub mod facts;
#[doc(hidden)]
pub mod fixture;
pub mod global;
pub mod incidentio;
pub mod integration;
pub mod jira;
pub mod job;
pub mod json;
pub mod log;
pub mod mattermost;
pub mod msteams;
pub mod msteamsv2;
pub mod opsgenie;
pub mod pagerduty;
pub mod pair;
pub mod pushover;
pub mod render;
pub mod rocketchat;
pub mod route_labels;
pub mod service;
pub mod slack;
pub mod sns;
pub mod telegram;
pub mod trial;
pub mod victorops;
pub mod webex;
pub mod webhook;
pub mod wechat;

pub use self::{
    attempt::{Attempt, Step},
    global::Global,
    integration::{Integration, Kind},
    job::{Job, Notification, Told},
    webhook::WebhookConfig,
};
