//! Encoding and decoding with bincode. Every stored value and every frame starts with a kind and a version. Decoding is
//! bounded and never panics on damaged bytes.
//!
//! Rows, commands and outcomes can gain fields. A new field is a [`Since`], which names the cluster version that
//! introduced it. The version byte of such a value is its *form*: the newest cluster version that any of its fields
//! needs. A value that uses no new field therefore keeps its old encoding, and older forms decode with the new fields
//! empty.
//!
//! A *wide* kind has a number of two bytes. Its values start with the kind 14, the version, and then that number.

use std::cell::{Cell, RefCell};
use std::fmt;

use bincode::de::{BorrowDecoder, Decoder};
use bincode::enc::Encoder;
use bincode::enc::write::Writer;
use bincode::error::{DecodeError as BincodeError, EncodeError};
use bincode::{BorrowDecode, Decode, Encode};

use crate::engine::version::{VERSION_MAX, WIDE_ROW_NUMBERS};

/// The type of a stored value or a frame. Tags are never reused.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Kind {
    pub tag: u8,
    /// The number of a wide kind.
    number: Option<u16>,
    name: &'static str,
}

impl Kind {
    pub const ENVELOPE: Self = Self::new(1, "Envelope");
    pub const PACKED_ENTRY: Self = Self::new(2, "PackedEntry");
    pub const OUTCOME: Self = Self::new(3, "Outcome");
    /// An [`Self::ENVELOPE`] whose command may be delayed briefly, so that it can share a log entry with other
    /// commands.
    pub const PATIENT_ENVELOPE: Self = Self::new(4, "PatientEnvelope");
    /// A log entry that holds the decision to skip an earlier command.
    #[doc(hidden)]
    pub const SKIP: Self = Self::new(5, "Skip");
    // Tags 8..=63 and 128.. are for the rows of the state machine, which `keys` lists, and for wide kinds. Tags 64..=95
    // are for storage (log records, vote, applied), and 96..=127 for frames between peers.
    pub const LOG_RECORD: Self = Self::new(64, "LogRecord");
    pub const VOTE: Self = Self::new(65, "Vote");
    pub const LOG_ID: Self = Self::new(66, "LogId");
    pub const APPLIED: Self = Self::new(67, "Applied");
    pub const MARK: Self = Self::new(68, "Mark");
    pub const MEMBERSHIP: Self = Self::new(69, "Membership");
    pub const LOG_SEGMENT: Self = Self::new(70, "LogSegment");
    pub const PEER_HELLO: Self = Self::new(96, "PeerHello");
    pub const PEER_FRAME: Self = Self::new(97, "PeerFrame");

    /// The tag that all wide kinds share.
    const WIDE_TAG: u8 = 14;

    pub const fn new(tag: u8, name: &'static str) -> Self {
        let number = None;
        Self { tag, number, name }
    }

    #[doc(hidden)]
    pub const fn wide(number: u16, name: &'static str) -> Self {
        let (tag, number) = (Self::WIDE_TAG, Some(number));
        Self { tag, number, name }
    }

    /// Returns the oldest form that a value of this kind can have. So apply cannot store a wide kind at a cluster
    /// version whose builds do not know it.
    const fn oldest_form(self) -> u8 {
        match self.number {
            Some(_) => WIDE_ROW_NUMBERS as u8,
            None => FORM_FIRST,
        }
    }
}

impl fmt::Debug for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// The bytes are not a value of that kind and version.
#[derive(Debug, thiserror::Error)]
#[error("failed to decode {kind:?}: {reason}")]
pub struct DecodeError {
    pub kind: Kind,
    pub reason: String,
}

/// The maximum size of a value. 64 MiB is well above a full entry (4 MiB) and a full append (16 MiB).
pub const VALUE_BYTES_MAX: usize = 64 << 20;

/// The largest encoding buffer that a thread keeps for reuse. It is larger than a typical message.
const SCRATCH_BYTES_MAX: usize = 64 << 10;

thread_local! {
    static SCRATCH: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    /// Two format versions (forms): that of the value being encoded or decoded, and the oldest one that can hold the
    /// value's non-empty fields.
    static FORM: Cell<(u8, u8)> = const { Cell::new((FORM_FIRST, FORM_FIRST)) };
}

/// The format version (form) of values in which every [`Since`] field is empty.
pub const FORM_FIRST: u8 = 1;
/// The first cluster version that introduced a new format version (form) for values.
const FORMS_FROM: u8 = 4;
/// The newest format version (form) that this build can read.
const FORM_NEWEST: u8 = VERSION_MAX as u8;

/// A field that was introduced in cluster version `V`. It stays empty (the default value) below that version.
///
/// Apply panics rather than store a form that is newer than the cluster version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Since<const V: u8, T>(pub T);

impl<const V: u8, T: Encode + Default + PartialEq> Encode for Since<V, T> {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        let (form, needed) = FORM.get();
        if form >= V {
            return self.0.encode(encoder);
        }
        if self.0 != T::default() {
            FORM.set((form, needed.max(V)));
        }
        Ok(())
    }
}

impl<const V: u8, C, T: Decode<C> + Default> Decode<C> for Since<V, T> {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, BincodeError> {
        if FORM.get().0 >= V {
            T::decode(decoder).map(Self)
        } else {
            Ok(Self::default())
        }
    }
}

impl<'de, const V: u8, C, T: BorrowDecode<'de, C> + Default> BorrowDecode<'de, C> for Since<V, T> {
    fn borrow_decode<D: BorrowDecoder<'de, Context = C>>(decoder: &mut D) -> Result<Self, BincodeError> {
        if FORM.get().0 >= V {
            T::borrow_decode(decoder).map(Self)
        } else {
            Ok(Self::default())
        }
    }
}

fn config() -> impl bincode::config::Config {
    bincode::config::standard().with_limit::<VALUE_BYTES_MAX>()
}

/// Encodes `kind`, `version`, and then the value.
pub fn encode<T: Encode>(kind: Kind, version: u8, value: &T) -> Vec<u8> {
    with_scratch(|scratch| append(scratch, kind, version, value))
}

/// Returns what `write` writes. It reuses a buffer, because a new one would be reallocated several times as it grows.
fn with_scratch(write: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    SCRATCH.with_borrow_mut(|scratch| {
        scratch.clear();
        write(scratch);
        if scratch.capacity() > SCRATCH_BYTES_MAX {
            return std::mem::take(scratch);
        }
        scratch.as_slice().to_vec()
    })
}

/// Encodes `kind`, the oldest format version (form) that can hold the value, and then the value.
pub fn encode_formed<T: Encode>(kind: Kind, value: &T) -> Vec<u8> {
    encode_formed_for(u32::MAX, kind, value)
}

/// Like `encode_formed`, but leaves out the fields that are newer than cluster version `version`.
pub fn encode_formed_for<T: Encode>(version: u32, kind: Kind, value: &T) -> Vec<u8> {
    let newest = u8::try_from(version).unwrap_or(u8::MAX);
    with_scratch(|scratch| {
        append(scratch, kind, kind.oldest_form(), value);
        // A field that was left out can contain newer fields, which only the next pass finds.
        loop {
            let (form, needed) = FORM.get();
            let next = needed.min(newest);
            if next < FORMS_FROM || next <= form {
                break;
            }
            scratch.clear();
            append(scratch, kind, next, value);
        }
    })
}

/// Returns the format version (form) of an encoded value.
pub fn form(bytes: &[u8]) -> Option<u8> {
    bytes.get(1).copied()
}

/// Like [`encode`], but for a large value. Allocates `bytes` bytes in advance, so that the buffer need not grow.
pub fn encode_with_capacity<T: Encode>(bytes: usize, kind: Kind, version: u8, value: &T) -> Vec<u8> {
    let mut buffer = Vec::with_capacity(bytes);
    append(&mut buffer, kind, version, value);
    buffer
}

fn append<T: Encode>(buffer: &mut Vec<u8>, kind: Kind, version: u8, value: &T) {
    buffer.extend_from_slice(&[kind.tag, version]);
    if let Some(number) = kind.number {
        buffer.extend_from_slice(&number.to_be_bytes());
    }
    FORM.set((version, FORM_FIRST));
    bincode::encode_into_writer(value, VecWriter(buffer), config()).expect("encoding into memory cannot fail");
}

struct VecWriter<'a>(&'a mut Vec<u8>);

impl Writer for VecWriter<'_> {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> Result<(), EncodeError> {
        self.0.extend_from_slice(bytes);
        Ok(())
    }
}

/// Decodes a value of this kind in any format version (form) that this build knows.
pub fn decode_formed<T: Decode<()>>(kind: Kind, bytes: &[u8]) -> Result<T, DecodeError> {
    decode(kind, known_form(bytes), bytes)
}

/// Like [`decode_formed`], but the value borrows its strings from `bytes`.
pub fn borrow_decode_formed<'a, T: BorrowDecode<'a, ()>>(kind: Kind, bytes: &'a [u8]) -> Result<T, DecodeError> {
    borrow_decode(kind, known_form(bytes), bytes)
}

/// Returns the format version (form) of the bytes, clamped to the range that this build knows. Decoding bytes of an
/// unknown form then fails with a version mismatch.
pub(crate) fn known_form(bytes: &[u8]) -> u8 {
    form(bytes).unwrap_or(FORM_FIRST).clamp(FORM_FIRST, FORM_NEWEST)
}

/// Decodes a value of exactly this kind and version; trailing bytes are an error.
pub fn decode<T: Decode<()>>(kind: Kind, version: u8, bytes: &[u8]) -> Result<T, DecodeError> {
    reject_trailing(kind, decode_prefix(kind, version, bytes)?)
}

/// Like `decode`, but the value borrows from `bytes`.
pub fn borrow_decode<'a, T: BorrowDecode<'a, ()>>(kind: Kind, version: u8, bytes: &'a [u8]) -> Result<T, DecodeError> {
    let rest = body(kind, version, bytes)?;
    let (value, used) = bincode::borrow_decode_from_slice(rest, config()).map_err(|error| DecodeError {
        kind,
        reason: error.to_string(),
    })?;
    reject_trailing(kind, (value, rest.len() - used))
}

fn reject_trailing<T>(kind: Kind, (value, rest): (T, usize)) -> Result<T, DecodeError> {
    if rest != 0 {
        return Err(DecodeError {
            kind,
            reason: format!("{rest} unexpected bytes after the value"),
        });
    }
    Ok(value)
}

/// Decodes only the first fields of a value, and returns the number of remaining bytes. This is for searches that scan
/// many rows and need little of each.
pub fn decode_prefix<T: Decode<()>>(kind: Kind, version: u8, bytes: &[u8]) -> Result<(T, usize), DecodeError> {
    let rest = body(kind, version, bytes)?;
    let (value, used) = bincode::decode_from_slice(rest, config()).map_err(|error| DecodeError {
        kind,
        reason: error.to_string(),
    })?;
    Ok((value, rest.len() - used))
}

/// Checks the kind and version, and returns the bytes after them.
fn body(kind: Kind, version: u8, bytes: &[u8]) -> Result<&[u8], DecodeError> {
    let fail = |reason: String| DecodeError { kind, reason };
    match bytes {
        [k, v, rest @ ..] if *k == kind.tag && *v == version => {
            FORM.set((version, FORM_FIRST));
            let Some(number) = kind.number else { return Ok(rest) };
            rest.strip_prefix(&number.to_be_bytes())
                .ok_or_else(|| fail(format!("found a wide kind other than {number}")))
        }
        [k, v, ..] => Err(fail(format!("found kind {k} version {v}, expected version {version}"))),
        _ => Err(fail("too short".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The value as a build of cluster version 3 defines it.
    #[derive(Debug, PartialEq, Encode, Decode)]
    struct Old {
        parts: Vec<OldPart>,
        last: u8,
    }

    #[derive(Debug, PartialEq, Encode, Decode)]
    struct OldPart {
        name: String,
    }

    #[derive(Debug, PartialEq, Encode, Decode)]
    struct New {
        parts: Vec<Part>,
        last: u8,
    }

    /// A nested value can gain a field too.
    #[derive(Debug, PartialEq, Encode, Decode)]
    struct Part {
        name: String,
        place: Since<4, Option<u64>>,
    }

    #[derive(Debug, PartialEq, BorrowDecode)]
    struct Borrowed<'a> {
        name: &'a str,
        place: Since<4, Option<u64>>,
    }

    fn new(place: Option<u64>) -> New {
        let part = |place| Part {
            name: "n".to_owned(),
            place: Since(place),
        };
        New {
            parts: vec![part(None), part(place)],
            last: 9,
        }
    }

    #[test]
    fn value_without_new_fields_keeps_its_encoding() {
        let name = || OldPart { name: "n".to_owned() };
        let old = Old {
            parts: vec![name(), name()],
            last: 9,
        };
        let bytes = encode(Kind::ENVELOPE, FORM_FIRST, &old);
        assert_eq!(encode_formed(Kind::ENVELOPE, &new(None)), bytes);
        assert_eq!(decode_formed::<New>(Kind::ENVELOPE, &bytes).unwrap(), new(None));
    }

    #[test]
    fn a_new_field_makes_a_new_form() {
        let bytes = encode_formed(Kind::ENVELOPE, &new(Some(7)));
        assert_eq!(form(&bytes), Some(4));
        assert_eq!(decode_formed::<New>(Kind::ENVELOPE, &bytes).unwrap(), new(Some(7)));
        assert!(
            decode::<Old>(Kind::ENVELOPE, FORM_FIRST, &bytes).is_err(),
            "an old build refuses it"
        );
        // The format version (form) of one value must not carry over to the next value that is encoded.
        assert_eq!(form(&encode_formed(Kind::ENVELOPE, &new(None))), Some(FORM_FIRST));
    }

    #[test]
    fn a_newer_field_inside_a_new_field_is_kept() {
        type Nested = Since<4, (u8, Since<5, (u8, Since<7, u8>)>)>;
        let value: Nested = Since((1, Since((2, Since(3)))));
        let bytes = encode_formed(Kind::ENVELOPE, &value);
        assert_eq!(decode_formed::<Nested>(Kind::ENVELOPE, &bytes).unwrap(), value);
        let older = encode_formed_for(6, Kind::ENVELOPE, &value);
        let without: Nested = Since((1, Since((2, Since(0)))));
        assert_eq!(decode_formed::<Nested>(Kind::ENVELOPE, &older).unwrap(), without);
    }

    #[test]
    fn encoding_for_an_older_version_omits_new_fields() {
        let encoded = |version| encode_formed_for(version, Kind::ENVELOPE, &new(Some(7)));
        assert_eq!(encoded(3), encode_formed(Kind::ENVELOPE, &new(None)));
        assert_eq!(encoded(4), encode_formed(Kind::ENVELOPE, &new(Some(7))));
        assert_eq!(encoded(5), encoded(4));
    }

    #[test]
    fn borrowed_values_have_the_same_forms() {
        for place in [None, Some(7)] {
            let part = Part {
                name: "n".to_owned(),
                place: Since(place),
            };
            let bytes = encode_formed(Kind::ENVELOPE, &part);
            let borrowed: Borrowed<'_> = borrow_decode_formed(Kind::ENVELOPE, &bytes).unwrap();
            assert_eq!((borrowed.name, borrowed.place), ("n", Since(place)));
        }
    }

    #[test]
    fn a_wide_kind_is_told_from_every_other() {
        let kind = Kind::wide(300, "Example");
        let bytes = encode_formed(kind, &new(Some(7)));
        assert_eq!(bytes[..4], [14, 7, 1, 0x2c]);
        assert_eq!(decode_formed::<New>(kind, &bytes).unwrap(), new(Some(7)));
        for other in [Kind::wide(44, "Other"), Kind::wide(301, "Other"), Kind::ENVELOPE] {
            assert!(decode_formed::<New>(other, &bytes).is_err());
        }
        for length in 0..bytes.len() {
            assert!(decode_formed::<New>(kind, &bytes[..length]).is_err());
        }
    }

    #[test]
    fn a_form_of_a_later_build_is_refused() {
        let mut bytes = encode_formed(Kind::ENVELOPE, &new(None));
        for form in [0, FORM_NEWEST + 1, u8::MAX] {
            bytes[1] = form;
            let error = decode_formed::<New>(Kind::ENVELOPE, &bytes).unwrap_err().to_string();
            assert!(error.contains(&format!("version {form}")), "{error}");
        }
    }
}
