//! The beginning of a sync, and its waiting. Both forms of sync use them.

use std::collections::BTreeMap;
use std::time::Duration;

use quorate_state_machine::engine::rejection::Stop;
use quorate_state_machine::matrix::{Hint, Snapshot};
use quorate_state_machine::{Position, Revision, RoomId, UserId};
use tokio::sync::watch;
use tokio::time::Instant;

use super::typing;
use crate::call::Call;
use crate::error::Error;
use crate::tokens::SyncToken;

/// The longest wait. A longer time-out counts as this one, so that proxies do not end the request.
pub(super) const TIMEOUT_MS_MAX: u64 = 60_000;
/// How often a waiting sync announces its user, whose presence would otherwise end during a long wait.
const PRESENCE_INTERVAL: Duration = Duration::from_secs(20);
/// How long a sync holds back a write of its own device, if a client needs the write's answer first.
const OWN_WRITE_DELAY: Duration = Duration::from_millis(250);

pub(super) struct LongPoll<'a> {
    call: &'a Call<'a>,
    user: UserId,
    /// This node's position when the request began.
    pub(super) position: Position,
    /// Whether the client's token was from before a restore.
    pub(super) is_restored: bool,
    ends_at: Instant,
    woken: Option<watch::Receiver<()>>,
}

/// What may have changed since a token.
pub(super) struct Changes {
    pub(super) hint: Option<Hint>,
    /// What the next token says about typing.
    pub(super) typing: BTreeMap<RoomId, u32>,
    /// The rooms whose typists have changed, with their names.
    pub(super) typists: BTreeMap<RoomId, Vec<String>>,
    /// Whether the request must be answered now, even if the response is empty.
    pub(super) is_last: bool,
}

impl<'a> LongPoll<'a> {
    /// Authenticates the caller. `since` is the token of the rooms, and `inbox` the one that
    /// acknowledges to-device messages. A token from before a restore becomes `None`.
    pub(super) async fn begin(
        call: &'a Call<'a>,
        since: &mut Option<SyncToken>,
        inbox: &mut Option<SyncToken>,
    ) -> Result<Self, Error> {
        let timeout = Duration::from_millis(call.parsed("timeout")?.unwrap_or(0).min(TIMEOUT_MS_MAX));
        let received = |inbox: &Option<SyncToken>| inbox.as_ref().map_or(Revision(0), SyncToken::received);
        let (through, now_ms) = (received(inbox), call.service.replica.status().elapsed_ms);
        let identify = |state: &Snapshot<'_>| {
            let is_due = |due_ms| Ok::<_, Stop>(due_ms <= now_ms || state.inbox(through, 0)?.has_received);
            let needs_note = state.device_state()?.note_due_ms.map(is_due).transpose()?;
            Ok((state.me(), state.position, needs_note == Some(true)))
        };
        let is_known = |token: &SyncToken, at: Position| token.epoch == at.epoch && token.revision <= at.revision;
        let mut found = None;
        // A request that waits will be woken when this node catches up, so it needs no leader.
        if since.is_some() && !timeout.is_zero() {
            let local = call.read_local(false, identify).await?;
            found = since
                .iter()
                .chain(&*inbox)
                .all(|it| is_known(it, local.1))
                .then_some(local);
        }
        let (user, position, needs_note) = match found {
            Some(found) => found,
            None => call.read(false, identify).await?,
        };
        let is_restored = since.take_if(|token| !is_known(token, position)).is_some();
        inbox.take_if(|token| !is_known(token, position));
        if needs_note {
            call.app.sync_notes.propose(call, received(inbox));
        }
        Ok(Self {
            call,
            user,
            position,
            is_restored,
            ends_at: Instant::now() + timeout,
            woken: None,
        })
    }

    /// Waits until the state should be read, and announces the user's presence. If `is_behind`, the first call does not wait.
    pub(super) async fn next(&mut self, since: Option<&SyncToken>, is_behind: bool) -> Result<Changes, Error> {
        let service = self.call.service;
        loop {
            let must_read = match &mut self.woken {
                None => is_behind,
                Some(woken) => tokio::select! {
                    _ = woken.changed() => true,
                    () = tokio::time::sleep_until(self.ends_at) => true,
                    () = tokio::time::sleep(PRESENCE_INTERVAL) => false,
                    () = service.closing.cancelled() => true,
                    () = service.cut_off() => return Err(Error::unavailable("this replica has lost contact with the cluster")),
                },
            };
            self.announce();
            let known = loop {
                match self
                    .call
                    .app
                    .notifier
                    .poll(self.user, since.map(|token| token.revision))
                {
                    Some(known) => break known,
                    None => self.listen().await?,
                }
            };
            self.woken = Some(known.woken);
            let (hint, (typing, typists)) = (known.hint, typing::changes(since, known.typing));
            let is_last = since.is_none() || Instant::now() >= self.ends_at || service.closing.is_cancelled();
            let is_quiet = typists.is_empty() && hint.as_ref().is_some_and(|hint| hint.rooms.is_empty());
            if is_last || must_read || !is_quiet {
                return Ok(Changes {
                    hint,
                    typing,
                    typists,
                    is_last,
                });
            }
        }
    }

    /// Announces the user's presence.
    pub(super) fn announce(&self) {
        let service = self.call.service;
        let wanted = self.call.param("set_presence");
        if wanted != Some("offline") {
            let client = super::presence::client(self.call, wanted == Some("unavailable"));
            service.announce_client(self.user, Some(client), None);
        }
    }

    /// Makes the notifier track the user. It must know the user before the rooms are read, so that it misses no join.
    async fn listen(&self) -> Result<(), Error> {
        let (call, notifier) = (self.call, &self.call.app.notifier);
        let position = call.read_local(false, |state| Ok(state.position)).await?;
        let listener = notifier.add_listener(self.user, position)?;
        let (rooms, read_at) = call
            .read_local(true, |state| Ok((state.joined_rooms()?, state.position.revision)))
            .await?;
        notifier.add_rooms(self.user, &listener, rooms, read_at)
    }
}

impl Changes {
    /// Returns the changes for a request that has no token, and that has not asked the notifier.
    pub(super) fn first() -> Self {
        Self {
            hint: None,
            typing: BTreeMap::new(),
            typists: BTreeMap::new(),
            is_last: true,
        }
    }

    /// Lets the answer of the client's own write arrive before this sync, unless the sync has no time left.
    pub(super) async fn wait_for_own_write(&self) {
        if !self.is_last {
            tokio::time::sleep(OWN_WRITE_DELAY).await;
        }
    }
}
