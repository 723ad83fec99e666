//! Compares the canonical form with the output of `serde_json::Value`, which released builds used for the stored bytes.

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, RngSeed};
use serde_json::Value;

use super::*;

fn canonical_by_serde(text: &str) -> Option<String> {
    let mut value: Value = serde_json::from_str(text).ok()?;
    value.sort_all_objects();
    Some(value.to_string())
}

fn merge_trees(target: &mut Value, patch: Value) {
    let Value::Object(patch) = patch else {
        *target = patch;
        return;
    };
    if !target.is_object() {
        *target = serde_json::json!({});
    }
    let target = target.as_object_mut().unwrap();
    for (key, value) in patch {
        match value {
            Value::Null => drop(target.remove(&key)),
            value => merge_trees(target.entry(key).or_insert(Value::Null), value),
        }
    }
}

/// Generates strings from few pieces, so that keys repeat. The pieces sort differently when escaped and unescaped.
fn string() -> impl Strategy<Value = String> {
    const PIECES: &str = r#"a \u0061 ! # Z ] , : { \" \\ \/ / \b \t \n \f \r \u0000 \u000B \u001f \u007f é \u00e9 \uffff 😀 \ud83d\ude00"#;
    let pieces = prop::collection::vec(select(PIECES.split(' ').collect::<Vec<_>>()), 0..3);
    pieces.prop_map(|pieces| format!("\"{}\"", pieces.concat()))
}

fn object_of(value: impl Strategy<Value = String>) -> impl Strategy<Value = String> {
    let member = (string(), "[ \n\t\r]?", value).prop_map(|(key, blank, value)| format!("{key}{blank}:{value}"));
    prop::collection::vec(member, 0..6).prop_map(|members| format!("{{{} }}", members.join(",")))
}

fn value() -> impl Strategy<Value = String> {
    const EDGES: &str = "null null true false 0 -0 -0.0 1.0 1E2 999999999999999999 9223372036854775808 \
                         18446744073709551615 18446744073709551616 -9223372036854775809 5e-324 1e-999";
    let scalar = prop_oneof![
        select(EDGES.split(' ').collect::<Vec<_>>()).prop_map(str::to_owned),
        "-?[1-9][0-9]{0,21}(\\.[0-9]{1,20})?([eE][+-]?[0-9]{1,2})?",
        string(),
    ];
    scalar.prop_recursive(4, 40, 5, |inner| {
        let array = prop::collection::vec(inner.clone(), 0..4).prop_map(|values| format!("[ {}]", values.join(" ,")));
        prop_oneof![array, object_of(inner)]
    })
}

proptest! {
    #![proptest_config(Config { cases: 1500, rng_seed: RngSeed::Fixed(44), failure_persistence: None, ..Config::default() })]

    #[test]
    fn output_matches_serde_json_and_the_limit_is_exact(text in value(), any_limit in 0..60_usize) {
        let expected = canonical_by_serde(&text).unwrap();
        for limit in [usize::MAX, expected.len(), expected.len() - 1, any_limit] {
            let fitting = Some(expected.clone()).filter(|text| text.len() <= limit);
            prop_assert_eq!(canonical::canonicalize(&text, limit), Ok(fitting));
        }
        // Rewriting must be idempotent, or patching one field could change a number in another.
        prop_assert_eq!(canonical::canonicalize(&expected, usize::MAX), Ok(Some(expected)));
    }

    #[test]
    fn damaged_text_is_accepted_only_if_serde_json_accepts_it(
        text in value(),
        index in any::<prop::sample::Index>(),
        removed in 0..2_usize,
        added in r#"[\[\]{}",:\\0e.+\-a \x01\x0c]?|\\ud800|e999"#,
    ) {
        let mut characters: Vec<char> = text.chars().collect();
        let at = index.index(characters.len());
        characters.splice(at..at + removed, added.chars());
        let text: String = characters.into_iter().collect();
        prop_assert_eq!(canonical::canonicalize(&text, usize::MAX).ok().flatten(), canonical_by_serde(&text), "{}", text);
        prop_assert_eq!(canonical::canonicalize(&text, 3).is_ok(), canonical_by_serde(&text).is_some(), "{}", text);
    }
}

mod long {
    use super::*;

    proptest! {
        #![proptest_config(Config { cases: 1500, rng_seed: RngSeed::Fixed(44), failure_persistence: None, ..Config::default() })]

        #[test]
        fn merge_matches_serde_json(target in object_of(value()), patch in object_of(value())) {
            let (target, patch) = (canonical_by_serde(&target).unwrap(), canonical_by_serde(&patch).unwrap());
            // Using the target as its own patch exercises every nested key.
            for patch in [&patch, &target] {
                let mut expected = serde_json::from_str(&target).unwrap();
                merge_trees(&mut expected, serde_json::from_str(patch).unwrap());
                expected.sort_all_objects();
                prop_assert_eq!(merge(Some(&target), patch), Ok(expected.to_string()));
            }
        }
    }
}

#[test]
fn depth_limit_matches_serde_json() {
    for depth in [126, 127, 128, 129, 100_000] {
        for (open, close) in [("[", "]"), ("{\"a\":", "}")] {
            let text = format!("{}1{}", open.repeat(depth), close.repeat(depth));
            assert_eq!(canonical_value(&text).ok(), canonical_by_serde(&text), "{depth}");
        }
    }
}

#[test]
fn embedding_key_is_read_as_serde_json_reads_it() {
    for text in [
        r#"[{KEY:"{\"b\":1, \"a\":2}"}]"#,
        r#"{KEY:"{"}"#,
        r#"{KEY:1}"#,
        r#"{KEY:"1","a":2}"#,
        r#"{"a":2,KEY:"1"}"#,
    ] {
        let text = text.replace("KEY", "\"$serde_json::private::RawValue\"");
        assert_eq!(canonical_value(&text).ok(), canonical_by_serde(&text), "{text}");
    }
}

/// A released build may have written any nesting depth to the log.
#[test]
fn apply_reads_embedding_key_at_any_depth_but_requests_cannot_store_it() {
    let embed = |text: String| format!(r#"{{"$serde_json::private::RawValue":{}}}"#, serde_json::json!(text));
    let deep = (0..5).fold(r#"{"b":1,"a":2}"#.to_owned(), |text, _| embed(text));
    assert_eq!(canonical_value(&deep).as_deref(), Ok(r#"{"a":2,"b":1}"#));
    assert!(Command::canonical_json(&deep, 1000).is_err());
    assert!(Command::canonical_json(r#"{"!":1,"$serde_json::private::RawValue":2}"#, 1000).is_err());
    assert!(Command::canonical_json(r#"{"a":"$serde_json::private::RawValue"}"#, 1000).is_ok());
}

/// The patch must succeed, because a merge that fails while a log entry is applied would stop every node.
#[test]
fn attributes_starting_with_embedding_key_can_be_patched() {
    let stored = merge(Some(r#"{"!":1,"$serde_json::private::RawValue":2}"#), r#"{"!":null}"#).unwrap();
    let patched = merge(Some(&stored), r#"{"a":3}"#);
    assert_eq!(patched.as_deref(), Ok(r#"{"$serde_json::private::RawValue":2,"a":3}"#));
}

/// The cases of RFC 7396, appendix A, whose target and patch are objects.
#[test]
fn merges_as_the_rfc_says() {
    for (target, patch, result) in [
        (r#"{"a":"b"}"#, r#"{"a":"c"}"#, r#"{"a":"c"}"#),
        (r#"{"a":"b"}"#, r#"{"b":"c"}"#, r#"{"a":"b","b":"c"}"#),
        (r#"{"a":"b"}"#, r#"{"a":null}"#, r#"{}"#),
        (r#"{"a":"b","b":"c"}"#, r#"{"a":null}"#, r#"{"b":"c"}"#),
        (r#"{"a":["b"]}"#, r#"{"a":"c"}"#, r#"{"a":"c"}"#),
        (r#"{"a":"c"}"#, r#"{"a":["b"]}"#, r#"{"a":["b"]}"#),
        (
            r#"{"a":{"b":"c"}}"#,
            r#"{"a":{"b":"d","c":null}}"#,
            r#"{"a":{"b":"d"}}"#,
        ),
        (r#"{"a":[{"b":"c"}]}"#, r#"{"a":[1]}"#, r#"{"a":[1]}"#),
        (r#"{"e":null}"#, r#"{"a":1}"#, r#"{"a":1,"e":null}"#),
        (r#"{}"#, r#"{"a":{"bb":{"ccc":null}}}"#, r#"{"a":{"bb":{}}}"#),
    ] {
        assert_eq!(merge(Some(target), patch).as_deref(), Ok(result), "{target} + {patch}");
    }
    assert_eq!(
        merge(None, r#"{"z":{"b":1,"a":2}}"#).as_deref(),
        Ok(r#"{"z":{"a":2,"b":1}}"#)
    );
}
