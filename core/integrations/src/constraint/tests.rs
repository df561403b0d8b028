use alloc::{collections::BTreeMap, format, string::ToString as _, vec::Vec};

use proptest::prelude::*;

use super::*;
use crate::integration::{CONSTRAINTS, LISTS};

const MANUAL: &str = include_str!("../../../../docs/reference/fields.md");

#[test]
fn every_integration_is_in_the_manual() {
    let known: Vec<String> =
        CONSTRAINTS.iter().map(|(name, _)| format!("{name}_configs")).collect();
    assert_eq!(known, LISTS);
    // The default is no constraints, so the manual must confirm that an integration has none.
    for (name, _) in CONSTRAINTS {
        assert!(
            MANUAL.contains(&format!("`{name}`")),
            "docs/reference/fields.md does not mention {name}"
        );
    }
}

#[test]
fn the_manual_lists_exactly_these_constraints() {
    let section = MANUAL.split("\n## ").find(|it| it.starts_with("Constraints")).expect("exists");
    let rows = section.lines().filter(|line| line.starts_with("| `"));
    let listed: Vec<String> = rows
        .map(|row| row.replace('`', "").split(" | ").take(3).collect::<Vec<_>>().join(" | "))
        .collect();
    let mut declared = Vec::new();
    let mut by_name = CONSTRAINTS;
    by_name.sort_unstable_by_key(|(name, _)| *name);
    for (integration, rules) in by_name {
        for (field, constraints) in rules {
            declared
                .extend(constraints.iter().map(|it| format!("| {integration} | {field} | {it}")));
        }
    }
    assert_eq!(listed, declared);
}

#[test]
fn values_at_a_limit_are_unchanged_and_longer_ones_are_truncated() {
    for (constraint, longest, too_long, repaired) in [
        (Constraint::Chars(4), "🔥🔥🔥🔥", "🔥🔥🔥🔥a", "🔥🔥🔥…"),
        (Constraint::Utf16(4), "🔥🔥", "🔥🔥a", "🔥…"),
        (Constraint::Bytes(8), "🔥🔥", "🔥🔥a", "🔥…"),
        (Constraint::List(2, 4), "abcd,,e", "abcde,f,g", "abc…,f"),
    ] {
        assert_eq!(constraint.check(longest, &[]), None);
        let expected = Repair::Value(repaired.to_string(), "truncated");
        assert_eq!(constraint.check(too_long, &[]), Some(expected));
    }
}

#[test]
fn short_values_of_a_map_stay_whole() {
    let mut map: BTreeMap<String, String> =
        [("a", "x".repeat(50)), ("b", "short".into()), ("c", "y".repeat(9))]
            .map(|(key, value)| (key.to_string(), value))
            .into();
    assert!(!Constraint::TotalChars(67).repair_map(&mut map));
    assert!(Constraint::TotalChars(20).repair_map(&mut map));
    assert_eq!(map.values().collect::<Vec<_>>(), ["xxxxx…", "short", "yyyyy…"]);
}

proptest! {
    #[test]
    fn a_repaired_value_satisfies_all_constraints_of_its_field(
        text in "(https://|p1|[ \t\n\r,.a_ü🔥\u{0}\u{2028}]){0,300}",
    ) {
        for (field, constraints) in CONSTRAINTS.iter().flat_map(|(_, rules)| *rules) {
            let repaired = constraints.iter().try_fold(text.clone(), |text, constraint| {
                match constraint.check(&text, &[]) {
                    None => Some(text),
                    Some(Repair::Value(value, _) | Repair::Choice(value)) => Some(value),
                    Some(Repair::Substitute) => None,
                }
            });
            let Some(repaired) = repaired else { continue };
            for constraint in *constraints {
                prop_assert_eq!(constraint.check(&repaired, &[]), None, "{}", field);
            }
        }
    }

    #[test]
    fn a_repaired_map_fits(
        mut map in prop::collection::btree_map("[aü]{1,20}", "[aü]{0,60}", 0..12),
        max in 0_usize..300,
    ) {
        Constraint::TotalChars(max).repair_map(&mut map);
        prop_assert!(!Constraint::TotalChars(max).repair_map(&mut map));
    }
}
