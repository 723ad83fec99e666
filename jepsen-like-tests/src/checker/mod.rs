//! Checkers, which decide whether a history is valid. They are pure functions of the history, and their models share no
//! code with the product.
//!
//! A [`Checker`] selects its events by operation name (`f`) and ignores all others. So one history can hold all
//! workloads, and every checker can run on any history. A *drain* is a read of the final state at the end of a run.

pub mod bank;
pub mod consumers;
pub mod feeds;
pub mod files;
pub mod locks;
pub mod matrix;
pub mod moderation;
pub mod operation;
pub mod pairs;
pub mod register;
pub mod room;
pub mod sessions;
pub mod streams;
#[cfg(test)]
pub(crate) mod testing;
pub mod updates;
pub mod windows;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Instant;

use anyhow::Result;
use serde::Serialize;

use crate::history::Event;

/// The maximum number of violations that are listed. Further ones are only counted.
pub const VIOLATIONS_LISTED_MAX: usize = 100;

/// The result of running a checker on a history.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Findings {
    /// The number of checked items by kind, such as "acknowledged sends" or "reads". Zeros show that there was nothing
    /// to check.
    pub counts: BTreeMap<&'static str, u64>,
    /// Descriptions of the first [`VIOLATIONS_LISTED_MAX`] violations, each naming the events involved.
    pub violations: Vec<String>,
    /// The total number of violations, including those not listed.
    pub violations_total: u64,
}

impl Findings {
    /// Counts a violation, and lists it unless the list is full.
    pub fn report_violation(&mut self, what: impl fmt::Display) {
        self.violations_total += 1;
        if self.violations.len() < VIOLATIONS_LISTED_MAX {
            self.violations.push(what.to_string());
        }
    }
}

pub trait Checker: Send + Sync {
    /// Returns the name used on the command line and in reports, for example `rooms`.
    fn name(&self) -> &'static str;

    /// Returns a one-line description of what the checker verifies.
    fn description(&self) -> &'static str;

    /// Returns the counts that must be nonzero in a run meant to exercise this checker. If the list is empty, any
    /// nonzero count is enough.
    fn required_counts(&self) -> &'static [&'static str] {
        &[]
    }

    /// Checks the history. Fails if it cannot be checked, in which case the run is inconclusive and does not pass.
    fn check(&self, events: &[Event]) -> Result<Findings>;
}

/// One checker's result, together with its name and description.
#[derive(Debug, Clone, Serialize)]
pub struct Verdict {
    pub checker: &'static str,
    pub about: &'static str,
    /// The result of [`Checker::required_counts`].
    #[serde(skip)]
    pub needs: &'static [&'static str],
    #[serde(flatten)]
    pub judgement: Findings,
    pub took_ms: u64,
    /// The reason why the history could not be checked, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl Verdict {
    pub fn of(checker: &dyn Checker, events: &[Event]) -> Self {
        let begun = Instant::now();
        let (judgement, error) = match checker.check(events) {
            Ok(judgement) => (judgement, None),
            Err(error) => (Findings::default(), Some(format!("{error:#}"))),
        };
        Self {
            checker: checker.name(),
            about: checker.description(),
            needs: checker.required_counts(),
            judgement,
            took_ms: begun.elapsed().as_millis() as u64,
            error,
        }
    }

    /// Returns the sum of all counts.
    pub fn checked_total(&self) -> u64 {
        self.judgement.counts.values().sum()
    }

    /// Returns the name and value of each count that must be nonzero.
    pub fn required_counts(&self) -> Vec<(&'static str, u64)> {
        if self.needs.is_empty() {
            return vec![("things", self.checked_total())];
        }
        let count = |what: &&'static str| (*what, self.judgement.counts.get(what).copied().unwrap_or_default());
        self.needs.iter().map(count).collect()
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(error) = &self.error {
            return write!(f, "{}: cannot be judged: {error}", self.checker);
        }
        let Findings {
            counts,
            violations,
            violations_total,
        } = &self.judgement;
        let counts: Vec<String> = counts.iter().map(|(what, count)| format!("{count} {what}")).collect();
        let found = match (*violations_total, self.checked_total()) {
            (0, 0) => "there was nothing to judge".to_owned(),
            (0, _) => format!("no violation in {}", counts.join(", ")),
            (found, _) => format!("{found} violations in {}", counts.join(", ")),
        };
        write!(f, "{}: {found}", self.checker)?;
        violations
            .iter()
            .try_for_each(|violation| write!(f, "\n  {violation}"))?;
        match violations_total - violations.len() as u64 {
            0 => Ok(()),
            more => write!(f, "\n  and {more} more"),
        }
    }
}

/// Runs the checkers on the history, in parallel because some take much longer than others.
pub fn verdicts(checkers: &[Box<dyn Checker>], events: &[Event]) -> Vec<Verdict> {
    std::thread::scope(|scope| {
        let judging: Vec<_> = checkers
            .iter()
            .map(|checker| scope.spawn(|| Verdict::of(checker.as_ref(), events)))
            .collect();
        let verdicts = judging.into_iter().map(|judging| judging.join());
        verdicts
            .map(|verdict| verdict.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .collect()
    })
}

/// Returns all checkers.
pub fn all() -> Vec<Box<dyn Checker>> {
    vec![
        Box::new(room::Rooms),
        Box::new(register::RegisterChecker),
        Box::new(windows::Windows),
        Box::new(locks::LockChecker),
        Box::new(updates::Updates),
        Box::new(streams::Streams),
        Box::new(sessions::Sessions),
        Box::new(feeds::Feeds),
        Box::new(files::Files),
        Box::new(bank::Bank),
        Box::new(consumers::Consumers),
        Box::new(moderation::Moderation),
        Box::new(matrix::Matrix),
        Box::new(matrix::keys::OneTimeKeys),
        Box::new(matrix::to_device::ToDevice),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn required_counts_are_zero_for_an_empty_history() {
        for checker in all() {
            let verdict = Verdict::of(checker.as_ref(), &[]);
            assert!(!checker.required_counts().is_empty(), "{}", checker.name());
            assert!(
                verdict.required_counts().iter().all(|(_, count)| *count == 0),
                "{verdict}"
            );
            // Some checkers return no counts if the history has none of their operations.
            let counts = verdict.judgement.counts;
            let unknown = checker
                .required_counts()
                .iter()
                .find(|what| !counts.contains_key(**what));
            assert!(
                counts.is_empty() || unknown.is_none(),
                "{}: {unknown:?}",
                checker.name()
            );
        }
    }

    #[test]
    fn checker_names_are_unique() {
        let names: Vec<&str> = all().iter().map(|checker| checker.name()).collect();
        for (at, name) in names.iter().enumerate() {
            assert!(!names[..at].contains(name), "{name} is listed twice");
        }
    }
}
