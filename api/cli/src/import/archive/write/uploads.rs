//! Uploads the files of a message from the export.

use std::io::Read;

use anyhow::Context;
use quorate_client::Upload;
use quorate_state_machine::chat::files::MESSAGE_FILES_MAX;

use super::names::label;
use super::{Job, or_refusal};
use crate::import::archive::files::{Files, split};
use crate::import::archive::model::Attachment;
use crate::import::archive::report::What;
use crate::terminal::exit::Failure;

/// The size above which a file is left out. It bounds the temporary copy of an entry of a zip.
const FILE_BYTES_MAX: u64 = 4 << 30;
const FILE_NAME_BYTES_MAX: usize = 255;

/// Returns the attachments that can be uploaded, and the others. Reports the others.
pub(super) fn partition<'a>(
    job: &Job<'_>,
    files: &Files,
    attachments: impl IntoIterator<Item = &'a Attachment>,
    subject: &str,
) -> (Vec<&'a Attachment>, Vec<&'a Attachment>) {
    let (mut present, mut missing) = (Vec::new(), Vec::new());
    for attachment in attachments {
        let reason = match files.find(&attachment.path) {
            Err(reason) => reason,
            Ok(bytes) if bytes > FILE_BYTES_MAX => "it is larger than 4 GiB",
            Ok(_) if present.len() == MESSAGE_FILES_MAX => "its message has too many files",
            Ok(_) => {
                present.push(attachment);
                continue;
            }
        };
        job.report
            .leave_out(What::Files, 1, format!("file {} of {subject}", attachment.name), reason);
        missing.push(attachment);
    }
    (present, missing)
}

/// Returns the attachments that a stored message lacks, given the names of its files. A newer export may omit a file or
/// give it another name. So a stored file whose name matches none stands for another attachment,
/// preferably one that is in the export.
pub(super) fn unattached<'a>(
    attachments: &'a [Attachment],
    stored: &[String],
    is_present: impl Fn(&Attachment) -> bool,
) -> Vec<&'a Attachment> {
    let mut ranked = Vec::from_iter(attachments.iter().enumerate());
    ranked.sort_by_key(|(_, file)| {
        (
            file_name(file).is_none_or(|name| !stored.contains(&name)),
            !is_present(file),
        )
    });
    let mut others = ranked.split_off(stored.len().min(ranked.len()));
    others.sort_by_key(|(index, _)| *index);
    others.into_iter().map(|(_, file)| file).collect()
}

fn file_name(attachment: &Attachment) -> Option<String> {
    label(split(&attachment.name).1, FILE_NAME_BYTES_MAX).filter(|name| name != "." && name != "..")
}

/// Uploads a file, and returns its id. Returns `None` if the cluster refuses it.
pub(super) async fn upload(
    job: &Job<'_>,
    files: &mut Files,
    attachment: &Attachment,
    subject: &str,
) -> Result<Option<String>, Failure> {
    if job.options.dry_run {
        job.report.add_new(What::Files, 1);
        return Ok(Some(String::new()));
    }
    // The client reads the file again for each attempt, which an entry of a zip does not allow.
    let mut copy = tempfile::NamedTempFile::new().map_err(Failure::local)?;
    let file = files.open(&attachment.path);
    let copied = file.and_then(|file| Ok(std::io::copy(&mut file.take(FILE_BYTES_MAX), &mut copy)?));
    let copied = copied.with_context(|| format!("failed to copy {} to a temporary file", attachment.path));
    copied.map_err(Failure::Local)?;
    let name = file_name(attachment);
    let upload = Upload::of_path(copy.path()).await.map_err(Failure::local)?.named(name);
    let uploaded = match job.client.upload(&upload).await {
        // The caller's quota is used up. No file can be added to a message later, so the import must stop.
        Err(error) if matches!(error.code(), Some("conflict" | "rate_limited")) => return Err(error.into()),
        uploaded => or_refusal(uploaded)?,
    };
    match &uploaded {
        Ok(_) => job.report.add_new(What::Files, 1),
        Err(why) => job
            .report
            .refused(What::Files, 1, format!("file {} of {subject}", attachment.name), why),
    }
    Ok(uploaded.ok().map(|file| file.id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_file_is_not_missing_when_a_newer_export_omits_it() {
        // Only `b.png` is in the export.
        for (listed, stored, expected) in [
            ("photo", "oar.jpg", ""),
            ("photo", "", "photo"),
            ("a.png b.png c.png", "c.png", "a.png b.png"),
            ("a.png b.png c.png", "renamed.png", "a.png c.png"),
            ("a.png", "a.png b.png", ""),
        ] {
            let listed = Vec::from_iter(listed.split(' ').map(|name| Attachment {
                name: name.to_owned(),
                path: String::new(),
            }));
            let stored = Vec::from_iter(stored.split_whitespace().map(str::to_owned));
            let others = unattached(&listed, &stored, |file| file.name == "b.png");
            assert_eq!(
                Vec::from_iter(others.iter().map(|file| &*file.name)).join(" "),
                expected
            );
        }
    }
}
