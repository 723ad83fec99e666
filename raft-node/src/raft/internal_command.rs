//! Commands that the node proposes itself, as the administrator, rather than for a client.

pub(crate) use quorate_state_machine::feeds::audit::INTERNAL_REQUEST_ID;
use quorate_state_machine::{Caller, Command, Conditions, Envelope, SpaceId};

/// The request id of a cluster version upgrade.
pub(crate) const CLUSTER_VERSION: &str = "cluster-version";

/// Wraps a command in an envelope from root. `request_id` appears in the log and in the command's events, and
/// identifies where the command came from.
pub(crate) fn internal_command(command: Command, request_id: &str) -> Envelope {
    Envelope {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        request_id: request_id.to_owned(),
        idempotency: None,
        conditions: Conditions::default(),
        command,
    }
}
