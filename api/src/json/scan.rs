//! Looks into canonical JSON text without parsing it.

/// The elements of an array. Of an object, its quoted keys and its values in turn. Nothing of other values.
pub(crate) fn children(text: &str) -> impl Iterator<Item = &str> {
    let is_filled = text.starts_with(['[', '{']) && text.len() > 2;
    let (mut depth, mut start) = (0, 1);
    punctuation(if is_filled { text } else { "" }).filter_map(move |(at, byte)| {
        match byte {
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth -= 1,
            _ => {}
        }
        let ends_child = depth == 0 || depth == 1 && matches!(byte, b',' | b':');
        ends_child.then(|| &text[std::mem::replace(&mut start, at + 1)..at])
    })
}

/// How many arrays and objects are inside each other.
pub(crate) fn depth(text: &str) -> usize {
    let (mut depth, mut deepest) = (0, 0);
    for (_, byte) in punctuation(text) {
        match byte {
            b'[' | b'{' if depth == deepest => (depth, deepest) = (depth + 1, depth + 1),
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth -= 1,
            _ => {}
        }
    }
    deepest
}

/// All numbers, at any depth.
pub(crate) fn numbers(text: &str) -> impl Iterator<Item = f64> {
    let mut start = 0;
    let ends = punctuation(text).map(|(at, _)| at).chain([text.len()]);
    ends.filter_map(move |end| {
        let start = std::mem::replace(&mut start, end + 1);
        let is_number = start < end && matches!(text.as_bytes()[start], b'-' | b'0'..=b'9');
        is_number.then(|| text[start..end].parse().ok())?
    })
}

/// Brackets, braces, commas and colons outside of strings, with their offsets.
fn punctuation(text: &str) -> impl Iterator<Item = (usize, u8)> {
    let (bytes, mut at) = (text.as_bytes(), 0);
    std::iter::from_fn(move || {
        let mut in_string = false;
        while at < bytes.len() {
            let byte = bytes[at];
            at += 1;
            match byte {
                b'"' => in_string = !in_string,
                b'\\' => at += 1,
                b'[' | b']' | b'{' | b'}' | b',' | b':' if !in_string => return Some((at - 1, byte)),
                _ => {}
            }
        }
        None
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_stands_in_strings_does_not_count() {
        let text = r#"{"a\"[":[1,{"b":-2.5}],"c":"\\","d":"],7:{","e":[],"f":1e+30}"#;
        let expected = r#""a\"[" [1,{"b":-2.5}] "c" "\\" "d" "],7:{" "e" [] "f" 1e+30"#;
        assert_eq!(children(text).collect::<Vec<_>>().join(" "), expected);
        assert_eq!((depth(text), numbers(text).collect()), (3, vec![1.0, -2.5, 1e30]));
        assert_eq!((depth("7"), numbers("7").collect()), (0, vec![7.0]));
        for childless in ["", "7", "\"[1]\"", "[]", "{}"] {
            assert_eq!(children(childless).count(), 0, "{childless}");
        }
    }
}
