//! Runs the requests of an import, and sorts their errors.

use futures::{StreamExt, TryStreamExt};
use quorate_client::Error;

/// The number of concurrent requests: enough to share the Raft log's fsyncs, but few enough not to crowd out other
/// clients.
const REQUESTS_AT_ONCE: usize = 32;

/// Runs `work` for several items at once, and returns the results in the order of the items.
pub(super) async fn concurrently<I, T>(
    items: impl IntoIterator<Item = I>,
    work: impl AsyncFn(I) -> Result<T, Error>,
) -> Result<Vec<T>, Error> {
    let work = futures::stream::iter(items).map(|item| work(item));
    work.buffered(REQUESTS_AT_ONCE).try_collect().await
}

/// Separates a refusal of this one request, which the import reports and survives, from the errors that stop it.
pub(super) fn or_refusal<T>(result: Result<T, Error>) -> Result<Result<T, String>, Error> {
    match result {
        Err(Error::Refused(problem)) if matches!(problem.status, 400 | 403 | 404 | 409 | 413 | 422 | 429) => {
            Ok(Err(Error::Refused(problem).to_string()))
        }
        Err(Error::Invalid(why)) => Ok(Err(why)),
        result => result.map(Ok),
    }
}

/// Converts the answer for something that does not exist to `None`.
pub(super) fn found<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.code() == Some("not_found") => Ok(None),
        result => result.map(Some),
    }
}
