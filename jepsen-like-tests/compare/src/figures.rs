//! The measurements of each round, and their medians.

use std::collections::BTreeMap;
use std::time::Duration;

use quorate_bench::report::describe_errors;
use quorate_bench::{ReadBack, Report};
use serde::Serialize;

use crate::cpu::CpuSeconds;
use crate::system_kind::SystemKind;
use crate::workload::Workload;

/// The result of one workload in one round.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Sample {
    /// Units per second. A unit is a message, value, read, page or lock grant.
    pub(crate) per_second: f64,
    /// The median latency of an operation. A batch counts as one operation.
    pub(crate) p50_ms: f64,
    pub(crate) p99_ms: f64,
    /// The number of refused and failed operations by code, including those of the warm-up.
    pub(crate) errors: BTreeMap<String, u64>,
    /// How many of them began after the warm-up.
    pub(crate) errors_after_warm_up: u64,
    /// CPU microseconds per unit, for all servers together.
    pub(crate) servers_us: f64,
    pub(crate) generator_us: f64,
    /// The time from the end of the load until every node had caught up.
    pub(crate) catch_up_ms: f64,
    pub(crate) read_back: ReadBack,
}

/// What a workload cost, from the start of its warm-up until every node had caught up.
#[derive(Debug)]
pub(crate) struct Cost {
    pub(crate) cpu: CpuSeconds,
    /// The units of the warm-up and the measurement together.
    pub(crate) units: u64,
    pub(crate) catch_up: Duration,
}

/// The result of pausing a system's leader one or more times.
#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct Outages {
    /// For each pause, the longest time without an acknowledged write.
    pub(crate) gaps_ms: Vec<f64>,
    pub(crate) read_back: ReadBack,
}

impl Outages {
    pub(crate) fn median_ms(&self) -> f64 {
        median(self.gaps_ms.clone())
    }

    pub(crate) fn max_ms(&self) -> f64 {
        self.gaps_ms.iter().copied().fold(0.0, f64::max)
    }
}

impl Sample {
    pub(crate) fn new(report: Report, cost: &Cost, errors: BTreeMap<String, u64>) -> Self {
        let times = report.times[0].percentiles;
        let a_unit = |seconds: f64| match cost.units {
            0 => 0.0,
            units => seconds * 1e6 / units as f64,
        };
        Self {
            per_second: report.units_per_second,
            p50_ms: times.p50_ms,
            p99_ms: times.p99_ms,
            servers_us: a_unit(cost.cpu.servers),
            generator_us: a_unit(cost.cpu.generator),
            catch_up_ms: cost.catch_up.as_secs_f64() * 1e3,
            errors,
            errors_after_warm_up: report.errors_count(),
            read_back: report.read_back,
        }
    }
}

/// All samples, by workload and system.
#[derive(Debug, Default)]
pub(crate) struct Figures {
    cells: BTreeMap<(Workload, SystemKind), Vec<Sample>>,
    outages: BTreeMap<SystemKind, Outages>,
}

/// The medians over all rounds for one workload on one system.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(crate) struct Medians {
    pub(crate) rounds: usize,
    pub(crate) per_second: f64,
    /// The lowest rate of any round.
    pub(crate) per_second_lowest: f64,
    pub(crate) per_second_highest: f64,
    pub(crate) p50_ms: f64,
    /// The lowest and the highest figure of any round.
    pub(crate) p50_ms_range: [f64; 2],
    pub(crate) p99_ms: f64,
    pub(crate) p99_ms_range: [f64; 2],
    pub(crate) servers_us: f64,
    pub(crate) servers_us_range: [f64; 2],
    pub(crate) generator_us: f64,
    pub(crate) catch_up_ms: f64,
    /// Error counts by code, summed over all rounds.
    pub(crate) errors: BTreeMap<String, u64>,
    pub(crate) errors_after_warm_up: u64,
    pub(crate) read_back: ReadBack,
}

impl Figures {
    pub(crate) fn add(&mut self, subject: SystemKind, work: Workload, sample: Sample) {
        self.cells.entry((work, subject)).or_default().push(sample);
    }

    pub(crate) fn add_outages(&mut self, subject: SystemKind, outages: &Outages) {
        let all = self.outages.entry(subject).or_default();
        all.gaps_ms.extend(&outages.gaps_ms);
        all.read_back.add(&outages.read_back);
    }

    /// Returns the pauses of all rounds, or `None` if this system's leader was never paused.
    pub(crate) fn outages(&self, subject: SystemKind) -> Option<&Outages> {
        self.outages.get(&subject)
    }

    /// Returns the samples of each workload and system, ordered by workload first.
    pub(crate) fn cells(&self) -> impl Iterator<Item = (Workload, SystemKind, &[Sample])> {
        self.cells
            .iter()
            .map(|((work, subject), samples)| (*work, *subject, &samples[..]))
    }

    /// Returns the medians, or `None` if this combination was not measured.
    pub(crate) fn medians(&self, subject: SystemKind, work: Workload) -> Option<Medians> {
        self.cells.get(&(work, subject)).map(|samples| medians(samples))
    }

    /// Returns a line for each reason why the comparison fails: a request was refused or failed, or an acknowledged
    /// write was not read back. Requests may fail while a leader is silent.
    pub(crate) fn failures(&self) -> Vec<String> {
        let mut lines = Vec::new();
        let mut check = |subject: SystemKind, work: Workload, errors: &BTreeMap<String, u64>, back: &ReadBack| {
            let run = format!("{}: {}", subject.title(), work.title());
            if !errors.is_empty() {
                lines.push(format!("{run}: refused or failed: {}", describe_errors(errors)));
            }
            if !back.is_good() {
                lines.push(format!("{run}: not read back: {}", back.told.join("; ")));
            }
        };
        for (work, subject, samples) in self.cells() {
            let all = medians(samples);
            check(subject, work, &all.errors, &all.read_back);
        }
        for (subject, outages) in &self.outages {
            check(*subject, Workload::SilentLeader, &BTreeMap::new(), &outages.read_back);
        }
        lines
    }
}

fn medians(samples: &[Sample]) -> Medians {
    let of = |figure: fn(&Sample) -> f64| median(samples.iter().map(figure).collect());
    let range = |figure: fn(&Sample) -> f64| {
        let all = || samples.iter().map(figure);
        [all().fold(f64::INFINITY, f64::min), all().fold(0.0, f64::max)]
    };
    let [per_second_lowest, per_second_highest] = range(|sample| sample.per_second);
    let mut errors = BTreeMap::<String, u64>::new();
    let mut read_back = ReadBack::default();
    for sample in samples {
        for (code, count) in &sample.errors {
            *errors.entry(code.clone()).or_default() += count;
        }
        read_back.add(&sample.read_back);
    }
    Medians {
        rounds: samples.len(),
        per_second: of(|sample| sample.per_second),
        per_second_lowest,
        per_second_highest,
        p50_ms: of(|sample| sample.p50_ms),
        p50_ms_range: range(|sample| sample.p50_ms),
        p99_ms: of(|sample| sample.p99_ms),
        p99_ms_range: range(|sample| sample.p99_ms),
        servers_us: of(|sample| sample.servers_us),
        servers_us_range: range(|sample| sample.servers_us),
        generator_us: of(|sample| sample.generator_us),
        catch_up_ms: of(|sample| sample.catch_up_ms),
        errors,
        errors_after_warm_up: samples.iter().map(|sample| sample.errors_after_warm_up).sum(),
        read_back,
    }
}

/// Returns the median. For an even number of values, that is the mean of the middle two.
fn median(mut values: Vec<f64>) -> f64 {
    assert!(!values.is_empty(), "a cell has at least one round");
    values.sort_by(f64::total_cmp);
    let middle = values.len() / 2;
    match values.len() % 2 {
        1 => values[middle],
        _ => f64::midpoint(values[middle - 1], values[middle]),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Returns a sample with this rate and these latencies.
    pub(crate) fn sample(per_second: f64, p50_ms: f64, p99_ms: f64) -> Sample {
        Sample {
            per_second,
            p50_ms,
            p99_ms,
            errors: BTreeMap::new(),
            errors_after_warm_up: 0,
            servers_us: 100.0,
            generator_us: 10.0,
            catch_up_ms: 7.0,
            read_back: ReadBack {
                asked: 3,
                held: 3,
                ..ReadBack::default()
            },
        }
    }

    /// Returns pauses with these gaps.
    pub(crate) fn outages(gaps_ms: &[f64]) -> Outages {
        Outages {
            gaps_ms: gaps_ms.to_vec(),
            read_back: ReadBack::default(),
        }
    }

    #[test]
    fn a_write_that_is_lost_in_a_failover_fails_the_run() {
        let (mut figures, mut lossy) = (Figures::default(), outages(&[400.0]));
        lossy.read_back.add_lies(1, vec!["message 7 is not there".into()]);
        figures.add_outages(SystemKind::Nats, &lossy);
        let line = "JetStream: a silent leader: not read back: message 7 is not there";
        assert_eq!(figures.failures(), [line]);
    }

    #[test]
    fn a_median_is_in_the_middle() {
        assert_eq!(median(vec![3.0]), 3.0);
        assert_eq!(median(vec![9.0, 1.0, 2.0]), 2.0);
        assert_eq!(median(vec![9.0, 1.0, 2.0, 4.0]), 3.0);
    }

    #[test]
    fn a_cell_has_the_median_of_each_figure_and_the_sum_of_its_errors() {
        let mut figures = Figures::default();
        for (rate, p50) in [(100.0, 5.0), (300.0, 1.0), (200.0, 9.0)] {
            let mut sample = sample(rate, p50, 2.0 * p50);
            sample.errors.insert("overloaded".into(), 2);
            figures.add(SystemKind::Quorate, Workload::Write64, sample);
        }
        assert_eq!(figures.medians(SystemKind::Etcd, Workload::Write64), None);
        let found = figures
            .medians(SystemKind::Quorate, Workload::Write64)
            .expect("it was measured");
        assert_eq!((found.rounds, found.per_second), (3, 200.0));
        assert_eq!((found.per_second_lowest, found.per_second_highest), (100.0, 300.0));
        assert_eq!((found.p50_ms, found.p99_ms), (5.0, 10.0));
        assert_eq!((found.p50_ms_range, found.p99_ms_range), ([1.0, 9.0], [2.0, 18.0]));
        assert_eq!(found.errors, [("overloaded".to_owned(), 6)].into());
        assert_eq!((found.read_back.asked, found.read_back.held), (9, 9));
        let line = "Quorate: writes, 64 clients: refused or failed: overloaded 6";
        assert_eq!(figures.failures(), [line]);

        let mut liar = sample(1.0, 1.0, 1.0);
        liar.read_back.add_lies(1, vec!["message 7 is not there".into()]);
        figures.add(SystemKind::Nats, Workload::Write1, liar);
        assert_eq!(figures.failures().len(), 2);
    }
}
