//! Uploads and downloads, between a protocol and the file store. Start at `upload` and `download`.

pub mod download;
pub mod exports;
mod incoming;
pub mod link;
mod location;
mod office;
pub mod served;
pub mod sniff;
pub mod store;
pub mod thumbnails;
pub(crate) mod transfer_slots;
mod unrecorded;
pub mod upload;

use self::exports::Exports;
use self::thumbnails::Thumbnails;
use self::transfer_slots::TransferSlots;
use self::unrecorded::Unrecorded;
use crate::config::Limits;

/// The state that all file requests share.
pub(crate) struct Files {
    pub(crate) uploads: TransferSlots,
    pub(crate) downloads: TransferSlots,
    pub(crate) exports: Exports,
    pub(crate) pictures: Thumbnails,
    pub(crate) unrecorded: Unrecorded,
}

impl Files {
    pub(crate) fn new(limits: &Limits) -> Self {
        Self {
            uploads: TransferSlots::of(limits.uploads_max, "uploads"),
            downloads: TransferSlots::of(limits.downloads_max, "downloads"),
            exports: Exports::new(),
            pictures: Thumbnails::new(),
            unrecorded: Unrecorded::new(),
        }
    }
}
