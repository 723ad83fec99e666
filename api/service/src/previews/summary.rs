//! The texts and the picture of a preview, from whichever source.

use std::sync::LazyLock;

use html5gum::{Token, Tokenizer};
use percent_encoding::percent_decode_str;
use regex::{Captures, Regex};
use reqwest::Url;
use serde_json::Value;

/// Longer texts are cut.
const TITLE_CHARS_MAX: usize = 200;
const DESCRIPTION_CHARS_MAX: usize = 400;
const SITE_CHARS_MAX: usize = 60;
const ENTITY_CHARS_MAX: usize = 10;

static ENTITY: LazyLock<Regex> = LazyLock::new(|| Regex::new("&#?[0-9A-Za-z]{1,8};").expect("the pattern is valid"));

#[derive(Default)]
pub(super) struct Summary {
    pub(super) title: Option<String>,
    pub(super) description: Option<String>,
    pub(super) site: Option<String>,
    pub(super) picture: Option<Url>,
}

impl Summary {
    /// Takes the first usable text of each list of names: for the title, the description and the site.
    pub(super) fn new<'a>(names: [&[&str]; 3], get: impl Fn(&str) -> Option<&'a str>, picture: Option<Url>) -> Self {
        let text = |names: &[&str], chars_max| names.iter().find_map(|name| one_line(get(name)?, chars_max));
        Self {
            title: text(names[0], TITLE_CHARS_MAX),
            description: text(names[1], DESCRIPTION_CHARS_MAX),
            site: text(names[2], SITE_CHARS_MAX),
            picture,
        }
    }

    pub(super) fn of_picture(url: Url) -> Self {
        let name = url.path().rsplit('/').next().unwrap_or_default();
        let title = one_line(&percent_decode_str(name).decode_utf8_lossy(), TITLE_CHARS_MAX);
        Self {
            title,
            picture: Some(url),
            ..Self::default()
        }
    }

    /// Reads oEmbed's JSON, but never its field `html`. Also returns the author, for the texts that nothing else gives.
    pub(super) fn of_oembed(body: &[u8], url: &Url) -> Option<(Self, Self)> {
        let data: Value = serde_json::from_str(&encoding_rs::UTF_8.decode(body).0).ok()?;
        let get = |name: &str| data[name].as_str().filter(|it| !it.is_empty());
        let picture = get("thumbnail_url").or(get("url").filter(|_| data["type"] == "photo"));
        let picture = picture.and_then(|it| url.join(it).ok());
        Some((
            Self::new([&["title"], &["description"], &["provider_name"]], get, picture),
            Self::new([&["author_name"], &[], &[]], get, None),
        ))
    }

    /// Fills the gaps from another source.
    pub(super) fn or(self, other: Self) -> Self {
        Self {
            title: self.title.or(other.title),
            description: self.description.or(other.description),
            site: self.site.or(other.site),
            picture: self.picture.or(other.picture),
        }
    }
}

/// Removes line breaks, control characters and changes of the writing direction. Returns `None` if nothing is left.
fn one_line(text: &str, chars_max: usize) -> Option<String> {
    let words = text.split_whitespace().flat_map(|word| word.chars().chain([' ']));
    let text = unescape(&words.take(ENTITY_CHARS_MAX * (chars_max + 1)).collect::<String>());
    let mut line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    line.retain(|it| !it.is_control() && !matches!(it, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'));
    if let Some((end, _)) = line.char_indices().nth(chars_max) {
        line.replace_range(end.., "…");
    }
    (!line.trim().is_empty()).then_some(line)
}

/// Many sites escape their texts once too often. Only whole entities count, so `?a&copy=1` and `&notes;` stay.
fn unescape(text: &str) -> String {
    let decode = |entity: &Captures<'_>| {
        let decoded = Tokenizer::new(&entity[0]).flatten().find_map(|token| match token {
            Token::String(text) => Some(String::from_utf8_lossy(&text.value).into_owned()),
            _ => None,
        });
        let whole = decoded.filter(|it| it == ";" || !it.ends_with(';'));
        whole.unwrap_or_else(|| entity[0].to_owned())
    };
    ENTITY.replace_all(text, decode).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entities_are_undone_before_a_text_is_cleaned_and_cut() {
        for (text, line) in [
            ("Tea &amp; caf&eacute;&#39;s &#x1F375;", "Tea & café's 🍵"),
            ("a&#10;&nbsp;b&#x202e;&#27;", "a b"),
            ("R&D; ?a&copy=1 &notes;", "R&D; ?a&copy=1 &notes;"),
            ("&lt;b&gt;", "<b>"),
        ] {
            assert_eq!(one_line(text, 30).as_deref(), Some(line));
        }
        assert_eq!(one_line(&"&thetasym;".repeat(99), 2).as_deref(), Some("ϑϑ…"));
    }
}
