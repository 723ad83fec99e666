//! Detects a file's type from its first bytes, ignoring the type that the sender declares. It never reports a type that
//! browsers execute: HTML, SVG, XML and scripts become plain text.

use super::office;

pub const TEXT: &str = "text/plain";
pub(crate) const UNKNOWN: &str = "application/octet-stream";

pub(crate) fn media_type(head: &[u8]) -> &'static str {
    let has = |part: &[u8], word: &[u8]| part.windows(word.len()).any(|window| window == word);
    let known = || infer::get(head).map_or(UNKNOWN, |kind| kind.mime_type());
    match office::type_by_content(head).unwrap_or_else(known) {
        document @ ("application/pdf" | "application/rtf") => document,
        // Check for text first, because some signatures are just two letters that could begin a sentence.
        _ if is_text(head) => TEXT,
        "video/webm" => {
            // Search only the start, where the tracks are listed. Later bytes could match by chance.
            let tracks = &head[..head.len().min(16 << 10)];
            let has_sound = has(tracks, b"A_OPUS") || has(tracks, b"A_VORBIS");
            let has_video = [b"V_VP8", b"V_VP9", b"V_AV1", b"V_MPE"]
                .iter()
                .any(|codec| has(tracks, *codec));
            if has_sound && !has_video {
                "audio/webm"
            } else {
                "video/webm"
            }
        }
        "video/mp4" if has(head, b"hdlr\0\0\0\0\0\0\0\0soun") && !has(head, b"hdlr\0\0\0\0\0\0\0\0vide") => "audio/mp4",
        // Use the names that browsers know.
        "video/x-m4v" => "video/mp4",
        "audio/m4a" => "audio/mp4",
        "audio/opus" => "audio/ogg",
        "audio/x-wav" => "audio/wav",
        "audio/x-flac" => "audio/flac",
        other if other.starts_with("text/") || other.ends_with("xml") => UNKNOWN,
        other => other,
    }
}

/// Returns whether a browser may display the type inline. All other types are served as attachments.
pub fn is_media(media_type: &str) -> bool {
    matches!(
        media_type.split_once('/'),
        Some(
            ("image", "jpeg" | "png" | "gif" | "webp" | "avif")
                | ("audio", "webm" | "ogg" | "mp4" | "mpeg" | "aac" | "wav" | "flac")
                | ("video", "webm" | "mp4" | "quicktime" | "x-matroska")
        )
    )
}

fn is_text(head: &[u8]) -> bool {
    // The head may end inside a character.
    let is_utf8 = std::str::from_utf8(head)
        .err()
        .is_none_or(|error| error.error_len().is_none());
    !head.is_empty()
        && is_utf8
        && head
            .iter()
            .all(|byte| *byte >= b' ' || b"\t\n\r\x0c\x1b".contains(byte))
}
