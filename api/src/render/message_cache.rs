//! The message cache. It holds recently encoded messages, so that readers of the same page share the encoding work.
//!
//! The cache does no access control. A page comes from a state that has already authorized the caller and selected the
//! messages. A room's cached messages are valid at one revision of the store:
//!
//! - A state at that revision uses them as they are.
//! - A later state first checks whether any message in the room has been edited or redacted since
//!   ([`StoredPage::edited_since`]). If so, all cached messages of the room are invalid.
//! - An earlier state does not use them.
//!
//! So the cache needs no change notifications, and it works the same on a leader, on a follower and after a snapshot is
//! installed.

use std::ops::Range;
use std::sync::{Mutex, MutexGuard};

use prometheus::{IntCounter, IntGauge};
use quick_cache::Weighter;
use quick_cache::unsync::Cache;
use quorate_service::metrics::Metrics;
use quorate_state_machine::{Epoch, Fatal, Revision, RoomId, StoredPage};

use crate::render::message;

/// The size limit of the cache for all rooms, including overhead: about 30,000 short messages. When the cache is full,
/// messages that have not been read again are evicted.
const CACHE_BYTES_MAX: usize = 16 << 20;
/// The number of shards. Rooms are spread over them, so that readers of different rooms rarely wait for each other.
const SHARDS: usize = 8;
/// The size limit of a shard, which is divided between messages and per-room entries.
const SHARD_BYTES_MAX: usize = CACHE_BYTES_MAX / SHARDS;
const ROOMS_BYTES_MAX: usize = SHARD_BYTES_MAX / 16;
const MESSAGES_BYTES_MAX: usize = SHARD_BYTES_MAX - ROOMS_BYTES_MAX;
/// Pages with more messages than this bypass the cache. Clients that request such pages read through a room's history
/// only once, so caching them would only evict messages that others read repeatedly.
const PAGE_MESSAGES_MAX: usize = 100;
/// The maximum number of bytes copied from the cache into one page of history. The rest is read from the state, because
/// only bytes read from the state count towards detecting a large read and moving it off the runtime's worker threads.
const COPIED_BYTES_MAX: usize = 256 << 10;
/// The estimated map and allocator overhead of each cached message or room.
const OVERHEAD_BYTES: usize = 128;
/// The typical size of a short message.
const MESSAGE_BYTES_EXPECTED: usize = 512;

const _: () = assert!(
    MESSAGES_BYTES_MAX / 2 > PAGE_MESSAGES_MAX * (OVERHEAD_BYTES + 1024),
    "a typical page must fit in a shard"
);

pub(crate) struct MessageCache {
    /// Each lock is held while one page is copied in or out, and never while the state is read.
    shards: [Mutex<Shard>; SHARDS],
    encoded: IntCounter,
    reused: IntCounter,
    bytes: IntGauge,
}

struct Shard {
    rooms: Cache<RoomId, RoomValidity, ByteWeighter>,
    messages: Cache<(RoomId, u64), CachedMessage, ByteWeighter>,
    /// The last generation number assigned to a [`RoomValidity`]. A room starts a new generation whenever its cached
    /// messages become invalid.
    last_generation: u64,
    /// The size of this shard as last reported to the metrics.
    bytes_reported: u64,
}

impl Default for Shard {
    fn default() -> Self {
        Self {
            rooms: Cache::with_weighter(ROOMS_BYTES_MAX / OVERHEAD_BYTES, ROOMS_BYTES_MAX as u64, ByteWeighter),
            messages: Cache::with_weighter(
                MESSAGES_BYTES_MAX / MESSAGE_BYTES_EXPECTED,
                MESSAGES_BYTES_MAX as u64,
                ByteWeighter,
            ),
            last_generation: 0,
            bytes_reported: 0,
        }
    }
}

/// The validity of a room's cached messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct RoomValidity {
    epoch: Epoch,
    /// The revision up to which the room's cached messages are known to be unedited.
    revision: Revision,
    /// The room's current generation number. Messages that were cached under another number are invalid. Numbers are
    /// never reused.
    generation: u64,
}

struct CachedMessage {
    generation: u64,
    json: Box<[u8]>,
}

#[derive(Clone)]
struct ByteWeighter;

impl Weighter<RoomId, RoomValidity> for ByteWeighter {
    fn weight(&self, _room: &RoomId, _standing: &RoomValidity) -> u64 {
        OVERHEAD_BYTES as u64
    }
}

impl Weighter<(RoomId, u64), CachedMessage> for ByteWeighter {
    fn weight(&self, _message: &(RoomId, u64), kept: &CachedMessage) -> u64 {
        (kept.json.len() + OVERHEAD_BYTES) as u64
    }
}

impl MessageCache {
    pub(crate) fn new(metrics: &Metrics) -> Self {
        Self {
            shards: Default::default(),
            encoded: metrics.messages_encoded.clone(),
            reused: metrics.messages_reused.clone(),
            bytes: metrics.message_cache_bytes.clone(),
        }
    }

    /// Writes the page's messages, with commas between them.
    pub(crate) fn write(&self, page: &StoredPage<'_>, out: &mut Vec<u8>) -> Result<(), Fatal> {
        let number = match page.len() <= PAGE_MESSAGES_MAX {
            true => self.generation_for(page)?,
            false => None,
        };
        let Range { start, end } = page.seqs();
        let next = number.map_or(start, |number| self.copy(page, number, out));
        self.reused.inc_by(next - start);
        if next < end {
            self.encoded.inc_by(end - next);
            let spans = message::write_from(page, next, out)?;
            if let Some(number) = number {
                self.insert(page.room(), number, next, out, &spans);
            }
        }
        Ok(())
    }

    /// Returns the room's generation number, with which this page of history may read and fill the cache. Returns
    /// `None` if the page must bypass the cache.
    fn generation_for(&self, page: &StoredPage<'_>) -> Result<Option<u64>, Fatal> {
        let (room, (epoch, revision)) = (page.room(), page.state());
        let known = self.shard(room).validity(room, epoch);
        let is_edited = match known {
            Some(known) if known.revision == revision => return Ok(Some(known.generation)),
            // The page's state is older than the cache, because the reader was delayed or the state has been replaced.
            // Its messages may differ from the cached ones.
            Some(known) if known.revision > revision => return Ok(None),
            Some(known) => page.edited_since(known.revision)?,
            None => true,
        };
        let mut shard = self.shard(room);
        let now = shard.validity(room, epoch);
        let number = match (known, now) {
            // This reader found no edit. Other readers found none in the meantime either, or the generation would have
            // changed. So the cached messages stay valid.
            (Some(known), Some(now)) if !is_edited && known.generation == now.generation => now.generation,
            _ if is_edited && known == now => {
                shard.last_generation += 1;
                shard.last_generation
            }
            // Another reader has changed the room's cache entry in the meantime, possibly from a later state. So bypass
            // the cache.
            _ => return Ok(None),
        };
        let revision = now.map_or(revision, |now| now.revision.max(revision));
        let validity = RoomValidity {
            epoch,
            revision,
            generation: number,
        };
        shard.rooms.insert(room, validity);
        Ok(Some(number))
    }

    /// Copies the page's leading messages from the cache. Returns the seq of the first message that was not copied.
    fn copy(&self, page: &StoredPage<'_>, number: u64, out: &mut Vec<u8>) -> u64 {
        let shard = self.shard(page.room());
        let Range { start, end } = page.seqs();
        for seq in start..end {
            let kept = shard.messages.get(&(page.room(), seq));
            let fits = |kept: &CachedMessage| out.len() + kept.json.len() <= COPIED_BYTES_MAX;
            let Some(kept) = kept.filter(|kept| kept.generation == number && fits(kept)) else {
                return seq;
            };
            match seq == start {
                true => message::reserve(out, kept.json.len(), page.len()),
                false => out.push(b','),
            }
            out.extend_from_slice(&kept.json);
        }
        end
    }

    /// Caches the messages from `seq` on. `spans` are their byte ranges in `out`.
    fn insert(&self, room: RoomId, number: u64, seq: u64, out: &[u8], spans: &[Range<usize>]) {
        let mut shard = self.shard(room);
        for (seq, span) in (seq..).zip(spans) {
            let json: Box<[u8]> = out[span.clone()].into();
            shard.messages.insert(
                (room, seq),
                CachedMessage {
                    generation: number,
                    json,
                },
            );
        }
        let (bytes, shown) = (shard.messages.weight() + shard.rooms.weight(), shard.bytes_reported);
        shard.bytes_reported = bytes;
        let signed = |bytes: u64| i64::try_from(bytes).expect("the cache size fits in an i64");
        self.bytes.add(signed(bytes) - signed(shown));
    }

    fn shard(&self, room: RoomId) -> MutexGuard<'_, Shard> {
        let shard = &self.shards[room.0 as usize % SHARDS];
        shard.lock().expect("nothing panics while it holds the lock")
    }
}

impl Shard {
    fn validity(&self, room: RoomId, epoch: Epoch) -> Option<RoomValidity> {
        self.rooms
            .get(&room)
            .copied()
            .filter(|validity| validity.epoch == epoch)
    }
}

#[cfg(test)]
mod tests;
