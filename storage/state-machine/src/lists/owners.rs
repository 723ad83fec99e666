//! The owners of rows: the users who made a row, and those whom it names. `keys!` gives each such row its function.
//! An erasure and an export read only the rows that these functions lead to.

use crate::access::content::RowOf;
use crate::access::event_ids::is_user_id_byte;
use crate::accounts::erased::ERASED_NAME;
use crate::chat::mentions::by_id;
use crate::chat::removed_reactions::may_be_personal;
use crate::engine::owner_index::Owner;
use crate::engine::prelude::*;
use crate::engine::private_events::PrivateEvent;
use crate::lists::traces::names_in;
use crate::matrix::rows::OriginalRow;
use crate::names::ROOT;

pub(super) fn message(_: &at::Message, row: &RowOf<at::Message>) -> Vec<Owner> {
    let mentioned = row.mentions.0.iter().flat_map(|names| names.split(' '));
    let mentioned = mentioned.filter(|word| by_id::parse(word).is_none());
    [Owner::user(row.sender)].into_iter().chain(named(mentioned)).collect()
}

pub(super) fn reactions(key: &at::Reacted, _: &RowOf<at::Reacted>) -> Vec<Owner> {
    vec![Owner::user(key.user)]
}

pub(super) fn press(_: &at::Press, row: &RowOf<at::Press>) -> Vec<Owner> {
    vec![Owner::user(row.user)]
}

pub(super) fn file(_: &at::File, row: &RowOf<at::File>) -> Vec<Owner> {
    vec![Owner::user(row.sender)]
}

pub(super) fn report(_: &at::Report, row: &RowOf<at::Report>) -> Vec<Owner> {
    let reporter = row.by_id.0.map_or_else(|| Owner::name(&row.by), Owner::user);
    row.copy
        .0
        .iter()
        .flat_map(|copy| {
            message(
                &at::Message {
                    room: row.room,
                    seq: row.seq,
                },
                copy,
            )
        })
        .chain([reporter])
        .chain(row.subject.0.and(row.accused()).map(Owner::user))
        .collect()
}

pub(super) fn room(_: &at::Room, row: &RowOf<at::Room>) -> Vec<Owner> {
    vec![Owner::user(row.created_by)]
}

pub(super) fn room_authors(_: &at::RoomAuthors, row: &RowOf<at::RoomAuthors>) -> Vec<Owner> {
    row.users().into_iter().map(Owner::user).collect()
}

pub(super) fn predecessor(_: &at::Predecessor, row: &RowOf<at::Predecessor>) -> Vec<Owner> {
    let users: std::collections::BTreeSet<_> = row.authors.values().copied().collect();
    users.into_iter().map(Owner::user).collect()
}

pub(super) fn retained_room(_: &at::RetainedRoom, row: &RowOf<at::RetainedRoom>) -> Vec<Owner> {
    let makers = row
        .hooks
        .iter()
        .flat_map(|retained| &retained.row.hook)
        .map(|hook| hook.maker);
    makers.chain([row.room.created_by]).map(Owner::user).collect()
}

pub(super) fn room_event(_: &at::Feed, row: &RowOf<at::Feed>) -> Vec<Owner> {
    match &row.body {
        // The erasure that has removed this reaction must still find its key.
        EventBody::Reaction { user, key, .. } if user == ERASED_NAME && may_be_personal(key) => vec![Owner::ANYBODY],
        body => named(names_in(&mut body.clone())),
    }
}

pub(super) fn invitation(_: &at::Invitation, row: &RowOf<at::Invitation>) -> Vec<Owner> {
    named([&row.by])
}

pub(super) fn ban(_: &at::Ban, row: &RowOf<at::Ban>) -> Vec<Owner> {
    row.by_id
        .0
        .map_or_else(|| named([&row.by]), |user| vec![Owner::user(user)])
}

pub(super) fn pin(_: &at::Pin, row: &RowOf<at::Pin>) -> Vec<Owner> {
    named([&row.by])
}

pub(super) fn bulk_redaction(_: &at::Purge, row: &RowOf<at::Purge>) -> Vec<Owner> {
    named([&row.by])
}

pub(super) fn incoming_hook(_: &at::Incoming, row: &RowOf<at::Incoming>) -> Vec<Owner> {
    vec![Owner::user(row.sender)]
}

pub(super) fn lock(_: &at::Lock, row: &RowOf<at::Lock>) -> Vec<Owner> {
    named(row.broken.0.iter().map(|broken| &broken.info.by))
}

pub(super) fn private_event(_: &at::Own, row: &RowOf<at::Own>) -> Vec<Owner> {
    match &row.what {
        PrivateEvent::Blocked { user, .. } => named([user]),
        _ => Vec::new(),
    }
}

/// A refusal can name anybody. A caller's own records are listed only when their erasure begins.
pub(super) fn idempotency_record(_: &at::Dedup<'_>, row: &RowOf<at::Dedup<'static>>) -> Vec<Owner> {
    Vec::from_iter(matches!(row.decided, StoredResult::RefusedFor(_)).then_some(Owner::ANYBODY))
}

/// An account is listed under its avatar, so that a file leads to the users who show it.
pub(super) fn avatar(_: &at::User, row: &RowOf<at::User>) -> Vec<Owner> {
    named(&row.avatar.0)
}

pub(super) fn matrix_event(_: &at::Timeline, row: &RowOf<at::Timeline>) -> Vec<Owner> {
    let users = [row.sender].into_iter().chain(row.subject()).map(Owner::user);
    let texts = row.state_key.as_deref().into_iter().chain([row.inline_content()]);
    users.chain(texts.flat_map(matrix_ids)).collect()
}

/// Its author is found through the message.
pub(super) fn original(_: &at::Original, row: &RowOf<at::Original>) -> Vec<Owner> {
    match row {
        OriginalRow::Event(event) => matrix_ids(&event.content),
        OriginalRow::Text(_) => Vec::new(),
    }
}

/// Its author is found through the event.
pub(super) fn related(_: &at::Related, row: &RowOf<at::Related>) -> Vec<Owner> {
    matrix_ids(&row.content)
}

pub(super) fn account_data(_: &at::AccountData<'_>, row: &RowOf<at::AccountData<'static>>) -> Vec<Owner> {
    matrix_ids(&row.content)
}

pub(super) fn delayed_event(_: &at::Delayed, row: &RowOf<at::Delayed>) -> Vec<Owner> {
    row.texts().flat_map(matrix_ids).collect()
}

pub(super) fn alias(_: &at::Alias<'_>, row: &RowOf<at::Alias<'static>>) -> Vec<Owner> {
    vec![Owner::user(row.creator)]
}

pub(super) fn to_device(_: &at::ToDevice, row: &RowOf<at::ToDevice>) -> Vec<Owner> {
    vec![Owner::user(row.sender)]
}

pub(super) fn signature(key: &at::UserSignature, _: &RowOf<at::UserSignature>) -> Vec<Owner> {
    vec![Owner::user(key.other)]
}

#[cfg(test)]
pub(super) fn example(key: &at::Example, _: &RowOf<at::Example>) -> Vec<Owner> {
    vec![Owner::user(key.user)]
}

fn named(names: impl IntoIterator<Item: AsRef<str>>) -> Vec<Owner> {
    let names = names
        .into_iter()
        .filter(|name| ![ERASED_NAME, ROOT].contains(&name.as_ref()));
    names.map(|name| Owner::name(name.as_ref())).collect()
}

/// Returns an owner for each Matrix user id in the text.
pub(crate) fn matrix_ids(text: &str) -> Vec<Owner> {
    let local_parts = text.split('@').skip(1).filter_map(|rest| Some(rest.split_once(':')?.0));
    named(local_parts.filter(|part| part.bytes().all(is_user_id_byte)))
}
