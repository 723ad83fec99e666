//! Starts and drives a PostgreSQL primary with two standbys. One standby must sync a commit before it is acknowledged.
//! Each message is one INSERT.

use std::fmt::Write as _;
use std::fs::{File, OpenOptions, Permissions};
use std::io::Write as _;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use futures::future::try_join_all;
use nix::sys::signal::Signal;
use nix::unistd::{User, geteuid};
use quorate_bench::quorate::{Texts, scatter};
use quorate_bench::{Call, Done, Fault, Target, VerifyError};
use quorate_torture::cluster::unused_addresses;
use quorate_torture::wait::Deadline;
use tokio_postgres::{Client, Config, Error, NoTls, Row, Statement};

use super::measure::{CATCH_UP_WITHIN, measure};
use super::quorate::{MEMBERS, MESSAGES};
use super::{Program, RunSettings, System};
use crate::figures::Sample;
use crate::servers::{READY_WITHIN, Servers, find, secret};
use crate::workload::{CHAT_USERS, PAGE, SOCKETS, VALUE_BYTES, Workload};

/// One in this many responses is compared with the inserted rows, as for the other systems.
const CHECKED: u64 = 16;
/// The number of seqs that are reserved for each workload in a room.
const SEQS_OF_A_WORK: u64 = 1 << 40;
/// The owner of the database.
const USER: &str = "compare";
/// PostgreSQL refuses to run as root. Under root, it runs as the first of these users that exists.
const SERVER_USERS: [&str; 2] = ["postgres", "nobody"];

const TABLE: &str = "CREATE TABLE messages (room integer, seq bigint, sender text NOT NULL, text text NOT NULL, \
                     PRIMARY KEY (room, seq))";
const INSERT: &str = "INSERT INTO messages (room, seq, sender, text) VALUES ($1, $2, $3, $4)";
const READ: &str = "SELECT room, seq, sender, text FROM messages WHERE room = $1";
const STANDBYS: &str = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'";
const FLUSHED: &str = "SELECT pg_current_wal_flush_lsn()::text";
const REPLAYED: &str = "SELECT count(*) FROM pg_stat_replication WHERE replay_lsn >= $1::text::pg_lsn";

pub(crate) struct Postgres {
    servers: Servers,
    connections: Arc<[Connection]>,
    /// The number of workloads started so far. It gives each workload its own range of seqs.
    works: u64,
}

impl Postgres {
    pub(crate) async fn start(program: &Program, rooms: usize) -> Result<Self> {
        // SIGQUIT is PostgreSQL's "immediate shutdown", which skips all clean-up.
        let mut servers = program.servers("postgres")?.with_stop_signal(Signal::SIGQUIT);
        let starter = Starter::new(&servers.path(""))?;
        // A database owner can run programs, so the password must be hard to guess.
        let password = secret()?;
        let names = [0, 1, 2].map(|id| format!("postgres-{id}"));
        let addresses = unused_addresses::<3>()?.map(|node| node.client);
        make_data(&mut servers, &starter, program.binary(), &password, &names).await?;
        for (id, name) in names.iter().enumerate() {
            let data = servers.path(name);
            let mut file = OpenOptions::new().append(true).open(data.join("postgresql.conf"))?;
            file.write_all(settings(id, &addresses, &password)?.as_bytes())?;
            if id > 0 {
                File::create(data.join("standby.signal"))?;
            }
            let (binary, args) = starter.command(program.binary(), &["-D", &data.display().to_string()]);
            servers.start(name, &binary, args)?;
        }
        let mut config = Config::new();
        config
            .host(addresses[0].ip().to_string())
            .port(addresses[0].port())
            .dbname("postgres");
        config.user(USER).password(password);
        make_table(&servers, &config).await?;
        // Limit the number of connections, because PostgreSQL is slower with one for each of 256 clients.
        let connections = (0..SOCKETS).map(|_| Connection::open(&config));
        let connections = try_join_all(connections)
            .await
            .context("failed to connect to PostgreSQL")?;
        let this = Self {
            servers,
            connections: connections.into(),
            works: 0,
        };
        this.fill(rooms).await?;
        this.catch_up().await?;
        Ok(this)
    }

    /// Waits until both standbys have replayed all commits.
    async fn catch_up(&self) -> Result<()> {
        let client = &self.connections[0].client;
        let flushed: String = client.query_one(FLUSHED, &[]).await?.try_get(0)?;
        let deadline = Deadline::new("both standbys have replayed all commits", CATCH_UP_WITHIN);
        loop {
            match client.query_one(REPLAYED, &[&flushed]).await?.try_get::<_, i64>(0)? {
                2 => return Ok(()),
                count => deadline.wait_or_fail(format!("{count} of them have")).await?,
            }
        }
    }

    async fn fill(&self, rooms: usize) -> Result<()> {
        let inserts = &self.inserts(rooms, MEMBERS);
        for room in 0..rooms as u64 {
            let all = (0..MESSAGES).map(|index| async move {
                let connection = index as usize % inserts.connections.len();
                inserts.insert(connection, room, index).await
            });
            try_join_all(all).await?;
        }
        Ok(())
    }

    fn inserts(&self, rooms: usize, senders: usize) -> Inserts {
        Inserts {
            connections: self.connections.clone(),
            texts: Texts::new(VALUE_BYTES),
            senders: (0..senders).map(|member| format!("{USER}-{member}")).collect(),
            rooms: rooms as u64,
            first: self.works * SEQS_OF_A_WORK,
        }
    }
}

#[async_trait(?Send)]
impl System for Postgres {
    async fn run_workload(&mut self, work: Workload, how: &RunSettings) -> Result<Sample> {
        self.works += 1;
        match work {
            _ if work.is_single_write() => {
                let senders = if work.is_chat() { CHAT_USERS } else { MEMBERS };
                measure(
                    self.inserts(how.rooms, senders),
                    work,
                    how,
                    &self.servers,
                    self.catch_up(),
                )
                .await
            }
            Workload::ReadOne | Workload::ReadPage => {
                // Update the planner's statistics. PostgreSQL does that automatically too, but only once a minute.
                self.connections[0].client.batch_execute("ANALYZE messages").await?;
                let selects = Selects {
                    connections: self.connections.clone(),
                    texts: Texts::new(VALUE_BYTES),
                    rooms: how.rooms as u64,
                    count: if work == Workload::ReadOne { 1 } else { u64::from(PAGE) },
                };
                measure(selects, work, how, &self.servers, self.catch_up()).await
            }
            _ => {
                bail!("PostgreSQL does not support {}", work.title())
            }
        }
    }
}

/// A connection to the primary, with its prepared statements.
struct Connection {
    client: Client,
    insert: Statement,
    read_one: Statement,
    read_page: Statement,
}

impl Connection {
    async fn open(config: &Config) -> Result<Self, Error> {
        let client = connect(config).await?;
        Ok(Self {
            insert: client.prepare(INSERT).await?,
            read_one: client.prepare(&format!("{READ} AND seq = $2")).await?,
            read_page: client
                .prepare(&format!("{READ} AND seq >= $2 ORDER BY seq LIMIT {PAGE}"))
                .await?,
            client,
        })
    }
}

async fn connect(config: &Config) -> Result<Client, Error> {
    let (client, connection) = config.connect(NoTls).await?;
    // The task ends when the client is dropped. If the connection fails, the client's calls return errors.
    tokio::spawn(connection);
    Ok(client)
}

/// A workload that inserts messages with new seqs.
struct Inserts {
    connections: Arc<[Connection]>,
    texts: Texts,
    senders: Vec<String>,
    rooms: u64,
    first: u64,
}

impl Inserts {
    fn room(&self, number: u64) -> u64 {
        scatter(number) % self.rooms
    }

    async fn insert(&self, connection: usize, room: u64, number: u64) -> Result<(), Error> {
        let Connection { client, insert, .. } = &self.connections[connection];
        let sender = &self.senders[number as usize % self.senders.len()];
        let text = self.texts.text(number);
        let (room, seq) = key(room, self.first + number);
        client.execute(insert, &[&room, &seq, sender, &text]).await?;
        Ok(())
    }
}

impl Target for Inserts {
    type Receipt = u64;

    fn kinds(&self) -> &'static [&'static str] {
        &["insert"]
    }

    async fn perform(&self, call: Call) -> Result<Done<u64>, Fault> {
        let connection = call.client % self.connections.len();
        let inserted = self.insert(connection, self.room(call.number), call.number).await;
        inserted.map_err(|error| fault(&error))?;
        Ok(Done::one(Some(call.number)))
    }

    async fn read_back(&self, number: &u64) -> Result<(), VerifyError> {
        let Connection { client, read_one, .. } = &self.connections[0];
        let (room, seq) = key(self.room(*number), self.first + number);
        let found = client.query(read_one, &[&room, &seq]).await;
        let found = found.map_err(|error| VerifyError::Unread(error.to_string()))?;
        match &found[..] {
            [row] if holds(&self.texts, row, *number) => Ok(()),
            other => Err(VerifyError::Lie(format!(
                "message {seq} of room {room} was acknowledged, but a read returned {other:?}"
            ))),
        }
    }
}

/// A workload that reads the stored messages, either one message or a page.
struct Selects {
    connections: Arc<[Connection]>,
    texts: Texts,
    rooms: u64,
    count: u64,
}

impl Target for Selects {
    type Receipt = std::convert::Infallible;

    fn kinds(&self) -> &'static [&'static str] {
        &["select"]
    }

    async fn perform(&self, call: Call) -> Result<Done<Self::Receipt>, Fault> {
        let chance = scatter(call.number);
        let first = chance / self.rooms % (MESSAGES - self.count + 1);
        let (room, seq) = key(chance % self.rooms, first);
        let connection = &self.connections[call.client % self.connections.len()];
        let statement = match self.count {
            1 => &connection.read_one,
            _ => &connection.read_page,
        };
        let found = connection.client.query(statement, &[&room, &seq]).await;
        let found = found.map_err(|error| fault(&error))?;
        if call.number.is_multiple_of(CHECKED) {
            let right = found.len() as u64 == self.count
                && (first..).zip(&found).all(|(index, row)| holds(&self.texts, row, index));
            if !right {
                let words = format!(
                    "{} messages from {first} in {room}, expected {}",
                    found.len(),
                    self.count
                );
                return Err(Fault::Wrong(words));
            }
        }
        Ok(Done::one(None))
    }

    async fn read_back(&self, receipt: &Self::Receipt) -> Result<(), VerifyError> {
        match *receipt {}
    }
}

/// Converts a room and a seq to the types of the table's columns.
fn key(room: u64, seq: u64) -> (i32, i64) {
    (room as i32, seq as i64)
}

fn holds(texts: &Texts, row: &Row, number: u64) -> bool {
    row.try_get("text").is_ok_and(|text| texts.is(text, number))
}

fn fault(error: &Error) -> Fault {
    match error.code() {
        Some(state) => Fault::code(format!("sqlstate_{}", state.code())),
        None => Fault::code("connection_lost"),
    }
}

/// Starts PostgreSQL's programs as a user other than root.
struct Starter {
    folder: PathBuf,
    setpriv: Option<PathBuf>,
    /// The user to switch to, or `None` to keep the current user.
    user: Option<User>,
}

impl Starter {
    /// Prepares `folder`, so that the programs can write to it.
    fn new(folder: &Path) -> Result<Self> {
        // Make the folder private, because it holds the password.
        std::fs::set_permissions(folder, Permissions::from_mode(0o700))?;
        let setpriv = find(None, "setpriv");
        let mut user = None;
        if geteuid().is_root() {
            setpriv
                .as_ref()
                .ok()
                .context("PostgreSQL refuses to run as root, and setpriv (util-linux) is missing")?;
            let mut users = SERVER_USERS
                .iter()
                .filter_map(|name| User::from_name(name).ok().flatten());
            let found = users.next();
            let found = found.context("PostgreSQL refuses to run as root, and there is no user postgres or nobody")?;
            std::os::unix::fs::chown(folder, Some(found.uid.as_raw()), Some(found.gid.as_raw()))?;
            user = Some(found);
        }
        Ok(Self {
            folder: folder.to_owned(),
            setpriv: setpriv.ok(),
            user,
        })
    }

    /// Returns the command line that runs the program as the right user. It also sets a parent-death signal, so that a
    /// PostgreSQL server stops its child processes if this process dies.
    fn command(&self, program: &Path, args: &[&str]) -> (PathBuf, Vec<String>) {
        let mut words = Vec::new();
        if self.user.is_some() {
            // Change directory, because the user may have no access to root's working directory.
            words.extend(["env".to_owned(), format!("--chdir={}", self.folder.display())]);
        }
        if let Some(setpriv) = &self.setpriv {
            words.push(setpriv.display().to_string());
            if let Some(user) = &self.user {
                words.extend([format!("--reuid={}", user.uid), format!("--regid={}", user.gid)]);
                words.push("--clear-groups".to_owned());
            }
            words.push("--pdeathsig=QUIT".to_owned());
        }
        words.push(program.display().to_string());
        words.extend(args.iter().map(|arg| (*arg).to_owned()));
        (words.remove(0).into(), words)
    }
}

/// Creates a database in the directory `names[0]`, and copies it to the other two.
async fn make_data(
    servers: &mut Servers,
    starter: &Starter,
    postgres: &Path,
    password: &str,
    names: &[String; 3],
) -> Result<()> {
    let file = servers.path("password");
    std::fs::write(&file, password)?;
    // The server's user must be able to read the file. The directory's permissions keep others out.
    std::fs::set_permissions(&file, Permissions::from_mode(0o644))?;
    let data = names.each_ref().map(|name| servers.path(name).display().to_string());
    let args = [
        &format!("--pgdata={}", data[0]),
        &format!("--username={USER}"),
        &format!("--pwfile={}", file.display()),
        "--auth=scram-sha-256",
        "--encoding=UTF8",
        "--no-locale",
        "--no-sync",
    ];
    let (binary, args) = starter.command(&postgres.with_file_name("initdb"), &args);
    let made = servers.run("initdb", &binary, args).await;
    made.with_context(|| match &starter.user {
        Some(user) => format!(
            "as root, PostgreSQL is run by the user {}, who must be able to reach {} and {}",
            user.name,
            postgres.display(),
            starter.folder.display()
        ),
        None => "failed to create a database".to_owned(),
    })?;
    for copy in &data[1..] {
        let (binary, args) = starter.command(Path::new("cp"), &["-R", &data[0], copy]);
        servers.run("cp", &binary, args).await?;
    }
    // Flush these files now, so that they are not written during a measurement.
    tokio::task::spawn_blocking(nix::unistd::sync).await?;
    Ok(())
}

/// Returns the settings to append to initdb's defaults. Server 0 is the primary.
fn settings(id: usize, addresses: &[SocketAddr], password: &str) -> Result<String> {
    let mut text = String::new();
    writeln!(text, "listen_addresses = '{}'", addresses[id].ip())?;
    writeln!(text, "port = {}", addresses[id].port())?;
    writeln!(text, "unix_socket_directories = ''")?;
    match id {
        0 => {
            writeln!(text, "synchronous_commit = on")?;
            writeln!(text, "synchronous_standby_names = 'ANY 1 (standby_1, standby_2)'")?;
        }
        id => writeln!(
            text,
            "primary_conninfo = 'host={} port={} user={USER} password={password} application_name=standby_{id}'",
            addresses[0].ip(),
            addresses[0].port()
        )?,
    }
    Ok(text)
}

/// Waits until both standbys are streaming, then creates the table. Without a standby, a commit would block.
async fn make_table(servers: &Servers, config: &Config) -> Result<()> {
    let deadline = Deadline::new("PostgreSQL has two synchronous standbys", READY_WITHIN);
    loop {
        servers.check()?;
        match standbys(config).await {
            Ok((client, 2)) => {
                client.batch_execute(TABLE).await?;
                return Ok(());
            }
            Ok((_, count)) => deadline.wait_or_fail(format!("there are {count}")).await?,
            Err(error) => deadline.wait_or_fail(error).await?,
        }
    }
}

async fn standbys(config: &Config) -> Result<(Client, i64), Error> {
    let client = connect(config).await?;
    let count = client.query_one(STANDBYS, &[]).await?.try_get(0)?;
    Ok((client, count))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_waits_for_any_one_of_two_standbys() {
        let addresses = [5, 6, 7].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let of = |id| settings(id, &addresses, "secret").expect("writing succeeds");
        let primary = "listen_addresses = '127.0.0.1'\nport = 5\nunix_socket_directories = ''\nsynchronous_commit = on\n\
                       synchronous_standby_names = 'ANY 1 (standby_1, standby_2)'\n";
        assert_eq!(of(0), primary);
        let standby = "listen_addresses = '127.0.0.1'\nport = 7\nunix_socket_directories = ''\nprimary_conninfo = \
                       'host=127.0.0.1 port=5 user=compare password=secret application_name=standby_2'\n";
        assert_eq!(of(2), standby);
    }

    #[test]
    fn only_root_switches_to_another_user() {
        let starter = |user| Starter {
            folder: "/var/tmp/a".into(),
            setpriv: Some("/bin/setpriv".into()),
            user,
        };
        let line = |starter: &Starter| {
            let (binary, args) = starter.command(Path::new("/bin/postgres"), &["-D", "data"]);
            format!("{} {}", binary.display(), args.join(" "))
        };
        assert_eq!(
            line(&starter(None)),
            "/bin/setpriv --pdeathsig=QUIT /bin/postgres -D data"
        );
        let root = User::from_name("root")
            .expect("users can be read")
            .expect("every system has it");
        let expected = "env --chdir=/var/tmp/a /bin/setpriv --reuid=0 --regid=0 --clear-groups --pdeathsig=QUIT \
                        /bin/postgres -D data";
        assert_eq!(line(&starter(Some(root))), expected);
        let without = Starter {
            setpriv: None,
            ..starter(None)
        };
        assert_eq!(line(&without), "/bin/postgres -D data");
    }
}
