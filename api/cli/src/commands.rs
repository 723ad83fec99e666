//! The commands that need only a client, as the program's parser lists them.

use std::time::Duration;

use clap::Subcommand;

use crate::accounts::{access, factors, invite_links, keys, login, mail, notify, policy, sessions, user};
use crate::bus::{changes, consumer, elect, hook, lock, record, service, txn};
use crate::chat::{
    buttons, check, edit, export, file, forward, history, inbox, later, mentions, moderation, pins, previews,
    reactions, receipts, redact, remind, revisions, room, search, send, tail, team, threads,
};
use crate::cluster::{doctor, enforcement, matrix, settings, status};
use crate::global::{DEFAULT_TIMEOUT, Global, UNATTENDED_TIMEOUT, block_on};
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;
use crate::{bench, import, undo};

// `quorate --help` shows the commands in this order, so a new command goes beside those of its group.
#[derive(Debug, Subcommand)]
pub enum ClientCommand {
    /// Send a message, or send each line of standard input as a message
    Send(send::Send),
    /// Schedule a message, and list or cancel scheduled messages
    #[doc(hidden)]
    #[command(subcommand)]
    Later(later::Later),
    /// Forward a message to a room or a person
    #[doc(hidden)]
    Forward(forward::Forward),
    /// Set a reminder, and list or cancel reminders
    #[doc(hidden)]
    #[command(subcommand)]
    Remind(remind::Remind),
    /// Show a room's messages, one page at a time
    History(history::History),
    /// Print new messages of one room or of all your rooms as they arrive, until ctrl-c
    Tail(tail::Tail),
    /// List your rooms with their unread counts, most recently active first
    Inbox(inbox::Inbox),
    /// List the messages that mention you, or the threads that you follow, in all rooms
    Mentions(mentions::Mentions),
    /// Search messages for words
    Search(search::Search),
    /// Upload and download files, and create download links
    #[command(subcommand)]
    File(file::File),
    /// List, add and delete custom emoji
    #[command(subcommand)]
    #[doc(hidden)]
    Emoji(team::emoji::Emoji),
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
    /// Press a button of a message
    #[doc(hidden)]
    Press(buttons::Press),
    /// Pin a message
    Pin(pins::Pin),
    /// Unpin a message
    Unpin(pins::Pin),
    /// Show a room's pinned messages
    Pins(pins::Pins),
    /// Turn link previews on or off, or remove a message's preview
    #[command(subcommand)]
    Previews(previews::Previews),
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
    /// Mark a room as unread
    #[doc(hidden)]
    Unread(receipts::Unread),
    /// Show how far the members of a room have read
    Receipts(receipts::Receipts),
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
    /// List and disconnect the assistants that you have connected
    #[command(subcommand)]
    Assistant(crate::accounts::assistants::Assistants),
    /// List and end what acts in your name, or what leads into your room
    #[command(subcommand)]
    #[doc(hidden)]
    Access(access::Access),
    /// Manage notifications: devices, which messages to be notified of, and quiet hours
    #[command(subcommand)]
    Notify(notify::Notify),
    /// Create, show, list, update and delete rooms, and manage their members
    #[command(subcommand)]
    Room(room::Room),
    /// Create, show, list, update and delete users
    #[command(subcommand)]
    User(user::User),
    /// Invite new people with a link or by e-mail, and set the rooms in which they start
    #[command(subcommand)]
    #[doc(hidden)]
    Invite(invite_links::Invite),
    /// Manage groups of users; mentioning a group mentions its members
    #[command(subcommand)]
    Group(mentions::Group),
    /// Show or set the team's name and logo
    #[doc(hidden)]
    Team(team::Team),
    /// Invite and ban users, redact all of a user's messages, and report messages or review reports
    #[command(subcommand)]
    Moderate(moderation::Moderate),
    /// List the deleted rooms and users that can be restored, and set how long that is possible (admins only)
    #[command(subcommand)]
    Undo(undo::Undo),
    /// Export a room's messages as JSON lines
    Export(export::Export),
    /// Import the export of another chat system, IRC logs, or the output of `quorate export`
    #[command(subcommand)]
    Import(import::Import),
    /// Show and change what users and guests may do (admins only)
    #[command(subcommand)]
    Policy(policy::Policy),
    /// Show and change the settings that all nodes share, and the company's login (admins only)
    #[command(subcommand)]
    #[doc(hidden)]
    Setting(settings::Setting),
    /// Show and change whether all nodes must require authentication (admins only)
    #[command(subcommand)]
    Auth(enforcement::Auth),
    /// Set up e-mail, and confirm your address
    #[command(subcommand)]
    Mail(mail::Mail),
    /// Let people use the cluster's rooms with Matrix clients (admins only)
    #[command(subcommand)]
    Matrix(matrix::Matrix),
    /// Have an external server, such as a spam filter, check messages before they are stored (admins only)
    #[command(subcommand)]
    Check(check::Check),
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
}

impl ClientCommand {
    /// Runs the command. This function is not `async`, because a future is compiled in the crate that polls it. The
    /// program's crate is compiled again for every commit, and with more optimisation.
    pub fn execute(self, mut global: Global, output: &Output) -> Result<(), Failure> {
        match self {
            Self::User(user) => {
                // `set-password` ignores the token: a user who has lost their password may still have an expired one set.
                let token = global.token.take().filter(|_| !user.ignores_token());
                let global = Global { token, ..global };
                block_on(user.run(global.client(DEFAULT_TIMEOUT)?, output))
            }
            Self::Setting(setting) => block_on(setting.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Auth(auth) => block_on(auth.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Mail(mail) => block_on(mail.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Matrix(matrix) => block_on(matrix.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Policy(policy) => block_on(policy.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Check(check) => block_on(check.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Login(login) => {
                if global.acting.is_some() || global.idempotency_key.is_some() {
                    return Err(Failure::Usage(
                        "login does not accept --as or --idempotency-key: use `quorate login USER`".into(),
                    ));
                }
                // Ignore the token: a user who signs in again often still has an expired one set.
                let global = Global { token: None, ..global };
                block_on(login.run(global.client(DEFAULT_TIMEOUT)?, output))
            }
            Self::Session(session) => block_on(session.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Factor(factor) => block_on(factor.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Invite(invite) => block_on(invite.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Key(key) => block_on(key.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Assistant(assistants) => block_on(assistants.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Access(access) => block_on(access.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Notify(notify) => block_on(notify.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Logout => {
                if global.token.is_none() {
                    return Err(Failure::Usage(
                        "logout needs the token of the session to end: pass --token or set QUORATE_TOKEN".into(),
                    ));
                }
                block_on(login::logout(global.client(DEFAULT_TIMEOUT)?, output))
            }
            Self::Room(room) => {
                let who = match (&global.acting, &global.token) {
                    (Some(user), _) => room::Caller::User(user.clone()),
                    (None, Some(_)) => room::Caller::HasToken,
                    (None, None) => room::Caller::Root,
                };
                block_on(room.run(global.client(DEFAULT_TIMEOUT)?, who, output))
            }
            Self::Send(send) => {
                let key = global.idempotency_key.clone();
                block_on(send.run(global.client(DEFAULT_TIMEOUT)?, key, output))
            }
            Self::File(file) => block_on(file.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Moderate(moderate) => block_on(moderate.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Undo(undo) => block_on(undo.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Edit(edit) => block_on(edit.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Redact(redact) => block_on(redact.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Revisions(revisions) => block_on(revisions.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::React(react) => block_on(react.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Reactions(reactions) => block_on(reactions.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Pin(pin) => block_on(pin.run(global.client(DEFAULT_TIMEOUT)?, true, output)),
            Self::Unpin(pin) => block_on(pin.run(global.client(DEFAULT_TIMEOUT)?, false, output)),
            Self::Previews(previews) => block_on(previews.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Pins(pins) => block_on(pins.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Threads(threads) => block_on(threads.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Thread(thread) => block_on(thread.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Follow(follow) => block_on(follow.run(global.client(DEFAULT_TIMEOUT)?, true, output)),
            Self::Unfollow(follow) => block_on(follow.run(global.client(DEFAULT_TIMEOUT)?, false, output)),
            Self::Press(press) => block_on(press.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Forward(forward) => block_on(forward.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Remind(remind) => block_on(remind.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Later(later) => block_on(later.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Unread(unread) => block_on(unread.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Read(read) => block_on(read.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Receipts(receipts) => block_on(receipts.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::History(history) => block_on(history.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Search(search) => block_on(search.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Mentions(mentions) => block_on(mentions.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Emoji(emoji) => block_on(emoji.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Team(team) => block_on(team.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Group(group) => block_on(group.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Inbox(inbox) => block_on(inbox.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Tail(tail) => block_on(tail.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Lock(lock) => {
                let keyed = global.idempotency_key.is_some();
                let token = lock.take_token(&mut global.token);
                block_on(lock.run(global.client(DEFAULT_TIMEOUT)?, token, keyed, output))
            }
            Self::Elect(elect) => {
                global.reject_idempotency_key("elect")?;
                block_on(elect.run(global.client(DEFAULT_TIMEOUT)?, output))
            }
            Self::Changes(changes) => block_on(changes.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Consumer(consumer) => {
                if matches!(consumer, consumer::Consumer::Read { .. }) {
                    global.reject_idempotency_key("consumer read")?;
                }
                block_on(consumer.run(global.client(DEFAULT_TIMEOUT)?, output))
            }
            Self::Hook(hook) => {
                if matches!(hook, hook::Hook::Incoming(hook::Incoming::Create { .. })) {
                    global.reject_idempotency_key("hook incoming create")?;
                }
                block_on(hook.run(global.client(DEFAULT_TIMEOUT)?, output))
            }
            Self::Service(service) => {
                if matches!(service, service::Service::Register(_)) {
                    global.reject_idempotency_key("service register")?;
                }
                block_on(service.run(global.client(DEFAULT_TIMEOUT)?, output))
            }
            Self::Record(record) => block_on(record.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Txn(txn) => block_on(txn.run(global.client(DEFAULT_TIMEOUT)?, output)),
            Self::Import(import) => {
                if global.acting.is_some() || global.idempotency_key.is_some() {
                    return Err(Failure::Usage(
                        "import acts as root and generates its own idempotency keys: omit --as and --idempotency-key"
                            .into(),
                    ));
                }
                block_on(import.run(global.client(UNATTENDED_TIMEOUT)?, output))
            }
            Self::Export(export) => block_on(export.run(global.client(UNATTENDED_TIMEOUT)?, output)),
        }
    }
}

// The help shows these among the commands that run and change nodes.
#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Show the cluster's nodes, its leader, and each node's replication progress
    Status(status::Status),
    /// Check all nodes, and report problems and how to fix them
    Doctor(doctor::Doctor),
    /// Benchmark a running cluster: sends, reads, streams, locks and failover
    #[command(subcommand)]
    Bench(Box<bench::Bench>),
}

impl ClusterCommand {
    pub fn execute(self, global: Global, output: &Output) -> Result<(), Failure> {
        const SHORT_TIMEOUT: Duration = Duration::from_secs(5);
        let timeout = global.timeout;
        match self {
            Self::Status(status) => block_on(status.run(global.client(SHORT_TIMEOUT)?, timeout, output)),
            Self::Doctor(doctor) => block_on(doctor.run(global.client(SHORT_TIMEOUT)?, output)),
            Self::Bench(bench) => bench.run(global, output),
        }
    }
}
