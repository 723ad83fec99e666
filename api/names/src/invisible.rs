//! Detects invisible characters, which can make a name look like another user's name.

use std::str::Chars;

use icu_properties::CodePointSetData;
use icu_properties::props::{BinaryProperty, DefaultIgnorableCodePoint, Emoji, ExtendedPictographic, Ideographic};
use unicode_normalization::char::{canonical_combining_class, is_combining_mark};

/// The combining class of viramas, the signs that remove a letter's inherent vowel.
const VIRAMA: u8 = 9;
const KEYCAP: char = '\u{20e3}';
const BLACK_FLAG: char = '\u{1f3f4}';
const END_OF_TAGS: char = '\u{e007f}';

/// Yields each character with a flag that is `true` if the character is invisible and not legitimate in its context.
/// Removing the flagged characters leaves a text in which none is flagged.
pub fn characters(text: &str) -> impl Iterator<Item = (char, bool)> {
    let mut before = None;
    let mut rest = text.chars();
    std::iter::from_fn(move || {
        let c = rest.next()?;
        let unseen = is_invisible(c) && !is_legitimate(before, c, rest.clone());
        if !unseen {
            before = Some(c);
        }
        Some((c, unseen))
    })
}

/// Returns whether `c` is invisible. `DefaultIgnorableCodePoint` covers most cases, including direction marks, but not
/// the Braille blank, the null notehead or the annotation characters.
fn is_invisible(c: char) -> bool {
    !c.is_ascii()
        && (is::<DefaultIgnorableCodePoint>(c) || matches!(c, '\u{2800}' | '\u{1d159}' | '\u{fff9}'..='\u{fffb}'))
}

/// Returns whether the invisible character `c` is legitimate here. Some scripts and emoji need such characters, because
/// they change how the text is displayed.
fn is_legitimate(before: Option<char>, c: char, mut rest: Chars<'_>) -> bool {
    let Some(before) = before else {
        return false;
    };
    let after = rest.clone().next();
    match c {
        // Joiners, as used in Persian or Hindi. After a virama they may also end a word (RFC 5892, appendix A).
        '\u{200c}' | '\u{200d}' => {
            let in_word = is_word_char(before) && after.is_some_and(is_word_char);
            let in_emoji = c == '\u{200d}' && is_emoji_char(before) && after.is_some_and(is::<ExtendedPictographic>);
            in_word || in_emoji || canonical_combining_class(before) == VIRAMA
        }
        '\u{fe0e}' | '\u{fe0f}' if before.is_ascii() => after == Some(KEYCAP),
        '\u{fe0e}' | '\u{fe0f}' if is::<Emoji>(before) => true,
        // Variation selectors for Chinese characters, as in Japanese names, and for Mongolian letters.
        '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}' => is::<Ideographic>(before),
        '\u{180b}'..='\u{180f}' => matches!(before, '\u{1820}'..='\u{18aa}'),
        // Tag characters, as in the flags of England, Scotland and Wales.
        END_OF_TAGS => is_tag(before),
        c if is_tag(c) => (before == BLACK_FLAG || is_tag(before)) && rest.find(|c| !is_tag(*c)) == Some(END_OF_TAGS),
        _ => false,
    }
}

fn is_word_char(c: char) -> bool {
    c.is_alphabetic() || is_combining_mark(c) && !is::<DefaultIgnorableCodePoint>(c)
}

fn is_emoji_char(c: char) -> bool {
    !c.is_ascii() && is::<Emoji>(c) || matches!(c, '\u{fe0f}' | END_OF_TAGS)
}

fn is_tag(c: char) -> bool {
    matches!(c, '\u{e0020}'..='\u{e007e}')
}

fn is<P: BinaryProperty>(c: char) -> bool {
    CodePointSetData::new::<P>().contains(c)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flagged(text: &str) -> String {
        characters(text).filter(|(_, unseen)| *unseen).map(|(c, _)| c).collect()
    }

    #[test]
    fn what_is_seen_stays() {
        for name in [
            "kim",
            "[Nick]|away",
            "張三",
            "می\u{200c}خواهم",
            "श\u{94d}\u{200d}र",
            // Ends with a joiner, as in older Malayalam spelling.
            "മോഹന\u{d4d}\u{200d}",
            "❤\u{fe0f}",
            "👩\u{200d}🚀",
            "👩🏽\u{200d}❤\u{fe0f}\u{200d}👨",
            "🏳\u{fe0f}\u{200d}🌈",
            "1\u{fe0f}\u{20e3}",
            "🏴\u{e0067}\u{e0062}\u{e0065}\u{e006e}\u{e0067}\u{e007f}",
            // A variant of a character, as used in a family name.
            "葛\u{e0100}城",
            "ᠠ\u{180b}",
        ] {
            assert_eq!(flagged(name), "", "{name}");
        }
    }

    #[test]
    fn invisible_characters_are_flagged() {
        for c in [
            '\u{ad}',
            '\u{34f}',
            '\u{61c}',
            '\u{115f}',
            '\u{180e}',
            '\u{200b}',
            '\u{200e}',
            '\u{202e}',
            '\u{2060}',
            '\u{2066}',
            '\u{2800}',
            '\u{3164}',
            '\u{fe0f}',
            '\u{feff}',
            '\u{ffa0}',
            '\u{e0061}',
            '\u{e0100}',
        ] {
            for name in [format!("kim{c}"), format!("{c}kim"), format!("k{c}im")] {
                assert_eq!(flagged(&name), c.to_string(), "{}", name.escape_unicode());
            }
        }
        for name in ["kim\u{200d}", "\u{200c}kim", "7\u{200d}7", "1\u{fe0f}", "😀\u{200c}"] {
            assert_eq!(flagged(name).chars().count(), 1, "{}", name.escape_unicode());
        }
        // One joiner too many, and a flag whose tags lack the terminator.
        assert_eq!(flagged("k\u{200d}\u{200d}m").chars().count(), 1);
        assert_eq!(flagged("🏴\u{e0067}\u{e0062}").chars().count(), 2);
    }
}
