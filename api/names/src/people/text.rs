//! Finds the people in text without columns, such as `Ann Lee <ann@example.org>; ben@example.org`.

use super::{Entry, PIECES_MAX};

/// The signs that end an address, beside white space.
const BOUNDARIES: &str = "<>()[],;:|\"“”„«»";
const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];

pub(super) fn entries(text: &str) -> Vec<Entry> {
    let (mut entries, mut lines) = (Vec::new(), (1..).zip(text.lines()).peekable());
    while let Some((number, line)) = lines.next().filter(|_| entries.len() < PIECES_MAX) {
        // Mail programs break a long line between a name and its address.
        let rest = lines.next_if(|(_, next)| next.trim_start().starts_with('<') && !line.trim_end().ends_with('>'));
        match rest {
            Some((_, rest)) => entries.extend(of_line(number, &format!("{line} {rest}"))),
            None => entries.extend(of_line(number, line)),
        }
    }
    entries
}

pub(super) fn of_line(line: usize, text: &str) -> Vec<Entry> {
    let parts = parts(without_label(text));
    if parts.len() == PIECES_MAX {
        return vec![Entry::refused(line, "", text, "the line is too long")];
    }
    let with_address = parts.iter().filter(|part| part.contains('@')).count();
    // A line with one bare address is a row of a table, and its other cells describe the person.
    let is_row = with_address == 1 && !text.contains('<');
    let (mut entries, mut pending) = (Vec::new(), Vec::<&str>::new());
    for part in &parts {
        if !part.contains('@') {
            match is_domain(part) {
                true => entries.push(Entry::address(line, "", part)),
                false => pending.push(part),
            }
            continue;
        }
        let mut found = of_part(line, part, parts.len() > 1);
        // Outlook writes `Lee, Ann <ann@example.org>` without quotation marks.
        if let Some(first) = found.first_mut().filter(|first| !is_row && !first.name.is_empty())
            && let Some(surname) = pending.pop()
        {
            first.rename(&format!("{surname}, {}", first.name));
        }
        if !is_row {
            entries.extend(pending.drain(..).map(|part| Entry::without_address(line, part)));
        }
        entries.append(&mut found);
    }
    if with_address == 0 && entries.is_empty() && !pending.is_empty() {
        entries.push(Entry::without_address(line, text));
    } else if !is_row {
        entries.extend(pending.iter().map(|part| Entry::without_address(line, part)));
    } else if let Some(entry) = entries
        .iter_mut()
        .find(|it| it.text.contains('@') && it.name.is_empty())
    {
        entry.rename(&pending.into_iter().map(unquoted).collect::<Vec<_>>().join(" "));
    }
    entries
}

/// Returns the addresses between two separators. A domain without a dot may have been cut by one, if `is_cut`.
pub(super) fn of_part(line: usize, part: &str, is_cut: bool) -> Vec<Entry> {
    // In `"ann@old.example" <ann@example.org>`, only the second is the address.
    let (outside, inside) = match part.split_once('<') {
        Some((name, rest)) if part.matches('<').count() == 1 && rest.contains('@') => match rest.split_once('>') {
            Some((inside, after)) if !after.contains('@') => (name, Some(inside.trim())),
            _ => (part, None),
        },
        _ => (part, None),
    };
    if let Some(inside) = inside {
        let name: Vec<_> = words(outside).filter(|word| !word.contains('@')).collect();
        let name = if outside.contains('@') {
            &name.join(" ")
        } else {
            unquoted(outside)
        };
        return vec![Entry::address(line, name, inside.trim_start_matches("mailto:"))];
    }
    let (addresses, name): (Vec<_>, Vec<_>) = words(part).partition(|word| word.contains('@'));
    let is_cut = is_cut || addresses.len() + name.len() > 1;
    let name = if addresses.len() == 1 {
        name.join(" ")
    } else {
        String::new()
    };
    let entry = |word: &str| {
        let word = word.trim_end_matches(['.', '。']);
        let word = unquoted(word.split_once("?subject=").map_or(word, |(address, _)| address));
        match word.rsplit_once('@') {
            Some((_, domain)) if is_cut && !domain.is_empty() && !domain.contains(['.', '。']) => {
                Entry::refused(line, &name, word, "the address has no dot after the @")
            }
            _ => Entry::address(line, &name, word),
        }
    };
    addresses.into_iter().map(entry).collect()
}

/// Splits a line at separators that are outside of quotation marks.
fn parts(line: &str) -> Vec<&str> {
    let has_pairs = line.matches('"').count().is_multiple_of(2);
    let mut is_quoted = false;
    let parts = line.split(|sign: char| {
        is_quoted ^= has_pairs && sign == '"';
        !is_quoted && SEPARATORS.contains(&sign)
    });
    parts
        .map(str::trim)
        .filter(|part| !unquoted(part).is_empty())
        .take(PIECES_MAX)
        .collect()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|sign: char| sign.is_whitespace() || BOUNDARIES.contains(sign));
    words.filter(|word| !matches!(*word, "" | "mailto" | "SMTP" | "=" | "=HYPERLINK" | "-" | "*" | "•"))
}

/// Removes the `To:` of a mail's header.
fn without_label(line: &str) -> &str {
    match line.trim_start().split_once(':') {
        Some((label, rest)) if label.chars().all(char::is_alphabetic) => rest,
        _ => line,
    }
}

/// An apostrophe inside an address, as in `o'neil`, stays.
fn unquoted(text: &str) -> &str {
    text.trim().trim_matches(['"', '\'', '‘', '’', '“', '”', '„']).trim()
}

/// Returns whether the text looks like an address whose `@` is missing.
fn is_domain(text: &str) -> bool {
    let is_ending = |ending: &str| ending.len() > 1 && ending.bytes().all(|sign| sign.is_ascii_lowercase());
    !text.contains([' ', '/']) && text.rsplit_once('.').is_some_and(|(_, ending)| is_ending(ending))
}
