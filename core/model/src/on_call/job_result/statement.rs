//! The fields, numbers and words that state the result of a job.

use alloc::{format, string::String};

/// The names whose numbers are exit statuses. systemd fails with 200 and above, so only 0 succeeds.
const EXIT_NAMES: &str = "exitcode exitstatus returncode rc monitorexitcode monitorexitstatus";

/// The names of systemd's own verdict, which `SuccessExitStatus=` can make differ from the exit
/// status.
const SERVICE_NAMES: &str = "serviceresult monitorserviceresult";

/// The names whose numbers are truth values.
const FLAG_NAMES: &str = "success ok";

/// The names whose numbers are HTTP statuses.
const HTTP_NAMES: &str = "httpcode httpstatus";

/// The names whose numbers may be either kind of status.
const STATUS_NAMES: &str = "status statuscode state result parsedresult";

/// The length of the longest name or word, with its separators.
const NAME_BYTES_MAX: usize = 22;

/// Maximum bytes of a path segment or a label's name that an alert quotes.
const QUOTED_BYTES_MAX: usize = 64;

/// Maximum words and characters of an unknown result that an alert quotes. Any other text may be
/// the output of the job, with its secrets.
const UNKNOWN_WORDS_MAX: usize = 3;
const UNKNOWN_CHARS_MAX: usize = 32;

const SUCCESSES: &str = "success succeeded ok up true yes healthy resolved operational complete \
    completed finished warning";

const STARTS: &str = "start starting run inprogress";

/// Words are listed without separators. The last line has systemd's `$SERVICE_RESULT`.
const FAILURES: &str = "down fail failed failure error false no critical unhealthy aborted \
    canceled cancelled triggered partialoutage fatal failing failures errored errors err crit nok \
    notok ko unsuccessful abort crashed exception panic interrupted timedout incomplete partial \
    partialfailure partiallyfailed failedvalidation completedwitherrors backupfailed backuperror \
    terminated killed dumped \
    protocol timeout exitcode signal coredump watchdog startlimithit resources oomkill";

/// The values of systemd's `$EXIT_STATUS` for a process that a signal has ended.
const SIGNALS: &str = "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE \
    ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS";

/// The HTTP status that curl prints if there was no response.
const NO_RESPONSE: &str = "000";

/// What one part of a request says. Of several fields, the later variant wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Claim {
    /// What looks like a test or a warning of Uptime Kuma.
    Notice,
    /// A result field whose value is not a known word.
    Unknown,
    /// The job has succeeded.
    Success,
    /// An alerting system's webhook: its alert has resolved.
    Resolved,
    /// The job only logs or was skipped, or the request is a test.
    Log,
    /// The job has started.
    Start,
    /// An alerting system's webhook: its alert fires.
    Firing,
    /// The job has failed.
    Failure,
}

/// A claim, and the words in which an alert repeats it.
#[derive(Clone, Debug)]
pub struct Statement {
    /// The meaning of the part of the request.
    pub claim: Claim,
    /// The words that an alert shows for the claim.
    pub text: String,
}

/// The strongest statements among the fields of a request.
#[derive(Clone, Debug, Default)]
pub struct Statements {
    service_result: Option<Statement>,
    other: Option<Statement>,
}

/// The kinds of field that can report a result.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FieldKind {
    Exit,
    Service,
    Flag,
    Http,
    Status,
}

impl Statement {
    /// Reads a segment of a URL. A number there is an exit status.
    pub fn of_segment(segment: &str) -> Self {
        let (claim, text) = match (segment.parse::<i64>(), of_word(segment)) {
            (Ok(0), _) if segment != NO_RESPONSE => (Claim::Success, String::new()),
            (Ok(status), _) if status != 0 => (Claim::Failure, format!("exit status {status}")),
            (Ok(_), _) => (Claim::Failure, quoted(segment)),
            _ if segment == "log" => (Claim::Log, String::new()),
            (_, claim) => (claim, quoted(segment)),
        };
        Self { claim, text }
    }
}

impl Statements {
    /// Adds a field of the query or the body, unless it is not a result field.
    pub fn add_field(&mut self, name: &str, value: &str) {
        let Some(kind) = FieldKind::of(name) else { return };
        let value = value.trim().trim_matches(['"', '\'']);
        let text = format!("{name}={}", quoted_result(value));
        let statement = Statement { claim: kind.read(value), text };
        match kind {
            FieldKind::Service => keep_stronger(&mut self.service_result, statement),
            FieldKind::Exit | FieldKind::Flag | FieldKind::Http | FieldKind::Status => {
                self.add(statement)
            }
        }
    }

    /// Adds a statement that counts like a field.
    pub fn add(&mut self, statement: Statement) {
        keep_stronger(&mut self.other, statement);
    }

    pub(super) fn extend(&mut self, more: &Self) {
        if let Some(statement) = &more.service_result {
            keep_stronger(&mut self.service_result, statement.clone());
        }
        if let Some(statement) = &more.other {
            self.add(statement.clone());
        }
    }

    /// Returns `service_result`, which decides alone, or else the strongest other statement.
    pub(super) fn deciding(&self) -> Option<&Statement> {
        self.service_result.as_ref().or(self.other.as_ref())
    }

    pub(super) const fn has_service_result(&self) -> bool {
        self.service_result.is_some()
    }
}

fn keep_stronger(kept: &mut Option<Statement>, new: Statement) {
    if kept.as_ref().is_none_or(|kept| kept.claim < new.claim) {
        *kept = Some(new);
    }
}

/// Returns whether a field has an exit status, or systemd's verdict on one.
pub fn is_exit_field(name: &str) -> bool {
    matches!(FieldKind::of(name), Some(FieldKind::Exit | FieldKind::Service))
}

/// Returns whether a field can state a result.
pub fn is_result_field(name: &str) -> bool {
    FieldKind::of(name).is_some()
}

impl FieldKind {
    fn of(name: &str) -> Option<Self> {
        let kinds = [
            (EXIT_NAMES, Self::Exit),
            (SERVICE_NAMES, Self::Service),
            (FLAG_NAMES, Self::Flag),
            (HTTP_NAMES, Self::Http),
            (STATUS_NAMES, Self::Status),
        ];
        let name = normalized(name)?;
        kinds.into_iter().find(|(names, _)| is_among(names, &name)).map(|(_, kind)| kind)
    }

    fn read(self, value: &str) -> Claim {
        // systemd has no exit status for a process that did not start, nor curl an HTTP status.
        if value.is_empty() && matches!(self, Self::Exit | Self::Service | Self::Http) {
            return Claim::Failure;
        }
        let code = without_reason_phrase(value);
        let Some(number) = code.parse::<f64>().ok().filter(|number| number.is_finite()) else {
            return of_word(value);
        };
        let is_zero = number == 0.0 && code != NO_RESPONSE;
        let is_2xx = (200.0..300.0).contains(&number);
        let has_succeeded = match self {
            Self::Exit => is_zero,
            Self::Flag => number != 0.0,
            Self::Http => is_2xx,
            Self::Service | Self::Status => is_zero || is_2xx,
        };
        if has_succeeded { Claim::Success } else { Claim::Failure }
    }
}

/// Returns the code of an HTTP status that comes with its reason phrase, or else the whole value.
fn without_reason_phrase(value: &str) -> &str {
    match value.split_once(' ') {
        Some((code, _)) if code.len() == 3 => code,
        _ => value,
    }
}

fn of_word(word: &str) -> Claim {
    if is_signal(word) {
        return Claim::Failure;
    }
    let words = [
        (SUCCESSES, Claim::Success),
        (FAILURES, Claim::Failure),
        (STARTS, Claim::Start),
        ("firing alerting nodata", Claim::Firing),
        ("execcondition", Claim::Log),
    ];
    let word = normalized(word).unwrap_or_default();
    let known = words.into_iter().find(|(all, _)| is_among(all, &word));
    known.map_or(Claim::Unknown, |(_, claim)| claim)
}

fn is_signal(word: &str) -> bool {
    let word = word.trim_prefix("SIG");
    word.starts_with("RTMIN") || SIGNALS.split(' ').any(|signal| signal == word)
}

/// Removes the separators, because `exit_code`, `exit-code` and `exitCode` are one name.
fn normalized(name: &str) -> Option<String> {
    (name.len() <= NAME_BYTES_MAX).then(|| name.replace(['_', '-', ' '], ""))
}

pub(super) fn is_among(words: &str, word: &str) -> bool {
    words.split(' ').any(|known| known.eq_ignore_ascii_case(word))
}

/// Returns whether a text from a body is a few plain words, which are unlikely to be a secret.
pub fn is_quotable(text: &str) -> bool {
    text.chars().nth(UNKNOWN_CHARS_MAX).is_none()
        && text.split_whitespace().count() <= UNKNOWN_WORDS_MAX
        && text.chars().all(|character| character == ' ' || character.is_alphabetic())
}

/// Quotes the value of a result field if it is a status, a known word or [quotable](is_quotable).
fn quoted_result(value: &str) -> String {
    let code = without_reason_phrase(value);
    // An exit status of Windows has 32 bits.
    let is_status =
        code.len() <= 11 && (code.parse::<i32>().is_ok() || code.parse::<u32>().is_ok());
    let is_word = match value.split_once("RTMIN") {
        Some((_, offset)) => is_signal(value) && offset.trim().parse::<u8>().is_ok(),
        None => of_word(value) != Claim::Unknown,
    };
    match (is_status, is_word || is_quotable(value)) {
        (true, _) => format!("{code:?}"),
        (false, true) => format!("{value:?}"),
        (false, false) => format!("(a text of {} bytes)", value.len()),
    }
}

/// Quotes a short part of a URL, and leaves out any other.
pub(super) fn quoted(value: &str) -> String {
    if value.len() > QUOTED_BYTES_MAX || value.contains('\n') {
        return format!("(a text of {} bytes)", value.len());
    }
    format!("{value:?}")
}
