//! Lists in pages. A page ends with what the next one begins after, so a list that changes between pages repeats nothing
//! that stayed.

use std::ops::Range;

use crate::keys::Group;
use crate::limits::LIMIT_MAX;
use crate::read::Reader;
use crate::rejection::{Code, Fatal, Rejection};
use crate::view::{Pair, View, successor};

/// Pages of more rows may take long.
const ROWS_QUICK: u32 = 100;

pub(crate) fn is_long(limit: u32) -> bool {
    limit > ROWS_QUICK
}

/// A page of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listed<T, C = String> {
    pub items: Vec<T>,
    /// The last of the page, if others follow: the next page begins after it.
    pub next: Option<C>,
}

pub(crate) fn check_limit(limit: u32) -> Result<(), Rejection> {
    if (1..=LIMIT_MAX).contains(&limit) {
        Ok(())
    } else {
        Err(Rejection::new(Code::BadRequest, format!("limit is 1 to {LIMIT_MAX}")))
    }
}

/// The first `limit` items of a group, of those after an encoded key. `item` answers none for what is to be skipped; `cursor` says
/// how the next page names an item.
pub(crate) fn list<V: View + ?Sized, T, C>(
    read: &Reader<'_, V>,
    group: Group,
    after: Option<Vec<u8>>,
    limit: u32,
    item: impl Fn(&[u8], &[u8]) -> Result<Option<T>, Fatal>,
    cursor: impl FnOnce(&T) -> C,
) -> Result<Listed<T, C>, Fatal> {
    let limit = limit as usize;
    let Range { mut start, end } = group.range(read.space);
    if let Some(key) = after {
        // A cursor of another group must not lead out of this one.
        start = start.max(successor(&key));
    }
    let mut items: Vec<T> = Vec::new();
    loop {
        let wanted = limit + 1 - items.len();
        let pairs: Vec<Pair> = read.view.scan(&start, &end, false, wanted)?;
        for (key, value) in &pairs {
            items.extend(item(key, value)?);
        }
        if items.len() > limit {
            items.truncate(limit);
            let next = items.last().map(cursor);
            return Ok(Listed { items, next });
        }
        match pairs.last() {
            // Some were skipped: there may be more behind.
            Some((last, _)) if pairs.len() == wanted => start = successor(last),
            _ => return Ok(Listed { items, next: None }),
        }
    }
}
