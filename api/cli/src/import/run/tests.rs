//! Tests imports against a fake store with one room. The fake deduplicates by `client_id` like the real store, and can
//! be set to fail at a given batch.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use quorate_client::wire::{Message, MessagePage, NewUser, PostBatch, SentBatch};
use quorate_state_machine::UserId;
use quorate_state_machine::accounts::erasure::{ERASED_NAME, erased_client_id};
use quorate_state_machine::limits::TEXT_BYTES_MAX;
use serde_json::json;
use tempfile::TempDir;

use super::*;
use crate::import::{irc_sources, jsonl_sources};
use crate::testing::{self, FakeResponse, refusal};

#[derive(Default)]
struct State {
    room: bool,
    users: BTreeSet<String>,
    messages: Vec<Message>,
    /// The number of lines in each batch received.
    batches: Vec<usize>,
    /// The index (from 0) of a batch that is applied, but whose connection is closed without a response.
    break_after: Option<usize>,
    /// The index of the first batch to refuse. All later batches are refused too.
    refuse_from: Option<usize>,
    cluster_version: u32,
}

struct Store {
    url: String,
    state: Arc<Mutex<State>>,
}

impl Store {
    async fn start() -> Self {
        let state = Arc::new(Mutex::new(State::default()));
        let shared = state.clone();
        let url = testing::serve(move |method, path, body| {
            let mut state = shared.lock().expect("no test panics while holding it");
            answer(method, path, body, &mut state)
        })
        .await;
        Self { url, state }
    }

    /// Runs an import of the files in batches of 10 lines.
    async fn import(&self, files: &[PathBuf]) -> Result<Summary, Failure> {
        import(
            &testing::client(&self.url),
            "r",
            &mut irc_sources(files, None, None, false)?,
            10,
            Options::default(),
        )
        .await
    }

    fn texts(&self) -> Vec<String> {
        let state = self.state.lock().expect("no test panics while holding it");
        state
            .messages
            .iter()
            .map(|message| message.text.clone().expect("nothing is redacted"))
            .collect()
    }

    fn set(&self, change: impl FnOnce(&mut State)) {
        change(&mut self.state.lock().expect("no test panics while holding it"));
    }
}

fn answer(method: &str, path: &str, body: &[u8], state: &mut State) -> FakeResponse {
    let room = json!({"room": "r", "id": 1, "kind": "public", "created_at": "", "created_by": "root",
                      "first_seq": 0, "last_seq": 0, "member_count": 0, "rev": 1});
    Some(match (method, path.split('?').next()?) {
        ("GET", "/v1/rooms/r") if state.room => (200, room),
        ("GET", "/v1/rooms/r") => refusal(404, "not_found"),
        ("POST", "/v1/rooms") => {
            state.room = true;
            (201, room)
        }
        ("POST", "/v1/users") => {
            let user: NewUser = serde_json::from_slice(body).expect("a user");
            if !state.users.insert(user.user.clone()) {
                return Some(refusal(409, "already_exists"));
            }
            (
                201,
                json!({"user": user.user, "id": 1, "display_name": "", "created_at": "", "rev": 1}),
            )
        }
        ("GET", "/v1/rooms/r/messages") => {
            let before = path.split(['?', '&']).find_map(|part| part.strip_prefix("before="));
            let end = before.map_or(state.messages.len(), |seq| seq.parse::<usize>().expect("a seq") - 1);
            let begin = end.saturating_sub(500);
            let messages = state.messages[begin..end].to_vec();
            let seq = |message: Option<&Message>| message.map_or(0, |message| message.seq);
            let (first_seq, last_seq) = (seq(messages.first()), seq(messages.last()));
            let page = MessagePage {
                messages,
                first_seq,
                last_seq,
                more_before: begin > 0,
                more_after: false,
            };
            (200, serde_json::to_value(page).expect("JSON"))
        }
        ("GET", "/v1/cluster") => {
            let cluster = json!({"cluster_id": "c", "version": state.cluster_version, "nodes": [], "leader": 1,
                                 "term": 1, "failures_tolerated": 0, "changes": []});
            (200, cluster)
        }
        ("POST", "/v1/rooms/r/messages/batch") => return batch(body, state),
        ("GET", path) if path.starts_with("/v1/users/") => {
            let user = json!({"user": "", "id": 1, "display_name": "", "created_at": "", "rev": 1});
            (200, user)
        }
        // Like an older release, the fake has neither erasures nor records.
        (_, path) if path == "/v1/erasures" || path.starts_with("/v1/records/") => refusal(404, "not_found"),
        other => panic!("unexpected request: {other:?}"),
    })
}

fn batch(body: &[u8], state: &mut State) -> FakeResponse {
    if state.refuse_from.is_some_and(|from| state.batches.len() >= from) {
        return Some(refusal(403, "forbidden"));
    }
    let batch: PostBatch = serde_json::from_slice(body).expect("a batch");
    let breaks = state.break_after == Some(state.batches.len());
    state.batches.push(batch.messages.len());
    let mut seqs = Vec::new();
    for message in batch.messages {
        let sender = message.sender.expect("an import names the sender");
        assert!(sender == "root" || state.users.contains(&sender), "{sender} must exist");
        let known = state.messages.iter().find(|known| known.client_id == message.client_id);
        seqs.push(known.map_or(state.messages.len() as u64 + 1, |known| known.seq));
        if known.is_none() {
            state.messages.push(Message {
                room: "r".into(),
                seq: state.messages.len() as u64 + 1,
                rev: 1,
                sender,
                sender_id: None,
                sent_at: message.sent_at.expect("an import names the time"),
                kind: message.kind.unwrap_or_else(|| "text".into()),
                text: Some(message.text),
                client_id: message.client_id,
                reply_to: None,
                thread: message.thread,
                mentions: None,
                files: Vec::new(),
                count: 0,
                edited_at: None,
                streaming: None,
                interrupted: message.interrupted,
                html: None,
                preview_rev: None,
                forward: false,
                buttons: Vec::new(),
                assistant: None,
                redacted_at: None,
                attributes: None,
            });
        }
    }
    let sent = SentBatch {
        room: "r".into(),
        first_seq: seqs[0],
        last_seq: *seqs.last()?,
        seqs,
        rev: 1,
    };
    if breaks {
        None
    } else {
        Some((201, serde_json::to_value(sent).expect("JSON")))
    }
}

fn with_threads(path: &Path) -> Options {
    Options {
        threads: Some(path.to_owned()),
        ..Options::default()
    }
}

fn file(directory: &TempDir, name: &str, bytes: &[u8]) -> PathBuf {
    let path = directory.path().join(name);
    let mut file = std::fs::File::create(&path).expect("a file");
    file.write_all(bytes).expect("the file is writable");
    path
}

/// Returns a log of `count` lines, numbered from 1, and the text of each line.
fn log(count: usize) -> (Vec<u8>, Vec<String>) {
    let texts: Vec<String> = (1..=count).map(|number| format!("line {number}")).collect();
    let lines = texts
        .iter()
        .enumerate()
        .map(|(at, text)| format!("[12:{:02}] <nick{}> {text}\n", at % 60, at % 7));
    (lines.collect::<String>().into_bytes(), texts)
}

#[tokio::test]
async fn the_summary_recommends_an_encoding_only_if_none_was_given() {
    let directory = TempDir::new().expect("a directory");
    let files = [file(&directory, "2004-11-15_x.txt", b"[12:59] <ann> \xff\n")];
    for encoding in [None, Some(encoding_rs::UTF_8), Some(encoding_rs::GBK)] {
        let client = testing::client(&Store::start().await.url);
        let mut sources = irc_sources(&files, None, encoding, false).expect("a source");
        let text = import(&client, "r", &mut sources, 10, Options::default())
            .await
            .expect("an import")
            .text();
        assert!(text.contains("replaced"), "{text}");
        assert_eq!(text.contains("--encoding"), encoding.is_none(), "{text}");
    }
}

#[tokio::test]
async fn an_unfinished_message_is_marked_only_in_a_cluster_that_knows_the_mark() {
    let directory = TempDir::new().expect("a directory");
    let line = br#"{"sender":"root","sent_at":"2026-01-02T03:04:05Z","text":"half","streaming":true}"#;
    let path = file(&directory, "r.jsonl", &[line, &b"\n"[..]].concat());
    for (version, expected) in [(6, false), (7, true)] {
        let store = Store::start().await;
        store.set(|state| state.cluster_version = version);
        let (client, mut sources) = (
            testing::client(&store.url),
            jsonl_sources(&path, None).expect("a source"),
        );
        import(&client, "r", &mut sources, 10, Options::default())
            .await
            .expect("an import");
        store.set(|state| assert_eq!(state.messages[0].interrupted, expected));
    }
}

#[tokio::test]
async fn every_line_becomes_one_message_in_order() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let bytes = b"=== ann joined\r\n[12:59] <ann > hi \r\n\n[01:00]  * bob waves\n[01:00] <root> x\xff\xfey\xe2\x82\n[01:01] <a b> last\n";
    let summary = store
        .import(&[file(&directory, "2004-11-15_x.txt", bytes)])
        .await
        .expect("an import");
    assert_eq!(
        (summary.lines, summary.sent, summary.replaced_bytes, summary.last_seq),
        (6, 5, 4, Some(5))
    );
    let state = store.state.lock().expect("no test panics while holding it");
    let messages: Vec<(&str, &str, &str, &str)> = state
        .messages
        .iter()
        .map(|m| {
            (
                m.kind.as_str(),
                m.sender.as_str(),
                m.text.as_deref().expect("a text"),
                &m.sent_at[..16],
            )
        })
        .collect();
    assert_eq!(
        messages,
        [
            ("system", "root", "=== ann joined", "2004-11-15T00:00"),
            ("text", "ann", "hi ", "2004-11-15T12:59"),
            ("action", "bob", "waves", "2004-11-15T13:00"),
            ("text", "root", "x\u{fffd}\u{fffd}y\u{fffd}", "2004-11-15T13:00"),
            ("text", "a%20b", "last", "2004-11-15T13:01"),
        ]
    );
    assert_eq!(state.messages[4].client_id.as_deref(), Some("irc:2004-11-15_x.txt:6"));
    assert_eq!(
        state.users.iter().collect::<Vec<_>>(),
        ["a%20b", "ann", "bob"],
        "the import must not create a user named root"
    );
}

#[tokio::test]
async fn blank_lines_are_skipped_but_keep_their_number() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let bytes = b"\n[12:00] <ann> one\n \t\r\n[12:01] <bob> two\n\n[12:02] <ann> three\n";
    let log = [file(&directory, "2004-11-15.txt", bytes)];
    let threads = file(&directory, "threads.txt", b"3 5 -\n");
    for (sent, words) in [(3, "lines/s), 3 blank"), (0, "3 already imported, 3 blank")] {
        let mut sources = irc_sources(&log, None, None, false).expect("a log");
        let summary = import(
            &testing::client(&store.url),
            "r",
            &mut sources,
            10,
            with_threads(&threads),
        )
        .await;
        let summary = summary.expect("an import");
        assert_eq!((summary.lines, summary.sent), (6, sent));
        assert!(summary.text().contains(words), "{}", summary.text());
    }
    let state = store.state.lock().expect("no test panics while holding it");
    let stored = state.messages.iter().map(|m| (m.client_id.as_deref(), m.thread));
    assert_eq!(
        stored.collect::<Vec<_>>(),
        [
            (Some("irc:2004-11-15.txt:2"), None),
            (Some("irc:2004-11-15.txt:4"), None),
            (Some("irc:2004-11-15.txt:6"), Some(2))
        ]
    );
}

#[tokio::test]
async fn a_batch_whose_answer_was_lost_is_not_sent_twice() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    store.set(|state| state.break_after = Some(1));
    let (bytes, texts) = log(35);
    store
        .import(&[file(&directory, "2004-11-15.txt", &bytes)])
        .await
        .expect("an import");
    assert_eq!(store.texts(), texts);
}

#[tokio::test]
async fn an_interrupted_import_resumes() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let (bytes, texts) = log(95);
    let files = [
        file(&directory, "2004-11-15.txt", &bytes),
        file(&directory, "2004-11-16.txt", &bytes),
    ];
    store.set(|state| state.refuse_from = Some(12));
    let failure = store.import(&files).await.expect_err("a batch is refused midway");
    assert!(
        matches!(&failure, Failure::WithHint { hint, .. } if hint.contains("115 lines were sent")),
        "{failure:?}"
    );

    store.set(|state| state.refuse_from = None);
    let summary = store.import(&files).await.expect("an import");
    assert_eq!(
        (summary.lines, summary.sent),
        (190, 75),
        "115 lines were already imported"
    );
    assert_eq!(store.texts(), [texts.clone(), texts].concat());

    let summary = store.import(&files).await.expect("an import");
    assert_eq!((summary.sent, summary.last_seq), (0, None), "nothing is left to do");
}

/// Simulates a daily import of a growing log into a room that also receives other messages.
#[tokio::test]
async fn lines_are_found_wherever_they_are_in_the_room() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let (bytes, texts) = log(20);
    let (half, rest) = bytes.split_at(bytes.len() / 2);
    let half_lines = half.iter().filter(|byte| **byte == b'\n').count();
    let begun = [file(&directory, "2004-11-15.txt", half)];
    store.import(&begun).await.expect("an import");
    let (other, others) = log(600);
    let other = file(&directory, "2004-11-16.txt", &other);
    store.import(std::slice::from_ref(&other)).await.expect("an import");

    let grown = file(&directory, "2004-11-15.txt", &[half, rest].concat());
    let summary = store.import(&[grown.clone(), other]).await.expect("an import");
    assert_eq!(summary.sent, 20 - half_lines as u64, "only new lines are sent");
    let expected = [&texts[..half_lines], &others, &texts[half_lines..]].concat();
    assert_eq!(store.texts(), expected);
    assert_eq!(store.import(&[grown]).await.expect("an import").sent, 0);
}

#[tokio::test]
async fn lines_that_retention_or_an_erasure_has_removed_do_not_come_back() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let import = async |bytes: &[u8]| {
        let files = [file(&directory, "2004-11-15.txt", bytes)];
        store.import(&files).await.expect("an import").sent
    };
    let begun = [&log(6).0[..], b"\n[12:10] <kim> one\n\n[12:11] <kim> two\n"].concat();
    assert_eq!(import(&begun).await, 8);
    store.set(|state| {
        for index in [3, 6, 7] {
            let message = &mut state.messages[index];
            let hash = erased_client_id(UserId(9), message.client_id.as_ref().expect("a client id"));
            (message.text, message.sender_id) = (None, Some(9));
            // The last one is redacted under `strict_deletion`, and keeps its sender.
            if index < 7 {
                message.sender = ERASED_NAME.to_owned();
            }
            message.client_id = Some(hash);
        }
        state.messages[0].client_id = None;
    });
    assert_eq!(import(&begun).await, 0);
    assert_eq!(import(&[&begun[..], b"[12:12] <lee> new\n"].concat()).await, 1);
}

#[tokio::test]
async fn a_half_written_last_line_waits_until_it_is_whole_or_old() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let name = "2004-11-15.txt";
    let half = file(&directory, name, b"[12:00] <ann> one\n[12:01] <ann> tw");
    let summary = store.import(std::slice::from_ref(&half)).await.expect("an import");
    assert_eq!(
        (summary.lines, summary.half_written.as_slice()),
        (1, &[name.to_owned()][..])
    );
    assert_eq!(summary.understood, Some(1));
    assert!(summary.text().contains("waits for the next run"), "{}", summary.text());

    let whole = file(
        &directory,
        name,
        b"[12:00] <ann> one\n[12:01] <ann> two\n[12:02] <ann> three",
    );
    store.import(std::slice::from_ref(&whole)).await.expect("an import");
    assert_eq!(store.texts(), ["one", "two"]);

    // The file has not changed for a while, so its last line counts as complete even without a newline.
    let old = std::fs::File::options().write(true).open(&whole).expect("the file");
    old.set_modified(SystemTime::now() - 2 * PARTIAL_LINE_AGE_MAX)
        .expect("a time");
    let summary = store.import(&[whole]).await.expect("an import");
    assert_eq!((summary.sent, summary.half_written.len()), (1, 0));
    assert_eq!(store.texts(), ["one", "two", "three"]);
}

#[tokio::test]
async fn another_log_of_the_same_name_is_refused() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let other = TempDir::new().expect("a directory");
    let log = file(&directory, "2004-11-15.txt", b"[12:00] <ann> hi\n[12:01] <ann> one\n");
    store.import(&[log]).await.expect("an import");
    let log = file(
        &other,
        "2004-11-15.txt",
        b"[12:00] <ann> hi\n[12:01] <ann> two\n[12:02] <ann> more\n",
    );
    let failure = store.import(&[log]).await.expect_err("line 2 differs");
    assert!(
        matches!(&failure, Failure::Usage(text) if text.contains("line 2 differs from message 2") && text.contains("rename")),
        "{failure:?}"
    );
    assert_eq!(store.texts(), ["hi", "one"]);
}

/// Earlier versions of the importer attributed these lines to root, or treated a prefix such as `@` as part of the
/// nick. The lines must still be recognised as imported.
#[tokio::test]
async fn a_log_that_an_earlier_build_imported_is_not_doubled() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let bytes =
        b"\xef\xbb\xbf[12:00] <@ann> hi\n[12:01] <@ann> caf\xe9\n[12:02:30] <ann> seconds\n[12:03] * ann waves\n";
    let log = file(&directory, "2004-11-15.txt", bytes);
    let there = [
        ("root", "\u{feff}[12:00] <@ann> hi"),
        ("@ann", "caf\u{fffd}"),
        ("root", "[12:02:30] <ann> seconds"),
        ("root", "[12:03] * ann waves"),
    ];
    store.set(|state| {
        state.room = true;
        state.messages = (1..)
            .zip(there)
            .map(|(seq, (sender, text))| Message {
                room: "r".into(),
                seq,
                rev: 1,
                sender: sender.into(),
                sender_id: Some(1),
                sent_at: "2004-11-15T12:00:00.000Z".into(),
                kind: "text".into(),
                text: Some(text.into()),
                client_id: Some(format!("irc:2004-11-15.txt:{seq}")),
                reply_to: None,
                thread: None,
                mentions: None,
                files: Vec::new(),
                count: 0,
                edited_at: None,
                streaming: None,
                interrupted: false,
                html: None,
                preview_rev: None,
                forward: false,
                buttons: Vec::new(),
                assistant: None,
                redacted_at: None,
                attributes: None,
            })
            .collect();
    });
    let mut sources = irc_sources(&[log], None, Some(encoding_rs::WINDOWS_1252), false).expect("a log");
    let summary = import(&testing::client(&store.url), "r", &mut sources, 10, Options::default()).await;
    assert_eq!(summary.expect("an import").sent, 0);
    assert_eq!(store.texts(), there.map(|(_, text)| text));
}

#[tokio::test]
async fn other_file_types_are_refused_without_raw() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    for (name, bytes, word) in [
        ("2004-11-15.json", &b"[\n {\"text\": \"hi\"}\n]\n"[..], "import jsonl"),
        ("2004-11-15.md", b"\n# Tides\n\n* high\n", "--raw"),
    ] {
        let path = file(&directory, name, bytes);
        let failure = store.import(std::slice::from_ref(&path)).await.expect_err(name);
        assert!(
            matches!(&failure, Failure::Usage(text) if text.contains(word)),
            "{failure:?}"
        );
        let mut sources = irc_sources(&[path], None, None, true).expect("a file");
        let summary = import(&testing::client(&store.url), "r", &mut sources, 10, Options::default()).await;
        assert_eq!(summary.expect(name).understood, None);
    }
    assert_eq!(
        store.texts(),
        ["[", " {\"text\": \"hi\"}", "]", "", "# Tides", "", "* high"]
    );
}

/// Also covers a thread whose first line was imported by an earlier run, and lines that the threads file omits.
#[tokio::test]
async fn an_annotation_makes_threads() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let path = file(&directory, "2004-11-15.txt", &log(30).0);
    // Lines count from 0. Line 12 replies to 3, and 14 replies to 12. Lines 4 and 5 reply to 3 within one batch.
    let threads = file(
        &directory,
        "threads.txt",
        b"3 4 -\r\n3 5 -\r\n3 12 -\r\n12 14 -\r\n20 21 -\r\n",
    );
    store.state.lock().expect("no test panics while holding it").refuse_from = Some(1);
    let import_it = async || {
        let mut sources = irc_sources(std::slice::from_ref(&path), None, None, false).expect("a log");
        import(
            &testing::client(&store.url),
            "r",
            &mut sources,
            10,
            with_threads(&threads),
        )
        .await
    };
    import_it().await.expect_err("it is interrupted");
    store.state.lock().expect("no test panics while holding it").refuse_from = None;
    import_it().await.expect("the import resumes");
    let state = store.state.lock().expect("no test panics while holding it");
    let reported = state
        .messages
        .iter()
        .filter_map(|message| Some((message.seq, message.thread?)));
    assert_eq!(
        reported.collect::<Vec<_>>(),
        [(5, 4), (6, 4), (13, 4), (15, 4), (22, 21)]
    );
}

/// irssi names its files after the channel, and writes the date inside the log.
#[tokio::test]
async fn a_date_inside_the_log_is_enough() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let bytes = b"--- Log opened Thu Feb 29 22:10:05 2024\n22:10 <@ann> hi\n--- Day changed Fri Mar 01 2024\n07:15  * ann waves\n?\n";
    let summary = store.import(&[file(&directory, "#quay.log", bytes)]).await;
    let summary = summary.expect("an import");
    assert_eq!((summary.lines, summary.understood), (5, Some(4)));
    let state = store.state.lock().expect("no test panics while holding it");
    let times: Vec<&str> = state.messages.iter().map(|message| &message.sent_at[5..16]).collect();
    assert_eq!(
        times,
        [
            "02-29T22:10",
            "02-29T22:10",
            "03-01T00:00",
            "03-01T07:15",
            "03-01T07:15"
        ]
    );
}

#[tokio::test]
async fn what_cannot_be_imported_is_refused_before_anything_is_sent() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    let long = [
        b"[12:00] <ann> short\n[12:00] <ann> ".to_vec(),
        vec![b'x'; TEXT_BYTES_MAX + 1],
    ]
    .concat();
    let endless = vec![b'x'; 2 << 20];
    let fits = [b"[12:00] <ann> ".to_vec(), vec![b'x'; TEXT_BYTES_MAX]].concat();
    for (name, bytes, word) in [
        ("2004-11-15_long.txt", long, "line 2 has 65537 bytes"),
        ("2004-11-15_endless.txt", endless, "line 1 has more than"),
        ("undated.txt", Vec::new(), "--date"),
    ] {
        let failure = store.import(&[file(&directory, name, &bytes)]).await.expect_err(name);
        assert!(
            matches!(&failure, Failure::Usage(text) if text.contains(word)),
            "{failure:?}"
        );
    }
    let twice = [
        directory.path().join("2004-11-15.txt"),
        directory.path().join("x/2004-11-15.txt"),
    ];
    assert!(matches!(store.import(&twice).await, Err(Failure::Usage(_))));
    assert!(
        matches!(store.import(&twice[..1]).await, Err(Failure::Usage(text)) if text.contains("failed to read")),
        "the file does not exist"
    );
    let folder = directory.path().join("2004-11-15_folder");
    std::fs::create_dir(&folder).expect("a folder");
    assert!(matches!(store.import(&[folder]).await, Err(Failure::Usage(_))));
    assert!(
        !store.state.lock().expect("no test panics while holding it").room,
        "the room must not be created"
    );
    store
        .import(&[file(&directory, "2004-11-15_fits.txt", &fits)])
        .await
        .expect("a text of the maximum size is accepted");
}

#[tokio::test]
async fn batches_stay_below_the_body_limit() {
    let (store, directory) = (Store::start().await, TempDir::new().expect("a directory"));
    // Control characters take six bytes each in JSON.
    let line = [b"[12:00] <ann> ".to_vec(), vec![1; TEXT_BYTES_MAX], b"\n".to_vec()].concat();
    store
        .import(&[file(&directory, "2004-11-15.txt", &line.repeat(20))])
        .await
        .expect("an import");
    let state = store.state.lock().expect("no test panics while holding it");
    assert_eq!(state.batches.iter().sum::<usize>(), 20);
    assert!(
        state.batches.iter().all(|lines| lines * TEXT_BYTES_MAX * 6 < 4 << 20),
        "{:?}",
        state.batches
    );
}
