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
                    run.iter().for_each(|byte| write!(out, "{byte:02x}").unwrap());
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

fn bytes(mut hex: &str) -> Vec<u8> {
    let byte = |digits: &str| u8::from_str_radix(digits, 16).unwrap();
    let mut bytes = Vec::new();
    while !hex.is_empty() {
        if let Some(run) = hex.strip_prefix('(') {
            let (run, rest) = run.split_once(')').unwrap();
            let (digits, times) = run.split_once('*').unwrap();
            bytes.extend(std::iter::repeat_n(byte(digits), times.parse().unwrap()));
            hex = rest;
        } else {
            let (digits, rest) = hex.split_at(2);
            bytes.push(byte(digits));
            hex = rest;
        }
    }
    bytes
}
