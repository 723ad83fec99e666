//! Makes a user's text safe to put among our own words.

use std::sync::LazyLock;

use quorate_state_machine::chat::push::content::Person;
use regex::Regex;
use unicode_normalization::char::is_combining_mark;

/// More combining marks in a row than any script needs would draw over the lines around them.
const MARKS_MAX: usize = 8;
const NAME_CHARS_MAX: usize = 64;

static VISIBLE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"[^\s\x{2800}\p{Default_Ignorable_Code_Point}]").expect("the pattern is valid"));

/// Returns the text as one line of at most `chars_max` characters and `…`. It cannot reverse the text around it.
pub(crate) fn line(text: &str, chars_max: usize) -> String {
    let mut marks = 0;
    let kept = text.chars().filter(|sign| !is_bidi_control(*sign)).filter(|sign| {
        marks = if is_combining_mark(*sign) { marks + 1 } else { 0 };
        marks <= MARKS_MAX
    });
    // The Braille blank is no white space, but pads a line as well.
    let is_blank = |sign: char| sign.is_control() || sign == '\u{2800}';
    let kept: String = kept.map(|sign| if is_blank(sign) { ' ' } else { sign }).collect();
    let mut line = kept.split_whitespace().collect::<Vec<_>>().join(" ");
    cut(&mut line, chars_max);
    line
}

pub(crate) fn cut(text: &mut String, chars_max: usize) {
    if let Some((end, _)) = text.char_indices().nth(chars_max) {
        text.replace_range(end.., "…");
    }
}

/// Returns the display name, or the user name if the display name is blank.
pub(crate) fn name_of(person: &Person) -> String {
    let shown = line(&person.display_name, NAME_CHARS_MAX);
    match VISIBLE.is_match(&shown) {
        true => shown,
        false => line(&person.user, NAME_CHARS_MAX),
    }
}

/// Prepares a [`line`] for being joined with others. A right-to-left text would reorder its neighbours otherwise.
pub(crate) fn isolated(line: &str) -> String {
    let is_right_to_left =
        |sign| matches!(sign, '\u{590}'..='\u{8ff}' | '\u{fb1d}'..='\u{fdff}' | '\u{fe70}'..='\u{fefc}');
    match line.contains(is_right_to_left) {
        true => format!("\u{2068}{line}\u{2069}"),
        false => line.to_owned(),
    }
}

fn is_bidi_control(sign: char) -> bool {
    matches!(sign, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}
