//! Bounds the work of unpacking. Bytes are no measure of it: an empty block of ten bits can rebuild a decoder's tables.

use std::io::{self, Read};
use std::time::Duration;

/// For a page with its redirects and oEmbed data, and again for its picture. Usual pages need a few milliseconds.
const CPU_TIME_MAX: Duration = Duration::from_millis(250);
/// A decoder gets this much between two looks at the clock.
const STEP_BYTES: usize = 1 << 10;

/// The CPU time that is left. Waiting for a busy CPU costs nothing.
#[derive(Clone, Copy)]
pub(super) struct Budget(pub(super) Duration);

impl Default for Budget {
    fn default() -> Self {
        Self(CPU_TIME_MAX)
    }
}

impl Budget {
    /// Runs a decoder on this thread. Its source ends early, like a cut download, once the budget is used up.
    pub(super) fn spend<T>(&mut self, bytes: &[u8], decoder: impl FnOnce(Source<'_>) -> T) -> T {
        let deadline = cpu_time() + self.0;
        let result = decoder(Source {
            step: &[],
            rest: bytes,
            deadline,
        });
        self.0 = deadline.saturating_sub(cpu_time());
        result
    }
}

pub(super) struct Source<'a> {
    step: &'a [u8],
    rest: &'a [u8],
    deadline: Duration,
}

impl Read for Source<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.step.is_empty() && cpu_time() < self.deadline {
            (self.step, self.rest) = self.rest.split_at(self.rest.len().min(STEP_BYTES));
        }
        self.step.read(buffer)
    }
}

#[cfg(not(test))]
fn cpu_time() -> Duration {
    let time = nix::time::ClockId::CLOCK_THREAD_CPUTIME_ID.now();
    time.expect("each thread has this clock").into()
}

/// In tests each step costs a millisecond, so that they do not depend on the machine.
#[cfg(test)]
fn cpu_time() -> Duration {
    thread_local!(static LOOKS: std::cell::Cell<u64> = const { std::cell::Cell::new(0) });
    Duration::from_millis(LOOKS.replace(LOOKS.get() + 1))
}
