//! The traffic in one direction between two nodes (a flow), and the proxy that forwards it. The proxy can delay,
//! corrupt or temporarily block a flow.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, RwLock};
use std::time::Duration;

use rand::RngExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// The size of a proxy's read buffer for each direction of a connection, and so the largest chunk.
const BUFFER_BYTES: usize = 64 << 10;

/// The maximum number of delayed chunks in each direction of a connection. At the limit, the proxy stops reading.
const CHUNKS_MAX: usize = 64;

/// The delay and corruption applied to a flow. The default is neither.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Impairment {
    /// The range of a chunk's random delay. Chunks of one connection stay in order, as in TCP, but chunks of different
    /// connections can overtake each other.
    pub delay: Range<Duration>,
    /// The probability that one bit is flipped in a chunk. A chunk has at most 64 KiB.
    pub corrupt: f64,
}

#[derive(Debug)]
pub(super) struct Flow {
    open: watch::Sender<bool>,
    /// The number of times that the link has been reset.
    resets: watch::Sender<u64>,
    /// The number of bytes that may still pass before the flow is cut.
    allowance: AtomicU64,
    /// The number of `hold` calls not yet matched by a `release`. The flow reopens when this reaches zero.
    holds: AtomicU64,
    /// The lock is held only briefly.
    impairment: RwLock<Impairment>,
}

impl Flow {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            open: watch::Sender::new(true),
            resets: watch::Sender::new(0),
            allowance: AtomicU64::new(u64::MAX),
            holds: AtomicU64::new(0),
            impairment: RwLock::default(),
        })
    }

    pub(super) fn cut(&self) {
        self.open.send_replace(false);
    }

    #[cfg(test)]
    pub(super) fn is_cut(&self) -> bool {
        !*self.open.borrow()
    }

    /// Undoes every cut, including one scheduled by `cut_after`.
    pub(super) fn open(&self) {
        self.allowance.store(u64::MAX, Ordering::Relaxed);
        self.holds.store(0, Ordering::Relaxed);
        self.open.send_replace(true);
    }

    pub(super) fn cut_after(&self, bytes: u64) {
        self.allowance.store(bytes, Ordering::Relaxed);
    }

    pub(super) fn hold(&self) {
        // Count under the sender's lock, so that a concurrent `release` cannot interleave.
        self.open.send_modify(|open| {
            self.holds.fetch_add(1, Ordering::Relaxed);
            *open = false;
        });
    }

    pub(super) fn release(&self) {
        self.open.send_modify(|open| {
            let before = self.holds.load(Ordering::Relaxed);
            self.holds.store(before.saturating_sub(1), Ordering::Relaxed);
            *open = before <= 1;
        });
    }

    pub(super) fn reset(&self) {
        self.resets.send_modify(|count| *count += 1);
    }

    pub(super) fn set_impairment(&self, impairment: Impairment) {
        *self.impairment.write().expect("no holder of this lock panics") = impairment;
    }

    /// Subtracts forwarded bytes from the number that may still pass, and blocks this direction of the link when none
    /// remain. By default, that number is too large to run out.
    fn count_forwarded(&self, bytes: usize) {
        let bytes = bytes as u64;
        let before = self
            .allowance
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| {
                Some(left.saturating_sub(bytes))
            });
        if before.is_ok_and(|left| left <= bytes) {
            self.open.send_replace(false);
        }
    }

    /// Applies the configured corruption to a chunk, and returns how long to delay it.
    fn impair(&self, chunk: &mut [u8]) -> Duration {
        let impairment = self.impairment.read().expect("no holder of this lock panics");
        if *impairment == Impairment::default() {
            return Duration::ZERO;
        }
        let mut rng = rand::rng();
        if !chunk.is_empty() && rng.random_bool(impairment.corrupt) {
            let at = rng.random_range(0..chunk.len());
            chunk[at] ^= 1 << rng.random_range(0..8);
        }
        match impairment.delay.is_empty() {
            true => impairment.delay.start,
            false => rng.random_range(impairment.delay.clone()),
        }
    }
}

/// Forwards one connection to `exit` until either end closes it or the link is reset.
pub(super) async fn proxy_connection(mut inbound: TcpStream, exit: SocketAddr, forward: &Flow, back: &Flow) {
    let mut resets = forward.resets.subscribe();
    let connected = tokio::select! {
        outbound = connect(exit, forward, back) => outbound,
        _ = resets.changed() => None,
    };
    let Some(mut outbound) = connected else {
        // Reset the connection, which is the closest that a proxy can get to refusing it.
        let _ = inbound.set_zero_linger();
        return;
    };
    // Without TCP_NODELAY, small frames would wait for acknowledgements. The nodes set it on their sockets too.
    let _ = inbound.set_nodelay(true);
    let _ = outbound.set_nodelay(true);
    let broken = {
        let (from_inbound, to_inbound) = inbound.split();
        let (from_outbound, to_outbound) = outbound.split();
        let both = async {
            tokio::try_join!(
                pump(from_inbound, to_outbound, forward),
                pump(from_outbound, to_inbound, back)
            )
        };
        tokio::select! {
            ended = both => ended.is_err(),
            _ = resets.changed() => true,
        }
    };
    if broken {
        let _ = inbound.set_zero_linger();
        let _ = outbound.set_zero_linger();
    }
}

/// Connects to `exit` once both directions are open, as a TCP handshake requires.
async fn connect(exit: SocketAddr, forward: &Flow, back: &Flow) -> Option<TcpStream> {
    opened(&mut forward.open.subscribe()).await;
    opened(&mut back.open.subscribe()).await;
    TcpStream::connect(exit).await.ok()
}

async fn opened(open: &mut watch::Receiver<bool>) {
    // The sender lives as long as the proxy, so this should not fail. If it does, the flow stays cut.
    if open.wait_for(|open| *open).await.is_err() {
        std::future::pending::<()>().await;
    }
}

async fn pump(
    mut from: impl AsyncReadExt + Unpin,
    mut to: impl AsyncWriteExt + Unpin,
    flow: &Flow,
) -> std::io::Result<()> {
    let mut open = flow.open.subscribe();
    let mut buffer = vec![0; BUFFER_BYTES];
    // Delayed chunks, each with its delivery time. An empty chunk marks the end of the stream.
    let mut late: VecDeque<(Instant, Vec<u8>)> = VecDeque::new();
    loop {
        opened(&mut open).await;
        let next = late.front().map(|(due, _)| *due);
        let ended = late.back().is_some_and(|(_, chunk)| chunk.is_empty());
        tokio::select! {
            biased;
            () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {
                // The flow may have been cut during the sleep.
                opened(&mut open).await;
                let (_, chunk) = late.pop_front().expect("the queue has a due chunk");
                if chunk.is_empty() {
                    return to.shutdown().await;
                }
                to.write_all(&chunk).await?;
                flow.count_forwarded(chunk.len());
            }
            read = from.read(&mut buffer), if !ended && late.len() < CHUNKS_MAX => {
                let read = read?;
                let delay = flow.impair(&mut buffer[..read]);
                if delay.is_zero() && late.is_empty() && read > 0 {
                    // The flow may have been cut while the read was pending.
                    opened(&mut open).await;
                    to.write_all(&buffer[..read]).await?;
                    flow.count_forwarded(read);
                    continue;
                }
                let due = Instant::now() + delay;
                // Keep the chunks in order, as TCP does.
                let due = late.back().map_or(due, |(last, _)| due.max(*last));
                late.push_back((due, buffer[..read].to_vec()));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// Returns both ends of a proxied connection whose forward direction uses the flow `forward`.
    async fn proxied(forward: Arc<Flow>) -> (TcpStream, TcpStream) {
        let [near, far] = [
            TcpListener::bind("127.0.0.1:0").await.expect("a port is free"),
            TcpListener::bind("127.0.0.1:0").await.expect("a port is free"),
        ];
        let [entry, exit] = [&near, &far].map(|listener| listener.local_addr().expect("it listens"));
        let dialler = TcpStream::connect(entry).await.expect("it listens");
        let (inbound, _) = near.accept().await.expect("somebody connects");
        tokio::spawn(async move { proxy_connection(inbound, exit, &forward, &Flow::new()).await });
        let (accepted, _) = far.accept().await.expect("the proxy connects");
        (dialler, accepted)
    }

    #[tokio::test]
    async fn a_delay_holds_bytes_back_and_corruption_changes_one_bit() {
        let forward = Flow::new();
        let (mut near, mut far) = proxied(forward.clone()).await;
        let delay = Duration::from_millis(80);
        forward.set_impairment(Impairment {
            delay: delay..delay,
            corrupt: 1.0,
        });
        let sent = Instant::now();
        near.write_all(&[0; 8]).await.expect("the proxy reads");
        let mut bytes = [0; 8];
        far.read_exact(&mut bytes).await.expect("they arrive");
        assert!(sent.elapsed() >= delay);
        assert_eq!(bytes.iter().map(|byte| byte.count_ones()).sum::<u32>(), 1, "{bytes:?}");
        forward.set_impairment(Impairment::default());
        near.write_all(&[0; 8]).await.expect("the proxy reads");
        far.read_exact(&mut bytes).await.expect("they arrive");
        assert_eq!(bytes, [0; 8]);
    }

    #[tokio::test]
    async fn a_flow_reopens_when_the_last_of_two_overlapping_cuts_ends() {
        let forward = Flow::new();
        forward.hold();
        forward.hold();
        forward.release();
        assert!(forward.is_cut());
        forward.release();
        assert!(!forward.is_cut());
        forward.release();
        assert!(!forward.is_cut());
    }
}
