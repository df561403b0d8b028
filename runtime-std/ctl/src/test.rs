//! The command `test`: plays tests of configurations on virtual time.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    fs,
    path::Path,
    thread,
    time::{Duration, Instant, SystemTime},
};

use campana_core::limits::CONFIG_PROBLEMS_MAX;
use campana_sim::scenario::{notation, simulated};

use crate::session::{Failure, Session, print};

/// How often `--watch` looks whether a file has changed.
const LOOK: Duration = Duration::from_millis(300);

/// The files that the tests came from, and when each was written last.
type Files = BTreeMap<String, Option<SystemTime>>;

/// What came of a test.
struct Outcome {
    name: String,
    took: Duration,
    /// The timeline of what went wrong.
    failure: Option<String>,
}

/// What came of a file.
struct Suite {
    file: String,
    outcomes: Vec<Outcome>,
}

/// Plays the tests of files and reports what came of them.
pub(crate) fn test(session: &Session) -> Result<(), Failure> {
    if session.values().is_empty() {
        return Err("which files with tests?".to_owned());
    }
    loop {
        let mut files = Files::new();
        let suites: Vec<Suite> =
            session.values().iter().map(|file| play(session, file, &mut files)).collect();
        let outcomes = suites.iter().flat_map(|suite| &suite.outcomes);
        let (mut count, mut failed) = (0, 0);
        for outcome in outcomes {
            count += 1;
            failed += usize::from(outcome.failure.is_some());
        }
        print(&match session.text("report") {
            "junit" => junit(&suites, count, failed),
            "tap" => tap(&suites, count),
            _ => text(&suites, count, failed),
        })?;
        if !session.switch("watch") {
            return match failed {
                0 => Ok(()),
                failed => Err(format!("{failed} of {count} tests failed")),
            };
        }
        wait(&files);
        print("\n")?;
    }
}

/// Waits until one of the files is another one than it was.
fn wait(files: &Files) {
    while files.iter().all(|(path, at)| written(path) == *at) {
        thread::sleep(LOOK);
    }
}

fn written(path: &str) -> Option<SystemTime> {
    fs::metadata(path).and_then(|data| data.modified()).ok()
}

fn read(path: &str, files: &mut Files) -> Result<String, String> {
    files.insert(path.to_owned(), written(path));
    fs::read_to_string(path).map_err(|error| format!("{path}: {error}"))
}

fn play(session: &Session, file: &str, files: &mut Files) -> Suite {
    let began = Instant::now();
    let wanted = session.text("run");
    let outcomes = match load(session, file, files) {
        Err(failure) => {
            let name = "the file can be read".to_owned();
            vec![Outcome { name, took: began.elapsed(), failure: Some(failure) }]
        }
        Ok(scenarios) => scenarios
            .iter()
            .filter(|scenario| scenario.name.contains(wanted))
            .map(|scenario| {
                let began = Instant::now();
                let failure = simulated::test(scenario).err();
                Outcome { name: scenario.name.clone(), took: began.elapsed(), failure }
            })
            .collect(),
    };
    Suite { file: file.to_owned(), outcomes }
}

fn load(
    session: &Session,
    file: &str,
    files: &mut Files,
) -> Result<Vec<campana_sim::scenario::Scenario>, String> {
    let text = read(file, files)?;
    let config = match session.optional("config.file") {
        Some(path) => Some(read(path, files)?),
        None => None,
    };
    let folder = Path::new(file).parent().unwrap_or_else(|| Path::new("")).to_owned();
    let mut read_file = |path: &str| read(&folder.join(path).to_string_lossy(), files);
    let zone = session.local_zone();
    notation::read_in(&text, config.as_deref(), &zone, &mut read_file).map_err(|problems| {
        let lines = problems.iter().take(CONFIG_PROBLEMS_MAX);
        lines.map(|problem| format!("{file}:{problem}\n")).collect()
    })
}

fn text(suites: &[Suite], count: usize, failed: usize) -> String {
    let mut out = String::new();
    for Suite { file, outcomes } in suites {
        out += &format!("{file}\n");
        for outcome in outcomes {
            match &outcome.failure {
                None => out += &format!("  ok      {}\n", outcome.name),
                Some(failure) => {
                    out += &format!("  FAILED  {}\n{}\n", outcome.name, failure.trim_end());
                }
            }
        }
    }
    let tests = if count == 1 { "test" } else { "tests" };
    out + &format!("{count} {tests}, {failed} failed\n")
}

/// Writes the Test Anything Protocol.
fn tap(suites: &[Suite], count: usize) -> String {
    let mut out = format!("TAP version 13\n1..{count}\n");
    let all = suites.iter().flat_map(|suite| suite.outcomes.iter().map(move |it| (suite, it)));
    for (number, (suite, outcome)) in all.enumerate() {
        let is = if outcome.failure.is_some() { "not ok" } else { "ok" };
        // A `#` would begin a directive.
        let name = format!("{}: {}", suite.file, outcome.name).replace(['#', '\n'], " ");
        out += &format!("{is} {} - {name}\n", number + 1);
        if let Some(failure) = &outcome.failure {
            out += "  ---\n  message: |\n";
            failure.lines().for_each(|line| out += &format!("    {line}\n"));
            out += "  ...\n";
        }
    }
    out
}

/// Writes the XML of JUnit, as programs for continuous integration read it.
fn junit(suites: &[Suite], count: usize, failed: usize) -> String {
    let mut out = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <testsuites tests=\"{count}\" failures=\"{failed}\">\n"
    );
    for Suite { file, outcomes } in suites {
        let file = xml(file);
        let failed = outcomes.iter().filter(|outcome| outcome.failure.is_some()).count();
        let count = outcomes.len();
        out += &format!("  <testsuite name=\"{file}\" tests=\"{count}\" failures=\"{failed}\">\n");
        for Outcome { name, took, failure } in outcomes {
            let head = format!(
                "    <testcase classname=\"{file}\" name=\"{}\" time=\"{:.3}\"",
                xml(name),
                took.as_secs_f64()
            );
            match failure {
                None => out += &format!("{head}/>\n"),
                Some(failure) => {
                    let marked = failure.lines().find(|line| line.contains("<--"));
                    let message = xml(marked.or(failure.lines().next()).unwrap_or_default().trim());
                    let failure = xml(failure);
                    out += &format!(
                        "{head}>\n      <failure message=\"{message}\">{failure}</failure>\n    \
                         </testcase>\n"
                    );
                }
            }
        }
        out += "  </testsuite>\n";
    }
    out + "</testsuites>\n"
}

/// Writes a text so that XML holds it, in an attribute too.
fn xml(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out += "&amp;",
            '<' => out += "&lt;",
            '>' => out += "&gt;",
            '"' => out += "&quot;",
            '\n' | '\t' => out.push(c),
            // XML has no way to write these.
            '\0'..='\u{1f}' | '\u{fffe}' | '\u{ffff}' => out.push(char::REPLACEMENT_CHARACTER),
            c => write!(out, "{c}").expect("strings take everything"),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_hold_any_text() {
        let failure = Some("a < b & \"c\"\u{1}\n  x   <-- MISSING\n".to_owned());
        let outcome = |name: &str, failure| {
            let took = Duration::from_millis(12);
            Outcome { name: name.to_owned(), took, failure }
        };
        let outcomes = vec![outcome("one # of two", None), outcome("<two>", failure)];
        let suites = [Suite { file: "a.yml".to_owned(), outcomes }];
        assert_eq!(
            junit(&suites, 2, 1),
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
             <testsuites tests=\"2\" failures=\"1\">\n  \
             <testsuite name=\"a.yml\" tests=\"2\" failures=\"1\">\n    \
             <testcase classname=\"a.yml\" name=\"one # of two\" time=\"0.012\"/>\n    \
             <testcase classname=\"a.yml\" name=\"&lt;two&gt;\" time=\"0.012\">\n      \
             <failure message=\"x   &lt;-- MISSING\">a &lt; b &amp; &quot;c&quot;\u{fffd}\n  \
             x   &lt;-- MISSING\n</failure>\n    </testcase>\n  </testsuite>\n</testsuites>\n"
        );
        assert_eq!(
            tap(&suites, 2),
            "TAP version 13\n1..2\nok 1 - a.yml: one   of two\nnot ok 2 - a.yml: <two>\n  ---\n  \
             message: |\n    a < b & \"c\"\u{1}\n      x   <-- MISSING\n  ...\n"
        );
    }
}
