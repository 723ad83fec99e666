//! Sets up a node's logging. A dedicated thread writes the lines to standard error, so that a stalled reader (a full
//! pipe, a hung journald) cannot delay requests and heartbeats. Lines that do not fit in the queue are dropped and
//! counted.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{IsTerminal, Write};
use std::panic::{self, PanicHookInfo};
use std::thread;
use std::time::Duration;

use quorate_cli::terminal::exit::Failure;
use quorate_client::secret::{redact, redact_quoted};
use tracing_appender::non_blocking::{ErrorCounter, NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;

use crate::tasks::wait_at_most;

/// The maximum number of queued lines. Further lines are dropped. At the default log level only a stalled reader fills
/// the queue; a filter such as `debug` can fill it under load. `tracing_appender` limits lines, not bytes.
const QUEUED_LINES_MAX: usize = 4096;
/// How long to wait at exit for queued lines to be written. Longer than the time-out of `tracing_appender` itself.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// The default log filter. It limits openraft to errors, because openraft logs every failed heartbeat. The node itself
/// logs what operators need to know about those failures.
const FILTER: &str = "info,openraft=error";
/// These modules log an error for each call that finds the Raft core stopped, also in a graceful shutdown. The node
/// itself logs why a core has failed. They are off unless the filter names a module of openraft.
const MUTED_MODULES: [&str; 2] = ["openraft::raft::", "openraft::core::heartbeat"];

/// The text of the panic that Tokio raises in a task that waits for a timer after the runtime has shut down.
const RUNTIME_HAS_SHUT_DOWN: &str = "A Tokio 1.x context was found, but it is being shutdown.";

/// A guard that writes the queued lines when it is dropped, after the node has stopped.
pub struct Logging {
    writer: Option<WorkerGuard>,
    dropped: ErrorCounter,
}

impl Logging {
    /// Starts to log JSON or text. The default is text on a terminal, and JSON elsewhere.
    pub fn start(is_json: Option<bool>, filter: Option<&str>) -> Result<Self, Failure> {
        let filter = parse_filter(filter).map_err(Failure::Usage)?;
        let on_terminal = std::io::stderr().is_terminal();
        let (lines, writer) = NonBlockingBuilder::default()
            .lossy(true)
            .buffered_lines_limit(QUEUED_LINES_MAX)
            .thread_name("log-lines")
            .finish(Redacting(std::io::stderr()));
        let dropped = lines.error_counter();
        let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(lines);
        match is_json.unwrap_or(!on_terminal) {
            true => builder.json().flatten_event(true).try_init(),
            false => builder.with_ansi(on_terminal).try_init(),
        }
        .map_err(|error| Failure::Local(anyhow::anyhow!("failed to start logging: {error}")))?;
        panic::set_hook(Box::new(log_panic));
        Ok(Self {
            writer: Some(writer),
            dropped,
        })
    }

    /// Returns a function that reports the number of lines dropped since the start.
    pub(super) fn count_dropped(&self) -> impl Fn() -> u64 + Send + Sync + 'static {
        let dropped = self.dropped.clone();
        move || dropped.dropped_lines() as u64
    }
}

impl Drop for Logging {
    fn drop(&mut self) {
        let writer = self.writer.take();
        // If the queue is full, `tracing_appender` prints a notice to standard output, which may block too.
        wait_at_most(FLUSH_TIMEOUT, || drop(writer));
    }
}

pub fn parse_filter(filter: Option<&str>) -> Result<EnvFilter, String> {
    let text = filter.unwrap_or(FILTER);
    let mut filter = EnvFilter::try_new(text).map_err(|error| format!("log-filter: {error}"))?;
    if !text.contains("openraft::") {
        for module in MUTED_MODULES {
            filter = filter.add_directive(format!("{module}=off").parse().expect("the directive is valid"));
        }
    }
    // The library of MCP logs several lines for each request, which can hold the texts of messages.
    Ok(filter.add_directive("rmcp=off".parse().expect("the directive is valid")))
}

/// Returns a warning about a word that is neither a level nor one of our modules. `EnvFilter` takes any such word as
/// the start of a module's name, so the filter `warning` turns off all logging.
pub fn filter_warning(filter: &str) -> Option<String> {
    let word = filter.split(',').map(str::trim).find(|word| {
        let is_ours = |name: &&str| word.starts_with(name) || name.starts_with(word);
        !word.contains(['=', '[', ']'])
            && word.parse::<LevelFilter>().is_err()
            && !["quorate", "raft_node", "openraft"].iter().any(is_ours)
    })?;
    Some(redact_quoted(&format!(
        "log-filter: {word:?} is neither a level nor a module of Quorate, so the node may log nothing: the levels are \
         error, warn, info, debug and trace"
    )))
}

/// A writer that removes secrets which a library or a URL has put into a log line. Each write is one whole line.
struct Redacting<W>(W);

impl<W: Write> Write for Redacting<W> {
    fn write(&mut self, line: &[u8]) -> std::io::Result<usize> {
        self.0.write_all(redact(&String::from_utf8_lossy(line)).as_bytes())?;
        Ok(line.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        self.0.flush()
    }
}

/// Logs a panic as an ordinary log line. The default hook writes directly to standard error, and could block forever.
fn log_panic(panic: &PanicHookInfo<'_>) {
    let thread = thread::current();
    let thread = thread.name().unwrap_or("?");
    let at = panic.location().map(ToString::to_string).unwrap_or_default();
    let text = panic.payload_as_str().unwrap_or("(the panic payload is not a string)");
    // The runtime shuts down after the node has stopped, and drops each task at an `await`. It cannot drop a task that
    // is inside `block_in_place`. That task runs on, and the next timer ends it by a panic, which is equally harmless.
    if text == RUNTIME_HAS_SHUT_DOWN {
        return tracing::debug!(thread, at, "a task was cancelled after the node had stopped");
    }
    // Captures a backtrace only if RUST_BACKTRACE is set, like the default hook.
    let trace = Backtrace::capture();
    let backtrace = (trace.status() == BacktraceStatus::Captured).then(|| tracing::field::display(trace));
    tracing::error!(thread, at, backtrace, "panicked: {text}");
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;

    #[derive(Clone, Default)]
    struct Written(Arc<Mutex<Vec<u8>>>);

    impl Write for Written {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().expect("no writer panics").extend(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_word_that_is_no_level_and_no_module_causes_a_warning() {
        for filter in ["warning", "raft_node=debug,verbose"] {
            assert!(filter_warning(filter).is_some(), "{filter}");
        }
        for filter in [
            FILTER,
            "",
            "WARN",
            "off",
            "raft",
            "info,quorate_api::push",
            "hyper=debug",
        ] {
            assert_eq!(filter_warning(filter), None, "{filter}");
        }
    }

    #[test]
    fn a_line_loses_its_secrets_and_stays_json() {
        let error = format!(
            "{:?} and {:?}",
            "https://ada:tea@a.example", "-----BEGIN PRIVATE KEY-----\ntea"
        );
        let mut lines = Redacting(Vec::new());
        let line = serde_json::json!({ "error": error }).to_string();
        lines.write_all(line.as_bytes()).expect("writing to a Vec cannot fail");
        let line: serde_json::Value = serde_json::from_slice(&lines.0).expect("one line of JSON");
        let error = line["error"].as_str().expect("a text");
        assert!(error.contains("a.example") && !error.contains("tea"), "{error}");
    }

    /// Runs `work`, which must panic, on a thread named `unlucky`. Returns what the default level of the log shows.
    fn log_of_panic(work: fn()) -> Vec<u8> {
        // All tests of a process share the panic hook.
        static HOOK: Mutex<()> = Mutex::new(());
        let _only_user = HOOK.lock();
        let written = Written::default();
        let lines = written.clone();
        let subscriber = tracing_subscriber::fmt()
            .json()
            .flatten_event(true)
            .with_writer(move || lines.clone())
            .finish();
        let before = panic::take_hook();
        panic::set_hook(Box::new(log_panic));
        let ended = thread::Builder::new()
            .name("unlucky".to_owned())
            .spawn(move || tracing::subscriber::with_default(subscriber, work));
        let ended = ended.expect("a thread").join();
        panic::set_hook(before);
        assert!(ended.is_err());
        written.0.lock().expect("no writer panics").clone()
    }

    #[test]
    fn a_task_that_outlives_the_runtime_is_not_logged_as_a_panic() {
        let written = log_of_panic(|| {
            let runtime = tokio::runtime::Runtime::new().expect("a runtime");
            let handle = runtime.handle().clone();
            drop(runtime);
            handle.block_on(async { tokio::time::sleep(Duration::from_secs(1)).await });
        });
        assert_eq!(String::from_utf8_lossy(&written), "");
    }

    #[test]
    fn a_panic_is_logged_as_a_line_of_json() {
        let written = log_of_panic(|| panic!("the sky\nfell"));
        let line: serde_json::Value = serde_json::from_slice(&written).expect("one line of JSON");
        assert_eq!(line["level"], "ERROR");
        assert_eq!(line["message"], "panicked: the sky\nfell");
        assert_eq!(line["thread"], "unlucky");
        assert!(
            line["at"].as_str().expect("a location").contains("logging.rs:"),
            "{line}"
        );
    }
}
