//! Tells a file from what a server or an exporting program may leave in its place: a page, an error, or only a part.

use std::io::{self, Read};

use super::ends;
use super::files::is_web_page;
use super::model::Attachment;
use super::reasons::{self, Reason};

/// Enough to find the title of a page.
const BEGINNING_BYTES: u64 = 256 << 10;

/// Returns why `content`, which has `bytes` bytes, is not the file. Content of the size that the export states always is.
pub(super) fn fault(file: &Attachment, bytes: u64, mut content: impl Read) -> io::Result<Option<Reason>> {
    if file.bytes == Some(bytes) {
        return Ok(None);
    }
    let mut read = Vec::new();
    content.by_ref().take(BEGINNING_BYTES).read_to_end(&mut read)?;
    let is_of_slack = || has(&read, b"Slack</title>") || has(&read, b" data-cdn=");
    let is_error = read.starts_with(br#"{"ok":false"#) || read.starts_with(br#"{"ok": false"#);
    if file.bytes.is_some() && (is_error || is_web_page(&read[..])? && (!file.may_be_web_page || is_of_slack())) {
        return Ok(Some(reasons::SAVED_PAGE));
    }
    // Slack converts pictures and clips, so their structure counts before their size.
    let is_cut = match ends::is_whole(read.as_slice().chain(content))? {
        Some(is_whole) => !is_whole,
        None => file.bytes.is_some_and(|stated| bytes < stated) && (bytes == 0 || !file.may_be_web_page),
    };
    Ok(is_cut.then_some(reasons::CUT))
}

fn has(content: &[u8], part: &[u8]) -> bool {
    content.windows(part.len()).any(|window| window == part)
}

#[cfg(test)]
mod tests {
    use super::ends::tests::PNG;
    use super::*;

    #[test]
    fn only_content_that_can_be_the_file_is_taken() {
        const SIGN_IN: &[u8] = b"<!DOCTYPE html><title>Slack</title>";
        let (page, cut) = (Some(reasons::SAVED_PAGE), Some(reasons::CUT));
        let cases: [(&str, u64, &[u8], _); 14] = [
            ("upload", 0, b"", None),
            ("upload", 2, b"north", None),
            ("upload", 99, b"north", cut),
            ("upload", 5, br#"{"ok":false}"#, page),
            ("upload", 5, b"<html>Sign in", page),
            ("upload", SIGN_IN.len() as u64, SIGN_IN, None),
            ("canvas", 99, b"<html>Plan", None),
            ("canvas", 5, SIGN_IN, page),
            ("canvas", 99, b"", cut),
            ("upload", 99, PNG, None),
            ("upload", 99, &PNG[..30], cut),
            ("upload", 20, &PNG[..30], cut),
            ("upload", 30, &PNG[..30], None),
            ("upload", 99, b"GIF89a", cut),
        ];
        for (kind, stated, content, expected) in cases {
            let file = Attachment {
                bytes: Some(stated),
                may_be_web_page: kind == "canvas",
                ..Attachment::default()
            };
            let found = fault(&file, content.len() as u64, content).unwrap();
            assert_eq!(found, expected, "{kind} {}", content.escape_ascii());
        }
        assert_eq!(fault(&Attachment::default(), 30, &PNG[..30]).unwrap(), cut);
    }
}
