//! Starts, signals, stops and restarts one `quorate serve` process.

mod hold_points;

use std::ffi::OsStr;
use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, OnceLock, mpsc};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail, ensure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

pub use self::hold_points::Hold;
use super::clocks;
use crate::wait::Deadline;

/// A node's process and its log file. All output is appended to that file, across restarts.
#[derive(Debug)]
pub struct Process {
    binary: PathBuf,
    args: Vec<String>,
    /// A command, with arguments, that is run instead of the binary and then executes it.
    wrapper: Vec<String>,
    log: PathBuf,
    /// The child process. Locked only to inspect or signal it, never across an await.
    child: Mutex<Option<Child>>,
}

impl Process {
    pub fn new(binary: PathBuf, args: Vec<String>, log: PathBuf) -> Self {
        Self {
            binary,
            args,
            wrapper: Vec::new(),
            log,
            child: Mutex::new(None),
        }
    }

    /// Runs the process through a wrapper command, which must `exec` it. With several wrappers, the first one starts
    /// the second.
    pub(super) fn wrapped_in(mut self, wrapper: Vec<String>) -> Self {
        self.wrapper.extend(wrapper);
        self
    }

    /// Returns a process with the same log that lacks this argument. It has not been started.
    pub fn without_arg(&self, left_out: &str) -> Self {
        let args = self.args.iter().filter(|arg| *arg != left_out).cloned().collect();
        Self::new(self.binary.clone(), args, self.log.clone()).wrapped_in(self.wrapper.clone())
    }

    pub fn start(&self) -> Result<()> {
        let mut child = self.child.lock().expect("no holder of this lock panics");
        if let Some(before) = child.as_mut() {
            ensure!(
                before.try_wait()?.is_some(),
                "process {} still runs: stop it before starting it again",
                before.id()
            );
            clocks::clean_up_after(before.id());
        }
        let log = OpenOptions::new().create(true).append(true).open(&self.log)?;
        let mut words = self.wrapper.iter().map(AsRef::as_ref).collect::<Vec<&OsStr>>();
        words.push(self.binary.as_os_str());
        let mut command = killed_with_parent(words[0]);
        command
            .args(&words[1..])
            .args(&self.args)
            .env(hold_points::VARIABLE, self.hold_folder())
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            // Use a separate process group, so that Ctrl-C at a terminal reaches the harness but not the nodes.
            .process_group(0);
        *child = Some(spawn(command).with_context(|| format!("failed to start {}", self.binary.display()))?);
        Ok(())
    }

    /// Sends the signal without waiting for its effect.
    pub fn signal(&self, signal: Signal) -> Result<()> {
        let mut child = self.child.lock().expect("no holder of this lock panics");
        let running = child.as_mut().ok_or_else(|| anyhow!("the process was never started"))?;
        if let Some(status) = running.try_wait()? {
            bail!("the process has already exited: {status}");
        }
        let pid = i32::try_from(running.id()).expect("a process id is positive and small");
        Ok(kill(Pid::from_raw(pid), signal)?)
    }

    /// Sends SIGSTOP, and waits for its effect. The other threads go on until the one that gets the signal is scheduled.
    pub fn pause(&self) -> Result<()> {
        /// A thread that waits for a hung disk takes no signal. The process then stops later.
        const WAIT_MAX: Duration = Duration::from_secs(1);
        self.signal(Signal::SIGSTOP)?;
        let began = Instant::now();
        while !self.is_paused() && began.elapsed() < WAIT_MAX {
            std::thread::sleep(Duration::from_micros(200));
        }
        Ok(())
    }

    fn is_paused(&self) -> bool {
        let status = self
            .id()
            .and_then(|id| std::fs::read_to_string(format!("/proc/{id}/status")).ok());
        status.is_some_and(|status| status.contains("State:\tT"))
    }

    /// Returns the id of the most recently started process.
    pub fn id(&self) -> Option<u32> {
        self.child
            .lock()
            .expect("no holder of this lock panics")
            .as_ref()
            .map(Child::id)
    }

    /// Returns the exit status, or `None` if the process has not exited.
    pub fn ended(&self) -> Option<ExitStatus> {
        let mut child = self.child.lock().expect("no holder of this lock panics");
        child.as_mut().and_then(|running| running.try_wait().ok().flatten())
    }

    /// Returns whether the process was started and has not exited. A paused process counts as running.
    pub fn is_running(&self) -> bool {
        let started = self.child.lock().expect("no holder of this lock panics").is_some();
        started && self.ended().is_none()
    }

    /// Waits until the process exits.
    pub async fn wait_exit(&self, within: Duration) -> Result<ExitStatus> {
        let deadline = Deadline::new("the process exits", within);
        loop {
            match self.ended() {
                Some(status) => return Ok(status),
                None => deadline.wait_or_fail("it still runs").await?,
            }
        }
    }

    pub fn log_path(&self) -> &Path {
        &self.log
    }

    /// Returns the current size of the log, for use with [`Process::log_since`].
    pub fn log_bytes(&self) -> u64 {
        std::fs::metadata(&self.log).map_or(0, |file| file.len())
    }

    /// Returns the log's text after the first `bytes` bytes.
    pub fn log_since(&self, bytes: u64) -> String {
        let mut log = Vec::new();
        let read = open_log(&self.log).and_then(|mut file| {
            file.seek(SeekFrom::Start(bytes))?;
            file.read_to_end(&mut log)
        });
        match read {
            Ok(_) => String::from_utf8_lossy(&log).into_owned(),
            // There is no log if the process was never started.
            Err(_) => String::new(),
        }
    }

    /// Returns at most the last `bytes_max` bytes of the log, starting at a line boundary.
    pub fn log_tail(&self, bytes_max: u64) -> String {
        tail(&self.log, bytes_max).unwrap_or_else(|error| format!("(no log: {error})"))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let child = self.child.get_mut().unwrap_or_else(|poisoned| poisoned.into_inner());
        if let Some(child) = child {
            // Ignore errors: `kill` and `wait` fail only if the process is already gone. SIGKILL also ends a paused
            // process.
            let _ = child.kill();
            let _ = child.wait();
            clocks::clean_up_after(child.id());
        }
    }
}

/// Opens the log if it is a regular file. A test may have replaced it with a pipe, and reading that would never finish.
fn open_log(path: &Path) -> io::Result<File> {
    match std::fs::metadata(path)?.is_file() {
        true => File::open(path),
        false => Err(io::Error::other("not a file")),
    }
}

fn tail(path: &Path, bytes_max: u64) -> io::Result<String> {
    let mut file = open_log(path)?;
    let length = file.metadata()?.len();
    let skipped = length.saturating_sub(bytes_max);
    file.seek(SeekFrom::Start(skipped))?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    let from = match bytes.iter().position(|byte| *byte == b'\n') {
        Some(end) if skipped > 0 => end + 1,
        _ => 0,
    };
    Ok(String::from_utf8_lossy(&bytes[from..]).into_owned())
}

/// Returns a command whose process the kernel kills when this process dies for any reason. This uses `setpriv`
/// (util-linux) to avoid unsafe code. Without `setpriv`, only `Drop` stops the nodes.
pub(super) fn killed_with_parent(binary: &OsStr) -> Command {
    static SETPRIV: OnceLock<bool> = OnceLock::new();
    let works = *SETPRIV.get_or_init(|| {
        let tried = Command::new("setpriv")
            .args(["--pdeathsig", "KILL", "true"])
            .stderr(Stdio::null())
            .status();
        tried.is_ok_and(|status| status.success())
    });
    if works {
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "KILL"]).arg(binary);
        command
    } else {
        Command::new(binary)
    }
}

/// Spawns the command from a thread that lives as long as this process. The kernel sends the parent-death signal when
/// the spawning *thread* exits, and a test's own threads are short-lived.
pub(super) fn spawn(command: Command) -> io::Result<Child> {
    type SpawnRequest = (Command, mpsc::SyncSender<io::Result<Child>>);
    static SPAWNER: OnceLock<mpsc::SyncSender<SpawnRequest>> = OnceLock::new();
    let spawner = SPAWNER.get_or_init(|| {
        // The channel needs no buffer, because each caller waits for its child.
        let (requests, taken) = mpsc::sync_channel::<SpawnRequest>(0);
        std::thread::spawn(move || {
            for (mut command, reply) in taken {
                // The caller waits for the reply, so the channel cannot be closed.
                let _ = reply.send(command.spawn());
            }
        });
        requests
    });
    let (reply, child) = mpsc::sync_channel(1);
    spawner.send((command, reply)).expect("the spawning thread never ends");
    child.recv().expect("the spawning thread replies to each request")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> (tempfile::TempDir, Process) {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let log = folder.path().join("log");
        let process = Process::new("/bin/sh".into(), vec!["-c".into(), script.into()], log);
        process.start().expect("a shell can be started");
        (folder, process)
    }

    #[tokio::test]
    async fn output_is_logged_and_the_exit_is_detected() {
        let (_folder, process) = shell("echo out; echo err >&2; exit 3");
        let status = process
            .wait_exit(Duration::from_secs(10))
            .await
            .expect("the shell ends by itself");
        assert_eq!(status.code(), Some(3));
        assert_eq!(process.log_tail(1000), "out\nerr\n");
        assert_eq!(process.log_tail(5), "err\n");
        assert!(process.signal(Signal::SIGTERM).is_err());
    }

    #[tokio::test]
    async fn a_paused_process_dies_with_its_owner() {
        let (_folder, process) = shell("exec tail -f /dev/null");
        process.pause().expect("the shell runs");
        assert!(process.is_paused());
        assert!(process.is_running());
        let pid = process
            .child
            .lock()
            .expect("unpoisoned")
            .as_ref()
            .expect("started")
            .id();
        drop(process);
        assert!(!Path::new(&format!("/proc/{pid}")).exists());
    }
}
