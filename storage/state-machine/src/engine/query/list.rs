//! Paged lists. Each page returns a cursor after which the next one begins, so an item that stays in the list is not
//! repeated when the list changes between pages.

use std::ops::Range;

use crate::engine::read::Reader;
use crate::engine::rejection::{Code, Fatal, Rejection};
use crate::engine::view::{Pair, View, successor};
use crate::limits::LIMIT_MAX;
use crate::lists::keys::KeyGroup;

/// A page with more rows than this counts as a long query.
const QUICK_ROWS_MAX: u32 = 100;

pub(crate) fn is_long(limit: u32) -> bool {
    limit > QUICK_ROWS_MAX
}

/// A page of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListPage<T, C = String> {
    pub items: Vec<T>,
    /// The cursor of the page's last item, if more items follow. The next page begins after it.
    pub next: Option<C>,
}

pub(crate) fn check_limit(limit: u32) -> Result<(), Rejection> {
    if (1..=LIMIT_MAX).contains(&limit) {
        Ok(())
    } else {
        Err(Rejection::new(
            Code::BadRequest,
            format!("limit must be between 1 and {LIMIT_MAX}"),
        ))
    }
}

/// Returns the first `limit` items of a group that follow the encoded key `after`. `item` decodes a row, or returns
/// `None` to skip it. `cursor` makes the cursor from the last item.
pub(crate) fn list<V: View + ?Sized, T, C>(
    read: &Reader<'_, V>,
    group: KeyGroup,
    after: Option<Vec<u8>>,
    limit: u32,
    item: impl Fn(&[u8], &[u8]) -> Result<Option<T>, Fatal>,
    cursor: impl FnOnce(&T) -> C,
) -> Result<ListPage<T, C>, Fatal> {
    let limit = limit as usize;
    let Range { mut start, end } = group.range(read.space);
    if let Some(key) = after {
        // Clamp the start, so that a cursor from another group cannot read outside this one.
        start = start.max(successor(&key));
    }
    let mut items: Vec<T> = Vec::new();
    let mut wanted = limit + 1;
    loop {
        let pairs: Vec<Pair> = read.view.scan(&start, &end, false, wanted)?;
        for (key, value) in &pairs {
            items.extend(item(key, value)?);
            if items.len() > limit {
                items.truncate(limit);
                let next = items.last().map(cursor);
                return Ok(ListPage { items, next });
            }
        }
        match pairs.last() {
            // The scan returned as many rows as requested, but some were skipped. Scan further to fill the page.
            Some((last, _)) if pairs.len() == wanted => start = successor(last),
            _ => return Ok(ListPage { items, next: None }),
        }
        // Read more rows each time, so that a long run of skipped rows takes few scans.
        wanted = (2 * wanted).min(LIMIT_MAX as usize + 1);
    }
}
