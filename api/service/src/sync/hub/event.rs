//! An event as the hub queues it: encoded once, by the protocol, for all its recipients.

use bytes::Bytes;
use quorate_client::wire::{Delta, FeedExtra};
use quorate_state_machine::{FeedEvent, FeedEventBody, Message, Position, RoomChangeBody};

use crate::sync::presence::PresenceChange;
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
    Presence,
    Delta,
    Signal,
}

impl Ephemeral {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Typing => "typing",
            Self::Presence => "presence",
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
}

impl Extras {
    pub fn of(wanted: &[FeedExtra]) -> Self {
        Self {
            deltas: wanted.contains(&FeedExtra::Deltas),
            signals: wanted.contains(&FeedExtra::Signals),
        }
    }

    pub(super) fn wants(self, event: Ephemeral) -> bool {
        match event {
            Ephemeral::Typing | Ephemeral::Presence => true,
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
    let of_message = |message: &Message| len(&message.text) + len(&message.attributes);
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
