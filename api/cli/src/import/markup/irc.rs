//! Converts the control codes with which IRC clients format text. Colours are dropped.

use quorate_client::wire::Attributes;
use quorate_state_machine::limits::TEXT_BYTES_MAX;

use super::{Form, Piece, Style, has_formatting, markdown, merged};

const BOLD: char = '\u{2}';
const COLOUR: char = '\u{3}';
const RESET: char = '\u{f}';
const MONOSPACE: char = '\u{11}';
const REVERSE: char = '\u{16}';
const ITALIC: char = '\u{1d}';
const STRUCK: char = '\u{1e}';
const UNDERLINED: char = '\u{1f}';
const CODES: [char; 8] = [BOLD, COLOUR, RESET, MONOSPACE, REVERSE, ITALIC, STRUCK, UNDERLINED];

/// Returns the text and the attributes of the message for a line.
pub(in crate::import) fn convert(line: &str) -> (String, Option<Attributes>) {
    let (mut pieces, mut active) = (Vec::new(), String::new());
    let codes = std::iter::once(RESET).chain(line.chars().filter(|c| CODES.contains(c)));
    for (code, mut text) in codes.zip(line.split(CODES)) {
        match code {
            RESET => active.clear(),
            COLOUR => text = after_colour(text),
            _ if active.contains(code) => active.retain(|c| c != code),
            _ => active.push(code),
        }
        let style = Style {
            form: if active.contains(MONOSPACE) {
                Form::Code
            } else {
                Form::Words
            },
            is_bold: active.contains(BOLD),
            is_italic: active.contains([ITALIC, UNDERLINED]),
            is_struck: active.contains(STRUCK),
            ..Style::default()
        };
        pieces.push(Piece {
            style,
            ..Piece::words(text)
        });
    }
    let pieces = merged(pieces);
    let plain: String = pieces.iter().map(|piece| piece.text.as_str()).collect();
    match has_formatting(&pieces).then(|| markdown::write(pieces)) {
        Some(text) if text.len() <= TEXT_BYTES_MAX => (text, Some(markdown::attributes())),
        _ => (plain, None),
    }
}

/// Skips the number of a colour, and that of its background.
fn after_colour(text: &str) -> &str {
    let digits = |text: &str| text.bytes().take(2).take_while(u8::is_ascii_digit).count();
    let rest = &text[digits(text)..];
    match rest.strip_prefix(',') {
        Some(background) if digits(text) > 0 && digits(background) > 0 => &background[digits(background)..],
        _ => rest,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_become_markdown_and_signs_stay() {
        for (line, text, is_markdown) in [
            (" *a* `b`", " *a* `b`", false),
            ("\u{3}04,123 red\u{3},5", "3 red,5", false),
            (
                "\u{2}high \u{2}*.log \u{1d}tide\u{f}!",
                r"**high** \*.log *tide*!",
                true,
            ),
        ] {
            assert_eq!(convert(line), (text.to_owned(), is_markdown.then(markdown::attributes)));
        }
    }
}
