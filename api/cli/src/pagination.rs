//! Fetches lists that span several pages.

use quorate_client::Error;

/// The largest page size that the API allows.
const PAGE_SIZE_MAX: u32 = 500;

/// One page of a list and the cursor of the next.
pub(crate) type Page<T> = (Vec<T>, Option<String>);

/// Follows the cursors to the end of the list, or to `limit` items.
pub(crate) async fn all<T>(
    limit: Option<u32>,
    page: impl AsyncFn(u32, Option<String>) -> Result<Page<T>, Error>,
) -> Result<Vec<T>, Error> {
    let mut items = Vec::new();
    let mut cursor = None;
    loop {
        let wanted = limit.map_or(PAGE_SIZE_MAX, |limit| {
            limit.saturating_sub(items.len() as u32).min(PAGE_SIZE_MAX)
        });
        if wanted == 0 {
            return Ok(items);
        }
        let (part, next) = page(wanted, cursor).await?;
        items.extend(part);
        cursor = next;
        if cursor.is_none() {
            return Ok(items);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns one page of the list 0..1200.
    async fn page(wanted: u32, cursor: Option<String>) -> Result<Page<u32>, Error> {
        let from: u32 = cursor.map_or(0, |cursor| cursor.parse().expect("a cursor of ours"));
        let to = (from + wanted).min(1200);
        Ok(((from..to).collect(), (to < 1200).then(|| to.to_string())))
    }

    #[tokio::test]
    async fn cursors_are_followed_to_the_end_or_the_limit() {
        assert_eq!(all(None, page).await.expect("a list"), (0..1200).collect::<Vec<_>>());
        assert_eq!(
            all(Some(700), page).await.expect("a list"),
            (0..700).collect::<Vec<_>>()
        );
        assert_eq!(all(Some(0), page).await.expect("a list"), Vec::<u32>::new());
    }
}
