//! The environment and the resource limits of a rendering.
//!
//! Users write templates, and a mistake in one must not stop the process. Exceeding a limit fails
//! the rendering with an error that names the limit.

use alloc::string::String;

use campana_base::time::Timestamp;

use crate::value::Text;

/// Maximum nesting of templates, blocks and parentheses during execution, which is recursive. Go's
/// limit of 100000 relies on growable stacks.
pub(crate) const TEMPLATE_DEPTH_MAX: usize = 400;

/// Maximum steps of one rendering. A notification of 10000 alerts with 50 labels each takes about
/// two million.
pub(crate) const TEMPLATE_STEPS_MAX: u64 = 10_000_000;

/// Maximum bytes of one rendering, and of any intermediate string. The largest payload of any
/// integration is an email of a few megabytes.
pub(crate) const TEMPLATE_OUTPUT_MAX: usize = 16 << 20;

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
