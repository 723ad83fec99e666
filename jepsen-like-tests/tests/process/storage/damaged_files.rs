//! Damages each kind of file of a stopped node in each way. The node must either report the damage and stay out of the
//! cluster, or get correct data. The other nodes serve throughout, and nothing is lost.
//!
//! If the node stayed out, the test restores the undamaged directory. That is safe only because the node exited before
//! it voted or acknowledged anything.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use quorate_torture::chat::{Chat, fill};
use quorate_torture::cluster::{Cluster, NewNode};
use quorate_torture::data_files::find_text;
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;
use crate::replication::snapshots::{LOG_ARGS, purge};

const REPAIR_ARGS: [&str; 2] = ["--repairs-per-day", "100"];
const ARCHIVE_BYTES: u64 = 3 << 20;

/// The pattern of the Raft log's segment files. Damage is harmless in those that hold only zeros or purged entries.
const SEGMENTS: &str = "log/segments/*.log";
/// The offset at which a RocksDB write-ahead log is damaged. The middle of the file may still be unwritten.
const WAL_DAMAGE_OFFSET: usize = 20;
/// The number of writes to the Raft log to wait for, counted as distinct contents of the file `log.mark`. The node
/// records there that a write is synced before it begins the next one, and few writes contain no entries.
const WRITES: usize = 6;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Damage {
    Flip,
    Cut,
    Delete,
}

const DAMAGES: [Damage; 3] = [Damage::Flip, Damage::Cut, Damage::Delete];

#[derive(Debug, PartialEq)]
enum Outcome {
    /// The node exited before it rejoined the cluster.
    StaysOut,
    /// The damage was harmless, or the node has repaired it.
    Whole,
}

/// A cluster under load, and the node whose files are damaged.
struct Victim {
    cluster: Arc<Cluster>,
    chat: Arc<Chat>,
    load: Load,
    id: u64,
    /// A copy of the node's directory, taken when the node last stopped.
    good: PathBuf,
    /// The text of a message that the node synced and acknowledged shortly before it last stopped.
    confirmed: String,
}

impl Victim {
    async fn begin() -> Self {
        let cluster = Arc::new(
            Cluster::options()
                .serve_args(&[LOG_ARGS, REPAIR_ARGS].concat())
                .start()
                .await
                .unwrap(),
        );
        let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
        for room in ["archive", "side"] {
            cluster.create_room(1, room).await.unwrap();
        }
        fill(&cluster, 1, "archive", ARCHIVE_BYTES, 3).await.unwrap();
        let id = cluster.others(cluster.leader().await.unwrap())[0];
        let load = Load::start(&chat, &cluster.others(id), 1, 1);
        chat.wait_acknowledged(200, WAIT_LIMIT).await.unwrap();
        // Now a node cannot rebuild its state from the log.
        purge(&cluster, &cluster.ids()).await;
        let mut victim = Self {
            cluster,
            chat,
            load,
            id,
            good: PathBuf::new(),
            confirmed: String::new(),
        };
        victim.fresh().await;
        victim
    }

    fn dir(&self) -> PathBuf {
        self.cluster.node(self.id).data().to_owned()
    }

    /// Restarts the node and lets it work until it has all kinds of files. Then kills it and copies its directory.
    async fn fresh(&mut self) {
        if self.cluster.node(self.id).process().is_running() {
            self.cluster.kill(self.id).await.unwrap();
        }
        self.cluster.restart(self.id).unwrap();
        self.cluster.wait_ready(&[self.id]).await.unwrap();
        let via = self.cluster.others(self.id)[0];
        self.cluster.wait_writable(via, "side").await.unwrap();
        self.confirmed = format!("confirmed-{:032x}", rand::random::<u128>());
        let message = json!({ "text": self.confirmed, "client_id": self.confirmed });
        let position = eventually("the message is committed", WAIT_LIMIT, async || {
            let send = Call::post("/v1/rooms/side/messages", &message);
            let answer = self.cluster.expect(via, send, 201).await;
            answer
                .and_then(|answer| answer.position())
                .map_err(|error| error.to_string())
        })
        .await
        .unwrap();
        let there = Call::get("/v1/rooms/side?level=local")
            .min_position(&position)
            .timeout(WAIT_LIMIT);
        self.cluster.expect(self.id, there, 200).await.unwrap();
        // The node may apply an entry before it has synced it, so wait for several more log writes.
        let mut seen = BTreeSet::new();
        eventually("the log was written several times", WAIT_LIMIT, async || {
            let mark = fs::read(self.dir().join("log.mark")).map_err(|error| error.to_string())?;
            seen.insert(mark);
            match seen.len() >= WRITES {
                true => Ok(()),
                false => Err(format!("{} times", seen.len())),
            }
        })
        .await
        .unwrap();
        self.cluster.kill(self.id).await.unwrap();
        self.good = self.cluster.copy_data(self.id).unwrap();
    }

    async fn damage_each(&mut self, wanted: impl Fn(&str) -> bool) -> BTreeMap<(String, u8), Outcome> {
        let mut outcomes = BTreeMap::new();
        let mut cases: Vec<(String, Damage)> = Vec::new();
        for kind in kinds(&self.good).into_keys().filter(|kind| wanted(kind)) {
            cases.extend(DAMAGES.map(|damage| (kind.clone(), damage)));
        }
        // Whole directories are deleted too.
        cases.extend(
            ["log", "state"]
                .into_iter()
                .filter(|kind| wanted(kind))
                .map(|kind| (kind.to_owned(), Damage::Delete)),
        );
        assert!(cases.len() >= 10, "kinds of files are missing: {cases:?}");
        for (kind, damage) in cases {
            let outcome = self.damage(&kind, damage).await;
            println!("{kind}, {damage:?}: {outcome:?}");
            self.chat.wait_acknowledged(5, WAIT_LIMIT).await.unwrap();
            outcomes.insert((kind, damage as u8), outcome);
        }
        outcomes
    }

    /// Returns the file of this kind to damage, and the offset of the damage.
    fn target(&self, kind: &str) -> (PathBuf, usize) {
        if kind == SEGMENTS {
            return find_in_log(&self.dir(), &self.confirmed);
        }
        let Some(file) = kinds(&self.dir()).remove(kind) else {
            return (self.dir().join(kind), 0);
        };
        let middle = fs::metadata(&file).unwrap().len() as usize / 2;
        match kind.ends_with(".log") {
            true => (file, middle.min(WAL_DAMAGE_OFFSET)),
            false => (file, middle),
        }
    }

    async fn damage(&mut self, kind: &str, damage: Damage) -> Outcome {
        let (file, offset) = self.target(kind);
        self.chat.history.fault(&format!("{damage:?} {kind}"), Some(self.id));
        apply(damage, &file, offset);
        let node = self.cluster.node(self.id);
        let before = node.process().log_bytes();
        self.cluster.restart(self.id).unwrap();
        let ready = eventually("the node is ready or has ended", Duration::from_secs(30), async || {
            if node.process().ended().is_some() {
                return Ok(false);
            }
            match self.cluster.send(self.id, Call::get("/readyz")).await {
                Ok(answer) if answer.status == 200 => Ok(true),
                Ok(answer) => Err(answer.to_string()),
                Err(error) => Err(error.to_string()),
            }
        })
        .await
        .unwrap_or_else(|error| panic!("{kind}, {damage:?}: {error:#}"));
        if ready {
            self.wait_until_states_agree().await;
            self.fresh().await;
            return Outcome::Whole;
        }
        let ended = node.process().ended();
        assert!(
            !ended.is_some_and(|status| status.success()),
            "{kind}, {damage:?}: {ended:?}"
        );
        let said = node.process().log_since(before);
        assert!(
            reports_damage(&said),
            "{kind}, {damage:?}: the damage is not reported: {said}"
        );
        assert!(!said.contains("node started"), "{kind}, {damage:?}: {said}");
        self.cluster.restore_data(self.id, &self.good).unwrap();
        Outcome::StaysOut
    }

    /// Hashing the state reads all of it, which finds any damage that the node has not noticed yet.
    async fn wait_until_states_agree(&self) {
        let via = self.cluster.others(self.id)[0];
        eventually("the states are compared", WAIT_LIMIT, async || {
            let compared = self
                .cluster
                .state_hashes(via)
                .await
                .map_err(|error| format!("{error:#}"))?;
            let nodes = compared["nodes"].as_array().map(Vec::as_slice).unwrap_or_default();
            let own = nodes.iter().find(|node| node["id"] == self.id);
            let own = own.ok_or_else(|| compared.to_string())?;
            assert_ne!(own["differs"], true, "the state is silently wrong: {compared}");
            (compared["agree"] == true).then_some(()).ok_or(compared.to_string())
        })
        .await
        .unwrap()
    }

    /// Replaces the node as docs/OPERATIONS.md describes.
    async fn replace(&mut self) {
        let new = self.cluster.ids().into_iter().max().unwrap() + 1;
        self.chat.history.fault("replace", Some(self.id));
        let newcomer = NewNode::new(new).at_addresses_of(self.id);
        self.cluster.replace(self.id, &newcomer).await.unwrap();
        self.id = new;
        self.fresh().await;
    }

    async fn end(mut self) {
        apply(Damage::Delete, &self.dir().join("log"), 0);
        self.replace().await;
        self.cluster.restart(self.id).unwrap();
        self.cluster.wait_all_ready().await.unwrap();
        self.load.stop().await.unwrap();
        let verdict = self.chat.drain_and_check().await.unwrap();
        assert!(verdict.acknowledged >= 250, "too little happened: {verdict}");
    }
}

/// Returns whether the log blames the data on disk, so that an operator does not suspect a bug.
fn reports_damage(log: &str) -> bool {
    let log = log.to_lowercase();
    ["damaged", "corrupt", "has lost", "no identity file"]
        .iter()
        .any(|word| log.contains(word))
}

/// Returns one file of each kind (see `kind_of`), normally the largest. For logs it is the most recently written one,
/// because an older log may be obsolete and a newer one unused. Skips files that are never read: locks, and RocksDB's
/// info log and identity file.
fn kinds(dir: &Path) -> BTreeMap<String, PathBuf> {
    let mut found: BTreeMap<String, PathBuf> = BTreeMap::new();
    let mut folders = vec![dir.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).unwrap() {
            let path = entry.unwrap().path();
            let within = path.strip_prefix(dir).unwrap().to_str().unwrap();
            // tmp/ is emptied at each start, and damage to the search index has its own test. PEERS and APPLIED
            // are optional, and do not exist during a node's first moments.
            if within == "tmp" || within == "search" || within.starts_with("PEERS") || within.starts_with("APPLIED") {
                continue;
            }
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            let kind = kind_of(within);
            let name = path.file_name().unwrap().to_str().unwrap();
            let unread = name == "LOCK" || name.starts_with("LOG") || (name == "IDENTITY" && within != "IDENTITY");
            let bytes = fs::metadata(&path).unwrap().len();
            let better = |other: &PathBuf| match name.ends_with(".log") {
                true => changed(&path) > changed(other),
                false => bytes > fs::metadata(other).unwrap().len(),
            };
            if !unread && bytes > 0 && found.get(&kind).is_none_or(better) {
                found.insert(kind, path);
            }
        }
    }
    found
}

fn changed(path: &Path) -> SystemTime {
    fs::metadata(path).and_then(|data| data.modified()).unwrap()
}

/// Replaces each number in the path with `*`, so that `log/000012.sst` becomes `log/*.sst`.
fn kind_of(path: &str) -> String {
    let mut kind = String::new();
    for piece in path.split_inclusive(|c: char| !c.is_ascii_digit()) {
        let digits = piece.bytes().take_while(u8::is_ascii_digit).count();
        if digits > 0 {
            kind.push('*');
        }
        kind.push_str(&piece[digits..]);
    }
    kind
}

/// Returns the newest segment of the Raft log that contains `text`, and the offset of `text` in it.
pub(super) fn find_in_log(dir: &Path, text: &str) -> (PathBuf, usize) {
    find_text(&dir.join("log/segments"), text).expect("the log holds what the node has confirmed")
}

fn apply(damage: Damage, destination: &Path, offset: usize) {
    match damage {
        Damage::Flip => {
            let mut bytes = fs::read(destination).unwrap();
            assert!(!bytes.is_empty(), "{} is empty", destination.display());
            bytes[offset] ^= 4;
            fs::write(destination, bytes).unwrap();
        }
        Damage::Cut => {
            let file = File::options().write(true).open(destination).unwrap();
            file.set_len(offset as u64).unwrap();
        }
        Damage::Delete if destination.is_dir() => fs::remove_dir_all(destination).unwrap(),
        Damage::Delete => fs::remove_file(destination).unwrap(),
    }
}

#[test]
fn kinds_of_files_have_no_numbers() {
    assert_eq!(kind_of("log/000012.sst"), "log/*.sst");
    assert_eq!(kind_of("state/gen-12/MANIFEST-000005"), "state/gen-*/MANIFEST-*");
    assert_eq!(kind_of("IDENTITY"), "IDENTITY");
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn damage_to_the_log_and_to_the_identity_is_found() {
        let mut victim = Victim::begin().await;
        let outcomes = victim.damage_each(|kind| !kind.starts_with("state")).await;
        // Without these files the node cannot know its votes and acknowledged entries.
        for (kind, damage) in [
            ("IDENTITY", Damage::Flip),
            ("IDENTITY", Damage::Cut),
            ("IDENTITY", Damage::Delete),
            (SEGMENTS, Damage::Flip),
            (SEGMENTS, Damage::Cut),
            (SEGMENTS, Damage::Delete),
            ("log", Damage::Delete),
        ] {
            let outcome = outcomes.get(&(kind.to_owned(), damage as u8));
            assert_eq!(outcome, Some(&Outcome::StaysOut), "{kind}, {damage:?}");
        }
        victim.end().await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn damage_to_the_state_is_found() {
        let mut victim = Victim::begin().await;
        let outcomes = victim.damage_each(|kind| kind.starts_with("state")).await;
        assert!(
            outcomes.values().all(|outcome| *outcome == Outcome::Whole),
            "{outcomes:?}"
        );
        victim.end().await;
    }
}
