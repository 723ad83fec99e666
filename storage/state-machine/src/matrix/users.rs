//! User ids. Each is assigned once, survives a rename and a deletion, and is never given to another user.

pub(crate) mod profile_fields;

use blake2::{Blake2b256, Digest};
use serde_json::{Value, json};

use super::app_services;
use super::rows::LocalpartRow;
use crate::access::event_ids::{self, is_user_id_byte, local_part, media_uri};
use crate::access::room_state::{self, DELETED, MatrixUserRow};
use crate::engine::prelude::*;
use crate::limits::NAME_BYTES_MAX;

pub(super) fn hash(text: &str) -> TokenHash {
    TokenHash(Blake2b256::digest(text).into())
}

/// Gives a new user an id, if Matrix is enabled.
pub(crate) fn user_created<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    match context.read().row(at::Matrix {})? {
        Some(_) => assign(context, user),
        None => Ok(()),
    }
}

/// Gives an id to a user who has none. A name that Matrix allows is taken as it is, and others are escaped. So
/// is the first character of a name that an application service has reserved.
pub(super) fn assign<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let read = context.read();
    let (None, Some(name)) = (read.row(at::MatrixUser { user })?, read.name_of(user)?) else {
        return Ok(());
    };
    let mut localpart = escape(&name);
    if app_services::is_reserved(&read, &localpart, context.version)? {
        localpart = format!("={:02x}{}", localpart.as_bytes()[0], &localpart[1..]);
    }
    // Leave a local part to the user who has exactly that name, even if that user has no id yet.
    let is_taken = |localpart: &str| -> Result<bool, Fatal> {
        let named = read.row(at::UserName { name: localpart })?;
        Ok(owner_of(&read, localpart)?.is_some() || named.is_some_and(|named| named.user != user))
    };
    let base = localpart.clone();
    for number in user.0.. {
        if !is_taken(&localpart)? {
            break;
        }
        localpart = format!("{base}.{number}");
    }
    give(context, user, localpart);
    Ok(())
}

/// Gives a free local part to a user who has none.
pub(super) fn give<V: View>(context: &mut Context<'_, V>, user: UserId, localpart: String) {
    context.put_invisible(at::Localpart { hash: hash(&localpart) }, &LocalpartRow { user });
    let row = MatrixUserRow {
        localpart,
        ..MatrixUserRow::default()
    };
    context.put_invisible(at::MatrixUser { user }, &row);
}

/// Returns the user who has or had this local part.
pub(super) fn owner_of<V: View + ?Sized>(read: &Reader<'_, V>, localpart: &str) -> Result<Option<UserId>, Fatal> {
    Ok(read.row(at::Localpart { hash: hash(localpart) })?.map(|row| row.user))
}

fn escape(name: &str) -> String {
    let escape = |byte: u8| match is_user_id_byte(byte) {
        true => char::from(byte).to_string(),
        false => format!("={byte:02x}"),
    };
    let mut escaped: String = name.to_ascii_lowercase().bytes().map(escape).collect();
    escaped.truncate(NAME_BYTES_MAX);
    escaped
}

/// Returns the user who has or had this id.
pub(super) fn find<V: View + ?Sized>(read: &Reader<'_, V>, id: &str) -> Result<Option<UserId>, Fatal> {
    let Some(localpart) = local_part('@', id, &room_state::server_name(read)?) else {
        return Ok(None);
    };
    if let Some(number) = localpart.strip_prefix(DELETED) {
        let Some(user) = event_ids::number(number).map(UserId) else {
            return Ok(None);
        };
        // Numbers must not be a way to find users.
        return Ok(read.row(at::MatrixUser { user })?.is_none().then_some(user));
    }
    owner_of(read, localpart)
}

/// Returns the user who has this id, with the current name. `None` for a deleted user.
pub(super) fn find_named<V: View + ?Sized>(read: &Reader<'_, V>, id: &str) -> Result<Option<(UserId, String)>, Fatal> {
    let Some(user) = find(read, id)? else { return Ok(None) };
    Ok(read.row(at::User { user })?.map(|row| (user, row.name)))
}

/// Returns the user's `displayname` and `avatar_url`. Matrix clients cannot show an avatar that is a web address.
pub(super) fn profile<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Value, Fatal> {
    let Some(row) = read.row(at::User { user })? else {
        return Ok(json!({}));
    };
    let mut profile = json!({ "displayname": row.display_name });
    if let Some(Ok(file)) = row.avatar.0.as_deref().map(str::parse) {
        profile["avatar_url"] = media_uri(file, &room_state::server_name(read)?).into();
    } else if !row.is_deleting.0
        && let Some(uri) = read.row(at::UserMedia { user })?.and_then(|media| media.avatar)
    {
        profile["avatar_url"] = uri.into();
    }
    Ok(profile)
}

/// Returns whether the user's id was made from this name. `None` if the user has no id.
pub(crate) fn is_made_from<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    name: &str,
) -> Result<Option<bool>, Fatal> {
    let forms = [name.to_owned(), escape(name), format!("{}.{user}", escape(name))];
    Ok(read
        .row(at::MatrixUser { user })?
        .map(|row| forms.contains(&row.localpart)))
}
