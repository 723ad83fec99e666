//! Splits a text into words, both for indexing and for queries. If you change the rules, increase `FORMAT` in
//! `step.rs`.
//!
//! A word is a run of letters and digits. Case and accents are ignored. In scripts without spaces between words, each
//! character counts as a word, and longer words are matched as phrases. This needs no dictionary and misses no match.

use tantivy::tokenizer::{Token, TokenStream, Tokenizer};
use unicode_normalization::char::{decompose_compatible, is_combining_mark};

/// Longer words are truncated to about this length.
const WORD_BYTES_MAX: usize = 128;

#[derive(Clone, Default)]
pub(crate) struct WordTokenizer(Token);

impl Tokenizer for WordTokenizer {
    type TokenStream<'a> = Words<'a>;

    fn token_stream<'a>(&'a mut self, text: &'a str) -> Words<'a> {
        self.0.reset();
        Words {
            text,
            token: &mut self.0,
            last: Class::Separator,
        }
    }
}

pub(crate) fn words(text: &str) -> Vec<Token> {
    let mut all = Vec::new();
    WordTokenizer::default()
        .token_stream(text)
        .process(&mut |word| all.push(word.clone()));
    all
}

pub(crate) struct Words<'a> {
    text: &'a str,
    token: &'a mut Token,
    /// The class of the previous word's first character.
    last: Class,
}

impl Words<'_> {
    /// Reads the next word byte by byte, which is much faster than the general case. Returns `false` unless the word
    /// and the characters around it are ASCII.
    fn advance_in_ascii(&mut self) -> bool {
        let (token, bytes) = (&mut *self.token, self.text.as_bytes());
        let run_end = |from: usize, is_letter: bool| {
            let ends = |byte: &u8| !byte.is_ascii() || byte.is_ascii_alphanumeric() != is_letter;
            bytes[from..].iter().position(ends).map_or(bytes.len(), |at| from + at)
        };
        let start = run_end(token.offset_to, false);
        let end = run_end(start, true);
        if start == end || bytes.get(end).is_some_and(|byte| !byte.is_ascii()) {
            return false;
        }
        token.text.clear();
        token.text.push_str(&self.text[start..end.min(start + WORD_BYTES_MAX)]);
        token.text.make_ascii_lowercase();
        (token.offset_from, token.offset_to) = (start, end);
        token.position = token.position.wrapping_add(1);
        self.last = Class::Letter;
        true
    }

    fn advance_in_any_script(&mut self) -> bool {
        let token = &mut *self.token;
        let from = token.offset_to;
        let mut rest = self.text[from..]
            .char_indices()
            .map(|(at, c)| (from + at, c, class_of(c)));
        let Some((start, first, kind)) = rest.find(|(.., class)| matches!(class, Class::Letter | Class::Single)) else {
            return false;
        };
        token.text.clear();
        fold(first, &mut token.text);
        (token.offset_from, token.offset_to) = (start, self.text.len());
        for (at, c, class) in rest {
            if class != Class::Mark && (kind, class) != (Class::Letter, Class::Letter) {
                token.offset_to = at;
                break;
            }
            if token.text.len() < WORD_BYTES_MAX {
                fold(c, &mut token.text);
            }
        }
        // If a separator lies between two single-character words, leave one position unused. So the phrase 北京 is not
        // found in "东北,京城".
        let is_apart = start > from && (self.last, kind) == (Class::Single, Class::Single);
        token.position = token.position.wrapping_add(1 + usize::from(is_apart));
        self.last = kind;
        true
    }
}

impl TokenStream for Words<'_> {
    fn advance(&mut self) -> bool {
        self.advance_in_ascii() || self.advance_in_any_script()
    }

    fn token(&self) -> &Token {
        self.token
    }

    fn token_mut(&mut self) -> &mut Token {
        self.token
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    /// A letter or a digit.
    Letter,
    /// A character that is a word by itself.
    Single,
    /// A combining character, which is part of the character before it.
    Mark,
    Separator,
}

#[inline]
fn class_of(c: char) -> Class {
    match c {
        'a'..='z' | 'A'..='Z' | '0'..='9' => Class::Letter,
        '\0'..='\x7f' => Class::Separator,
        _ => class_beyond_ascii(c),
    }
}

fn class_beyond_ascii(c: char) -> Class {
    match u32::from(c) {
        // The trailing jamo of a decomposed Hangul syllable, and the voicing marks of half-width kana.
        0x1160..=0x11ff | 0xff9e..=0xff9f => Class::Mark,
        _ if is_ignored(c) || is_combining_mark(c) => Class::Mark,
        // Emoji.
        0x2600..=0x27bf | 0x2b00..=0x2bff | 0x1f000..=0x1faff => Class::Single,
        _ if !c.is_alphanumeric() => Class::Separator,
        // Thai and Lao, Burmese, Khmer.
        0x0e00..=0x0eff | 0x1000..=0x109f | 0x1780..=0x17ff => Class::Single,
        // Chinese, Japanese and Korean.
        0x1100..=0x115f | 0x3000..=0x9fff | 0xac00..=0xd7ff | 0xf900..=0xfaff | 0xff66..=0xffdc | 0x20000..=0x3ffff => {
            Class::Single
        }
        _ => Class::Letter,
    }
}

/// Returns whether `c` is a mark that people omit when typing. Other marks, such as the vowels of Indian scripts,
/// distinguish words.
fn is_ignored(c: char) -> bool {
    match u32::from(c) {
        // Accents.
        0x0300..=0x036f | 0x1ab0..=0x1aff | 0x1dc0..=0x1dff | 0x20d0..=0x20ff | 0xfe20..=0xfe2f => true,
        // The vowels of Hebrew and Arabic.
        0x0591..=0x06ff => is_combining_mark(c),
        // The soft hyphen, joiners, variation selectors and skin tones.
        0x00ad | 0x200c..=0x200d | 0xfe00..=0xfe0f | 0xe0100..=0xe01ef | 0x1f3fb..=0x1f3ff => true,
        _ => false,
    }
}

#[inline]
fn fold(c: char, word: &mut String) {
    match c.is_ascii() {
        true => word.push(c.to_ascii_lowercase()),
        false => fold_beyond_ascii(c, word),
    }
}

fn fold_beyond_ascii(c: char, word: &mut String) {
    decompose_compatible(c, |part| {
        for lower in part.to_lowercase().filter(|c| !is_ignored(*c)) {
            // Unicode has no decomposition for these letters.
            match lower {
                'ß' => word.push_str("ss"),
                'æ' => word.push_str("ae"),
                'œ' => word.push_str("oe"),
                'đ' => word.push('d'),
                'ħ' => word.push('h'),
                'ı' => word.push('i'),
                'ł' => word.push('l'),
                'ø' => word.push('o'),
                'ς' => word.push('σ'),
                other => word.push(other),
            }
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If the two code paths differed, a search could miss words in an existing index, or words next to an accented
    /// character.
    #[test]
    fn the_ascii_fast_path_gives_the_same_words() {
        let long = "Z".repeat(WORD_BYTES_MAX + 1);
        let pieces = ["", "a", "B7", " ", ", ", "é", "\u{301}", "北", "—", &long];
        for number in 0..pieces.len().pow(4) {
            let piece = |index: u32| pieces[number / pieces.len().pow(index) % pieces.len()];
            let text: String = (0..4).map(piece).collect();
            let (mut splitter, mut expected) = (WordTokenizer::default(), Vec::new());
            let mut stream = splitter.token_stream(&text);
            while stream.advance_in_any_script() {
                expected.push(stream.token().clone());
            }
            assert_eq!(words(&text), expected, "{text:?}");
        }
    }
}
