//! Makes an imported message a forward again, when one room is restored from a backup.
//!
//! The copy gets a new reference, so it still goes with its original. The caller names fingerprints of all that it will
//! show, so another message in the original's place is never shown.
//!
//! The answer tells whether a fingerprint fits. So the caller must be allowed to read both messages, and each attempt
//! counts as a read of their rooms: see [`RoomsReadAsAdmin`].

use blake2::{Blake2b256, Digest};

use super::reading::{self, Original};
use super::{DEPTH_MAX, FORWARDS, ForwardRow, Forwardable, link};
use crate::access::encryption;
use crate::chat::edits;
use crate::chat::files::{self, File, MESSAGE_FILES_MAX};
use crate::chat::refusal::ChatRefusal;
use crate::engine::prelude::*;
use crate::engine::streaming::Streaming;
use crate::{fields, names};

/// One for the comment, and one for each text and file of the longest chain.
pub const FINGERPRINTS_MAX: usize = 1 + DEPTH_MAX * (1 + MESSAGE_FILES_MAX);
const FINGERPRINT_BYTES: usize = 16;

/// Identifies a message's text without ids, which differ in a copy.
pub fn fingerprint(sent_at_ms: u64, text: &str) -> String {
    let hash = Blake2b256::new_with_prefix(sent_at_ms.to_be_bytes()).chain_update(text);
    hex::encode(&hash.finalize()[..FINGERPRINT_BYTES])
}

fn fingerprint_of_file(file: &File) -> String {
    hex::encode(&file.content.digest.0[..FINGERPRINT_BYTES])
}

impl Original {
    /// Returns the fingerprints of the text and of the files.
    pub fn fingerprints(&self) -> impl Iterator<Item = String> {
        let files = self.files.iter().map(fingerprint_of_file);
        files.chain([fingerprint(self.sent_at_ms, &self.text)])
    }
}

/// Turns a message into a forward. Does nothing if it has an original already. Admins only.
///
/// ```script
/// raise-version 7
/// create-user ada
/// @ada create-room den group
/// @ada create-room copy group
/// @ada batch den a | b | secret
/// @ada batch copy a | b | look
/// @ada RestoreForward copy 3 None 1 04ee8db9d1015972973a50fe25cc1644
/// # The caller must know the comment and the original.
/// RestoreForward copy 3 Some den 3 0 1 04ee8db9d1015972973a50fe25cc1644
/// RestoreForward copy 3 Some den 3 0 1 4d9b2be3ec310f9e85fa1992276d0cae
/// RestoreForward copy 3 Some copy 3 0 1 04ee8db9d1015972973a50fe25cc1644
/// RestoreForward copy 3 None 1 04ee8db9d1015972973a50fe25cc1644
/// RestoreForward copy 3 Some den 3 0 2 04ee8db9d1015972973a50fe25cc1644 4d9b2be3ec310f9e85fa1992276d0cae
/// RestoreForward copy 3 None 1 04ee8db9d1015972973a50fe25cc1644
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 room den id=1 group rev=2 by=ada members=1 seqs=0..0 created_at=0
/// 4 @3 room copy id=2 group rev=3 by=ada members=1 seqs=0..0 created_at=0
/// 5 @4 sent den seqs=1,2,3 rev=4
/// 6 @5 sent copy seqs=1,2,3 rev=5
/// 7 @5 refused Forbidden: only admins and root may set the sender or the time of a message
/// 8 @5 refused Conflict: the message or its original is gone, or differs from the fingerprints
/// 9 @5 refused Conflict: the message or its original is gone, or differs from the fingerprints
/// 10 @5 refused Conflict: the message or its original is gone, or differs from the fingerprints
/// 11 @6 changed
/// 12 @7 changed
/// 13 @7 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RestoreForward {
    pub room: String,
    pub seq: Seq,
    /// The original's room, its seq, and its [`Original::text_rev`]. Without one, the forward says that it is gone.
    pub original: Option<(String, Seq, Revision)>,
    /// The fingerprints of the message itself, and of what it has shown.
    pub known: Vec<String>,
}

impl Rules for RestoreForward {
    const PROPERTIES: Properties = Properties::new(FORWARDS, Guests::Refused).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::ImportMessages)
            .room(&self.room)
            .message(self.seq)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        if let Some((room, ..)) = &self.original {
            names::check("original.room", room)?;
        }
        let count = self.known.len() as u64;
        fields::range("the number of fingerprints", count, 1, FINGERPRINTS_MAX as u64)?;
        let mut known = self.known.iter();
        known.try_for_each(|it| fields::label("known", it, 2 * FINGERPRINT_BYTES))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, who) = (context.read(), &context.caller);
        let found = read.accessible_room(who, &self.room)?;
        PrivilegedAction::SendForOthers.only_if(who.is_admin())?;
        let (room, seq) = (found.room, self.seq);
        let mut row = read.require_message(who, &found, &self.room, seq)?;
        context.check_conditions(Some(row.rev))?;
        let is_linked = read.unrestricted().row(at::Forward { room, seq })?.is_some();
        if is_linked || row.forward_rev.0.is_some() && self.original.is_none() {
            return Ok(Applied::new(Changed));
        }
        if encryption::is_encrypted(&read, room)? {
            return Err(ChatRefusal::Encrypted.into());
        }
        let own = row.text.as_deref().map(|text| fingerprint(row.sent_at_ms, text));
        // The readers of a forward of this message would get more than its sender has passed on.
        let is_fit = !row.is_forwarded.0 && row.streaming.0 != Streaming::Running;
        if !is_fit || own.is_none_or(|own| !self.known.contains(&own)) {
            return Err(ChatRefusal::NotAsForwarded.into());
        }
        row.forward_rev.0 = Some(context.rev);
        edits::store_amended(context, room, seq, row)?;
        if !self.link_original(context, (room, seq))? {
            return Err(ChatRefusal::NotAsForwarded.into());
        }
        Ok(Applied::new(Changed))
    }
}

/// Lists the rooms that the command reads only by an admin's rights. The node notes them in the audit before it proposes
/// the command, because a refused command stores nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoomsReadAsAdmin(pub RestoreForward);

impl TypedQuery for RoomsReadAsAdmin {
    type Answer = Vec<String>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        self.0.clone().check()
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<String>, Stop> {
        let mut rooms = Vec::new();
        for name in [&self.0.room]
            .into_iter()
            .chain(self.0.original.as_ref().map(|it| &it.0))
        {
            let is_readable = split_fatal(read.accessible_room(who, name))?.is_ok();
            if who.used_admin_access.take() && is_readable {
                rooms.push(name.clone());
            }
        }
        Ok(rooms)
    }
}

impl RestoreForward {
    /// Returns whether the forward shows only what the caller knows. If not, the refusal undoes all writes.
    fn link_original<V: View>(&self, context: &mut Context<'_, V>, forward: (RoomId, Seq)) -> Result<bool, Fatal> {
        let Some((name, seq, text_rev)) = self.original.clone() else {
            return Ok(true);
        };
        let read = context.read();
        let find = || {
            let found = read.accessible_room(&context.caller, &name)?;
            let row = read.require_message(&context.caller, &found, &name, seq)?;
            Forwardable::new(&read, (found.room, row), seq)
        };
        let Some(original) = split_fatal(find())?.ok().filter(|it| it.at != forward) else {
            return Ok(false);
        };
        let mut reference = ForwardRow::of(&original, context.rev)?;
        let present = original.row.text.as_deref().unwrap_or_default();
        if !self.known.contains(&fingerprint(original.row.sent_at_ms, present)) {
            reference.text_rev = text_rev;
        }
        let mut files = files::unpack(&original.row.files.0)?;
        files.retain(|file| self.known.contains(&fingerprint_of_file(file)));
        reference.files = files.iter().map(|file| file.id).collect();
        link(context, forward, original, &reference)?;
        let shown = reading::shown_to(&context.read(), &context.caller, reference)?.messages;
        let is_known = |it: &Original| it.fingerprints().all(|one| self.known.contains(&one));
        Ok(!shown.is_empty() && shown.iter().all(is_known))
    }
}
