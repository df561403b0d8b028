use alloc::{
    string::{String, ToString},
    vec::Vec,
};
use core::time::Duration;

use campana_labels::{Labels, Matcher, Mode, Op};
use proptest::prelude::*;

use super::{lint_warnings, logic, real_repeat_interval};
use crate::{LoadOptions, Origin, load::load};

fn lints(text: &str) -> Vec<String> {
    let rules = LoadOptions { mode: Mode::Fallback, retention: Duration::from_secs(432_000) };
    let config = load(text.as_bytes(), &Origin { file: "f", directory: "" }, &rules);
    let config = config.unwrap_or_else(|e| panic!("{e}"));
    lint_warnings(&config, text.as_bytes()).iter().map(ToString::to_string).collect()
}

fn routes(routes: &str) -> Vec<String> {
    lints(&alloc::format!("route:\n  receiver: a\n  routes:\n{routes}\nreceivers: [{{name: a}}]\n"))
}

fn rule(rule: &str) -> Vec<String> {
    lints(&alloc::format!(
        "route: {{receiver: a}}\nreceivers: [{{name: a}}]\ninhibit_rules:\n- {rule}\n"
    ))
}

#[track_caller]
fn assert_one_warning(lints: &[String], location: &str, text: &str) {
    assert_eq!(lints.len(), 1, "{lints:#?}");
    assert!(lints[0].starts_with(location) && lints[0].contains(text), "{lints:#?}");
}

#[test]
fn a_sound_configuration_gets_no_warning() {
    let fine = routes(
        "  - {matchers: ['team=\"db\"'], continue: true}\n  - {matchers: ['team=\"db\"']}\n  \
         - {matchers: ['team=~\"d.*\"']}\n  - {matchers: ['env!=\"x\"']}\n  - {group_by: [x]}",
    );
    assert_eq!(fine, Vec::<String>::new());
    let fine = rule(
        "{source_matchers: ['severity=\"page\"', 'site=~\".+\"'], target_matchers: \
         ['severity=\"warn\"', 'x!=\"\"'], equal: [alertname, site, x]}",
    );
    assert_eq!(fine, Vec::<String>::new());
}

#[test]
fn values_that_are_comments_are_found() {
    let text = "route: {receiver: a}\n# receivers: #x\nreceivers: #all of them\n- name: a\n  \
                slack_configs:\n  - api_url: http://x\n    channel: #db-alerts\n    title: # none\n    \
                color: '#fff' #red\n    text: a #b\n";
    assert_one_warning(&lints(text), "7:14: channel: ", "write channel: '#db-alerts'");
    let text = "receivers: #all\n  - name: a\nroute: {receiver: a}\n";
    assert_eq!(lints(text), Vec::<String>::new());
}

#[test]
fn shadowed_routes_are_found() {
    let found =
        routes("  - {matchers: ['team=~\"db|web\"']}\n  - {matchers: ['team=\"db\"', 'x=\"y\"']}");
    assert_one_warning(&found, "5:5: route.routes[1]: ", "never reached: route.routes[0]");
    assert_one_warning(
        &routes("  - {group_by: [x]}\n  - {matchers: [a=b]}"),
        "5:5: ",
        "never reached",
    );
    let nested = routes(
        "  - matchers: ['team=\"db\"']\n    routes:\n    - {matchers: ['team!=\"web\"']}\n    \
         - {matchers: [a=b]}\n    - {match_re: {a: 'b|c'}}",
    );
    assert_eq!(nested.len(), 2, "child routes inherit matchers: {nested:#?}");
    let nested = routes(
        "  - matchers: ['team=\"db\"']\n    routes:\n    - {matchers: ['team!=\"\"']}\n    \
         - {matchers: [a=b]}",
    );
    assert_one_warning(&nested, "7:7: route.routes[0].routes[1]: ", "never reached");
}

#[test]
fn routes_with_one_key_and_other_options_get_one_warning_that_is_not_strict() {
    let text = "route:
  receiver: a
  routes:
  - {matchers: [a=1, b=2], continue: true, group_wait: 30s}
  - {matchers: [a=1, b=2], continue: true, group_wait: 1s, receiver: b}
  - {matchers: [b=2, a=1], continue: true, group_by: [c]}
  - {match: {a: 1, b: 2}, repeat_interval: 1h}
receivers: [{name: a}, {name: b}]";
    assert_one_warning(
        &lints(text),
        "7:5: route.routes[3]: ",
        "receiver \"a\" as route.routes[0] and route.routes[2], but differs in group_by, \
         repeat_interval;",
    );
    let config = crate::load_config(text.as_bytes(), &Default::default()).expect("valid");
    assert_eq!((config.warnings.len(), config.untold.len()), (1, 0));
}

#[test]
fn contradictory_matchers_are_found() {
    for conditions in [
        "'a=\"x\"', 'a=\"y\"'",
        "'a=\"x\"', 'a!=\"x\"'",
        "'a=~\"x|y\"', 'a=~\"z.*\"'",
        "'a=\"\"', 'a=~\".+\"'",
        "'a!~\".+\"', 'a!=\"\"'",
        "'a!~\".*\"'",
    ] {
        let found = routes(&alloc::format!("  - {{matchers: [{conditions}]}}"));
        assert_one_warning(&found, "4:5: route.routes[0]: ", "no alert can match this route");
    }
    let below = routes("  - matchers: [a=x]\n    routes:\n    - matchers: [a=y]");
    assert_one_warning(
        &below,
        "6:7: route.routes[0].routes[0]: ",
        "a=\"x\" and a=\"y\" exclude each other",
    );
    assert_one_warning(&routes("  - {matchers: ['a=~\".*\"']}"), "4:5: ", "matches every alert");
}

#[test]
fn inhibit_rules_are_checked() {
    // The usual rule.
    let usual = "{source_matchers: [s=p], target_matchers: [s=w], equal: [alertname, site]}";
    assert!(rule(usual).is_empty());
    assert_one_warning(
        &rule("{source_matchers: [s=p], target_matchers: [s=w], equal: [s]}"),
        "4:3: inhibit_rules[0]: ",
        "equal lists s, but",
    );
    assert_one_warning(
        &rule("{source_matchers: [s=p, s=q], target_matchers: [s=w]}"),
        "4:3: ",
        "no alert can match the source",
    );
}

#[test]
fn receivers_and_timers_are_checked() {
    let unused = lints("route: {receiver: a}\nreceivers:\n- name: a\n- name: b\n");
    assert_one_warning(&unused, "4:3: receivers[1]: ", "receiver \"b\" is not used");
    let late = lints(
        "route: {receiver: a, group_interval: 15m, repeat_interval: 20m}\nreceivers: [{name: a}]",
    );
    assert_one_warning(
        &late,
        "1:1: route: ",
        "is not a multiple of group_interval 15m: notifications repeat every 30m",
    );
    let minutes = |n: u64| Duration::from_secs(60 * n);
    assert_eq!(real_repeat_interval(minutes(5), minutes(240)), minutes(245));
    assert_eq!(real_repeat_interval(minutes(15), minutes(20)), minutes(30));
    assert_eq!(real_repeat_interval(minutes(0), minutes(20)), minutes(20));
}

fn matcher() -> impl Strategy<Value = Matcher> {
    let ops = prop_oneof![Just(Op::Equal), Just(Op::NotEqual), Just(Op::Regex), Just(Op::NotRegex)];
    let values = ["", "x", "y", "x|y", ".*", ".+", "x.*", "^x$", "^(?:.*)$"];
    let values = proptest::sample::select(values.to_vec());
    ("[ab]", ops, values)
        .prop_map(|(name, op, value)| Matcher::new(&name, op, value).expect("it compiles"))
}

proptest! {
    #[test]
    fn conclusions_hold_for_any_labels(
        list in proptest::collection::vec(matcher(), 0..4),
        weak in matcher(),
        a in "x?y?", b in "[xy]{0,2}",
    ) {
        let pairs = [("a", a), ("b", b)].into_iter().filter(|(_, value)| !value.is_empty());
        let labels = Labels::from_pairs(pairs);
        let refs: Vec<&Matcher> = list.iter().collect();
        if refs.iter().all(|matcher| matcher.matches(&labels)) {
            prop_assert_eq!(logic::contradiction(&refs), None);
            prop_assert!(!logic::implies(&refs, &weak) || weak.matches(&labels));
        }
        prop_assert!(!logic::is_always(&weak) || weak.matches(&labels));
    }

    #[test]
    fn arbitrary_source_text_does_not_panic(text in "\\PC{0,80}") {
        let config = load(
            crate::default_text().as_bytes(),
            &Origin { file: "f", directory: "" },
            &LoadOptions { mode: Mode::Fallback, retention: Duration::from_secs(1) },
        );
        // The text need not be the source of the configuration; then only the locations are wrong.
        lint_warnings(&config.expect("it is fine"), text.as_bytes());
    }
}
