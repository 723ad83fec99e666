//! Finds the link that gets a preview at cluster version 6. Apply depends on it, so it never changes.

use super::LINK_BYTES_MAX;

/// Returns the first `http` or `https` link that is not between backticks.
pub(super) fn first(mut text: &str) -> Option<&str> {
    // Code ends with as many backticks as it began with.
    let mut opened_with = 0;
    while !text.is_empty() {
        let (part, rest) = text.split_at(text.find('`').unwrap_or(text.len()));
        let mut candidates = part.match_indices("http").map(|(at, _)| &part[at..]);
        if opened_with == 0
            && let Some(found) = candidates.find(|it| it.starts_with("https://") || it.starts_with("http://"))
        {
            let link = until_end(found);
            return (link.len() <= LINK_BYTES_MAX).then_some(link);
        }
        text = rest.trim_start_matches('`');
        match rest.len() - text.len() {
            count if opened_with == 0 => opened_with = count,
            count if opened_with == count => opened_with = 0,
            _ => {}
        }
    }
    None
}

/// Cuts off what follows the link with which the text begins.
fn until_end(text: &str) -> &str {
    let mut depth = 0;
    let end = text.find(|letter: char| {
        depth += i32::from("([".contains(letter)) - i32::from(")]".contains(letter));
        depth < 0 || letter <= ' ' || "<>\"|\u{a0}\u{3000}，。；：！？、（）「」“”".contains(letter)
    });
    text[..end.unwrap_or(text.len())].trim_end_matches(['.', ',', ';', ':', '!', '?', '\'', '*', '~'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_ends_before_punctuation_and_is_not_in_code() {
        let link = "https://a.example/Tea_(meal)?x=1#y";
        for text in [
            "@",
            "See @.",
            "(@), http://b",
            "[http](@)",
            "**@**",
            "看@。好",
            "``a ` http://b`` <@>",
        ] {
            assert_eq!(first(&text.replace('@', link)), Some(link), "{text}");
        }
        for text in ["", "http", "ftp://a", "`@`", "```\n`a` @\n```"] {
            assert_eq!(first(&text.replace('@', link)), None, "{text}");
        }
    }
}
