//! The gate for reading (docs/adr/0039-the-gate-for-reading.md).
//!
//! The rows that `keys!` marks as `content` hold what users have put into rooms. Only this file decodes them. Code that
//! answers a user reads them through [`Reader::within`]. All other code says `unrestricted`.

use std::ops::Range;

use serde_json::json;

use crate::access::event_kinds::REACTION;
use crate::access::room_state::{Relation, StoredContent, TimelineRow, parse};
use crate::access::stays::History;
use crate::engine::codec;
use crate::engine::prelude::*;
use crate::engine::rows::{FeedRow, MessageRowRef};

/// The key of a row with content.
pub(crate) trait ContentKey: for<'k> RowKey<'k> {
    /// Returns whether a user with this history of the row's room may read the row.
    fn is_in(&self, row: &RowOf<Self>, history: &History) -> bool;

    /// Removes the parts of a readable row that the user may not read.
    fn trim(&self, row: RowOf<Self>, _history: &History) -> RowOf<Self> {
        row
    }
}

pub(crate) type RowOf<K> = <K as RowKey<'static>>::Row;

/// Implements [`ContentKey`] for rows that everybody reads who may read their message.
macro_rules! parts_of_messages {
    ($($key:ident),*) => {$(
        impl ContentKey for at::$key {
            fn is_in(&self, _: &RowOf<Self>, history: &History) -> bool {
                history.has_message(self.seq)
            }
        }
    )*};
}

parts_of_messages!(
    Message,
    MessageRevision,
    Original,
    Reactions,
    Reacted,
    LinkPreview,
    Forward,
    Press
);

impl ContentKey for at::Related {
    fn is_in(&self, _: &RowOf<Self>, history: &History) -> bool {
        let changes_message = self.relation != Relation::Other as u32;
        history.has_message(self.seq)
            && (history.has_point(self.point) || changes_message && history.reaches(self.point))
    }

    fn trim(&self, mut row: RowOf<Self>, history: &History) -> RowOf<Self> {
        // Only its key makes a reaction a part of the message.
        if self.relation == Relation::Annotation as u32 && !history.has_point(self.point) {
            let relation = &parse(&row.content)["m.relates_to"];
            let kept = json!({ "rel_type": "m.annotation", "event_id": relation["event_id"], "key": relation["key"] });
            row.content = json!({ "m.relates_to": kept }).to_string();
        }
        row
    }
}

impl ContentKey for at::Feed {
    fn is_in(&self, row: &FeedRow, history: &History) -> bool {
        history.has_revision(self.rev) && row.body.seq().is_none_or(|seq| history.has_message(seq))
    }
}

impl ContentKey for at::Timeline {
    fn is_in(&self, row: &TimelineRow, history: &History) -> bool {
        let (message, is_change) = match row.content {
            StoredContent::Related(seq, Relation::Annotation) => (Some(seq), row.kind == REACTION),
            StoredContent::Related(seq, relation) => (Some(seq), relation == Relation::Edit),
            StoredContent::Inline(_) => (row.redacts.and_then(|target| target.seq()), row.redacts.is_some()),
        };
        (history.has_point(self.point) || is_change && history.reaches(self.point))
            && message.is_none_or(|seq| history.has_message(seq))
    }

    fn trim(&self, mut row: TimelineRow, history: &History) -> TimelineRow {
        // The reason of a redaction is no part of the redacted event.
        if row.redacts.is_some() && !history.has_point(self.point) {
            row.content = StoredContent::Inline("{}".to_owned());
        }
        row
    }
}

impl ContentKey for at::Report {
    fn is_in(&self, row: &RowOf<Self>, history: &History) -> bool {
        history.has_message(row.seq)
    }
}

/// Reads the content of a room. A row outside the history does not exist for it.
pub(crate) struct ContentReader<'a, V: View + ?Sized> {
    pub(crate) read: Reader<'a, V>,
    pub(crate) history: &'a History,
}

static WHOLE: History = History::UNRESTRICTED;

impl<'a, V: View + ?Sized> Reader<'a, V> {
    /// Returns the reader for a user who has this history.
    pub(crate) fn within(&self, history: &'a History) -> ContentReader<'a, V> {
        let read = Reader { ..*self };
        ContentReader { read, history }
    }

    /// Returns the system's own reader. Nothing that it returns may reach a user without a further check.
    pub(crate) fn unrestricted(&self) -> ContentReader<'a, V> {
        self.within(&WHOLE)
    }
}

impl<V: View + ?Sized> ContentReader<'_, V> {
    pub(crate) fn row<K: ContentKey>(&self, key: K) -> Result<Option<RowOf<K>>, Fatal> {
        let mut row = None;
        self.read.view.look(&key.encode(self.read.space), &mut |value| {
            row = self.decode(key, value)?;
            Ok(())
        })?;
        Ok(row)
    }

    /// Reads a row that is known to exist, and to be in the history.
    pub(crate) fn require<K: ContentKey>(&self, key: K) -> Result<RowOf<K>, Fatal> {
        self.row(key)?
            .ok_or_else(|| Fatal::Corrupt(format!("the database row {key:?} is missing")))
    }

    /// Decodes a value that a scan has found under the key.
    pub(crate) fn decode<K: ContentKey>(&self, key: K, value: &[u8]) -> Result<Option<RowOf<K>>, Fatal> {
        let row = decode_unrestricted(value)?;
        Ok(key.is_in(&row, self.history).then(|| key.trim(row, self.history)))
    }

    /// Scans up to `limit` keys in the range, from its end if `reverse`. A hidden row is `None`, so that the calling code
    /// knows how far the scan has come.
    pub(crate) fn scan<K: ContentKey>(&self, keys: Range<K>, reverse: bool, limit: usize) -> Result<Scan<K>, Fatal> {
        let ([from, to], mut rows) = (
            [keys.start, keys.end].map(|key| key.encode(self.read.space)),
            Vec::new(),
        );
        if from < to && limit > 0 {
            self.read.view.visit(&from, &to, reverse, limit, &mut |key, value| {
                let key = K::decode(key)?;
                rows.push((key, self.decode(key, value)?));
                Ok(())
            })?;
        }
        Ok(rows)
    }

    /// Like [`Self::scan`], without the hidden rows.
    pub(crate) fn rows<K: ContentKey>(
        &self,
        keys: Range<K>,
        reverse: bool,
        limit: usize,
    ) -> Result<Vec<(K, RowOf<K>)>, Fatal> {
        let rows = self.scan(keys, reverse, limit)?.into_iter();
        Ok(rows.filter_map(|(key, row)| Some((key, row?))).collect())
    }

    /// Calls `visit` for the first `limit` readable messages from `from` on, without copying them. A missing sequence
    /// number is reported as corruption.
    pub(crate) fn visit_messages(
        &self,
        room: RoomId,
        from: Seq,
        mut limit: usize,
        visit: &mut dyn FnMut(Seq, MessageRowRef<'_>) -> Result<(), Fatal>,
    ) -> Result<(), Fatal> {
        for Range { start: mut seq, end } in self.history.seqs(from..Seq(u64::MAX)) {
            if limit == 0 {
                break;
            }
            let [start, end] = [seq, end].map(|seq| at::Message { room, seq }.encode(self.read.space));
            self.read.view.visit(&start, &end, false, limit, &mut |key, value| {
                if at::Message::decode(key)? != (at::Message { room, seq }) {
                    return Err(Fatal::Corrupt(format!("message {seq} of room {room} is missing")));
                }
                visit(seq, borrow_unrestricted(value)?)?;
                (seq, limit) = (Seq(seq.0 + 1), limit - 1);
                Ok(())
            })?;
        }
        Ok(())
    }
}

type Scan<K> = Vec<(K, Option<RowOf<K>>)>;

impl<V: View> Context<'_, V> {
    /// Reads a message for the system. It is not cached, because no other command in the entry will need it.
    pub(crate) fn message_unrestricted(&self, room: RoomId, seq: Seq) -> Result<Option<MessageRow>, Fatal> {
        let value = self.state.get_once(&at::Message { room, seq }.encode(self.space))?;
        value.as_deref().map(decode_unrestricted).transpose()
    }
}

/// Decodes a row for the system, which scans many rooms.
pub(crate) fn decode_unrestricted<R: Row>(value: &[u8]) -> Result<R, Fatal> {
    Ok(codec::decode_formed(R::KIND, value)?)
}

/// Like [`decode_unrestricted`], for a message that need not be copied.
pub(crate) fn borrow_unrestricted(value: &[u8]) -> Result<MessageRowRef<'_>, Fatal> {
    Ok(codec::borrow_decode_formed(MessageRow::KIND, value)?)
}
