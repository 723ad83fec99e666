//! Collects receipts, typing and presence for a service. They get transactions of their own, because nothing of them is
//! stored, and a new leader could not repeat them.

use std::collections::{BTreeSet, HashSet};
use std::time::Instant;

use quorate_service::Service;
use quorate_service::sync::presence::Typing;
use quorate_state_machine::engine::rejection::Stop;
use quorate_state_machine::matrix::{EventId, Snapshot, ids};
use quorate_state_machine::{Revision, RoomId, UserId};
use serde_json::{Value, json};
use tokio::sync::broadcast::Receiver;

use super::AppService;
use crate::leader::Leader;
use crate::sync::presence;
use crate::sync::typing::Typists;

/// The number of users whose presence one query reads. The others wait.
const USERS_AT_ONCE: usize = 50;
/// The number of a user's rooms in which one of the service's is looked for.
const USER_ROOMS_MAX: usize = 500;

pub(super) struct Ephemeral {
    typing: Receiver<Typing>,
    presence: Receiver<UserId>,
    typists: Typists,
    /// What has changed and is not read yet.
    rooms: HashSet<RoomId>,
    users: BTreeSet<UserId>,
    receipts_after: Revision,
}

impl Ephemeral {
    pub(super) fn new(service: &Service, receipts_after: Revision) -> Self {
        Self {
            typing: service.presence.typing(),
            presence: service.presence.changes(),
            typists: Typists::default(),
            rooms: HashSet::new(),
            users: BTreeSet::new(),
            receipts_after,
        }
    }

    /// Takes in the gossip that has arrived.
    pub(super) fn collect(&mut self) {
        let now = Instant::now();
        for typing in drain(&mut self.typing) {
            let room = typing.room;
            self.rooms.extend(self.typists.set(typing, now).then_some(room));
        }
        self.rooms.extend(self.typists.expire(now));
        self.users.extend(drain(&mut self.presence));
    }

    pub(super) fn is_due(&self, through: Revision) -> bool {
        self.receipts_after < through || !self.rooms.is_empty() || !self.users.is_empty()
    }

    /// Returns the next events, and the revision for [`Self::advance`]. `wants` says whether a room is the service's.
    pub(super) fn read(
        &self,
        state: &Snapshot<'_>,
        (leader, service): (&Leader, &AppService),
        through: Revision,
        wants: &mut dyn FnMut(RoomId) -> Result<bool, Stop>,
    ) -> Result<(Vec<Value>, Revision), Stop> {
        let in_room = |kind: &str, room: RoomId, content: Value| json!({ "type": kind, "room_id": ids::room_id(room, &leader.server_name), "content": content });
        let (receipts, end) = state.receipts_between(self.receipts_after, through)?;
        let mut events = Vec::new();
        for (room, user, receipt) in receipts {
            let user = state.user_id(user)?;
            if (!receipt.is_private || service.owns(&user)) && wants(room)? {
                let kind = if receipt.is_private { "m.read.private" } else { "m.read" };
                let (event, mut data) = (
                    EventId::new(room, receipt.event).to_string(),
                    json!({ "ts": receipt.at_ms }),
                );
                if let Some(thread) = receipt.thread {
                    data["thread_id"] = thread.into();
                }
                events.push(in_room("m.receipt", room, json!({ event: { kind: { user: data } } })));
            }
        }
        let typists = self.typists.in_rooms(&self.rooms);
        for &room in &self.rooms {
            if wants(room)? {
                let mut users: Vec<String> = Vec::new();
                for name in typists.get(&room).into_iter().flatten() {
                    users.extend(state.user_id_of_name(name)?);
                }
                events.push(in_room("m.typing", room, json!({ "user_ids": users })));
            }
        }
        for &user in self.users.iter().take(USERS_AT_ONCE) {
            let id = state.user_id(user)?;
            let mut is_wanted = service.owns(&id);
            for room in state.rooms_of(user, USER_ROOMS_MAX)? {
                is_wanted = is_wanted || wants(room)?;
            }
            if is_wanted {
                let content = presence::content(&leader.service, Some(user));
                events.push(json!({ "type": "m.presence", "sender": id, "content": content }));
            }
        }
        Ok((events, end))
    }

    /// Forgets what [`Self::read`] has returned.
    pub(super) fn advance(&mut self, end: Revision) {
        self.receipts_after = end;
        self.rooms.clear();
        for _ in 0..USERS_AT_ONCE {
            self.users.pop_first();
        }
    }
}

fn drain<T: Clone>(receiver: &mut Receiver<T>) -> Vec<T> {
    let mut items = Vec::new();
    while !receiver.is_empty() {
        items.extend(receiver.try_recv().ok());
    }
    items
}
