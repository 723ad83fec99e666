//! Reports a failed command: one line on standard error, and an exit code that scripts can branch on. With `--output
//! json`, the line is a problem object as in the API.

use std::io::Write;
use std::process::ExitCode;
use std::sync::mpsc;
use std::time::Duration;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use quorate_client::Error;
use quorate_client::secret::{could_be_secret, redact, redact_quoted};
use quorate_client::wire::Problem;

use super::output::{Format, Output, escape_json, escape_text};

/// The exit code if the request was refused or is currently impossible. Nothing was applied.
const REFUSED: u8 = 1;
/// The exit code for an invalid command line. Nothing was applied.
const USAGE: u8 = 2;
/// The exit code if it is unknown whether a write was applied.
const UNKNOWN: u8 = 3;
/// The exit code if the command succeeded, but its result could not be written to standard output.
const OUTPUT_FAILED: u8 = 4;
/// The time-out for writing the last line to standard error. The process must exit even if the stream's reader hangs.
const LAST_LINE_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub enum Failure {
    Client(Error),
    /// The command line, or a file that it names, is invalid.
    Usage(String),
    /// A local operation failed, such as on a file, a socket or the terminal.
    Local(anyhow::Error),
    /// The command itself detected a failure. Holds an HTTP status and an error code in the style of the API, and a
    /// message.
    Detected(u16, &'static str, String),
    /// The command started an operation, and exits without knowing its outcome.
    OutcomeUnknown(String),
    /// A failure partway through a longer operation. `hint` says what was done and how to continue.
    WithHint {
        failure: Box<Failure>,
        hint: String,
    },
    /// Exit with this code and print nothing, for example because a child process has already reported its own error.
    Exit(u8),
    /// The reader closed standard output, as in `… | head`. This is not reported as an error.
    StdoutClosed,
    /// The operation succeeded, but its result could not be written to standard output.
    OutputFailed(std::io::Error),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Client(error)
    }
}

impl Failure {
    pub fn local(error: impl Into<anyhow::Error>) -> Self {
        Self::Local(error.into())
    }

    pub fn no_leader(why: String) -> Self {
        Self::Detected(503, "no_leader", why)
    }

    pub fn unavailable(why: String) -> Self {
        Self::Detected(503, "unavailable", why)
    }

    /// Creates a failure for a cluster that responds but has a problem.
    pub fn unhealthy(why: String) -> Self {
        Self::Detected(503, "unhealthy", why)
    }

    pub fn not_found(why: String) -> Self {
        Self::Detected(404, "not_found", why)
    }

    pub fn conflict(why: String) -> Self {
        Self::Detected(409, "conflict", why)
    }

    /// Creates a failure for stored data that is corrupt.
    pub fn damaged(why: String) -> Self {
        Self::Detected(422, "damaged", why)
    }

    /// Adds a hint that says what was done and how to continue.
    pub fn with_hint(self, hint: String) -> Self {
        match self {
            Failure::StdoutClosed => Failure::StdoutClosed,
            failure => Failure::WithHint {
                failure: Box::new(failure),
                hint,
            },
        }
    }

    /// Explains the refusal that a command with `--as` gets from a node that enforces accounts.
    pub fn with_hint_about_acting(self) -> Self {
        let hint = "--as and QUORATE_AS work only with `--auth open`. Leave them out to act as root on a node's \
                    machine. To act as a user, leave them out too, and set QUORATE_TOKEN from `quorate login USER` or \
                    `quorate key create USER NAME`";
        match self.text().contains("accounts are enforced") {
            true => self.with_hint(hint.to_owned()),
            false => self,
        }
    }

    fn code(&self) -> u8 {
        match self {
            Failure::Client(Error::Invalid(_)) | Failure::Usage(_) => USAGE,
            // Status 400 means invalid input, such as a name with a space. That input came from the command line.
            Failure::Client(Error::Refused(problem)) if problem.status == 400 => USAGE,
            Failure::Client(error) if error.outcome_unknown() => UNKNOWN,
            Failure::OutcomeUnknown(_) => UNKNOWN,
            Failure::Client(_) | Failure::Local(_) | Failure::Detected(..) => REFUSED,
            Failure::WithHint { failure, .. } => failure.code(),
            Failure::Exit(code) => *code,
            Failure::StdoutClosed => 0,
            Failure::OutputFailed(_) => OUTPUT_FAILED,
        }
    }

    /// Returns the message, without the program's name.
    pub fn text(&self) -> String {
        match self {
            // This program sends only paths and parameters that its own release knows.
            Failure::Client(error @ Error::Refused(problem))
                if problem.detail == "there is no such path"
                    || problem.detail.starts_with("unknown query parameter") =>
            {
                format!("{error}; check the endpoints, and whether a node still runs an older release")
            }
            // The node names the header that `--as` sets.
            Failure::Client(error) => error
                .to_string()
                .replace("the X-Quorate-User header", "--as and QUORATE_AS")
                .replace("X-Quorate-User", "--as"),
            Failure::Usage(text) | Failure::Detected(_, _, text) | Failure::OutcomeUnknown(text) => text.clone(),
            Failure::Local(error) => format!("{error:#}"),
            Failure::WithHint { failure, hint } => format!("{}; {hint}", failure.text()),
            Failure::Exit(_) | Failure::StdoutClosed => String::new(),
            Failure::OutputFailed(error) => {
                format!("the command succeeded, but failed to write the answer to standard output: {error}")
            }
        }
    }

    /// Returns the failure as an RFC 9457 problem object. If the cluster responded with such an object, that one is
    /// used.
    fn problem(&self) -> Problem {
        let made = |title: &str, status: u16, code: &str| Problem {
            type_: "about:blank".into(),
            title: title.into(),
            status,
            detail: self.text(),
            code: code.into(),
            request_id: String::new(),
            cause: None,
            retryable: false,
            outcome: "not_applied".into(),
        };
        match self {
            Failure::Client(Error::Refused(problem)) => (**problem).clone(),
            Failure::Client(Error::Unavailable {
                problem: Some(problem), ..
            }) => (**problem).clone(),
            Failure::Client(Error::Unavailable { problem: None, .. }) => Problem {
                retryable: true,
                ..made("Unavailable", 503, "unavailable")
            },
            Failure::Client(Error::OutcomeUnknown { .. }) | Failure::OutcomeUnknown(_) => Problem {
                retryable: true,
                outcome: "unknown".into(),
                ..made("Outcome unknown", 504, "commit_unknown")
            },
            Failure::Client(error @ Error::BadResponse { .. }) => {
                let outcome = if error.outcome_unknown() {
                    "unknown"
                } else {
                    "not_applied"
                };
                Problem {
                    outcome: outcome.into(),
                    ..made("Bad response", 502, "bad_response")
                }
            }
            Failure::Client(Error::Invalid(_)) | Failure::Usage(_) => made("Usage", 400, "usage"),
            Failure::Detected(status, code, _) => made("No", *status, code),
            Failure::OutputFailed(_) => Problem {
                outcome: "applied".into(),
                ..made("Answer not written", 500, "unprinted")
            },
            Failure::Local(_) | Failure::Exit(_) | Failure::StdoutClosed => made("Local failure", 500, "local"),
            Failure::WithHint { failure, hint } => {
                let problem = failure.problem();
                Problem {
                    detail: format!("{}; {hint}", problem.detail),
                    ..problem
                }
            }
        }
    }

    /// Returns the idempotency key with which a write of unknown outcome can be retried.
    fn key(&self) -> Option<&str> {
        match self {
            Failure::Client(Error::OutcomeUnknown { key, .. }) => key.as_deref(),
            Failure::WithHint { failure, .. } => failure.key(),
            _ => None,
        }
    }

    /// Prints the failure to standard error, and returns the exit code.
    pub fn report(&self, output: &Output) -> ExitCode {
        if !matches!(self, Failure::Exit(_) | Failure::StdoutClosed) {
            let line = match output.format() {
                Format::Table => format!("quorate: {}", escape_text(&self.text())),
                Format::Json => {
                    let mut problem = serde_json::to_value(self.problem()).expect("a problem is plain JSON");
                    if let Some(key) = self.key() {
                        problem["idempotency_key"] = key.into();
                    }
                    escape_json(&problem)
                }
            };
            // If standard error is not being read, the exit code still reports the failure.
            print_last_line(redact(&line).into_owned());
        }
        ExitCode::from(self.code())
    }
}

/// Prints a clap error and returns the exit code. `--help` and `--version` count as success, and everything else as a
/// usage error.
pub fn usage(error: &clap::Error) -> ExitCode {
    if !error.use_stderr() {
        let _ = error.print();
        return ExitCode::SUCCESS;
    }
    // `args()` would panic on an argument that is not UTF-8, which may be the very error being reported.
    let args = std::env::args_os().map(|arg| arg.to_string_lossy().into_owned());
    let args: Vec<String> = args.collect();
    // Rust's message for an invalid integer does not say what is expected.
    let text = without_secrets(error, &args).replace(
        "invalid digit found in string",
        "expected a whole number of digits only, without a unit",
    );
    if wants_json(args.into_iter(), std::env::var("QUORATE_OUTPUT").ok()) {
        let first = text.lines().next().unwrap_or_default().trim_start_matches("error: ");
        return Failure::Usage(first.to_owned()).report(&Output::new(Format::Json));
    }
    match text == error.to_string() {
        // The text is unchanged, so clap can print the error in colour.
        true => drop(error.print()),
        false => print_last_line(text.trim_end().to_owned()),
    }
    ExitCode::from(USAGE)
}

/// Prints the process's last line to standard error. The line is lost if that stream is closed or is not being read.
pub fn print_last_line(line: String) {
    let (done, wait) = mpsc::channel::<()>();
    let _ = std::thread::Builder::new().spawn(move || {
        let _ = writeln!(std::io::stderr(), "{line}");
        drop(done);
    });
    // Returns as soon as the sender is dropped, which also happens if the thread could not be started.
    let _ = wait.recv_timeout(LAST_LINE_TIMEOUT);
}

/// Returns clap's error text with secrets redacted. clap quotes the argument that it rejects, which may be a misplaced
/// secret.
fn without_secrets(error: &clap::Error, args: &[String]) -> String {
    let context = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => text.as_str(),
        _ => "",
    };
    let (refused, is_surplus) = match error.kind() {
        ErrorKind::UnknownArgument => {
            let argument = context(ContextKind::InvalidArg);
            (argument, !argument.starts_with("--"))
        }
        ErrorKind::InvalidSubcommand => (context(ContextKind::InvalidSubcommand), false),
        kind => (context(ContextKind::InvalidValue), kind == ErrorKind::TooManyValues),
    };
    // A password has no recognisable form. So if the command takes a password, treat any surplus argument as a secret.
    let takes_password = args.iter().any(|arg| arg == "login" || arg.contains("password"));
    let is_secret = could_be_secret(refused)
        || (is_surplus && takes_password)
        || context(ContextKind::InvalidArg).starts_with("--web-push ");
    let mut text = error.to_string();
    if is_secret && !refused.is_empty() {
        for quoted in [
            format!("'{refused}'"),
            format!("'-- {refused}'"),
            format!("{refused:?}"),
        ] {
            text = text.replace(&quoted, "'[redacted]'");
        }
    }
    redact_quoted(&text)
}

/// Returns whether a command line that failed to parse asks for JSON output.
fn wants_json(args: impl Iterator<Item = String>, env: Option<String>) -> bool {
    let mut format = env;
    let mut args = args.peekable();
    while let Some(arg) = args.next() {
        if arg == "--output" {
            format = args.peek().cloned();
        } else if let Some(value) = arg.strip_prefix("--output=") {
            format = Some(value.to_owned());
        }
    }
    format.as_deref() == Some("json")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused() -> Failure {
        refused_with(404)
    }

    fn refused_with(status: u16) -> Failure {
        let problem = serde_json::json!({
            "type": "about:blank", "title": "Not found", "status": status, "detail": "no room x", "code": "not_found",
            "request_id": "q", "retryable": false, "outcome": "not_applied",
        });
        Failure::Client(Error::Refused(serde_json::from_value(problem).expect("a problem")))
    }

    #[test]
    fn each_failure_has_its_exit_code() {
        let unknown = || {
            Failure::Client(Error::OutcomeUnknown {
                key: Some("k".into()),
                detail: "d".into(),
            })
        };
        let unavailable = Failure::Client(Error::Unavailable {
            detail: "d".into(),
            problem: None,
        });
        for (failure, code) in [
            (refused(), 1),
            (unavailable, 1),
            (Failure::no_leader("no leader".into()), 1),
            (Failure::conflict("they differ".into()), 1),
            (refused_with(400), 2),
            (refused_with(422), 1),
            (Failure::OutcomeUnknown("it goes on".into()), 3),
            (Failure::Usage("u".into()), 2),
            (Failure::Client(Error::Invalid("i".into())), 2),
            (unknown(), 3),
            (unknown().with_hint("run it again".into()), 3),
            (
                Failure::Client(Error::BadResponse {
                    detail: "d".into(),
                    write: true,
                }),
                3,
            ),
            (
                Failure::Client(Error::BadResponse {
                    detail: "d".into(),
                    write: false,
                }),
                1,
            ),
            (Failure::StdoutClosed, 0),
            (Failure::OutputFailed(std::io::ErrorKind::StorageFull.into()), 4),
            (Failure::Exit(143), 143),
        ] {
            assert_eq!(failure.code(), code, "{failure:?}");
        }
    }

    #[test]
    fn a_problem_keeps_the_servers_detail_and_the_idempotency_key() {
        let failure = refused().with_hint("3 lines sent".into());
        assert_eq!(failure.text(), "no room x (404 not_found); 3 lines sent");
        let problem = failure.problem();
        assert_eq!(
            (problem.code.as_str(), problem.status, problem.request_id.as_str()),
            ("not_found", 404, "q")
        );
        assert_eq!(problem.detail, "no room x; 3 lines sent");
        let unknown = Failure::Client(Error::OutcomeUnknown {
            key: Some("k".into()),
            detail: "d".into(),
        });
        assert_eq!(unknown.problem().outcome, "unknown");
        assert_eq!(unknown.with_hint(String::new()).key(), Some("k"));
        let unsettled = Failure::OutcomeUnknown("it goes on".into());
        assert_eq!(
            (unsettled.problem().outcome.as_str(), unsettled.key()),
            ("unknown", None)
        );
        let no = Failure::conflict("they differ".into()).problem();
        assert_eq!(
            (no.status, no.code.as_str(), no.detail.as_str()),
            (409, "conflict", "they differ")
        );
    }

    #[test]
    fn a_line_that_does_not_parse_may_still_ask_for_json() {
        let args = |line: &str| line.split(' ').map(str::to_owned).collect::<Vec<_>>().into_iter();
        assert!(wants_json(args("quorate frob --output json"), None));
        assert!(wants_json(args("quorate --output=json frob"), None));
        assert!(!wants_json(args("quorate frob --output"), None));
        assert!(wants_json(args("quorate frob"), Some("json".into())));
        assert!(!wants_json(args("quorate --output table"), Some("json".into())));
    }

    #[test]
    fn only_enforced_accounts_are_blamed_on_as() {
        let enforced = Failure::Detected(401, "unauthenticated", "accounts are enforced: sign in".into());
        let explained = enforced.with_hint_about_acting();
        assert!(explained.text().contains("work only with `--auth open`"));
        assert_eq!((explained.code(), explained.problem().status), (1, 401));
        assert_eq!(refused().with_hint_about_acting().text(), refused().text());
    }
}
