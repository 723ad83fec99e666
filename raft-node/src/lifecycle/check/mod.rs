//! `quorate serve --check`: finds the problems that starting the node would run into, without binding an address or
//! changing a file. The settings have already been validated by the code that a real start uses.

pub mod addresses;
mod certificates;
mod files;

use quorate_client::secret::redact;
use quorate_storage::node_dir::NodeDir;
use serde::Serialize;

use super::self_replacement::successor_in_directory;
use super::serve::RunOptions;
use crate::config::Config;
use crate::keys::dir::{KeyOptions, member_urls};

/// The results of the check. Each text names the setting, the problem, and how to fix it.
#[derive(Debug, Default, Serialize)]
pub struct Findings {
    /// Problems that would keep the node from starting, or make clients or peers refuse it.
    pub errors: Vec<String>,
    pub warnings: Vec<String>,
    /// Whether a process has locked the data directory. That process probably holds the ports too.
    pub running: bool,
}

/// Checks the node. `advice` holds the warnings about its settings. If the node has replaced itself, `config` gets its
/// present id.
pub fn run(config: &mut Config, options: &RunOptions, mut advice: Vec<String>) -> Findings {
    let quarantine = NodeDir::quarantine_in(&config.data_dir);
    advice.extend(quarantine.map(|it| format!("data-dir: the node is in quarantine, because {}", it.reason)));
    config.id = successor_in_directory(config).unwrap_or(config.id);
    if options.replace_if_empty {
        advice.extend(new_id_warning(config, options.keys.as_ref()));
    }
    let mut findings = Findings::default();
    advice.into_iter().for_each(|advice| findings.warn(advice));
    files::check(config, &mut findings);
    addresses::check(config, options.metrics_addr, &mut findings);
    certificates::check(config, options.keys.as_ref(), &mut findings);
    findings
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
fn new_id_warning(config: &Config, keys: Option<&KeyOptions>) -> Option<String> {
    let may_be_member = keys.is_none_or(|keys| member_urls(&keys.dir).is_ok_and(|urls| !urls.is_empty()));
    (may_be_member && NodeDir::has_no_data_in(&config.data_dir)).then(|| {
        format!(
            "data-dir: {} has no data. If this node has been a member, it joins again under a new id: mount its \
             disk, unless that is lost",
            config.data_dir.display()
        )
    })
}
