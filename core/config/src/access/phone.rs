//! Masks phone numbers for clients that are not admins.
//!
//! Numbers are recognized by their form, because history has errors about numbers that are no
//! longer configured.

use alloc::{format, string::String};
use core::ops::RangeInclusive;

use campana_client::secret::MASK;

/// The digits of a number after a plus sign (E.164), and of one without it.
const INTERNATIONAL_DIGITS: RangeInclusive<usize> = 7..=15;
const NATIONAL_DIGITS: RangeInclusive<usize> = 10..=15;

/// The configuration keys that can have a number in any notation.
const KEYS: [&str; 4] = ["to", "from", "phone_number", "mention_mobiles"];

/// The configuration keys that select alerts or people. Clients evaluate them, so they stay
/// unchanged.
const ROUTING_KEYS: [&str; 6] =
    ["route", "inhibit_rules", "escalations", "heartbeats", "maintenance_windows", "schedules"];

/// Masks the numbers in a delivery error.
pub(crate) fn mask_error(error: &str) -> String {
    mask(error, true)
}

/// Masks the numbers in a printed configuration. It can still be loaded.
pub(crate) fn mask_config(yaml: &str) -> String {
    let (mut out, mut section, mut key) = (String::new(), "", "");
    let mut listed = 0;
    for line in yaml.split_inclusive('\n') {
        let mut value = line.trim_start_matches([' ', '-']);
        if let Some((name, rest)) = value.split_once(':') {
            section = if value.len() == line.len() { name } else { section };
            (key, value) = (name, rest.trim_start_matches(' '));
        }
        let is_number = value.bytes().any(|it| it.is_ascii_digit())
            && value.bytes().all(|it| it.is_ascii_digit() || b"+-()./ \"'\n".contains(&it));
        if ROUTING_KEYS.contains(&section) {
            out += line;
        } else if key == "to" && is_number && !line.contains(':') {
            // Twilio's list must have distinct valid numbers. No country code starts with 0.
            listed += 1;
            out += &format!("{}'+{listed:03}'\n", &line[..line.len() - value.len()]);
        } else if KEYS.contains(&key) && is_number {
            out += &format!("{}{MASK}\n", &line[..line.len() - value.len()]);
        } else {
            out += &mask(line, KEYS.contains(&key));
        }
    }
    out
}

/// Masks the values of all fields with this name in compact JSON.
pub fn mask_json_errors(mut json: &str, field: &str, mask: impl Fn(&str) -> String) -> String {
    let key = format!("\"{field}\":");
    let mut out = String::with_capacity(json.len());
    while let Some((before, rest)) = json.split_once(&key) {
        out.extend([before, &key]);
        json = rest;
        let mut values = serde_json::Deserializer::from_str(rest).into_iter::<String>();
        if let Some(Ok(error)) = values.next() {
            out += &serde_json::to_string(&mask(&error)).expect("a string is valid JSON");
            json = &rest[values.byte_offset()..];
        }
    }
    out + json
}

fn mask(mut text: &str, masks_national: bool) -> String {
    let mut out = String::new();
    while let Some(first) = text.chars().next() {
        let signed = ["+", "%2B", "%2b"].iter().find_map(|plus| text.strip_prefix(plus));
        let number = signed.unwrap_or(text);
        let digits = number.bytes().take_while(u8::is_ascii_digit).count();
        let is_phone = match signed {
            Some(_) => INTERNATIONAL_DIGITS.contains(&digits),
            None => masks_national && NATIONAL_DIGITS.contains(&digits),
        };
        let (piece, rest) = text.split_at(first.len_utf8().max(text.len() - number.len() + digits));
        out += if is_phone { MASK } else { piece };
        text = rest;
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_masked_in_every_notation_and_nothing_else_is() {
        let kept =
            "route:\n  match:\n    to: \"+15555550100\"\nreceivers:\n- chat_id: 1234567890\n";
        let yaml = format!(
            "{kept}  mention_mobiles:\n  - +86-155 5555\n  to: 5555550100@sms.example\n  \
             from: Ops\n  url: http://h/?n=%2B5550100&x=1\n"
        );
        let masked = format!(
            "{kept}  mention_mobiles:\n  - <secret>\n  to: <secret>@sms.example\n  \
             from: Ops\n  url: http://h/?n=<secret>&x=1\n"
        );
        assert_eq!(mask_config(&yaml), masked);
        let list = mask_config("  to:\n  - \"+15555550100\"\n  - \"+12\"\n");
        assert_eq!(list, "  to:\n  - '+001'\n  - '+002'\n");
        let rotation = "schedules:\n- rotations:\n  - from: 2027-01-04 09:00\n";
        assert_eq!(mask_config(rotation), rotation);
        assert_eq!(
            mask_json_errors(
                r#"[{"error":"+5550100: 503 \"15555550100\"","n":15555550100}]"#,
                "error",
                mask_error
            ),
            r#"[{"error":"<secret>: 503 \"<secret>\"","n":15555550100}]"#
        );
    }
}
