//! Converts an IRC nick to a valid user name.

use unicode_normalization::UnicodeNormalization;

use quorate_names::invisible;

/// The longest name that the API allows.
const NAME_BYTES_MAX: usize = 128;

/// Returns the user name for a nick. A nick that is a valid name is unchanged. Others are converted deterministically:
///
/// - Invisible characters are removed. Bridges insert them to avoid notifying the nick's owner.
/// - The text is normalised to NFC.
/// - White space, control characters and `/` are encoded as `%XX`, byte by byte.
/// - A name longer than 128 bytes is cut to 119, followed by `~` and a checksum of the full name.
pub(crate) fn user_name(nick: &str) -> String {
    let seen: String = invisible::characters(nick)
        .filter(|(_, unseen)| !unseen)
        .map(|(c, _)| c)
        .collect();
    // Escape every character if the name would be empty, `.` or `..`.
    let (seen, escaped) = match &*seen {
        "" => (nick, true),
        "." | ".." => (&*seen, true),
        _ => (&*seen, false),
    };
    let mut name = String::with_capacity(seen.len());
    for c in seen.nfc() {
        if escaped || c.is_whitespace() || c.is_control() || c == '/' {
            let mut bytes = [0; 4];
            for byte in c.encode_utf8(&mut bytes).bytes() {
                name.push_str(&format!("%{byte:02X}"));
            }
        } else {
            name.push(c);
        }
    }
    if name.len() > NAME_BYTES_MAX {
        let checksum = crc32fast::hash(name.as_bytes());
        name.truncate(name.floor_char_boundary(NAME_BYTES_MAX - 9));
        name.push_str(&format!("~{checksum:08x}"));
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nicks_that_are_names_stay() {
        for nick in [
            "ann",
            "[Nick]|away",
            "a%b",
            "张三",
            "root",
            "\u{fffd}",
            &"x".repeat(128),
        ] {
            assert_eq!(user_name(nick), nick);
        }
    }

    #[test]
    fn invalid_nicks_are_escaped_deterministically() {
        assert_eq!(user_name("a b/c\u{1}"), "a%20b%2Fc%01");
        assert_eq!(user_name("a\u{3000}"), "a%E3%80%80");
        assert_eq!(user_name("e\u{301}"), "\u{e9}");
        assert_eq!(user_name("k\u{200b}im"), "kim");
        assert_eq!(user_name("e\u{2060}\u{301}"), "\u{e9}");
        assert_eq!(user_name("\u{ad}"), "%C2%AD");
        assert_eq!(user_name(".."), "%2E%2E");
        let (long, longer) = (user_name(&"日".repeat(43)), user_name(&"日".repeat(44)));
        assert_ne!(long, longer);
        assert!(long.len() <= NAME_BYTES_MAX && long.starts_with("日"), "{long}");
        assert_eq!(long, user_name(&"日".repeat(43)));
    }
}
