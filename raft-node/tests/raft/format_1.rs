//! Tests that this build can read the frames that format 1 nodes sent to each other, and the memberships in their logs.
//! `storage/state-machine/tests/format-1/README.md` explains how the files were made.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use quorate_state_machine::View;
use quorate_state_machine::engine::codec::Kind;
use quorate_storage::state::{RocksState, StateOptions, StateStore};
use quorate_storage::transfer::SnapshotWriter;
use raft_node::peers::frame::{Frame, Reply, Request, decode, decode_frame, encode_frame};
use raft_node::peers::framing::Framing;
use raft_node::peers::handshake::{Hello, HelloReply};
use raft_node::raft::membership::{MembershipRecord, decode_payload};
use raft_node::raft::types::{EntryPayload, Membership};
use tokio_util::codec::Decoder;

fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/format-1").join(name)
}

/// Returns the path of a fixture in the storage crates. Those fixtures were recorded from the same nodes.
fn stored(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../storage").join(name)
}

fn text(file: &Path) -> String {
    std::fs::read_to_string(file).unwrap()
}

/// Asserts that the file contains `found`. `UPDATE_SCRIPTS=1` writes the file instead, to record a new format.
fn assert_file_eq(file: &Path, found: &str) {
    if std::env::var_os("UPDATE_SCRIPTS").is_some() {
        return std::fs::write(file, found).unwrap();
    }
    let expected = text(file);
    for (number, (expected, found)) in expected.lines().zip(found.lines()).enumerate() {
        assert_eq!(expected, found, "{}, line {}", file.display(), number + 1);
    }
    assert_eq!(expected.lines().count(), found.lines().count(), "{}", file.display());
}

/// A recorded frame, parsed from a line `PURPOSE ask|answer BYTES`.
struct Sent {
    asked: bool,
    frame: Bytes,
}

impl Sent {
    fn new(line: &str) -> Self {
        let [_, way, bytes] = line.split(' ').collect::<Vec<_>>().try_into().unwrap();
        let mut wire = BytesMut::from(hex::decode(bytes).unwrap().as_slice());
        let frame = Framing::default()
            .decode(&mut wire)
            .unwrap()
            .expect("the frame is whole");
        assert!(wire.is_empty(), "one line is one frame");
        Self {
            asked: way == "ask",
            frame: frame.freeze(),
        }
    }

    fn request(&self) -> Request {
        let frame: Frame<Request> = decode_frame(&self.frame).unwrap();
        frame.body
    }

    fn read(&self) -> String {
        let greets = self.frame[0] == Kind::PEER_HELLO.tag;
        match (greets, self.asked) {
            (true, true) => format!("{:?}", decode::<Hello>(Kind::PEER_HELLO, &self.frame).unwrap()),
            (true, false) => format!("{:?}", decode::<HelloReply>(Kind::PEER_HELLO, &self.frame).unwrap()),
            (false, true) => format!("{:?}", self.request()),
            (false, false) => format!("{:?}", decode_frame::<Reply>(&self.frame).unwrap().body),
        }
    }
}

#[test]
fn frames_decode_as_recorded() {
    let file = file("frames.txt");
    let mut read = String::new();
    for line in text(&file).lines().filter(|line| !line.starts_with(' ')) {
        writeln!(read, "{line}\n  {}", Sent::new(line).read()).unwrap();
    }
    // These types had other names in the release that made the recording, so translate the names before comparing.
    for (name, recorded) in [
        ("WireVoteRequest", "VoteAsk"),
        ("WireVoteResponse", "VoteAnswer"),
        ("StatusReply", "StatusAnswer"),
        ("LostLeaderReply", "LostAnswer"),
    ] {
        read = read.replace(name, recorded);
    }
    assert_file_eq(&file, &read);
}

#[test]
fn frames_encode_as_recorded() {
    let recorded = text(&file("frames.txt"));
    let frames = recorded.lines().filter(|line| !line.starts_with(' ')).map(Sent::new);
    let frames: Vec<Sent> = frames.filter(|sent| sent.frame[0] == Kind::PEER_FRAME.tag).collect();
    assert!(!frames.is_empty());
    for sent in frames {
        let encoded = match sent.asked {
            true => encode_frame(&decode_frame::<Request>(&sent.frame).unwrap()),
            false => encode_frame(&decode_frame::<Reply>(&sent.frame).unwrap()),
        };
        assert_eq!(encoded, sent.frame, "{}", sent.read());
    }
}

/// Replays a snapshot that a leader of the old build sent, and installs it with this build.
#[test]
fn a_snapshot_is_received_and_installed() {
    let tmp = tempfile::tempdir().unwrap();
    let (mut begun, mut ended) = (None, false);
    for sent in text(&file("snapshot.txt"))
        .lines()
        .map(Sent::new)
        .filter(|sent| sent.asked)
    {
        if sent.frame[0] == Kind::PEER_HELLO.tag {
            continue;
        }
        match sent.request() {
            Request::SnapshotBegin {
                last_log_id,
                membership,
                manifest,
                ..
            } => {
                let writer = SnapshotWriter::begin(&tmp.path().join("incoming"), manifest).unwrap();
                begun = Some((writer, last_log_id, MembershipRecord::decode(&membership.0).unwrap()));
            }
            Request::SnapshotChunk(chunk) => begun.as_mut().expect("SnapshotBegin is first").0.write(&chunk).unwrap(),
            Request::SnapshotEnd => ended = true,
            other => panic!("{other:?}"),
        }
    }
    let (writer, last_log_id, membership) = begun.expect("SnapshotBegin was sent");
    assert!(ended);
    let files = writer.finish().unwrap();
    let dir = tmp.path().join("state");
    let state = RocksState::open(&dir, StateOptions::default(), Arc::new(|why| panic!("{why}"))).unwrap();
    let applied = state.install(files.path()).unwrap();
    assert!(applied.last.is_some() && applied.last == last_log_id, "{applied:?}");
    let of_state = MembershipRecord::decode(&applied.membership).unwrap();
    assert_eq!(of_state.stored, membership.stored);

    let pairs = state.read(|view: &dyn View| view.scan(&[], &[0xff], false, usize::MAX).unwrap());
    let rows: Vec<String> = pairs
        .iter()
        .map(|(key, value)| format!("{} {}", hex::encode(key), hex::encode(value)))
        .collect();
    let expected = text(&stored("state-machine/tests/format-1/rows.txt"));
    assert!(rows.iter().eq(expected.lines()), "the rows differ from rows.txt");
}

#[test]
fn memberships_decode_as_recorded() {
    let members = |membership: &Membership| {
        let mut out = format!("  voters {:?}\n", membership.get_joint_config());
        for (id, member) in membership.nodes() {
            // The release that made the recording had no read replicas.
            writeln!(
                out,
                "  {id} {}",
                format!("{member:?}").replace(", is_replica: false", "")
            )
            .unwrap();
        }
        out
    };
    let mut read = String::new();
    for line in text(&stored("state-machine/tests/format-1/log.txt")).lines() {
        let (id, payload) = line.split_once(' ').unwrap();
        if let EntryPayload::Membership(membership) = decode_payload(hex::decode(payload).unwrap().into()).unwrap() {
            write!(read, "{id}\n{}", members(&membership)).unwrap();
        }
    }
    // Also read the membership that is stored with the state, which includes the removed nodes.
    let tmp = tempfile::tempdir().unwrap();
    let copy = Command::new("cp")
        .arg("-r")
        .arg(stored("tests/format-1/whole/state"))
        .arg(tmp.path())
        .status();
    assert!(copy.unwrap().success());
    let dir = tmp.path().join("state");
    let state = RocksState::open(&dir, StateOptions::default(), Arc::new(|why| panic!("{why}"))).unwrap();
    let record = MembershipRecord::decode(&state.applied().unwrap().membership).unwrap();
    write!(
        read,
        "state\n{}  removed {:?}\n",
        members(record.stored.membership()),
        record.removed
    )
    .unwrap();
    assert_file_eq(&file("memberships.txt"), &read);
}
