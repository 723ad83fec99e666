//! The buttons of a message (docs/adr/0062-buttons.md). A button with options is a list to choose from.
//!
//! The message's row holds them in packed form, so they go with its text. [`presses`] stores what users press.

pub mod presses;

use std::collections::BTreeSet;

use super::SendMessages;
use super::formatting::dialect_of;
use crate::engine::apply::SendResponse;
use crate::engine::prelude::*;
use crate::policy::quota::{self, Quota};

/// The cluster version that brought buttons.
pub(crate) const BUTTONS: u32 = 7;
/// The most buttons of a message.
pub const BUTTONS_MAX: usize = 10;
/// The most options of a message, in all its lists together.
pub const OPTIONS_MAX: usize = 50;
const ID_BYTES_MAX: usize = 100;
const LABEL_BYTES_MAX: usize = 200;
const PACKED_BYTES_MAX: usize = 64 << 10;
/// Begins the line in which Matrix clients get the labels.
pub(crate) const MATRIX_LINE: &str = "Buttons that this app cannot show:";

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Button {
    pub id: String,
    pub label: String,
    pub style: Style,
    /// Empty, unless the button is a list.
    pub options: Vec<Choice>,
}

/// Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Style {
    Plain,
    Primary,
    Danger,
}

/// One option of a list.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Choice {
    pub id: String,
    pub label: String,
}

/// Sends one message with buttons.
///
/// ```script
/// raise-version 7
/// create-user ada
/// @ada create-room lobby public
/// @ada SendButtons lobby 1 Deploy? Some once None None None None None false 1 yes Yes 1 0
/// # A repeated send keeps the first buttons.
/// @ada SendButtons lobby 1 Deploy? Some once None None None None None false 1 no No 0 0
/// @ada PressButton lobby 1 no None
/// # A press must name exactly one button.
/// @ada SendButtons lobby 1 Deploy? None None None None None None false 2 yes Yes 0 0 yes No 0 0
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 room lobby id=1 public rev=2 by=ada members=1 seqs=0..0 created_at=0
/// 4 @3 sent lobby seq=1 rev=3 at=0 by=ada
/// 5 @3 replayed sent lobby seq=1 rev=3 at=0 by=ada
/// 6 @3 refused Conflict: the message has no such button or option: it may have changed, and a list needs an `option`
/// 7 @3 refused BadRequest: buttons: the id "yes" is used twice
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SendButtons {
    pub send: SendMessages,
    pub buttons: Vec<Button>,
}

impl Rules for SendButtons {
    const PROPERTIES: Properties = Properties::new(BUTTONS, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check_rights(&self, who: &AuthenticatedCaller) -> Result<(), Stop> {
        self.send.check_rights(who)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let mut messages = self.send.messages.iter();
        if self.send.batch || messages.any(|it| it.sender.is_some() || it.sent_at_ms.is_some()) {
            return Err(bad(
                "buttons: this command sends neither a batch nor an import".to_owned()
            ));
        }
        check(&self.buttons)?;
        self.send.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SendResponse>, Stop> {
        let applied = self.send.apply(context)?;
        if let (SendResponse::One(sent), false) = (&applied.answer, applied.replayed) {
            let room = context.read().require(at::RoomName { name: &sent.room })?.room;
            let key = at::Message { room, seq: sent.seq };
            let mut message = context.read().unrestricted().require(key)?;
            replace(&mut message, &self.buttons);
            quota::charge(context, Quota::Bytes, message.buttons.0.len() as u64)?;
            context.put(key, &message);
        }
        Ok(applied)
    }
}

impl Idempotent for SendButtons {
    fn to_record(answer: &SendResponse, now_ms: u64) -> StoredResult {
        SendMessages::to_record(answer, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<SendResponse, Stop> {
        self.send.replay(stored, now)
    }
}

/// Checks the bounds of a message's buttons.
pub fn check(buttons: &[Button]) -> Result<(), Rejection> {
    if buttons.len() > BUTTONS_MAX {
        return Err(bad(format!("buttons: a message may have at most {BUTTONS_MAX}")));
    }
    if buttons.iter().map(|it| it.options.len()).sum::<usize>() > OPTIONS_MAX {
        return Err(bad(format!("options: a message may have at most {OPTIONS_MAX} in all")));
    }
    check_entries("buttons", buttons.iter().map(|it| (&it.id, &it.label)))?;
    buttons
        .iter()
        .try_for_each(|button| check_entries("options", button.options.iter().map(|it| (&it.id, &it.label))))
}

fn check_entries<'a>(field: &str, entries: impl Iterator<Item = (&'a String, &'a String)>) -> Result<(), Rejection> {
    let mut ids = BTreeSet::new();
    for (id, label) in entries {
        check_id(field, id)?;
        if !ids.insert(id) {
            return Err(bad(format!("{field}: the id {id:?} is used twice")));
        }
        if label.trim().is_empty() || label.len() > LABEL_BYTES_MAX || label.contains(char::is_control) {
            return Err(bad(format!(
                "{field}: a label must have 1 to {LABEL_BYTES_MAX} bytes, no control characters, and more than spaces"
            )));
        }
    }
    Ok(())
}

fn check_id(field: &str, id: &str) -> Result<(), Rejection> {
    match (1..=ID_BYTES_MAX).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_graphic()) {
        true => Ok(()),
        false => Err(bad(format!(
            "{field}: an id must have 1 to {ID_BYTES_MAX} visible ASCII characters"
        ))),
    }
}

fn bad(detail: String) -> Rejection {
    Rejection::new(Code::BadRequest, detail)
}

/// Gives a message these buttons. A message that has lost its buttons keeps an empty list, so that its edits report that.
pub(crate) fn replace(message: &mut MessageRow, buttons: &[Button]) {
    if !(buttons.is_empty() && message.buttons.0.is_empty()) {
        let packed = bincode::encode_to_vec(buttons, bincode::config::standard());
        message.buttons.0 = packed.expect("encoding into memory cannot fail");
    }
}

/// Decodes the packed buttons of a message.
pub fn unpack(packed: &[u8]) -> Result<Vec<Button>, Fatal> {
    if packed.is_empty() {
        return Ok(Vec::new());
    }
    match bincode::decode_from_slice(packed, bincode::config::standard().with_limit::<PACKED_BYTES_MAX>()) {
        Ok((buttons, _)) => Ok(buttons),
        Err(error) => Err(Fatal::Corrupt(format!("malformed buttons in a message: {error}"))),
    }
}

/// Returns what Matrix clients get after the text of a message with buttons.
pub(crate) fn matrix_line(message: &MessageRow) -> Result<Option<String>, Fatal> {
    let buttons = unpack(&message.buttons.0)?;
    if buttons.is_empty() {
        return Ok(None);
    }
    let mut line = format!("\n\n{MATRIX_LINE}");
    for Button { label, options, .. } in buttons {
        let options: Vec<String> = options.into_iter().map(|it| it.label).collect();
        let shown = match options.is_empty() {
            true => format!("[{label}]"),
            false => format!("[{label}: {}]", options.join(" / ")),
        };
        line += &match dialect_of(message) {
            // As code, a label cannot become a link or other formatting.
            Some(_) => format!(" `{}`", shown.replace('`', "'")),
            None => format!(" {shown}"),
        };
    }
    Ok(Some(line))
}

/// Removes [`matrix_line`] from an edit of a Matrix client, whose editor holds it. `None` if it is not there.
pub(crate) fn without_matrix_line(body: &str) -> Option<String> {
    let kept: Vec<&str> = body.lines().filter(|line| !line.starts_with(MATRIX_LINE)).collect();
    (kept.len() < body.lines().count()).then(|| kept.join("\n").trim_ascii_end().to_owned())
}
