//! Parses one line in the simple log format that `--raw` uses. This module does no IO.

/// The time of day that a line shows, in minutes since midnight.
pub(crate) type Minutes = u16;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Line<'a> {
    /// The line's time, or `None` if it shows none.
    pub(crate) clock: Option<Minutes>,
    pub(crate) kind: LineKind<'a>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LineKind<'a> {
    /// `[HH:MM] <nick> text`
    Text { nick: &'a str, text: &'a str },
    /// `[HH:MM]  * nick action`. The text does not include the nick.
    Action { nick: &'a str, text: &'a str },
    /// Any other line. The whole line becomes a system message.
    System { text: &'a str },
}

/// Parses a line, given without its line ending. This never fails. Nicks are trimmed, but texts are not: the text is
/// everything after the single space that follows the nick.
pub(crate) fn parse(line: &str) -> Line<'_> {
    let system = |clock| Line {
        clock,
        kind: LineKind::System { text: line },
    };
    let Some((clock, rest)) = split_clock(line) else {
        return system(None);
    };
    let said = text(rest).or_else(|| action(rest));
    said.map_or_else(
        || system(Some(clock)),
        |said| Line {
            clock: Some(clock),
            kind: said,
        },
    )
}

/// Splits off a leading `[HH:MM]`. Returns the time and the rest of the line.
fn split_clock(line: &str) -> Option<(Minutes, &str)> {
    let (hours, rest) = two_digits(line.strip_prefix('[')?)?;
    let (minutes, rest) = two_digits(rest.strip_prefix(':')?)?;
    let rest = rest.strip_prefix(']')?;
    (hours < 24 && minutes < 60).then_some((hours * 60 + minutes, rest))
}

fn two_digits(text: &str) -> Option<(u16, &str)> {
    let (digits, rest) = text.split_at_checked(2)?;
    // Check the digits first, because `str::parse` would also accept "+1".
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    Some((digits.parse().ok()?, rest))
}

/// Parses ` <nick> text`. The space after the nick is required, even if the text is empty.
fn text(rest: &str) -> Option<LineKind<'_>> {
    let (nick, text) = rest.strip_prefix(" <")?.split_once('>')?;
    let text = text.strip_prefix(' ')?;
    let nick = nick.trim();
    (!nick.is_empty()).then_some(LineKind::Text { nick, text })
}

/// Parses `  * nick action`.
fn action(rest: &str) -> Option<LineKind<'_>> {
    let rest = rest.strip_prefix("  * ")?;
    let (nick, text) = rest.split_once(' ')?;
    let nick = nick.trim();
    (!nick.is_empty()).then_some(LineKind::Action { nick, text })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(clock: Minutes, nick: &'static str, text: &'static str) -> Line<'static> {
        Line {
            clock: Some(clock),
            kind: LineKind::Text { nick, text },
        }
    }

    fn action(clock: Minutes, nick: &'static str, text: &'static str) -> Line<'static> {
        Line {
            clock: Some(clock),
            kind: LineKind::Action { nick, text },
        }
    }

    #[test]
    fn what_people_say() {
        for (line, parsed) in [
            ("[12:18] <ann> good morning", text(738, "ann", "good morning")),
            ("[00:00] <a> b", text(0, "a", "b")),
            ("[23:59] <|b|> x", text(1439, "|b|", "x")),
            // Spaces in the text are kept. Spaces around the nick are padding.
            ("[12:18] <ann>  two spaces ", text(738, "ann", " two spaces ")),
            ("[12:18] <bob[] > padded", text(738, "bob[]", "padded")),
            ("[12:18] <ann> ", text(738, "ann", "")),
            // Only the first bracket ends the nick.
            ("[12:18] <ann> a > b", text(738, "ann", "a > b")),
            (
                "[12:18] <ann> [12:19] <bob> quoted",
                text(738, "ann", "[12:19] <bob> quoted"),
            ),
            ("[12:18] <ann> * bob waves", text(738, "ann", "* bob waves")),
            ("[12:18] <张三> 你好", text(738, "张三", "你好")),
            (
                "[12:18] <a b> a nick with a space",
                text(738, "a b", "a nick with a space"),
            ),
        ] {
            assert_eq!(parse(line), parsed, "{line:?}");
        }
    }

    #[test]
    fn what_people_do() {
        for (line, parsed) in [
            ("[09:02]  * ann waves at bob", action(542, "ann", "waves at bob")),
            ("[09:02]  * ann  waves", action(542, "ann", " waves")),
            ("[09:02]  * ann ", action(542, "ann", "")),
        ] {
            assert_eq!(parse(line), parsed, "{line:?}");
        }
    }

    #[test]
    fn other_lines_become_system_messages() {
        for (line, clock) in [
            ("=== ann [~ann@example.org]  has joined #chat []", None),
            ("=== ann is now known as ann|away", None),
            ("", None),
            (" ", None),
            ("[12:18]", Some(738)),
            ("[12:18] ", Some(738)),
            ("[12:18] * ann waves", Some(738)),
            ("[12:18]  *ann waves", Some(738)),
            ("[12:18]  * ", Some(738)),
            ("[12:18]  * ann", Some(738)),
            ("[12:18] <ann>", Some(738)),
            ("[12:18] <> nobody", Some(738)),
            ("[12:18] < > nobody", Some(738)),
            ("[12:18] <ann>text", Some(738)),
            ("[12:18] <ann text", Some(738)),
            ("[12:18]  <ann> text", Some(738)),
            ("[12:18] ann joined", Some(738)),
            ("[24:00] <ann> text", None),
            ("[12:60] <ann> text", None),
            ("[1:18] <ann> text", None),
            ("[+1:18] <ann> text", None),
            ("[12:18 <ann> text", None),
            (" [12:18] <ann> text", None),
            ("[12:1é] <ann> text", None),
            ("<ann> text", None),
        ] {
            assert_eq!(
                parse(line),
                Line {
                    clock,
                    kind: LineKind::System { text: line }
                },
                "{line:?}"
            );
        }
    }
}
