//! Asynchronous uploads: a client gets a file's address first, and sends the bytes later. Downloads wait for them.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use http::StatusCode;
use quorate_state_machine::FileId;
use quorate_state_machine::matrix::{FinishUpload, RESERVATION_TTL_MS, ReserveUpload, ids};
use serde_json::json;

use super::file_in_path;
use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;

pub(crate) const NOT_YET_UPLOADED: &str = "M_NOT_YET_UPLOADED";
/// How long a download waits if the client names no time, and at most.
const WAIT_MS_DEFAULT: u64 = 20_000;
const WAIT_MS_MAX: u64 = 60_000;
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(crate) async fn create(call: &Call<'_>) -> Reply {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let file = FileId(rand::random());
    call.write(ReserveUpload { file }).await?;
    reply(json!({
        "content_uri": ids::media_uri(file, call.server_name),
        "unused_expires_at": now.as_millis() as u64 + RESERVATION_TTL_MS,
    }))
}

pub(crate) async fn put(call: &Call<'_>) -> Reply {
    let file = file_in_path(call)?;
    check_own(call, file).await?;
    let mut received = super::receive(call).await?;
    received.id = file;
    check_own(call, file).await?;
    let recorded = super::record(call, received).await;
    // A failed write may have been applied, and the file must not stay reserved then.
    let finished = call.write(FinishUpload { file }).await;
    recorded.and(finished)?;
    reply_empty()
}

/// Refuses unless the caller has reserved the file, and has not uploaded it yet.
async fn check_own(call: &Call<'_>, file: FileId) -> Result<(), Error> {
    let now_ms = call.service.replica.status().elapsed_ms;
    let read = call.read(true, |state| {
        let is_own = state.reserver(file, now_ms)?.map(|user| user == state.me());
        Ok((is_own, state.may_read_file(file)?))
    });
    match read.await? {
        (Some(true), false) => Ok(()),
        (Some(false), _) => Err(Error::forbidden("another user has reserved this address")),
        (None, false) => Err(Error::not_found("the address is not reserved, or has expired")),
        (is_own, true) => {
            // The node of an earlier attempt may have died between its two writes.
            if is_own.is_some() {
                call.write(FinishUpload { file }).await?;
            }
            Err(Error::new(
                StatusCode::CONFLICT,
                "M_CANNOT_OVERWRITE_MEDIA",
                "the file is already uploaded",
            ))
        }
    }
}

pub(super) async fn check_not_pending(call: &Call<'_>, file: FileId) -> Result<(), Error> {
    let now_ms = call.service.replica.status().elapsed_ms;
    match call
        .read_local(false, |state| Ok(state.reserver(file, now_ms)?))
        .await?
    {
        Some(_) => Err(Error::new(
            StatusCode::GATEWAY_TIMEOUT,
            NOT_YET_UPLOADED,
            "the file has not arrived yet",
        )),
        None => Ok(()),
    }
}

/// Waits until the file in the path is no longer reserved.
pub(crate) async fn wait(call: &Call<'_>) -> Result<(), Error> {
    let wait_ms = call.parsed("timeout_ms")?.unwrap_or(WAIT_MS_DEFAULT).min(WAIT_MS_MAX);
    let (file, ends_at) = (file_in_path(call)?, Instant::now() + Duration::from_millis(wait_ms));
    loop {
        let may_wait = Instant::now() < ends_at && !call.service.closing.is_cancelled();
        match check_not_pending(call, file).await {
            Err(error) if error.code == NOT_YET_UPLOADED && may_wait => tokio::time::sleep(POLL_INTERVAL).await,
            checked => return checked,
        }
    }
}
