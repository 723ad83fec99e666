//! Reads the file given by `--threads`, which lists the log lines that reply to other lines. A thread consists of a
//! root line, which replies to nothing, and all direct and indirect replies to it.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;

use crate::terminal::exit::Failure;

/// Maps each reply's line number (from 1) to the root line of its thread. Root lines have no entry.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Threads(HashMap<u64, u64>);

impl Threads {
    /// Reads the threads file for a log that has `lines` lines.
    pub(crate) fn read(path: &Path, lines: u64) -> Result<Self, Failure> {
        let wrong = |why: String| Failure::Usage(format!("{}: {why}", path.display()));
        let text = std::fs::read(path).map_err(|error| wrong(format!("failed to read it: {error}")))?;
        let text = String::from_utf8(text).map_err(|_| wrong("it is not UTF-8".to_owned()))?;
        Self::parse(&text, lines).map_err(wrong)
    }

    fn parse(text: &str, lines: u64) -> Result<Self, String> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        // If a line replies to several lines, the earliest of them is its parent.
        let mut parents: BTreeMap<u64, u64> = BTreeMap::new();
        for (n, line) in (1..).zip(text.lines()) {
            let words: Vec<&str> = line.split_whitespace().collect();
            let (parent, answer) = match words[..] {
                [] => continue,
                [parent, answer] | [parent, answer, "-"] => (parent.parse::<u64>(), answer.parse::<u64>()),
                _ => {
                    return Err(format!(
                        "line {n} is malformed: expected a form such as `12 15 -` (log line 15 replies to log line 12)"
                    ));
                }
            };
            let (Ok(parent), Ok(answer)) = (parent, answer) else {
                return Err(format!("line {n} has a value that is not a line number"));
            };
            if parent > answer {
                return Err(format!(
                    "line {n}: line {answer} cannot reply to the later line {parent}"
                ));
            }
            if answer >= lines {
                return Err(format!(
                    "line {n} refers to log line {answer}, but the log has {lines} lines, numbered from 0"
                ));
            }
            let earliest = parents.entry(answer).or_insert(parent);
            *earliest = parent.min(*earliest);
        }
        let mut roots: HashMap<u64, u64> = HashMap::new();
        // The map is in ascending order, so a line's root is known before its replies are visited.
        for (answer, parent) in parents {
            if parent < answer {
                let root = roots.get(&(parent + 1)).copied().unwrap_or(parent + 1);
                roots.insert(answer + 1, root);
            }
        }
        Ok(Self(roots))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the root line of the thread that `line` replies in, or `None` if it is not a reply.
    pub(crate) fn root_of(&self, line: u64) -> Option<u64> {
        self.0.get(&line).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Vec<(u64, u64)> {
        let Threads(roots) = Threads::parse(text, 100).expect("lines of the log");
        let mut roots: Vec<_> = roots.into_iter().collect();
        roots.sort_unstable();
        roots
    }

    #[test]
    fn indirect_replies_belong_to_the_root_line() {
        // The input counts lines from 0, and the result from 1. In the input, line 4 starts a conversation, line 3
        // replies to 0, and line 5 replies to both 3 and 4.
        assert_eq!(parse("0 3 -\n4 4 -\n4 5 -\n3 5 -\n5 9 -\n"), [(4, 1), (6, 1), (10, 1)]);
        assert_eq!(parse("\u{feff}0 1 -\r\n\r\n  1 2\r\n"), [(2, 1), (3, 1)]);
        assert_eq!(parse(""), []);
    }

    #[test]
    fn errors_name_the_problem() {
        for (text, why) in [
            ("0 1 -\n0 1 2 3\n", "line 2 is malformed"),
            ("a 1 -", "line 1 has a value that is not"),
            ("5 1 -", "cannot reply to the later line 5"),
            ("5 100 -", "the log has 100"),
        ] {
            let refused = Threads::parse(text, 100).expect_err(text);
            assert!(refused.contains(why), "{refused}");
        }
    }
}
