//! Folding gives the same text to spellings that differ only by case, accents or keyboard. If you change the rules,
//! increase `FORMAT` in `step.rs`.
//!
//! Most rules come from the Unicode data in ICU, and from tantivy's port of Lucene's folding of Latin letters. Neither
//! relates the letters that [`fold_variant`] lists.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use icu_properties::props::{DefaultIgnorableCodePoint, GeneralCategory, Script};
use icu_properties::{CodePointMapData, CodePointSetData};
use tantivy::tokenizer::{AsciiFoldingFilter, RawTokenizer, TokenFilter, TokenStream, Tokenizer};
use unicode_normalization::char::{decompose_compatible, is_combining_mark};

pub(crate) const ZERO_WIDTH_SPACE: char = '\u{200b}';

/// The ASCII forms of Latin letters, such as `ø` and `þ`, and of the digits of all scripts.
static ASCII_FORMS: LazyLock<BTreeMap<char, String>> = LazyLock::new(|| {
    let mut forms = BTreeMap::new();
    let mut filter = AsciiFoldingFilter.transform(RawTokenizer::default());
    let latin = CodePointMapData::<Script>::new().iter_ranges_for_value(Script::Latin);
    for letter in latin.flatten().filter_map(char::from_u32) {
        let text = letter.to_string();
        if let Some(form) = filter.token_stream(&text).next().filter(|form| form.text.is_ascii()) {
            forms.insert(letter, form.text.to_ascii_lowercase());
        }
    }
    // Unicode guarantees that decimal digits come in runs from 0 to 9.
    for run in CodePointMapData::<GeneralCategory>::new().iter_ranges_for_value(GeneralCategory::DecimalNumber) {
        let digits = run.filter_map(char::from_u32).zip(('0'..='9').cycle());
        forms.extend(digits.map(|(digit, value)| (digit, value.to_string())));
    }
    forms
});

/// Appends the folded form of `c` to `word`.
#[inline]
pub(crate) fn fold(c: char, word: &mut String) {
    match c.is_ascii() {
        true => word.push(c.to_ascii_lowercase()),
        false => fold_beyond_ascii(c, word),
    }
}

fn fold_beyond_ascii(c: char, word: &mut String) {
    decompose_compatible(c, |part| {
        if is_ignored(part) {
            return;
        }
        // The conversion to upper case first joins letters that share a capital, such as `ς` and `σ`.
        for lower in part.to_uppercase().flat_map(char::to_lowercase) {
            match ASCII_FORMS.get(&lower) {
                Some(form) => word.push_str(form),
                None => fold_variant(lower, word),
            }
        }
    });
}

/// Folds the letters for which keyboards or input methods produce different characters.
fn fold_variant(c: char, word: &mut String) {
    let shifted = |by: i32| char::from_u32(u32::from(c).wrapping_add_signed(by)).unwrap_or(c);
    match c {
        // The forms of alef, yeh, kaf and heh on Arabic, Persian, Urdu and Kurdish keyboards.
        '\u{671}' => word.push('\u{627}'),
        '\u{649}' | '\u{6cc}' | '\u{6d2}' => word.push('\u{64a}'),
        '\u{6a9}' => word.push('\u{643}'),
        '\u{629}' | '\u{6be}' | '\u{6c1}' | '\u{6c3}' | '\u{6d5}' => word.push('\u{647}'),
        // Hebrew final letters, so that the beginning of a word matches.
        '\u{5da}' | '\u{5dd}' | '\u{5df}' | '\u{5e3}' | '\u{5e5}' => word.push(shifted(1)),
        // Katakana becomes hiragana.
        '\u{30a1}'..='\u{30f6}' => word.push(shifted(-0x60)),
        // Older Malayalam keyboards type a chillu as a consonant, a virama and a joiner.
        '\u{d7a}'..='\u{d7f}' => word.extend([['ണ', 'ന', 'ര', 'ല', 'ള', 'ക'][c as usize - 0xd7a], '\u{d4d}']),
        _ => word.push(c),
    }
}

/// Returns whether `c` is invisible, or a mark that people omit when typing. Other marks, such as the vowels of Indian
/// scripts, distinguish words.
pub(crate) fn is_ignored(c: char) -> bool {
    match c {
        // The voicing marks of kana distinguish words, and the zero-width space separates them.
        '\u{3099}' | '\u{309a}' | ZERO_WIDTH_SPACE => false,
        // The Arabic tatweel, the Devanagari nukta, and skin tones.
        '\u{640}' | '\u{93c}' | '\u{1f3fb}'..='\u{1f3ff}' => true,
        _ if CodePointSetData::new::<DefaultIgnorableCodePoint>().contains(c) => true,
        _ => {
            let optional = [
                Script::Inherited,
                Script::Arabic,
                Script::Cyrillic,
                Script::Hebrew,
                Script::Syriac,
            ];
            is_combining_mark(c) && optional.contains(&CodePointMapData::<Script>::new().get(c))
        }
    }
}
