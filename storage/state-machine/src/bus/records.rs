//! Records: JSON values stored under a collection and a key, for the services that work with the chat.
//!
//! - Every put takes a revision, even if the value is unchanged. So of two puts with the same `If-Match` only one
//!   succeeds.
//! - An expired record counts as absent even before a sweep removes it. Readers of the journal learn of the expiry at
//!   the sweep.

use crate::accounts::user_data;
use crate::bus::ttl::Ttl;
use crate::engine::apply::timers;
use crate::engine::prelude::*;
use crate::engine::version::BUS;
use crate::feeds::changes::{self, NamedObject};
use crate::lists::keys::{Expiring, joined, split_joined};
use crate::{fields, names};

pub const KEY_BYTES_MAX: usize = 256;
/// The maximum size of a record's value, the same as for a message's text.
pub const VALUE_BYTES_MAX: usize = user_data::VALUE_BYTES_MAX;
/// The size limit of a page. The record whose value exceeds the limit is the page's last. The limit is low because
/// parsed JSON takes many times the memory of its text.
const PAGE_BYTES_MAX: usize = 4 << 20;
/// A page reads this many records at a time, so that it reads few beyond its byte limit.
const READ_BATCH: u32 = 32;
pub const TTL_MS_MIN: u64 = 100;
/// The maximum ttl of a record: one year.
pub const TTL_MS_MAX: u64 = 366 * 24 * 60 * 60 * 1000;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Record {
    pub collection: String,
    pub key: String,
    /// The value as JSON text in canonical form: keys sorted, no white space.
    pub value: String,
    pub rev: Revision,
    pub ttl: Option<Ttl>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RecordRow {
    rev: Revision,
    ttl: Option<Ttl>,
    value: String,
}

/// Maps an entry of the expiry queue to its record. A restore rebuilds the queue from these rows.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RecordTimerRow {
    name: String,
    pub(crate) expires_ms: u64,
}

impl RecordRow {
    /// Converts the row to a record. `None` if it has expired.
    fn into_record(self, collection: &str, key: &str, now_ms: u64) -> Option<Record> {
        let is_alive = self.ttl.is_none_or(|ttl| !ttl.is_expired(now_ms));
        is_alive.then(|| Record {
            collection: collection.to_owned(),
            key: key.to_owned(),
            value: self.value,
            rev: self.rev,
            ttl: self.ttl,
        })
    }
}

/// Checks that the collection is a valid name and that the key is 1 to 256 bytes of any text.
pub fn check_path(collection: &str, key: &str) -> Result<(), Rejection> {
    names::check("collection", collection)?;
    if key.is_empty() || key.len() > KEY_BYTES_MAX {
        let detail = format!("key must have 1 to {KEY_BYTES_MAX} bytes, but has {}", key.len());
        return Err(Rejection::new(Code::BadRequest, detail));
    }
    Ok(())
}

/// Creates or replaces a record, including its ttl.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutRecord {
    pub collection: String,
    pub key: String,
    /// Any JSON as text.
    pub value: String,
    /// `None` if the record never expires.
    pub ttl_ms: Option<u64>,
}

impl Rules for PutRecord {
    const PROPERTIES: Properties = Properties::new(BUS, Guests::Refused).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_path(&self.collection, &self.key)?;
        if let Some(ttl_ms) = self.ttl_ms {
            fields::range("ttl_ms", ttl_ms, TTL_MS_MIN, TTL_MS_MAX)?;
        }
        // `user_data::canonical` refuses null, but a record may hold null like any other value.
        self.value = match self.value.trim_ascii() {
            "null" => "null".to_owned(),
            value => user_data::canonical(value)?,
        };
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Record>, Stop> {
        context.caller.check_bus()?;
        let Self {
            collection,
            key,
            value,
            ttl_ms,
        } = self;
        let (name, now_ms, rev) = (joined(&collection, &key), context.now_ms(), context.rev);
        let before = context.read().row(at::Record { name: &name })?;
        if let Some(before) = &before {
            unset_timer(context, before.rev, before.ttl);
        }
        let before = before.and_then(|row| row.into_record(&collection, &key, now_ms));
        context.check_conditions(before.map(|record| record.rev))?;
        let ttl = ttl_ms.map(|ttl_ms| Ttl::from_now(now_ms, ttl_ms));
        let row = RecordRow { rev, ttl, value };
        context.put(at::Record { name: &name }, &row);
        if let Some(Ttl { expires_ms, .. }) = ttl {
            context.put(at::RecordTimer { rev }, &RecordTimerRow { name, expires_ms });
            timers::set(context, expires_ms, Expiring::Record(rev))?;
        }
        record_change(context, &collection, &key)?;
        Ok(Applied::new(Record {
            collection,
            key,
            value: row.value,
            rev,
            ttl,
        }))
    }
}

impl Idempotent for PutRecord {
    fn to_record(record: &Record, _now_ms: u64) -> StoredResult {
        StoredResult::RecordPut {
            rev: record.rev,
            ttl: record.ttl,
        }
    }

    fn replay<V: View>(&self, kept: StoredResult, _now: &mut ReplayContext<'_, V>) -> Result<Record, Stop> {
        let StoredResult::RecordPut { rev, ttl } = kept else {
            return Err(Refusal::KeyUsed.into());
        };
        Ok(Record {
            collection: self.collection.clone(),
            key: self.key.clone(),
            value: self.value.clone(),
            rev,
            ttl,
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DeleteRecord {
    pub collection: String,
    pub key: String,
}

impl Rules for DeleteRecord {
    const PROPERTIES: Properties = Properties::new(BUS, Guests::Refused).frees_space().in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_path(&self.collection, &self.key)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        context.caller.check_bus()?;
        let record = require(&context.read(), &self.collection, &self.key, context.now_ms())?;
        context.check_conditions(Some(record.rev))?;
        unset_timer(context, record.rev, record.ttl);
        remove(context, &self.collection, &self.key)?;
        Ok(Applied::new(Deleted))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetRecord {
    pub collection: String,
    pub key: String,
}

impl TypedQuery for GetRecord {
    type Answer = Record;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        check_path(&self.collection, &self.key)
    }

    fn answer(&mut self, QueryContext { read, system, who }: &QueryContext<'_>) -> Result<Record, Stop> {
        // Check access before the lookup, so that a 404 does not reveal which keys exist.
        who.check_bus()?;
        require(read, &self.collection, &self.key, system.elapsed_ms)
    }
}

/// Lists the records of a collection, ordered by key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListRecords {
    pub collection: String,
    /// The prefix that keys must have. Empty for all keys.
    pub prefix: String,
    /// The key after which the page begins.
    pub after: Option<String>,
    pub limit: u32,
}

impl TypedQuery for ListRecords {
    type Answer = ListPage<Record>;

    fn may_take_long(&self) -> bool {
        is_long(self.limit)
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("collection", &self.collection)?;
        if self.prefix.len() > KEY_BYTES_MAX {
            let detail = format!("prefix may have at most {KEY_BYTES_MAX} bytes");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, system, who }: &QueryContext<'_>) -> Result<ListPage<Record>, Stop> {
        who.check_bus()?;
        let group = KeyGroup::with_text_prefix::<at::Record>(&joined(&self.collection, &self.prefix));
        let record = |row_key: &[u8], value: &[u8]| {
            let (collection, key) = split_joined(at::Record::decode(row_key)?.name)?;
            Ok(RecordRow::from_bytes(value)?.into_record(collection, key, system.elapsed_ms))
        };
        let (mut items, mut next, mut bytes) = (Vec::new(), self.after.clone(), 0);
        loop {
            let after = next.map(|key| {
                let name = &joined(&self.collection, &key);
                at::Record { name }.encode(read.space)
            });
            let limit = READ_BATCH.min(self.limit - items.len() as u32);
            let part = list(read, group.clone(), after, limit, record, |last| last.key.clone())?;
            for record in part.items {
                if bytes >= PAGE_BYTES_MAX {
                    let next = items.last().map(|last: &Record| last.key.clone());
                    return Ok(ListPage { items, next });
                }
                bytes += record.value.len();
                items.push(record);
            }
            next = part.next;
            if next.is_none() || items.len() == self.limit as usize {
                return Ok(ListPage { items, next });
            }
        }
    }
}

/// Returns the record, unless it has expired at `now_ms`.
pub(crate) fn find<V: View + ?Sized>(
    read: &Reader<'_, V>,
    collection: &str,
    key: &str,
    now_ms: u64,
) -> Result<Option<Record>, Fatal> {
    let name = &joined(collection, key);
    let row = read.row(at::Record { name })?;
    Ok(row.and_then(|row| row.into_record(collection, key, now_ms)))
}

/// Removes the expired record that was written at revision `rev`.
pub(crate) fn expire<V: View>(context: &mut Context<'_, V>, rev: Revision) -> Result<(), Stop> {
    let RecordTimerRow { name, expires_ms } = context.read().require(at::RecordTimer { rev })?;
    let (collection, key) = split_joined(&name)?;
    timers::unset(context, expires_ms, Expiring::Record(rev));
    context.delete(at::RecordTimer { rev });
    Ok(remove(context, collection, key)?)
}

fn require<V: View + ?Sized>(read: &Reader<'_, V>, collection: &str, key: &str, now_ms: u64) -> Result<Record, Stop> {
    let missing = || Refusal::NoRecord {
        collection: collection.to_owned(),
        key: key.to_owned(),
    };
    Ok(find(read, collection, key, now_ms)?.ok_or_else(missing)?)
}

fn unset_timer<V: View>(context: &mut Context<'_, V>, rev: Revision, ttl: Option<Ttl>) {
    if let Some(ttl) = ttl {
        timers::unset(context, ttl.expires_ms, Expiring::Record(rev));
        context.delete(at::RecordTimer { rev });
    }
}

fn remove<V: View>(context: &mut Context<'_, V>, collection: &str, key: &str) -> Result<(), Fatal> {
    let name = &joined(collection, key);
    context.delete(at::Record { name });
    record_change(context, collection, key)
}

fn record_change<V: View>(context: &mut Context<'_, V>, collection: &str, key: &str) -> Result<(), Fatal> {
    let (collection, key) = (collection.to_owned(), key.to_owned());
    changes::record_name(context, NamedObject::Record { collection, key })
}
