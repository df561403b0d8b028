//! Ignored tests. `.ci/run` runs all of them except the measurements, which it selects by name.

use super::{
    report,
    source::{line_of, sources},
};

#[test]
fn an_ignored_test_names_its_prerequisite_or_is_a_measurement() {
    let mut problems = Vec::new();
    for source in sources() {
        for (at, _) in source.code.match_indices("#[ignore") {
            let (attribute, name) = source.text[at..].split_once("fn ").expect("a test follows");
            let verb = if name.starts_with("measurement_of_") { "measures" } else { "needs" };
            // A macro passes on the reason of its caller.
            if !attribute.contains(&format!("= \"{verb} ")) && !attribute.contains("= $needs") {
                let line = line_of(&source.text, at);
                problems.push(format!("{}:{line}: begin the reason with {verb:?}", source.path));
            }
        }
    }
    report("an ignored test needs a program, or is named measurement_of_...", &problems);
}
