//! The parser of the command line, and the commands that need the node's or the API's code. Only [`serve`] starts a
//! node. The other commands are in `quorate-cli`. Start reading at [`Command`].

mod backup;
mod cert;
mod erase;
#[cfg(target_os = "linux")]
mod init;
mod man;
mod node;
mod recover;
mod serve;

use std::process::ExitCode;
use std::time::Duration;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use quorate_cli::accounts::{factors, keys, login, notify, policy, sessions, user};
use quorate_cli::bus::{changes, consumer, elect, hook, lock, record, service, txn};
use quorate_cli::chat::{
    edit, export, file, history, inbox, moderation, pins, reactions, receipts, redact, revisions, room, search, send,
    tail, threads,
};
use quorate_cli::cluster::{doctor, status};
use quorate_cli::global::{Global, block_on, first_token};
use quorate_cli::terminal::exit::{self, Failure};
use quorate_cli::terminal::output::{Format, Output};
use quorate_cli::{bench, import};

const EXAMPLES: &str = "\
Examples:
  quorate status
  quorate user create alice --display-name 'Alice L.' --password-stdin <alice.txt
  export QUORATE_TOKEN=$(quorate login alice)
  quorate room create lobby --title 'The lobby'
  quorate send lobby 'hello, everyone'
  quorate edit lobby 1 'hello, all'
  quorate history lobby --limit 20
  quorate tail lobby --last 5
  quorate lock run nightly -- ./backup --all
  quorate changes --events message
  quorate import irc 2004-11-15.log --room ubuntu
  quorate export ubuntu > ubuntu.jsonl
  quorate node add 4 --client-url http://127.0.0.1:7104 --peer-addr 127.0.0.1:7204
  quorate bench send --clients 64
  quorate status --endpoints http://10.0.0.1:7101,http://10.0.0.2:7101
  quorate status --endpoints https://10.0.0.1:7101 --ca-file certs/ca.crt

Any node can serve any command. With several endpoints, a command switches to another node when one fails.

Exit codes:
  0  success
  1  refused, or not possible now; nothing was changed
  2  invalid usage; nothing was changed
  3  outcome unknown: the write may have been applied. To retry safely, repeat the command with
     --idempotency-key and the key from the error message (repeat `node` commands unchanged)
  4  success, but the result could not be written to standard output
A command of several steps, such as import, can end with 1 or 2 after it has done a part.";

/// Quorate, a replicated chat store. This binary is both the server and the command-line client.
#[derive(Debug, Parser)]
#[command(name = "quorate", version, after_help = EXAMPLES, propagate_version = false)]
pub(crate) struct Cli {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a node
    Serve(Box<serve::Serve>),
    /// Show the cluster's nodes, its leader, and each node's replication progress
    Status(status::Status),
    /// Check all nodes, and report problems and how to fix them
    Doctor(doctor::Doctor),
    /// List, add, replace and remove nodes, transfer leadership, and take snapshots
    #[command(subcommand)]
    Node(node::Node),
    /// Create, show, list, update and delete users
    #[command(subcommand)]
    User(user::User),
    /// Show and change what users and guests may do (admins only)
    #[command(subcommand)]
    Policy(policy::Policy),
    /// Let people use these rooms with Matrix clients (admins only)
    #[command(subcommand)]
    Matrix(quorate_cli::cluster::matrix::Matrix),
    /// Have a service check messages before they are stored (admins only)
    #[command(subcommand)]
    Check(quorate_cli::chat::check::Check),
    /// Sign in with a password, and print a session token for use with --token
    Login(login::Login),
    /// Sign out by ending the session of the current token
    #[command(after_help = login::LOGOUT_EXAMPLES)]
    Logout,
    /// List and end your sessions, including those on other devices
    #[command(subcommand)]
    Session(sessions::Session),
    /// Show, add and remove second factors: an authenticator app, passkeys and recovery codes
    #[command(subcommand)]
    Factor(factors::Factor),
    /// Create, list and revoke keys, which are tokens for programs
    #[command(subcommand)]
    Key(keys::Key),
    /// Manage notifications: devices, which messages to be notified of, and quiet hours
    #[command(subcommand)]
    Notify(notify::Notify),
    /// Create, show, list, update and delete rooms, and manage their members
    #[command(subcommand)]
    Room(room::Room),
    /// Invite and ban users, redact all of a user's messages, and file and handle reports
    #[command(subcommand)]
    Moderate(moderation::Moderate),
    /// Send a message, or send each line of standard input as a message
    Send(send::Send),
    /// Upload and download files, and create download links
    #[command(subcommand)]
    File(file::File),
    /// Replace the text of a message
    Edit(edit::Edit),
    /// Remove the content of a message
    Redact(redact::Redact),
    /// Show the earlier texts of an edited message
    Revisions(revisions::Revisions),
    /// React to a message with an emoji or a short word
    React(reactions::React),
    /// Show who has reacted to a message
    Reactions(reactions::Reactions),
    /// Pin a message
    Pin(pins::Pin),
    /// Unpin a message
    Unpin(pins::Pin),
    /// Show a room's pinned messages
    Pins(pins::Pins),
    /// List the threads of a room
    Threads(threads::Threads),
    /// Show a message and the replies in its thread
    Thread(threads::Thread),
    /// Follow a thread, to be notified of its replies
    Follow(threads::Follow),
    /// Stop following a thread
    Unfollow(threads::Follow),
    /// Mark a room's messages as read
    Read(receipts::Read),
    /// Show how far the members of a room have read
    Receipts(receipts::Receipts),
    /// Show a room's messages, one page at a time
    History(history::History),
    /// Search messages for words
    Search(search::Search),
    /// List your rooms with their unread counts, most recently active first
    Inbox(inbox::Inbox),
    /// Print new messages of one room or of all your rooms as they arrive, until ctrl-c
    Tail(tail::Tail),
    /// Acquire, renew and release locks, or run a command while holding one
    #[command(subcommand)]
    Lock(lock::Lock),
    /// Elect a leader among your own processes: run a command only while this process is the leader, or show the
    /// current leader
    Elect(elect::Elect),
    /// Print every change to the store as it happens, in order
    Changes(changes::Changes),
    /// Manage consumer groups, which share the store's changes among worker programs
    #[command(subcommand)]
    Consumer(consumer::Consumer),
    /// Manage web hooks: post changes to a URL, or create URLs that post messages to a room
    #[command(subcommand)]
    Hook(hook::Hook),
    /// Register and look up service instances, and generate HAProxy and Prometheus files from them
    #[command(subcommand)]
    Service(service::Service),
    /// Get, put, delete and list records (JSON values stored under keys)
    #[command(subcommand)]
    Record(record::Record),
    /// Apply several writes as one transaction: all of them or none
    Txn(txn::Txn),
    /// Export a room's messages as JSON lines
    Export(export::Export),
    /// Import the export of another chat system, IRC logs, or the output of `quorate export`
    #[command(subcommand)]
    Import(import::Import),
    /// Back up a running cluster, and verify and restore backups
    #[command(subcommand)]
    Backup(backup::Backup),
    /// Erase deleted and redacted data from the disks of all nodes now (admins only)
    Erase(erase::Erase),
    /// Create a new cluster from one node's data, after a majority of the nodes is permanently lost
    Recover(recover::Recover),
    /// Create TLS certificates: your own certificate authority (CA), and a certificate for each node
    Cert(cert::Cert),
    /// Benchmark a running cluster: sends, reads, streams, locks and failover
    #[command(subcommand)]
    Bench(bench::Bench),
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

/// Parses the arguments, runs the command, and returns its exit code.
pub(crate) fn run() -> ExitCode {
    #[cfg(target_os = "linux")]
    if std::process::id() == 1 {
        return init::run_in_child().map(ExitCode::from).unwrap_or_else(|error| {
            let error = anyhow::Error::new(error).context("failed to run the command as a child of process 1");
            Failure::Local(error).report(&Output::new(Format::Table))
        });
    }
    let matches = definition().try_get_matches();
    let cli = match matches.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(error) => return exit::usage(&error),
    };
    let output = Output::new(cli.global.output);
    match execute(cli, &output) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.report(&output),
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
    match command {
        Command::Serve(serve) => serve.run(global.ca_file, output),
        Command::Status(status) => {
            let timeout = global.timeout;
            block_on(status.run(global.client(Duration::from_secs(5))?, timeout, output))
        }
        Command::Doctor(doctor) => block_on(doctor.run(global.client(Duration::from_secs(5))?, output)),
        Command::Node(node) => {
            if global.idempotency_key.is_some() {
                return Err(Failure::Usage(
                    "`quorate node` commands are already safe to repeat: omit --idempotency-key".into(),
                ));
            }
            let timeout = global.timeout;
            block_on(node.run(global.client(DEFAULT_TIMEOUT)?, timeout, output))
        }
        Command::Erase(erase) => {
            let timeout = global.timeout;
            block_on(erase.run(global.client(DEFAULT_TIMEOUT)?, timeout, output))
        }
        Command::User(user) => {
            // `set-password` ignores the token: a user who has lost their password may still have an expired one set.
            let token = global.token.take().filter(|_| !user.ignores_token());
            let global = Global { token, ..global };
            block_on(user.run(global.client(DEFAULT_TIMEOUT)?, output))
        }
        Command::Matrix(matrix) => block_on(matrix.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Policy(policy) => block_on(policy.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Check(check) => block_on(check.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Login(login) => {
            if global.acting.is_some() || global.idempotency_key.is_some() {
                return Err(Failure::Usage(
                    "login does not accept --as or --idempotency-key: use `quorate login USER`".into(),
                ));
            }
            // Ignore the token: a user who signs in again often still has an expired one set.
            let global = Global { token: None, ..global };
            block_on(login.run(global.client(DEFAULT_TIMEOUT)?, output))
        }
        Command::Session(session) => block_on(session.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Factor(factor) => block_on(factor.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Key(key) => block_on(key.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Notify(notify) => block_on(notify.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Logout => {
            if global.token.is_none() {
                return Err(Failure::Usage(
                    "logout needs the token of the session to end: pass --token or set QUORATE_TOKEN".into(),
                ));
            }
            block_on(login::logout(global.client(DEFAULT_TIMEOUT)?, output))
        }
        Command::Room(room) => {
            let who = match (&global.acting, &global.token) {
                (Some(user), _) => room::Caller::User(user.clone()),
                (None, Some(_)) => room::Caller::HasToken,
                (None, None) => room::Caller::Root,
            };
            block_on(room.run(global.client(DEFAULT_TIMEOUT)?, who, output))
        }
        Command::Send(send) => {
            let key = global.idempotency_key.clone();
            block_on(send.run(global.client(DEFAULT_TIMEOUT)?, key, output))
        }
        Command::File(file) => block_on(file.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Moderate(moderate) => block_on(moderate.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Edit(edit) => block_on(edit.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Redact(redact) => block_on(redact.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Revisions(revisions) => block_on(revisions.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::React(react) => block_on(react.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Reactions(reactions) => block_on(reactions.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Pin(pin) => block_on(pin.run(global.client(DEFAULT_TIMEOUT)?, true, output)),
        Command::Unpin(pin) => block_on(pin.run(global.client(DEFAULT_TIMEOUT)?, false, output)),
        Command::Pins(pins) => block_on(pins.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Threads(threads) => block_on(threads.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Thread(thread) => block_on(thread.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Follow(follow) => block_on(follow.run(global.client(DEFAULT_TIMEOUT)?, true, output)),
        Command::Unfollow(follow) => block_on(follow.run(global.client(DEFAULT_TIMEOUT)?, false, output)),
        Command::Read(read) => block_on(read.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Receipts(receipts) => block_on(receipts.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::History(history) => block_on(history.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Search(search) => block_on(search.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Inbox(inbox) => block_on(inbox.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Tail(tail) => block_on(tail.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Lock(lock) => {
            let keyed = global.idempotency_key.is_some();
            let token = lock.take_token(&mut global.token);
            block_on(lock.run(global.client(DEFAULT_TIMEOUT)?, token, keyed, output))
        }
        Command::Elect(elect) => {
            global.reject_idempotency_key("elect")?;
            block_on(elect.run(global.client(DEFAULT_TIMEOUT)?, output))
        }
        Command::Changes(changes) => block_on(changes.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Consumer(consumer) => {
            if matches!(consumer, consumer::Consumer::Read { .. }) {
                global.reject_idempotency_key("consumer read")?;
            }
            block_on(consumer.run(global.client(DEFAULT_TIMEOUT)?, output))
        }
        Command::Hook(hook) => {
            if matches!(hook, hook::Hook::Incoming(hook::Incoming::Create { .. })) {
                global.reject_idempotency_key("hook incoming create")?;
            }
            block_on(hook.run(global.client(DEFAULT_TIMEOUT)?, output))
        }
        Command::Service(service) => {
            if matches!(service, service::Service::Register(_)) {
                global.reject_idempotency_key("service register")?;
            }
            block_on(service.run(global.client(DEFAULT_TIMEOUT)?, output))
        }
        Command::Record(record) => block_on(record.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Txn(txn) => block_on(txn.run(global.client(DEFAULT_TIMEOUT)?, output)),
        Command::Import(import) => {
            if global.acting.is_some() || global.idempotency_key.is_some() {
                return Err(Failure::Usage(
                    "import acts as root and generates its own idempotency keys: omit --as and --idempotency-key"
                        .into(),
                ));
            }
            // An import runs unattended for a long time, so its time-out must outlast a failover or a restart.
            block_on(import.run(global.client(Duration::from_secs(120))?, output))
        }
        // Export and backup use the same long time-out as import, to outlast a failover or a restart.
        Command::Export(export) => block_on(export.run(global.client(Duration::from_secs(120))?, output)),
        Command::Backup(backup) => block_on(backup.run(global.client(Duration::from_secs(120))?, output)),
        Command::Recover(recover) => block_on(recover.run(output)),
        Command::Cert(cert) => cert.run(output),
        Command::Bench(bench) => {
            // Every connection needs a file descriptor. If the limit cannot be raised, failed connections are counted
            // as errors of the run.
            let _ = raft_node::lifecycle::descriptors::raise();
            bench.run(global, output)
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

/// The default time-out for interactive commands.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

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
