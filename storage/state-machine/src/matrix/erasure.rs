//! The traces of erased users in the Matrix rows. Their events are redacted, their member events lose the profile, and
//! their ids are replaced in every content. The rules that they have set for a room stay.

use serde_json::json;

use super::devices::inbox::{self, ToDeviceRow};
use super::directory;
use super::rows::{AccountDataRow, AliasRow, OriginalRow, RelatedRow};
use super::send::delayed::DelayedRow;
use super::timeline::{Timeline, redacted_content, store_event};
use crate::access::content::decode_unrestricted;
use crate::access::event_kinds::{AVATAR, CANONICAL_ALIAS, NAME, REDACTION, TOPIC};
use crate::access::history::PredecessorRow;
use crate::access::room_state::{self, StoredContent, TimelineRow};
use crate::engine::owner_index::Owner;
use crate::engine::prelude::*;
use crate::engine::version::OWNERS;
use crate::entity::RoomKind;
use crate::lists::keys::Key;
use crate::lists::owners;
use crate::policy::enforce::has_strict_deletion;

/// The erased users who have a Matrix id, each with that id and the one that replaces it.
pub(crate) struct ErasedIds(Vec<(UserId, String, String)>);

impl ErasedIds {
    pub(crate) fn read<V: View + ?Sized>(
        read: &Reader<'_, V>,
        erased: impl Iterator<Item = UserId>,
    ) -> Result<Self, Fatal> {
        let mut ids = Vec::new();
        if read.row(at::Matrix {})?.is_some() {
            for user in erased {
                ids.push((
                    user,
                    room_state::id_of(read, user)?,
                    room_state::anonymous_id(read, user)?,
                ));
            }
        }
        Ok(Self(ids))
    }

    pub(crate) fn owners(&self) -> impl Iterator<Item = Owner> {
        self.0.iter().flat_map(|(_, id, _)| owners::matrix_ids(id))
    }

    fn has(&self, user: UserId) -> bool {
        self.0.iter().any(|(erased, ..)| *erased == user)
    }

    fn is_subject_of(&self, event: &TimelineRow) -> bool {
        event.subject().is_some_and(|user| self.has(user))
    }

    pub(crate) fn is_trace(&self, key: Key<'_>, value: &[u8]) -> Result<bool, Fatal> {
        let has_id = self
            .0
            .iter()
            .any(|(_, id, anonymous)| id != anonymous && value.windows(id.len()).any(|window| window == id.as_bytes()));
        Ok(match key {
            Key::Timeline(_) => {
                let event = decode_unrestricted::<TimelineRow>(value)?;
                has_id || self.has(event.sender) || self.is_subject_of(&event)
            }
            Key::Original(_) | Key::Related(_) | Key::AccountData(_) | Key::Delayed(_) => has_id,
            Key::Predecessor(_) => PredecessorRow::from_bytes(value)?
                .authors
                .values()
                .any(|user| self.has(*user)),
            Key::Alias(_) => self.has(AliasRow::from_bytes(value)?.creator),
            Key::ToDevice(_) => self.has(ToDeviceRow::from_bytes(value)?.sender),
            Key::UserSignature(key) => self.has(key.other),
            _ => false,
        })
    }

    fn replace_in(&self, content: &mut String) {
        for (_, id, anonymous) in &self.0 {
            *content = content.replace(id, anonymous);
        }
    }

    /// Changes a row for which [`Self::is_trace`] holds.
    pub(crate) fn remove<V: View>(
        &self,
        context: &mut Context<'_, V>,
        key: Key<'_>,
        value: &[u8],
    ) -> Result<(), Fatal> {
        match key {
            Key::Timeline(key) if context.version < OWNERS => {
                self.erase_event_of_version_5(context, key, decode_unrestricted(value)?)?
            }
            Key::Timeline(key) => self.erase_event(context, key, decode_unrestricted(value)?)?,
            Key::Original(key) => {
                let mut row = decode_unrestricted::<OriginalRow>(value)?;
                if let OriginalRow::Event(event) = &mut row {
                    self.replace_in(&mut event.content);
                }
                context.put_invisible(key, &row);
            }
            Key::Related(key) => {
                let mut row = decode_unrestricted::<RelatedRow>(value)?;
                self.replace_in(&mut row.content);
                context.put_invisible(key, &row);
            }
            Key::AccountData(key) => {
                let mut row = AccountDataRow::from_bytes(value)?;
                self.replace_in(&mut row.content);
                context.put_invisible(key, &row);
            }
            Key::Delayed(key) => {
                let mut row = DelayedRow::from_bytes(value)?;
                row.texts_mut().for_each(|text| self.replace_in(text));
                context.put_invisible(key, &row);
            }
            Key::Predecessor(key) => self.erase_copies(context, key.room)?,
            Key::Alias(_) => directory::erase_aliases(context, AliasRow::from_bytes(value)?.room)?,
            Key::ToDevice(key) => inbox::delete(context, key, &Row::from_bytes(value)?)?,
            Key::UserSignature(key) => context.delete_invisible(key),
            _ => {}
        }
        Ok(())
    }

    /// Removes the words that an upgrade has copied into the room.
    fn erase_copies<V: View>(&self, context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
        let mut row = context.read().require(at::Predecessor { room })?;
        for (&point, _) in row.authors.iter().filter(|(_, user)| self.has(**user)) {
            // Pruning may have removed the event.
            let Some(event) = context.read().unrestricted().row(at::Timeline { room, point })? else {
                continue;
            };
            let event = Timeline::require(context, room)?.erase_words(point, event)?;
            store_event(context, at::Timeline { room, point }, &event)?;
        }
        row.authors.retain(|_, user| !self.has(*user));
        context.put_invisible(at::Predecessor { room }, &row);
        Ok(())
    }

    fn erase_event<V: View>(
        &self,
        context: &mut Context<'_, V>,
        key: at::Timeline,
        mut event: TimelineRow,
    ) -> Result<(), Fatal> {
        let is_former_alias = event.kind == CANONICAL_ALIAS
            && has_strict_deletion(&context.read())?
            && !room_state::is_current(&context.read(), key.room, key.point, &event)?;
        let mut timeline = Timeline::require(context, key.room)?;
        let state_key = event.state_key.as_deref().unwrap_or_default();
        if self.has(event.sender) || self.0.iter().any(|(_, id, _)| state_key.contains(id)) {
            event = timeline.erase_words(key.point, event)?;
            event.transaction = None;
        }
        if self.is_subject_of(&event) || is_former_alias {
            let content = redacted_content(&event);
            timeline.replace_content(key.point, &mut event, &content)?;
        }
        if let StoredContent::Inline(content) = &mut event.content {
            self.replace_in(content);
        }
        store_event(context, key, &event)
    }

    fn erase_event_of_version_5<V: View>(
        &self,
        context: &mut Context<'_, V>,
        key: at::Timeline,
        mut event: TimelineRow,
    ) -> Result<(), Fatal> {
        let is_own = self.has(event.sender);
        event.transaction.take_if(|_| is_own);
        let is_redaction = event.kind == REDACTION && event.state_key.is_none();
        let is_description =
            is_own && [NAME, TOPIC, AVATAR].contains(&event.kind.as_str()) && event.state_key.is_some();
        let room = context.read().row(at::Room { room: key.room })?;
        let is_private = is_description && room.is_some_and(|room| room.kind == RoomKind::Direct);
        if self.is_subject_of(&event) || (is_own && is_redaction) || is_private {
            event.content = StoredContent::Inline(redacted_content(&event).to_string());
        } else if is_own && event.state_key.is_none() && event.redacted_by.is_none() {
            return Timeline::require(context, key.room)?
                .redact(key.point, event, &json!({}))
                .map(drop);
        } else if let StoredContent::Inline(content) = &mut event.content {
            self.replace_in(content);
        }
        store_event(context, key, &event)
    }
}

/// Removes an erased user's id. Its hash stays, so that nobody else gets it.
pub(crate) fn forget_id<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    if context.read().row(at::MatrixUser { user })?.is_some() {
        context.delete_invisible(at::MatrixUser { user });
    }
    Ok(())
}
