//! Tells a writer's own words from what they quote, because a quotation calls nobody.
//!
//! The result decides the stored mentions of Matrix messages. So no library takes part, and a change of it needs a new
//! cluster version.

use std::collections::BTreeMap;

/// From this version on, a name in a quotation or in code of a Matrix message is no mention.
pub(crate) const QUOTATIONS: u32 = 7;

/// Returns a text without its quoted lines and its code, in linear time. A blank takes the place of each.
pub fn own_words(text: &str) -> String {
    let mut own = String::with_capacity(text.len());
    // The sign and the length of the fence that has opened a block of code.
    let mut fence = None;
    for line in text.lines() {
        let start = without_markers(line);
        match (fence, fence_of(start)) {
            (Some((sign, length)), Some(end)) if end.0 == sign && end.1 >= length => fence = None,
            // People also close a block at the end of its last line.
            (Some(_), _) if line.trim_ascii_end().ends_with("```") => fence = None,
            (Some(_), _) => {}
            (None, Some(opened)) if !start[opened.1..].contains(opened.0) => fence = Some(opened),
            (None, _) if is_quoted(start) => {}
            (None, _) => push_without_code(&mut own, line),
        }
        own.push('\n');
    }
    own
}

/// Removes the indentation, and the bullet or number of a list's item.
fn without_markers(line: &str) -> &str {
    let line = line.trim_ascii_start();
    let unnumbered = line.trim_start_matches(|sign: char| sign.is_ascii_digit());
    let markers: &[&str] = match unnumbered.len() < line.len() {
        true => &[". ", ") "],
        false => &["- ", "* ", "+ "],
    };
    let item = markers.iter().find_map(|marker| unnumbered.strip_prefix(marker));
    item.map_or(line, str::trim_ascii_start)
}

fn fence_of(start: &str) -> Option<(char, usize)> {
    let sign = start.chars().next().filter(|sign| matches!(sign, '`' | '~'))?;
    let length = start.len() - start.trim_start_matches(sign).len();
    (length >= 3).then_some((sign, length))
}

/// `>5 errors`, `>= 2` and `>_<` are no quotations.
fn is_quoted(start: &str) -> bool {
    let rest = start.strip_prefix('>');
    rest.is_some_and(|rest| !rest.starts_with(|sign: char| sign.is_ascii_digit() || "=_.:".contains(sign)))
}

/// Code runs from some backticks to the next equally many. Backticks without such an end are text.
fn push_without_code(own: &mut String, line: &str) {
    let mut runs = Vec::<(usize, usize)>::new();
    for (at, _) in line.match_indices('`') {
        match runs.last_mut() {
            Some((start, length)) if *start + *length == at => *length += 1,
            _ => runs.push((at, 1)),
        }
    }
    let last: BTreeMap<usize, usize> = runs.iter().map(|&(start, length)| (length, start)).collect();
    let (mut from, mut open) = (0, None);
    for (start, length) in runs {
        if open == Some(length) {
            (from, open) = (start + length, None);
        } else if open.is_none() && last[&length] > start {
            own.extend([&line[from..start], " "]);
            open = Some(length);
        }
    }
    own.push_str(&line[from..]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_lines_and_code_are_not_the_writers_words() {
        for (text, own) in [
            ("> @room closed\n\nthe lab too, @ben?", "the lab too, @ben?"),
            ("> @room closed\n@ben see", "@ben see"),
            ("  >@room\n>> @ann\n- > @eve\n2. > @kim", ""),
            ("a > @ben\n>5 errors @ann\n>_< @eve", "a > @ben >5 errors @ann >_< @eve"),
            ("type `@room` or ``a ` @ann``, @ben", "type or , @ben"),
            ("it`s @ben", "it`s @ben"),
            ("```java\n@room\n\n~~~\n@ann\n```\n@ben", "@ben"),
            ("~~~\n@room\n~~~\n@ben", "@ben"),
            ("```\n@room```\n@ben", "@ben"),
            ("```@room``` @ben", "@ben"),
            ("@ben\n```\n@room", "@ben"),
            ("> ```\n@ben 茶`叶`", "@ben 茶"),
        ] {
            let found = own_words(text);
            assert_eq!(found.split_whitespace().collect::<Vec<_>>().join(" "), own, "{text}");
        }
    }
}
