//! Receives a file within its uploader's quota, and then records it in the state.
//!
//! These are two steps, because the time-out of the write starts at the last byte of the file.

use quorate_state_machine::chat::contents::Content;
use quorate_state_machine::chat::files::{File, LinkKey};
use quorate_state_machine::{AddFile, CheckUpload, FileId, GetFile, UserId};

use super::download::store;
use super::incoming::Incoming;
use super::store::Pieces;
use super::transfer_slots::TransferSlot;
use super::{office, sniff, thumbnails};
use crate::context::Context;
use crate::dispatch::{Committed, Consistency, WriteTerms};
use crate::error::Error;
use crate::replica::ReplicaError;
use crate::service::Service;

pub use super::incoming::check_size;

/// A file that has arrived completely but is not recorded yet.
pub struct Upload {
    pub content: Content,
    /// The id that the file will get.
    #[doc(hidden)]
    pub id: FileId,
    user: UserId,
    media_type: &'static str,
    pixels: Option<thumbnails::Size>,
    quota_bytes: u64,
    _slot: TransferSlot,
}

/// Checks the caller's quota for `declared_bytes`, and streams `body` to the store.
pub async fn receive(
    service: &Service,
    context: &Context<'_>,
    declared_bytes: u64,
    idempotency_key: Option<String>,
    body: Pieces<'_>,
) -> Result<Upload, Error> {
    let settings = service.settings();
    let (files, limits) = (&service.files, &settings.limits);
    let quota_bytes = Some(limits.file_quota_bytes)
        .filter(|quota| *quota > 0)
        .unwrap_or(u64::MAX);
    let asked = CheckUpload {
        bytes: declared_bytes,
        quota_bytes,
        idempotency_key,
        now_ms: service.replica.status().elapsed_ms,
    };
    let allowance = service.read(context, Consistency::LINEARIZABLE, asked).await?.answer;
    let slot = files.uploads.take(allowance.user)?;

    let mut incoming = Incoming::new(body, limits, allowance.bytes, allowance.keeps_location);
    // A repeated upload is stored too. The first one may have failed before its copies were confirmed.
    files.unrecorded.check(allowance.user, quota_bytes)?;
    let arrived = |bytes| files.unrecorded.arrived(allowance.user, bytes);
    let content = incoming.store(&*store(service)?, &arrived).await?;
    let head = incoming.head;
    let sniffed = tokio::task::spawn_blocking(move || {
        let media_type = sniff::media_type(&head);
        (media_type, thumbnails::size_of(&head, media_type))
    });
    let (media_type, pixels) = sniffed.await.unwrap_or((sniff::UNKNOWN, None));
    Ok(Upload {
        id: FileId(rand::random()),
        content,
        user: allowance.user,
        media_type,
        pixels,
        quota_bytes,
        _slot: slot,
    })
}

/// Records the upload as a file with this name.
pub async fn record(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    upload: Upload,
    name: Option<String>,
) -> Result<Committed<File>, Error> {
    let by_name = name
        .as_deref()
        .and_then(|name| office::type_by_name(upload.media_type, name));
    let command = AddFile {
        file: File {
            id: upload.id,
            content: upload.content,
            media_type: by_name.unwrap_or(upload.media_type).to_owned(),
            name,
            pixels: upload.pixels,
        },
        link_key: LinkKey(rand::random()),
        quota_bytes: upload.quota_bytes,
        is_stored: true,
    };
    let committed = service
        .write(context, terms, command.into())
        .await?
        .into_typed::<AddFile>()?;
    // A repeated upload of a deleted file has stored bytes that no quota counts.
    let file = GetFile {
        file: committed.result.id,
        on_behalf_of: None,
    };
    if !committed.replayed || service.read(context, Consistency::LINEARIZABLE, file).await.is_ok() {
        service.files.unrecorded.recorded(upload.user, upload.content.bytes);
    }
    if let Err(error) = store(service)?.confirm(upload.content).await {
        let unknown = ReplicaError::CommitUnknown(error.to_string());
        return Err(Error::from_replica(unknown, false, ""));
    }
    Ok(committed)
}
