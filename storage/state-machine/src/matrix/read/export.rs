//! The parts of a user's export that Matrix clients have stored.

use serde_json::{Value, json};

use crate::access::content::decode_unrestricted;
use crate::access::event_ids::{EventId, Point, room_id};
use crate::access::pinned;
use crate::access::room_state::{self, StoredContent, TimelineRow, parse};
use crate::access::stays::History;
use crate::chat::rooms::retained;
use crate::engine::owner_index::{OwnedRows, Owner};
use crate::engine::prelude::*;
use crate::lists::keys::Key;
use crate::matrix::devices::DeviceRow;
use crate::matrix::devices::key_backup::{BackupKeyRow, KeyBackupsRow};
use crate::matrix::pushers::PushersRow;
use crate::matrix::rows::{AccountDataRow, OriginalRow};
use crate::matrix::send::delayed::DelayedRow;
use crate::matrix::timeline::related_key;
use crate::matrix::uploads::UserMediaRow;
use crate::matrix::users::profile_fields::ProfileFieldsRow;
use crate::matrix::{PutAccountData, SigningKeys};
use crate::moderation::export::{self, MadeItem, MadePage};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MatrixData {
    /// Messages as the client sent them.
    Messages,
    /// All other events.
    Events,
    AccountData,
    Devices,
    Pushers,
    SigningKeys,
    KeyBackups,
    BackupKeys,
    /// An avatar that is no file here.
    Avatar,
    DelayedEvents,
    ProfileFields,
}

/// Like [`export::ListMade`]. Each item is JSON.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListMatrixData {
    pub kind: MatrixData,
    pub from: Vec<u8>,
}

impl TypedQuery for ListMatrixData {
    type Answer = MadePage;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<MadePage, Stop> {
        let (owners, from) = ([Owner::user(who.id)], &self.from);
        let private = |group| OwnedRows::of_group(read, &group, from);
        let rows = match self.kind {
            MatrixData::Messages => OwnedRows::of_parents(read, &owners, (at::Message::TAG, at::Original::TAG), from)?,
            MatrixData::Events => OwnedRows::new(read, &owners, at::Timeline::TAG, from)?,
            MatrixData::AccountData => private(KeyGroup::of::<at::AccountData>(who.id)),
            MatrixData::Devices => private(KeyGroup::of::<at::MatrixDevice>(who.id)),
            MatrixData::Pushers => private(KeyGroup::of::<at::Pushers>(who.id)),
            MatrixData::SigningKeys => private(KeyGroup::of::<at::SigningKeys>(who.id)),
            MatrixData::KeyBackups => private(KeyGroup::of::<at::KeyBackups>(who.id)),
            MatrixData::BackupKeys => private(KeyGroup::of::<at::BackupKey>(who.id)),
            MatrixData::DelayedEvents => private(KeyGroup::of::<at::Delayed>(who.id)),
            MatrixData::Avatar => private(KeyGroup::of::<at::UserMedia>(who.id)),
            MatrixData::ProfileFields => private(KeyGroup::of::<at::ProfileFields>(who.id)),
        };
        let line = |item: Value| MadeItem::Json(item.to_string());
        Ok(export::page(rows, |key, value| {
            Ok(item(read, who, key, value)?.map(line))
        })?)
    }
}

fn item<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    key: Key<'_>,
    value: &[u8],
) -> Result<Option<Value>, Fatal> {
    let (user, server_name) = (who.id, room_state::server_name(read)?);
    let event = |room, point, at_ms: u64, kind: &str, content: &str| {
        json!({
            "room_id": room_id(room, &server_name), "event_id": EventId::new(room, point).to_string(),
            "origin_server_ts": at_ms, "type": kind, "content": parse(content),
        })
    };
    let object = |text: Option<String>| text.as_deref().map(parse);
    Ok(Some(match key {
        Key::Original(at::Original { room, seq }) if retained::find(read, room)?.is_some() => {
            let message = read.unrestricted().require(at::Message { room, seq })?;
            let point = Point::of_message(message.head.created_rev, seq, 0);
            match decode_unrestricted(value)? {
                OriginalRow::Event(sent) if message.sender == user => {
                    event(room, point, message.sent_at_ms, &sent.kind, &sent.content)
                }
                _ => return Ok(None),
            }
        }
        Key::Timeline(at::Timeline { room, point }) if retained::find(read, room)?.is_some() => {
            let row: TimelineRow = decode_unrestricted(value)?;
            let row = pinned::without_hidden(row, room, &History::of_caller(read, who, room)?);
            let related = match row.content {
                _ if row.sender != user => return Ok(None),
                StoredContent::Related(seq, relation) => {
                    read.unrestricted().row(related_key(room, seq, relation, point))?
                }
                StoredContent::Inline(_) => None,
            };
            let content = related
                .as_ref()
                .map_or(row.inline_content(), |related| &related.content);
            let mut shown = event(room, point, row.at_ms, &row.kind, content);
            let subject = row.subject().map(|user| room_state::id_of(read, user)).transpose()?;
            if let Some(key) = subject.or(row.state_key) {
                shown["state_key"] = key.into();
            }
            shown
        }
        Key::AccountData(key) => {
            let room = (key.room != PutAccountData::GLOBAL).then(|| room_id(key.room, &server_name));
            json!({ "room_id": room, "type": key.kind, "content": parse(&AccountDataRow::from_bytes(value)?.content) })
        }
        Key::Delayed(key) => {
            let it = DelayedRow::from_bytes(value)?.view(key);
            json!({
                "room_id": room_id(it.room, &server_name), "type": it.event.kind, "state_key": it.state_key,
                "content": parse(&it.event.content), "delay_ms": it.delay_ms, "delayed_since_ts": it.since_ms,
            })
        }
        Key::MatrixDevice(key) => {
            let row = DeviceRow::from_bytes(value)?;
            json!({
                "device_id": key.device, "display_name": row.display_name,
                "last_seen_ts": row.seen_at_ms, "keys": object(row.keys),
            })
        }
        Key::UserMedia(_) => match UserMediaRow::from_bytes(value)?.avatar {
            Some(uri) => json!({ "avatar_url": uri }),
            None => return Ok(None),
        },
        Key::ProfileFields(_) => parse(&ProfileFieldsRow::from_bytes(value)?.0),
        Key::Pushers(_) => {
            let pushers: Value = PushersRow::from_bytes(value)?
                .0
                .iter()
                .map(|it| parse(&it.json))
                .collect();
            json!({ "pushers": pushers })
        }
        Key::SigningKeys(_) => {
            let keys = SigningKeys::from_bytes(value)?;
            json!({
                "master_key": object(keys.master),
                "self_signing_key": object(keys.self_signing), "user_signing_key": object(keys.user_signing),
            })
        }
        Key::KeyBackups(_) => {
            let versions = KeyBackupsRow::from_bytes(value)?.versions.into_iter();
            versions
                .map(|it| (it.version.to_string(), parse(&it.description)))
                .collect()
        }
        Key::BackupKey(key) => {
            let (room, session) = key.name.split_once('\0').unwrap_or_default();
            let data = parse(&BackupKeyRow::from_bytes(value)?.0);
            json!({ "version": key.version.to_string(), "room_id": room, "session_id": session, "key": data })
        }
        _ => return Ok(None),
    }))
}
