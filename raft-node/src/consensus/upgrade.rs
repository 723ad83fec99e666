//! Waits for the cluster version that a request needs, and says what holds that version back.

pub mod delay;

use std::collections::BTreeMap;
use std::time::Duration;

use quorate_service::replica::ReplicaError;
use quorate_state_machine::engine::version::HOW_TO_RAISE;
use quorate_storage::state::StateStore;
use serde::de::IgnoredAny;
use tokio::time::Instant;

use self::delay::{DELAY_KEY, Delay};
use super::Consensus;
use crate::peers::frame::{MemberPoll, StatusReply};
use crate::versions::Supported;

/// While root's private data has this key, the version is not raised. Older builds can store it too, so an operator can
/// set it before the upgrade.
pub const HOLD_KEY: &str = "upgrade-hold";

pub(crate) const HOLD: &str = "`quorate upgrade hold` or `delay`, until `quorate upgrade finish`";

/// How long a command waits for the cluster version that it needs. A newly elected leader must poll all members before
/// it can raise the version.
const VERSION_UPGRADE_WAIT: Duration = Duration::from_secs(2);

/// The versions that each member's build supports, by node id. `None` if the member did not reply.
pub(crate) type Builds = BTreeMap<u64, Option<Supported>>;

pub(crate) fn builds(member_poll: &MemberPoll) -> Builds {
    let of = |(id, answer): (&u64, &Option<_>)| (*id, answer.as_ref().map(|answer: &StatusReply| answer.versions));
    member_poll.iter().map(of).collect()
}

/// Describes the members that keep the cluster below version `wanted`. Returns an empty string if there are none.
pub(crate) fn describe_blockers(wanted: u32, builds: &Builds) -> String {
    let blockers = builds.iter().filter_map(|(id, build)| match build {
        Some(build) if build.max >= wanted => None,
        Some(build) => Some(format!("node {id} (its build supports {} to {})", build.min, build.max)),
        None => Some(format!("node {id} (it does not answer)")),
    });
    blockers.collect::<Vec<_>>().join(", ")
}

impl<S: StateStore> Consensus<S> {
    /// Returns whether an operator keeps the cluster below this build's version. An unreadable state counts as that.
    pub(crate) fn is_upgrade_held(&self) -> bool {
        let version = self.version();
        let is_free = || {
            let (_, hold) = self.root_data::<IgnoredAny>(HOLD_KEY).ok()?;
            let delay: Delay = self.root_data(DELAY_KEY).ok()?.0.unwrap_or_default();
            Some(hold.is_none() && delay.until_ms(version) <= Some(self.time.now_ms()))
        };
        version < self.machine.versions.max && is_free() != Some(true)
    }

    /// Waits briefly for the cluster version that a command needs. A new cluster, or one whose last node was just
    /// upgraded, reaches it soon. The command must not be proposed earlier, because an older build could not read it.
    pub(crate) async fn await_version(&self, needed: u32, deadline: Instant) -> Result<(), ReplicaError> {
        if self.version() >= needed {
            return Ok(());
        }
        // The box keeps the future of every write small.
        let awaited = Box::pin(self.await_version_for(needed, "this request", deadline)).await;
        awaited.map_err(ReplicaError::NotReady)
    }

    /// Like [`Self::await_version`]. The error says that `what` needs the version.
    pub(crate) async fn await_version_for(&self, needed: u32, what: &str, deadline: Instant) -> Result<(), String> {
        if self.version() >= needed {
            return Ok(());
        }
        if self.is_upgrade_held() {
            return self.require_version(needed, what).await;
        }
        let mut applied = self.applied.clone();
        let raised = applied.wait_for(|now| now.version >= needed);
        let until = deadline.min(Instant::now() + VERSION_UPGRADE_WAIT);
        let in_time = tokio::time::timeout_at(until, raised).await.is_ok();
        if in_time {
            return Ok(());
        }
        self.require_version(needed, what).await
    }

    /// Returns an error if the cluster version is below `needed`. The error names the members that hold it back.
    /// The client's `needs_upgrade` reads these words.
    pub(crate) async fn require_version(&self, needed: u32, what: &str) -> Result<(), String> {
        let version = self.version();
        if version >= needed {
            return Ok(());
        }
        let builds = builds(&self.poll_members().await);
        let holding = describe_blockers(needed, &builds);
        let needs_operator = self.is_upgrade_held() || builds.values().flatten().any(|build| build.max < needed);
        let why = match holding.is_empty() {
            true if needs_operator => format!("held back by {HOLD}"),
            true => "the version is being raised, so try again".to_owned(),
            false if needs_operator => format!("held back by {holding}; {HOW_TO_RAISE}"),
            false => format!("held back by {holding}"),
        };
        Err(format!(
            "{what} needs cluster version {needed}, and the cluster is at version {version}: {why}"
        ))
    }
}
