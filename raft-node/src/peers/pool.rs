//! One connection for each peer and purpose, dialled when it is needed.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::append_stream::AppendLink;
use super::confirmed::Refusal;
use super::connection::{self, CallError, Connection, DialError};
use super::follower_acks::FollowerAcks;
use super::frame::{Purpose, Reply, Request};
use super::handshake::{HandshakeError, PeerInfo, Wire};
use super::member_list::MemberList;
use super::transfers::Transfers;
use super::transport::SharedTransport;
use crate::metrics::PeerMetrics;

/// The minimum time between a failed dial and the next one. A dead node on the same host refuses at once, so without
/// this delay every write, read and heartbeat would dial it.
const REDIAL_DELAY: Duration = Duration::from_millis(20);
/// The time-out for connecting, needed because a machine that is gone never answers. It is also a suitable time-out for
/// requests that a peer answers immediately.
pub const DIAL_TIMEOUT: Duration = Duration::from_millis(1000);

/// How long a peer may be silent, despite requests, before its connections are closed and dialled again. After a
/// partition that dropped packets, TCP would wait for its next retransmission, which may be seconds away.
pub(crate) const SILENCE_MAX: Duration = Duration::from_millis(1500);

/// Callbacks from the pool to consensus, which sets them in `consensus/open.rs`.
pub struct Hooks {
    /// Returns whether this node leads and a majority has recently answered it.
    pub leads_with_majority: Box<dyn Fn() -> bool + Send + Sync>,
    /// Called with the id of a peer that reports that this node was removed from the cluster.
    pub removed: Box<dyn Fn(u64) + Send + Sync>,
    /// Returns whether this node campaigns in the given term because the leader is lost.
    pub is_failover: Box<dyn Fn(u64) -> bool + Send + Sync>,
}

/// What a new connection attempt reveals about a peer's process.
pub enum Probe {
    /// The peer answered, on this connection.
    Met(Box<Connection>),
    /// The connection was refused at every address of the peer, so no process listens there.
    Refused,
    /// Connecting timed out for at least one address. A longer time-out may help.
    Silent,
    /// No conclusion is possible: the handshake failed, or the connection closed, which a bad link can also cause.
    Unclear,
}

impl std::fmt::Debug for Hooks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Hooks")
    }
}

#[derive(Debug)]
pub struct Pool {
    pub book: Arc<MemberList>,
    pub transport: SharedTransport,
    pub metrics: PeerMetrics,
    pub transfers: Arc<Transfers>,
    pub followed: FollowerAcks,

    /// This token is cancelled once this node has asked every voter for its status report. The node takes no part in
    /// an election before that, because a report may reveal that this node has lost data that it had confirmed as
    /// synced.
    pub(crate) first_reports: CancellationToken,
    /// Set once, at the start.
    hooks: OnceLock<Hooks>,
    /// At most one slot per peer and purpose. The lock is held only for a look-up, never across an await.
    slots: Mutex<BTreeMap<(u64, Purpose), Slot>>,
}

type Dialled = Result<Arc<Connection>, String>;

#[derive(Debug, Default)]
struct Slot {
    connection: Option<Arc<Connection>>,
    /// The dial in progress. All waiting callers share it, and it continues if one of them gives up, because a
    /// heartbeat's time-out can be shorter than a handshake with a busy machine.
    dialling: Option<watch::Receiver<Option<Dialled>>>,
    failed: Option<(Instant, String)>,
    /// Closes the connection for appends, which is owned by its stream and not by the pool.
    hang_up: Option<CancellationToken>,
    /// A connection opened in advance for the next stream of appends.
    spare: Option<Spare>,
}

/// An unused connection for appends, and the token that closes it.
struct Spare(AppendLink, CancellationToken);

impl Spare {
    fn if_open(mut self) -> Option<Self> {
        self.0.is_open().then_some(self)
    }
}

impl std::fmt::Debug for Spare {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Spare")
    }
}

impl Slot {
    /// Returns an error if the last dial failed less than `REDIAL_DELAY` ago.
    fn backing_off(&self) -> Option<DialError> {
        let (at, error) = self.failed.as_ref()?;
        (at.elapsed() < REDIAL_DELAY).then(|| DialError::BackingOff(error.clone()))
    }

    /// Records the result of a dial, and logs when the peer becomes unreachable or reachable again.
    fn record_dial<T>(&mut self, to: u64, purpose: Purpose, dialled: &Result<T, DialError>) {
        match dialled {
            Ok(_) => {
                if self.failed.take().is_some() {
                    tracing::info!(peer = to, ?purpose, "reached the peer again");
                }
            }
            Err(error) => {
                // Warn once per outage, not once per attempt.
                if self.failed.is_none() {
                    tracing::warn!(peer = to, ?purpose, %error, "failed to reach the peer");
                }
                self.failed = Some((Instant::now(), error.to_string()));
            }
        }
    }
}

impl Pool {
    pub fn new(member_list: Arc<MemberList>, transport: SharedTransport, metrics: PeerMetrics) -> Arc<Self> {
        Arc::new(Self {
            book: member_list,
            transport,
            metrics,
            transfers: Arc::default(),
            followed: FollowerAcks::default(),
            first_reports: CancellationToken::new(),
            hooks: OnceLock::new(),
            slots: Mutex::default(),
        })
    }

    /// Sets the hooks. They cannot be passed to `new`, because the node's core is built after the pool.
    pub fn set_hooks(&self, hooks: Hooks) {
        let was_set = self.hooks.set(hooks).is_err();
        assert!(!was_set, "set_hooks may be called only once");
    }

    pub fn leads_with_majority(&self) -> bool {
        self.hooks.get().is_some_and(|hooks| (hooks.leads_with_majority)())
    }

    pub fn is_failover(&self, term: u64) -> bool {
        self.hooks.get().is_some_and(|hooks| (hooks.is_failover)(term))
    }

    /// Waits until this node may request or grant votes. An error means that it is barred from the cluster and must
    /// never vote again.
    pub(crate) async fn may_vote(&self) -> Result<(), Refusal> {
        if self.book.has_members() {
            self.first_reports.cancelled().await;
        }
        self.book.confirmations.check()
    }

    /// Opens a new connection to a peer, ignoring existing ones, to check whether its process is alive. `within` limits
    /// the time to connect to each address; the handshake has its own time-out.
    pub async fn probe(&self, to: u64, within: Duration) -> Probe {
        let addrs = self.book.peer_addrs(to);
        let mut probe = match addrs.is_empty() {
            true => Probe::Unclear,
            false => Probe::Refused,
        };
        for addr in addrs {
            match Connection::dial(addr, self, to, Purpose::Control, within).await {
                Ok(connection) => return Probe::Met(Box::new(connection)),
                Err(DialError::Connect { error, .. }) if error.kind() == ErrorKind::ConnectionRefused => {}
                Err(error) => {
                    tracing::debug!(peer = to, %error, "failed to find out whether the leader's process is running");
                    probe = match (error, probe) {
                        (DialError::Timeout { .. }, _) | (_, Probe::Silent) => Probe::Silent,
                        _ => Probe::Unclear,
                    };
                }
            }
        }
        probe
    }

    /// Returns the peers whose control connection could not be opened at the last attempt, each with the reason.
    pub fn unreached(&self) -> Vec<(u64, String)> {
        let slots = self.slots();
        let control = slots.iter().filter(|((_, purpose), _)| *purpose == Purpose::Control);
        control
            .filter_map(|((id, _), slot)| Some((*id, slot.failed.as_ref()?.1.clone())))
            .collect()
    }

    /// Returns whether a call, or a new stream of appends, would find an open connection.
    pub fn is_connected(&self, to: u64, purpose: Purpose) -> bool {
        let mut slots = self.slots();
        let Some(slot) = slots.get_mut(&(to, purpose)) else {
            return false;
        };
        let connection = slot.connection.as_ref();
        connection.is_some_and(|connection| !connection.is_closed())
            || slot.spare.as_mut().is_some_and(|Spare(link, _)| link.is_open())
    }

    /// Opens the connections to a peer that this node would need if the leader died now: for checks and votes, for
    /// forwarding writes, and for appends. Gives up if the peer is unreachable.
    pub async fn prepare(self: &Arc<Self>, to: u64) {
        for purpose in [Purpose::Control, Purpose::Forward] {
            if self.connection(to, purpose, DIAL_TIMEOUT).await.is_err() {
                return;
            }
        }
        if !self.is_connected(to, Purpose::Append)
            && let Ok(spare) = self.dial_spare(to).await
        {
            self.slots().entry((to, Purpose::Append)).or_default().spare = Some(spare);
        }
    }

    /// Closes the connections that were opened in advance (`spare`) to nodes that are not members.
    pub fn keep_ready_only(&self, is_member: impl Fn(u64) -> bool) {
        for ((to, _), slot) in self.slots().iter_mut() {
            if !is_member(*to) {
                slot.spare = None;
            }
        }
    }

    /// Returns the connection to a peer, dialling it if none is open.
    pub async fn connection(
        self: &Arc<Self>,
        to: u64,
        purpose: Purpose,
        within: Duration,
    ) -> Result<Arc<Connection>, DialError> {
        let mut dialled = {
            let mut slots = self.slots();
            let slot = slots.entry((to, purpose)).or_default();
            if let Some(connection) = slot.connection.as_ref().filter(|connection| !connection.is_closed()) {
                return Ok(connection.clone());
            }
            slot.connection = None;
            match &slot.dialling {
                Some(dialled) => dialled.clone(),
                None => {
                    if let Some(error) = slot.backing_off() {
                        return Err(error);
                    }
                    let (tx, rx) = watch::channel(None);
                    slot.dialling = Some(rx.clone());
                    let pool = self.clone();
                    tokio::spawn(async move {
                        let dialled = pool.dial(to, purpose).await;
                        tx.send_replace(Some(dialled));
                    });
                    rx
                }
            }
        };
        let waited = tokio::time::timeout(within, dialled.wait_for(Option::is_some)).await;
        match waited {
            Ok(Ok(dialled)) => dialled
                .clone()
                .expect("wait_for has seen a result")
                .map_err(DialError::Failed),
            Ok(Err(_)) => Err(DialError::Failed("the attempt to connect was cancelled".to_owned())),
            Err(_) => Err(DialError::Timeout {
                addr: format!("node {to}"),
                ms: within.as_millis(),
            }),
        }
    }

    /// Returns a connection for appends. The caller owns it, because the caller reads and writes it directly. Waits for
    /// the full dial time-out: giving up sooner and starting over would never reach a busy peer.
    pub async fn dial_for_appends(&self, to: u64) -> Result<AppendLink, DialError> {
        let purpose = Purpose::Append;
        let ready = {
            let mut slots = self.slots();
            let slot = slots.entry((to, purpose)).or_default();
            let ready = slot.spare.take().and_then(Spare::if_open);
            if ready.is_none()
                && let Some(error) = slot.backing_off()
            {
                return Err(error);
            }
            ready
        };
        let dialled = match ready {
            Some(spare) => Ok(spare),
            None => self.dial_spare(to).await,
        };
        let mut slots = self.slots();
        let slot = slots.entry((to, purpose)).or_default();
        slot.record_dial(to, purpose, &dialled);
        let Spare(link, hang_up) = dialled?;
        slot.hang_up = Some(hang_up);
        Ok(link)
    }

    async fn dial_spare(&self, to: u64) -> Result<Spare, DialError> {
        let (wire, _) = self.dial_any_address(to, Purpose::Append).await?;
        let hang_up = CancellationToken::new();
        Ok(Spare(AppendLink::new(wire, hang_up.clone()), hang_up))
    }

    /// Dials once and stores the result in the slot.
    async fn dial(&self, to: u64, purpose: Purpose) -> Dialled {
        let dialled = self.dial_any_address(to, purpose).await;
        let mut slots = self.slots();
        let slot = slots.entry((to, purpose)).or_default();
        slot.dialling = None;
        slot.record_dial(to, purpose, &dialled);
        let (wire, greeted) = dialled.map_err(|error| error.to_string())?;
        let connection = Arc::new(Connection::start(wire, greeted, purpose));
        slot.connection = Some(connection.clone());
        Ok(connection)
    }

    /// Dials the peer's addresses until one answers.
    async fn dial_any_address(&self, to: u64, purpose: Purpose) -> Result<(Wire, PeerInfo), DialError> {
        let mut reached = Err(DialError::NoAddress(to));
        for addr in self.book.peer_addrs(to) {
            reached = connection::dial_and_handshake(addr, self, to, purpose, DIAL_TIMEOUT).await;
            if reached.is_ok() {
                break;
            }
        }
        if let Err(DialError::Handshake { error, .. }) = &reached
            && matches!(error, HandshakeError::Refused { removed: true, .. })
            && let Some(hooks) = self.hooks.get()
        {
            (hooks.removed)(to);
        }
        reached
    }

    /// Breaks the stream of appends to a peer, so that openraft starts a new one.
    pub(crate) fn close_appends(&self, to: u64) {
        let hang_up = self
            .slots()
            .get_mut(&(to, Purpose::Append))
            .and_then(|slot| slot.hang_up.take());
        if let Some(hang_up) = hang_up {
            hang_up.cancel();
        }
    }

    /// Closes all connections to a peer, so that the next use dials it again.
    fn close_all(&self, to: u64) {
        for (_, slot) in self.slots().iter_mut().filter(|((peer, _), _)| *peer == to) {
            if let Some(connection) = &slot.connection {
                connection.hang_up();
            }
            if let Some(hang_up) = slot.hang_up.take() {
                hang_up.cancel();
            }
            slot.spare = None;
        }
    }

    fn slots(&self) -> MutexGuard<'_, BTreeMap<(u64, Purpose), Slot>> {
        self.slots.lock().expect("no panic while the lock is held")
    }

    /// Sends a request over the peer's connection for this purpose, and waits for the reply.
    pub async fn call(
        self: &Arc<Self>,
        to: u64,
        purpose: Purpose,
        request: Request,
        within: Duration,
    ) -> Result<Reply, CallError> {
        let start = Instant::now();
        let connection = self.connection(to, purpose, within).await?;
        let reply = connection.call(request, within.saturating_sub(start.elapsed())).await;
        if matches!(reply, Err(CallError::Timeout(_)))
            && purpose == Purpose::Control
            && connection.silent_for() >= SILENCE_MAX
        {
            self.close_all(to);
        }
        let reply = reply?;
        if purpose == Purpose::Control {
            self.metrics.round_trip(to, start.elapsed());
        }
        Ok(reply)
    }

    /// Makes a call that needs this version of the protocol. Returns `None` if the peer is older, because it would
    /// close the connection on a request that it cannot decode.
    pub(crate) async fn call_if_supported(
        self: &Arc<Self>,
        to: u64,
        protocol: u32,
        request: Request,
        within: Duration,
    ) -> Result<Option<Reply>, CallError> {
        let start = Instant::now();
        let connection = self.connection(to, Purpose::Control, within).await?;
        if connection.greeted.protocol < protocol {
            return Ok(None);
        }
        let time_left = within.saturating_sub(start.elapsed());
        connection.call(request, time_left).await.map(Some)
    }
}
