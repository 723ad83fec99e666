//! Renders the metadata of files.

use quorate_client::wire;
use quorate_state_machine::chat::files::{File, unpack};

pub(crate) fn view(file: File) -> wire::File {
    let (width, height) = file.pixels.unzip();
    let removed = file.is_removed();
    wire::File {
        id: file.id.to_string(),
        bytes: file.content.bytes,
        type_: if removed {
            "application/octet-stream".to_owned()
        } else {
            file.media_type
        },
        digest: file.content.digest.to_string(),
        name: file.name,
        width,
        height,
        removed,
    }
}

/// Returns a message's files. As with attributes, undecodable data is skipped so that it does not fail the whole page.
pub(crate) fn of_message(packed: &[u8]) -> Vec<wire::File> {
    unpack(packed).unwrap_or_default().into_iter().map(view).collect()
}
