//! The limits that this crate enforces, with the reason for each value.

/// Maximum nesting depth of lists and maps in a configuration, with aliases expanded. A route takes
/// two levels, and realistic routing trees are less than ten routes deep.
pub const CONFIG_DEPTH_MAX: usize = 256;

/// Maximum YAML nodes in a configuration as written. More than the largest real files have.
pub const CONFIG_NODES_MAX: usize = 2_000_000;

/// Maximum YAML nodes that aliases and merge keys may add to a configuration. Stops exponential
/// expansion ("billion laughs").
pub const CONFIG_ALIAS_NODES_MAX: usize = 250_000;
