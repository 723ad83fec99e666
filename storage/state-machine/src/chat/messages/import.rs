//! Importing messages with the fields that an export may have, and that an ordinary batch cannot set.

use super::buttons::{self, Button};
use super::node_data::Parts;
use super::{SendMessages, safe_html};
use crate::engine::apply::SendResponse;
use crate::engine::prelude::*;
use crate::engine::streaming::Streaming;
use crate::engine::version::APPS_ATTRIBUTES;
use crate::fields;
use crate::limits::MESSAGE_ATTRIBUTES_BYTES_MAX;
use crate::policy::quota::{self, Quota};

/// The cluster version from which an import can set [`Extras`].
pub const EXTRAS: u32 = APPS_ATTRIBUTES;

/// Imports a batch. The attributes of a message that is given its HTML all belong to the app. For admins and root.
///
/// ```script
/// raise-version 7
/// create-user ada
/// @ada create-room den group
/// @ada ImportMessages den 1 a None None None None None Some 5 true 1 Some <b>a None 0 false
/// ImportMessages den 1 a None None None None None None true 1 Some <b>a None 0 false
/// ImportMessages den 1 a None None None Some {"matrix_html":"own"} None Some 5 true 1 Some <b>a None 0 false
/// get-message den 1
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 room den id=1 group rev=2 by=ada members=1 seqs=0..0 created_at=0
/// 4 @2 refused Forbidden: only admins and root may set the sender or the time of a message
/// 5 @2 refused BadRequest: html, assistant, buttons, interrupted: only a message in a batch that has `sent_at` can have them
/// 6 @3 sent den seqs=1 rev=3
/// 7 1 root "a" rev=3 at=5 attributes={"matrix_html":"own"} node_data={"matrix_html":"<b>a</b>"}
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ImportMessages {
    pub send: SendMessages,
    /// One item for each message.
    pub extras: Vec<Extras>,
}

/// What an imported message has besides the fields of a new one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Extras {
    /// Empty HTML says that the message has none.
    pub html: Option<String>,
    /// The name of the assistant that wrote the message.
    pub assistant: Option<String>,
    /// Their presses go to the sender of the imported message.
    pub buttons: Vec<Button>,
    /// Whether it was a streaming message that its writer has not finished.
    pub is_interrupted: bool,
}

impl Extras {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    fn check(&self) -> Result<(), Rejection> {
        if (self.html.as_ref()).is_some_and(|html| html.len() > MESSAGE_ATTRIBUTES_BYTES_MAX) {
            let detail = format!("html must be at most {MESSAGE_ATTRIBUTES_BYTES_MAX} bytes");
            return Err(Rejection::new(Code::TooLarge, detail));
        }
        self.assistant.as_deref().map_or(Ok(()), fields::display_name)?;
        buttons::check(&self.buttons)
    }
}

impl Rules for ImportMessages {
    const PROPERTIES: Properties = Properties::new(EXTRAS, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        self.send.audit()
    }

    fn check_rights(&self, who: &AuthenticatedCaller) -> Result<(), Stop> {
        self.send.check_rights(who)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let mut messages = self.send.messages.iter().zip(&self.extras);
        if !self.send.batch
            || self.extras.len() != self.send.messages.len()
            || messages.any(|(message, extras)| !extras.is_empty() && message.sent_at_ms.is_none())
        {
            let detail =
                "html, assistant, buttons, interrupted: only a message in a batch that has `sent_at` can have them";
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        self.extras.iter().try_for_each(Extras::check)?;
        self.send.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SendResponse>, Stop> {
        let read = context.read();
        let room = read.accessible_room(&context.caller, &self.send.room)?.room;
        let mut last = read.tail(room)?.last_seq;
        let given = self.send.messages.iter().zip(self.extras);
        let given: Vec<_> = given
            .map(|(message, extras)| (!extras.is_empty()).then(|| (message.attributes.clone(), extras)))
            .collect();
        let applied = self.send.apply(context)?;
        let SendResponse::Batch(sent) = &applied.answer else {
            unreachable!("a batch is answered as a batch");
        };
        for (&seq, given) in sent.seqs.iter().zip(given) {
            // A message whose client id was used before has an earlier seq, and stays as it is.
            if let Some((attributes, extras)) = given.filter(|_| seq > last) {
                let mut row = context.read().unrestricted().require(at::Message { room, seq })?;
                if let Some(html) = extras.html {
                    let mut parts = Parts::new(attributes)?;
                    parts.set_html(Some(&safe_html::sanitize(&html)));
                    parts.store(&mut row)?;
                }
                row.assistant.0 = extras.assistant;
                if extras.is_interrupted {
                    row.streaming.0 = Streaming::Interrupted(row.rev);
                }
                buttons::replace(&mut row, &extras.buttons);
                quota::charge(context, Quota::Bytes, row.buttons.0.len() as u64)?;
                context.put(at::Message { room, seq }, &row);
            }
            last = last.max(seq);
        }
        Ok(applied)
    }
}

impl Idempotent for ImportMessages {
    fn to_record(answer: &SendResponse, now_ms: u64) -> StoredResult {
        SendMessages::to_record(answer, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<SendResponse, Stop> {
        self.send.replay(stored, now)
    }
}
