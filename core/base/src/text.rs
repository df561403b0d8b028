//! Text files as people save them: in UTF-8 with or without a byte-order mark, or in the UTF-16
//! with a mark that some editors and shells on Windows write.

pub mod export;
pub mod invisible;

use alloc::{borrow::Cow, string::String};

/// Decodes text and strips its byte-order mark.
///
/// # Errors
/// The bytes are not valid text; the error is the length of the valid prefix (0 for UTF-16).
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, usize> {
    match bytes {
        [0xff, 0xfe, rest @ ..] => String::from_utf16le(rest).map(Cow::Owned).map_err(|_| 0),
        [0xfe, 0xff, rest @ ..] => String::from_utf16be(rest).map(Cow::Owned).map_err(|_| 0),
        _ => {
            let text = core::str::from_utf8(bytes).map_err(|error| error.valid_up_to())?;
            Ok(Cow::Borrowed(text.trim_prefix('\u{feff}')))
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn marks_and_encodings_are_understood() {
        let little: Vec<u8> = "hé: 1".encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = "hé: 1".encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [
            "hé: 1".as_bytes(),
            "\u{feff}hé: 1".as_bytes(),
            &[&[0xff, 0xfe], &*little].concat(),
            &[&[0xfe, 0xff], &*big].concat(),
        ] {
            assert_eq!(decode(bytes).as_deref(), Ok("hé: 1"), "{bytes:?}");
        }
        assert_eq!(decode(b"ab\xe9c"), Err(2), "Latin-1");
        assert_eq!(decode(&[0xff, 0xfe, 0x41]), Err(0), "half a character");
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    proptest! {
        #[test]
        fn text_round_trips(text in "[^\\x00\u{feff}]\\PC{0,20}") {
            prop_assert_eq!(decode(text.as_bytes()), Ok(Cow::Borrowed(&*text)));
            let units = text.encode_utf16().flat_map(u16::to_le_bytes);
            let marked: Vec<u8> = [0xff, 0xfe].into_iter().chain(units).collect();
            prop_assert_eq!(decode(&marked), Ok(Cow::Borrowed(&*text)));
        }

        #[test]
        fn nothing_panics(bytes: Vec<u8>) {
            let _ = decode(&bytes);
        }
    }
}
