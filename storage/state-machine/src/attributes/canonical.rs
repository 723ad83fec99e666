//! Rewrites JSON text in canonical form, in one pass and without a tree.
//!
//! The result is stored, so it must always equal `serde_json`'s output for a `Value` with sorted keys: no white space,
//! keys ordered by their unescaped bytes, and only the last value of a repeated key. Strings with escapes and numbers
//! other than short integers are converted by `serde_json` itself.

use std::cmp::Ordering;

use serde_json::{Number, Value};

/// The maximum nesting of arrays and objects, the same as in `serde_json`.
const DEPTH_MAX: usize = 127;
/// Integers with up to this many digits fit in 64 bits and are already canonical.
const PLAIN_DIGITS_MAX: usize = 18;
/// If an object begins with this key, `serde_json` replaces the object with the JSON in that key's string value.
/// Released builds stored that result, so this module must do the same.
const EMBEDDING_KEY: &str = r#""$serde_json::private::RawValue""#;
/// The maximum nesting of `EMBEDDING_KEY` objects in a request. Each level costs a copy of the text and more stack.
/// There is no limit when a log entry is applied, because this build must accept everything that released builds have
/// put into the log.
const EMBEDDINGS_MAX: usize = 2;
/// The maximum length of an invalid text for which `serde_json` supplies the error message. The length is limited
/// because `serde_json` builds a tree of the text to produce the message.
const EXPLAINED_BYTES_MAX: usize = 1 << 10;

/// Returns the canonical form, or `None` if that is longer than `bytes_max` bytes. A value over the limit is dropped at
/// once. The rest of the text is still read, because a repeated key may replace that value.
pub(super) fn canonicalize(text: &str, bytes_max: usize) -> Result<Option<String>, String> {
    rewrite(text, bytes_max, Some(usize::MAX)).map_err(|Malformed(at)| explain(text, at))
}

/// Like `canonicalize`, but for a request. Rejects a result that still contains [`EMBEDDING_KEY`], because a later patch could
/// move that key to the front.
pub(super) fn canonicalize_request(text: &str, bytes_max: usize) -> Result<Option<String>, String> {
    let canonical = rewrite(text, bytes_max, Some(EMBEDDINGS_MAX)).map_err(|Malformed(at)| explain(text, at))?;
    match canonical
        .as_ref()
        .is_some_and(|text| text.contains(&format!("{EMBEDDING_KEY}:")))
    {
        true => Err(format!("the key {EMBEDDING_KEY} is reserved")),
        false => Ok(canonical),
    }
}

/// Like `canonicalize`, but without a size limit, and with [`EMBEDDING_KEY`] as an ordinary key.
pub(super) fn canonicalize_literal(text: &str) -> Result<Option<String>, String> {
    rewrite(text, usize::MAX, None).map_err(|Malformed(at)| explain(text, at))
}

fn explain(text: &str, at: usize) -> String {
    let error = (text.len() <= EXPLAINED_BYTES_MAX).then(|| serde_json::from_str::<Value>(text).err());
    match error.flatten() {
        Some(error) => format!("not JSON: {error}"),
        None => format!("the JSON is nested too deeply, or malformed after its first {at} bytes"),
    }
}

fn rewrite(text: &str, bytes_max: usize, embeddings_left: Option<usize>) -> Result<Option<String>, Malformed> {
    // Reject a text whose output might not fit 32-bit offsets. In canonical form, a number may become five times as
    // long.
    if text.len() > u32::MAX as usize / 5 {
        return Ok(None);
    }
    let mut rewriter = Rewriter {
        text: text.as_bytes(),
        at: 0,
        out: Vec::with_capacity(text.len().min(bytes_max)),
        members: Vec::new(),
        sorted: Vec::new(),
        bytes_max,
        embeddings_left,
    };
    let fits = rewriter.value(0)?;
    if rewriter.peek().is_some() {
        return Err(Malformed(rewriter.at));
    }
    Ok(fits.then(|| String::from_utf8(rewriter.out).expect("the text is only split at ASCII bytes")))
}

/// The offset at which the text stops being JSON.
struct Malformed(usize);

struct Rewriter<'a> {
    text: &'a [u8],
    at: usize,
    out: Vec<u8>,
    /// The members of all unfinished objects, those of the innermost object last.
    members: Vec<Member>,
    /// A buffer that is reused for sorting each object. Allocating one per level would cost more than the copy.
    sorted: Vec<u8>,
    bytes_max: usize,
    embeddings_left: Option<usize>,
}

/// The byte range of one `"key":value` in the output.
#[derive(Clone, Copy)]
struct Member {
    start: u32,
    end: u32,
    /// Whether the value is within the size limit. If not, only the key was written.
    fits: bool,
}

impl Rewriter<'_> {
    /// Appends the next value. If it exceeds the size limit, appends nothing and returns false.
    fn value(&mut self, depth: usize) -> Result<bool, Malformed> {
        let start = self.out.len();
        let is_whole = match self.peek() {
            Some(b'[') if depth < DEPTH_MAX => self.array(depth + 1)?,
            Some(b'{') if depth < DEPTH_MAX => self.object(depth + 1)?,
            Some(b'"') => self.string().map(|()| true)?,
            _ => self.number_or_word().map(|()| true)?,
        };
        let fits = is_whole && self.out.len() - start <= self.bytes_max;
        if !fits {
            self.out.truncate(start);
        }
        Ok(fits)
    }

    fn array(&mut self, depth: usize) -> Result<bool, Malformed> {
        let (start, mut fits) = (self.out.len(), true);
        self.expect(b'[')?;
        if self.copy(b']') {
            return Ok(true);
        }
        loop {
            fits &= self.value(depth)? && self.out.len() - start <= self.bytes_max;
            if !fits {
                self.out.truncate(start);
            }
            if !self.copy(b',') {
                return self.expect(b']').map(|()| fits);
            }
        }
    }

    fn object(&mut self, depth: usize) -> Result<bool, Malformed> {
        let (start, first) = (self.out.len(), self.members.len());
        self.expect(b'{')?;
        if self.copy(b'}') {
            return Ok(true);
        }
        let (mut is_sorted, mut all_fit) = (true, true);
        loop {
            let key = self.out.len();
            self.string()?;
            if self.members.len() > first {
                let before = self.members[self.members.len() - 1].start;
                is_sorted = is_sorted && compare_keys(&self.out, before, key as u32).is_lt();
            } else if let Some(left) = self.embeddings_left
                && self.out[key..] == *EMBEDDING_KEY.as_bytes()
            {
                return self.embedded(start, left);
            }
            self.expect(b':')?;
            let fits = self.value(depth)?;
            all_fit &= fits;
            let (start, end) = (key as u32, self.out.len() as u32);
            self.members.push(Member { start, end, fits });
            if !self.copy(b',') {
                break;
            }
        }
        self.expect(b'}')?;
        let fits = if is_sorted { all_fit } else { self.sort(start, first) };
        self.members.truncate(first);
        Ok(fits)
    }

    /// Sorts the object that begins at output offset `start` and whose members begin at index `first`. Returns false if
    /// it exceeds the size limit.
    fn sort(&mut self, start: usize, first: usize) -> bool {
        let (out, members) = (&self.out, &mut self.members[first..]);
        members.sort_unstable_by(|a, b| compare_keys(out, a.start, b.start).then(a.start.cmp(&b.start)));
        let sorted = &mut self.sorted;
        sorted.clear();
        for repeated in members.chunk_by(|a, b| compare_keys(out, a.start, b.start).is_eq()) {
            let last = repeated[repeated.len() - 1];
            if !last.fits || sorted.len() > self.bytes_max {
                return false;
            }
            sorted.push(if sorted.is_empty() { b'{' } else { b',' });
            sorted.extend_from_slice(&out[last.start as usize..last.end as usize]);
        }
        sorted.push(b'}');
        self.out.truncate(start);
        self.out.extend_from_slice(sorted);
        true
    }

    /// Reads the rest of an object that begins with [`EMBEDDING_KEY`], and appends the embedded JSON instead.
    fn embedded(&mut self, start: usize, left: usize) -> Result<bool, Malformed> {
        let at = self.at;
        self.expect(b':')?;
        self.out.truncate(start);
        self.string()?;
        let inner: String = serde_json::from_slice(&self.out[start..]).map_err(|_| Malformed(at))?;
        self.expect(b'}')?;
        self.out.truncate(start);
        let left = left.checked_sub(1).ok_or(Malformed(at))?;
        let inner = rewrite(&inner, self.bytes_max, Some(left)).map_err(|_| Malformed(at))?;
        self.out
            .extend_from_slice(inner.as_deref().unwrap_or_default().as_bytes());
        Ok(inner.is_some())
    }

    fn string(&mut self) -> Result<(), Malformed> {
        if self.peek() != Some(b'"') {
            return Err(Malformed(self.at));
        }
        let (text, start) = (self.text, self.at);
        let (mut at, mut is_plain) = (start + 1, true);
        while at < text.len() && text[at] != b'"' {
            match text[at] {
                b'\\' => (at, is_plain) = (at + 2, false),
                0..b' ' => return Err(Malformed(at)),
                _ => at += 1,
            }
        }
        self.at = at + 1;
        let token = text.get(start..self.at).ok_or(Malformed(start))?;
        if is_plain {
            self.out.extend_from_slice(token);
            return Ok(());
        }
        let string: String = serde_json::from_slice(token).map_err(|_| Malformed(start))?;
        serde_json::to_writer(&mut self.out, &string).map_err(|_| Malformed(start))
    }

    fn number_or_word(&mut self) -> Result<(), Malformed> {
        let (text, start) = (self.text, self.at);
        let mut is_digits = true;
        while self.at < text.len() {
            match text[self.at] {
                b'0'..=b'9' => {}
                b'a'..=b'z' | b'E' | b'+' | b'-' | b'.' => is_digits = false,
                _ => break,
            }
            self.at += 1;
        }
        let token = &text[start..self.at];
        let is_plain = match token {
            b"0" | b"true" | b"false" | b"null" => true,
            [b'1'..=b'9', ..] => is_digits && token.len() <= PLAIN_DIGITS_MAX,
            _ => false,
        };
        if is_plain {
            self.out.extend_from_slice(token);
            return Ok(());
        }
        let number: Number = serde_json::from_slice(token).map_err(|_| Malformed(start))?;
        serde_json::to_writer(&mut self.out, &number).map_err(|_| Malformed(start))
    }

    /// Skips white space and returns the next byte without consuming it.
    fn peek(&mut self) -> Option<u8> {
        while self.at < self.text.len() {
            match self.text[self.at] {
                b' ' | b'\n' | b'\t' | b'\r' => self.at += 1,
                byte => return Some(byte),
            }
        }
        None
    }

    /// Copies `byte` to the output if it is next in the input. Returns whether it was.
    fn copy(&mut self, byte: u8) -> bool {
        let is_next = matches!(self.peek(), Some(next) if next == byte);
        if is_next {
            self.out.push(byte);
            self.at += 1;
        }
        is_next
    }

    fn expect(&mut self, byte: u8) -> Result<(), Malformed> {
        if self.copy(byte) {
            Ok(())
        } else {
            Err(Malformed(self.at))
        }
    }
}

/// Compares the two canonical strings that begin at these offsets, by their unescaped bytes.
fn compare_keys(out: &[u8], a: u32, b: u32) -> Ordering {
    let (mut a, mut b) = (a as usize + 1, b as usize + 1);
    loop {
        match (unescaped(out, &mut a), unescaped(out, &mut b)) {
            (Some(a), Some(b)) if a == b => {}
            (a, b) => return a.cmp(&b),
        }
    }
}

/// Consumes the next unescaped byte of a canonical string. Returns `None` at the closing quote.
fn unescaped(out: &[u8], at: &mut usize) -> Option<u8> {
    let digit = |byte: u8| if byte <= b'9' { byte - b'0' } else { byte - b'a' + 10 };
    let (byte, length) = match out[*at] {
        b'"' => return None,
        b'\\' => match out[*at + 1] {
            b'b' => (0x08, 2),
            b't' => (b'\t', 2),
            b'n' => (b'\n', 2),
            b'f' => (0x0c, 2),
            b'r' => (b'\r', 2),
            // Canonical strings use `\u` only for control characters.
            b'u' => (digit(out[*at + 4]) << 4 | digit(out[*at + 5]), 6),
            byte => (byte, 2),
        },
        byte => (byte, 1),
    };
    *at += length;
    Some(byte)
}
