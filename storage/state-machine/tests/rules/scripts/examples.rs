//! Scripts in the doc comments of commands, in blocks that begin with ` ```script `, and the verb that every command has.
//! With both, a small command is tested without a change in this folder.

use std::ops::Range;
use std::path::{Path, PathBuf};

use bincode::config::standard;
use quorate_state_machine::Command;

use super::{assert_same, diff_against_file, run};
use crate::line::Part;
use crate::world::World;

const OPENING: &str = "\n/// ```script\n";
const CLOSING: &str = "/// ```\n";

pub(crate) struct Example {
    /// The name of the type that the comment belongs to.
    pub(crate) command: String,
    pub(crate) script: String,
    /// The script's lines in its source file.
    bytes: Range<usize>,
}

#[test]
fn examples_give_their_answers() {
    assert!(all().iter().any(|example| example.command == "PinMessage"));
    let mut differences = String::new();
    for (file, mut source) in sources() {
        for example in examples_in(&source).into_iter().rev() {
            let answered = run(&example.script, World::default());
            let comment = |line| format!("/// {line}").trim_end().to_owned() + "\n";
            source.replace_range(example.bytes, &answered.lines().map(comment).collect::<String>());
        }
        differences += &diff_against_file(&file, &source);
    }
    assert_same(&differences);
}

#[test]
fn a_name_with_fields_is_the_same_as_a_verb() {
    for (by_name, by_verb) in [
        ("PinMessage lobby 300 false", "unpin lobby 300"),
        (
            "CreateRoom lobby 1 Some Hall 1 bob None",
            "create-room lobby group title=Hall members=bob",
        ),
    ] {
        assert_eq!(super::envelope(by_name), super::envelope(by_verb));
    }
}

pub(crate) fn all() -> Vec<Example> {
    sources().iter().flat_map(|(_, source)| examples_in(source)).collect()
}

/// Parses the name of a command and its fields in their order, such as `PinMessage lobby 1 true`.
///
/// A word is an unsigned number, `true`, `false`, `None`, `Some` or else a text. A list begins with its length, and an
/// enum with the index of its variant.
pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    let tag = Command::NAMES.iter().position(|name| *name == verb)?;
    let mut bytes = encode(tag);
    for word in part.words.drain(..) {
        bytes.extend(match word.as_str() {
            "false" | "None" => encode(false),
            "true" | "Some" => encode(true),
            text => text.parse::<u64>().map_or_else(|_| encode(text), encode),
        });
    }
    match bincode::decode_from_slice(&bytes, standard()) {
        Ok((command, length)) if length == bytes.len() => Some(command),
        decoded => panic!("{verb} needs exactly its fields, in their order: {decoded:?}"),
    }
}

fn encode(value: impl bincode::Encode) -> Vec<u8> {
    bincode::encode_to_vec(value, standard()).unwrap()
}

fn examples_in(source: &str) -> Vec<Example> {
    let example = |(at, _)| {
        let start: usize = at + OPENING.len();
        let (comment, rest) = source[start..].split_once(CLOSING).expect("a script has an end");
        let (_, item) = rest.split_once("\npub ").expect("a script stands above its command");
        let lines: Vec<&str> = comment
            .lines()
            .map(|line| line.trim_start_matches("///").trim_start())
            .collect();
        Example {
            command: item.split([' ', '(', ';']).nth(1).unwrap().to_owned(),
            script: lines.join("\n"),
            bytes: start..start + comment.len(),
        }
    };
    source.match_indices(OPENING).map(example).collect()
}

/// Returns the source files of the rules with their texts.
fn sources() -> Vec<(PathBuf, String)> {
    let (mut paths, mut files) = (vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("src")], Vec::new());
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = std::fs::read_to_string(&path).unwrap();
            files.push((path, text));
        }
    }
    files
}
