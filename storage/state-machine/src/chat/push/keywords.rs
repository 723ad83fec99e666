//! Finds a user's keywords in a message. Only queries use this, so a newer table of Unicode changes no stored byte.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use crate::chat::mentions::quotations;
use crate::chat::messages::{formatting, safe_html};
use crate::chat::previews::links;
use crate::engine::prelude::*;

/// Keywords are found only in this much of the sender's own words.
const SEARCHED_BYTES_MAX: usize = 8 << 10;

/// A user's keywords, in the form in which they are compared.
#[derive(Debug, Default)]
pub(crate) struct Keywords(Vec<String>);

/// The text of a message without quotations, code and links, in the form in which it is compared.
pub(super) struct OwnWords(String);

impl Keywords {
    pub(super) fn new(typed: &[String]) -> Self {
        let folded = typed.iter().map(|keyword| fold(keyword));
        Self(folded.filter(|keyword| !keyword.is_empty()).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns about how many reads of a row take as long as a search of this message.
    pub(super) fn cost(&self, message: &MessageRow) -> usize {
        let bytes = message.text.as_ref().map_or(0, String::len).min(SEARCHED_BYTES_MAX);
        1 + self.0.len() * bytes / SEARCHED_BYTES_MAX
    }

    pub(super) fn occur_in(&self, OwnWords(text): &OwnWords) -> bool {
        self.0.iter().any(|keyword| {
            text.match_indices(keyword.as_str()).any(|(start, _)| {
                let (before, after) = (&text[..start], &text[start + keyword.len()..]);
                !is_one_word(before, keyword) && !is_one_word(keyword, after)
            })
        })
    }
}

impl OwnWords {
    pub(super) fn of(message: &MessageRow) -> Self {
        match formatting::html_of(message) {
            Some(html) => Self::of_html(html),
            None => Self::of_text(message.text.as_deref().unwrap_or_default()),
        }
    }

    fn of_html(html: String) -> Self {
        let own = safe_html::without_quotations(&html).unwrap_or(html);
        Self::of_plain(&safe_html::without_spoilers(&own))
    }

    fn of_text(text: &str) -> Self {
        Self::of_plain(&quotations::own_words(text))
    }

    fn of_plain(text: &str) -> Self {
        let text = &text[..text.floor_char_boundary(SEARCHED_BYTES_MAX)];
        let (mut kept, mut end) = (String::new(), 0);
        for link in links::find_also_in_code(text).filter(|link| links::has_scheme(link.text)) {
            kept.extend([&text[end..link.start], " "]);
            end = link.end();
        }
        kept.push_str(&text[end..]);
        Self(fold(&kept))
    }
}

/// Removes the differences of case, of width and of white space. The way through capitals makes `ß` equal to `ss`.
fn fold(text: &str) -> String {
    let letters = text.nfkc().flat_map(char::to_uppercase).flat_map(char::to_lowercase);
    let folded: String = letters.collect();
    folded.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns whether a word goes on from the end of one text into the other.
fn is_one_word(left: &str, right: &str) -> bool {
    let is_in_word = |sign: char| (sign.is_alphanumeric() || is_combining_mark(sign)) && !has_no_spaces(sign);
    left.chars().next_back().is_some_and(is_in_word) && right.chars().next().is_some_and(is_in_word)
}

/// Returns whether a letter is of a script in which a word may end anywhere: Thai, Lao, Burmese, Khmer, Japanese and
/// Chinese have no spaces, and Korean attaches its particles.
fn has_no_spaces(letter: char) -> bool {
    matches!(
        letter,
        '\u{e00}'..='\u{eff}'
            | '\u{1000}'..='\u{109f}'
            | '\u{1780}'..='\u{17ff}'
            | '\u{3005}'..='\u{9fff}'
            | '\u{ac00}'..='\u{d7af}'
            | '\u{f900}'..='\u{faff}'
            | '\u{20000}'..='\u{3ffff}'
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_found(keyword: &str, words: &OwnWords) -> bool {
        Keywords::new(&[keyword.to_owned()]).occur_in(words)
    }

    #[test]
    fn a_keyword_is_a_whole_word_of_the_sender_in_any_case() {
        for (keyword, text, expected) in [
            ("deploy", "DEPLOY!", true),
            ("deploy", "we **deploy** and _deploy_", true),
            ("deploy", "redeploy deployment deploy2", false),
            ("deploy", "deployment, then deploy", true),
            ("Straße", "STRASSE", true),
            ("ΟΔΟΣ", "η οδος", true),
            ("café", "cafe\u{301}", true),
            ("cafe", "cafe\u{301}", false),
            ("c++", "in C++17", true),
            ("on  call", "who is on\ncall?", true),
            ("上线", "今天晚上线上会议", true),
            ("上线", "上午下线", false),
            ("rust", "我们用Ｒｕｓｔ写", true),
            ("배포", "배포를 시작", true),
            ("\u{3000}", "a b", false),
            ("deploy", "> deploy\nyes", false),
            ("deploy", "> no\ndeploy", true),
            ("deploy", "run `deploy` or ``a ` deploy``", false),
            ("deploy", "```\ndeploy\n```", false),
            ("deploy", "https://a.test/deploy", false),
            ("上线", "见https://a.test/x上线了", true),
        ] {
            let found = is_found(keyword, &OwnWords::of_text(text));
            assert_eq!(found, expected, "{keyword:?} in {text:?}");
        }
    }

    #[test]
    fn quotations_code_and_spoilers_of_matrix_are_left_out() {
        for (html, expected) in [
            ("<blockquote><p>deploy<br>deploy</p></blockquote>", false),
            ("<blockquote><p>a<br>b</p></blockquote><b>deploy</b>", true),
            ("<code>deploy</code><span data-mx-spoiler=\"\">deploy</span>", false),
        ] {
            let words = OwnWords::of_html(html.to_owned());
            assert_eq!(is_found("deploy", &words), expected, "{html:?}");
        }
    }
}
