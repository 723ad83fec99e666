//! Validates the names of new users and rooms. A new name must be usable in a URL and must not contain invisible
//! characters, which could make it look like another name.
//!
//! Existing users and rooms keep their names, so the state machine's rules are more permissive. Lock names are not
//! checked: an unused lock is deleted after a while, so a new lock name cannot be distinguished from an old one.
//!
//! [`duration`] parses the times that flags and settings take, `email` the addresses that people type, and
//! `people` lists of them.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod duration;
#[doc(hidden)]
pub mod email;
mod emoji;
pub mod invisible;
#[doc(hidden)]
pub mod people;

#[doc(hidden)]
pub use emoji::{is_standard_emoji, standard_emoji};

/// Returns the reason why a new user or room cannot have this name, or `None` if it can.
pub fn refusal(name: &str) -> Option<String> {
    if matches!(name, "." | "..") {
        return Some(format!("{name:?} cannot be a name: in a URL it means a folder"));
    }
    let (c, _) = invisible::characters(name).find(|(_, unseen)| *unseen)?;
    Some(format!(
        "the name contains the invisible character U+{:04X}",
        u32::from(c)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_refusal_names_what_is_wrong() {
        assert_eq!(refusal("kim"), None);
        assert_eq!(refusal("..."), None);
        assert_eq!(
            refusal("..").unwrap(),
            r#"".." cannot be a name: in a URL it means a folder"#
        );
        assert_eq!(
            refusal("kim\u{ad}").unwrap(),
            "the name contains the invisible character U+00AD"
        );
    }
}
