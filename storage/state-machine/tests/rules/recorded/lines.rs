//! Stores entries as text, one per line, with the two clocks and the commands in hex. `(78*300)` means the byte 0x78
//! repeated 300 times.

use std::fmt::Write;

use quorate_state_machine::{EntryMeta, Envelope};

use crate::random::Entry;

/// The minimum length of a run of equal bytes that is abbreviated.
const RUN_BYTES_MIN: usize = 8;

pub(super) fn write(entries: &[Entry]) -> String {
    let mut out = String::new();
    for (meta, commands) in entries {
        write!(out, "{} {}", meta.elapsed_ms, meta.wall_ms).unwrap();
        for command in commands {
            out.push(' ');
            for run in command.encode().chunk_by(|a, b| a == b) {
                if run.len() < RUN_BYTES_MIN {
                    out.push_str(&hex::encode(run));
                } else {
                    write!(out, "({:02x}*{})", run[0], run.len()).unwrap();
                }
            }
        }
        out.push('\n');
    }
    out
}

pub(super) fn read(text: &str) -> Vec<Entry> {
    text.lines().map(entry).collect()
}

fn entry(line: &str) -> Entry {
    let mut words = line.split(' ');
    let mut clock = || words.next().unwrap().parse().unwrap();
    let meta = EntryMeta {
        elapsed_ms: clock(),
        wall_ms: clock(),
    };
    (
        meta,
        words.map(|word| Envelope::decode(&bytes(word)).unwrap()).collect(),
    )
}

fn bytes(word: &str) -> Vec<u8> {
    let decode = |piece: &str| {
        let (digits, times) = piece.split_once('*').unwrap_or((piece, "1"));
        hex::decode(digits).unwrap().repeat(times.parse().unwrap())
    };
    word.split(['(', ')']).flat_map(decode).collect()
}
