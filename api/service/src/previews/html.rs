//! Reads what a page says about itself: Open Graph, Twitter's cards, its title and description, and where else to look.

use std::collections::HashMap;

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
use html5gum::{DefaultEmitter, StartTag, Token, Tokenizer};
use reqwest::Url;

use super::refresh;
use super::summary::Summary;

#[derive(Default)]
pub(super) struct Page {
    /// What the page has written for previews.
    pub(super) card: Summary,
    /// What it has written for browsers and search engines.
    pub(super) plain: Summary,
    pub(super) oembed: Option<Url>,
    pub(super) refresh: Option<Url>,
}

/// How well a page describes a link, from worst to best.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Worth {
    Nothing,
    Title,
    /// It has oEmbed data, or a card that takes the page's title.
    PartOfCard,
    Card,
}

impl Page {
    pub(super) fn worth(&self) -> Worth {
        match (&self.card.title, &self.plain.title) {
            (Some(_), _) => Worth::Card,
            _ if self.oembed.is_some() => Worth::PartOfCard,
            (_, Some(_)) if self.card.description.is_some() => Worth::PartOfCard,
            (_, Some(_)) => Worth::Title,
            (None, None) => Worth::Nothing,
        }
    }

    pub(super) fn read(body: &[u8], content_type: &str, url: &Url) -> Self {
        let mut tags = read_tags(&String::from_utf8_lossy(body));
        let encoding = encoding_of(body, content_type, &tags);
        if encoding != UTF_8 {
            tags = read_tags(&encoding.decode(body).0);
        }
        let get = |name: &str| tags.get(name).map(String::as_str);
        let base = get("<base>").and_then(|it| url.join(it).ok());
        let base = base.as_ref().unwrap_or(url);
        let link = |name: &str| base.join(get(name)?).ok();
        let refresh = |name: &str| refresh::target(get(name)?, url, base);
        let names: [&[&str]; 3] = [
            &["og:title", "twitter:title"],
            &["og:description", "twitter:description"],
            &["og:site_name"],
        ];
        let picture = ["og:image", "og:image:url", "twitter:image"].into_iter().find_map(link);
        let card = Summary::new(names, get, picture);
        let plain = Summary::new([&["<title>"], &["description"], &[]], get, None);
        // Without scripts, a link shortener leads to another site. Other sites lead to a request to enable scripts.
        let leads_on = |to: &Url| card.title.is_none() && (plain.title.is_none() || to.origin() != url.origin());
        Self {
            refresh: refresh("<refresh>").or_else(|| refresh("<noscript>").filter(leads_on)),
            oembed: link("<oembed>"),
            card,
            plain,
        }
    }
}

/// Returns the first content of each `meta` tag by its name. The names of other findings are in angle brackets.
fn read_tags(html: &str) -> HashMap<String, String> {
    let mut emitter = DefaultEmitter::<()>::default();
    emitter.naively_switch_states(true);
    let (mut tags, mut is_in_head) = (HashMap::new(), true);
    // The text of the open `title` or `noscript`.
    let mut inner = None::<String>;
    for token in Tokenizer::new_with_emitter(html, emitter).flatten() {
        let found = match token {
            Token::StartTag(tag) => {
                is_in_head &= tag.name.as_slice() != b"body";
                inner = matches!(tag.name.as_slice(), b"title" | b"noscript").then(String::new);
                read_tag(&tag, is_in_head)
            }
            Token::String(text) => {
                if let Some(inner) = &mut inner {
                    inner.push_str(&String::from_utf8_lossy(&text.value));
                }
                None
            }
            Token::EndTag(tag) => inner.take().and_then(|inner| match tag.name.as_slice() {
                b"title" => Some(("<title>".to_owned(), inner)),
                _ => Some(("<noscript>".to_owned(), refresh_in(&inner)?)),
            }),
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

fn read_tag(tag: &StartTag<()>, is_in_head: bool) -> Option<(String, String)> {
    let get = |name: &str| {
        let found = tag.attributes.get(name.as_bytes());
        found.map(|it| String::from_utf8_lossy(&it.value).into_owned())
    };
    let has = |name: &str, end: &str| get(name).is_some_and(|it| it.trim().to_ascii_lowercase().ends_with(end));
    let (name, attribute) = match tag.name.as_slice() {
        b"base" => ("<base>".to_owned(), "href"),
        b"link" if is_in_head && has("type", "/json+oembed") => ("<oembed>".to_owned(), "href"),
        b"meta" if has("http-equiv", "refresh") => ("<refresh>".to_owned(), "content"),
        b"meta" if get("charset").is_some() && get("content").is_none() => ("<charset>".to_owned(), "charset"),
        b"meta" => (["property", "name", "http-equiv"].into_iter().find_map(get)?, "content"),
        _ => return None,
    };
    Some((name, get(attribute)?))
}

fn refresh_in(noscript: &str) -> Option<String> {
    Tokenizer::new(noscript).flatten().find_map(|token| match token {
        Token::StartTag(tag) => read_tag(&tag, false).and_then(|(name, value)| (name == "<refresh>").then_some(value)),
        _ => None,
    })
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_is_one_line_of_text_in_any_encoding() {
        let url = Url::parse("https://a.example/").unwrap();
        let check = |body: &[u8], content_type: &str, title: &str| {
            let page = Page::read(body, content_type, &url);
            assert_eq!(page.card.or(page.plain).title.as_deref(), Some(title));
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
        check(
            b"<meta charset=Shift_JIS><title>\x82\xa8\x92\x83\x95\x5c</title>",
            "",
            "お茶表",
        );
        check(
            b"<title>\x93th\xe9\x94</title>",
            "text/html;charset=iso-8859-1",
            "“thé”",
        );
        check(
            b"\xef\xbb\xbf<title>th\xc3\xa9</title>",
            "text/html; charset=gbk",
            "thé",
        );
        let utf16 = "\u{feff}<title>茶</title>".encode_utf16().flat_map(u16::to_le_bytes);
        check(&utf16.collect::<Vec<_>>(), "", "茶");
        check(
            b"<meta name=twitter:title content='a &amp;amp; b&amp;#39;s'>",
            "",
            "a & b's",
        );
    }

    #[test]
    fn a_refresh_for_browsers_without_scripts_counts_only_if_the_page_is_a_detour() {
        let url = Url::parse("https://a.example/").unwrap();
        for (head, to, expected) in [
            ("<title>a</title>", "/enable-scripts", None),
            ("<title>a</title>", "//b.example", Some("https://b.example/")),
            ("<meta property=og:title content=a>", "//b.example", None),
            ("<base href=/b/>", "c", Some("https://a.example/b/c")),
        ] {
            let html = format!("{head}<noscript><meta http-equiv=refresh content='0;url={to}'></noscript>");
            let page = Page::read(html.as_bytes(), "", &url);
            assert_eq!(page.refresh.as_ref().map(Url::as_str), expected, "{html}");
        }
    }
}
