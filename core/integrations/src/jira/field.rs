//! An issue field that later notifications may leave unchanged.

use alloc::{
    borrow::ToOwned as _,
    string::{String, ToString as _},
};

use campana_client::schema::{Context, Field, keys};
use campana_template::truncate_chars;
use campana_yaml::{Abort, Cursor, Out, Value, emit::Fields};

use crate::render::Render;

/// An issue field: a template, optionally with `enable_update`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JiraText {
    /// The template.
    pub template: String,
    /// Whether the field is updated in an existing issue; unset means true.
    pub enable_update: Option<bool>,
}

impl JiraText {
    /// Creates a field that is updated in existing issues.
    pub fn new(template: &str) -> Self {
        Self { template: template.to_string(), enable_update: None }
    }

    /// Returns whether the field is updated in an existing issue.
    pub fn is_updated(&self) -> bool {
        self.enable_update.unwrap_or(true)
    }

    /// Renders the field, truncated to `max` characters.
    pub fn render(&self, render: &mut Render<'_>, max: usize) -> String {
        truncate_chars(&render.text(&self.template), max).0.into_owned()
    }
}

campana_client::schema::type_names! {
    JiraText => "jira_text" with FieldKey,
}

keys! {
    /// The long form of a Jira `summary` or `description`.
    FieldKey as "jira_field" {
        /// Text of the field.
        Template = "template": "string" => templated(),
        /// Whether later notifications overwrite the field of an existing issue.
        EnableUpdate = "enable_update": "boolean" => or(true),
    }
}

impl Field for JiraText {
    fn read(&mut self, at: &Cursor<'_>, context: &Context<'_>) -> Result<(), Abort> {
        if !matches!(at.node.value, Value::Map(_)) {
            if let Some(text) = at.text() {
                text.clone_into(&mut self.template);
            }
            return Ok(());
        }
        at.section(|key: FieldKey, at| match key {
            FieldKey::Template => self.template.read(&at, context),
            FieldKey::EnableUpdate => self.enable_update.read(&at, context),
        })
    }

    fn print(&self) -> Out {
        let mut fields = Fields::default();
        if !self.template.is_empty() {
            fields.put("template", self.template.print());
        }
        if self.enable_update.is_some() {
            fields.put("enable_update", self.enable_update.print());
        }
        fields.done()
    }

    fn is_zero(&self) -> bool {
        self.template.is_empty() && self.enable_update.is_none()
    }
}
