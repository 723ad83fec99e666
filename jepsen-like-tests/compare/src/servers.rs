//! Manages the processes of one system and their directory. Dropping `Servers` removes both. The processes also exit if
//! this process dies for any reason.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use nix::sys::signal::Signal;
use quorate_torture::cluster::Process;
use tempfile::TempDir;

/// How long a system may take to start. Generous, because the disk may be busy.
pub(crate) const READY_WITHIN: Duration = Duration::from_secs(60);
/// How much of a server's log to show when it exits unexpectedly.
const TAIL_BYTES: u64 = 4 << 10;
/// How long servers have to exit after `stop_signal`, before they are killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

// Fields are dropped in order, so the processes stop before their directory is deleted.
#[derive(Debug)]
pub(crate) struct Servers {
    processes: Vec<(String, Process)>,
    folder: TempDir,
    stop_signal: Option<Signal>,
}

impl Servers {
    /// Creates an empty set of servers, with a new directory in `dir`.
    pub(crate) fn new(name: &str, dir: &Path) -> Result<Self> {
        let folder = tempfile::Builder::new()
            .prefix(&format!("quorate-compare-{name}-"))
            .tempdir_in(dir)
            .with_context(|| format!("failed to create a directory in {}", dir.display()))?;
        Ok(Self {
            processes: Vec::new(),
            folder,
            stop_signal: None,
        })
    }

    /// Sets a signal that makes the servers stop their own child processes and exit. If a server were simply killed,
    /// its children would keep writing to the directory.
    pub(crate) fn with_stop_signal(mut self, signal: Signal) -> Self {
        self.stop_signal = Some(signal);
        self
    }

    /// Returns a path in the servers' shared directory.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn start(&mut self, name: &str, binary: &Path, args: Vec<String>) -> Result<()> {
        let process = Process::new(binary.to_owned(), args, self.path(&format!("{name}.log")));
        process.start()?;
        self.processes.push((name.to_owned(), process));
        Ok(())
    }

    /// Runs a program to completion, and fails unless it succeeds.
    pub(crate) async fn run(&mut self, name: &str, binary: &Path, args: Vec<String>) -> Result<()> {
        self.start(name, binary, args)?;
        let (_, process) = self.processes.last().expect("it was just started");
        let status = process.wait_exit(READY_WITHIN).await.with_context(|| name.to_owned())?;
        ensure!(
            status.success(),
            "{name} has failed ({status}); its log:\n{}",
            process.log_tail(TAIL_BYTES)
        );
        self.processes.pop();
        Ok(())
    }

    /// Sends a signal to a server. `index` counts the servers in the order in which they were started.
    pub(crate) fn signal(&self, index: usize, signal: Signal) -> Result<()> {
        let (name, process) = &self.processes[index];
        process
            .signal(signal)
            .with_context(|| format!("failed to send {signal} to {name}"))
    }

    pub(crate) fn ids(&self) -> Vec<u32> {
        self.processes.iter().filter_map(|(_, process)| process.id()).collect()
    }

    /// # Errors
    /// If a server has exited. The error includes the end of its log.
    pub(crate) fn check(&self) -> Result<()> {
        for (name, process) in &self.processes {
            if let Some(status) = process.ended() {
                bail!(
                    "{name} has exited ({status}); its log:\n{}",
                    process.log_tail(TAIL_BYTES)
                );
            }
        }
        Ok(())
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        let Some(signal) = self.stop_signal else { return };
        for (_, process) in &self.processes {
            // Ignore the error, which means that the process has already exited.
            let _ = process.signal(signal);
        }
        let begun = Instant::now();
        while self.processes.iter().any(|(_, process)| process.is_running()) && begun.elapsed() < STOP_TIMEOUT {
            std::thread::sleep(Duration::from_millis(5));
        }
    }
}

/// Returns a random password or token of 32 characters. A server needs one because other users of this machine can reach
/// its port.
pub(crate) fn secret() -> Result<String> {
    let mut bytes = [0; 16];
    File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    Ok(hex::encode(bytes))
}

/// Returns `named` if it is given, or else looks for the program `name` on the PATH.
pub(crate) fn find(named: Option<&Path>, name: &str) -> Result<PathBuf> {
    if let Some(named) = named {
        return named
            .canonicalize()
            .with_context(|| format!("there is no {}", named.display()));
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    // Debian installs servers in sbin, which is not on an ordinary user's PATH.
    let more = ["/usr/sbin", "/sbin"].map(PathBuf::from);
    let mut folders = std::env::split_paths(&path).chain(more).chain(postgres_folders());
    folders
        .find_map(|folder| Some(folder.join(name)).filter(|file| file.is_file()))
        .with_context(|| format!("{name} is not installed: cluster-scripts/compare installs it, --only leaves it out"))
}

/// Returns Debian's folders for the installed PostgreSQL versions, newest first.
fn postgres_folders() -> Vec<PathBuf> {
    let root = Path::new("/usr/lib/postgresql");
    let entries = std::fs::read_dir(root).into_iter().flatten().flatten();
    let mut versions: Vec<u32> = entries
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .collect();
    versions.sort_unstable_by(|a, b| b.cmp(a));
    let folder = |version: &u32| root.join(version.to_string()).join("bin");
    versions.iter().map(folder).collect()
}

/// Runs `--version`, and returns the first word of the first line that starts with a digit, ignoring a leading `v`.
pub(crate) async fn version(binary: &Path) -> Result<String> {
    let asked = tokio::process::Command::new(binary)
        .arg("--version")
        .kill_on_drop(true)
        .stdin(std::process::Stdio::null())
        .output();
    let output = tokio::time::timeout(READY_WITHIN, asked)
        .await
        .with_context(|| format!("{} --version timed out", binary.display()))?
        .with_context(|| format!("failed to run {}", binary.display()))?;
    let said = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    version_in(&said).with_context(|| format!("{} printed no version", binary.display()))
}

fn version_in(said: &str) -> Option<String> {
    let mut words = said.lines().next()?.split_whitespace();
    let version = words.find_map(|word| {
        let word = word.trim_start_matches('v');
        word.starts_with(|c: char| c.is_ascii_digit()).then_some(word)
    });
    version.map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_program_gives_an_installation_hint() {
        assert!(find(None, "sh").expect("every system has it").is_file());
        let missing = find(None, "no-such-program-here")
            .expect_err("there is none")
            .to_string();
        assert!(missing.contains("cluster-scripts/compare"), "{missing}");
        assert!(find(Some(Path::new("/no/such")), "sh").is_err());
    }

    #[test]
    fn the_version_is_found_in_each_output_format() {
        for (said, version) in [
            ("quorate 0.1.0\n", Some("0.1.0")),
            ("etcd Version: 3.4.23\nGit SHA: 1\n", Some("3.4.23")),
            ("nats-server: v2.9.10\n", Some("2.9.10")),
            ("postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)\n", Some("15.18")),
            ("usage: something\n1.0\n", None),
            ("", None),
        ] {
            assert_eq!(version_in(said).as_deref(), version, "{said}");
        }
    }

    #[tokio::test]
    async fn an_exited_server_is_reported_with_its_log_and_its_directory_is_deleted() {
        let dir = tempfile::tempdir().expect("a directory");
        let mut servers = Servers::new("test", dir.path()).expect("a directory in it");
        let sh = find(None, "sh").expect("every system has it");
        let script = "echo no disk >&2; exit 3";
        servers
            .start("one", &sh, vec!["-c".into(), script.into()])
            .expect("it starts");
        let deadline = quorate_torture::wait::Deadline::new("it ends", READY_WITHIN);
        let error = loop {
            match servers.check() {
                Err(error) => break error.to_string(),
                Ok(()) => deadline.wait_or_fail("it runs").await.expect("it ends"),
            }
        };
        assert!(error.contains("one has exited") && error.contains("no disk"), "{error}");
        let folder = servers.path("");
        assert!(folder.is_dir());
        drop(servers);
        assert!(!folder.exists());
    }

    #[tokio::test]
    async fn run_waits_for_the_program_and_reports_a_failure() {
        let dir = tempfile::tempdir().expect("a directory");
        let mut servers = Servers::new("test", dir.path()).expect("a directory in it");
        let sh = find(None, "sh").expect("every system has it");
        let args = |script: &str| vec!["-c".to_owned(), script.to_owned()];
        servers.run("good", &sh, args("exit 0")).await.expect("it ends well");
        servers.check().expect("a finished program is not a server");
        let error = servers.run("bad", &sh, args("echo no room; exit 3")).await;
        let error = error.expect_err("it fails").to_string();
        assert!(error.contains("bad has failed") && error.contains("no room"), "{error}");
    }

    #[tokio::test]
    async fn a_server_can_handle_its_end_signal_before_it_is_killed() {
        let dir = tempfile::tempdir().expect("a directory");
        let servers = Servers::new("test", dir.path()).expect("a directory in it");
        let mut servers = servers.with_stop_signal(Signal::SIGTERM);
        let sh = find(None, "sh").expect("every system has it");
        let (ready, ended) = (servers.path("ready"), dir.path().join("ended"));
        let script = format!(
            "trap 'echo yes >{}; exit' TERM; echo >{}; while :; do sleep 0.01; done",
            ended.display(),
            ready.display()
        );
        servers.start("one", &sh, vec!["-c".into(), script]).expect("it starts");
        let deadline = quorate_torture::wait::Deadline::new("it is ready", READY_WITHIN);
        while !ready.exists() {
            deadline.wait_or_fail("it is not").await.expect("it is soon");
        }
        drop(servers);
        assert!(ended.exists());
    }
}
