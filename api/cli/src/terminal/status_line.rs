//! Shows the progress of work that the cluster does, in words, on standard error: a spinner on a terminal, otherwise at
//! most one line every few seconds. Shows nothing with `--output json`, because programs parse standard error for errors.

use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

use crate::terminal::output::{Format, escape_text};
use indicatif::{ProgressBar, ProgressStyle};

/// The minimum time between two progress lines when standard error is not a terminal.
const LINE_PAUSE: Duration = Duration::from_secs(3);
/// The time between two frames of the spinner.
const SPINNER_INTERVAL: Duration = Duration::from_millis(100);

pub enum StatusLine {
    Nothing,
    Spinner(ProgressBar),
    Lines { last: Option<(Instant, String)> },
}

impl StatusLine {
    pub fn new(format: Format) -> Self {
        if format == Format::Json {
            return Self::Nothing;
        }
        if !std::io::stderr().is_terminal() {
            return Self::Lines { last: None };
        }
        let style =
            ProgressStyle::with_template("{spinner} {elapsed}  {wide_msg}").expect("the template is well-formed");
        let spinner = ProgressBar::new_spinner().with_style(style);
        spinner.enable_steady_tick(SPINNER_INTERVAL);
        Self::Spinner(spinner)
    }

    pub fn report(&mut self, words: &str) {
        let words = escape_text(words);
        match self {
            Self::Nothing => {}
            Self::Spinner(spinner) => spinner.set_message(words),
            Self::Lines { last } => {
                let is_news = last
                    .as_ref()
                    .is_none_or(|(at, said)| *said != words && at.elapsed() >= LINE_PAUSE);
                if is_news {
                    let _ = writeln!(std::io::stderr(), "{words}");
                    *last = Some((Instant::now(), words));
                }
            }
        }
    }
}

impl Drop for StatusLine {
    fn drop(&mut self) {
        if let Self::Spinner(spinner) = self {
            spinner.finish_and_clear();
        }
    }
}
