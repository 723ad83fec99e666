//! What the proposer needs to know of a command. The leader reads it from the encoded envelope, so that it does not
//! depend on the build of a follower that forwards the command.

use quorate_state_machine::{Caller, Command, Envelope};
use quorate_storage::block_in_place_if;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::measured::Source;
use crate::consensus::internal_command::INTERNAL_REQUEST_ID;

/// An entry takes no more commands once it has this many rows. That is some 250 sends, or 1 MiB.
pub(super) const ENTRY_ROWS_MAX: u32 = 8192;
/// A command of at most this many rows is light.
pub(super) const LIGHT_ROWS_MAX: u32 = 100;
/// Bytes count as rows too, because they occupy the network and the disks.
const BYTES_PER_ROW: usize = 128;
/// Bounds the number of commands in an entry.
const ROWS_MIN: u32 = 16;
/// Keeps sums of rows from overflowing.
const ROWS_MAX: u32 = 1 << 20;
/// Decoding a longer command would hold up the other tasks of the thread.
const BLOCKING_BYTES_MIN: usize = 256 << 10;

#[derive(Clone, Copy)]
pub(crate) struct Weight {
    /// The estimate, or more if the source's recent commands have taken longer.
    pub(super) rows: u32,
    pub(super) estimate: u32,
    pub(super) source: Source,
    /// Whether the command never waits among the heavy ones.
    pub(super) is_urgent: bool,
    /// Whether the command may leave work for the leader.
    pub(super) is_long: bool,
    /// The hash of a send's room. A user's sends to one room keep their order, because a WebSocket can have many in flight.
    pub(super) room: Option<u64>,
}

impl Weight {
    pub(super) fn of(encoded: &[u8]) -> Self {
        let envelope = block_in_place_if(encoded.len() >= BLOCKING_BYTES_MIN, || Envelope::decode(encoded)).ok();
        Self::of_decoded(envelope.as_ref(), encoded.len())
    }

    /// `envelope` is `None` if its `bytes` cannot be decoded.
    pub(crate) fn of_decoded(envelope: Option<&Envelope>, bytes: usize) -> Self {
        let cost = envelope.map_or(0, |it| it.command.cost());
        let of_bytes = u32::try_from(bytes / BYTES_PER_ROW).unwrap_or(ROWS_MAX);
        let rows = cost.saturating_add(of_bytes).clamp(ROWS_MIN, ROWS_MAX);
        Self {
            rows,
            estimate: rows,
            source: envelope.map_or(0, source_of),
            is_urgent: envelope.is_some_and(|it| is_urgent(it, rows)),
            is_long: envelope.is_some_and(|it| it.command.traits().long),
            room: envelope.and_then(|it| room_of(&it.command)),
        }
    }

    pub(super) fn at_least(self, rows: u32) -> Self {
        let rows = rows.clamp(self.rows, ROWS_MAX);
        Self { rows, ..self }
    }
}

fn source_of(envelope: &Envelope) -> Source {
    let caller: &[u8] = match &envelope.caller {
        Caller::Root => &[],
        Caller::User(name) => name.as_bytes(),
        Caller::Session(token) => &token.0,
    };
    xxh3_64_with_seed(caller, xxh3_64(envelope.command.name().as_bytes()))
}

fn room_of(command: &Command) -> Option<u64> {
    let room = match command {
        Command::IfUnencrypted(it) => it.room(),
        other => &other.as_send()?.room,
    };
    Some(xxh3_64(room.as_bytes()))
}

fn is_urgent(envelope: &Envelope, rows: u32) -> bool {
    match envelope.command {
        // Waiters get a lock in the order of arrival, and `AbandonLock` must follow the request that it abandons.
        Command::AcquireLock(_)
        | Command::ShareLock(_)
        | Command::RenewLock(_)
        | Command::ReleaseLock(_)
        | Command::AbandonLock(_)
        | Command::DropWaiters(_) => true,
        _ if room_of(&envelope.command).is_some() => false,
        // The nodes write as root, for example to sign a user in. That must not wait for root's import.
        Command::CreateSession(_)
        | Command::OpenSession(_)
        | Command::OpenServiceSession(_)
        | Command::SignInAs(_)
        | Command::SignInWithIssuer(_)
        | Command::SignInWithFactor(_)
        | Command::SignInWithLogin(_)
        | Command::SignUpWithLink(_)
        | Command::RedeemLoginToken(_)
        | Command::RedeemCode(_)
        | Command::RefreshSession(_) => envelope.caller == Caller::Root,
        _ => envelope.caller == Caller::Root && (rows <= LIGHT_ROWS_MAX || envelope.request_id == INTERNAL_REQUEST_ID),
    }
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::{NewMessage, OpenSession, SendMessages, Tick, TokenHash};

    use super::*;
    use crate::consensus::internal_command::internal_command;

    #[test]
    fn messages_and_bytes_make_a_send_heavy() {
        let rows = |count: usize, bytes: usize| {
            let message = NewMessage {
                text: "x".repeat(bytes),
                ..NewMessage::default()
            };
            let send = SendMessages {
                room: "hall".into(),
                messages: vec![message; count],
                batch: count > 1,
            };
            let weight = Weight::of(&internal_command(send.into(), "test").encode());
            assert!(!weight.is_urgent);
            weight.rows
        };
        assert!(rows(1, 1000) <= LIGHT_ROWS_MAX);
        assert!(rows(100, 1) > LIGHT_ROWS_MAX);
        assert!(rows(16, 64 << 10) > ENTRY_ROWS_MAX);
    }

    #[test]
    fn a_sign_in_does_not_wait_for_an_import() {
        let open = OpenSession {
            user: "ann".to_owned(),
            token: TokenHash([0; 32]),
            device: None,
            ttl_ms: 1,
        };
        assert!(Weight::of(&internal_command(open.into(), "test").encode()).is_urgent);
    }

    #[test]
    fn expiry_does_not_wait_for_an_import() {
        let tick = internal_command(Command::Tick(Tick), INTERNAL_REQUEST_ID);
        assert!(Weight::of(&tick.encode()).is_urgent);
    }
}
