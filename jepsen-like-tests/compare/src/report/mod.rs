//! Formats a run's results as terminal text, as Markdown for docs/PERFORMANCE.md, as JSON and as a chart.

mod chart;
mod document;

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result};
use quorate_bench::ReadBack;
use quorate_bench::report::describe_errors;
use serde::Serialize;

use self::document::Document;
use crate::figures::{Figures, Medians, Outages, Sample};
use crate::flags::HEADLINE_ROUNDS;
use crate::machine::Machine;
use crate::system_kind::SystemKind;
use crate::targets::{Target, targets};
use crate::workload::Workload;

#[derive(Debug, Clone, Serialize)]
pub(crate) struct Settings {
    /// The number of finished rounds.
    pub(crate) rounds: u64,
    pub(crate) duration_s: f64,
    /// The number of finished rounds of the workloads `sustained-…`. Each figure also has its own number of rounds.
    pub(crate) sustained_rounds: u64,
    pub(crate) sustain_s: f64,
    pub(crate) warm_up_s: f64,
    pub(crate) rooms: u64,
    /// The number of rooms whose messages Quorate's feeds deliver.
    pub(crate) feed_rooms: u64,
    /// The number of readers in Quorate's chat workloads.
    pub(crate) readers: u64,
    pub(crate) threads: usize,
    pub(crate) sample: u64,
    pub(crate) value_bytes: usize,
}

#[derive(Debug, Serialize)]
pub(crate) struct Report<'a> {
    machine: &'a Machine,
    load_after: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    commit: Option<String>,
    settings: Settings,
    systems: Vec<SystemRow<'a>>,
    left_out: &'a [String],
    figures: Vec<Cell<'a>>,
    silent_leader: Vec<OutageRow<'a>>,
    targets: Vec<Target>,
    failures: Vec<String>,
    #[serde(skip)]
    chart: String,
}

#[derive(Debug, Serialize)]
struct OutageRow<'a> {
    system: SystemKind,
    median_ms: f64,
    max_ms: f64,
    #[serde(flatten)]
    outages: &'a Outages,
}

#[derive(Debug, Serialize)]
struct SystemRow<'a> {
    system: SystemKind,
    version: &'a str,
    promise: &'static str,
    settings: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    chat: Option<&'static str>,
}

#[derive(Debug, Serialize)]
struct Cell<'a> {
    work: Workload,
    system: SystemKind,
    medians: Medians,
    /// Quorate's rate divided by this system's rate.
    #[serde(skip_serializing_if = "Option::is_none")]
    quorate_ratio: Option<f64>,
    rounds: &'a [Sample],
}

impl<'a> Report<'a> {
    pub(crate) fn new(
        machine: &'a Machine,
        load_after: String,
        commit: Option<String>,
        versions: &'a BTreeMap<SystemKind, String>,
        left_out: &'a [String],
        settings: Settings,
        figures: &'a Figures,
    ) -> Self {
        let systems = versions.iter().map(|(system, version)| SystemRow {
            system: *system,
            version,
            promise: system.guarantee(),
            settings: system.settings(),
            chat: system.chat(),
        });
        let cells = figures.cells().filter_map(|(work, system, rounds)| {
            let medians = figures.medians(system, work)?;
            let quorate = figures
                .medians(SystemKind::Quorate, work)
                .filter(|_| system != SystemKind::Quorate);
            let ratio = quorate.map(|quorate| quorate.per_second / medians.per_second);
            Some(Cell {
                work,
                system,
                medians,
                quorate_ratio: ratio.filter(|ratio| ratio.is_finite()),
                rounds,
            })
        });
        let mut cells: Vec<_> = cells.collect();
        // The headline comes first.
        cells.sort_by_key(|cell| !cell.work.is_chat());
        let silent_leader = SystemKind::ALL.into_iter().filter_map(|system| {
            figures.outages(system).map(|outages| OutageRow {
                system,
                median_ms: outages.median_ms(),
                max_ms: outages.max_ms(),
                outages,
            })
        });
        Self {
            machine,
            load_after,
            commit,
            systems: systems.collect(),
            left_out,
            figures: cells,
            silent_leader: silent_leader.collect(),
            targets: targets(figures),
            failures: figures.failures(),
            chart: chart::svg(figures),
            settings,
        }
    }

    /// Writes `compare.json`, `compare.md` and `compare.svg` to this directory.
    pub(crate) fn write(&self, out: &Path) -> Result<()> {
        let json = serde_json::to_string_pretty(self).expect("all map keys are strings") + "\n";
        let markdown = self.document().markdown();
        for (name, content) in [
            ("compare.json", &json),
            ("compare.md", &markdown),
            ("compare.svg", &self.chart),
        ] {
            let path = out.join(name);
            std::fs::write(&path, content).with_context(|| format!("failed to write {}", path.display()))?;
        }
        Ok(())
    }

    /// Renders the report for a terminal.
    pub(crate) fn text(&self) -> String {
        self.document().text()
    }

    fn document(&self) -> Document {
        let mut document = Document::default();
        for failure in &self.failures {
            document.paragraph(format!("FAILED: {failure}."));
        }
        document.paragraph(self.describe_setup());
        let header = [
            "system",
            "version",
            "when a write is answered, it is …",
            "set up and asked",
            "in the chat workloads",
        ];
        let rows = self.systems.iter().map(|row| {
            let title = row.system.title();
            [title, row.version, row.promise, row.settings, row.chat.unwrap_or("–")]
                .map(str::to_owned)
                .to_vec()
        });
        document.table(&header, rows.collect());
        for line in self.left_out {
            document.paragraph(format!("{line}."));
        }
        let header = [
            "work",
            "system",
            "rounds",
            "a second (lowest–highest)",
            "p50 ms",
            "p99 ms",
            "CPU µs: servers",
            "generator",
            "caught up after ms",
            "errors",
            "read back",
            "Quorate's rate ÷ this",
        ];
        if !self.figures.is_empty() {
            document.table(&header, self.figures.iter().map(Cell::row).collect());
        }
        let is_unsure = |cell: &Cell| cell.work == Workload::Chat64 && (cell.rounds.len() as u64) < HEADLINE_ROUNDS;
        if self.figures.iter().any(is_unsure) {
            document.paragraph(format!(
                "The headline has fewer than {HEADLINE_ROUNDS} rounds, which is too few to publish."
            ));
        }
        if !self.silent_leader.is_empty() {
            let header = [
                "a silent leader",
                "ms without an acknowledged write: median",
                "max",
                "pauses",
                "read back",
                "client",
            ];
            let without_failover = [SystemKind::Bare, SystemKind::Postgres].map(|system| {
                [system.title(), "–", "–", "–", "–", system.failover()]
                    .map(str::to_owned)
                    .to_vec()
            });
            let rows = self.silent_leader.iter().map(OutageRow::row);
            document.table(&header, rows.chain(without_failover).collect());
        }
        let header = ["what was to be reached", "asked", "found", ""];
        let rows = self.targets.iter().map(|target| {
            let verdict = target.verdict.title().to_owned();
            vec![
                target.what.clone(),
                target.format_bound(),
                target.format_found(),
                verdict,
            ]
        });
        document.table(&header, rows.collect());
        document
    }

    fn describe_setup(&self) -> String {
        let (machine, settings) = (self.machine, &self.settings);
        let commit = self
            .commit
            .as_deref()
            .map(|commit| format!("Commit {commit}; "))
            .unwrap_or_default();
        format!(
            "{commit}{} cores ({}), {} MB of memory, Linux {}, {}; 4 KiB appended and synced (fdatasync) take {:.0} µs at the median, \
             {:.0} µs at p99; load average {} before and {} after. Servers and generator ({} thread{}) share the machine. {} \
             round{} of {} s after {} s of warm-up, medians; values of {} bytes, {} rooms; up to {} of what was acknowledged in each work and \
             round read back. CPU time counts until every node has caught up. Quorate's feeds deliver the messages of {} room{}. \
             Chat and sustained workloads run for {} s on a new cluster. In the chat workloads, all systems get the same texts, and \
             Quorate has {} reader{}.",
            machine.cores,
            machine.processor,
            machine.memory_mb,
            machine.kernel,
            machine.disk,
            machine.fdatasync_p50_us,
            machine.fdatasync_p99_us,
            machine.load_before,
            self.load_after,
            settings.threads,
            plural(settings.threads as u64),
            settings.rounds,
            plural(settings.rounds),
            settings.duration_s,
            settings.warm_up_s,
            settings.value_bytes,
            settings.rooms,
            settings.sample,
            settings.feed_rooms,
            plural(settings.feed_rooms),
            settings.sustain_s,
            settings.readers,
            plural(settings.readers),
        )
    }
}

impl Cell<'_> {
    fn row(&self) -> Vec<String> {
        let of = &self.medians;
        let ranged = |median: f64, [lowest, highest]: [f64; 2], digits: usize| {
            format!("{median:.digits$} ({lowest:.digits$}–{highest:.digits$})")
        };
        vec![
            self.work.title().to_owned(),
            self.system.title().to_owned(),
            of.rounds.to_string(),
            ranged(of.per_second, [of.per_second_lowest, of.per_second_highest], 0),
            ranged(of.p50_ms, of.p50_ms_range, 2),
            ranged(of.p99_ms, of.p99_ms_range, 2),
            ranged(of.servers_us, of.servers_us_range, 0),
            format!("{:.0}", of.generator_us),
            format!("{:.0}", of.catch_up_ms),
            describe_errors(&of.errors),
            describe_read_back(&of.read_back),
            self.quorate_ratio
                .map_or_else(String::new, |ratio| format!("{ratio:.2}")),
        ]
    }
}

impl OutageRow<'_> {
    fn row(&self) -> Vec<String> {
        vec![
            self.system.title().to_owned(),
            format!("{:.0}", self.median_ms),
            format!("{:.0}", self.max_ms),
            self.outages.gaps_ms.len().to_string(),
            describe_read_back(&self.outages.read_back),
            self.system.failover().to_owned(),
        ]
    }
}

fn describe_read_back(back: &ReadBack) -> String {
    match (back.asked, back.is_good()) {
        (0, true) => "–".to_owned(),
        (asked, true) => format!("all {asked}"),
        (asked, false) => format!("{} of {asked}; {} WRONG, {} unread", back.held, back.lies, back.unread),
    }
}

fn plural(count: u64) -> &'static str {
    if count == 1 { "" } else { "s" }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::figures::tests::{outages, sample};

    fn machine() -> Machine {
        Machine {
            processor: "A Processor".into(),
            cores: 2,
            memory_mb: 1000,
            kernel: "6.1".into(),
            disk: "ext4 on /dev/vda".into(),
            fdatasync_p50_us: 200.0,
            fdatasync_p99_us: 900.0,
            load_before: "0.1 0.2 0.3".into(),
        }
    }

    const SETTINGS: Settings = Settings {
        rounds: 3,
        duration_s: 8.0,
        sustained_rounds: 1,
        sustain_s: 60.0,
        warm_up_s: 1.0,
        rooms: 10,
        feed_rooms: 1,
        readers: 10,
        threads: 1,
        sample: 300,
        value_bytes: 256,
    };

    #[test]
    fn one_run_is_written_for_people_for_the_documentation_and_for_programs() {
        let mut figures = Figures::default();
        for (quorate, etcd) in [(9_000.0, 4_000.0), (10_000.0, 5_000.0), (30_000.0, 4_500.0)] {
            figures.add(SystemKind::Quorate, Workload::Write64, sample(quorate, 5.0, 9.0));
            let mut other = sample(etcd, 12.0, 40.0);
            other.errors.insert("unavailable".into(), 1);
            figures.add(SystemKind::Etcd, Workload::Write64, other);
        }
        figures.add_outages(SystemKind::Etcd, &outages(&[1200.0, 1900.0]));
        figures.add_outages(SystemKind::Etcd, &outages(&[1000.0]));
        let versions = [
            (SystemKind::Quorate, "0.1.0".to_owned()),
            (SystemKind::Etcd, "3.4.23".to_owned()),
        ]
        .into();
        let machine = machine();
        let commit = Some("abc123".to_owned());
        let left_out = ["Left out: JetStream, which is too old".to_owned()];
        let load = "1 1 1".to_owned();
        let report = Report::new(&machine, load, commit, &versions, &left_out, SETTINGS, &figures);

        let markdown = report.document().markdown();
        let row = "| writes, 64 clients | etcd | 3 | 4500 (4000–5000) | 12.00 (12.00–12.00) | 40.00 (40.00–40.00) | 100 (100–100) | \
                   10 | 7 | unavailable 3 | all 9 | 2.22 |";
        assert!(markdown.lines().any(|line| line == row), "{markdown}");
        let row = "| writes, 64 clients: rate, divided by etcd's | at least 2.20 (aim: 3.00) | 2.22 | reached |";
        assert!(markdown.lines().any(|line| line == row), "{markdown}");
        let start = "FAILED: etcd: writes, 64 clients: refused or failed: unavailable 3.\n\nCommit abc123; 2 cores (A Processor)";
        assert!(markdown.starts_with(start), "{markdown}");
        assert!(
            markdown.contains("| etcd | 3.4.23 | synced (fdatasync) by 2 of 3 nodes"),
            "{markdown}"
        );

        assert!(
            markdown.contains("\n\nLeft out: JetStream, which is too old.\n\n"),
            "{markdown}"
        );

        for row in [
            "\n| etcd | 1200 | 1900 | 3 |",
            "\n| PostgreSQL | – | – | – | – | not measured: it has no failover of its own |",
        ] {
            assert!(markdown.contains(row), "{markdown}");
        }

        let text = report.text();
        for words in ["10000 (9000–30000)", "not measured", "3 rounds of 8 s", "fdatasync"] {
            assert!(text.contains(words), "{words}: {text}");
        }

        let out = tempfile::tempdir().expect("a directory");
        report.write(out.path()).expect("it can be written to");
        let json = std::fs::read(out.path().join("compare.json")).expect("it is there");
        let json: serde_json::Value = serde_json::from_slice(&json).expect("it is JSON");
        let etcd = &json["figures"][1];
        assert_eq!((&etcd["work"], &etcd["system"]), (&"write-64".into(), &"etcd".into()));
        assert_eq!(etcd["medians"]["per_second"], 4500.0);
        assert_eq!(etcd["rounds"].as_array().expect("a list").len(), 3);
        assert_eq!(json["targets"].as_array().expect("a list").len(), 33);
        assert_eq!(json["silent_leader"][0]["median_ms"], 1200.0);
        assert_eq!(json["settings"]["value_bytes"], 256);
        assert_eq!(json["left_out"][0], left_out[0]);

        let chart = std::fs::read_to_string(out.path().join("compare.svg")).expect("it is there");
        // The bar of etcd's 4,500 writes has 0.45 of the length of Quorate's.
        for part in ["width='470'", "width='212'", ">4500<", "a silent leader"] {
            assert!(chart.contains(part), "{part}: {chart}");
        }
        assert!(!chart.contains("256 clients"), "{chart}");
    }
}
