//! Inspects canonical JSON text without parsing it.

/// A JSON text with the lengths of its arrays and objects. The lengths make a traversal to any depth take linear time.
pub(crate) struct Outline<'a> {
    text: &'a str,
    /// One extent for each array and object, ordered by start offset.
    extents: Vec<Extent>,
}

/// The size of an array or object. `u32` is enough, because canonical text is shorter than 4 GiB.
#[derive(Clone, Copy, Default)]
struct Extent {
    bytes: u32,
    /// The number of arrays and objects nested in it at any depth, including itself.
    count: u32,
}

/// A value in an [`Outline`]. The default has an empty text and represents an absent value.
#[derive(Clone, Copy, Default)]
pub(crate) struct JsonSlice<'a> {
    pub(crate) text: &'a str,
    extents: &'a [Extent],
}

impl<'a> Outline<'a> {
    pub(crate) fn of(text: &'a str) -> Self {
        let (mut extents, mut open) = (Vec::new(), Vec::new());
        for (at, byte) in punctuation(text) {
            if matches!(byte, b'[' | b'{') {
                open.push((extents.len(), at));
                extents.push(Extent::default());
            } else if matches!(byte, b']' | b'}') {
                let (index, start) = open.pop().expect("canonical text is JSON");
                let (bytes, count) = ((at + 1 - start) as u32, (extents.len() - index) as u32);
                extents[index] = Extent { bytes, count };
            }
        }
        Self { text, extents }
    }

    pub(crate) fn root(&self) -> JsonSlice<'_> {
        JsonSlice {
            text: self.text,
            extents: &self.extents,
        }
    }
}

impl JsonSlice<'_> {
    /// Returns the elements of an array, or the alternating quoted keys and values of an object. Other values have no
    /// children.
    pub(crate) fn children(self) -> impl Iterator<Item = Self> {
        let (mut rest, mut extents) = match self.extents.split_first() {
            Some((_own, inner)) => (&self.text[1..self.text.len() - 1], inner),
            None => ("", self.extents),
        };
        std::iter::from_fn(move || {
            let (bytes, count) = match rest.bytes().next()? {
                b'[' | b'{' => (extents[0].bytes as usize, extents[0].count as usize),
                _ => (punctuation(rest).next().map_or(rest.len(), |(at, _)| at), 0),
            };
            let child = Self {
                text: &rest[..bytes],
                extents: &extents[..count],
            };
            (rest, extents) = (rest.get(bytes + 1..).unwrap_or_default(), &extents[count..]);
            Some(child)
        })
    }
}

/// Estimates how many bytes a JSON text may grow by in canonical form: `1e15` becomes `1000000000000000.0`, and `-0`
/// becomes `-0.0`. Numbers inside strings are counted too, because canonicalization parses a string as JSON if it is
/// under `serde_json`'s private `RawValue` key.
pub(crate) fn growth(text: &[u8]) -> usize {
    let of_one = |bytes: &[u8]| match bytes {
        [b'0'..=b'9', b'e' | b'E', b'0'..=b'9' | b'+' | b'-'] => 14,
        [b'-', b'0', _] => 2,
        _ => 0,
    };
    text.windows(3).map(of_one).sum()
}

/// Returns the maximum nesting depth of arrays and objects.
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

/// Returns all numbers in the text, at any depth.
pub(crate) fn numbers(text: &str) -> impl Iterator<Item = f64> {
    let mut start = 0;
    let ends = punctuation(text).map(|(at, _)| at).chain([text.len()]);
    ends.filter_map(move |end| {
        let start = std::mem::replace(&mut start, end + 1);
        let is_number = start < end && matches!(text.as_bytes()[start], b'-' | b'0'..=b'9');
        is_number.then(|| text[start..end].parse().ok())?
    })
}

/// Returns the brackets, braces, commas and colons outside strings, with their offsets.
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

    fn children(part: JsonSlice<'_>) -> Vec<&str> {
        part.children().map(|child| child.text).collect()
    }

    /// The inner values are overwritten with unbalanced quotes, which would break a traversal that read them.
    #[test]
    fn a_level_is_walked_without_reading_the_levels_below() {
        let mut outline = Outline::of(r#"[[[1],22],{"a":3},4]"#);
        outline.text = r#"[["??????,{"?????,4]"#;
        assert_eq!(children(outline.root()), [r#"["??????"#, r#"{"?????"#, "4"]);
    }

    #[test]
    fn no_number_grows_more_than_is_counted() {
        for mantissa in ["0", "-0", "1", "-9", "12", "0.1", "1.25"] {
            let exponents = (0..30).flat_map(|n| [format!("e{n}"), format!("E+{n}"), format!("e-{n}")]);
            for exponent in exponents.chain([String::new()]) {
                let text = format!("[{mantissa}{exponent}]");
                let canonical = quorate_state_machine::Command::canonical_json(&text, 100)
                    .unwrap()
                    .unwrap();
                assert!(canonical.len() <= text.len() + growth(text.as_bytes()), "{text}");
            }
        }
    }

    #[test]
    fn punctuation_in_strings_is_ignored() {
        let text = r#"{"a\"[":[1,{"b":-2.5}],"c":"\\","d":"],7:{","e":[],"f":1e+30}"#;
        let expected = r#""a\"[" [1,{"b":-2.5}] "c" "\\" "d" "],7:{" "e" [] "f" 1e+30"#;
        assert_eq!(children(Outline::of(text).root()).join(" "), expected);
        assert_eq!((depth(text), numbers(text).collect()), (3, vec![1.0, -2.5, 1e30]));
        assert_eq!((depth("7"), numbers("7").collect()), (0, vec![7.0]));
        for childless in ["", "7", "\"[1]\"", "[]", "{}"] {
            assert_eq!(children(Outline::of(childless).root()).len(), 0, "{childless}");
        }
    }
}
