//! The released names of renamed items and methods. New code does not use them.

#[macro_use]
mod names;

use alloc::string::String;

use serde_json::Value as Json;

use crate::{
    notify::{
        Attempt, Integration, Job, Notification, NotificationAlert, attempt::AttemptWarnings,
        fallback_message::FieldFormat, render::Render, service::AttemptContext,
    },
    schema::Any,
};

impl Attempt {
    #[deprecated(note = "renamed to `last_response`")]
    #[doc(hidden)]
    pub fn last_answer(&self) -> Option<String> {
        self.last_response()
    }

    #[deprecated(note = "renamed to `take_warnings`")]
    #[doc(hidden)]
    pub fn take_remarks(&mut self) -> Option<AttemptWarnings> {
        self.take_warnings()
    }
}

impl Integration {
    #[deprecated(note = "renamed to `sent_alerts`")]
    #[doc(hidden)]
    pub fn told<'a>(
        &self,
        notification: &'a Notification,
    ) -> impl Iterator<Item = &'a NotificationAlert> {
        self.sent_alerts(notification)
    }
}

impl Job {
    #[deprecated(note = "renamed to `sent_alerts`")]
    #[doc(hidden)]
    pub fn told(&self) -> impl Iterator<Item = &NotificationAlert> {
        self.sent_alerts()
    }
}

impl<'a> Render<'a> {
    #[deprecated(note = "renamed to `message`")]
    #[doc(hidden)]
    pub fn told(&mut self, field: &str, template: &str, form: &FieldFormat) -> String {
        self.message(field, template, form)
    }

    #[deprecated(note = "renamed to `message_within`")]
    #[doc(hidden)]
    pub fn told_within(
        &mut self,
        field: &str,
        template: &str,
        form: &FieldFormat,
        fits: &dyn Fn(&str) -> bool,
    ) -> String {
        self.message_within(field, template, form, fits)
    }

    #[deprecated(note = "renamed to `message_structure`")]
    #[doc(hidden)]
    pub fn told_structure(&mut self, field: &str, any: &Any, form: &FieldFormat) -> Json {
        self.message_structure(field, any, form)
    }

    #[deprecated(note = "renamed to `optional`")]
    #[doc(hidden)]
    pub fn beside(&mut self, field: &str, template: &str, instead: &str) -> String {
        self.optional(field, template, instead)
    }
}

impl<'a> AttemptContext<'a> {
    #[deprecated(note = "renamed to `warn`")]
    #[doc(hidden)]
    pub fn remark(&self, text: impl Into<String>) {
        self.warn(text)
    }
}
