//! Checks that no one-time key is given twice.
//!
//! A key that nobody gets is no violation, because the response to its claim may have been lost.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};

use crate::checker::operation::Outcome;
use crate::checker::pairs::pairs;
use crate::checker::{Checker, Findings};
use crate::history::Event;

const PREFIX: &str = "one_time_key.";
/// Uploads keys. `key` is the device, and `value` lists the names of the keys.
pub const UPLOAD: &str = "one_time_key.upload";
/// Claims a key of each device. The completion's `value` maps each device that had a key to the name of that key.
pub const CLAIM: &str = "one_time_key.claim";
/// A claim after the faults. These claims take all remaining keys.
pub const DRAIN: &str = "one_time_key.drain";

#[derive(Debug, Clone, Copy, Default)]
pub struct OneTimeKeys;

impl Checker for OneTimeKeys {
    fn name(&self) -> &'static str {
        "one-time-keys"
    }

    fn description(&self) -> &'static str {
        "each claimed one-time key was uploaded by its device, and is given only once"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["claimed keys", "keys uploaded again"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut findings = Findings::default();
        let (mut uploaded, mut claims) = (BTreeSet::new(), Vec::new());
        for pair in pairs(events, &[PREFIX])? {
            match (pair.f(), pair.outcome()) {
                (UPLOAD, _) => {
                    for name in pair.request_value::<Vec<String>>()? {
                        let counted = match uploaded.insert((pair.key()?.to_owned(), name)) {
                            true => "uploaded keys",
                            false => "keys uploaded again",
                        };
                        *findings.counts.entry(counted).or_default() += 1;
                    }
                }
                (CLAIM | DRAIN, Outcome::Done) => claims.push(pair),
                (CLAIM | DRAIN, Outcome::Unknown) => {
                    *findings.counts.entry("claims of unknown outcome").or_default() += 1;
                }
                (CLAIM | DRAIN, Outcome::Refused) => {}
                (other, _) => bail!("event {}: unknown operation {other}", pair.index()),
            }
        }
        let mut given = BTreeMap::new();
        for claim in claims {
            let index = claim.index();
            let counted = if claim.f() == CLAIM {
                "claimed keys"
            } else {
                "keys left at the end"
            };
            for key in claim.answered::<BTreeMap<String, String>>()? {
                *findings.counts.entry(counted).or_default() += 1;
                let (device, name) = &key;
                if !uploaded.contains(&key) {
                    findings.report_violation(format_args!(
                        "invented: event {index} got the key {name:?}, which {device} never uploaded"
                    ));
                } else if let Some(earlier) = given.insert(key.clone(), index) {
                    findings.report_violation(format_args!(
                        "given twice: event {earlier} and event {index} got the key {name:?} of {device}"
                    ));
                }
            }
        }
        Ok(findings)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::checker::testing::HistoryBuilder;
    use crate::history::Kind;

    /// Returns a history in which the phone uploads `a` and `b`, and then `a` again with `c`. The second upload has an
    /// unknown outcome. The laptop uploads its own `a`. The claims follow.
    fn history(claims: &[(&str, Value)]) -> HistoryBuilder {
        let mut script = HistoryBuilder::default();
        for (process, device, names, kind) in [
            (1, "phone", json!(["a", "b"]), Kind::Ok),
            (1, "phone", json!(["a", "c"]), Kind::Info),
            (2, "laptop", json!(["a"]), Kind::Ok),
        ] {
            script.begin(process, 0, UPLOAD, device).value(names);
            script.end(process, 0, kind);
        }
        for (f, keys) in claims {
            script.begin(3, 1, f, "ada").end(3, 1, Kind::Ok).value(keys.clone());
        }
        script
    }

    #[test]
    fn a_good_history_passes_and_is_counted() {
        let mut script = history(&[
            (CLAIM, json!({ "phone": "a", "laptop": "a" })),
            (DRAIN, json!({ "phone": "c" })),
        ]);
        script.begin(4, 2, CLAIM, "bob").end(4, 2, Kind::Info);
        let findings = OneTimeKeys.check(&script.events()).expect("the history is well-formed");
        assert_eq!(findings.violations, Vec::<String>::new());
        let expected = [
            ("claimed keys", 2),
            ("claims of unknown outcome", 1),
            ("keys left at the end", 1),
            ("keys uploaded again", 1),
            ("uploaded keys", 4),
        ];
        assert_eq!(findings.counts.into_iter().collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_key_that_is_given_twice_is_found() {
        for last in [CLAIM, DRAIN] {
            let script = history(&[
                (CLAIM, json!({ "phone": "a" })),
                (CLAIM, json!({ "phone": "b" })),
                (last, json!({ "phone": "a" })),
            ]);
            assert_eq!(script.violation_kinds(&OneTimeKeys), ["given twice"]);
        }
    }

    #[test]
    fn an_invented_key_or_that_of_another_device_is_found() {
        for keys in [json!({ "phone": "x" }), json!({ "laptop": "b" })] {
            assert_eq!(history(&[(CLAIM, keys)]).violation_kinds(&OneTimeKeys), ["invented"]);
        }
    }
}
