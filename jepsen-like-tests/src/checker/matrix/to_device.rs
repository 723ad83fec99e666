//! Checks that each Matrix device gets its acknowledged to-device messages once, and in the order of sending.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};

use crate::checker::operation::Outcome;
use crate::checker::pairs::{Pair, pairs};
use crate::checker::{Checker, Findings};
use crate::history::Event;

const PREFIX: &str = "to_device.";
/// Sends a message. `key` is its unique text, and the invocation's `value` lists the devices that must get it.
pub const SEND: &str = "to_device.send";
/// One `/sync`. `key` is the device, and the completion's `value` lists the texts that it got.
pub const SYNC: &str = "to_device.sync";
/// A sync after all sends have ended. A device repeats it until it gets nothing.
pub const DRAIN: &str = "to_device.drain";

#[derive(Default)]
struct Device<'a> {
    /// The sends to this device, by text.
    sends: BTreeMap<&'a str, Pair<'a>>,
    received: Vec<String>,
    is_drained: bool,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct ToDevice;

impl Checker for ToDevice {
    fn name(&self) -> &'static str {
        "to-device"
    }

    fn description(&self) -> &'static str {
        "every Matrix device gets each acknowledged to-device message once and in order, and no other message"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["acknowledged sends", "received messages"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut findings = Findings::default();
        let mut devices: BTreeMap<String, Device> = BTreeMap::new();
        for pair in pairs(events, &[PREFIX])? {
            let key = pair.key()?;
            let (counted, count) = match (pair.f(), pair.outcome()) {
                (SEND, outcome) => {
                    for device in pair.request_value::<Vec<String>>()? {
                        let earlier = devices.entry(device).or_default().sends.insert(key, pair);
                        ensure!(earlier.is_none(), "event {}: the text is not unique", pair.index());
                    }
                    match outcome {
                        Outcome::Done => ("acknowledged sends", 1),
                        Outcome::Refused => ("refused sends", 1),
                        Outcome::Unknown => ("sends of unknown outcome", 1),
                    }
                }
                (SYNC | DRAIN, Outcome::Done) => {
                    let texts: Vec<String> = pair.answered()?;
                    let (device, count) = (devices.entry(key.to_owned()).or_default(), texts.len() as u64);
                    device.is_drained = pair.f() == DRAIN && texts.is_empty();
                    device.received.extend(texts);
                    ("received messages", count)
                }
                (SYNC | DRAIN, _) => continue,
                (other, _) => bail!("event {}: unknown operation {other}", pair.index()),
            };
            *findings.counts.entry(counted).or_default() += count;
        }
        for (name, device) in &devices {
            ensure!(device.is_drained, "{name} has no last sync");
            check_device(&mut findings, name, device);
        }
        Ok(findings)
    }
}

fn check_device(findings: &mut Findings, name: &str, device: &Device<'_>) {
    let (mut texts, mut latest_invoke_ns) = (BTreeSet::new(), 0_u64);
    for text in &device.received {
        let Some(send) = device.sends.get(text.as_str()) else {
            findings.report_violation(format_args!("invented: {name} got {text:?}, which nobody sent to it"));
            continue;
        };
        let violation = match send.outcome() {
            _ if !texts.insert(text.as_str()) => Some(("duplicated", "a second time")),
            Outcome::Refused => Some(("refused", "although the send was refused")),
            Outcome::Done if send.complete_ns() < latest_invoke_ns => {
                Some(("reordered", "after a message that was sent after its acknowledgement"))
            }
            _ => None,
        };
        match violation {
            Some((kind, what)) => {
                let index = send.index();
                findings.report_violation(format_args!("{kind}: {name} got {text:?} (event {index}) {what}"));
            }
            None => latest_invoke_ns = latest_invoke_ns.max(send.invoke_ns()),
        }
    }
    for (text, send) in &device.sends {
        if send.outcome() == Outcome::Done && !texts.contains(text) {
            findings.report_violation(format_args!("lost: {name} lacks {text:?} (event {})", send.index()));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::checker::testing::HistoryBuilder;
    use crate::history::Kind;

    /// Returns a history in which `a` and `b` are sent to the phone concurrently. The send of `u` has an unknown outcome,
    /// and that of `r` is refused. Then `c` is sent to both devices.
    fn sends() -> HistoryBuilder {
        let (mut script, phone) = (HistoryBuilder::default(), || json!(["phone"]));
        script.begin(1, 0, SEND, "a").value(phone());
        script.begin(2, 1, SEND, "b").value(phone());
        script.end(1, 2, Kind::Ok).end(2, 3, Kind::Ok);
        script.begin(2, 4, SEND, "u").value(phone()).end(2, 5, Kind::Info);
        script.begin(1, 6, SEND, "r").value(phone()).end(1, 7, Kind::Fail);
        script.begin(1, 8, SEND, "c").value(json!(["phone", "laptop"]));
        script.end(1, 9, Kind::Ok);
        script
    }

    fn sync(script: &mut HistoryBuilder, f: &str, device: &str, texts: &str) {
        let texts: Vec<&str> = texts.split_whitespace().collect();
        script.begin(3, 10, f, device).end(3, 10, Kind::Ok).value(texts);
    }

    /// Returns the whole history if the devices get these texts.
    fn history(phone: &str, laptop: &str) -> HistoryBuilder {
        let mut script = sends();
        for (device, texts) in [("phone", phone), ("laptop", laptop)] {
            sync(&mut script, SYNC, device, texts);
            sync(&mut script, DRAIN, device, "");
        }
        script
    }

    fn violations(phone: &str, laptop: &str) -> Vec<String> {
        history(phone, laptop).violation_kinds(&ToDevice)
    }

    #[test]
    fn a_good_history_passes_and_is_counted() {
        let events = history("b a c", "c").events();
        let findings = ToDevice.check(&events).expect("the history is well-formed");
        assert_eq!(findings.violations, Vec::<String>::new());
        let expected = [
            ("acknowledged sends", 3),
            ("received messages", 4),
            ("refused sends", 1),
            ("sends of unknown outcome", 1),
        ];
        assert_eq!(findings.counts.into_iter().collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_send_of_unknown_outcome_may_arrive_late() {
        assert_eq!(violations("a b c u", "c"), Vec::<String>::new());
    }

    #[test]
    fn a_lost_message_is_found() {
        assert_eq!(violations("a c", "c"), ["lost"]);
        assert_eq!(violations("a b c", ""), ["lost"]);
    }

    #[test]
    fn a_message_that_arrives_twice_is_found() {
        assert_eq!(violations("a b c a", "c"), ["duplicated"]);
    }

    #[test]
    fn an_order_against_real_time_is_found() {
        assert_eq!(violations("a c b", "c"), ["reordered"]);
        assert_eq!(violations("a u b c", "c"), ["reordered"]);
    }

    #[test]
    fn an_invented_message_or_that_of_another_device_is_found() {
        assert_eq!(violations("a b x c", "c"), ["invented"]);
        assert_eq!(violations("a b c", "a c"), ["invented"]);
    }

    #[test]
    fn a_refused_send_that_arrives_is_found() {
        assert_eq!(violations("a b r c", "c"), ["refused"]);
    }

    #[test]
    fn a_history_without_empty_last_syncs_cannot_be_judged() {
        let mut script = sends();
        sync(&mut script, DRAIN, "laptop", "c");
        sync(&mut script, DRAIN, "laptop", "");
        assert!(ToDevice.check(&script.events()).is_err());
        sync(&mut script, DRAIN, "phone", "a b c");
        assert!(ToDevice.check(&script.events()).is_err());
        sync(&mut script, DRAIN, "phone", "");
        assert!(ToDevice.check(&script.events()).is_ok());
    }
}
