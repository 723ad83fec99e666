//! What checks see of an event beside the text of a message.

use serde_json::{Value, json};

use super::SendEvent;
use super::message::is_plain_edit;
use crate::access::event_kinds::{CALL_MEMBER, ENCRYPTED, MEMBER};
use crate::access::history::Membership;
use crate::access::room_state::parse;
use crate::access::rooms::{may_join_restricted, takes_knocks};
use crate::chat::checks::strings;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::{NativeRoom, users};

const BODIES: [&str; 2] = ["body", "formatted_body"];

/// Returns the JSON pointer to the part of a message's content that clients show.
fn shown_part(content: &Value) -> &'static str {
    if is_plain_edit(content) { "/m.new_content" } else { "" }
}

/// Returns the JSON pointers to the strings that only repeat the text of a message or an edit.
fn covered_by_text(content: &Value) -> Vec<String> {
    let part = shown_part(content);
    let mut pointers = Vec::from(BODIES.map(|field| format!("{part}/{field}")));
    for field in BODIES.into_iter().filter(|_| !part.is_empty()) {
        let fallback = content[field].as_str().map(|text| text.trim_start_matches([' ', '*']));
        let new = content["m.new_content"][field].as_str();
        if fallback == new.map(|text| text.trim_start_matches([' ', '*'])) {
            pointers.push(format!("/{field}"));
        }
    }
    pointers
}

impl SendEvent {
    /// Calls `visit` for each text that `text` and [`Self::formatted_text`] leave out, and keeps its changes.
    #[doc(hidden)]
    pub fn visit_further_texts(&mut self, visit: &mut dyn FnMut(&mut String)) {
        // No client shows the strings of a call's membership, and a check that refuses links would stop every call.
        let is_call_member = self.kind == CALL_MEMBER && self.state_key.is_some();
        if is_call_member || (self.kind == ENCRYPTED && self.state_key.is_none()) {
            return;
        }
        let before = parse(&self.content);
        let (mut content, mut covered) = (before.clone(), Vec::new());
        for pointer in self.text.iter().flat_map(|_| covered_by_text(&before)) {
            if let Some(text) = content
                .pointer_mut(&pointer)
                .filter(|it| it.is_string())
                .map(Value::take)
            {
                covered.push((pointer, text));
            }
        }
        strings::visit_content(&mut content, visit);
        for (pointer, text) in covered {
            *content.pointer_mut(&pointer).expect("a visit changes only strings") = text;
        }
        if content != before {
            self.content = content.to_string();
        }
    }

    /// Call it after `text` may have been replaced. The body of a file without a caption is its name, which would
    /// otherwise be kept beside the new text.
    #[doc(hidden)]
    pub fn rename_file_after_text(&mut self) {
        let mut content = parse(&self.content);
        let part = shown_part(&content);
        if let (Some(text), Some(file)) = (&self.text, content.pointer_mut(part))
            && file["url"].is_string()
            && !file["filename"].is_string()
            && file["body"] != *text
        {
            file["filename"] = text.as_str().into();
            self.content = content.to_string();
        }
    }

    /// Returns the upload that a message or an edit may name.
    #[doc(hidden)]
    pub fn named_file(&self) -> Option<FileId> {
        let content = parse(&self.content);
        let url = content.pointer(shown_part(&content))?["url"].as_str()?;
        url.rsplit('/').next()?.parse().ok()
    }

    /// Removes the free text of an event that redacts another one or ends a membership. Returns false for other events.
    #[doc(hidden)]
    pub fn remove_reason(&mut self) -> bool {
        let is_removal = self.is_removal();
        if is_removal {
            self.content = match self.redacts {
                Some(_) => json!({}),
                None => json!({ "membership": parse(&self.content)["membership"] }),
            }
            .to_string();
        }
        is_removal
    }

    /// Like [`Self::room_to_check`], and also for an outsider who joins, knocks or declines.
    pub(crate) fn room_of_texts<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
    ) -> Result<Option<String>, Stop> {
        let subject = self.state_key.as_deref().filter(|_| self.kind == MEMBER);
        if subject.map(|id| users::find(read, id)).transpose()?.flatten() != Some(who.id) {
            return self.room_to_check(read, who);
        }
        let (room, user) = (self.room, who.id);
        let NativeRoom { name, found } = NativeRoom::find(read, room)?;
        let own = read.row(at::MatrixMember { user, room })?;
        let is_known = own.is_some_and(|row| row.membership != Membership::Leave);
        let may_enter = found.is_open() || takes_knocks(read, room)? || may_join_restricted(read, who, &found)?;
        MatrixRefusal::NotInRoom.unless(is_known || may_enter)?;
        Ok(Some(name))
    }
}
