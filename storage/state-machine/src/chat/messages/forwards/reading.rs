//! Finds what a forward shows. The reader must have passed the gate for the forward itself.

use serde_json::{Map, Value};

use super::{DEPTH_MAX, FORMATS, ForwardRow, LAST_LINE, ending, read_as_user};
use crate::accounts::erased;
use crate::attributes::value_of;
use crate::chat::files::{self, File};
use crate::chat::messages::earlier_texts::EarlierTexts;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::names;
use crate::policy::enforce::hides_earlier_texts;

/// A Matrix event quotes so much of each forwarded text, because events must stay small.
const QUOTED_BYTES_MAX: usize = 8 << 10;
/// The attribute that says which words of a text are links to rooms. Further ones stay words.
const ROOM_LINKS: &str = "room_links";
const ROOM_LINKS_MAX: usize = 20;

/// A forwarded message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Original {
    pub(crate) at: (RoomId, Seq),
    pub sender_id: UserId,
    /// Whether an edit has replaced `text` since.
    pub(crate) is_replaced: bool,
    pub sender: String,
    pub assistant: Option<String>,
    pub sent_at_ms: u64,
    pub text: String,
    /// After an edit, `text` is the first earlier text from this revision on.
    pub text_rev: Revision,
    /// Only the attributes that say how to show the text.
    pub attributes: Map<String, Value>,
    pub files: Vec<File>,
    /// The message's room, seq and thread. Only for a reader who may read it there.
    pub place: Option<(String, Seq, Option<Seq>)>,
}

impl Original {
    /// Returns all that readers are shown, for checks and reports.
    pub(crate) fn into_texts(self) -> impl Iterator<Item = String> {
        let names = self.files.into_iter().filter_map(|file| file.name);
        [self.text].into_iter().chain(names).filter(|text| !text.is_empty())
    }
}

/// What a forward shows: its original, then the original of that if it is a forward too, and so on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Forwarded {
    pub messages: Vec<Original>,
    /// Whether the chain ends early, at a message that is no longer shown.
    pub is_gone: bool,
}

/// Follows a reference for the system. Also returns whether it ends at a message that is gone.
pub(crate) fn follow<V: View + ?Sized>(
    read: &Reader<'_, V>,
    mut next: Option<ForwardRow>,
) -> Result<(Vec<Original>, bool), Fatal> {
    let mut chain = Vec::new();
    while let Some(reference) = next.filter(|_| chain.len() < DEPTH_MAX) {
        let ForwardRow { room, seq, .. } = reference;
        let Some(original) = original_of(read, &reference)? else {
            return Ok((chain, true));
        };
        chain.push(original);
        next = read.unrestricted().row(at::Forward { room, seq })?;
    }
    Ok((chain, false))
}

/// Returns the places of the messages that a message shows. It reads none of them, because each can be large.
pub(super) fn chain_of<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (mut room, mut seq): (RoomId, Seq),
) -> Result<Vec<(RoomId, Seq)>, Fatal> {
    let mut chain = Vec::new();
    while chain.len() < DEPTH_MAX
        && let Some(reference) = read.unrestricted().row(at::Forward { room, seq })?
        && is_in_force(read, &reference)?
    {
        (room, seq) = (reference.room, reference.seq);
        chain.push((room, seq));
    }
    Ok(chain)
}

/// A deleted room keeps its rows while it can come back.
fn is_in_force<V: View + ?Sized>(read: &Reader<'_, V>, reference: &ForwardRow) -> Result<bool, Fatal> {
    Ok(read.has_room(reference.room)? && !ending::has_ended(read, (reference.room, reference.seq), reference.rev)?)
}

fn original_of<V: View + ?Sized>(read: &Reader<'_, V>, reference: &ForwardRow) -> Result<Option<Original>, Fatal> {
    let (content, &ForwardRow { room, seq, .. }) = (read.unrestricted(), reference);
    if !is_in_force(read, reference)? {
        return Ok(None);
    }
    let Some(row) = content.row(at::Message { room, seq })? else {
        return Ok(None);
    };
    // An erasure takes a while to reach each message.
    let (Some(present), false) = (row.text, erased::is_erased(read, row.sender)?) else {
        return Ok(None);
    };
    let [from, to] = [reference.text_rev, Revision(u64::MAX)].map(|rev| at::MessageRevision { room, seq, rev });
    let earlier = match content.rows(from..to, false, 1)?.pop() {
        Some((key, earlier)) => Some(EarlierTexts::default().with_text(read, key, earlier)?.text),
        None => None,
    };
    let mut files = files::unpack(&row.files.0)?;
    files.retain(|file| reference.files.contains(&file.id) && !file.is_removed());
    // A message names a deleted file until a later step amends it.
    let mut existing = Vec::new();
    for file in files {
        existing.extend(read.row(at::File { file: file.id })?.map(|_| file));
    }
    let is_replaced = earlier.as_ref().is_some_and(|text| *text != present);
    let text = earlier.unwrap_or(present);
    let formats = (0..).zip(FORMATS).filter(|(bit, _)| reference.formats >> bit & 1 == 1);
    let mut attributes: Map<_, _> = formats.map(|(_, (key, value))| (key.into(), value.into())).collect();
    // Only names that the text has anyway, because checks have not seen this attribute.
    let links = row.attributes.as_deref().and_then(|all| value_of(all, ROOM_LINKS));
    if let Some(mut links) = links.and_then(|json| serde_json::from_str::<Vec<String>>(json).ok()) {
        links.truncate(ROOM_LINKS_MAX);
        links.retain(|name| text.contains(&format!("#{name}")));
        attributes.insert(ROOM_LINKS.into(), links.into());
    }
    Ok(Some(Original {
        at: (room, seq),
        sender_id: row.sender,
        is_replaced,
        sender: row.sender_name,
        assistant: row.assistant.0,
        sent_at_ms: row.sent_at_ms,
        text,
        text_rev: reference.text_rev,
        attributes,
        files: existing,
        place: None,
    }))
}

/// Returns what the reference shows to a reader of its forward.
pub(super) fn shown_to<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    reference: ForwardRow,
) -> Result<Forwarded, Fatal> {
    let (chain, mut is_gone) = follow(read, Some(reference))?;
    // A link is no access, and must not count as one in the audit.
    let (who, mut messages) = (who.clone(), Vec::new());
    for mut original in chain {
        // The policy hides the forwarded text now. The new one has passed no check or block of the forward's room.
        if original.is_replaced && hides_earlier_texts(read)? {
            is_gone = true;
            break;
        }
        let (name, seq) = (read.room(original.at.0)?.name, original.at.1);
        let own_view = split_fatal(read_as_user(read, &who, &name, seq))?.ok();
        original.place = own_view.map(|(_, row)| (name, seq, row.thread.0));
        messages.push(original);
    }
    Ok(Forwarded { messages, is_gone })
}

/// Reads what a forward shows. For anyone who may read the forward. Any other message shows nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetForwarded {
    pub room: String,
    pub seq: Seq,
}

impl GetForwarded {
    fn find<V: View + ?Sized>(&self, read: &Reader<'_, V>, who: &AuthenticatedCaller) -> Result<Forwarded, Stop> {
        let (found, history) = read.readable_room(who, &self.room)?;
        let (room, seq) = (found.room, self.seq);
        let message = read.require_message(who, &found, &self.room, seq)?;
        Ok(match read.within(&history).row(at::Forward { room, seq })? {
            Some(reference) => shown_to(read, who, reference)?,
            None => Forwarded {
                messages: Vec::new(),
                is_gone: message.forward_rev.0.is_some(),
            },
        })
    }

    /// Returns whether the caller may read the forward, and it shows the file.
    pub(crate) fn has_file<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
        file: FileId,
    ) -> Result<bool, Fatal> {
        let shown = split_fatal(self.find(read, who))?.unwrap_or_default();
        Ok(shown.messages.iter().flat_map(|it| &it.files).any(|it| it.id == file))
    }
}

impl TypedQuery for GetForwarded {
    type Answer = Forwarded;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Forwarded, Stop> {
        self.find(read, who)
    }
}

/// Returns the lines that Matrix clients get after the text of a forward, or `None` for any other message.
pub(crate) fn quotation<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    (room, seq): (RoomId, Seq),
    row: &MessageRow,
) -> Result<Option<String>, Fatal> {
    if row.forward_rev.0.is_none() {
        return Ok(None);
    }
    let Some(reference) = read.unrestricted().row(at::Forward { room, seq })? else {
        return Ok(None);
    };
    let (shown, mut lines) = (shown_to(read, who, reference)?, Vec::new());
    for original in shown.messages {
        let whole = original.text.trim_end_matches(LAST_LINE).trim_end();
        let text = &whole[..whole.floor_char_boundary(QUOTED_BYTES_MAX)];
        let cut = if text.len() < whole.len() { "…" } else { "" };
        lines.push(match &original.assistant {
            Some(name) => format!("{} wrote via assistant {name}:", original.sender),
            None => format!("{} wrote:", original.sender),
        });
        lines.extend(format!("{text}{cut}").lines().map(str::to_owned));
        let names = original
            .files
            .iter()
            .map(|it| it.name.as_deref().unwrap_or(&it.media_type));
        lines.extend(names.map(|name| format!("File: {name}")));
    }
    lines.extend(shown.is_gone.then(|| "The message is no longer available.".to_owned()));
    Ok(Some(lines.iter().flat_map(|line| ["\n> ", line]).collect()))
}
