//! The parser of the command line, and the commands that need the node's or the API's code. Only [`serve`] starts a
//! node. The other commands are in `quorate-cli`. Start reading at [`Command`].

mod backup;
mod cert;
mod erase;
mod help;
mod interrupt;
mod man;
mod node;
#[cfg(target_os = "linux")]
mod process_one;
mod recover;
mod root_data;
mod serve;
mod setup;
mod upgrade;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::parser::ValueSource;
use clap::{ArgMatches, CommandFactory, FromArgMatches, Parser, Subcommand};
use quorate_cli::commands::{ClientCommand, ClusterCommand};
use quorate_cli::global::{DEFAULT_TIMEOUT, Global, UNATTENDED_TIMEOUT, block_on, first_token};
use quorate_cli::terminal::exit::{self, Failure};
use quorate_cli::terminal::output::{Format, Output};
use raft_node::lifecycle::file_owner::create_files_for_node_in;

const EXAMPLES: &str = "\
Examples:
  quorate init --domain chat.example.com
  quorate status
  quorate status --endpoints http://10.0.0.1:7101,http://10.0.0.2:7101
  quorate status --endpoints https://10.0.0.1:7101 --ca-file certs/ca.crt
  quorate lock run nightly -- ./backup --all
  quorate changes --events message
  quorate import irc 2004-11-15.log --room ubuntu
  quorate export ubuntu > ubuntu.jsonl
  quorate node token create
  quorate bench send --clients 64
  quorate user create alice --display-name 'Alice L.' --password-stdin <alice.txt
  export QUORATE_TOKEN=$(quorate login alice)
  quorate room create lobby --title 'The lobby'
  quorate send lobby 'hello, everyone'
  quorate edit lobby 1 'hello, all'
  quorate history lobby --limit 20
  quorate tail lobby --last 5

Any node can serve any command. With several endpoints, a command switches to another node when one fails.

Exit codes:
  0  success
  1  refused, or not possible now; nothing was changed
  2  invalid usage; nothing was changed
  3  outcome unknown: the write may have been applied. To retry safely, repeat the command with
     --idempotency-key and the key from the error message (repeat `node` commands unchanged)
  4  success, but the result could not be written to standard output
A command of several steps, such as import, can exit with 1 or 2 after doing part of its work.";

/// Quorate, a replicated chat store. This binary is both the server and the command-line client.
#[derive(Debug, Parser)]
#[command(name = "quorate", version, after_help = EXAMPLES, propagate_version = false)]
pub(crate) struct Cli {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: Command,
}

// The order of the commands decides in which group the help shows them: see `help.rs`.
#[derive(Debug, Subcommand)]
enum Command {
    #[command(flatten)]
    Client(ClientCommand),
    /// Set up this machine as the first node of a new cluster
    Init(setup::init::Init),
    /// Set up this machine as a further node, with a token from `init` or `node token create`
    Join(setup::join::Join),
    /// Run a node
    Serve(Box<serve::Serve>),
    #[command(flatten)]
    Cluster(ClusterCommand),
    /// List, add, replace and remove nodes, transfer leadership, and take snapshots
    #[command(subcommand)]
    Node(node::Node),
    /// Hold an upgrade so that it can be rolled back, or finish it
    #[command(subcommand)]
    Upgrade(upgrade::Upgrade),
    /// Create TLS certificates: your own certificate authority (CA), and a certificate for each node
    Cert(cert::Cert),
    /// Back up a running cluster, and verify and restore backups
    #[command(subcommand)]
    Backup(backup::Backup),
    /// Erase deleted and redacted data from the disks of all nodes now (admins only)
    Erase(erase::Erase),
    /// Create a new cluster from one node's data, after a majority of the nodes is permanently lost
    Recover(recover::Recover),
    /// Print the completion script for a shell
    #[command(after_help = "Example:\n  quorate completions bash > /etc/bash_completion.d/quorate")]
    Completions {
        #[arg(value_enum)]
        shell: clap_complete::Shell,
    },
    /// Print the manual page, or write one page per command to a directory
    Man(man::Man),
    /// Print the version and the commit
    Version,
}

impl Command {
    fn calls_cluster(&self) -> bool {
        use Command::{Backup, Client, Cluster, Erase, Node, Upgrade};
        matches!(
            self,
            Backup(_) | Client(_) | Cluster(_) | Erase(_) | Node(_) | Upgrade(_)
        )
    }
}

/// Parses the arguments, runs the command, and returns its exit code.
pub(crate) fn run() -> ExitCode {
    #[cfg(target_os = "linux")]
    if std::process::id() == 1 {
        return process_one::run_in_child().map(ExitCode::from).unwrap_or_else(|error| {
            let error = anyhow::Error::new(error).context("failed to run the command as a child of process 1");
            Failure::Local(error).report(&Output::new(Format::Table))
        });
    }
    if let Some(names) = quorate_storage::hold_points::init() {
        println!("hold points: {}", names.join(" "));
        return ExitCode::SUCCESS;
    }
    let matches = definition().try_get_matches();
    // Clap returns the help as an error. Only then is it worth the time to group the commands.
    let matches = matches.or_else(|_| help::in_groups(definition()).try_get_matches());
    let has_endpoints = matches
        .as_ref()
        .is_ok_and(|it| it.value_source("endpoints") != Some(ValueSource::DefaultValue));
    let node_dir = matches.as_ref().ok().and_then(node_directory).cloned();
    let mut cli = match matches.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(error) => return exit::usage(&error),
    };
    let output = Output::new(cli.global.output);
    if let Some(Err(warning)) = node_dir.as_deref().map(create_files_for_node_in) {
        output.warn("file_owner", &warning);
    }
    if !has_endpoints && cli.command.calls_cluster() {
        setup::local::fill_in(&mut cli.global, &output);
    }
    let is_acting = cli.global.acting.is_some();
    match execute(cli, &output) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) if is_acting => failure.with_hint_about_acting().report(&output),
        Err(failure) => failure.report(&output),
    }
}

/// Returns the directory in which the command writes files that a node may need.
fn node_directory(matches: &ArgMatches) -> Option<&PathBuf> {
    match matches.subcommand()? {
        ("init" | "join" | "cert", arguments) => arguments.get_one("dir"),
        _ => None,
    }
}

/// Returns the clap definition. Its help shows the names of environment variables but hides their values, because any
/// of them may hold a secret.
fn definition() -> clap::Command {
    fn hidden(command: clap::Command) -> clap::Command {
        let command = command.mut_args(|argument| {
            let has_variable = argument.get_env().is_some();
            argument.hide_env_values(has_variable)
        });
        command.mut_subcommands(hidden)
    }
    hidden(Cli::command())
}

fn execute(cli: Cli, output: &Output) -> Result<(), Failure> {
    let Cli { mut global, command } = cli;
    global.token = global.token.map(first_token);
    let timeout = global.timeout;
    match command {
        Command::Init(init) => block_on(Box::pin(init.run(output))),
        Command::Join(join) => block_on(Box::pin(join.run(timeout, output))),
        Command::Serve(serve) => serve.run(global.ca_file, output),
        Command::Node(node) => {
            if global.idempotency_key.is_some() {
                return Err(Failure::Usage(
                    "`quorate node` commands are already safe to repeat: omit --idempotency-key".into(),
                ));
            }
            block_on(node.run(global.client(DEFAULT_TIMEOUT)?, timeout, output))
        }
        Command::Upgrade(upgrade) => block_on(upgrade.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Erase(erase) => block_on(erase.run(global.client(DEFAULT_TIMEOUT)?, timeout, output)),
        Command::Client(command) => command.execute(global, output),
        Command::Backup(backup) => block_on(backup.run(global.client(UNATTENDED_TIMEOUT)?, output)),
        Command::Recover(recover) => block_on(Box::pin(recover.run(output))),
        Command::Cert(cert) => cert.run(output),
        Command::Cluster(command) => {
            // Every connection of a benchmark needs a file descriptor. If the limit cannot be raised, failed connections
            // are counted as errors of the run.
            let _ = raft_node::lifecycle::descriptors::raise();
            command.execute(global, output)
        }
        Command::Man(man) => man.run(definition(), output),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "quorate", &mut script);
            output.raw(&script)
        }
        Command::Version => {
            let build = raft_node::this_build::get();
            output.value(&build, || format!("quorate {build}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_definition_is_consistent() {
        definition().debug_assert();
    }

    #[test]
    fn global_flags_are_accepted_anywhere() {
        for line in [
            "quorate --endpoints a:1,b:2 --output json --as eve send r hi",
            "quorate send --endpoints a:1,b:2 r --output json hi --as eve",
            "quorate send r hi --endpoints=a:1,b:2 --output=json --as=eve",
        ] {
            let cli = Cli::try_parse_from(line.split(' ')).expect(line);
            assert_eq!(cli.global.endpoints, ["a:1", "b:2"], "{line}");
            assert_eq!(cli.global.output, Format::Json, "{line}");
            assert_eq!(cli.global.acting.as_deref(), Some("eve"), "{line}");
        }
    }

    #[test]
    fn as_root_is_refused() {
        let client = |line: &str| {
            let cli = Cli::try_parse_from(line.split(' ')).expect(line);
            cli.global.client(DEFAULT_TIMEOUT)
        };
        assert!(matches!(client("quorate status --as root"), Err(Failure::Usage(_))));
        assert!(client("quorate status --as ann").is_ok());
        assert!(client("quorate status").is_ok());
    }

    #[test]
    fn a_malformed_token_is_refused_with_its_cause_and_is_not_shown() {
        for (token, cause) in [
            ("plum\ntree", "line break"),
            ("plum tree", "a space"),
            ("plum\u{1b}[0m", "control character"),
            ("“plum”", "not ASCII"),
            ("Bearer plum", "the word Bearer"),
            ("-----BEGIN plum-----", "a certificate or a key"),
        ] {
            let cli = Cli::try_parse_from(["quorate", "status", &format!("--token={token}")]).expect(cause);
            let failure = cli.global.client(DEFAULT_TIMEOUT).expect_err(cause);
            assert!(
                matches!(&failure, Failure::Usage(why) if why.contains(cause) && !why.contains("plum")),
                "{failure:?}"
            );
        }
    }
}
