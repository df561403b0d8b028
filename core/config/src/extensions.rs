//! The extensions file: campana's own settings, kept apart so that the main file stays valid for
//! Alertmanager.
//!
//! Both files are loaded together from one [joined](join_extensions) text. This module reads the
//! sections; each has a file of its own.

mod access;
mod acknowledgements;
mod channels;
mod escalations;
mod heartbeats;
mod maintenance;
mod name;
#[cfg(test)]
mod on_call_tests;
mod optional;
mod receivers;
mod schedules;
#[cfg(test)]
mod tests;
mod text;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

pub use self::text::{SERVER_EXTENSIONS, join_extensions, keep_extensions, split_extensions};
use self::{access::AccessKey, acknowledgements::AcknowledgementKey};
pub(super) use self::{
    channels::{Origins, rewrite as rewrite_channels},
    receivers::graft,
    text::{Texts, split},
};

use campana_client::schema::{Context, Harm, Warning, keys};
use campana_labels::Mode;
use campana_model::on_call::{
    AcknowledgementSettings, Escalation, Heartbeats, MaintenanceWindows, Overrides, Schedules,
    StepTable,
};
use campana_yaml::{
    Abort, Cursor, Log, Node, Out, Problem, ProblemKind, SectionKey as _, Value,
    decode::SourceLocation, emit::Key,
};

use crate::{
    Config,
    access::Rules,
    documents::second_document,
    hold, invisible, raw,
    source::{
        file_problem, is_in_extensions_file, other_file_problem, tag_as_extensions_file,
        take_extensions_file_tag,
    },
};

/// The settings of the extensions file. Without the file, they are the defaults.
#[derive(Clone, Debug, Default)]
pub struct Extensions {
    /// The name of the file in messages; `None` without a file.
    pub file: Option<Arc<str>>,
    /// The file as YAML, without comments and with secrets shown as `<secret>`. It omits
    /// `access`, because every reader sees this text, and history and bundles store it.
    pub original: Arc<str>,
    /// `acknowledgements`.
    pub acknowledgements: AcknowledgementSettings,
    /// `escalations`, in the order of the file.
    pub escalations: Vec<Escalation>,
    /// `heartbeats`.
    pub heartbeats: Heartbeats,
    /// `maintenance_windows`.
    pub maintenance_windows: MaintenanceWindows,
    /// `people`, `schedules`, and the `on_call` keys of receivers.
    pub schedules: Schedules,
    pub(super) access: Option<Arc<Rules>>,
    /// Whether the configuration before the last reload had access rules, and this one has none.
    pub has_lost_access_rules: bool,
    /// The optional entries that are skipped, because their receivers do not exist.
    pub skipped: Vec<String>,
    /// The escalations and `on_call` keys, by receiver.
    pub steps: StepTable,
    /// The receivers that a route names and the main file lacks.
    pub(super) routed_receivers: Vec<String>,
    /// The path of each element of `receivers` and `channels`, by its tagged line and its column.
    receiver_starts: BTreeMap<(u32, u32), String>,
    origins: Arc<Origins>,
}

impl Extensions {
    /// Makes a warning about the extensions file name that file, because warnings are shown as
    /// those of the main file.
    pub(super) fn relocate(&self, problem: &mut Problem) {
        // After the merge, a receiver has its index in the main file.
        let element = self.receiver_starts.range(..=(problem.line, problem.column)).next_back();
        let Some(name) = &self.file else { return };
        if !take_extensions_file_tag(problem) {
            return;
        }
        let rest = problem.path.strip_prefix("receivers[").and_then(|it| it.split_once(']'));
        if let Some(((_, element), (_, rest))) = element.zip(rest) {
            let address = self.origins.address_at(problem);
            problem.path = address.map_or_else(|| alloc::format!("{element}{rest}"), String::from);
        }
        *problem = other_file_problem(alloc::format!("{name}:{problem}"));
    }

    /// Gives the errors about the receivers of addresses the paths that the file has.
    pub(super) fn relocate_errors(&self, problems: &mut Vec<Problem>) {
        let mut own = Vec::from_iter(problems.extract_if(.., |own| is_in_extensions_file(own)));
        relocate_all(&self.origins, &mut own);
        problems.append(&mut own);
    }

    /// Returns the settings for a [fork](crate::Config::excerpt), which reads only `steps` of the
    /// escalations.
    pub(super) fn excerpt(&self) -> Self {
        Self {
            acknowledgements: self.acknowledgements,
            heartbeats: self.heartbeats.only_graces(),
            maintenance_windows: self.maintenance_windows.clone(),
            schedules: self.schedules.clone(),
            steps: self.steps.clone(),
            ..Self::default()
        }
    }

    pub(super) fn has_receivers(&self) -> bool {
        !self.receiver_starts.is_empty()
    }

    /// Returns whether any receiver [escalates](Self::escalates).
    #[inline]
    pub fn has_steps(&self) -> bool {
        !self.steps.is_empty()
    }

    /// Returns whether an escalation or a contact list can follow a first notification.
    #[inline]
    pub const fn has_later_steps(&self) -> bool {
        !self.escalations.is_empty() || self.schedules.has_delays()
    }

    /// Returns whether a receiver has steps: those of an escalation, or that of its `on_call` key.
    #[inline]
    pub fn escalates(&self, receiver: &str) -> bool {
        self.steps.get(receiver).is_some()
    }
}

/// The extensions file as written. Its references to the main file are not yet checked.
#[derive(Debug, Default)]
pub(super) struct File {
    settings: Extensions,
    receivers: Vec<receivers::Addition>,
    /// The names of the receivers that each escalation refers to.
    receiver_names: Vec<escalations::Names>,
    granted_schedules: Vec<escalations::Name>,
    interval_names: maintenance::IntervalNames,
    schedules: schedules::Sections,
    /// The receivers that the main file lacks.
    new_receivers: Vec<(String, SourceLocation)>,
    pub(super) document: Option<Node>,
    pub(super) warnings: Vec<Warning>,
    /// The subset of the warnings that imply missed notifications.
    pub(super) missed: Vec<Warning>,
    /// The subset of those for which `check-config` fails.
    pub(super) failures: Vec<Warning>,
}

/// Says where a section belongs, if `problem` reports it as an unknown key of the main file.
pub(super) fn redirect_section(main: &Node, problem: &mut Problem) {
    if problem.kind != ProblemKind::UnknownKey || !problem.path.is_empty() {
        return;
    }
    let mut keys = main.entries().iter().map(|(key, _)| key);
    let unknown = keys.find(|key| (key.line, key.column) == (problem.line, problem.column));
    if let Some(section) = unknown.and_then(Node::text).and_then(ExtensionsKey::parse) {
        problem.text = alloc::format!(
            "field {} not found; move it to the extensions file (--config.extensions-file)",
            section.as_str()
        );
    }
}

/// Returns the problem of a main file that has only the sections of an extensions file.
pub(super) fn misplaced(main: &Node) -> Option<Problem> {
    let keys = || main.entries().iter().filter_map(|it| it.0.text());
    let text = "this is an extensions file; pass it with --config.extensions-file, together with \
                the main file";
    (keys().all(|it| ExtensionsKey::parse(it).is_some()) && keys().any(|it| it != "receivers"))
        .then(|| file_problem(text.into()))
}

/// Reads the file `name`. Its locations are [tagged](tag_as_extensions_file). `prepare` edits the
/// document first.
pub(super) fn read(
    name: &str,
    bytes: &[u8],
    mode: Mode,
    prepare: impl Fn(&mut Node) -> Result<(), Vec<Problem>>,
) -> Result<File, Vec<Problem>> {
    let directory = name.rsplit_once('/').map_or("", |(directory, _)| directory);
    let mut file = invisible::read(bytes, |text| {
        let root = campana_yaml::load(text).map_err(|problem| Vec::from([problem]))?;
        // Its settings, such as access rules, must not be ignored.
        if let Some(problem) = second_document(text, "a second YAML document is not allowed") {
            return Err([problem].into());
        }
        let Some(mut root) = root else { return Ok(File::default()) };
        let origins = channels::rewrite(&mut root)?;
        let relocated = |mut problems: Vec<Problem>| {
            relocate_all(&origins, &mut problems);
            problems
        };
        prepare(&mut root).map_err(relocated)?;
        let (log, context) = (Log::default(), Context::new(mode, directory));
        let mut file =
            sections(&Cursor::root(&root, &log), &context).map_err(|Abort(mut problem)| {
                origins.blame_address(&mut problem);
                Vec::from([*problem])
            })?;
        let problems = log.into_inner();
        if !problems.is_empty() {
            return Err(relocated(problems));
        }
        file.settings.origins = Arc::new(origins);
        let [warnings, missed, failures] =
            [Harm::Unclear, Harm::MissesNotifications, Harm::FailsCheck]
                .map(|least| context.warnings(least));
        Ok(File { document: Some(root), warnings, missed, failures, ..file })
    })
    .map_err(|mut problems: Vec<Problem>| {
        for problem in &mut problems {
            tag_as_extensions_file(&mut problem.line);
        }
        problems
    })?;
    file.settings.file = Some(name.into());
    file.settings.access.iter_mut().for_each(|it| Arc::make_mut(it).file = name.into());
    file.settings.receiver_starts = file.document.iter().flat_map(receivers::starts).collect();
    for Warning(problem) in
        file.warnings.iter_mut().chain(&mut file.missed).chain(&mut file.failures)
    {
        tag_as_extensions_file(&mut problem.line);
    }
    Ok(file)
}

/// Gives the problems of addresses their paths, and reports those of a channel only once.
pub(super) fn relocate_all(origins: &Origins, problems: &mut Vec<Problem>) {
    let mut seen = BTreeSet::new();
    problems.retain_mut(|problem| {
        let is_tagged = take_extensions_file_tag(problem);
        origins.relocate(problem);
        if is_tagged {
            tag_as_extensions_file(&mut problem.line);
        }
        seen.insert(problem.to_string())
    });
}

keys! {
    /// The top level of the file of `--config.extensions-file`. Only campana reads it.
    pub(super) ExtensionsKey as "extensions_file" {
        /// Further receivers, and campana's own keys for the receivers of the main file that have
        /// the same names. A key cannot be set in both files.
        Receivers = "receivers": [raw::receiver::ReceiverKey],
        /// How long acknowledgements last.
        Acknowledgements = "acknowledgements": AcknowledgementKey,
        /// The receivers that are notified if nobody acknowledges an alert.
        Escalations = "escalations": [escalations::EscalationKey],
        /// The accounts through which people are reached: receivers with one integration and no
        /// recipient, which each person's address fills in.
        Channels = "channels": [raw::receiver::ReceiverKey],
        /// The people who can be on call, with their addresses and contact lists.
        People = "people": [schedules::PersonKey],
        /// Who is on call, and when.
        Schedules = "schedules": [schedules::ScheduleKey],
        /// Signals whose absence raises the alert `HeartbeatMissing`.
        Heartbeats = "heartbeats": [heartbeats::HeartbeatKey],
        /// Recurring or permanent mutes.
        MaintenanceWindows = "maintenance_windows": [maintenance::WindowKey],
        /// Who may do what. Without it, every client may do everything.
        Access = "access": AccessKey,
    }
}

fn sections(root: &Cursor<'_>, context: &Context<'_>) -> Result<File, Abort> {
    let mut file = File::default();
    root.section(|key: ExtensionsKey, at| {
        match key {
            ExtensionsKey::Access => {
                file.settings.access =
                    Some(Arc::new(access::read(&at, context, &mut file.granted_schedules)?))
            }
            ExtensionsKey::Receivers => file.receivers = receivers::read(&at, context)?,
            ExtensionsKey::Acknowledgements => {
                file.settings.acknowledgements = acknowledgements::read(&at)?
            }
            ExtensionsKey::Escalations => {
                file.settings.escalations =
                    escalations::read(&at, context, &mut file.receiver_names)?;
            }
            ExtensionsKey::Channels => channels::check(&at, context)?,
            ExtensionsKey::People => _ = at.items(|_, at| file.schedules.read_person(&at))?,
            ExtensionsKey::Schedules => file.schedules.read_schedules(&at)?,
            ExtensionsKey::Heartbeats => file.settings.heartbeats = heartbeats::read(&at, context)?,
            ExtensionsKey::MaintenanceWindows => {
                file.settings.maintenance_windows =
                    maintenance::read(&at, context, &mut file.interval_names)?;
            }
        }
        Ok(())
    })?;
    Ok(file)
}

impl File {
    /// Returns the error for a file without settings, such as a failed generator leaves behind.
    /// Loading it would end paging and access control. `{}` says that this is intended.
    pub(super) fn check_not_empty(&self) -> Result<(), Problem> {
        let is_meant = |root: &Node| matches!(&root.value, Value::Map(all) if all.is_empty());
        if self.document.as_ref().is_some_and(|root| hold::has_values(root) || is_meant(root)) {
            return Ok(());
        }
        let text = "the extensions file is empty; restore it, or write {} if it is meant to have no \
                    settings";
        let mut problem = file_problem(text.into());
        tag_as_extensions_file(&mut problem.line);
        Err(problem)
    }

    /// Notes which of its receivers the main file has, and the keys that they set there.
    pub(super) fn compare(&mut self, main: &Node) {
        self.receivers.iter_mut().for_each(|it| it.compare(main));
    }

    /// Adds the receivers to those of the main file, checks the references to it, and returns the
    /// settings.
    pub(super) fn resolve(
        &mut self,
        main: &mut raw::File,
        problems: &mut Vec<Problem>,
    ) -> Extensions {
        let mut settings = core::mem::take(&mut self.settings);
        let mut skipped = optional::Skipped::default();
        self.receivers.retain(|it| it.applies(&mut skipped, &mut self.warnings, problems));
        self.new_receivers = self.receivers.iter().filter_map(|it| it.as_new()).collect();
        let additions = core::mem::take(&mut self.receivers);
        let printed = receivers::merge(additions, self.schedules.settings(), main, problems);
        let names: BTreeSet<&str> = main.receivers.iter().map(|it| &*it.name).collect();
        skipped.remove_escalations(&mut settings.escalations, &mut self.receiver_names, &names);
        self.warnings.append(&mut skipped.warnings);
        settings.skipped = skipped.entries;
        let required = self.receiver_names.iter().filter(|it| !it.is_optional);
        let required = required.flat_map(|it| [&it.source].into_iter().chain(&it.steps));
        self.warnings.extend(required.clone().filter_map(optional::advice));
        let of_schedules = self.schedules.receivers.iter().map(|reference| {
            let (name, _) = reference;
            let hint =
                "; a channel of that name exists, but reaches a person only at their address";
            (reference, if settings.origins.has_channel(name) { hint } else { "" })
        });
        for ((name, location), hint) in
            required.map(|it| (it, optional::hint(&it.0))).chain(of_schedules)
        {
            if !names.contains(&**name) {
                let text = alloc::format!(
                    "undefined receiver {name:?}; define it under receivers, or check the \
                     spelling{hint}"
                );
                problems.push(location.problem("", text));
            }
        }
        settings.maintenance_windows.prolong_for(&settings.heartbeats);
        maintenance::check_intervals(&self.interval_names, main, problems);
        settings.schedules = self.schedules.resolve(main, problems);
        self.fail_check(self.schedules.missed(&settings.schedules, main));
        self.fail_check(self.schedules.zoneless_intervals(&settings.schedules, main));
        self.fail_check(access::unknown_schedules(&self.granted_schedules, &settings.schedules));
        self.warnings.extend(schedules::misplaced_limits(main));
        let with_integrations =
            main.receivers.iter().filter(|receiver| !receiver.entries.is_empty());
        let team_channels = with_integrations
            .filter(|receiver| settings.schedules.target(&receiver.name).is_some())
            .map(|receiver| (*receiver.name).into());
        settings.steps =
            StepTable::new(&settings.escalations, &settings.schedules, team_channels.collect());
        settings.original = self.print(printed).into();
        settings
    }

    /// Returns those of the `routed` receivers that the main file lacks.
    pub(super) fn new_among(&self, routed: &BTreeSet<&str>) -> Vec<String> {
        let names = self.new_receivers.iter().map(|(name, _)| name);
        names.filter(|name| routed.contains(name.as_str())).cloned().collect()
    }

    /// Warns about the escalations of receivers that no route notifies, and about routes that need
    /// this file.
    pub(super) fn warn_of_receivers(&mut self, routed: &BTreeSet<&str>) {
        for (name, location) in self.new_receivers.iter().filter(|it| routed.contains(&*it.0)) {
            let text = alloc::format!(
                "a route names receiver {name:?}, so Alertmanager and amtool reject the main \
                 file; add `- name: {name:?}` to its receivers"
            );
            self.warnings.push(Warning(location.problem("", text)));
        }
        for names in self.receiver_names.iter().filter(|names| !routed.contains(&*names.source.0)) {
            let (name, location) = &names.source;
            let text = alloc::format!(
                "no route notifies receiver {name:?}, so this escalation starts only for pages by \
                 hand; name the receiver of a route, or set optional: true"
            );
            let warning = Warning(location.problem("", text));
            // The route of an optional entry may come from a generator.
            self.failures.extend((!names.is_optional).then(|| warning.clone()));
            self.missed.push(warning.clone());
            self.warnings.push(warning);
        }
    }

    /// Warns about the rotations and people of a configuration that never get a shift, or whose
    /// pages go to a colleague.
    pub(super) fn warn_of_shifts(&mut self, config: &Config) {
        let overrides = Overrides::default();
        let hidden = self.schedules.unused(config.roster(&overrides), &mut self.warnings);
        self.fail_check(hidden);
        let shared = self.schedules.shared_addresses(config);
        self.warnings.extend_from_slice(&shared);
        self.missed.extend(shared);
    }

    /// Adds warnings for which `check-config` fails.
    fn fail_check(&mut self, found: Vec<Warning>) {
        self.warnings.extend_from_slice(&found);
        self.missed.extend_from_slice(&found);
        self.failures.extend(found);
    }

    /// Formats the file. Only receivers can hold secrets, and channels are printed as receivers.
    fn print(&self, receivers: Vec<Out>) -> String {
        let Some(Value::Map(entries)) = self.document.as_ref().map(|it| &it.value) else {
            return String::new();
        };
        let others =
            entries.iter().filter(|(_, value)| !value.is_null()).filter_map(|(key, value)| {
                let key = key
                    .text()
                    .filter(|key| !matches!(*key, "receivers" | "channels" | "access"))?;
                Some((Key::text(key), Out::from(value)))
            });
        let receivers =
            (!receivers.is_empty()).then(|| (Key::text("receivers"), Out::List(receivers)));
        Out::Map(receivers.into_iter().chain(others).collect()).emit()
    }
}
