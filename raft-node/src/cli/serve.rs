//! `quorate serve`: runs a node. Each setting can be given under the same name as a flag, an environment variable
//! (`QUORATE_…`) or a key in a TOML file. Flags override the environment, and the environment overrides the file.
//!
//! [`settings`] declares the settings, and [`validation`] turns them into a node's configuration.

pub(super) mod check;
mod issuers;
mod keys;
mod logging;
mod root_token;
pub(super) mod settings;
#[cfg(test)]
mod tests;
mod validation;
mod variables;

use std::num::{NonZeroU8, NonZeroUsize};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::secret;
use quorate_service::auth::passkeys::relying_party;
use quorate_service::push::web_push::contact_warning;
use raft_node::backup::cipher::Key;
use raft_node::config::InvalidConfig;
use raft_node::lifecycle::self_replacement;
use raft_node::repair::MustRestart;

use self::logging::Logging;
use self::settings::{Overrides, read_file_and_text};

const EXAMPLES: &str = "\
Example (the first of three nodes; the others differ in id, addresses and directory):
  V=1=127.0.0.1:7201=http://127.0.0.1:7101
  V=$V,2=127.0.0.1:7202=http://127.0.0.1:7102
  V=$V,3=127.0.0.1:7203=http://127.0.0.1:7103
  quorate serve --id 1 --data-dir data/node-1 --initial-cluster $V \\
    --client-addr 127.0.0.1:7101 --peer-addr 127.0.0.1:7201

Each setting can also be given as an environment variable (QUORATE_DATA_DIR for --data-dir) or as a
key in the --config file (data_dir = \"data/node-1\"). Flags override the environment, and the
environment overrides the file. An unknown key in the file is an error, and an unknown variable
gets a warning.

BYTES, SECONDS and MS (milliseconds) are plain numbers, without a unit. A flag that may be repeated
takes comma-separated values in its variable, and a list in the file.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Serve {
    /// TOML file to read settings from
    #[arg(long, env = "QUORATE_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Check the settings, secret files, certificates, addresses and data directory instead of starting. The exit code
    /// is 0 only if the node would start. Run this as the node's system user. It is safe while the node is running
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    settings: Overrides,
}

impl Serve {
    /// Runs the node until it is asked to stop, or only checks its settings with `--check`. `ca_file` holds the
    /// authorities to trust for `https://` addresses.
    pub(crate) fn run(self, ca_file: Option<PathBuf>, output: &Output) -> Result<(), Failure> {
        let (file, text) = self
            .config
            .as_deref()
            .map(read_file_and_text)
            .transpose()?
            .unwrap_or_default();
        let shared = self.settings.shared(&text);
        let settings = self.settings.or(file);
        let (format, filter) = (settings.logs.log_format, settings.logs.log_filter.clone());
        let worker_threads = settings
            .node
            .worker_threads
            .map_or_else(worker_threads_default, NonZeroU8::get);
        let token_file = settings.accounts.root_token_file.clone();
        let invalid = |error: InvalidConfig| Failure::Usage(secret::redact_quoted(&error.0));
        let mut options = settings.run_options().map_err(invalid)?;
        let mut config = settings.into_config().map_err(invalid)?;
        config.tls.ca_file = ca_file;
        if let Some(keys) = &mut options.keys {
            keys.shared_settings = shared.to_string();
        } else if options.replace_if_empty {
            let flag = if options.repair.replace_if_damaged {
                "replace-if-damaged"
            } else {
                "replace-if-empty"
            };
            let named = |error: anyhow::Error| Failure::Usage(error.to_string().replace("replace-if-empty", flag));
            self_replacement::check(&config).map_err(named)?;
        }
        let mut advice = config.advice();
        advice.extend(variables::warnings(&super::definition(), std::env::vars_os()));
        advice.extend(token_file.as_deref().and_then(root_token::warning));
        advice.extend(issuers::warnings(&config.accounts.issuers));
        if let Some(url) = &options.service.public_url {
            advice.extend(relying_party(Some(url)).err().map(|why| format!("public-url: {why}")));
        }
        advice.extend(token_file.as_ref().and_then(|_| root_token::ignored_variable_warning()));
        advice.extend(config.accounts.push_contact.as_deref().and_then(contact_warning));
        // A node must start although its backups cannot work.
        let key = options
            .backup_key_file
            .as_deref()
            .map(|path| Key::read("backup-key-file", path));
        advice.extend(key.and_then(Result::err).map(|failure| failure.text()));
        let filter_warning = filter.as_deref().and_then(logging::filter_warning);
        if self.check {
            advice.extend(filter_warning);
            let quarantine = quorate_storage::node_dir::NodeDir::quarantine_in(&config.data_dir);
            advice.extend(quarantine.map(|it| format!("data-dir: the node is in quarantine, because {}", it.reason)));
            logging::parse_filter(filter.as_deref()).map_err(Failure::Usage)?;
            if options.replace_if_empty {
                config.id = self_replacement::successor_in_directory(&config).unwrap_or(config.id);
                advice.extend(check::new_id_warning(&config, options.keys.as_ref()));
            }
            return check::run(&config, options.keys.as_ref(), advice, output);
        }
        let logging = Logging::start(format, filter.as_deref())?;
        if let Some(warning) = filter_warning {
            // The filter itself may suppress a warning in the log.
            output.warn("log_filter", &warning);
        }
        for advice in advice {
            tracing::warn!("{advice}");
        }
        if let Some((path, root)) = token_file.zip(config.accounts.root_token.clone()) {
            root_token::watch_file(path, root).map_err(Failure::local)?;
        }
        quorate_service::admission::background::enable(quorate_storage::lower_thread_priority);
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(worker_threads.into())
            .enable_all()
            .build()
            .map_err(Failure::local)?;
        // The runtime must be dropped before the process exits. A thread that is still inside RocksDB while static
        // objects are destroyed would abort the process.
        let dropped = logging.count_dropped();
        match runtime.block_on(raft_node::lifecycle::serve::run_with(config, options, dropped)) {
            Err(error) if error.is::<MustRestart>() => {
                tracing::warn!("{error:#}");
                drop(logging);
                Err(Failure::Local(
                    error.context(format!("failed to restart ({})", restart())),
                ))
            }
            ended => ended.map_err(Failure::Local),
        }
    }
}

/// Replaces this process with a new run of the same program and arguments. Returns only if that fails.
fn restart() -> std::io::Error {
    // The path keeps the name of the process. If the file was replaced, the link still leads to the running build.
    let program = std::env::current_exe().ok().filter(|path| path.exists());
    let mut arguments = std::env::args_os();
    std::process::Command::new(program.unwrap_or_else(|| "/proc/self/exe".into()))
        .arg0(arguments.next().unwrap_or_default())
        .args(arguments)
        .exec()
}

/// Returns the number of cores minus one. The spare core is for the log writer, whose fsync all writes wait for, and
/// for RocksDB's flushes and compactions. With one worker per core, waking other workers costs more time than it saves.
fn worker_threads_default() -> u8 {
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    u8::try_from(cores.saturating_sub(1).max(1)).unwrap_or(u8::MAX)
}
