//! Shows a benchmark's progress on standard error: a bar on a terminal, otherwise a line every few seconds.

use std::io::{IsTerminal, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use quorate_bench::Live;
use tokio::task::JoinHandle;

/// The interval between updates of the progress bar.
const BAR_INTERVAL: Duration = Duration::from_secs(1);
/// The interval between progress lines if standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(3);

/// Prints a line to standard error.
pub(super) fn print_line(what: &str) {
    let _ = writeln!(std::io::stderr(), "{what}");
}

/// Shows progress until it is dropped.
pub(super) struct Progress {
    task: JoinHandle<()>,
    bar: Option<ProgressBar>,
}

impl Progress {
    /// Starts the display. `units` names what is counted, such as "messages". `total` is the expected duration, if
    /// known.
    pub(super) fn new(live: Arc<Live>, units: &'static str, total: Option<Duration>) -> Self {
        let bar = std::io::stderr().is_terminal().then(|| {
            let (bar, template) = match total {
                Some(total) => (ProgressBar::new(total.as_secs().max(1)), "{elapsed} {wide_bar} {msg}"),
                None => (ProgressBar::new_spinner(), "{elapsed} {spinner} {msg}"),
            };
            bar.with_style(ProgressStyle::with_template(template).expect("the template is well-formed"))
        });
        Self {
            task: tokio::spawn(show(live, units, bar.clone())),
            bar,
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.task.abort();
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

async fn show(live: Arc<Live>, units: &'static str, bar: Option<ProgressBar>) {
    let mut last = (live.units(), Instant::now());
    let pause = if bar.is_some() { BAR_INTERVAL } else { LINE_INTERVAL };
    loop {
        tokio::time::sleep(pause).await;
        let (now, done, errors) = (Instant::now(), live.units(), live.errors());
        let rate = (done - last.0) as f64 / (now - last.1).as_secs_f64();
        last = (done, now);
        let line = format!("{done} {units}, {rate:.0}/s, {errors} errors");
        match &bar {
            Some(bar) => {
                bar.set_message(line);
                bar.inc(BAR_INTERVAL.as_secs());
            }
            None => print_line(&line),
        }
    }
}
