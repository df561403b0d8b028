//! The configuration as written: each section is parsed and validated separately, and references
//! between sections are not yet resolved.

pub(super) mod fields;
pub mod inhibit;
pub mod interval;
pub(super) mod limit;
pub(super) mod on_call;
pub mod receiver;
pub mod recorder;
pub mod route;
pub mod tracing;

use alloc::{collections::BTreeMap, string::String, vec::Vec};

use campana_client::schema::{Context, Field as _, keys};
use campana_integrations::Global;
use campana_yaml::{Abort, Cursor, decode::SourceLocation};

use self::{
    inhibit::InhibitRule,
    interval::Interval,
    receiver::Receiver,
    recorder::EventRecorder,
    route::{Route, RouteKey},
    tracing::Tracing,
};

/// The whole file.
#[derive(Debug, Default)]
pub struct File {
    /// `global`, defaults filled in.
    pub global: Global,
    /// The location of `global` in the file.
    pub global_spot: SourceLocation,
    /// `templates`: glob patterns; relative ones are resolved against the configuration's
    /// directory.
    pub templates: Vec<String>,
    /// `route`, if there is one.
    pub route: Option<Route>,
    /// `inhibit_rules`.
    pub inhibit_rules: Vec<InhibitRule>,
    /// `receivers`.
    pub receivers: Vec<Receiver>,
    /// `mute_time_intervals`, the older name of `time_intervals`.
    pub mute_time_intervals: Vec<Interval>,
    /// `time_intervals`.
    pub time_intervals: Vec<Interval>,
    /// `tracing`.
    pub tracing: Option<Tracing>,
    /// `event_recorder`.
    pub event_recorder: Option<EventRecorder>,
}

keys! {
    /// The top level of the configuration file.
    pub(super) FileKey as "configuration" {
        /// Defaults for all receivers.
        Global = "global": Global,
        /// The root of the routing tree. Every alert enters here.
        Route = "route": RouteKey => required(),
        /// Rules that mute alerts while other alerts fire.
        InhibitRules = "inhibit_rules": [inhibit::RuleKey],
        /// The named destinations that routes refer to.
        Receivers = "receivers": [receiver::ReceiverKey],
        /// Template files to load. Glob patterns such as `templates/*.tmpl` are allowed.
        Templates = "templates": ["path"],
        /// Deprecated name of `time_intervals`.
        MuteTimeIntervals = "mute_time_intervals": [interval::IntervalKey],
        /// Named schedules that routes refer to.
        TimeIntervals = "time_intervals": [interval::IntervalKey],
        /// Export of OpenTelemetry traces.
        Tracing = "tracing": Tracing,
        /// Export of alert, silence and notification events.
        EventRecorder = "event_recorder": EventRecorder,
    }
}

/// Parses the document. Type errors and unknown keys are collected in the log.
///
/// # Errors
/// A value is invalid; parsing stops at the first one.
pub fn read(root: &Cursor<'_>, context: &Context<'_>) -> Result<File, Abort> {
    let mut file = File::default();
    root.section(|key: FileKey, at| {
        match key {
            FileKey::Global => {
                file.global_spot = at.source_location();
                file.global.read(&at, context)?;
            }
            FileKey::Templates => {
                file.templates.read(&at, context)?;
                file.templates.iter_mut().for_each(|glob| *glob = context.join(glob));
            }
            FileKey::Route if at.node.is_null() => {}
            FileKey::Route => file.route = Some(route::read(&at, context)?),
            FileKey::InhibitRules => {
                at.items(|_, item| {
                    file.inhibit_rules.push(inhibit::read(&item, context)?);
                    Ok(())
                })?;
            }
            FileKey::Receivers => {
                at.items(|_, item| {
                    let receiver = receiver::read(&item, context)?;
                    if receiver.is_optional {
                        context.warn(
                            &item,
                            "optional has no effect here; move it to the extensions file",
                        );
                    }
                    file.receivers.push(receiver);
                    Ok(())
                })?;
            }
            FileKey::MuteTimeIntervals => {
                file.mute_time_intervals = interval::read_all(&at, context, "mute time interval")?;
            }
            FileKey::TimeIntervals => {
                file.time_intervals = interval::read_all(&at, context, "time interval")?
            }
            FileKey::Tracing => file.tracing.read(&at, context)?,
            FileKey::EventRecorder => file.event_recorder.read(&at, context)?,
        }
        Ok(())
    })?;
    Ok(file)
}

impl File {
    /// Returns the receivers by name. Of two with one name, which is an error, it has the last.
    pub(super) fn receivers_by_name(&self) -> BTreeMap<&str, &Receiver> {
        self.receivers.iter().map(|it| (&*it.name, it)).collect()
    }
}
