//! Checks `from` of a Twilio integration by Twilio's rules for senders.
//!
//! No message quotes the value, because clients that may reload see them, and are not admins.

use alloc::{format, string::String};
use core::ops::RangeInclusive;

use campana_base::text::invisible::describe;
use campana_client::secret::MASK;
use campana_yaml::Node;

use super::Severity;

const NUMBER_DIGITS: RangeInclusive<usize> = 7..=15;
const SHORT_CODE_DIGITS: RangeInclusive<usize> = 3..=6;
const NAME_CHARACTERS_MAX: usize = 11;

/// Checks an element of `twilio_configs`.
pub(super) fn check(twilio: &Node) -> Option<(Severity, String)> {
    // The value of a variable, or of a printed configuration, is not known here.
    let from = twilio.get("from")?.text().filter(|from| !from.contains('$') && *from != MASK)?;
    let is_call = twilio.get("mode").and_then(Node::text) == Some("call");
    let digits = digits_of(from);
    let has_digits = |range: RangeInclusive<usize>| {
        digits.as_ref().is_some_and(|digits| range.contains(&digits.len()))
    };
    let defect = if let Some(character) = from.chars().find_map(describe) {
        format!("has the invisible character {character}; type the number again")
    } else if has_digits(NUMBER_DIGITS) {
        let to = twilio.get("to").into_iter().chain(twilio.items_of("to"));
        if is_call || to.filter_map(Node::text).all(|number| digits_of(number) != digits) {
            return None;
        }
        "is also in to, and a number cannot text itself; use a number of the Twilio account".into()
    } else if is_call {
        "is not a phone number, which a call needs; use the E.164 format, with + and the country \
         code"
            .into()
    } else if has_digits(SHORT_CODE_DIGITS) || is_name(from) || is_service(from) {
        return None;
    } else {
        format!(
            "is not a valid sender of an SMS; use a phone number in the E.164 format, a short code, \
             the SID of a messaging service, or a name of up to {NAME_CHARACTERS_MAX} ASCII \
             letters, digits and spaces"
        )
    };
    Some((Severity::Failure, format!("Twilio rejects this sender: from {defect}")))
}

/// Returns the digits of a number, which Twilio also accepts with punctuation.
fn digits_of(text: &str) -> Option<String> {
    let digits = text.trim_prefix('+').replace([' ', '-', '.', '(', ')'], "");
    digits.bytes().all(|byte| byte.is_ascii_digit()).then_some(digits)
}

/// Returns whether a sender is an alphanumeric sender ID.
fn is_name(from: &str) -> bool {
    from.len() <= NAME_CHARACTERS_MAX
        && from.bytes().any(|byte| byte.is_ascii_alphabetic())
        && from.bytes().all(|byte| byte.is_ascii_alphanumeric() || b" +-_&.".contains(&byte))
}

/// Returns whether a sender is the SID of a messaging service, or an RCS sender.
fn is_service(from: &str) -> bool {
    let is_id = |id: &str| id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    from.strip_prefix("MG").is_some_and(is_id) || from.starts_with("rcs:")
}
