//! Preloads libraries into a node and controls them while it runs. libfaketime changes the wall clock (but not the
//! monotonic clock), and libfiu makes syncs fail.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::clocks;
use super::command::{exists, run};

/// The libraries of Debian's package `fiu-utils`: the first receives control commands, the second injects the failures.
const FIU_LIBRARIES: [&str; 2] = ["/usr/lib/fiu/fiu_run_preload.so", "/usr/lib/fiu/fiu_posix_preload.so"];
/// The time-out for a libfiu command. A process accepts a command immediately unless it has exited.
const COMMAND_TIMEOUT_S: &str = "2";
/// The error number of EIO.
const INPUT_OUTPUT_ERROR: &str = "5";

/// The system calls that can be made to fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SyncCall {
    Fdatasync,
    Fsync,
    SyncFileRange,
}

impl SyncCall {
    pub fn name(self) -> &'static str {
        match self {
            Self::Fdatasync => "fdatasync",
            Self::Fsync => "fsync",
            Self::SyncFileRange => "sync_file_range",
        }
    }
}

/// The controls for one node's preloaded libraries.
#[derive(Debug)]
pub(super) struct Preloads {
    clock: Option<Clock>,
    /// The path prefix of libfiu's control FIFOs. The process id is appended to it.
    control_fifo: Option<PathBuf>,
}

#[derive(Debug)]
struct Clock {
    library: &'static str,
    file: PathBuf,
}

impl Preloads {
    /// Sets up those libraries that are installed, with the node's control files in `folder`.
    pub(super) fn installed(folder: &Path, id: u64) -> Result<Self> {
        let preloads = Self {
            clock: clocks::library().map(|library| Clock {
                library,
                file: folder.join(format!("node-{id}.clock")),
            }),
            control_fifo: has_failing_syncs().then(|| folder.join(format!("node-{id}.syncs"))),
        };
        preloads.set_clock(0)?;
        Ok(preloads)
    }

    /// Returns a command prefix that execs the process with these libraries and `other_library` preloaded.
    pub(super) fn wrapper(&self, other_library: Option<&str>) -> Vec<String> {
        let mut libraries = Vec::from_iter(other_library);
        let mut words = vec!["env".to_owned()];
        if let Some(orders) = &self.control_fifo {
            libraries.extend(FIU_LIBRARIES);
            words.push(format!("FIU_CTRL_FIFO={}", orders.display()));
        }
        if let Some(clock) = &self.clock {
            libraries.push(clock.library);
            words.push(format!("FAKETIME_TIMESTAMP_FILE={}", clock.file.display()));
            words.push("FAKETIME_NO_CACHE=1".to_owned());
            words.extend(clocks::WALL_CLOCK_ONLY_ENV.map(str::to_owned));
        }
        words.push(format!("LD_PRELOAD={}", libraries.join(":")));
        words
    }

    /// Sets the wall clock to `offset_s` seconds from the real time, with immediate effect.
    pub(super) fn set_clock(&self, offset_s: i64) -> Result<()> {
        let Some(clock) = &self.clock else {
            return Ok(());
        };
        // Replace the file atomically, because the node may read it at any moment.
        let new = clock.file.with_extension("clock-new");
        std::fs::write(&new, format!("{offset_s:+}\n"))?;
        Ok(std::fs::rename(new, &clock.file)?)
    }

    /// Makes this system call fail in the process until the process exits.
    pub(super) fn fail(&self, pid: u32, syncs: SyncCall) -> Result<()> {
        let orders = self.control_fifo.as_ref().context("libfiu is not installed")?;
        let order = format!(
            "enable name=posix/io/sync/{},failinfo={INPUT_OUTPUT_ERROR}",
            syncs.name()
        );
        let orders = orders.to_str().context("the FIFO's path is not valid UTF-8")?;
        let fifo = format!("{orders}-{pid}.in");
        ensure!(
            Path::new(&fifo).exists(),
            "process {pid} does not listen for fault injection commands: {fifo} does not exist"
        );
        // fiu-ctrl waits until the process accepts the command, so it would hang if the process has just exited.
        run(
            "timeout",
            &[
                COMMAND_TIMEOUT_S,
                "fiu-ctrl",
                "-c",
                &order,
                "-f",
                orders,
                &pid.to_string(),
            ],
        )?;
        Ok(())
    }
}

pub(super) fn has_failing_syncs() -> bool {
    exists("fiu-ctrl") && FIU_LIBRARIES.iter().all(|library| Path::new(library).exists())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::cluster::Process;

    fn shell(script: &str) -> (tempfile::TempDir, Preloads, Process) {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let preloads = Preloads::installed(folder.path(), 1).expect("files can be written");
        let log = folder.path().join("log");
        let args = vec![
            "-c".into(),
            script.into(),
            "sh".into(),
            folder.path().display().to_string(),
        ];
        let process = Process::new("/bin/sh".into(), args, log).wrapped_in(preloads.wrapper(None));
        (folder, preloads, process)
    }

    #[tokio::test]
    async fn a_running_process_sees_its_clock_jump() {
        if clocks::library().is_none() {
            return eprintln!("SKIPPED a_running_process_sees_its_clock_jump: libfaketime is not installed");
        }
        // Each `date` is a new process, but it reads the same offset file as the shell.
        let (folder, preloads, process) = shell("date +%s; while [ ! -e \"$1/go\" ]; do sleep 0.01; done; date +%s");
        process.start().expect("a shell can be started");
        let first = crate::wait::eventually("the first time", Duration::from_secs(10), async || {
            process.log_tail(100).trim().parse::<i64>()
        });
        let first = first.await.expect("date answers");
        preloads.set_clock(-7200).expect("the file can be written");
        std::fs::write(folder.path().join("go"), "").expect("the folder is there");
        process
            .wait_exit(Duration::from_secs(10))
            .await
            .expect("it ends by itself");
        let log = process.log_tail(100);
        let second: i64 = log.lines().nth(1).expect("two lines").parse().expect("a number");
        assert!((7100..=7200).contains(&(first - second)), "{log}");
    }

    #[tokio::test]
    async fn syncs_fail_in_a_running_process_and_other_calls_do_not() {
        if !has_failing_syncs() {
            return eprintln!("SKIPPED syncs_fail_in_a_running_process_and_other_calls_do_not: no libfiu");
        }
        // dd waits for its input, writes it, syncs the data and reports the result.
        let script = "exec dd if=\"$1/in\" of=\"$1/out\" conv=fdatasync";
        let (folder, preloads, process) = shell(script);
        let input = folder.path().join("in");
        nix::unistd::mkfifo(&input, nix::sys::stat::Mode::S_IRWXU).expect("a pipe can be made");
        process.start().expect("a shell can be started");
        let pid = process.id().expect("it was started");
        let writer = std::fs::File::options();
        crate::wait::eventually("dd accepts the command", Duration::from_secs(10), async || {
            preloads.fail(pid, SyncCall::Fdatasync)
        })
        .await
        .expect("it listens");
        use std::io::Write;
        let mut pipe = writer.clone().write(true).open(&input).expect("dd reads it");
        pipe.write_all(b"text").expect("dd reads it");
        drop(pipe);
        let status = process
            .wait_exit(Duration::from_secs(10))
            .await
            .expect("it ends by itself");
        assert!(!status.success(), "{}", process.log_tail(1000));
        assert!(process.log_tail(1000).contains("Input/output error"));
        assert_eq!(std::fs::read(folder.path().join("out")).expect("written"), b"text");
    }
}
