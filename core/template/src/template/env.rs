//! The environment and the resource limits of a rendering.

use alloc::string::String;

use super::value::Text;
use crate::{
    limits::{TEMPLATE_DEPTH_MAX, TEMPLATE_OUTPUT_MAX, TEMPLATE_STEPS_MAX},
    time::Timestamp,
};

/// The resource limits of one rendering.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum steps: nodes, commands and iterations, plus a charge for long strings.
    pub steps: u64,
    /// Maximum combined nesting of templates, blocks and parentheses.
    pub depth: usize,
    /// Maximum bytes of the result, and of any intermediate string.
    pub output: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self { steps: TEMPLATE_STEPS_MAX, depth: TEMPLATE_DEPTH_MAX, output: TEMPLATE_OUTPUT_MAX }
    }
}

/// Resolves a route label for the function `routeLabels`.
pub type RouteLabel<'a> = &'a dyn Fn(&str) -> Result<Text, String>;

/// The environment of a rendering, apart from its data.
#[derive(Clone, Copy, Default)]
pub struct Env<'a> {
    /// The time that the function `now` returns.
    pub now: Timestamp,
    /// The resource limits.
    pub limits: Limits,
    /// Resolves route labels; without it they come from the data.
    pub route_label: Option<RouteLabel<'a>>,
}

impl core::fmt::Debug for Env<'_> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Env").field("now", &self.now).field("limits", &self.limits).finish()
    }
}
