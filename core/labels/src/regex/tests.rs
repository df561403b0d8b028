use alloc::{
    format,
    string::{String, ToString as _},
    vec,
    vec::Vec,
};

use proptest::prelude::*;
use serde::Deserialize;

use super::{
    Engine, Matching, REGEX_LITERALS_MAX, Regex, RegexErrorKind as Kind, anchor,
    literal::{REGEX_PREFIX_BYTES_MAX, REGEX_WORD_BYTES_MAX},
    parse::{self, REGEX_BYTES_MAX},
    program,
    program::backtrack,
    search_engine,
};

/// Alertmanager's recorded result for an expression against the values in the first line.
#[derive(Deserialize)]
struct RecordedResult {
    pattern: String,
    matches: Option<Vec<String>>,
    error: Option<String>,
}

#[derive(Deserialize)]
struct Values {
    values: Vec<String>,
}

#[test]
fn results_match_the_recorded_ones() {
    let mut lines = include_str!("answers.jsonl").lines();
    let Values { values } = serde_json::from_str(lines.next().unwrap()).unwrap();
    let mut wrong = Vec::new();
    let mut count = 0;
    for line in lines {
        let want: RecordedResult = serde_json::from_str(line).unwrap();
        let (matches, error) = match Regex::anchored(&want.pattern) {
            Ok(regex) => {
                let hit = |value: &&String| regex.is_match(value.as_bytes());
                (Some(values.iter().filter(hit).cloned().collect::<Vec<_>>()), None)
            }
            Err(error) => (None, Some(error.to_string())),
        };
        if (&matches, &error) != (&want.matches, &want.error) {
            wrong.push(format!("{:?}: {matches:?} {error:?}, want {line}", want.pattern));
        }
        count += 1;
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(count > 180, "{count}");
}

#[test]
fn errors_without_the_anchors_around() {
    let cases = [
        ("\\", "trailing backslash at end of expression: ``"),
        ("[a", "missing closing ]: `[a`"),
        ("[a-", "missing closing ]: `[a-`"),
        ("\\p", "invalid character class range: `\\p`"),
        ("\\p{L", "invalid character class range: `\\p{L`"),
        ("\\x", "invalid escape sequence: `\\x`"),
        ("\\x4", "invalid escape sequence: `\\x4`"),
        ("\\x{4", "invalid escape sequence: `\\x{4`"),
        ("(?", "invalid or unsupported Perl syntax: `(?`"),
        ("(?i", "invalid or unsupported Perl syntax: `(?i`"),
        ("(?P<", "invalid or unsupported Perl syntax: `(?P`"),
        ("(?<", "invalid or unsupported Perl syntax: `(?<`"),
        ("(?P<n", "invalid named capture: `(?P<n`"),
        ("*", "missing argument to repetition operator: `*`"),
        ("a)", "unexpected ): `a)`"),
        ("\\Q\\E*", "missing argument to repetition operator: `*`"),
    ];
    for (pattern, want) in cases {
        let error = Regex::unanchored(pattern).expect_err(pattern).to_string();
        assert_eq!(error, format!("error parsing regexp: {want}"), "{pattern}");
    }
}

/// The example of docs/LIMITS.md.
#[test]
fn the_nesting_error_says_what_counts_as_a_level() {
    let nested = |count: usize| Regex::anchored(&("(x".repeat(count) + &")?".repeat(count)));
    assert!(nested(42).unwrap().is_match(b"xx"));
    let limit = "; the limit is 128 levels, and each capture group, repetition, sequence and \
                 alternation is one";
    for count in [43, 400] {
        let error = nested(count).unwrap_err().to_string();
        assert!(error.contains("expression nests too deeply") && error.ends_with(limit), "{error}");
    }
}

#[test]
fn limits() {
    // The limits of Go's grammar.
    let depth = |pattern: String| parse::parse(&format!("^(?:{pattern})$"), true).is_ok();
    for (open, close, last) in [("(", ")", 998), ("(?:", ")*", 998), ("(a|", ")", 499)] {
        assert!(depth(open.repeat(last) + &close.repeat(last)), "{open}");
        assert!(!depth(open.repeat(last + 1) + &close.repeat(last + 1)), "{open}");
    }
    let error = Regex::anchored(&("(".repeat(999) + &")".repeat(999))).unwrap_err();
    assert_eq!(error.kind(), Kind::NestingDepth);
    assert!(Regex::anchored(&("(".repeat(998) + "x" + &")".repeat(998))).unwrap().is_match(b"x"));
    // The engine's limit, with the kinds of nesting that use the most stack.
    for (open, close, last) in [("(?:", ")*", 125), ("(?:x|y", ")+?", 41), ("(", ")", 125)] {
        let nested = |n: usize| open.repeat(n) + "ab+" + &close.repeat(n);
        assert!(Regex::unanchored(&nested(last)).unwrap().is_match(b"xyab"), "{open}");
        let error = Regex::unanchored(&nested(last + 2)).expect_err(open);
        assert_eq!(error.kind(), Kind::NestingDepth);
    }
    assert!(Regex::unanchored(&"(?:".repeat(50_000)).is_err());
    let flat = "(?:".repeat(20_000) + &")".repeat(20_000);
    assert!(Regex::anchored(&flat).unwrap().matches_empty());

    let too_large = |pattern: &str| Regex::anchored(pattern).unwrap_err().kind() == Kind::TooLarge;
    assert!(too_large(&"a".repeat(REGEX_BYTES_MAX)));
    assert!(too_large(&"\\pL".repeat(5000)));
    assert!(too_large(&"(?:.a?){1000}".repeat(300)));
    assert!(Regex::unanchored("(?:\\pL\\pN){500}").is_err_and(|it| it.kind() == Kind::TooLarge));
    assert!(too_large(&"(?i)[\\x{100}-\\x{ffff}]".repeat(4000)));
    let names: Vec<_> = (0..5000).map(|i| format!("host-{i}")).collect();
    let many = Regex::anchored(&names.join("|")).unwrap();
    assert!(many.is_match(b"host-4999") && !many.is_match(b"host-5000"));
    assert_eq!(many.literals(), None);
    assert_eq!(many.prefix(), Some("host-"));
}

#[test]
fn a_size_error_names_its_limit() {
    for (pattern, limit) in [
        ("a+".repeat(REGEX_BYTES_MAX), "262144 bytes"),
        ("\\pL".repeat(5000), "500000 ranges in character classes"),
        ("(?:.a?){1000}".repeat(300), "10485760 bytes after compilation"),
    ] {
        for compile in [Regex::anchored, Regex::unanchored] {
            let error = compile(&pattern).unwrap_err().to_string();
            assert!(error.starts_with("error parsing regexp: expression too large: `"), "{error}");
            assert!(error.ends_with(&format!("…`; the limit is {limit}")), "{error}");
            assert!(error.len() < 200, "{error}");
        }
    }
}

/// Compiles the pattern with the library's engine, which shares only the parser with `anchored`.
fn slow(pattern: &str) -> Engine {
    search_engine(&parse::parse(&anchor(pattern), true).unwrap()).unwrap()
}

#[test]
fn memory_follows_the_text() {
    let hosts = Vec::from_iter((0..40).map(|it| format!("host-{it:05}.dc1.example.com")));
    for pattern in [
        &format!("({}):.*", hosts.join("|")),
        r"host-17[0-9]{3}\.dc1\.example\.com:9100",
        "(dev-|prod-)?team-17(-.*)?",
        "(?i)payments-(api|db)",
        "((((((((a+b)+b)+b)+b)+b)+b)+b)+b)+",
    ] {
        let regex = Regex::anchored(pattern).unwrap();
        let Matching::Program(program) = &regex.compiled().matching else { panic!("{pattern}") };
        assert!(program.bytes() <= 24 * pattern.len(), "{pattern}: {}", program.bytes());
    }
}

#[test]
fn a_dormant_expression_is_compiled_by_its_next_use() {
    let regex = Regex::anchored("a[0-9]+").unwrap().dormant();
    assert!(regex.pattern() == "a[0-9]+" && regex.0.compiled.get().is_none());
    assert!(regex.is_match(b"a12") && !regex.is_match(b"a"));
}

#[test]
fn ambiguous_patterns_take_linear_time() {
    let value = "a".repeat(100_000);
    for pattern in ["(a*)*b", "(a|aa)+b", "((((a*)*)*)*)*b", ".*a.*a.*a.*b", "(.*,){0,9}.*b.*"] {
        let regex = Regex::anchored(pattern).unwrap();
        assert!(!regex.is_match(value.as_bytes()), "{pattern}");
        assert!(regex.is_match(format!("{value}b").as_bytes()), "{pattern}");
        let program = program(&parse::parse(&anchor(pattern), false).unwrap()).unwrap();
        assert!(!backtrack::is_match(&program, &value), "{pattern}");
    }
}

#[test]
fn long_runs_are_backtracked_within_the_memory_limit() {
    for (pattern, bytes, expected) in [
        (".*error.*refused.*end", 3000, true),
        ("(?i).+?(error|fatal).*", 3000, true),
        (r"(.|\n)*error", 3000, true),
        (".*error.*refused.*end", 60, false),
        (".*error.*refused.*end", 100_000, false),
        ("(error|fatal).*", 3000, false),
    ] {
        let program = program(&parse::parse(&anchor(pattern), false).unwrap()).unwrap();
        assert_eq!(backtrack::suits(&program, &"x".repeat(bytes)), expected, "{pattern} {bytes}");
    }
}

#[test]
fn a_long_list_of_names_may_have_the_anchors_of_match_re() {
    let names = Vec::from_iter((0..30_000).map(|it| format!("host-{it}"))).join("|");
    assert!(names.len() > REGEX_BYTES_MAX);
    let regex = Regex::anchored(&anchor(&names)).unwrap();
    assert!(regex.is_match(b"host-0") && regex.is_match(b"host-29999"));
    assert!(!regex.is_match(b"host-30000"));
}

#[test]
fn literals_and_prefixes() {
    let analyze = |pattern: &str| {
        let regex = Regex::anchored(pattern).unwrap();
        let literals = regex.literals().map(|list| list.join(","));
        (literals, regex.prefix().map(String::from))
    };
    let cases: &[(&str, Option<&str>, Option<&str>)] = &[
        ("a|b|c", Some("a,b,c"), None),
        ("(foo|bar)baz", Some("barbaz,foobaz"), None),
        ("prod-(eu|us)-[12]", Some("prod-eu-1,prod-eu-2,prod-us-1,prod-us-2"), Some("prod-")),
        ("x", Some("x"), Some("x")),
        ("^x$", Some("x"), Some("x")),
        ("", Some(""), None),
        ("|a", Some(",a"), None),
        ("ab?", Some("a,ab"), Some("a")),
        ("a{1,3}", Some("a,aa,aaa"), Some("a")),
        ("(?i)ab", Some("AB,Ab,aB,ab"), None),
        ("é|è", Some("è,é"), None),
        ("[^\\x00-\\x{10FFFF}]", Some(""), None),
        ("foo.*", None, Some("foo")),
        ("foo+", None, Some("foo")),
        ("(foo)+b", None, Some("foo")),
        ("(fo){2}.", None, Some("fofo")),
        ("foobar.*|foobaz.+", None, Some("fooba")),
        ("\\bfoo\\b.*", None, Some("foo")),
        ("éa.*|éb.*|è.*", None, None),
        (".*foo", None, None),
        ("a*", None, None),
        ("a)|(?:b", None, None),
        ("[a-z]{3}", None, None),
        ("\\d\\d", None, None),
    ];
    for (pattern, literals, prefix) in cases {
        let want = (literals.map(String::from), prefix.map(String::from));
        assert_eq!(analyze(pattern), want, "{pattern}");
    }
    let never = Regex::anchored("[^\\x00-\\x{10FFFF}]").unwrap();
    assert_eq!(never.literals(), Some(&[][..]));
    let list = |n: usize| (0..n).map(|i| format!("n{i}")).collect::<Vec<_>>().join("|");
    assert_eq!(Regex::anchored(&list(REGEX_LITERALS_MAX)).unwrap().literals().unwrap().len(), 64);
    assert_eq!(Regex::anchored(&list(REGEX_LITERALS_MAX + 1)).unwrap().literals(), None);
    // A long prefix is truncated, and before `.*` it must not be mistaken for the whole literal.
    let long = "é".repeat(REGEX_PREFIX_BYTES_MAX) + "x";
    let regex = Regex::anchored(&format!("{long}.*")).unwrap();
    assert_eq!(regex.prefix().unwrap().len(), REGEX_PREFIX_BYTES_MAX);
    assert!(regex.is_match(long.as_bytes()) && !regex.is_match("é".repeat(300).as_bytes()));
    let longer = "x".repeat(REGEX_WORD_BYTES_MAX + 1);
    let regex = Regex::anchored(&longer).unwrap();
    assert!(regex.is_match(longer.as_bytes()) && regex.literals().is_none());
}

#[test]
fn fast_paths_are_taken() {
    let engine = |pattern: &str| {
        matches!(Regex::anchored(pattern).unwrap().compiled().matching, Matching::Program(_))
    };
    for pattern in ["", "a", "a|b", ".*", ".+", "(?s).*", "a.*", "a.+", "(a.*)", "[^\\n]+", "a.*?"]
    {
        assert!(!engine(pattern), "{pattern}");
    }
    assert!(!engine(".*a.b.+"));
    for pattern in [".*a?", "a|b.*", ".{2,}", "a)|(?:b", "a+", "(?i:a).*"] {
        assert!(engine(pattern), "{pattern}");
    }
}

#[test]
fn captures() {
    let spans = |pattern: &str, text: &str| {
        let regex = Regex::unanchored(pattern).unwrap();
        let part = |group: Option<core::ops::Range<usize>>| group.map(|r| String::from(&text[r]));
        let found = regex.find_captures(text);
        found.map(|groups| groups.into_iter().map(part).collect()).collect::<Vec<Vec<_>>>()
    };
    let s = |text: &str| Some(String::from(text));
    assert_eq!(
        spans("(?P<k>\\w)=(\\d)?", "a=1 b="),
        vec![vec![s("a=1"), s("a"), s("1")], vec![s("b="), s("b"), None]]
    );
    assert_eq!(spans("x*", "axb").len(), 3);
    assert_eq!(spans("", "é").len(), 2);
    assert_eq!(spans("(a){0}(b)(c){0}", "b"), vec![vec![s("b"), None, s("b"), None]]);
    assert_eq!(spans("(?P<n>a)(?P<n>b)", "ab"), vec![vec![s("ab"), s("a"), s("b")]]);
    let regex = Regex::unanchored("(?P<k>a)(b)(?<l>c)").unwrap();
    assert_eq!(regex.group_names().collect::<Vec<_>>(), [None, Some("k"), None, Some("l")]);
    assert!(regex.is_match(b"xabcx") && !regex.matches_empty());
    assert_eq!(regex.pattern(), "(?P<k>a)(b)(?<l>c)");
    assert_eq!(Regex::anchored("a(b)").unwrap().find_captures("ab").count(), 0);
}

const FRAGMENTS: &[&str] = &[
    "a",
    "b",
    "ab",
    "foo",
    "é",
    "k",
    "1",
    "-",
    "\n",
    "|",
    "(",
    ")",
    "(?:",
    "[",
    "]",
    "^",
    "$",
    "*",
    "+",
    "?",
    "{2}",
    "{0,2}",
    "{",
    "}",
    ".*",
    ".+",
    ".",
    "\\d",
    "\\w",
    "\\S",
    "\\b",
    "\\B",
    "\\A",
    "\\z",
    "\\Q",
    "\\E",
    "\\n",
    "\\x41",
    "\\x{e9}",
    "\\0",
    "\\1",
    "\\pL",
    "\\p{^Lu}",
    "(?i)",
    "(?s)",
    "(?m)",
    "(?U)",
    "(?i:",
    "(?-s:",
    "(?P<n>",
    "[a-c]",
    "[^a]",
    "[[:alpha:]]",
    "[^",
    "\\",
    "[^\\x00-\\x{10ffff}]",
    "(a|b)",
    "(?:foo|bar)",
    "(?:a|ab)",
];

/// Generates expressions from fragments that often combine into valid ones.
fn pattern() -> impl Strategy<Value = String> {
    let fragments = prop::collection::vec(prop::sample::select(FRAGMENTS), 0..8);
    fragments.prop_map(|fragments| fragments.concat())
}

/// Generates valid expressions over a small alphabet, so that many values match.
fn nested_pattern() -> impl Strategy<Value = String> {
    let leaves =
        ["a", "b", "ab", "é", "", ".", ".*", "[^a]", "\\s", "\\b", "\\B", "(?m:^)", "(?m:$)"];
    let repeats = ["*", "+", "?", "{2}", "{0,2}", "{2,}"];
    let leaf = prop::sample::select(leaves.to_vec()).prop_map(String::from);
    leaf.prop_recursive(4, 24, 3, move |inner| {
        let parts = prop::collection::vec(inner.clone(), 2..4);
        prop_oneof![
            parts.clone().prop_map(|it| it.concat()),
            parts.prop_map(|it| format!("({})", it.join("|"))),
            (inner, prop::sample::select(repeats.to_vec()))
                .prop_map(|(it, n)| format!("({it}){n}")),
        ]
    })
}

fn value() -> impl Strategy<Value = String> {
    const FRAGMENTS: &[&str] =
        &["a", "b", "ab", "foo", "bar", "é", "É", "k", "K", "A", "1", "-", "\n", "(", "{"];
    prop::collection::vec(prop::sample::select(FRAGMENTS), 0..6).prop_map(|v| v.concat())
}

proptest! {
    #[test]
    fn never_panics(pattern in any::<String>(), value in any::<String>()) {
        if let Ok(regex) = Regex::anchored(&pattern) {
            regex.is_match(value.as_bytes());
        }
        if let Ok(regex) = Regex::unanchored(&pattern) {
            let _ = regex.find_captures(&value).count();
        }
    }

    #[test]
    fn programs_agree_with_the_engine(
        pattern in nested_pattern(),
        values in prop::collection::vec("[abé\n ]{0,6}", 60),
    ) {
        let program = program(&parse::parse(&anchor(&pattern), false).unwrap()).unwrap();
        let engine = slow(&pattern);
        for value in values {
            prop_assert_eq!(program.is_match(&value), engine.is_match(&value), "{:?}", value);
            let backtracked = backtrack::is_match(&program, &value);
            prop_assert_eq!(backtracked, engine.is_match(&value), "{:?}", value);
        }
    }

    // `é` and `i` are equal modulo 128, and the Kelvin sign is an upper case of `k`.
    #[test]
    fn long_values_agree_with_the_engine(
        flags in r"(\(\?(i|s|is|U)\))?",
        parts in prop::collection::vec(
            (
                r"(\.|\.|\[\^b\]|\\w|\\pL|\[x-é\]|\(\.\|\\n\))[*+]\??",
                prop_oneof!["[abéik]{0,2}", nested_pattern()],
            ),
            1..4,
        ),
        values in prop::collection::vec(
            "((x{40,70}|é{30}|a{50})[abéÉi\u{212a}🔥\n ]{0,2}){3,5}",
            20,
        ),
    ) {
        let pattern = parts.iter().fold(flags, |all, (run, next)| all + run + next);
        let (regex, engine) = (Regex::anchored(&pattern).unwrap(), slow(&pattern));
        for value in values {
            let expected = engine.is_match(&value);
            prop_assert_eq!(regex.is_match(value.as_bytes()), expected, "{} {:?}", pattern, value);
        }
    }

    #[test]
    fn fast_paths_agree_with_the_engine(
        pattern in pattern(),
        values in prop::collection::vec(value(), 1..20),
    ) {
        let Ok(regex) = Regex::anchored(&pattern) else { return Ok(()) };
        let engine = slow(&pattern);
        let literals = regex.literals().unwrap_or_default();
        prop_assert!(literals.is_sorted());
        let own = literals.iter().map(|text| String::from(&**text));
        for value in values.into_iter().chain(own).chain(regex.prefix().map(String::from)) {
            let matched = engine.is_match(&value);
            prop_assert_eq!(regex.is_match(value.as_bytes()), matched, "{:?}", value);
            if regex.literals().is_some() {
                prop_assert_eq!(literals.iter().any(|text| **text == *value), matched);
            }
            if let Some(prefix) = regex.prefix() {
                prop_assert!(!matched || value.starts_with(prefix));
            }
            let contains = |it: &[u8]| {
                value.as_bytes().windows(it.len()).any(|part| part.eq_ignore_ascii_case(it))
            };
            prop_assert!(!matched || regex.required().all(|it| it.literals().any(contains)));
        }
        prop_assert_eq!(regex.matches_empty(), engine.is_match(""));
    }

    #[test]
    fn captures_agree_with_matching(pattern in pattern(), text in value()) {
        let Ok(regex) = Regex::unanchored(&pattern) else { return Ok(()) };
        let mut last = 0;
        for groups in regex.find_captures(&text) {
            prop_assert_eq!(groups.len(), regex.group_names().len());
            let whole = groups[0].clone().unwrap();
            prop_assert!(whole.start >= last && text.get(whole.clone()).is_some());
            last = whole.end;
        }
        prop_assert_eq!(
            regex.find_captures(&text).next().is_some(),
            regex.is_match(text.as_bytes())
        );
    }
}
