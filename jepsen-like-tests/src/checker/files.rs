//! The file checker. It verifies that every read of an acknowledged upload returns the uploaded bytes, and that the
//! file is on a majority of the disks at the end.
//!
//! | `f` | `key` | beginning | end |
//! |---|---|---|---|
//! | `file.upload` | a unique name | `value`: the SHA-256 of the bytes | |
//! | `file.read` | the name of an acknowledged upload | | `ok`: `value`: the SHA-256 of the received bytes, or the refusal |
//! | `file.drain` | the node | | `ok`: `value`: [`Drained`] |

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use super::operation::Outcome;
use super::pairs::pairs;
use super::{Checker, Findings};
use crate::history::Event;

pub const UPLOAD: &str = "file.upload";
pub const READ: &str = "file.read";
pub const DRAIN: &str = "file.drain";

/// The uploads that one node stores and serves intact at the end of the run.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Drained {
    pub stored: BTreeSet<String>,
    pub served: BTreeSet<String>,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Files;

impl Checker for Files {
    fn name(&self) -> &'static str {
        "files"
    }

    fn description(&self) -> &'static str {
        "every acknowledged upload is read back intact, ends up on a majority of the disks, and is served by every node"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["acknowledged uploads", "reads", "drained nodes"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut judgement = Findings::default();
        let mut uploads: BTreeMap<&str, String> = BTreeMap::new();
        let mut reads: Vec<(&str, u64, String)> = Vec::new();
        let mut nodes: Vec<(&str, Drained)> = Vec::new();
        for pair in pairs(events, &["file."])? {
            match pair.f() {
                _ if pair.outcome() != Outcome::Done => {}
                UPLOAD => drop(uploads.insert(pair.key()?, pair.request_value()?)),
                READ => reads.push((pair.key()?, pair.index(), pair.answered()?)),
                DRAIN => nodes.push((pair.key()?, pair.answered()?)),
                other => bail!("event {}: unknown operation {other}", pair.index()),
            }
        }
        for (name, index, came) in &reads {
            if uploads.get(name) != Some(came) {
                judgement.report_violation(format_args!(
                    "not what was uploaded: event {index} got {came} for {name}"
                ));
            }
        }
        for name in uploads.keys().copied() {
            let copies = nodes.iter().filter(|(_, has)| has.stored.contains(name)).count();
            if !nodes.is_empty() && copies <= nodes.len() / 2 {
                judgement.report_violation(format_args!(
                    "no majority: {name} is on {copies} of {} disks",
                    nodes.len()
                ));
            }
            for (node, _) in nodes.iter().filter(|(_, has)| !has.served.contains(name)) {
                judgement.report_violation(format_args!("not served: {name} by {node}"));
            }
        }
        judgement.counts.insert("acknowledged uploads", uploads.len() as u64);
        judgement.counts.insert("reads", reads.len() as u64);
        judgement.counts.insert("drained nodes", nodes.len() as u64);
        Ok(judgement)
    }
}
