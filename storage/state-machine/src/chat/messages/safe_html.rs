//! Rewrites the HTML of a Matrix client so that any client can show it, in linear time. The result is stored, so no
//! library takes part, and a change of it needs a new cluster version.

use std::borrow::Cow;

const ELEMENTS: &str = "a b i u s em strong del strike sub sup code span font";
/// These elements also separate words.
const BLOCKS: &str =
    "p br hr div pre blockquote ul ol li h1 h2 h3 h4 h5 h6 table caption thead tbody tr th td details summary";
/// Deeper elements are left out, and their text stays.
const DEPTH_MAX: usize = 16;
pub(super) const SPOILER: &str = "data-mx-spoiler";
/// A link to a user is cut to this, because that user's erasure does not reach the attributes of others' messages.
const USER_LINK: &str = "https://matrix.to/#/@";

struct Tag<'a> {
    name: String,
    is_end: bool,
    attributes: Vec<(&'a str, &'a str)>,
}

impl<'a> Tag<'a> {
    /// Reads the text after a `<`. Also returns what follows the tag.
    fn read(text: &'a str) -> Option<(Self, &'a str)> {
        let is_gap = |c: char| c.is_ascii_whitespace() || c == '/';
        let named = text.trim_start_matches('/');
        let (name, mut rest) = named.split_at(named.find(|c: char| is_gap(c) || c == '>')?);
        let mut tag = Self {
            name: name.to_ascii_lowercase(),
            is_end: text.starts_with('/'),
            attributes: Vec::new(),
        };
        loop {
            rest = rest.trim_start_matches(is_gap);
            if let Some(after) = rest.strip_prefix('>') {
                return Some((tag, after));
            }
            let (key, after) = rest.split_at(rest.find(|c: char| is_gap(c) || c == '=' || c == '>')?);
            let (value, after) = match after.strip_prefix('=') {
                Some(quoted) if quoted.starts_with(['"', '\'']) => quoted[1..].split_once(&quoted[..1])?,
                Some(bare) => bare.split_at(bare.find(|c: char| c.is_ascii_whitespace() || c == '>')?),
                None => ("", after),
            };
            tag.attributes.push((key, value));
            rest = after;
        }
    }

    fn get(&self, key: &str) -> Option<&'a str> {
        self.attributes
            .iter()
            .find(|pair| pair.0.eq_ignore_ascii_case(key))
            .map(|pair| pair.1)
    }

    fn is_one_of(&self, names: &str) -> bool {
        names.split(' ').any(|name| name == self.name)
    }

    fn safe_value(&self, key: &str) -> Option<&'a str> {
        let value = self.get(key)?;
        let begins = |start: &str| {
            value
                .get(..start.len())
                .is_some_and(|it| it.eq_ignore_ascii_case(start))
        };
        let is_safe = match (self.name.as_str(), key) {
            ("a", "href") if begins(USER_LINK) || begins("https://matrix.to/#/%40") => return Some(USER_LINK),
            ("a", "href") => begins("https://") || begins("http://") || begins("mailto:"),
            ("code", "class") => {
                begins("language-") && value.chars().all(|c| c.is_ascii_alphanumeric() || "+#-_".contains(c))
            }
            ("ol", "start") => value.parse::<u32>().is_ok(),
            _ => key == SPOILER,
        };
        is_safe.then_some(value)
    }
}

/// Keeps the known elements and attributes, and closes every element. A picture becomes its description.
pub(crate) fn sanitize(mut html: &str) -> String {
    let (mut safe, mut open) = (String::new(), Vec::<String>::new());
    while let Some((text, rest)) = html.split_once('<') {
        safe.push_str(&escape(text));
        html = rest;
        if !rest.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/' || c == '!') {
            safe.push_str("&lt;");
            continue;
        }
        let Some((tag, after)) = Tag::read(rest) else {
            safe.push_str("&lt;");
            break;
        };
        html = after;
        // These end tags are optional.
        if (tag.is_end || (open.last() == Some(&tag.name) && tag.is_one_of("p li td th")))
            && let Some(depth) = open.iter().rposition(|name| *name == tag.name)
        {
            safe.extend(open.drain(depth..).rev().map(end_tag));
        }
        if tag.is_end {
            continue;
        }
        if tag.name == "img" {
            safe.push_str(&escape(tag.get("alt").unwrap_or("🖼")));
        } else if open.len() < DEPTH_MAX && tag.is_one_of("br hr") {
            safe.extend(["<", tag.name.as_str(), ">"]);
        } else if open.len() < DEPTH_MAX && (tag.is_one_of(ELEMENTS) || tag.is_one_of(BLOCKS)) {
            safe.extend(["<", tag.name.as_str()]);
            for key in ["href", "class", "start", SPOILER] {
                safe.extend(tag.safe_value(key).map(|value| format!(" {key}=\"{}\"", escape(value))));
            }
            safe.push('>');
            open.push(tag.name);
        }
    }
    safe.push_str(&escape(html));
    safe.extend(open.into_iter().rev().map(end_tag));
    safe
}

/// Returns a client's HTML without its quotations and its code, or `None` if it has neither.
pub(crate) fn without_quotations(mut html: &str) -> Option<String> {
    // `depth` counts the open quotations and pieces of code.
    let (mut own, mut depth, mut has_any) = (String::new(), 0_usize, false);
    while let Some((text, rest)) = html.split_once('<') {
        let (tag, after) = match rest.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/') {
            true => match Tag::read(rest) {
                Some((tag, after)) => (Some(tag), after),
                None => break,
            },
            false => (None, rest),
        };
        match tag.filter(|tag| tag.is_one_of("mx-reply blockquote pre code")) {
            Some(tag) => {
                own.extend([if depth == 0 { text } else { "" }, " "]);
                depth = if tag.is_end { depth.saturating_sub(1) } else { depth + 1 };
                has_any = true;
            }
            None if depth == 0 => own.push_str(&html[..html.len() - after.len()]),
            None => {}
        }
        html = after;
    }
    own.push_str(if depth == 0 { html } else { "" });
    has_any.then_some(own)
}

/// Returns the text of sanitised HTML, with a placeholder for each spoiler.
pub(crate) fn without_spoilers(safe: &str) -> String {
    // `hidden` counts the open elements from the outermost spoiler on.
    let (mut shown, mut hidden) = (String::new(), 0_usize);
    for (tag, text) in parts(safe) {
        match tag {
            Some(tag) if hidden > 0 && tag.is_end => hidden -= 1,
            Some(tag) if hidden > 0 => hidden += usize::from(!tag.is_one_of("br hr")),
            Some(tag) if tag.get(SPOILER).is_some() => {
                shown.push_str("▒▒▒");
                hidden = 1;
            }
            _ => {}
        }
        if hidden == 0 {
            shown.push_str(&text);
        }
    }
    shown.trim().to_owned()
}

/// A piece of the text that a reader sees.
#[derive(Debug, Clone, PartialEq, Eq)]
#[doc(hidden)]
pub struct Run {
    pub text: String,
    /// In code and in links, `@` mentions nobody.
    pub is_literal: bool,
}

/// Returns what a reader sees of sanitised HTML, whose end may be cut off. Items keep their bullet or number, and each
/// spoiler becomes a placeholder. The result is never stored.
#[doc(hidden)]
pub fn runs_of(safe: &str) -> Vec<Run> {
    let whole = match safe.rsplit_once('<') {
        Some((before, tag)) if !tag.contains('>') => before,
        _ => safe,
    };
    let (mut runs, mut open) = (Vec::new(), Vec::<Tag<'_>>::new());
    // For each open list, the number of its next item.
    let mut numbers = Vec::<Option<u64>>::new();
    let is_hidden = |open: &[Tag<'_>]| open.iter().any(|tag| tag.get(SPOILER).is_some());
    for (tag, mut text) in parts(whole) {
        match tag {
            Some(tag) if tag.is_end => {
                open.pop();
                if tag.is_one_of("ul ol") {
                    numbers.pop();
                }
            }
            Some(tag) if !tag.is_one_of("br hr") => {
                match (tag.name.as_str(), numbers.last_mut()) {
                    ("ul", _) => numbers.push(None),
                    ("ol", _) => numbers.push(tag.get("start").map_or(Some(1), |start| start.parse().ok())),
                    ("li", Some(Some(number))) => {
                        text.insert_str(0, &format!("\n{number}."));
                        *number = number.saturating_add(1);
                    }
                    ("li", _) => text.insert_str(0, "\n•"),
                    _ => {}
                }
                if tag.get(SPOILER).is_some() && !is_hidden(&open) {
                    let (text, is_literal) = ("▒▒▒".to_owned(), true);
                    runs.push(Run { text, is_literal });
                }
                open.push(tag);
            }
            _ => {}
        }
        if !is_hidden(&open) {
            let is_literal = open.iter().any(|tag| tag.is_one_of("a code pre"));
            runs.push(Run { text, is_literal });
        }
    }
    runs
}

/// Returns the text of sanitised HTML, followed by its links and labels. Returns `None` if `body` has all of that.
pub(crate) fn text_beyond(safe: &str, body: &str) -> Option<String> {
    let (mut shown, mut values) = (String::new(), Vec::new());
    for (tag, text) in parts(safe) {
        shown.push_str(&text);
        let all = tag
            .into_iter()
            .flat_map(|tag| tag.attributes)
            .filter(|pair| pair.1 != USER_LINK);
        values.extend(all.map(|pair| decode(pair.1.trim_start_matches("language-"))));
    }
    let values = values.join("\n");
    let is_in_body = |text: &str| {
        let mut known = words(body);
        words(text).all(|word| known.any(|other| other == word))
    };
    (!(is_in_body(&shown) && is_in_body(&values))).then(|| format!("{shown}\n{values}").trim().to_owned())
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || c == ']')
        .map(|word| word.trim_matches(|c: char| c.is_ascii_punctuation()))
        .filter(|word| !word.is_empty())
}

/// Yields each text of sanitised HTML with the tag before it.
fn parts(safe: &str) -> impl Iterator<Item = (Option<Tag<'_>>, String)> {
    safe.split('<').map(|part| match Tag::read(part) {
        Some((tag, text)) if tag.is_one_of(BLOCKS) => (Some(tag), format!("\n{}", decode(text))),
        Some((tag, text)) => (Some(tag), decode(text)),
        None => (None, decode(part)),
    })
}

fn end_tag(name: String) -> String {
    ["</", name.as_str(), ">"].concat()
}

/// Entities stay, because they cannot make a tag or end a value.
fn escape(text: &str) -> Cow<'_, str> {
    if !text.bytes().any(|byte| matches!(byte, b'<' | b'>' | b'"')) {
        return Cow::Borrowed(text);
    }
    text.replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
        .into()
}

fn decode(text: &str) -> String {
    let mut pieces = text.split('&');
    let mut decoded = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let found = piece
            .split_once(';')
            .and_then(|(name, rest)| Some((entity(name)?, rest)));
        let (sign, rest) = found.unwrap_or(('&', piece));
        decoded.push(sign);
        decoded.push_str(rest);
    }
    decoded
}

fn entity(name: &str) -> Option<char> {
    let Some(number) = name.strip_prefix('#') else {
        let named = [
            ("amp", '&'),
            ("lt", '<'),
            ("gt", '>'),
            ("quot", '"'),
            ("apos", '\''),
            ("nbsp", ' '),
        ];
        return named.iter().find(|pair| pair.0 == name).map(|pair| pair.1);
    };
    let (digits, radix) = number.strip_prefix(['x', 'X']).map_or((number, 10), |hex| (hex, 16));
    char::from_u32(u32::from_str_radix(digits, radix).ok()?).filter(|c| *c != '\0')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_elements_and_attributes_stay() {
        for (html, safe) in [
            ("<B onclick='x>y'>a</b><!-- b --> 1 < 2", "<b>a</b> 1 &lt; 2"),
            ("<script>a</script><svg/onload=y><img src=x alt='<3'>", "a&lt;3"),
            ("<a href=&#106;avascript:x>a", "<a>a</a>"),
            ("<a href='http://a\"b'>", "<a href=\"http://a&quot;b\"></a>"),
            (
                "<a href='https://matrix.to/#/@b:c'>",
                "<a href=\"https://matrix.to/#/@\"></a>",
            ),
            ("</div><ul><li>a<li>b<br/></ul>", "<ul><li>a</li><li>b<br></li></ul>"),
            ("<i é=\"<img>", "&lt;i é=&quot;&lt;img&gt;"),
        ] {
            assert_eq!(sanitize(html), safe);
        }
        assert_eq!(sanitize(&"<b>".repeat(99)).len(), DEPTH_MAX * "<b></b>".len());
    }

    /// The nodes recognise their own HTML in the attributes by this.
    #[test]
    fn sanitised_html_stays_as_it_is() {
        let deep = "<i>".repeat(DEPTH_MAX - 1);
        let pieces = "<p>|</p>|<li>|<B>|</b>|<br/>|<x>|<|>|\"|&|<img alt='<\"'>|<a href='http://\"'>|<ol start=+1>|\
                      <a href=https://matrix.to/#/%40a>|<u data-mx-spoiler>|<code class=language-c>|<i a=\"";
        let pieces: Vec<&str> = pieces.split('|').chain([deep.as_str()]).collect();
        let count = pieces.len();
        for number in 0..count.pow(3) {
            let html = [1, count, count * count].map(|unit| pieces[number / unit % count]);
            let safe = sanitize(&html.concat());
            assert_eq!(sanitize(&safe), safe, "{html:?}");
        }
    }

    #[test]
    fn a_spoiler_is_hidden_to_its_end() {
        let safe = sanitize("<p>a &amp; <span data-mx-spoiler><span>b</span><br>c</span> d");
        assert_eq!(without_spoilers(&safe), "a & ▒▒▒ d");
    }

    #[test]
    fn words_and_links_that_the_body_lacks_are_found() {
        let safe = "<b>s</b>p&#97;m, <a href=\"http://a.test\">here</a>";
        assert_eq!(text_beyond(safe, "**spam**, [here](http://a.test)"), None);
        for body in ["spam, here", "here http://a.test"] {
            assert_eq!(text_beyond(safe, body).as_deref(), Some("spam, here\nhttp://a.test"));
        }
    }
}
