//! Records the clients' requests and responses in the order in which they happened, as JSON lines.
//!
//! Each operation has one `invoke` event and at most one completion: `ok`, `fail` (it certainly had no effect) or
//! `info` (it may have had an effect). A process runs one operation at a time. A process whose operation ended in
//! `info` is retired, because that operation may still take effect. Faults are recorded in the same file, as `info`
//! events of the process `nemesis`. The format converts to EDN for Jepsen's checkers and to Porcupine's events.

use std::fs::File;
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The operation name (`Event::f`) for sending a message. `key` is the room, `value` is the text, and `seq` is the
/// sequence number that the message got.
pub const SEND: &str = "send";
/// The operation name (`Event::f`) for a linearizable read of a room. `value` is the page of messages, `[[seq, text],
/// …]`, and `seq` is the room's last sequence number according to the response.
pub const READ: &str = "read";
/// The operation name (`Event::f`) for sending several messages atomically in one request. `value` holds the texts in
/// the invocation, and their sequence numbers in the completion. `seq` is the first of those numbers.
pub const BATCH: &str = "batch";
/// The operation name (`Event::f`) for reading a whole room from one node at the end of a run. `value` is as for a
/// read, or `{"same_as": NODE, "hash": HEX}` if an earlier node had the same content.
pub const DRAIN: &str = "drain";

/// The source of an event: a numbered client, or the nemesis, which injects the faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Process {
    Client(u64),
    Fault(Nemesis),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Nemesis {
    Nemesis,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    Invoke,
    Ok,
    Fail,
    Info,
}

/// One line of the history.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Event {
    /// The event's position in the file, counted from 0.
    pub index: u64,
    pub process: Process,
    #[serde(rename = "type")]
    pub kind: Kind,
    /// The operation, such as [`SEND`] or `register.cas`. For the nemesis: the kind of fault, `quiet` or `settings`.
    pub f: String,
    /// The room, register, lock or other thing that the operation concerns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Depends on `f`. A fault has `{"fault": N, "step": "begin" or "heal", "what", "nodes", "since_ns"}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<Value>,
    /// Where the answer puts a message, or how far the room was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seq: Option<u64>,
    /// The revision in the answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rev: Option<u64>,
    /// The time since the history began, on a monotonic clock.
    pub time_ns: u64,
    /// The node that was asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<u64>,
    /// Why the operation failed, or why its outcome is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// The content of an event, before it gets its index and time.
#[derive(Debug, Clone, Default)]
pub struct Entry {
    pub key: Option<String>,
    pub value: Option<Value>,
    pub seq: Option<u64>,
    pub rev: Option<u64>,
    pub node: Option<u64>,
    pub error: Option<String>,
}

impl Entry {
    /// Returns an entry for an operation on `key` that is sent to `node`.
    pub fn of(key: &str, node: u64) -> Self {
        Self {
            key: Some(key.to_owned()),
            node: Some(node),
            ..Self::default()
        }
    }
}

/// A monotonic clock, real or simulated, that returns the nanoseconds since the history began.
pub type Clock = Box<dyn Fn() -> u64 + Send + Sync>;

/// The number of completed operations, by outcome.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OperationCounts {
    pub ok: u64,
    pub failed: u64,
    pub unknown: u64,
    /// The number of successful operations that were writes.
    pub written: u64,
}

impl OperationCounts {
    pub fn all(&self) -> u64 {
        self.ok + self.failed + self.unknown
    }
}

/// Returns whether `f` names a drain, which reads the final state at the end of a run.
pub fn is_drain(f: &str) -> bool {
    f == DRAIN || f.ends_with(".drain")
}

/// Returns whether `f` names an operation that writes to the cluster. Reads are recognised by the suffix of their name.
/// `fence.` operations do not count, because they write to a simulated resource outside the cluster.
pub fn is_write(f: &str) -> bool {
    const READ_SUFFIXES: [&str; 11] = [
        "read", "drain", "get", "list", "look", "stream", "deliver", "watch", "sync", "resume", "process",
    ];
    !f.starts_with("fence.") && !READ_SUFFIXES.iter().any(|word| f.ends_with(word))
}

/// A history that many tasks record into concurrently.
pub struct History {
    clock: Clock,
    clients: AtomicU64,
    /// The recorded events. Locked for one push or one buffered line, never across an await.
    written: Mutex<Recorded>,
}

impl std::fmt::Debug for History {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("History")
            .field("written", &self.written)
            .finish_non_exhaustive()
    }
}

#[derive(Debug)]
struct Recorded {
    /// The index of the next event.
    next: u64,
    ended: OperationCounts,
    sink: Sink,
}

#[derive(Debug)]
enum Sink {
    Memory(Vec<Event>),
    /// A file. Only one buffer is kept in memory, however long the history grows.
    File(BufWriter<File>, PathBuf),
}

impl Default for History {
    fn default() -> Self {
        Self::in_memory()
    }
}

impl History {
    pub fn in_memory() -> Self {
        Self::with(Sink::Memory(Vec::new()))
    }

    /// Writes every event to the file, as a line of JSON, and keeps none in memory.
    pub fn to_file(path: &Path) -> Result<Self> {
        let file = File::create(path).with_context(|| format!("failed to create {}", path.display()))?;
        Ok(Self::with(Sink::File(BufWriter::new(file), path.to_owned())))
    }

    /// Creates an in-memory history that uses the given clock instead of the machine's.
    pub fn with_clock(clock: Clock) -> Self {
        Self {
            clock,
            ..Self::in_memory()
        }
    }

    fn with(sink: Sink) -> Self {
        let begun = Instant::now();
        let clock = move || u64::try_from(begun.elapsed().as_nanos()).expect("584 years have not passed");
        Self {
            clock: Box::new(clock),
            clients: AtomicU64::new(0),
            written: Mutex::new(Recorded {
                next: 0,
                ended: OperationCounts::default(),
                sink,
            }),
        }
    }

    /// Returns a new, unused client process.
    pub fn new_client(&self) -> Process {
        Process::Client(self.clients.fetch_add(1, Ordering::Relaxed))
    }

    /// Returns the nanoseconds since the history began, on the clock that timestamps events.
    pub fn now_ns(&self) -> u64 {
        (self.clock)()
    }

    /// Returns the number of events so far.
    pub fn event_count(&self) -> u64 {
        self.written.lock().expect("no holder of this lock panics").next
    }

    /// Returns the number of operations completed so far, excluding the final reads at the end of a run.
    pub fn ended(&self) -> OperationCounts {
        self.written.lock().expect("no holder of this lock panics").ended
    }

    /// Appends an event with the current time. Call this before sending the request and again after the response has
    /// arrived, so that the recorded interval covers the whole operation.
    pub fn record(&self, process: Process, kind: Kind, f: &str, entry: Entry) {
        let Entry {
            key,
            value,
            seq,
            rev,
            node,
            error,
        } = entry;
        let mut event = Event {
            index: 0,
            process,
            kind,
            f: f.to_owned(),
            key,
            value,
            seq,
            rev,
            time_ns: 0,
            node,
            error,
        };
        let mut written = self.written.lock().expect("no holder of this lock panics");
        // Read the clock under the lock, so that timestamps never decrease within the file.
        event.time_ns = (self.clock)();
        event.index = written.next;
        written.next += 1;
        if !matches!(process, Process::Fault(_)) && !is_drain(f) {
            let ended = &mut written.ended;
            match kind {
                Kind::Invoke => {}
                Kind::Ok => {
                    ended.ok += 1;
                    ended.written += u64::from(is_write(f));
                }
                Kind::Fail => ended.failed += 1,
                Kind::Info => ended.unknown += 1,
            }
        }
        match &mut written.sink {
            Sink::Memory(events) => events.push(event),
            Sink::File(file, _) => {
                serde_json::to_writer(&mut *file, &event).expect("an event has string keys only, the disk has space");
                file.write_all(b"\n").expect("the history's disk has space");
            }
        }
    }

    /// Records a fault, for example `kill` of node 2.
    pub fn fault(&self, f: &str, node: Option<u64>) {
        let entry = Entry {
            node,
            ..Entry::default()
        };
        self.nemesis(f, entry);
    }

    /// Records an event of the nemesis process.
    pub fn nemesis(&self, f: &str, entry: Entry) {
        self.record(Process::Fault(Nemesis::Nemesis), Kind::Info, f, entry);
    }

    /// Returns all events so far, reading them from the file if there is one.
    pub fn events(&self) -> Vec<Event> {
        let mut written = self.written.lock().expect("no holder of this lock panics");
        let path = match &mut written.sink {
            Sink::Memory(events) => return events.clone(),
            Sink::File(file, path) => {
                file.flush().expect("the history's disk has space");
                path.clone()
            }
        };
        // The lock is still held, so no line can be appended during the read and be seen incomplete.
        read_file(&path).expect("the file holds what was written to it")
    }
}

/// Reads a history file back, line by line.
pub fn read_file(path: &Path) -> Result<Vec<Event>> {
    let file = File::open(path).with_context(|| format!("failed to open {}", path.display()))?;
    let mut lines = BufReader::with_capacity(1 << 20, file);
    let mut events = Vec::new();
    let mut line = Vec::new();
    loop {
        line.clear();
        if lines.read_until(b'\n', &mut line)? == 0 {
            return Ok(events);
        }
        let event = serde_json::from_slice(&line);
        let shown = || {
            let text: String = String::from_utf8_lossy(&line).chars().take(200).collect();
            format!("line {}: {}", events.len() + 1, text.trim_end())
        };
        events.push(event.with_context(shown)?);
    }
}

/// Parses a history from JSON lines.
pub fn read(lines: &str) -> Result<Vec<Event>> {
    let parse = |(number, line)| serde_json::from_str(line).with_context(|| format!("line {}: {line}", number + 1));
    lines.lines().enumerate().map(parse).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_line_is_what_the_tools_expect_and_reads_back() {
        let history = History::in_memory();
        let client = history.new_client();
        let key = Some("r".to_owned());
        history.record(
            client,
            Kind::Invoke,
            SEND,
            Entry {
                key,
                value: Some(json!("hi")),
                ..Entry::default()
            },
        );
        history.fault("kill", Some(2));
        let mut events = history.events();
        events[0].time_ns = 5;
        events[1].time_ns = 6;
        let lines: Vec<String> = events
            .iter()
            .map(|event| serde_json::to_string(event).expect("an event is JSON"))
            .collect();
        let expected = [
            r#"{"index":0,"process":0,"type":"invoke","f":"send","key":"r","value":"hi","time_ns":5}"#,
            r#"{"index":1,"process":"nemesis","type":"info","f":"kill","time_ns":6,"node":2}"#,
        ];
        assert_eq!(lines, expected);
        assert_eq!(read(&lines.join("\n")).expect("it was just written"), events);
    }

    #[test]
    fn reads_and_fence_operations_are_not_writes() {
        for f in [READ, DRAIN, "register.read", "lock.look", "lock.drain", "fence.write"] {
            assert!(!is_write(f), "{f}");
        }
        for f in [SEND, BATCH, "lock.acquire", "lock.renew", "lock.release"] {
            assert!(is_write(f), "{f}");
        }
    }

    #[test]
    fn events_are_read_back_from_the_file() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let path = folder.path().join("history.jsonl");
        let history = History::to_file(&path).expect("the folder is writable");
        for _ in 0..3 {
            let client = history.new_client();
            history.record(client, Kind::Invoke, READ, Entry::default());
        }
        let events = history.events();
        let lines = std::fs::read_to_string(&path).expect("it was flushed");
        assert_eq!(read(&lines).expect("it was just written"), events);
        assert!(events.windows(2).all(|pair| pair[0].time_ns <= pair[1].time_ns));
    }
}
