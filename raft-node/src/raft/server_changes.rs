//! Tells tasks when the vote, the role or the membership of this node changes.
//!
//! openraft's server metrics also hold the time of the leader's last message, so on a follower they change with every
//! append. Tasks wait on a copy without that time. Otherwise each append would wake all of them, and every write that
//! waits for the leader.

use openraft::async_runtime::{WatchReceiver, WatchSender};
use openraft::metrics::RaftServerMetrics;
use openraft::type_config::TypeConfigExt;

use crate::raft::types::{ServerMetrics, TypeConfig};

/// Returns a copy of `metrics` without `last_leader_contact`. It follows them a moment later, and closes with them.
pub(crate) fn server_changes(mut metrics: ServerMetrics) -> ServerMetrics {
    let (sender, receiver) = TypeConfig::watch_channel(without_contact(&mut metrics));
    tokio::spawn(async move {
        while metrics.changed().await.is_ok() {
            sender.send_if_different(without_contact(&mut metrics));
        }
    });
    receiver
}

fn without_contact(metrics: &mut ServerMetrics) -> RaftServerMetrics<TypeConfig> {
    let mut copy = metrics.borrow_and_update().clone();
    copy.last_leader_contact = None;
    copy
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use openraft::ServerState;
    use openraft::metrics::SerdeInstant;
    use tokio::time::timeout;

    use super::*;
    use crate::raft::types::Vote;

    #[tokio::test(start_paused = true)]
    async fn a_new_leader_wakes_the_waiters_and_a_message_of_the_leader_does_not() {
        let mut now = RaftServerMetrics::<TypeConfig> {
            id: 1,
            vote: Vote::new(0, 1),
            state: ServerState::Follower,
            current_leader: None,
            last_leader_contact: None,
            membership_config: Arc::default(),
            committed_membership_config: Arc::default(),
        };
        let (sender, metrics) = TypeConfig::watch_channel(now.clone());
        let mut changes = server_changes(metrics);

        now.last_leader_contact = Some(SerdeInstant::new(TypeConfig::now()));
        sender.send(now.clone()).unwrap();
        timeout(Duration::from_secs(1), changes.changed()).await.unwrap_err();

        now.current_leader = Some(2);
        sender.send(now).unwrap();
        changes.changed().await.unwrap();
        assert_eq!(changes.borrow_and_update().current_leader, Some(2));

        drop(sender);
        changes.changed().await.unwrap_err();
    }
}
