//! The reports of `test`: text, TAP and JUnit.

use std::{fmt::Write as _, time::Duration};

/// The result of one test.
pub(super) struct Outcome {
    pub(super) name: String,
    pub(super) took: Duration,
    /// The timeline of the failure.
    pub(super) failure: Option<String>,
}

/// The results of one test file.
pub(super) struct Suite {
    pub(super) file: String,
    pub(super) outcomes: Vec<Outcome>,
}

/// Writes the human-readable report.
pub(super) fn text(suites: &[Suite], count: usize, failed: usize) -> String {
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
pub(super) fn tap(suites: &[Suite], count: usize) -> String {
    let mut out = format!("TAP version 13\n1..{count}\n");
    let all = suites.iter().flat_map(|suite| suite.outcomes.iter().map(move |it| (suite, it)));
    for (number, (suite, outcome)) in all.enumerate() {
        let is = if outcome.failure.is_some() { "not ok" } else { "ok" };
        // A `#` would begin a directive.
        let name = format!("{}: {}", suite.file, outcome.name);
        let name = name.replace(|c: char| c == '#' || c.is_control(), " ");
        out += &format!("{is} {} - {name}\n", number + 1);
        if let Some(failure) = &outcome.failure {
            // TAP readers know a subset of YAML, in which the lines of a block scalar cannot be
            // indented less than its first one. Quoted strings are safe.
            let (message, output) = (yaml(summary(failure)), yaml(failure));
            out += &format!("  ---\n  message: \"{message}\"\n  output: \"{output}\"\n  ...\n");
        }
    }
    out
}

/// Formats the coverage so that it can follow a report: as plain text or as a comment.
pub(super) fn coverage(form: &str, text: &str) -> String {
    match form {
        // A comment cannot hold two hyphens in a row.
        "junit" => format!("<!--\n{}-->\n", xml(text).replace("--", "- - ")),
        "tap" => text.lines().flat_map(|line| ["# ", line, "\n"]).collect(),
        _ => text.to_owned(),
    }
}

/// Returns the most informative line of a failure.
fn summary(failure: &str) -> &str {
    let marked = failure.lines().find(|line| line.contains("<--"));
    marked.or(failure.lines().next()).unwrap_or_default().trim()
}

/// Escapes a string for double quotes in YAML.
fn yaml(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '"' | '\\' => out.extend(['\\', c]),
            '\n' => out += "\\n",
            c if c.is_control() => out += &format!("\\x{:02x}", u32::from(c)),
            c => out.push(c),
        }
    }
    out
}

/// Writes JUnit XML, as CI systems read it.
pub(super) fn junit(suites: &[Suite], count: usize, failed: usize) -> String {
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
                    let message = xml(summary(failure));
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

/// Escapes a string for XML content or attributes.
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
    use std::time::Duration;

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
             message: \"x   <-- MISSING\"\n  \
             output: \"a < b & \\\"c\\\"\\x01\\n  x   <-- MISSING\\n\"\n  ...\n"
        );
    }
}
