//! An event as the hub queues it: encoded once, by the protocol, for all its recipients.

use bytes::Bytes;
use quorate_client::wire::{Delta, FeedExtra};
use quorate_state_machine::{FeedEvent, FeedEventBody, Message, Position, RoomChangeBody};

use crate::sync::presence::{PresenceChange, Watch};
use crate::sync::signals::Signal;

/// How a protocol encodes the events of a user feed.
#[derive(Clone, Copy)]
pub struct Encoding {
    /// Encodes a change of the state. Returns `None` if the protocol has no such event.
    pub event: fn(FeedEvent) -> Option<EncodedEvent>,
    /// Encodes that a user has started or stopped typing in a room.
    pub typing: fn(room: &str, user: &str, typing: bool) -> Bytes,
    pub presence: fn(&PresenceChange) -> Bytes,
    pub delta: fn(&Delta) -> Bytes,
    pub signal: fn(&Signal) -> Bytes,
}

/// A kind of event that is not stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ephemeral {
    Typing,
    /// It goes only to the listener with this watch, because the sessions of one user can differ in rights.
    /// Without one, it goes to all listeners of the user.
    Presence(Option<u64>),
    Delta,
    Signal,
}

impl Ephemeral {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Typing => "typing",
            Self::Presence(_) => "presence",
            Self::Delta => "delta",
            Self::Signal => "signal",
        }
    }
}

/// The events that a listener gets only if it asks for them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Extras {
    deltas: bool,
    signals: bool,
    watch: Option<u64>,
}

impl Extras {
    pub fn of(wanted: &[FeedExtra]) -> Self {
        Self {
            deltas: wanted.contains(&FeedExtra::Deltas),
            signals: wanted.contains(&FeedExtra::Signals),
            watch: None,
        }
    }

    /// Adds the presence of the watched users.
    #[doc(hidden)]
    pub fn with_watch(self, watch: Option<&Watch>) -> Self {
        let watch = watch.map(|it| it.watch);
        Self { watch, ..self }
    }

    pub(super) fn wants(self, event: Ephemeral) -> bool {
        match event {
            Ephemeral::Typing => true,
            Ephemeral::Presence(watch) => watch.is_none() || self.watch == watch,
            Ephemeral::Delta => self.deltas,
            Ephemeral::Signal => self.signals,
        }
    }
}

/// The approximate size of an event without its data: its name, position and framing.
pub const FRAME_BYTES: usize = 96;

#[derive(Debug, Clone, PartialEq)]
pub struct EncodedEvent {
    pub event: &'static str,
    /// The position at which a reader resumes after this event.
    pub position: Position,
    /// The event's data in the protocol's format.
    pub data: Bytes,
}

/// Returns the approximate size of the events as sent to a reader.
pub fn bytes_of(events: &[EncodedEvent]) -> usize {
    events.iter().map(|event| FRAME_BYTES + event.data.len()).sum()
}

/// Estimates the number of bytes that [`Encoding::event`] has to process.
pub(super) fn work_bytes(event: &FeedEvent) -> usize {
    let len = |text: &Option<String>| text.as_ref().map_or(0, String::len);
    let of_message = |message: &Message| len(&message.text) + len(&message.attributes) + len(&message.node_data.0);
    let contents = match &event.body {
        FeedEventBody::Room { change, .. } => match change {
            RoomChangeBody::Message(message) | RoomChangeBody::Edited(message) => of_message(message),
            RoomChangeBody::Room(room) => len(&room.attributes),
            _ => 0,
        },
        FeedEventBody::Joined { summary, .. } => {
            len(&summary.room.attributes) + summary.last_message.as_ref().map_or(0, of_message)
        }
        FeedEventBody::Profile(user) => len(&user.attributes),
        _ => 0,
    };
    FRAME_BYTES + contents
}
