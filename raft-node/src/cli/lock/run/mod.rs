//! `quorate lock run`: a command that runs while a lock is held, and no longer.
//!
//! Start reading at [`Run::run`], then `bounds` (when the command must end) and `tenure` (how it is ended; `elect`
//! uses them too). Two more processes of this binary see to it that the command does not outlive `run` itself:
//! `child` and `watchdog`.

pub(crate) mod bounds;
mod child;
pub(crate) mod clock;
mod group;
pub(crate) mod renewals;
pub(crate) mod tenure;
mod watchdog;

use std::ffi::OsString;
use std::time::Duration;

use quorate_client::Client;
use quorate_client::wire::HeldLock;
use quorate_state_machine::limits::LOCK_WAIT_MS_MAX;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

pub(crate) use child::RunChild;
pub(crate) use watchdog::RunWatchdog;

use super::acquire::{Terms, held_by};
use super::parse_wait;
use crate::cli::exit::Failure;
use crate::cli::signals::{Signals, exit_by};
use bounds::{Bounds, TTL_MIN};
use renewals::{Claim, NEWS, Renewals};
use tenure::{Outcome, Tenure};

const EXAMPLES: &str = "\
Examples:
  quorate lock run nightly -- ./backup --all
  quorate lock run deploy --ttl 30 --wait 0 -- sh -c 'make deploy && make check'
  quorate lock run schema --shared -- ./report    beside other readers, never beside a migration

The command runs in a process group of its own, with QUORATE_LOCK and QUORATE_LOCK_TOKEN in its environment. The
lock is renewed every third of the ttl, at whichever node can. INT, TERM and HUP are passed on to the command. When
it ends, what is left of its group is killed, and the lock given back.

If the lock is lost, or cannot be renewed in time, the group gets TERM at a third of the ttl (at most 10 s) before
the lock could be another's, and KILL at a tenth (at most 1 s, or a thousandth of the ttl). If this process itself
is killed or stopped, the group is killed all the same. A process that leaves the group (setsid, a daemon) escapes
all of this, and one of another user (sudo, a setuid program) cannot be killed: let it check the token. If any such
process is seen to be left in the group, the lock is not given back, but ends by its ttl.

At a terminal the command has no standard input: it is not the terminal's foreground group.

Exit codes: those of the command, 128 + n if signal n ended it; 126 and 127 if it could not be run; 1 if the lock
could not be had, or was lost, or not all of the command could be ended; 3 if it is not known whether it was had.";

/// What is needed of the store at the end, for which nobody waits for long.
pub(crate) const RELEASE_WITHIN: Duration = Duration::from_secs(5);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Run {
    lock: String,
    #[command(flatten)]
    terms: Terms,
    /// Wait for the lock so long; 0: not at all [default: 60m]
    #[arg(long, value_name = "TIME", value_parser = parse_wait)]
    wait: Option<Duration>,
    /// The command and its arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

impl Run {
    pub(crate) async fn run(self, client: &Client) -> Result<(), Failure> {
        if self.terms.ttl < TTL_MIN {
            return Err(Failure::Usage("run needs a ttl of at least 1 s".into()));
        }
        let mut signals = Signals::listen().map_err(Failure::local)?;
        // This also undoes that the signal is ignored, which is inherited: the system would wait for the command itself
        // then, and its exit code, and whose its number is, would be lost. The command has the system's usual way again.
        let children = signal(SignalKind::child()).map_err(Failure::local)?;
        let asked = clock::now();
        let wait = self.wait.unwrap_or(Duration::from_millis(LOCK_WAIT_MS_MAX));
        let wanted = self.terms.wanted(wait);
        // Dropped, the request's connection is closed, and the node gives up who waited there.
        let acquired = tokio::select! {
            biased;
            acquired = client.acquire_lock(&self.lock, &wanted) => acquired,
            signal = signals.next() => return Err(exit_by(signal)),
        };
        let held = match acquired {
            Ok(held) => held,
            Err(error) => return Err(held_by(client, &self.lock, error).await),
        };
        let bounds = Bounds::of(self.terms.ttl);
        let prepared = tokio::select! {
            biased;
            signal = signals.next() => Err(exit_by(signal)),
            prepared = self.prepare(client, &held, bounds, asked) => prepared,
        };
        let (renewals, certain, asked) = match prepared {
            Ok(prepared) => prepared,
            Err(failure) => {
                // Nothing has run. If that fails, the ttl does it.
                let _ = self.give_back(client, &held).await;
                return Err(failure);
            }
        };
        let (news, told) = mpsc::channel(NEWS);
        let renewing = tokio::spawn(renewals.run(asked, news));
        let tenure = Tenure {
            kind: "the lock",
            name: &self.lock,
            token: held.token,
            command: &self.command,
        };
        let Outcome { code, left } = tenure.hold(bounds, certain, told, &mut signals, children).await;
        renewing.abort();

        if let Some(left) = left {
            eprintln!(
                "quorate: {left}; the lock \"{}\" is not given back, it ends by its ttl",
                self.lock
            );
            return Err(code.err().unwrap_or(Failure::Exit(1)));
        }
        if let (Err(error), Ok(_)) = (self.give_back(client, &held).await, &code) {
            eprintln!("quorate: failed to give the lock back, its ttl will: {error}");
        }
        match code? {
            0 => Ok(()),
            code => Err(Failure::Exit(code)),
        }
    }

    async fn give_back(&self, client: &Client, held: &HeldLock) -> Result<(), quorate_client::Error> {
        let quickly = client.with_times(RELEASE_WITHIN, RELEASE_WITHIN);
        quickly.release_lock(&self.lock, held.token).await
    }

    /// What renews the lock, until when it is certainly held, and when that was asked for.
    async fn prepare(
        &self,
        client: &Client,
        held: &HeldLock,
        bounds: Bounds,
        mut asked: Duration,
    ) -> Result<(Renewals, Duration, Duration), Failure> {
        let claim = Claim::Lock {
            lock: self.lock.clone(),
            token: held.token,
        };
        let renewals = Renewals::new(client, claim, bounds)?;
        let mut expires_in_ms = held.expires_in_ms;
        // The wait has used up what was certain: a renewal says anew.
        if clock::now() >= asked + bounds.renew_every {
            asked = clock::now();
            let quickly = client.with_times(bounds.renew_every, bounds.attempt);
            expires_in_ms = quickly.renew_lock(&self.lock, held.token, None).await?.expires_in_ms;
        }
        Ok((renewals, asked + Duration::from_millis(expires_in_ms), asked))
    }
}
