//! Runs one workload, and counts the CPU time until all nodes have finished the work that it caused.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use quorate_bench::{Call, Done, Fault, Live, Plan, Target, VerifyError, run};
use tokio::sync::{Notify, SetOnce};

use super::RunSettings;
use crate::cpu::CpuSeconds;
use crate::figures::{Cost, Sample};
use crate::servers::Servers;
use crate::workload::Workload;

/// The time-out of an operation. After it, the operation is dropped and counted as an error.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// How long the nodes may take to catch up after a workload. After it, the comparison fails.
pub(super) const CATCH_UP_WITHIN: Duration = Duration::from_secs(300);

/// Drives the target, and then awaits `catch_up`, which must end when every node has finished its work.
///
/// CPU time counts from before the warm-up until then, and is divided by all units of that time. The nodes have no
/// backlog at either end, so a node saves nothing by postponing work. Reading the writes back is not counted.
pub(super) async fn measure(
    target: impl Target,
    work: Workload,
    how: &RunSettings,
    servers: &Servers,
    catch_up: impl Future<Output = Result<()>>,
) -> Result<Sample> {
    let plan = Plan {
        load: work.load(how.per_second),
        warm_up: how.warm_up,
        duration: how.duration,
        answer_within: ANSWER_WITHIN,
        sample: how.sample,
    };
    plan.check()?;
    let target = Arc::new(DelayedReadBack {
        target,
        requested: Notify::new(),
        allowed: SetOnce::new(),
    });
    let live = Arc::<Live>::default();
    let ids = servers.ids();
    let before = CpuSeconds::read(&ids)?;
    let mut running = pin!(run(target.clone(), plan, live.clone()));
    // A workload without writes has nothing to read back, so its run ends here.
    let report = tokio::select! {
        report = &mut running => Some(report),
        () = target.requested.notified() => None,
    };
    servers.check()?;
    let load_ended = Instant::now();
    let caught_up = tokio::time::timeout(CATCH_UP_WITHIN, Box::pin(catch_up)).await;
    servers.check()?;
    caught_up.with_context(|| format!("the nodes did not catch up within {CATCH_UP_WITHIN:?}"))??;
    let cost = Cost {
        catch_up: load_ended.elapsed(),
        cpu: CpuSeconds::read(&ids)?.since(before),
        units: live.units(),
    };
    target.allowed.set(()).expect("it is set only here");
    let report = match report {
        Some(report) => report,
        None => running.await,
    };
    servers.check()?;
    Ok(Sample::new(report, &cost, live.errors_by_code()))
}

/// A target whose read-back waits until the CPU time has been read.
struct DelayedReadBack<T> {
    target: T,
    /// Notified when the load has ended and the generator wants to read back.
    requested: Notify,
    allowed: SetOnce<()>,
}

impl<T: Target> Target for DelayedReadBack<T> {
    type Receipt = T::Receipt;

    fn kinds(&self) -> &'static [&'static str] {
        self.target.kinds()
    }

    fn perform(&self, call: Call) -> impl Future<Output = Result<Done<T::Receipt>, Fault>> + Send {
        self.target.perform(call)
    }

    async fn read_back(&self, receipt: &T::Receipt) -> Result<(), VerifyError> {
        self.requested.notify_one();
        self.allowed.wait().await;
        self.target.read_back(receipt).await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;

    /// A system whose writes can be read back only after it has caught up. It refuses the first one.
    struct Lagging(Arc<AtomicBool>);

    impl Target for Lagging {
        type Receipt = ();

        fn kinds(&self) -> &'static [&'static str] {
            &["write"]
        }

        async fn perform(&self, call: Call) -> Result<Done<()>, Fault> {
            tokio::task::yield_now().await;
            match call.number {
                0 => Err(Fault::code("overloaded")),
                _ => Ok(Done::one(Some(()))),
            }
        }

        async fn read_back(&self, (): &()) -> Result<(), VerifyError> {
            let has_caught_up = self.0.load(Ordering::Relaxed);
            has_caught_up.then_some(()).ok_or(VerifyError::Lie("too early".into()))
        }
    }

    #[tokio::test]
    async fn the_warm_up_and_work_after_the_load_are_counted_and_the_read_back_waits() {
        let dir = tempfile::tempdir().expect("a directory");
        let mut servers = Servers::new("test", dir.path()).expect("a directory in it");
        let (start, done) = (servers.path("start"), servers.path("done"));
        nix::unistd::mkfifo(&start, nix::sys::stat::Mode::S_IRWXU).expect("a pipe can be made");
        // The server uses no CPU time until something is written to the pipe.
        let script = r#"read x <"$1"; i=0; while [ $i -lt 200000 ]; do i=$((i + 1)); done; : >"$2"; exec sleep 600"#;
        let args = ["-c", script, "sh", &start.to_string_lossy(), &done.to_string_lossy()].map(str::to_owned);
        servers.start("one", "sh".as_ref(), args.into()).expect("it starts");
        let has_caught_up = Arc::new(AtomicBool::new(false));
        let catch_up = async {
            std::fs::write(&start, "\n")?;
            while !done.exists() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            has_caught_up.store(true, Ordering::Relaxed);
            Ok(())
        };
        let how = RunSettings {
            warm_up: Duration::from_millis(10),
            duration: Duration::from_millis(200),
            per_second: 1.0,
            sample: 5,
            rooms: 1,
            readers: 0,
            pauses: 1,
        };
        let target = Lagging(has_caught_up.clone());
        let sample = measure(target, Workload::Write1, &how, &servers, catch_up).await;
        let sample = sample.expect("it runs");
        assert_eq!(sample.errors, [("overloaded".to_owned(), 1)].into());
        assert!(sample.servers_us > 0.0, "{sample:?}");
        assert!(sample.read_back.held > 0 && sample.read_back.is_good(), "{sample:?}");
    }
}
