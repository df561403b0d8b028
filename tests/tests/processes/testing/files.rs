//! The encodings of test files, and the locations of errors in inline configurations.

use std::fs;

use super::{example, test};

/// Returns the errors of a test file, without its name.
fn errors(text: &str) -> Vec<String> {
    let directory = example();
    fs::write(directory.path().join("t.yml"), text).expect("the directory is writable");
    let (code, out) = test(directory.path(), &["t.yml"]);
    assert_eq!(code, 1, "{out}");
    out.lines().filter_map(|line| Some(line.strip_prefix("t.yml:")?.to_owned())).collect()
}

#[test]
fn a_test_file_and_its_configuration_load_in_utf_16() {
    let directory = example();
    for name in ["alertmanager.yml", "alerts.test.yml"] {
        let path = directory.path().join(name);
        let text = format!("\u{feff}{}", fs::read_to_string(&path).expect("just copied"));
        let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        fs::write(path, bytes).expect("the directory is writable");
    }
    for words in [&["alerts.test.yml"][..], &["alerts.test.yml", "--config.file=alertmanager.yml"]]
    {
        let (code, out) = test(directory.path(), words);
        assert_eq!((code, out.lines().last()), (0, Some("9 tests, 0 failed")), "{out}");
    }
}

#[test]
fn an_error_in_an_inline_configuration_has_the_position_of_the_test_file() {
    let body = "  receivers: [{name: a}]\n\n  # A comment.\n  route: {receiver: a, nope: 1}\n";
    for style in ["", "|", "|2-", "&anchor | # comment"] {
        let text = format!("routes: {{a=b: a}}\nconfig: {style}\n\n{body}");
        for text in [text.replace('\n', "\r\n"), text] {
            let [error] = &errors(&text)[..] else { panic!("not one error: {text}") };
            assert!(error.starts_with("7:24: config.route: field nope not found"), "{error}");
        }
    }
    let valid = "config: alertmanager.yml\nroutes: {a=b: mail}\n";
    for (text, start) in [
        ("extensions: |\n  # A comment.\n  nope: 1\n", "5:3: extensions: field nope"),
        ("extensions:\n\n    nope: 1\n", "5:5: extensions: field nope"),
        ("---\nconfig: >\n  route: {receiver: a,\n  nope: 1}\n", "6:3: config.route: field nope"),
        ("---\nconfig: |\n  route:\n    a: b: c\n", "6:9: config: yaml: "),
        (
            "tests:\n- expect: []\n  events:\n  - at: 1m\n    reload:\n      route: {nope: 1}\n",
            "8:15: tests[0].events[0].reload.route: field nope",
        ),
    ] {
        let found = errors(&format!("{valid}{text}"));
        assert!(found.first().is_some_and(|error| error.starts_with(start)), "{text}: {found:?}");
    }
}

#[test]
fn lines_within_a_message_are_those_of_the_test_file() {
    for style in ["", "|"] {
        let head = format!("routes: {{a=b: a}}\nconfig: {style}\n  receivers: [{{name: a}}]\n");
        assert_eq!(
            errors(&format!("{head}  route:\n    receiver: a\n    receiver: a\n")),
            [
                "6:5: config.route: field receiver already set; it is on line 5 as well, keep one of \
              them"
            ]
        );
        let found = errors(&format!("{head}  route:\n    receiver: a\u{200b}\n")).concat();
        assert_eq!(found.matches("has the invisible").count(), 1, "{found}");
        assert!(found.contains("; line 5 has the") && found.ends_with("in column 16"), "{found}");
    }
}
