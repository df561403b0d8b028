//! The one judge of what a request to a heartbeat reports in its path, query and body.

mod guess;
mod texts;

use alloc::{format, string::String, sync::Arc, vec::Vec};

pub(crate) use self::texts::{RequestText, ResultTexts};
use super::{Heartbeat, heartbeat::ExpectedLabels};
use crate::label::Labels;

/// The names whose numbers are exit statuses. systemd fails with 200 and above, so only 0 succeeds.
const EXIT_NAMES: &str = "exitcode exitstatus returncode rc monitorexitcode monitorexitstatus";

/// The names of systemd's own verdict, which overrules the exit status.
const SERVICE_NAMES: &str = "serviceresult monitorserviceresult";

/// The names whose numbers are truth values.
const FLAG_NAMES: &str = "success ok";

/// The names whose numbers are HTTP statuses.
const HTTP_NAMES: &str = "httpcode httpstatus";

/// The names whose numbers may be either kind of status.
const STATUS_NAMES: &str = "status statuscode state parsedresult";

/// The length of the longest name or word, with its separators.
const NAME_BYTES_MAX: usize = 22;

const SUCCESSES: &str = "success succeeded ok up true yes healthy resolved operational";

/// `running` is not among them, because liveness scripts send it as their beat.
const STARTS: &str = "start starting run inprogress";

/// The failures that count after a label that `expect` lacks. Others, such as `resources`, are too
/// often the end of a path.
const APPENDED_FAILURES: &str = "fail failed failure fatal error down";

/// Words are listed without separators. The last line has systemd's `$SERVICE_RESULT`.
const FAILURES: &str = "down fail failed failure error false no critical unhealthy aborted \
    canceled cancelled triggered partialoutage fatal failing failures errored errors err crit nok \
    notok ko unsuccessful abort crashed exception panic interrupted timedout incomplete partial \
    partialfailure partiallyfailed failedvalidation completedwitherrors backupfailed backuperror \
    protocol timeout exitcode signal coredump watchdog startlimithit resources oomkill";

/// The values of systemd's `$EXIT_STATUS` for a process that a signal has ended.
const SIGNALS: &str = "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE \
    ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS";

/// The values of that and of `$EXIT_CODE` that a service also has after `systemctl stop`.
const STOP_SIGNALS: &str = "killed HUP INT PIPE TERM";

/// The HTTP status that curl prints if there was no response.
const NO_RESPONSE: &str = "000";

/// A request to a heartbeat. Only the heartbeat's settings can say what it reports.
#[derive(Clone, Debug)]
pub struct JobReport {
    pub(crate) name: Arc<str>,
    /// The query, which selects among the label sets of `expect`.
    pub(crate) labels: Labels,
    path: Option<Claim>,
    /// The fields of the query and the body that may be a result.
    fields: Vec<Field>,
    text: RequestText,
    /// The other meanings of the request, the most likely first.
    appended: Vec<Appended>,
}

#[derive(Clone, Debug)]
struct Field {
    name: String,
    value: String,
    claim: Claim,
    /// Whether the claim is a [guess] at free text.
    is_guess: bool,
}

/// The meaning of a request if a program has appended its result to the value of a label.
#[derive(Clone, Debug)]
pub(crate) struct Appended {
    pub(crate) label: String,
    pub(crate) report: JobReport,
    pub(crate) condition: Condition,
}

/// What `expect` must have for an [`Appended`] meaning to apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Condition {
    /// Nothing, because the text alone suggests the meaning.
    None,
    /// The label.
    Label,
    /// The label, with the value that precedes the result.
    Value,
}

/// A query whose last label is followed by a slash and a known status.
pub(crate) struct Suffix<'a> {
    pub(crate) label: &'a str,
    /// The value before the slash, decoded.
    pub(crate) value: &'a str,
    /// Whether that value has a slash of its own that is not percent-encoded.
    pub(crate) has_slash: bool,
    pub(crate) status: &'a str,
}

/// What a request means for a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Beat,
    Failure,
    Nothing,
}

/// What one part of a request says. Of several parts, the later variant wins, unless another
/// part [excuses](Self::excuses) it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Claim {
    /// A start in a field or after the query. It cancels a beat, but hides no failed status.
    StartStatus,
    /// What looks like a test or a warning of Uptime Kuma, or an appended `/log` or `/run`.
    Notice,
    /// `complete` or `finished`: a success, unless another part says how the job has ended.
    Finished,
    /// A value that a success can have too, such as a number that the job has computed.
    Suspect,
    Success,
    /// `result=success`, which may be the verdict of systemd or that of the job.
    ResultSuccess,
    /// systemd calls the run a success, as `SuccessExitStatus=` can tell it to.
    ServiceSuccess,
    /// An alerting system's webhook: its alert has resolved.
    Resolved,
    /// An alerting system's webhook: its alert fires.
    Firing,
    /// An exit status among the [`STOP_SIGNALS`].
    Stopped,
    /// Any other exit status but 0.
    ExitStatus,
    Failure,
    /// The job only logs or was skipped, or the request is a test.
    NoResult,
    /// A start in the path.
    Start,
}

impl Claim {
    /// Returns whether this verdict declares an exit status harmless.
    const fn excuses(self, status: Self) -> bool {
        matches!(
            (self, status),
            (Self::ServiceSuccess, Self::Stopped | Self::ExitStatus)
                | (Self::ResultSuccess, Self::Stopped)
        )
    }
}

impl JobReport {
    /// Returns the report of a request without a status in its path.
    pub(crate) fn new(name: Arc<str>, labels: Labels) -> Self {
        Self {
            name,
            labels,
            path: None,
            fields: Vec::new(),
            text: RequestText::default(),
            appended: Vec::new(),
        }
    }

    /// Sets the text in which `success_text` and `failure_text` are searched.
    pub(crate) fn with_text(self, text: RequestText) -> Self {
        Self { text, ..self }
    }

    /// Returns the report of a request whose only fields are its labels.
    pub(crate) fn of_labels(name: Arc<str>, labels: &Labels) -> Self {
        let mut report = Self::new(name, labels.clone());
        let mut pairs = Vec::new();
        for (name, value) in labels.iter() {
            report.add(name, value);
            pairs.push(format!("{name}={value}"));
        }
        report.with_text(RequestText { query: pairs.join("&").into(), body: None })
    }

    /// Adds the last segment of the path, unless it is not a known status. A number there is an
    /// exit status.
    pub(crate) fn with_status(self, status: &str) -> Option<Self> {
        Some(self.claiming(match of_status(status)? {
            Claim::StartStatus => Claim::Start,
            claim => claim,
        }))
    }

    /// As [`with_status`](Self::with_status), for a status that follows the query. That may just be
    /// the end of a value, so it hides no failure elsewhere in the request.
    pub(crate) fn with_appended_status(mut self, status: &str) -> Option<Self> {
        match of_status(status)? {
            Claim::Finished | Claim::Success | Claim::ServiceSuccess => {}
            // A value can well end in `/log` or `/run`, so any reported result overrules those.
            _ if matches!(status, "log" | "run") => self.add_claim("", "", Claim::Notice),
            Claim::NoResult => self.add_claim("", "", Claim::StartStatus),
            claim => self.add_claim("", "", claim),
        }
        Some(self)
    }

    /// Returns when the end of this report's query is a status that a program has appended, and not
    /// a part of the value, as in `net=10.0.0.0/24` or `dir=/var/log`.
    pub(crate) fn condition_for(&self, suffix: &Suffix<'_>) -> Condition {
        let &Suffix { label, value, has_slash, status } = suffix;
        let is_number = |text: &str| text.parse::<i64>().is_ok();
        let is_failure_word = !is_number(status)
            && matches!(
                of_status(status),
                Some(
                    Claim::Suspect
                        | Claim::Firing
                        | Claim::Stopped
                        | Claim::ExitStatus
                        | Claim::Failure
                )
            );
        // A sender that encodes the slashes of its value means the bare one as a separator.
        let is_name = !has_slash && value.contains(|c: char| c.is_alphabetic() || c == '/');
        if !(is_failure_word || is_name || value.is_empty() || label == "instance") {
            return Condition::Value;
        }
        let is_date = value.split_once('/').is_some_and(|(a, b)| is_number(a) && is_number(b));
        // As in `status=up&msg=disk/5`.
        let is_result = |field: &Field| {
            !field.is_guess && !matches!(field.claim, Claim::StartStatus | Claim::Finished)
        };
        let is_comment = !value.is_empty() && self.fields.iter().any(is_result);
        let is_exit_status = status.parse::<u8>().is_ok() && !is_date && !is_comment;
        let is_start = of_word(status) == Some(Claim::StartStatus);
        let is_usual =
            is_exit_status || is_start || status == "log" || is_among(APPENDED_FAILURES, status);
        // A sender that puts its result into the path appends none.
        if is_usual && self.path.is_none() { Condition::None } else { Condition::Label }
    }

    /// Adds a meaning that takes precedence over the others.
    pub(crate) fn or_appended(mut self, other: Option<Appended>) -> Self {
        self.appended.splice(..0, other);
        self
    }

    /// Returns the meaning of the request for a heartbeat. A value that it expects has nothing
    /// appended, and a meaning that leaves such a value goes first.
    pub(crate) fn interpreted(&self, expected: &ExpectedLabels) -> &Self {
        let applies = |Appended { label, report, condition }: &&Appended| {
            let holds = match condition {
                Condition::None => true,
                Condition::Label => expected.has_label(label),
                Condition::Value => expected.lists(label, &report.labels),
            };
            holds && !expected.lists(label, &self.labels)
        };
        let meanings = self.appended.iter().filter(applies);
        let meanings = meanings.map(|other| (&other.label, other.report.interpreted(expected)));
        let best = meanings.min_by_key(|(label, report)| !expected.lists(label, &report.labels));
        best.map_or(self, |(_, report)| report)
    }

    /// Sets the meaning of the path.
    pub(crate) fn claiming(self, claim: Claim) -> Self {
        Self { path: Some(claim), ..self }
    }

    /// Adds a field of the query or the body.
    pub(crate) fn add(&mut self, name: &str, value: &str) {
        let Some(kind) = FieldKind::of(name) else { return };
        let text = value.trim().trim_matches(['"', '\'']);
        let exact = kind.read(text);
        if let Some(claim) = exact.or_else(|| guess::of_text(text)) {
            let is_guess = exact.is_none();
            self.fields.push(Field { name: name.into(), value: value.into(), claim, is_guess });
        }
    }

    /// Adds a field whose meaning follows from the sender's format.
    pub(crate) fn add_claim(&mut self, name: &str, value: &str, claim: Claim) {
        self.fields.push(Field { name: name.into(), value: value.into(), claim, is_guess: false });
    }

    /// Judges the request for the label sets that it selects, which are those of one heartbeat. An
    /// expected label is no result, whatever its name.
    pub(crate) fn outcome(&self, selected: &[&Heartbeat]) -> Outcome {
        let Some(first) = selected.first() else { return Outcome::Nothing };
        self.judge(first.has_timeout(), &first.texts, |name, value| {
            selected.iter().any(|heartbeat| heartbeat.expect.get(name) == Some(value))
        })
    }

    fn judge(
        &self,
        has_timeout: bool,
        texts: &ResultTexts,
        is_label: impl Fn(&str, &str) -> bool,
    ) -> Outcome {
        let counts = |field: &&Field| {
            !is_label(&field.name, &field.value) && (texts.is_empty() || !field.is_guess)
        };
        let found = texts.find(&self.text);
        let has_success_text = found == Some(Claim::Success);
        let claims = self.fields.iter().filter(counts).map(|field| field.claim);
        let claims = claims.chain(self.path).chain(has_success_text.then_some(Claim::Success));
        let verdict = claims.clone().filter(|claim| *claim <= Claim::ServiceSuccess).max();
        let is_excused = |claim: &Claim| verdict.is_some_and(|verdict| verdict.excuses(*claim));
        let is_start =
            claims.clone().any(|claim| matches!(claim, Claim::Start | Claim::StartStatus));
        let outcome = match claims.filter(|claim| !is_excused(claim)).max() {
            _ if found == Some(Claim::Failure) && !is_start => Outcome::Failure,
            None
            | Some(
                Claim::Finished | Claim::Success | Claim::ResultSuccess | Claim::ServiceSuccess,
            ) => Outcome::Beat,
            Some(Claim::Suspect | Claim::Stopped | Claim::ExitStatus | Claim::Failure) => {
                Outcome::Failure
            }
            Some(Claim::StartStatus | Claim::Notice | Claim::NoResult | Claim::Start) => {
                Outcome::Nothing
            }
            // With a timeout, the sender is a watchdog whose alert always fires.
            Some(Claim::Firing) if has_timeout => Outcome::Beat,
            Some(Claim::Resolved) if has_timeout && !has_success_text => Outcome::Nothing,
            Some(Claim::Firing) => Outcome::Failure,
            Some(Claim::Resolved) => Outcome::Beat,
        };
        // If a program changes its format, the timeout has to show that.
        let lacks_success_text = texts.are_required_of(&self.text) && !has_success_text;
        match outcome {
            Outcome::Beat if is_start || lacks_success_text => Outcome::Nothing,
            outcome => outcome,
        }
    }
}

/// Returns whether a field has an exit status, or systemd's verdict on one.
pub(crate) fn is_exit_field(name: &str) -> bool {
    matches!(FieldKind::of(name), Some(FieldKind::Exit | FieldKind::Service))
}

/// Removes the separators, because `exit_code`, `exit-code` and `exitCode` are one name.
fn normalized(name: &str) -> Option<String> {
    (name.len() <= NAME_BYTES_MAX).then(|| name.replace(['_', '-', ' '], ""))
}

/// Reads the last segment of a URL.
fn of_status(status: &str) -> Option<Claim> {
    match status {
        "log" => Some(Claim::NoResult),
        "success" => Some(Claim::ServiceSuccess),
        _ => of_exit_status(status).or_else(|| of_word(status)),
    }
}

/// Reads a number or a signal, which means the same in the path and in a field.
fn of_exit_status(status: &str) -> Option<Claim> {
    match status.parse::<i64>() {
        Ok(0) if status != NO_RESPONSE => Some(Claim::Success),
        Err(_) if !is_signal(status) => None,
        Err(_) if is_among(STOP_SIGNALS, status.trim_start_matches("SIG")) => Some(Claim::Stopped),
        _ => Some(Claim::ExitStatus),
    }
}

/// The kinds of field that can report a result.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FieldKind {
    Exit,
    Service,
    Flag,
    Http,
    Status,
    /// `result`: a status, or a number that the job has computed.
    Result,
}

impl FieldKind {
    fn of(name: &str) -> Option<Self> {
        let kinds = [
            (EXIT_NAMES, Self::Exit),
            (SERVICE_NAMES, Self::Service),
            (FLAG_NAMES, Self::Flag),
            (HTTP_NAMES, Self::Http),
            (STATUS_NAMES, Self::Status),
            ("result", Self::Result),
        ];
        let name = normalized(name)?;
        kinds.into_iter().find(|(names, _)| is_among(names, &name)).map(|(_, kind)| kind)
    }

    /// Reads a value that is a number or a known word.
    fn read(self, value: &str) -> Option<Claim> {
        if self == Self::Exit
            && let Some(claim) = of_exit_status(value)
        {
            return Some(claim);
        }
        // An HTTP status may come with its reason phrase.
        let code = match value.split_once(' ') {
            Some((code, _)) if code.len() == 3 => code,
            _ => value,
        };
        let Some(number) = code.parse::<f64>().ok().filter(|number| number.is_finite()) else {
            return self.read_word(value);
        };
        let is_zero = number == 0.0;
        let is_2xx = (200.0..300.0).contains(&number);
        let (has_succeeded, otherwise) = match self {
            Self::Exit => (is_zero, Claim::ExitStatus),
            Self::Flag => (!is_zero, Claim::Failure),
            Self::Result => (is_zero || is_2xx, Claim::Suspect),
            Self::Http => (is_2xx, Claim::Failure),
            Self::Service | Self::Status => {
                (is_2xx || is_zero && code != NO_RESPONSE, Claim::Failure)
            }
        };
        Some(if has_succeeded { Claim::Success } else { otherwise })
    }

    fn read_word(self, word: &str) -> Option<Claim> {
        match (self, of_word(word)) {
            (Self::Service, Some(Claim::Success)) => Some(Claim::ServiceSuccess),
            (Self::Result, Some(Claim::Success)) if word == "success" => Some(Claim::ResultSuccess),
            (_, None) if is_signal(word) => Some(Claim::Suspect),
            (Self::Exit | Self::Service | Self::Http, None) if word.is_empty() => {
                Some(Claim::Suspect)
            }
            (_, claim) => claim,
        }
    }
}

fn of_word(word: &str) -> Option<Claim> {
    let words = [
        (SUCCESSES, Claim::Success),
        ("complete finished", Claim::Finished),
        (FAILURES, Claim::Failure),
        (STARTS, Claim::StartStatus),
        ("firing alerting nodata", Claim::Firing),
        ("terminated", Claim::Suspect),
        ("execcondition", Claim::NoResult),
    ];
    let word = normalized(word)?;
    words.into_iter().find(|(all, _)| is_among(all, &word)).map(|(_, claim)| claim)
}

fn is_signal(word: &str) -> bool {
    let word = word.strip_prefix("SIG").unwrap_or(word);
    word.starts_with("RTMIN")
        || is_among("killed dumped", word)
        || SIGNALS.split(' ').any(|it| it == word)
}

fn is_among(words: &str, word: &str) -> bool {
    words.split(' ').any(|it| it.eq_ignore_ascii_case(word))
}
