//! Uploads and downloads, between HTTP and the file store. The routes are in `routes::chat::files`.

pub(crate) mod incoming;
pub(crate) mod link;
pub(crate) mod sniff;
pub mod store;
pub(crate) mod thumbnails;
pub(crate) mod transfer_slots;
mod unrecorded;

use quorate_client::wire;
use quorate_state_machine::files::{File, unpack};

use self::thumbnails::Thumbnails;
use self::transfer_slots::TransferSlots;
use self::unrecorded::Unrecorded;
use crate::config::Limits;

/// The state that all file requests share.
pub(crate) struct Files {
    pub(crate) uploads: TransferSlots,
    pub(crate) downloads: TransferSlots,
    pub(crate) pictures: Thumbnails,
    pub(crate) unrecorded: Unrecorded,
}

impl Files {
    pub(crate) fn new(limits: &Limits) -> Self {
        Self {
            uploads: TransferSlots::of(limits.uploads_max, "uploads"),
            downloads: TransferSlots::of(limits.downloads_max, "downloads"),
            pictures: Thumbnails::new(),
            unrecorded: Unrecorded::new(),
        }
    }
}

pub(crate) fn view(file: File) -> wire::File {
    let (width, height) = file.pixels.unzip();
    wire::File {
        id: file.id.to_string(),
        bytes: file.content.bytes,
        type_: file.media_type,
        digest: file.content.digest.to_string(),
        name: file.name,
        width,
        height,
    }
}

/// Returns a message's files. As with attributes, undecodable data is skipped so that it does not fail the whole page.
pub(crate) fn of_message(packed: &[u8]) -> Vec<wire::File> {
    unpack(packed).unwrap_or_default().into_iter().map(view).collect()
}
