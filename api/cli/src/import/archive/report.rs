//! Tells the user what an import does: its progress, a line for each thing that it leaves out, and the totals.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Display;

use serde::Serialize;

use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, table};
use crate::terminal::progress::Progress;

/// The things that are counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum What {
    People,
    Rooms,
    Members,
    Messages,
    Threads,
    Edits,
    Reactions,
    Pins,
    Files,
}

impl What {
    const NAMES: [(What, &str); 9] = [
        (What::People, "people"),
        (What::Rooms, "rooms"),
        (What::Members, "members"),
        (What::Messages, "messages"),
        (What::Threads, "threads"),
        (What::Edits, "edits"),
        (What::Reactions, "reactions"),
        (What::Pins, "pins"),
        (What::Files, "files"),
    ];
}

#[derive(Debug, Default, Serialize)]
struct Count {
    new: u64,
    /// The number that the cluster already had.
    existing: u64,
    left_out: u64,
    /// The number that was left out for each reason.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    reasons: BTreeMap<&'static str, u64>,
}

#[derive(Serialize)]
struct Summary<'a> {
    dry_run: bool,
    #[serde(flatten)]
    counts: &'a BTreeMap<What, Count>,
}

/// The methods take `&self`, so that concurrent requests on one thread can share the report.
pub(super) struct Report<'a> {
    output: &'a Output,
    counts: RefCell<BTreeMap<What, Count>>,
    /// The progress of the current step, and its position.
    progress: RefCell<Option<(Progress, u64)>>,
}

impl<'a> Report<'a> {
    pub(super) fn new(output: &'a Output) -> Self {
        Self {
            output,
            counts: RefCell::new(What::NAMES.map(|(what, _)| (what, Count::default())).into()),
            progress: RefCell::new(None),
        }
    }

    /// Starts to show the progress of a step.
    pub(super) fn begin(&self, step: &str, total: u64, unit: &'static str) {
        self.progress.take();
        self.progress
            .replace(Some((Progress::counting(unit, step, total, 0), 0)));
    }

    pub(super) fn advance(&self, amount: u64) {
        if let Some((progress, position)) = &mut *self.progress.borrow_mut() {
            *position += amount;
            progress.set_position(*position);
        }
    }

    pub(super) fn add_new(&self, what: What, count: usize) {
        self.counts.borrow_mut().entry(what).or_default().new += count as u64;
    }

    pub(super) fn add_existing(&self, what: What, count: usize) {
        self.counts.borrow_mut().entry(what).or_default().existing += count as u64;
    }

    /// Counts things that are not imported, and prints a line that names them. The line is not kept in memory.
    pub(super) fn leave_out(&self, what: What, count: usize, subject: impl Display, reason: &'static str) {
        self.count_left_out(what, count, reason);
        self.warn("left_out", &format!("left out {subject}: {reason}"));
    }

    /// Like `leave_out`, for things that the cluster has refused with `error`.
    pub(super) fn refused(&self, what: What, count: usize, subject: impl Display, error: &str) {
        self.count_left_out(what, count, "the cluster refused it");
        self.warn("left_out", &format!("left out {subject}: {error}"));
    }

    /// Leaves out the reactions that an export counts beyond those whose users it names.
    pub(super) fn unnamed_reactions(&self, count: Option<u64>, named: usize, key: &str, message: &str) {
        let unnamed = (count.unwrap_or_default() as usize).saturating_sub(named);
        if unnamed > 0 {
            let subject = format!("{unnamed} of the reactions {key} to {message}");
            self.leave_out(What::Reactions, unnamed, subject, "the export does not say who reacted");
        }
    }

    fn count_left_out(&self, what: What, count: usize, reason: &'static str) {
        let mut counts = self.counts.borrow_mut();
        let counted = counts.entry(what).or_default();
        counted.left_out += count as u64;
        *counted.reasons.entry(reason).or_default() += count as u64;
    }

    /// Prints a line about something that is imported, but not as the export has it.
    pub(super) fn changed(&self, text: &str) {
        self.warn("changed", text);
    }

    fn warn(&self, code: &str, text: &str) {
        match &*self.progress.borrow() {
            Some((progress, _)) => progress.suspend(|| self.output.warn(code, text)),
            None => self.output.warn(code, text),
        }
    }

    pub(super) fn print(self, dry_run: bool) -> Result<(), Failure> {
        self.progress.take();
        let counts = &self.counts.into_inner();
        self.output.value(&Summary { dry_run, counts }, || {
            let (mut rows, mut lines) = (Vec::new(), Vec::new());
            for (what, name) in What::NAMES {
                let count = &counts[&what];
                let numbers = [count.new, count.existing, count.left_out].map(|number| number.to_string());
                rows.push([&[name.to_owned()], &numbers[..]].concat());
                let reasons = count.reasons.iter();
                lines.extend(reasons.map(|(reason, number)| format!("{name} left out: {number}, because {reason}")));
            }
            lines.insert(0, table(&["", "new", "existing", "left out"], rows));
            lines.extend(dry_run.then(|| "This was a dry run: nothing was written.".to_owned()));
            lines.join("\n")
        })
    }
}
