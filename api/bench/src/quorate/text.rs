//! Generates message texts. Each starts with a number, so that it can be identified when it is read back.

use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};

use super::scatter;

/// The number of hexadecimal digits at the start of a text. A shorter text has only the last digits.
const DIGITS: usize = 16;

/// The messages of one request, given as the numbers from which their texts are generated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Content {
    Message(u64),
    Batch { first: u64, count: u64 },
}

/// The size of the generated prose from which texts are cut. It is large enough that texts which the store compresses
/// together rarely overlap, which would make them compress too well.
const PROSE_BYTES: usize = 1 << 20;

/// The number of invented words. As in a natural language, a few are frequent and most are rare.
const WORDS: usize = 4000;

/// A generator of fixed-size texts and of request bodies that contain them.
#[derive(Debug, Clone)]
pub struct Texts {
    /// [`PROSE_BYTES`] of prose, plus enough for a text that starts at the last offset.
    prose: Arc<str>,
    /// The length of the text after the digits.
    rest_bytes: usize,
    digits: usize,
}

impl Texts {
    /// Creates a generator of texts that are `bytes` long. With 0, all texts are empty.
    pub fn new(bytes: usize) -> Self {
        let digits = bytes.min(DIGITS);
        let rest_bytes = bytes - digits;
        Self {
            prose: prose(PROSE_BYTES + rest_bytes).into(),
            rest_bytes,
            digits,
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.digits + self.rest_bytes
    }

    /// Returns the text for this number.
    pub fn text(&self, number: u64) -> String {
        let digits = format!("{number:016x}");
        format!("{}{}", &digits[DIGITS - self.digits..], self.rest(number))
    }

    /// Returns whether `text` is the text for this number.
    pub fn is(&self, text: &str, number: u64) -> bool {
        let digits = format!("{number:016x}");
        text.strip_prefix(&digits[DIGITS - self.digits..]) == Some(self.rest(number))
    }

    /// Returns the part after the digits, cut from an offset that depends on the number.
    fn rest(&self, number: u64) -> &str {
        let offset = scatter(number) as usize % PROSE_BYTES;
        &self.prose[offset..offset + self.rest_bytes]
    }

    /// Returns the number at the start of `text`, or `None` if it does not have all the digits.
    pub(crate) fn number(&self, text: &str) -> Option<u64> {
        if self.digits < DIGITS {
            return None;
        }
        u64::from_str_radix(text.get(..DIGITS)?, 16).ok()
    }

    /// Appends the JSON field for this content: `"text":"…"` or `"messages":[{"text":"…"},…]`.
    pub(crate) fn put(&self, body: &mut BytesMut, content: Content) {
        match content {
            Content::Message(number) => self.put_text(body, number),
            Content::Batch { first, count } => {
                body.put_slice(b"\"messages\":[");
                for number in first..first + count {
                    body.put_slice(if number > first { b",{" } else { b"{" });
                    self.put_text(body, number);
                    body.put_u8(b'}');
                }
                body.put_u8(b']');
            }
        }
    }

    /// Returns an upper bound on the bytes that [`Texts::put`] appends, plus a pair of braces.
    pub(crate) fn capacity_for(&self, content: Content) -> usize {
        let each = self.bytes() + 16;
        match content {
            Content::Message(_) => each,
            Content::Batch { count, .. } => each * count as usize + 32,
        }
    }

    /// Returns the complete JSON body of a request.
    pub(crate) fn body(&self, content: Content) -> Bytes {
        let mut body = BytesMut::with_capacity(self.capacity_for(content));
        body.put_u8(b'{');
        self.put(&mut body, content);
        body.put_u8(b'}');
        body.freeze()
    }

    fn put_text(&self, body: &mut BytesMut, number: u64) {
        const HEX: &[u8; 16] = b"0123456789abcdef";
        body.put_slice(b"\"text\":\"");
        for position in (0..self.digits).rev() {
            body.put_u8(HEX[(number >> (4 * position) & 15) as usize]);
        }
        // Neither the digits nor the words need JSON escaping.
        body.put_slice(self.rest(number).as_bytes());
        body.put_u8(b'"');
    }
}

/// Generates deterministic prose from invented words, so that it compresses about as well and as fast as real text. A
/// single repeated text would shrink to a twentieth on disk and hide the cost of storing it.
fn prose(bytes: usize) -> String {
    const CONSONANTS: &[u8] = b"tnshrdlcmwfgypbvkj";
    const VOWELS: &[u8] = b"eaoiu";
    let mut calls = 0;
    let mut below = |bound: usize| {
        calls += 1;
        scatter(calls) as usize % bound
    };
    let mut word = || {
        let syllables = (0..1 + below(3)).map(|_| [CONSONANTS[below(CONSONANTS.len())], VOWELS[below(VOWELS.len())]]);
        syllables.flatten().map(char::from).collect::<String>()
    };
    let words: Vec<String> = (0..WORDS).map(|_| word()).collect();
    let mut prose = String::with_capacity(bytes + 8);
    while prose.len() < bytes {
        // The frequency of the word with rank n is proportional to 1/n (Zipf's law).
        let rank = (WORDS as f64).powf(below(1 << 20) as f64 / f64::from(1 << 20));
        prose.push_str(&words[rank as usize - 1]);
        prose.push(' ');
    }
    prose.truncate(bytes);
    prose
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn texts_have_their_size_and_their_number() {
        for bytes in [0, 1, 8, 16, 17, 256, 65_536] {
            let texts = Texts::new(bytes);
            let text = texts.text(0xabc);
            assert_eq!((text.len(), texts.bytes()), (bytes, bytes));
            assert!(texts.is(&text, 0xabc));
            assert_eq!(texts.is(&text, 0xabd), bytes == 0, "{bytes}");
            assert!(!texts.is(&format!("{text}x"), 0xabc));
            assert_eq!(texts.number(&text), (bytes >= 16).then_some(0xabc));
            let body: Value = serde_json::from_slice(&texts.body(Content::Message(0xabc))).unwrap();
            assert_eq!(body, json!({ "text": text }));
        }
    }

    #[test]
    fn texts_of_different_numbers_differ_in_most_bytes() {
        let texts = Texts::new(256);
        let (one, other) = (texts.text(1), texts.text(2));
        let same = one.bytes().zip(other.bytes()).filter(|(one, other)| one == other);
        // The two texts share nearly all of their 16 leading digits. Their other bytes should match only by chance.
        assert!(same.count() < 60);
        assert_eq!(one, Texts::new(256).text(1));
    }

    #[test]
    fn a_batch_has_the_numbers_in_order() {
        let texts = Texts::new(20);
        let body: Value = serde_json::from_slice(&texts.body(Content::Batch { first: 7, count: 3 })).unwrap();
        let expected: Vec<Value> = (7..10).map(|number| json!({ "text": texts.text(number) })).collect();
        assert_eq!(body, json!({ "messages": expected }));
    }

    #[test]
    fn the_capacity_estimate_covers_the_body() {
        for bytes in [0, 5, 256] {
            for content in [
                Content::Message(1),
                Content::Batch { first: 0, count: 1 },
                Content::Batch { first: 3, count: 100 },
            ] {
                let texts = Texts::new(bytes);
                assert!(texts.body(content).len() <= texts.capacity_for(content), "{content:?}");
            }
        }
    }
}
