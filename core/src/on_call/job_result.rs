//! The one judge of what a request to a heartbeat reports in its path, query and body.

use alloc::{string::String, sync::Arc, vec::Vec};

use super::Heartbeat;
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
const STATUS_NAMES: &str = "status statuscode state result parsedresult";

/// The length of the longest name or word, with its separators.
const NAME_BYTES_MAX: usize = 22;

const SUCCESSES: &str = "success succeeded ok up true yes healthy resolved operational";

/// Words are listed without separators. The last line has systemd's `$SERVICE_RESULT`.
const FAILURES: &str = "down fail failed failure error false no critical unhealthy aborted \
    canceled cancelled triggered partialoutage fatal failing failures errored errors err crit nok \
    notok ko unsuccessful abort crashed exception panic interrupted timedout incomplete partial \
    partialfailure partiallyfailed failedvalidation completedwitherrors backupfailed backuperror \
    protocol timeout exitcode signal coredump watchdog startlimithit resources oomkill";

/// The words that make a longer status a failure, such as `Error: disk full` or `job_failed`.
const FAILURES_IN_TEXT: &str =
    "error errors fail failed failure failures fatal critical aborted canceled cancelled";

/// How many words of a clause can name a failure. The rest is its explanation.
const TEXT_WORDS_MAX: usize = 3;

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
    /// The fields of the query and the body that may be a result, with their names and values.
    fields: Vec<(String, String, Claim)>,
    /// The other meanings of the request, the most likely first.
    appended: Vec<Appended>,
}

/// The meaning of a request if a program has appended its result to the value of a label.
#[derive(Clone, Debug)]
pub(crate) struct Appended {
    pub(crate) label: String,
    pub(crate) report: JobReport,
    /// Whether the text alone suggests this meaning. Otherwise it needs a label of `expect`.
    pub(crate) is_likely: bool,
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
    /// A text that looks like a test or a warning of Uptime Kuma, or like an appended `/start`.
    Notice,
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
    /// The job has only started or was skipped, or the request is a test.
    NoResult,
}

impl Claim {
    const fn is_success(self) -> bool {
        matches!(self, Self::Success | Self::ResultSuccess | Self::ServiceSuccess)
    }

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
        Self { name, labels, path: None, fields: Vec::new(), appended: Vec::new() }
    }

    /// Returns the report of a request whose only fields are its labels.
    pub(crate) fn of_labels(name: Arc<str>, labels: &Labels) -> Self {
        let mut report = Self::new(name, labels.clone());
        labels.iter().for_each(|(name, value)| report.add(name, value));
        report
    }

    /// Adds the last segment of the path, unless it is not a known status. A number there is an
    /// exit status.
    pub(crate) fn with_status(self, status: &str) -> Option<Self> {
        Some(self.claiming(of_status(status)?))
    }

    /// As [`with_status`](Self::with_status), for a status that follows the query. That may just be
    /// the end of a value, so it hides no failure elsewhere in the request.
    pub(crate) fn with_appended_status(mut self, status: &str) -> Option<Self> {
        match of_status(status)? {
            Claim::Success | Claim::ServiceSuccess => {}
            Claim::NoResult => {
                // A value can well end in `/log`, so a reported success stands beside that.
                self.fields.retain(|(_, _, claim)| status == "log" || !claim.is_success());
                self.add_claim("", "", Claim::Notice);
            }
            claim => self.add_claim("", "", claim),
        }
        Some(self)
    }

    /// Returns whether a program has probably appended `/status` to a `value` in this report's URL.
    pub(crate) fn is_likely_appended(&self, value: &str, status: &str) -> bool {
        let is_number = |it: &str| it.parse::<u32>().is_ok();
        let is_date = value.split_once('/').is_some_and(|(a, b)| is_number(a) && is_number(b));
        // As in `status=up&msg=5/5`.
        let is_comment = !value.is_empty() && !self.fields.is_empty();
        let is_status = is_among("fail failed failure fatal error down start log", status)
            || status.parse::<u8>().is_ok() && !is_date && !is_comment;
        // A sender that puts its result into the path appends none.
        is_status && self.path.is_none()
    }

    /// Adds a meaning that takes precedence over the others.
    pub(crate) fn or_appended(mut self, other: Option<Appended>) -> Self {
        self.appended.splice(..0, other);
        self
    }

    /// Returns the meaning of the request for the `heartbeats` of its name. A value that one of
    /// them expects has nothing appended, and a meaning that leaves such a value goes first.
    pub(crate) fn interpreted(&self, heartbeats: &[Arc<Heartbeat>]) -> &Self {
        let applies = |Appended { label, is_likely, .. }: &&Appended| {
            let mut expected = heartbeats.iter().filter_map(|it| it.expect.get(label)).peekable();
            (*is_likely || expected.peek().is_some())
                && expected.all(|it| Some(it) != self.labels.get(label))
        };
        let meanings = self.appended.iter().filter(applies);
        let meanings = meanings.map(|it| (&it.label, it.report.interpreted(heartbeats)));
        let is_expected = |label: &str, report: &Self| {
            let mut expected = heartbeats.iter().filter_map(|it| it.expect.get(label));
            expected.any(|it| Some(it) == report.labels.get(label))
        };
        let best = meanings.min_by_key(|(label, report)| !is_expected(label, report));
        best.map_or(self, |(_, report)| report)
    }

    /// Sets the meaning of the path.
    pub(crate) fn claiming(self, claim: Claim) -> Self {
        Self { path: Some(claim), ..self }
    }

    /// Adds a field of the query or the body.
    pub(crate) fn add(&mut self, name: &str, value: &str) {
        if let Some(claim) = of_field(name, value.trim().trim_matches(['"', '\''])) {
            self.add_claim(name, value, claim);
        }
    }

    /// Adds a field whose meaning follows from the sender's format.
    pub(crate) fn add_claim(&mut self, name: &str, value: &str, claim: Claim) {
        self.fields.push((name.into(), value.into(), claim));
    }

    /// Judges the request for the label sets that it selects. An expected label is no result,
    /// whatever its name.
    pub(crate) fn outcome(&self, selected: &[&Heartbeat]) -> Outcome {
        self.judge(selected.iter().any(|it| it.has_timeout()), |name, value| {
            selected.iter().any(|it| it.expect.get(name) == Some(value))
        })
    }

    /// Returns whether the labels alone decide, so that [`of_labels`](Self::of_labels) can.
    pub(crate) fn is_plain_beat(&self) -> bool {
        self.judge(true, |name, value| self.labels.get(name) == Some(value)) == Outcome::Beat
    }

    fn judge(&self, has_timeout: bool, is_label: impl Fn(&str, &str) -> bool) -> Outcome {
        let fields = self.fields.iter().filter(|(name, value, _)| !is_label(name, value));
        let claims = fields.map(|it| it.2).chain(self.path);
        let verdict = claims.clone().filter(|it| *it <= Claim::ServiceSuccess).max();
        match claims.filter(|claim| !verdict.is_some_and(|it| it.excuses(*claim))).max() {
            None | Some(Claim::Success | Claim::ResultSuccess | Claim::ServiceSuccess) => {
                Outcome::Beat
            }
            Some(Claim::Suspect | Claim::Stopped | Claim::ExitStatus | Claim::Failure) => {
                Outcome::Failure
            }
            Some(Claim::Notice | Claim::NoResult) => Outcome::Nothing,
            // With a timeout, the sender is a watchdog whose alert always fires.
            Some(Claim::Firing) if has_timeout => Outcome::Beat,
            Some(Claim::Resolved) if has_timeout => Outcome::Nothing,
            Some(Claim::Firing) => Outcome::Failure,
            Some(Claim::Resolved) => Outcome::Beat,
        }
    }
}

/// Returns whether a field has an exit status, or systemd's verdict on one.
pub(crate) fn is_exit_field(name: &str) -> bool {
    normalized(name).is_some_and(|it| is_among(EXIT_NAMES, &it) || is_among(SERVICE_NAMES, &it))
}

/// Removes the separators, because `exit_code`, `exit-code` and `exitCode` are one name.
fn normalized(name: &str) -> Option<String> {
    (name.len() <= NAME_BYTES_MAX).then(|| name.replace(['_', '-', ' '], ""))
}

/// Reads the last segment of a URL.
fn of_status(status: &str) -> Option<Claim> {
    match status {
        "start" | "log" => Some(Claim::NoResult),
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

fn of_field(name: &str, value: &str) -> Option<Claim> {
    let name = normalized(name)?;
    let [is_exit, is_service, is_flag, is_http, is_status] =
        [EXIT_NAMES, SERVICE_NAMES, FLAG_NAMES, HTTP_NAMES, STATUS_NAMES]
            .map(|it| is_among(it, &name));
    if !(is_exit || is_service || is_flag || is_http || is_status) {
        return None;
    }
    if is_exit && let Some(claim) = of_exit_status(value) {
        return Some(claim);
    }
    let is_result = name.eq_ignore_ascii_case("result");
    // An HTTP status may come with its reason phrase.
    let code = value.split_once(' ').map(|it| it.0).filter(|it| it.len() == 3).unwrap_or(value);
    let Some(number) = code.parse::<f64>().ok().filter(|it| it.is_finite()) else {
        return match of_word(value) {
            Some(Claim::Success) if is_service => Some(Claim::ServiceSuccess),
            Some(Claim::Success) if is_result && value == "success" => Some(Claim::ResultSuccess),
            None if mentions_failure(value) => {
                Some(if has_failure_heading(value) { Claim::Failure } else { Claim::Suspect })
            }
            None if is_signal(value) => Some(Claim::Suspect),
            None if value.is_empty() && (is_exit || is_service || is_http) => Some(Claim::Suspect),
            claim => claim,
        };
    };
    let (is_zero, is_2xx) = (number == 0.0, (200.0..300.0).contains(&number));
    let (has_succeeded, otherwise) = if is_exit {
        (is_zero, Claim::ExitStatus)
    } else if is_flag {
        (!is_zero, Claim::Failure)
    } else if is_result {
        // It may be a number that the job has computed.
        (is_zero || is_2xx, Claim::Suspect)
    } else {
        (is_2xx || is_zero && !is_http && code != NO_RESPONSE, Claim::Failure)
    };
    Some(if has_succeeded { Claim::Success } else { otherwise })
}

fn of_word(word: &str) -> Option<Claim> {
    let words = [
        (SUCCESSES, Claim::Success),
        (FAILURES, Claim::Failure),
        ("firing alerting nodata", Claim::Firing),
        ("terminated", Claim::Suspect),
        ("execcondition", Claim::NoResult),
    ];
    let word = normalized(word)?;
    words.into_iter().find(|(all, _)| is_among(all, &word)).map(|(_, claim)| claim)
}

/// Returns whether one of the first two clauses of a text states a failure.
fn mentions_failure(text: &str) -> bool {
    // In a job's output, `status=error msg=retrying` is a line of its log.
    let is_log = text.split(':').next().is_some_and(|it| it.contains(['=', '\n']));
    let is_success = words(text).next().is_some_and(|it| is_among(SUCCESSES, it));
    let is_failure = |clause| counts_failures(clause).unwrap_or_else(|| states_failure(clause));
    !is_log && !is_success && text.split([',', ';']).take(2).any(is_failure)
}

/// Returns whether a list of counts has any failures, as `Errors: 0 Failed: 3` has and
/// `Done: 0 errors 2 warnings` has not. Returns `None` for any other clause.
fn counts_failures(clause: &str) -> Option<bool> {
    let words = Vec::from_iter(words(clause));
    let (title, pairs @ [[first, _], _, ..]) = words.as_rchunks() else { return None };
    let is_count_first = first.parse::<u64>().is_ok();
    // Otherwise a number may belong to the word before it, as in `Disk 0 failed 3 times`.
    let before_colon = clause.rsplit_once(':').map(|(before, _)| before.trim());
    let is_ambiguous = is_count_first && before_colon != title.first().copied();
    if is_ambiguous || title.iter().any(|it| is_among(FAILURES_IN_TEXT, it)) {
        return None;
    }
    pairs.iter().try_fold(false, |has_failures, &[first, second]| {
        let (count, name) = if is_count_first { (first, second) } else { (second, first) };
        // A date, a time or `0 of 12` is not a list of counts.
        let is_name = name.starts_with(char::is_alphabetic) && !is_among("of", name);
        let count = count.parse::<u64>().ok().filter(|_| is_name)?;
        Some(has_failures || count > 0 && is_among(FAILURES_IN_TEXT, name))
    })
}

/// Returns whether a clause begins with a failure that it does not deny.
fn states_failure(clause: &str) -> bool {
    let words = Vec::from_iter(words(clause).filter(|it| !is_among("code count rate", it)));
    let is_failure = |word: &&str| is_among(FAILURES_IN_TEXT, word);
    let Some(at) = words.iter().take(TEXT_WORDS_MAX).position(is_failure) else { return false };
    let (before, rest) = words.split_at(at);
    let after = &rest[rest.iter().take_while(|it| is_failure(it)).count()..];
    let is_plural = is_among("errors failures", rest[0]);
    let is_number = |it: &str| it.parse::<u64>().is_ok();
    let is_denied_before = match before {
        // As in `0 files failed`.
        ["0", ..] => true,
        // As in `Found 0 errors` and `Tests: 0 failed`, but not in `Disk 0 failed` or in
        // `Passed: 0 Failed: 3 (see log)`.
        [name, "0"] => {
            (is_plural || !clause.contains(&[name, " 0"].concat()))
                && !after.first().is_some_and(|it| is_number(it))
        }
        _ => before.iter().any(|it| is_among("no non none not nothing without zero", it)),
    };
    let is_count = |it: &[&str]| match it {
        [name, count] => !is_number(name) && is_number(count),
        _ => it.iter().all(|total| is_number(total)),
    };
    let is_denied_after = match after {
        // As in `Error-free run`, but not in `Error: free space is low`.
        [first, ..] if is_among("free", first) => {
            !clause.split_once(first).is_some_and(|(before, _)| before.trim_end().ends_with(':'))
        }
        // As in `Errors: 0 in 12 files` and `Failed: 0 Passed: 12`, but not in `Error: 0 bytes`.
        [first, others @ ..] => {
            is_among("0 none nil null false", first)
                && (is_plural || others.chunks(2).all(is_count))
        }
        [] => false,
    };
    !is_denied_before && !is_denied_after
}

/// Returns whether a text begins as `Error: disk full` does. Any other mention of a failure, as in
/// `Deleted 3 failed jobs`, is too weak to overrule a reported success.
fn has_failure_heading(text: &str) -> bool {
    let heading = text.split([':', '!']).next().unwrap_or_default();
    of_word(heading.trim_end_matches('.')) == Some(Claim::Failure)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|it| !it.is_empty())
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
