//! The command `test`: runs configuration tests in virtual time.

mod report;

use std::{
    collections::BTreeMap,
    fs, thread,
    time::{Duration, Instant, SystemTime},
};

use campana_config::CONFIG_PROBLEMS_MAX;
use campana_host::files::{glob, read_text};
use campana_sim_world::scenario::{
    coverage::Coverage,
    notation::{self, Context},
    simulated,
};

use self::report::{Outcome, Suite};
use crate::{
    configuration::EXTENSIONS_FILE,
    session::{Failure, Session, print},
};

/// How often `--watch` polls the files for changes.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The files that the tests were loaded from, with their modification times.
type Files = BTreeMap<String, Option<SystemTime>>;

/// Runs the tests of the given files and reports the results.
pub(crate) fn test(session: &Session) -> Result<(), Failure> {
    if session.values().is_empty() {
        return Err("no test files specified".to_owned());
    }
    let minimum = coverage_minimum(session)?;
    loop {
        let mut files = Files::new();
        let mut coverage =
            (session.switch("coverage") || minimum.is_some()).then(Coverage::default);
        let mut suites: Vec<Suite> = session
            .values()
            .iter()
            .map(|file| run_file(session, file, &mut files, &mut coverage))
            .collect();
        if suites.iter().all(|suite| suite.outcomes.is_empty()) {
            let failure = Some(format!("no test has {:?} in its name", session.text("run")));
            let name = "--run matches no test".to_owned();
            suites[0].outcomes.push(Outcome { name, took: Duration::ZERO, failure });
        }
        if let (Some(minimum), Some(coverage)) = (minimum, &coverage) {
            let failure = (coverage.percent() < minimum).then(|| coverage.to_string());
            let name = format!("minimum coverage of {minimum}%");
            let outcomes = vec![Outcome { name, took: Duration::ZERO, failure }];
            suites.push(Suite { file: "--coverage-min".to_owned(), outcomes });
        }
        let outcomes = suites.iter().flat_map(|suite| &suite.outcomes);
        let (mut count, mut failed) = (0, 0);
        for outcome in outcomes {
            count += 1;
            failed += usize::from(outcome.failure.is_some());
        }
        print(&match session.text("report") {
            "junit" => report::junit(&suites, count, failed),
            "tap" => report::tap(&suites, count),
            _ => report::text(&suites, count, failed),
        })?;
        if let Some(coverage) = coverage.filter(|_| session.switch("coverage")) {
            print(&report::coverage(session.text("report"), &coverage.to_string()))?;
        }
        if !session.switch("watch") {
            return match failed {
                0 => Ok(()),
                _ if count == 1 => Err("1 test failed".to_owned()),
                failed => Err(format!("{failed} of {count} tests failed")),
            };
        }
        wait(&files);
        print("\n")?;
    }
}

fn coverage_minimum(session: &Session) -> Result<Option<f64>, Failure> {
    let Some(text) = session.given("coverage-min") else { return Ok(None) };
    match text.trim_suffix('%').parse() {
        Ok(percent) if (0.0..=100.0).contains(&percent) => Ok(Some(percent)),
        _ => Err(format!("--coverage-min: {text:?} is not a percentage from 0 to 100")),
    }
}

/// Waits until one of the files changes.
fn wait(files: &Files) {
    while files.iter().all(|(path, at)| modified_time(path) == *at) {
        thread::sleep(POLL_INTERVAL);
    }
}

fn modified_time(path: &str) -> Option<SystemTime> {
    fs::metadata(path).and_then(|data| data.modified()).ok()
}

fn read(path: &str, files: &mut Files) -> Result<String, String> {
    files.insert(path.to_owned(), modified_time(path));
    read_text(path).map_err(|error| format!("{path}: {error}"))
}

fn run_file(
    session: &Session,
    file: &str,
    files: &mut Files,
    coverage: &mut Option<Coverage>,
) -> Suite {
    let began = Instant::now();
    let wanted = session.text("run");
    let outcomes = match load(session, file, files) {
        Err(failure) => {
            let name = "cannot load the test file".to_owned();
            vec![Outcome { name, took: began.elapsed(), failure: Some(failure) }]
        }
        Ok(scenarios) => {
            if let Some(coverage) = coverage {
                scenarios.iter().for_each(|scenario| coverage.include(scenario));
            }
            scenarios
                .iter()
                .filter(|scenario| scenario.name.contains(wanted))
                .map(|scenario| {
                    let began = Instant::now();
                    let failure = simulated::test_covering(scenario, coverage.as_mut()).err();
                    Outcome { name: scenario.name.clone(), took: began.elapsed(), failure }
                })
                .collect()
        }
    };
    Suite { file: file.to_owned(), outcomes }
}

fn load(
    session: &Session,
    file: &str,
    files: &mut Files,
) -> Result<Vec<campana_sim_world::scenario::Scenario>, String> {
    let text = read(file, files)?;
    let mut replacement = |flag| {
        session.optional(flag).map(|path| read(path, files).map(|text| (path, text))).transpose()
    };
    let (config, extensions) = (replacement("config.file")?, replacement(EXTENSIONS_FILE)?);
    let mut templates = Vec::new();
    let mut parse = |text: &str| {
        let context = Context {
            path: file,
            config: config.as_ref().map(|(path, text)| (*path, &**text)),
            extensions: extensions.as_ref().map(|(path, text)| (*path, &**text)),
            local_zone: session.local_zone(),
            read_file: &mut |path| read(path, files),
            glob: &mut |patterns| {
                let found = glob(patterns)?;
                templates.extend(
                    found.iter().map(|file| (file.path.clone(), modified_time(&file.path))),
                );
                Ok(found)
            },
        };
        notation::read_in(text, context)
    };
    let scenarios = parse(&text).map_err(|mut problems| {
        campana_config::explain_invisible(&text, &mut problems, |it| {
            parse(it).err().unwrap_or_default()
        });
        problems
    });
    files.extend(templates);
    scenarios.map_err(|problems| {
        let lines = problems.iter().take(CONFIG_PROBLEMS_MAX);
        lines.map(|problem| format!("{file}:{problem}\n")).collect()
    })
}
