//! HPACK header blocks (RFC 7541): encoded as literals, decoded with every feature that peers may
//! use.

use alloc::{collections::VecDeque, vec::Vec};

use super::huffman;

/// The size of the decoder's dynamic table: the standard's default.
const TABLE_SIZE: usize = 4096;

/// The size of a table entry in addition to its name and value.
const FIELD_OVERHEAD: usize = 32;

/// A header field: name and value.
pub type Field = (Vec<u8>, Vec<u8>);

/// Appends a header field to a block as a never-indexed literal.
pub fn encode(out: &mut Vec<u8>, name: &str, value: &str) {
    out.push(0x10);
    for text in [name, value] {
        number(out, 7, text.len());
        out.extend_from_slice(text.as_bytes());
    }
}

/// Appends an integer with a prefix of `bits` bits; the other bits of the first byte are zero.
fn number(out: &mut Vec<u8>, bits: u32, value: usize) {
    let max = (1 << bits) - 1;
    if value < max {
        return out.push(value as u8);
    }
    out.push(max as u8);
    let mut rest = value - max;
    while rest >= 128 {
        out.push((rest % 128) as u8 | 128);
        rest /= 128;
    }
    out.push(rest as u8);
}

/// Decodes the header blocks of one connection, in order.
#[derive(Debug)]
pub struct Decoder {
    /// The dynamic table, newest first.
    table: VecDeque<Field>,
    /// The current size of the dynamic table.
    size: usize,
    size_max: usize,
}

impl Default for Decoder {
    fn default() -> Self {
        Self { table: VecDeque::new(), size: 0, size_max: TABLE_SIZE }
    }
}

impl Decoder {
    /// Decodes a block whose fields total at most `max` bytes. Returns `None` if it is invalid or
    /// too large; the decoder is unusable after that.
    pub fn decode(&mut self, block: &[u8], max: usize) -> Option<Vec<Field>> {
        let mut at = block;
        let mut fields = Vec::new();
        let mut length = 0;
        while let Some(&first) = at.first() {
            let field = match first {
                0x80.. => self.field(integer(&mut at, 7)?)?,
                0x40..0x80 => {
                    let field = self.literal(&mut at, 6, max)?;
                    self.insert(field.clone());
                    field
                }
                0x20..0x40 => {
                    // A table size update must precede all fields.
                    let size = integer(&mut at, 5)?;
                    if size > TABLE_SIZE || !fields.is_empty() {
                        return None;
                    }
                    self.size_max = size;
                    self.evict(0);
                    continue;
                }
                _ => self.literal(&mut at, 4, max)?,
            };
            length += field.0.len() + field.1.len() + FIELD_OVERHEAD;
            if length > max {
                return None;
            }
            fields.push(field);
        }
        Some(fields)
    }

    fn literal(&self, at: &mut &[u8], bits: u32, max: usize) -> Option<Field> {
        let name = match integer(at, bits)? {
            0 => text(at, max)?,
            index => self.field(index)?.0,
        };
        Some((name, text(at, max)?))
    }

    /// Returns a field of the static or dynamic table by its one-based index.
    fn field(&self, index: usize) -> Option<Field> {
        let index = index.checked_sub(1)?;
        match STATIC.get(index) {
            Some((name, value)) => Some((name.as_bytes().to_vec(), value.as_bytes().to_vec())),
            None => self.table.get(index - STATIC.len()).cloned(),
        }
    }

    fn insert(&mut self, field: Field) {
        let size = field.0.len() + field.1.len() + FIELD_OVERHEAD;
        self.evict(size);
        if size <= self.size_max {
            self.size += size;
            self.table.push_front(field);
        }
    }

    /// Evicts entries until `room` bytes are free or the table is empty.
    fn evict(&mut self, room: usize) {
        while self.size + room > self.size_max
            && let Some((name, value)) = self.table.pop_back()
        {
            self.size -= name.len() + value.len() + FIELD_OVERHEAD;
        }
    }
}

/// Decodes an integer with a prefix of `bits` bits.
fn integer(at: &mut &[u8], bits: u32) -> Option<usize> {
    let mut next = || {
        let (&first, rest) = at.split_first()?;
        *at = rest;
        Some(first)
    };
    let max = (1_usize << bits) - 1;
    let mut value = usize::from(next()?) & max;
    if value < max {
        return Some(value);
    }
    // Three more bytes are far beyond every limit.
    for shift in [0, 7, 14] {
        let byte = next()?;
        value += usize::from(byte & 127) << shift;
        if byte < 128 {
            return Some(value);
        }
    }
    None
}

fn text(at: &mut &[u8], max: usize) -> Option<Vec<u8>> {
    let is_huffman = *at.first()? & 0x80 != 0;
    let length = integer(at, 7)?;
    let (text, rest) = at.split_at_checked(length)?;
    *at = rest;
    if is_huffman { huffman::decode(text, max) } else { (length <= max).then(|| text.to_vec()) }
}

/// The static table (appendix A).
const STATIC: [(&str, &str); 61] = [
    (":authority", ""),
    (":method", "GET"),
    (":method", "POST"),
    (":path", "/"),
    (":path", "/index.html"),
    (":scheme", "http"),
    (":scheme", "https"),
    (":status", "200"),
    (":status", "204"),
    (":status", "206"),
    (":status", "304"),
    (":status", "400"),
    (":status", "404"),
    (":status", "500"),
    ("accept-charset", ""),
    ("accept-encoding", "gzip, deflate"),
    ("accept-language", ""),
    ("accept-ranges", ""),
    ("accept", ""),
    ("access-control-allow-origin", ""),
    ("age", ""),
    ("allow", ""),
    ("authorization", ""),
    ("cache-control", ""),
    ("content-disposition", ""),
    ("content-encoding", ""),
    ("content-language", ""),
    ("content-length", ""),
    ("content-location", ""),
    ("content-range", ""),
    ("content-type", ""),
    ("cookie", ""),
    ("date", ""),
    ("etag", ""),
    ("expect", ""),
    ("expires", ""),
    ("from", ""),
    ("host", ""),
    ("if-match", ""),
    ("if-modified-since", ""),
    ("if-none-match", ""),
    ("if-range", ""),
    ("if-unmodified-since", ""),
    ("last-modified", ""),
    ("link", ""),
    ("location", ""),
    ("max-forwards", ""),
    ("proxy-authenticate", ""),
    ("proxy-authorization", ""),
    ("range", ""),
    ("referer", ""),
    ("refresh", ""),
    ("retry-after", ""),
    ("server", ""),
    ("set-cookie", ""),
    ("strict-transport-security", ""),
    ("transfer-encoding", ""),
    ("user-agent", ""),
    ("vary", ""),
    ("via", ""),
    ("www-authenticate", ""),
];

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn hex(text: &str) -> Vec<u8> {
        let digits: Vec<u8> = text.bytes().filter(u8::is_ascii_hexdigit).collect();
        let pair = |pair: &[u8]| {
            u8::from_str_radix(core::str::from_utf8(pair).expect("digits"), 16).expect("digits")
        };
        digits.chunks(2).map(pair).collect()
    }

    fn shown(fields: &[Field]) -> alloc::string::String {
        let line = |(name, value): &Field| {
            alloc::format!(
                "{}: {}\n",
                alloc::string::String::from_utf8_lossy(name),
                alloc::string::String::from_utf8_lossy(value)
            )
        };
        fields.iter().map(line).collect()
    }

    #[test]
    fn the_examples_of_the_standard_are_read() {
        // Appendix C.4: three requests of one connection, with Huffman codes and a table.
        let mut decoder = Decoder::default();
        let mut read = |text: &str| shown(&decoder.decode(&hex(text), 4096).expect("a block"));
        let first = ":method: GET\n:scheme: http\n:path: /\n:authority: www.example.com\n";
        assert_eq!(read("8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff"), first);
        let second = alloc::format!("{first}cache-control: no-cache\n");
        assert_eq!(read("8286 84be 5886 a8eb 1064 9cbf"), second);
        assert_eq!(
            read("8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf"),
            ":method: GET\n:scheme: https\n:path: /index.html\n:authority: www.example.com\n\
             custom-key: custom-value\n"
        );
    }

    #[test]
    fn oversized_and_malformed_blocks_are_rejected() {
        let refuses = |text: &str| Decoder::default().decode(&hex(text), 200).is_none();
        assert!(refuses("80"), "no field 0");
        assert!(refuses("be"), "an empty table");
        assert!(refuses("00"), "no name");
        assert!(refuses("0003 61"), "a name cut off");
        assert!(refuses("7fff ffff ffff 00"), "an unterminated integer");
        assert!(refuses("3fe2 1f"), "a table larger than ours");
        assert!(refuses("8282 8282 8282 82"), "too long a block");
        assert!(refuses("8220"), "a change of size after a line");
        assert!(!refuses("2082"), "a change of size before one");
    }

    proptest! {
        #[test]
        fn header_blocks_round_trip(
            lines in proptest::collection::vec(("[a-z-]{1,200}", "[ -~]{0,300}"), 0..8),
        ) {
            let mut block = Vec::new();
            lines.iter().for_each(|(name, value)| encode(&mut block, name, value));
            let fields = Decoder::default().decode(&block, 1 << 16).expect("a block");
            let text = |bytes: &[u8]| alloc::string::String::from_utf8_lossy(bytes).into_owned();
            let read: Vec<_> = fields.iter().map(|(n, v)| (text(n), text(v))).collect();
            prop_assert_eq!(read, lines);
        }

        #[test]
        fn nothing_makes_it_panic(blocks in proptest::collection::vec(any::<Vec<u8>>(), 0..4)) {
            let mut decoder = Decoder::default();
            for block in blocks {
                let _ = decoder.decode(&block, 1000);
            }
        }
    }
}
