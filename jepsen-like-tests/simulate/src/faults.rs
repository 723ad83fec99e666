//! The faults of a simulated cluster, chosen at random from the seed.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};
use rand_chacha::ChaCha8Rng;

/// The time between the starts of two faults.
const PAUSE_MS: std::ops::Range<u64> = 50..2500;
/// How long a fault lasts, for example until a crashed node restarts or a broken link is repaired.
const LASTS_MS: std::ops::Range<u64> = 50..6000;
/// The range from which a slow disk's longest sync time is drawn.
const SLOW_SYNC_MS: std::ops::Range<u64> = 20..400;
/// The range from which a slow network's highest latency is drawn. A healthy network takes up to [`LATENCY_MS_MAX`].
const SLOW_LATENCY_MS: std::ops::Range<u64> = 20..200;
pub(crate) const LATENCY_MS_MAX: u64 = 5;
/// The limits of the number of voters when nodes are added and removed.
const MEMBERS_MIN: usize = 3;
const MEMBERS_MAX: usize = 6;
const REPLICAS_MAX: usize = 2;
const JUMP_MS: std::ops::Range<i64> = -7_200_000..7_200_000;

/// How a link is broken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CutKind {
    /// Messages are delayed until the link is repaired, as when TCP retransmits lost packets.
    Hold,
    /// Messages are lost, and open connections time out.
    Drop,
    /// Like `Drop`, but in one direction only.
    OneWay,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Fault {
    /// The process dies and its connections are closed. Unsynced writes may be lost.
    Crash {
        nodes: Vec<u64>,
    },
    /// Like `Crash`, but peers do not see the connections close.
    PowerLoss {
        nodes: Vec<u64>,
    },
    /// No messages pass between the two groups of nodes.
    Partition {
        cut: CutKind,
        one: Vec<u64>,
        other: Vec<u64>,
    },
    SlowDisk {
        node: u64,
        sync_ms_max: u64,
    },
    SlowNetwork {
        latency_ms_max: u64,
    },
    ClockJump {
        node: u64,
        by_ms: i64,
    },
    /// The node's disk is copied. The node may later be restarted on that outdated copy.
    CopyDisk {
        node: u64,
    },
    Snapshot {
        node: u64,
    },
    Transfer,
    AddNode,
    RemoveNode {
        node: u64,
    },
    /// A node is lost permanently, and a new node replaces it.
    ReplaceNode {
        node: u64,
    },
    AddReplica,
    /// A read replica becomes a voter, optionally in place of a voter that is lost permanently.
    Promote {
        node: u64,
        replaces: Option<u64>,
    },
}

impl Fault {
    /// Returns the label under which the fault is counted.
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Crash { nodes } if nodes.len() > 1 => "crash of several",
            Self::Crash { .. } => "crash",
            Self::PowerLoss { nodes } if nodes.len() > 1 => "power loss of several",
            Self::PowerLoss { .. } => "power loss",
            Self::Partition { cut: CutKind::Hold, .. } => "partition (held)",
            Self::Partition { cut: CutKind::Drop, .. } => "partition (dropped)",
            Self::Partition {
                cut: CutKind::OneWay, ..
            } => "partition (one way)",
            Self::SlowDisk { .. } => "slow disk",
            Self::SlowNetwork { .. } => "slow network",
            Self::ClockJump { .. } => "clock jump",
            Self::CopyDisk { .. } => "disk copied",
            Self::Snapshot { .. } => "snapshot",
            Self::Transfer => "transfer",
            Self::AddNode => "node added",
            Self::RemoveNode { .. } => "node removed",
            Self::ReplaceNode { .. } => "node replaced",
            Self::AddReplica => "replica added",
            Self::Promote { .. } => "replica promoted",
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

/// The state of the cluster that determines which faults are possible.
pub(crate) struct ClusterState {
    /// The members that are not permanently lost.
    pub(crate) members: BTreeSet<u64>,
    /// The members that are read replicas.
    pub(crate) replicas: Vec<u64>,
    pub(crate) running: BTreeSet<u64>,
    /// The links that are already broken, keyed by their two node ids, the smaller first.
    pub(crate) broken: BTreeMap<(u64, u64), CutKind>,
    /// Whether the membership may change: no other change is known to be in progress, and all members are running.
    pub(crate) may_change: bool,
    pub(crate) leader: Option<u64>,
}

/// The next fault, its duration, and the pause until the fault after it.
pub(crate) struct NextFault {
    pub(crate) fault: Option<Fault>,
    pub(crate) duration: Duration,
    pub(crate) pause: Duration,
}

pub(crate) fn next_fault(rng: &mut ChaCha8Rng, situation: &ClusterState) -> NextFault {
    let fault = draw_fault(rng, situation);
    // Most faults are short, and a few are long.
    let longest = LASTS_MS.start.max(LASTS_MS.end >> rng.random_range(0..5));
    NextFault {
        fault,
        duration: Duration::from_millis(rng.random_range(LASTS_MS.start..=longest)),
        pause: Duration::from_millis(rng.random_range(PAUSE_MS)),
    }
}

fn draw_fault(rng: &mut ChaCha8Rng, situation: &ClusterState) -> Option<Fault> {
    let running: Vec<u64> = situation.running.iter().copied().collect();
    let members: Vec<u64> = situation.members.iter().copied().collect();
    let any = *running.choose(rng)?;
    // Prefer the leader, because faults there have the most effect.
    let node = situation.leader.filter(|_| rng.random_bool(0.4)).unwrap_or(any);
    let several = |rng: &mut ChaCha8Rng| {
        let mut nodes = running.clone();
        nodes.shuffle(rng);
        let all = rng.random_bool(0.5);
        nodes.truncate(if all { nodes.len() } else { nodes.len().div_ceil(2) });
        nodes
    };
    let (replicas, is_replica) = (&situation.replicas, situation.replicas.contains(&node));
    let voters = members.len() - replicas.len();
    Some(match rng.random_range(0..112) {
        0..16 => Fault::Crash { nodes: vec![node] },
        16..20 => Fault::Crash { nodes: several(rng) },
        20..28 => Fault::PowerLoss { nodes: vec![node] },
        28..32 => Fault::PowerLoss { nodes: several(rng) },
        32..52 => partition(rng, situation, &members, node)?,
        52..58 => Fault::SlowDisk {
            node,
            sync_ms_max: rng.random_range(SLOW_SYNC_MS),
        },
        58..62 => Fault::SlowNetwork {
            latency_ms_max: rng.random_range(SLOW_LATENCY_MS),
        },
        62..68 => Fault::ClockJump {
            node,
            by_ms: rng.random_range(JUMP_MS),
        },
        68..73 if situation.running.contains(&node) => Fault::CopyDisk { node },
        73..84 => Fault::Snapshot { node },
        84..88 => Fault::Transfer,
        88..92 if situation.may_change && voters < MEMBERS_MAX => Fault::AddNode,
        92..96 if situation.may_change && (is_replica || voters > MEMBERS_MIN) => Fault::RemoveNode { node },
        96..100 if situation.may_change && !is_replica => Fault::ReplaceNode { node },
        100..107 if situation.may_change && replicas.len() < REPLICAS_MAX => Fault::AddReplica,
        107..110 if situation.may_change && !is_replica => Fault::Promote {
            node: *replicas.choose(rng)?,
            replaces: (voters >= MEMBERS_MAX || rng.random_bool(0.5)).then_some(node),
        },
        110..112 => Fault::RemoveNode {
            node: *replicas.choose(rng).filter(|_| situation.may_change)?,
        },
        _ => return None,
    })
}

fn partition(rng: &mut ChaCha8Rng, situation: &ClusterState, members: &[u64], node: u64) -> Option<Fault> {
    let cut = *[CutKind::Hold, CutKind::Drop, CutKind::OneWay].choose(rng)?;
    let mut others: Vec<u64> = members.iter().copied().filter(|other| *other != node).collect();
    others.shuffle(rng);
    let (one, other) = match rng.random_range(0..3) {
        // Cut a single link. The other nodes still reach both of its ends.
        0 => (vec![node], others.into_iter().take(1).collect()),
        1 => (vec![node], others),
        _ => {
            let with = rng.random_range(0..=others.len() / 2);
            let rest = others.split_off(with);
            ([vec![node], others].concat(), rest)
        }
    };
    let links = || one.iter().flat_map(|a| other.iter().map(|b| link(*a, *b)));
    if other.is_empty() || links().any(|link| situation.broken.contains_key(&link)) {
        return None;
    }
    Some(Fault::Partition { cut, one, other })
}

pub(crate) fn link(a: u64, b: u64) -> (u64, u64) {
    (a.min(b), a.max(b))
}
