//! Changes the values of any command through its encoding, so that a new command or field needs no code here.
//!
//! The encoding does not name its types, so the fields are guessed. A change that does not decode is drawn again.

use bincode::config::standard;
use quorate_state_machine::{Command, Envelope};
use serde_json::{Value, json};

use super::rng::Random;
use crate::world::root;

/// The bytes of root's envelope before its command.
const HEADER_BYTES: usize = 9;
/// After this many attempts the command stays as it is. Some commands have no fields.
const ATTEMPTS_MAX: usize = 20;
/// The limits of integer types, and of exact numbers in JSON.
const BITS: [u32; 8] = [8, 16, 31, 32, 53, 63, 64, 64];
const TEXTS: [&str; 16] = [
    "",
    " ",
    "\0",
    "root",
    "@",
    "@:",
    "@room",
    "!:x",
    "$",
    "#é:x",
    "*",
    "/",
    "İß",
    "\u{10ffff}",
    "{}",
    "null",
];
const TEXT_BYTES: [usize; 8] = [32, 64, 128, 255, 256, 1024, 4096, 65_536];

/// Returns the command with one or more changed fields. Some new values come from `donor`.
pub(super) fn mutate(rng: &mut Random, command: Command, donor: &Command) -> Command {
    let (bytes, donor) = (root(command.clone()).encode(), root(donor.clone()).encode());
    let (header, fields) = (&bytes[..HEADER_BYTES], split(&bytes[HEADER_BYTES..]));
    let known = [fields.clone(), split(&donor[HEADER_BYTES..])].concat();
    let texts: Vec<&str> = known
        .iter()
        .filter_map(|field| Some(text_at(field)?.0))
        .chain([""])
        .collect();
    for _ in 0..ATTEMPTS_MAX {
        let mut fields = fields.clone();
        for _ in 0..*rng.pick(&[1, 1, 2, 3]) {
            change_field(rng, &mut fields, &texts);
        }
        if let Ok(Envelope {
            command: mut changed, ..
        }) = Envelope::decode(&[header, &fields.concat()].concat())
            && changed != command
            && (rng.one_in(4) || changed.check().is_ok())
        {
            return changed;
        }
    }
    command
}

fn split(mut bytes: &[u8]) -> Vec<Vec<u8>> {
    let mut fields = Vec::new();
    while !bytes.is_empty() {
        let length = match text_at(bytes) {
            // The tag of `Some` and the length of a long text look like a text of one letter.
            Some((_, length)) if length > 2 || text_at(&bytes[1..]).is_none() => length,
            _ => number_at(bytes).1,
        };
        fields.push(bytes.split_off(..length).unwrap().to_vec());
    }
    fields
}

/// Returns the number at the start of `bytes`, and the length of its encoding.
fn number_at(bytes: &[u8]) -> (u64, usize) {
    bincode::decode_from_slice(bytes, standard()).unwrap_or((0, 1))
}

fn text_at(bytes: &[u8]) -> Option<(&str, usize)> {
    let (text, length): (&str, _) = bincode::borrow_decode_from_slice(bytes, standard()).ok()?;
    (!text.is_empty() && !text.contains(char::is_control)).then_some((text, length))
}

fn encode(value: impl bincode::Encode) -> Vec<u8> {
    bincode::encode_to_vec(value, standard()).unwrap()
}

fn change_field(rng: &mut Random, fields: &mut Vec<Vec<u8>>, texts: &[&str]) {
    let at = rng.below(fields.len());
    let old = number_at(&fields[at]).0;
    let following = at + 1..fields.len().min(at + 2 + rng.below(10));
    fields[at] = match (text_at(&fields[at]), old, rng.below(4)) {
        (Some((old, _)), ..) => encode(text(rng, old, texts)),
        // Fill an empty option, patch or list.
        (_, 0, 0) => encode((1 + rng.below(2), number(rng, 0))),
        (_, 0, 1) => encode((1 + rng.below(2), text(rng, "{}", texts))),
        // Repeat or remove the first item of a list.
        (_, 1..8, 0) => [encode(old + 1), fields[following].concat()].concat(),
        (_, 1..8, 1) => {
            fields.drain(following);
            encode(old - 1)
        }
        _ => encode(number(rng, old)),
    };
}

fn number(rng: &mut Random, old: u64) -> u64 {
    match rng.below(4) {
        0 => rng.below(6) as u64,
        1 => *rng.pick(&[0, old.wrapping_sub(1), old.wrapping_add(1), old.wrapping_mul(1000)]),
        _ => (u64::MAX >> (64 - rng.pick(&BITS))).wrapping_add_signed(*rng.pick(&[-1, 0, 0, 1])),
    }
}

fn text(rng: &mut Random, old: &str, texts: &[&str]) -> String {
    if let Ok(mut value @ Value::Object(_)) = serde_json::from_str(old)
        && !rng.one_in(5)
    {
        change_json(rng, &mut value, texts);
        return value.to_string();
    }
    let head = &old[..old.floor_char_boundary(rng.below(old.len() + 1))];
    match rng.below(6) {
        0 => (*rng.pick(&TEXTS)).to_owned(),
        1 => [head, *rng.pick(&TEXTS)].concat(),
        2 => {
            let letter = rng.pick(&["x", "9", "é", "张", "\""]);
            head.to_owned() + &letter.repeat(rng.pick(&TEXT_BYTES).saturating_sub(head.len()) / letter.len())
        }
        _ => (*rng.pick(texts)).to_owned(),
    }
}

fn change_json(rng: &mut Random, value: &mut Value, texts: &[&str]) {
    match value {
        Value::Object(fields) if !fields.is_empty() && !rng.one_in(6) => {
            let mut key = fields.keys().nth(rng.below(fields.len())).unwrap().clone();
            let mut field = fields.remove(&key).unwrap();
            match rng.one_in(4) {
                true => key = text(rng, &key, texts),
                false => change_json(rng, &mut field, texts),
            }
            fields.insert(key, field);
        }
        Value::Array(items) if !items.is_empty() && !rng.one_in(4) => change_json(rng, &mut items[0], texts),
        Value::String(old) if !rng.one_in(3) => *old = text(rng, old, texts),
        _ => {
            let extremes = json!([null, true, "", [], {}, [value], {"": value}, -1, 1e308, i64::MIN, number(rng, 50)]);
            *value = rng.pick(extremes.as_array().unwrap()).clone();
        }
    }
}
