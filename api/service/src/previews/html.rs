//! Reads what a page says about itself: Open Graph, Twitter's cards, or else its title and description.

use std::collections::HashMap;

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
use html5gum::{DefaultEmitter, Token, Tokenizer};
use percent_encoding::percent_decode_str;
use reqwest::Url;

/// Longer texts are cut.
const TITLE_CHARS_MAX: usize = 200;
const DESCRIPTION_CHARS_MAX: usize = 400;
const SITE_CHARS_MAX: usize = 60;

#[derive(Default)]
pub(super) struct Summary {
    pub(super) title: Option<String>,
    pub(super) description: Option<String>,
    pub(super) site: Option<String>,
    pub(super) picture: Option<Url>,
}

impl Summary {
    pub(super) fn of_page(body: &[u8], content_type: &str, url: &Url) -> Self {
        let mut tags = read_tags(&String::from_utf8_lossy(body));
        let encoding = encoding_of(body, content_type, &tags);
        if encoding != UTF_8 {
            tags = read_tags(&encoding.decode(body).0);
        }
        let text = |names: &[&str], chars_max| names.iter().find_map(|name| one_line(tags.get(*name)?, chars_max));
        let pictures = ["og:image", "og:image:url", "twitter:image"];
        Self {
            title: text(&["og:title", "twitter:title", "<title>"], TITLE_CHARS_MAX),
            description: text(
                &["og:description", "twitter:description", "description"],
                DESCRIPTION_CHARS_MAX,
            ),
            site: text(&["og:site_name"], SITE_CHARS_MAX),
            picture: pictures.iter().find_map(|name| url.join(tags.get(*name)?).ok()),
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
}

/// Returns the first content of each `meta` tag by its name, and also `<title>` and `<charset>`.
fn read_tags(html: &str) -> HashMap<String, String> {
    let mut emitter = DefaultEmitter::<()>::default();
    emitter.naively_switch_states(true);
    let (mut tags, mut title) = (HashMap::new(), None::<String>);
    for token in Tokenizer::new_with_emitter(html, emitter).flatten() {
        let found = match token {
            Token::StartTag(tag) if tag.name.as_slice() == b"meta" => {
                let get = |name: &str| {
                    let found = tag.attributes.get(name.as_bytes());
                    found.map(|it| String::from_utf8_lossy(&it.value).into_owned())
                };
                let name = ["property", "name", "http-equiv"].into_iter().find_map(get);
                name.zip(get("content"))
                    .or_else(|| Some(("<charset>".to_owned(), get("charset")?)))
            }
            Token::StartTag(tag) if tag.name.as_slice() == b"title" => {
                title = Some(String::new());
                None
            }
            Token::String(text) => {
                if let Some(title) = &mut title {
                    title.push_str(&String::from_utf8_lossy(&text.value));
                }
                None
            }
            Token::EndTag(_) => title.take().map(|title| ("<title>".to_owned(), title)),
            _ => None,
        };
        if let Some((name, content)) = found
            && !content.is_empty()
        {
            tags.entry(name.to_ascii_lowercase()).or_insert(content);
        }
    }
    tags
}

/// Decides in the order of a browser: byte order mark, header, tag, and then a guess.
fn encoding_of(body: &[u8], content_type: &str, tags: &HashMap<String, String>) -> &'static Encoding {
    let in_tag = tags.get("<charset>").and_then(|it| Encoding::for_label(it.as_bytes()));
    let in_tag = in_tag.or_else(|| charset_in(tags.get("content-type")?));
    // The body may have been cut within a character.
    let is_legacy = std::str::from_utf8(body).is_err_and(|error| error.error_len().is_some());
    Encoding::for_bom(body)
        .map(|(encoding, _)| encoding)
        .or(charset_in(content_type))
        .or(in_tag.map(Encoding::output_encoding))
        .unwrap_or(if is_legacy { WINDOWS_1252 } else { UTF_8 })
}

fn charset_in(content_type: &str) -> Option<&'static Encoding> {
    let lower = content_type.to_ascii_lowercase();
    let label = lower.split_once("charset=")?.1.split(';').next()?;
    Encoding::for_label(label.trim_matches(['"', '\'', ' ']).as_bytes())
}

/// Removes line breaks, control characters and changes of the writing direction. Returns `None` if nothing is left.
fn one_line(text: &str, chars_max: usize) -> Option<String> {
    let mut line = text.split_whitespace().take(chars_max).collect::<Vec<_>>().join(" ");
    line.retain(|it| !it.is_control() && !matches!(it, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'));
    if let Some((end, _)) = line.char_indices().nth(chars_max) {
        line.replace_range(end.., "…");
    }
    (!line.trim().is_empty()).then_some(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_is_one_line_of_text_in_any_encoding() {
        let url = Url::parse("https://a.example/").unwrap();
        let check = |body: &[u8], content_type: &str, title: &str| {
            assert_eq!(Summary::of_page(body, content_type, &url).title.as_deref(), Some(title));
        };
        check(
            b"<TITLE> a\n&amp; <b>\x1b&#x202e;</title><title>c</title>",
            "",
            "a & <b>",
        );
        check(b"<script>'<title>a</title>'</script><title>b</title>", "", "b");
        check(b"<title>a</title><meta content=b property=OG:title>", "", "b");
        check(b"<title>\xb2\xe8</title><meta charset=gbk>", "", "茶");
        check(
            b"<meta charset=utf-8><title>\xb2\xe8</title>",
            "text/html; charset=\"GBK\"",
            "茶",
        );
        check(
            b"<meta http-equiv=Content-Type content='a; charset=cp1250'><title>\xe8</title>",
            "",
            "č",
        );
        check(b"<title>th\xe9</title>", "", "thé");
        check(b"<title>th\xc3\xa9</title>\xc3", "", "thé");
    }
}
