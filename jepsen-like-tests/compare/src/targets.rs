//! Quorate's performance targets relative to the other systems, and whether a run's medians reach them.

use serde::Serialize;

use crate::figures::{Figures, Medians, Outages};
use crate::sustained::P99_MS_MAX;
use crate::system_kind::SystemKind;
use crate::workload::Workload;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Verdict {
    Reached,
    NotReached,
    /// The run left out a system or workload that the target needs.
    NotMeasured,
}

impl Verdict {
    pub(crate) fn title(self) -> &'static str {
        match self {
            Verdict::Reached => "reached",
            Verdict::NotReached => "NOT reached",
            Verdict::NotMeasured => "not measured",
        }
    }
}

/// How a figure must compare with its bound.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Comparison {
    AtLeast,
    AtMost,
    LessThan,
    MoreThan,
}

#[derive(Debug, Clone, PartialEq, Serialize)]
pub(crate) struct Target {
    /// A description of the figure, such as which two values are divided.
    pub(crate) what: String,
    pub(crate) side: Comparison,
    pub(crate) bound: f64,
    /// A stretch goal beyond the bound.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) aim: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) found: Option<f64>,
    pub(crate) verdict: Verdict,
}

impl Target {
    fn new(what: String, side: Comparison, bound: f64, found: Option<f64>) -> Self {
        let verdict = match found {
            None => Verdict::NotMeasured,
            Some(found) if side.holds(found, bound) => Verdict::Reached,
            Some(_) => Verdict::NotReached,
        };
        Self {
            what,
            side,
            bound,
            aim: None,
            found,
            verdict,
        }
    }

    fn aiming_at(mut self, aim: f64) -> Self {
        self.aim = Some(aim);
        self
    }

    /// Formats the bound for the report.
    pub(crate) fn format_bound(&self) -> String {
        let words = match self.side {
            Comparison::AtLeast => "at least",
            Comparison::AtMost => "at most",
            Comparison::LessThan => "less than",
            Comparison::MoreThan => "more than",
        };
        let aim = self.aim.map(|aim| format!(" (aim: {})", number(aim)));
        format!("{words} {}{}", number(self.bound), aim.unwrap_or_default())
    }

    pub(crate) fn format_found(&self) -> String {
        self.found.map_or_else(|| "–".to_owned(), number)
    }
}

impl Comparison {
    fn holds(self, found: f64, bound: f64) -> bool {
        match self {
            Comparison::AtLeast => found >= bound,
            Comparison::AtMost => found <= bound,
            Comparison::LessThan => found < bound,
            Comparison::MoreThan => found > bound,
        }
    }
}

/// Formats a ratio with two decimals, or a rate with none.
fn number(value: f64) -> String {
    match value {
        rate if rate >= 1000.0 => format!("{rate:.0}"),
        ratio => format!("{ratio:.2}"),
    }
}

/// Evaluates all targets: those of the headline, and then the others in the order of the workloads.
pub(crate) fn targets(figures: &Figures) -> Vec<Target> {
    let find = |subject, work| figures.medians(subject, work);
    // Quorate's figure divided by another system's.
    let ratio = |work, other, others_work, figure: fn(&Medians) -> f64| {
        let (own, other) = (find(SystemKind::Quorate, work)?, find(other, others_work)?);
        Some(figure(&own) / figure(&other)).filter(|ratio| ratio.is_finite())
    };
    let rate = |work, other| ratio(work, other, work, |medians| medians.per_second);
    let short_tail = |work: Workload| {
        let found = find(SystemKind::Quorate, work).map(|medians| medians.p99_ms);
        Target::new(
            format!("{}: p99 in ms", work.title()),
            Comparison::AtMost,
            P99_MS_MAX,
            found,
        )
    };
    let faster = |work: Workload, other: SystemKind, bound| {
        let what = format!("{}: rate, divided by {}'s", work.title(), other.title());
        Target::new(what, Comparison::AtLeast, bound, rate(work, other))
    };
    let mut list = vec![
        faster(Workload::Chat64, SystemKind::Etcd, 1.8),
        faster(Workload::Chat64, SystemKind::Postgres, 1.2),
        short_tail(Workload::ChatLong),
    ];
    list.push(Target::new(
        "writes, 1 client: p50, divided by etcd's".into(),
        Comparison::AtMost,
        0.7,
        ratio(Workload::Write1, SystemKind::Etcd, Workload::Write1, |medians| {
            medians.p50_ms
        }),
    ));
    let to_postgres = |what: &str, figure| {
        let found = ratio(Workload::Write1, SystemKind::Postgres, Workload::Write1, figure);
        let what = format!("writes, 1 client: {what}, divided by PostgreSQL's");
        Target::new(what, Comparison::LessThan, 1.0, found)
    };
    list.push(to_postgres("p50", |medians| medians.p50_ms));
    list.push(to_postgres("CPU time", |medians| medians.servers_us));
    for work in [Workload::Write64, Workload::Write256] {
        let title = work.title();
        let p99 = ratio(work, SystemKind::Etcd, work, |medians| medians.p99_ms);
        list.extend([
            Target::new(
                format!("{title}: rate, divided by the bare handler's"),
                Comparison::AtLeast,
                0.75,
                rate(work, SystemKind::Bare),
            ),
            Target::new(
                format!("{title}: rate, divided by etcd's"),
                Comparison::AtLeast,
                2.2,
                rate(work, SystemKind::Etcd),
            )
            .aiming_at(3.0),
            Target::new(
                format!("{title}: p99, divided by etcd's"),
                Comparison::LessThan,
                0.5,
                p99,
            ),
            Target::new(
                format!("{title}: rate, divided by JetStream's (an aim)"),
                Comparison::AtLeast,
                1.25,
                rate(work, SystemKind::Nats),
            ),
        ]);
        for other in [SystemKind::NatsSync, SystemKind::Postgres] {
            let what = format!("{title}: rate, divided by {}'s", other.title());
            list.push(Target::new(what, Comparison::MoreThan, 1.0, rate(work, other)));
        }
    }
    for (other, name, bound) in [
        (SystemKind::Etcd, "etcd's", 6.0),
        (SystemKind::Nats, "JetStream's", 2.5),
    ] {
        list.push(Target::new(
            format!("writes, 64 WebSockets with 16 in flight: rate, divided by {name} with 1,024 in flight"),
            Comparison::AtLeast,
            bound,
            rate(Workload::Write1024, other),
        ));
    }
    for (work, what) in [(Workload::ReadOne, "reads of one"), (Workload::ReadPage, "reads of 50")] {
        list.push(Target::new(
            format!("{what}, 64 clients: rate, divided by the bare handler's with the same bytes"),
            Comparison::AtLeast,
            0.7,
            rate(work, SystemKind::Bare),
        ));
        list.push(Target::new(
            format!("{what}, 64 clients: rate, divided by etcd's of one"),
            Comparison::AtLeast,
            2.0,
            ratio(work, SystemKind::Etcd, Workload::ReadOne, |medians| medians.per_second),
        ));
    }
    list.push(Target::new(
        "a silent leader: median ms without an acknowledged write".into(),
        Comparison::AtMost,
        600.0,
        figures.outages(SystemKind::Quorate).map(Outages::median_ms),
    ));
    for (system, what, bound) in [
        (SystemKind::Quorate, "batches of 100", 100_000.0),
        (SystemKind::QuorateNoSearch, "batches without search", 80_000.0),
    ] {
        let batches = Workload::ALL.into_iter().filter(|work| work.is_batch());
        let rates = batches
            .filter_map(|work| find(system, work))
            .map(|found| found.per_second);
        let what = format!("{what}: messages a second, the best of those measured");
        list.push(Target::new(what, Comparison::AtLeast, bound, rates.reduce(f64::max)));
    }
    for work in [Workload::Sustained64, Workload::Sustained256] {
        list.extend([
            faster(work, SystemKind::Etcd, 2.5),
            faster(work, SystemKind::Postgres, 1.5),
        ]);
    }
    let work = Workload::Sustained64;
    list.push(Target::new(
        format!("{}: CPU time, divided by that without search", work.title()),
        Comparison::AtMost,
        1.2,
        ratio(work, SystemKind::QuorateNoSearch, work, |medians| medians.servers_us),
    ));
    list.push(short_tail(Workload::SustainedLong));
    list
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::figures::tests::{outages, sample};

    fn find<'a>(list: &'a [Target], words: &str) -> &'a Target {
        let mut found = list.iter().filter(|target| target.what.contains(words));
        let target = found.next().unwrap_or_else(|| panic!("no target {words}"));
        assert!(found.next().is_none(), "{words} is one target");
        target
    }

    #[test]
    fn what_was_not_measured_is_neither_reached_nor_missed() {
        let list = targets(&Figures::default());
        assert!(
            list.iter().all(|target| target.verdict == Verdict::NotMeasured),
            "{list:?}"
        );
        assert_eq!(list.len(), 33);
    }

    #[test]
    fn a_ratio_is_quorates_median_divided_by_the_others() {
        let mut figures = Figures::default();
        let mut add = |subject, work, rates: [f64; 3], p50, p99| {
            for rate in rates {
                figures.add(subject, work, sample(rate, p50, p99));
            }
        };
        add(
            SystemKind::Quorate,
            Workload::Write64,
            [9_000.0, 11_000.0, 50_000.0],
            4.0,
            10.0,
        );
        add(
            SystemKind::Etcd,
            Workload::Write64,
            [100.0, 5_000.0, 5_500.0],
            10.0,
            20.0,
        );
        add(SystemKind::Bare, Workload::Write64, [20_000.0; 3], 2.0, 5.0);
        add(SystemKind::Quorate, Workload::Write1, [1_000.0; 3], 0.7, 2.0);
        add(SystemKind::Etcd, Workload::Write1, [500.0; 3], 1.0, 3.0);
        add(SystemKind::Quorate, Workload::ReadPage, [8_000.0; 3], 1.0, 2.0);
        add(SystemKind::Etcd, Workload::ReadOne, [4_000.0; 3], 1.0, 2.0);
        add(SystemKind::Etcd, Workload::ReadPage, [100.0; 3], 1.0, 2.0);
        add(SystemKind::Quorate, Workload::Batch8, [80_000.0; 3], 1.0, 2.0);
        add(SystemKind::Quorate, Workload::BatchWs16, [120_000.0; 3], 1.0, 2.0);
        add(SystemKind::QuorateNoSearch, Workload::Batch8, [70_000.0; 3], 1.0, 2.0);
        add(SystemKind::Postgres, Workload::Write64, [11_000.0; 3], 1.0, 2.0);
        figures.add_outages(SystemKind::Quorate, &outages(&[500.0, 900.0, 600.0]));
        let list = targets(&figures);
        let expect = |words: &str, found: Option<f64>, verdict| {
            let target = find(&list, words);
            assert_eq!((target.found, target.verdict), (found, verdict), "{target:?}");
        };
        expect(
            "writes, 64 clients: rate, divided by etcd's",
            Some(2.2),
            Verdict::Reached,
        );
        expect(
            "writes, 64 clients: rate, divided by the bare handler's",
            Some(0.55),
            Verdict::NotReached,
        );
        // Exactly 0.5 misses a bound of "less than 0.5".
        expect("writes, 64 clients: p99", Some(0.5), Verdict::NotReached);
        expect("1 client: p50, divided by etcd's", Some(0.7), Verdict::Reached);
        expect(
            "writes, 64 clients: rate, divided by PostgreSQL's",
            Some(1.0),
            Verdict::NotReached,
        );
        expect("a silent leader", Some(600.0), Verdict::Reached);
        expect("batches without search", Some(70_000.0), Verdict::NotReached);
        expect(
            "writes, 64 clients: rate, divided by JetStream's",
            None,
            Verdict::NotMeasured,
        );
        expect(
            "reads of 50, 64 clients: rate, divided by etcd's of one",
            Some(2.0),
            Verdict::Reached,
        );
        expect("batches of 100", Some(120_000.0), Verdict::Reached);
        assert_eq!(
            find(&list, "writes, 64 clients: rate, divided by etcd's").format_bound(),
            "at least 2.20 (aim: 3.00)"
        );
        assert_eq!(find(&list, "batches of 100").format_found(), "120000");
        assert_eq!(find(&list, "256 clients: p99").format_found(), "–");
    }

    #[test]
    fn a_rate_of_zero_gives_no_ratio() {
        let mut figures = Figures::default();
        figures.add(SystemKind::Quorate, Workload::Write64, sample(1_000.0, 1.0, 1.0));
        figures.add(SystemKind::Etcd, Workload::Write64, sample(0.0, 0.0, 0.0));
        let list = targets(&figures);
        let target = find(&list, "writes, 64 clients: rate, divided by etcd's");
        assert_eq!(target.verdict, Verdict::NotMeasured);
    }
}
