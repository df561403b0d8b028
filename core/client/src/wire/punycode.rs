//! Punycode (RFC 3492), the DNS encoding of non-ASCII host names: `bücher.example` is
//! `xn--bcher-kva.example`.

use alloc::{borrow::Cow, string::String, vec::Vec};

const BASE: u32 = 36;
const T_MIN: u32 = 1;
const T_MAX: u32 = 26;
const SKEW: u32 = 38;
const DAMP: u32 = 700;
const FIRST_BIAS: u32 = 72;
const FIRST_CODE: u32 = 0x80;

/// Converts a host name to ASCII label by label; `None` if a label cannot be encoded.
pub fn host(name: &str) -> Option<Cow<'_, str>> {
    if name.is_ascii() {
        return Some(Cow::Borrowed(name));
    }
    let labels = name.split('.').map(|label| {
        if label.is_ascii() {
            Some(String::from(label))
        } else {
            encode(&label.to_lowercase()).map(|code| ["xn--", &*code].concat())
        }
    });
    Some(Cow::Owned(labels.collect::<Option<Vec<String>>>()?.join(".")))
}

/// Encodes a label; `None` on overflow, which no real name causes.
fn encode(label: &str) -> Option<String> {
    let mut out: String = label.chars().filter(char::is_ascii).collect();
    let basic = u32::try_from(out.len()).ok()?;
    if basic > 0 {
        out.push('-');
    }
    let mut code = FIRST_CODE;
    let mut delta = 0_u32;
    let mut bias = FIRST_BIAS;
    let mut done = basic;
    let count = u32::try_from(label.chars().count()).ok()?;
    while done < count {
        let next = label.chars().map(u32::from).filter(|c| *c >= code).min()?;
        delta = delta.checked_add((next - code).checked_mul(done + 1)?)?;
        code = next;
        for c in label.chars().map(u32::from) {
            if c < code {
                delta = delta.checked_add(1)?;
            }
            if c == code {
                write_number(&mut out, delta, bias);
                bias = adapted(delta, done + 1, done == basic);
                delta = 0;
                done += 1;
            }
        }
        delta = delta.checked_add(1)?;
        code += 1;
    }
    Some(out)
}

/// Writes a generalized variable-length integer, whose digit ranges depend on their position.
fn write_number(out: &mut String, number: u32, bias: u32) {
    // The letters are the first digits.
    let digit = |value: u32| match value as u8 {
        letter @ 0..26 => char::from(b'a' + letter),
        number => char::from(b'0' + number - 26),
    };
    let mut rest = number;
    let mut place = BASE;
    loop {
        let t = place.saturating_sub(bias).clamp(T_MIN, T_MAX);
        if rest < t {
            break;
        }
        out.push(digit(t + (rest - t) % (BASE - t)));
        rest = (rest - t) / (BASE - t);
        place += BASE;
    }
    out.push(digit(rest));
}

fn adapted(delta: u32, count: u32, is_first: bool) -> u32 {
    let mut delta = delta / if is_first { DAMP } else { 2 };
    delta += delta / count;
    let mut steps = 0;
    while delta > (BASE - T_MIN) * T_MAX / 2 {
        delta /= BASE - T_MIN;
        steps += BASE;
    }
    steps + (BASE - T_MIN + 1) * delta / (delta + SKEW)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn names_are_written_as_the_standard_has_them() {
        for (name, ascii) in [
            ("example.org", "example.org"),
            ("bücher.example", "xn--bcher-kva.example"),
            ("BÜCHER.Example", "xn--bcher-kva.Example"),
            ("münchen.de", "xn--mnchen-3ya.de"),
            ("他们为什么不说中文", "xn--ihqwcrb4cv8a8dqg056pqjye"),
            ("почемужеонинеговорятпорусски", "xn--b1abfaaepdrnnbgefbadotcwatmq2g4l"),
            ("3年b組金八先生", "xn--3b-ww4c5e180e575a65lsy2b"),
        ] {
            assert_eq!(host(name).as_deref(), Some(ascii), "{name}");
        }
    }

    proptest! {
        #[test]
        fn nothing_panics(name in "\\PC{0,30}") {
            prop_assert!(host(&name).is_none_or(|ascii| ascii.is_ascii()));
        }
    }
}
