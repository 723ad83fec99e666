//! `quorate serve --check`: finds the problems that starting the node would run into, without binding an address or
//! changing a file. The settings have already been validated by the code that a real start uses.

pub(in crate::cli) mod addresses;
mod certificates;
mod files;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::{Output, escape_text};
use quorate_client::secret::redact;
use raft_node::config::Config;
use raft_node::keys::dir::{KeyOptions, member_urls};
use serde::Serialize;

/// The results of the check. Each text names the setting, the problem, and how to fix it.
#[derive(Debug, Default, Serialize)]
struct Findings {
    /// Problems that would keep the node from starting, or make clients or peers refuse it.
    errors: Vec<String>,
    warnings: Vec<String>,
    /// Whether a process has locked the data directory. That process probably holds the ports too.
    running: bool,
}

impl Findings {
    fn error(&mut self, text: impl AsRef<str>) {
        self.errors.push(redact(text.as_ref()).into_owned());
    }

    fn warn(&mut self, text: impl AsRef<str>) {
        self.warnings.push(redact(text.as_ref()).into_owned());
    }

    /// Returns the value of `result`, or records its error under `setting` and returns `None`.
    fn record_error<T>(&mut self, setting: &str, result: Result<T, String>) -> Option<T> {
        result.map_err(|why| self.error(format!("{setting}: {why}"))).ok()
    }
}

/// Returns the warning for a node with `--replace-if-empty` that has no data. Only a directory of keys shows whether it
/// has been a member.
pub(super) fn new_id_warning(config: &Config, keys: Option<&KeyOptions>) -> Option<String> {
    let may_be_member = keys.is_none_or(|keys| member_urls(&keys.dir).is_ok_and(|urls| !urls.is_empty()));
    (may_be_member && quorate_storage::node_dir::NodeDir::has_no_data_in(&config.data_dir)).then(|| {
        format!(
            "data-dir: {} has no data. If this node has been a member, it joins again under a new id: mount its \
             disk, unless that is lost",
            config.data_dir.display()
        )
    })
}

pub(super) fn run(
    config: &Config,
    keys: Option<&KeyOptions>,
    advice: Vec<String>,
    output: &Output,
) -> Result<(), Failure> {
    let mut findings = Findings::default();
    advice.into_iter().for_each(|advice| findings.warn(advice));
    files::check(config, &mut findings);
    addresses::check(config, &mut findings);
    certificates::check(config, keys, &mut findings);

    let printed = output.value(&findings, || {
        let errors = findings
            .errors
            .iter()
            .map(|text| format!("error: {}", escape_text(text)));
        let warnings = findings
            .warnings
            .iter()
            .map(|text| format!("warning: {}", escape_text(text)));
        let verdict = findings.errors.is_empty().then(|| match findings.running {
            true => format!(
                "node {} is running, and would start again with these settings",
                config.id
            ),
            false => format!("node {} would start", config.id),
        });
        errors.chain(warnings).chain(verdict).collect::<Vec<_>>().join("\n")
    });
    // Errors take priority over a failure to print, so that a closed pipe (`| head`) cannot cause exit code 0.
    match findings.errors.len() {
        0 => printed,
        count => Err(Failure::Detected(
            422,
            "invalid",
            format!(
                "node {} would not start or not be usable: {count} {}",
                config.id,
                if count == 1 { "error" } else { "errors" }
            ),
        )),
    }
}
