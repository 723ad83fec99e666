//! Runs the scenarios in `tests/scripts`. Each file begins with a comment that explains its purpose, followed by
//! blocks. A block has commands, a line `---`, and the expected output, with each line prefixed by the number of its
//! command. `UPDATE_SCRIPTS=1` rewrites the expected output. Review the diff before you commit it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::path::{Path, PathBuf};

use quorate_state_machine::engine::apply::{LockWaiting, Response};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::command::{Idempotency, IfLock, IfMatchAny, Patch};
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::engine::query::progress;
use quorate_state_machine::feeds::audit::{
    self, Actor, AuditAction, AuditDetail, AuditResult, INTERNAL_REQUEST_ID, Note, NoteActor, Origin,
};
use quorate_state_machine::feeds::journal;
use quorate_state_machine::moderation::bulk_redactions::{Sender, next_task};
use quorate_state_machine::moderation::retention;
use quorate_state_machine::{
    AbandonLock, AcquireLock, AdvanceRedactions, AllowPassword, BanUser, BlockUser, Caller, CheckPasswordToken,
    CloseReport, Code, Command, Conditions, CreateRoom, CreateSession, CreateUser, DeleteRoom, DeleteUser, DropWaiters,
    EditMessage, EndOneSession, EndSession, EntryMeta, Envelope, Epoch, FencingToken, FindRooms, FindUsers, GetChanges,
    GetData, GetLock, GetMessage, GetPasswordHash, GetPosition, GetRoom, GetStatus, GetSummary, GetThread, GetUnread,
    GetUser, GetWait, Identity, Invite, Join, KeepAudit, KeepPlace, LinkIdentity, ListBans, ListBlocked, ListData,
    ListIdentities, ListInvitations, ListInvited, ListLocks, ListMembers, ListPins, ListReactions, ListReceipts,
    ListRedactions, ListReports, ListRevisions, ListRooms, ListSessions, ListThreads, ListUsers, LockId, Mentions,
    MuteRoom, NewBan, NewMessage, NewUser, NoteAudit, OpenDirect, OpenSession, Page, PinMessage, Position,
    ProlongSession, PutData, PutMember, PutReceipts, RaiseVersion, React, ReadThread, Receipt, RedactAllOf,
    RedactMessage, ReleaseLock, RemoveMember, RenewLock, ReportMessage, RetentionPatch, Revision, Role, RoomCursor,
    RoomId, RoomKind, RunId, SendMessages, Seq, SetPassword, ShareLock, SignInAs, SpaceId, Tick, TokenHash,
    TrimJournal, TrimRoom, UnlinkIdentity, UpdateRoom, UpdateUser, UserId, UserRole, WaiterId, WaiterNode, WhoAmI,
};

use crate::files;
use crate::line::{Line, Part};
use crate::world::{World, root};
use crate::{bus, consumers, push, show};

#[test]
fn scripts() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scripts");
    let mut files: Vec<PathBuf> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    files.sort();
    assert!(!files.is_empty());
    let mut differences = String::new();
    for file in files {
        let expected = std::fs::read_to_string(&file).unwrap();
        assert!(
            expected.starts_with("# "),
            "{}: the first line says why",
            file.display()
        );
        differences.push_str(&diff_against_file(&file, &run(&expected, World::default())));
    }
    assert_same(&differences);
}

pub(crate) fn assert_same(differences: &str) {
    assert!(
        differences.is_empty(),
        "scripts differ (UPDATE_SCRIPTS=1 writes what was answered):{differences}"
    );
}

/// Returns all commands of a script, in order.
pub(crate) fn commands(script: &str) -> Vec<(EntryMeta, Envelope)> {
    let mut runner = Runner::default();
    run_with(&mut runner, script);
    runner.commands
}

/// Parses one script line into a command.
pub(crate) fn envelope(line: &str) -> Envelope {
    commands(&format!("{line}\n---\n")).remove(0).1
}

/// Returns the difference between the file and `found`, or an empty string if there is none. With `UPDATE_SCRIPTS` set,
/// overwrites the file instead and returns an empty string.
pub(crate) fn diff_against_file(file: &Path, found: &str) -> String {
    let expected = std::fs::read_to_string(file).unwrap_or_default();
    if found == expected {
        return String::new();
    }
    if std::env::var_os("UPDATE_SCRIPTS").is_some() {
        std::fs::write(file, found).unwrap();
        return String::new();
    }
    format!("\n{}:\n{}", file.display(), difference(&expected, found))
}

/// Runs the script on `world`, and returns the script's text with the actual output filled in.
pub(crate) fn run(script: &str, world: World) -> String {
    let mut runner = Runner {
        world,
        ..Runner::default()
    };
    run_with(&mut runner, script)
}

fn run_with(runner: &mut Runner, script: &str) -> String {
    let mut out = String::new();
    let mut commands: Vec<String> = Vec::new();
    let mut in_answers = false;
    for line in script.lines().chain([""]) {
        if in_answers {
            in_answers = !line.is_empty();
            if in_answers {
                continue;
            }
        }
        if line == "---" {
            out.push_str("---\n");
            for (n, command) in commands.drain(..).enumerate() {
                for answer in runner.line(&command) {
                    writeln!(out, "{} {answer}", n + 1).unwrap();
                }
            }
            in_answers = true;
            continue;
        }
        if !line.is_empty() && !line.starts_with('#') {
            commands.push(line.to_owned());
        }
        writeln!(out, "{line}").unwrap();
    }
    assert!(commands.is_empty(), "commands without --- at the end: {commands:?}");
    // Remove the empty line that was appended above to end the last block.
    out.truncate(out.trim_end().len());
    out.push('\n');
    out
}

fn difference(expected: &str, found: &str) -> String {
    let (expected, found): (Vec<&str>, Vec<&str>) = (expected.lines().collect(), found.lines().collect());
    let same = expected.iter().zip(&found).take_while(|(a, b)| a == b).count();
    let same_end = expected[same..]
        .iter()
        .rev()
        .zip(found[same..].iter().rev())
        .take_while(|(a, b)| a == b)
        .count();
    let mut out = format!("from line {}\n", same + 1);
    for line in &expected[same..expected.len() - same_end] {
        writeln!(out, "- {line}").unwrap();
    }
    for line in &found[same..found.len() - same_end] {
        writeln!(out, "+ {line}").unwrap();
    }
    out
}

#[derive(Default)]
struct Runner {
    world: World,
    /// The current clocks. They keep their values until a line sets `at=` or `wall=`. Both are equal until `wall=` is
    /// used.
    meta: EntryMeta,
    wall_apart: bool,
    /// The tokens granted for each lock, in order.
    tokens: BTreeMap<String, Vec<FencingToken>>,
    /// The lock id and starting revision of each wait, by lock name and owner.
    waits: BTreeMap<(String, String), (LockId, Revision)>,
    /// The commands applied so far.
    commands: Vec<(EntryMeta, Envelope)>,
}

impl Runner {
    fn line(&mut self, text: &str) -> Vec<String> {
        let mut line = Line::parse(text);
        let caller = match line.caller.take() {
            None => Caller::Root,
            // `@!7` means that the caller is the session with token 7.
            Some(name) => match name.strip_prefix('!') {
                Some(token) => Caller::Session(token_hash(token)),
                None => Caller::User(name),
            },
        };
        let mut part = line.parts.remove(0);
        self.clocks(&mut part);
        if line.verb == "keys" {
            return self.keys();
        }
        if line.verb == "standing" {
            return vec![self.standing()];
        }
        if line.verb == "journal" {
            return self.journal(&mut part);
        }
        if line.verb == "audit" {
            return self.audit(&mut part);
        }
        if line.verb == "overdue" {
            let (now_ms, space) = (part.number("now").unwrap_or_default(), SpaceId::MAIN);
            let found = retention::rooms_to_trim(&self.world.memory, space, now_ms, None, 10).unwrap();
            return vec![format!("{found:?}")];
        }
        if line.verb == "next-task" {
            let task = next_task(&self.world.memory, SpaceId::MAIN, 2).unwrap();
            return vec![format!("{task:?}")];
        }
        if line.verb == "notify" {
            let (lines, claim) = push::due_notifications(&self.world);
            if let Some(claim) = claim {
                self.command(&root(claim), false);
            }
            return lines;
        }
        if line.verb == "place" {
            let place = journal::cursor(&self.world.memory, SpaceId::MAIN, &word(&mut part)).unwrap();
            return vec![place.map_or("none".to_owned(), |place| place.to_string())];
        }
        if line.verb == "wait-of" {
            let (lock, since) = self.waits[&(word(&mut part), word(&mut part))];
            assert_consumed(text, &[part]);
            let answered = self.world.query(caller, GetWait { lock, since });
            return show::answer(&answered, |wait| vec![show::wait(wait)]);
        }
        let answered = [bus::query, consumers::query, query]
            .iter()
            .find_map(|query| query(&self.world, caller.clone(), &line.verb, &mut part));
        if let Some(lines) = answered {
            assert_consumed(text, &[part]);
            return lines;
        }
        let with_events = part.take("events").is_some();
        let by_node = part.take("by_node").is_some();
        let origin = origin(&mut part);
        let (idempotency, conditions) = (idempotency(text, &mut part), self.conditions(&mut part));
        let command = match line.verb.as_str() {
            "note" => note(&mut part, &origin).into(),
            "txn" => bus::transact(&mut line.parts, |verb, part| self.parse(verb, part, &mut [])),
            verb => self.parse(verb, &mut part, &mut line.parts),
        };
        line.parts.push(part);
        assert_consumed(text, &line.parts);
        let envelope = Envelope {
            space: SpaceId::MAIN,
            caller,
            request_id: match by_node {
                true => INTERNAL_REQUEST_ID.to_owned(),
                false => origin.to_string(),
            },
            idempotency,
            conditions,
            command,
        };
        self.command(&envelope, with_events)
    }

    fn parse(&self, verb: &str, part: &mut Part, more: &mut [Part]) -> Command {
        match verb {
            "renew" | "release" => self.token_command(verb, part),
            verb if verb.starts_with("push-") => push::command(verb, part),
            verb if verb.starts_with("bus-") => consumers::command(verb, part),
            verb => bus::command(verb, part).unwrap_or_else(|| command(verb, part, more)),
        }
    }

    fn clocks(&mut self, part: &mut Part) {
        if let Some(wall_ms) = part.number("wall") {
            self.meta.wall_ms = wall_ms;
            self.wall_apart = true;
        }
        if let Some(elapsed_ms) = part.number("at") {
            self.meta.elapsed_ms = elapsed_ms;
            if !self.wall_apart {
                self.meta.wall_ms = elapsed_ms;
            }
        }
    }

    /// Applies a command and returns its output. Also checks that every visible change has a revision.
    fn command(&mut self, envelope: &Envelope, with_events: bool) -> Vec<String> {
        let before = (self.world.clone(), self.world.query(Caller::Root, GetPosition).revision);
        let outcome = self.world.apply(self.meta, envelope);
        self.commands.push((self.meta, envelope.clone()));
        if let Command::AcquireLock(asked) | Command::ShareLock(ShareLock { asked }) = &envelope.command
            && let Ok(Response::LockWaiting(LockWaiting { lock: id, since })) = outcome.response
        {
            self.waits
                .insert((asked.lock.clone(), asked.owner.clone()), (id, since));
        }
        let same = self.world.memory == before.0.memory;
        if outcome.revision == before.1 {
            assert!(
                outcome.events.is_empty(),
                "{envelope:?} told something but changed nothing"
            );
            // These commands may change internal state, such as the cluster version or the next expiry time. Clients
            // cannot see such changes, so they need no revision.
            let invisible = matches!(
                envelope.command,
                Command::RaiseVersion(RaiseVersion { .. })
                    | Command::Tick(Tick)
                    | Command::ClaimDue(_)
                    | Command::KeepPushKey(_)
                    | Command::TrimJournal(TrimJournal { .. })
                    | Command::KeepPlace(KeepPlace { .. })
                    | Command::KeepAudit(KeepAudit { .. })
                    | Command::AdvanceRedactions(AdvanceRedactions { .. })
                    | Command::OpenDirect(OpenDirect { .. })
                    | Command::PutInstance(_)
                    | Command::PutCandidate(_)
                    | Command::Transact(_)
                    | Command::TakeDeliveries(_)
                    | Command::SettleDeliveries(_)
                    | Command::Requeue(_)
            );
            assert!(
                same || envelope.idempotency.is_some() || invisible,
                "{envelope:?} changed something without a revision"
            );
        } else {
            let events = outcome.events.iter().map(|event| event.rev.0);
            let named: BTreeSet<u64> = events.chain(outcome.touched.iter().map(|(rev, _)| rev.0)).collect();
            assert_eq!(named, (before.1.0 + 1..=outcome.revision.0).collect(), "{envelope:?}");
            let may_take_more = matches!(
                envelope.command,
                Command::Transact(_)
                    | Command::Tick(_)
                    | Command::DropWaiters(_)
                    | Command::AbandonLock(_)
                    | Command::AcquireLock(_)
                    | Command::ShareLock(_)
                    | Command::ReleaseLock(_)
                    | Command::BreakLock(_)
            );
            assert!(named.len() == 1 || may_take_more, "{envelope:?}");
            assert!(outcome.response.is_ok() && !outcome.replayed, "{envelope:?}");
        }
        self.note_tokens();
        show::outcome(&outcome, with_events)
    }

    /// Parses a fencing token. `#1` is the first token granted for the lock, `#2` the second, and `r7` the token of
    /// revision 7.
    fn token(&self, lock: &str, text: &str) -> FencingToken {
        if let Some(rev) = text.strip_prefix('r') {
            return FencingToken::new(Revision(rev.parse().unwrap()));
        }
        let place: usize = text
            .strip_prefix('#')
            .unwrap_or_else(|| panic!("{text} is no token"))
            .parse()
            .unwrap();
        let granted = self.tokens.get(lock).and_then(|tokens| tokens.get(place - 1));
        // If that grant never happened, use an invalid token.
        granted.copied().unwrap_or(FencingToken(1))
    }

    fn token_command(&self, verb: &str, part: &mut Part) -> Command {
        let lock = word(part);
        let token = self.token(&lock, &word(part));
        match verb {
            "renew" => Command::RenewLock(RenewLock {
                lock,
                token,
                ttl_ms: part.number("ttl"),
            }),
            _ => Command::ReleaseLock(ReleaseLock { lock, token }),
        }
    }

    fn conditions(&self, part: &mut Part) -> Conditions {
        Conditions {
            if_match: part.number("if_match").map(Revision),
            if_none_match: part.take("if_none_match").is_some(),
            if_lock: part.take("if_lock").map(|value| {
                let (name, token) = value.split_once(';').unwrap();
                IfLock {
                    name: name.to_owned(),
                    token: self.token(name, token),
                }
            }),
            if_match_any: Since(part.take("if_match_any").map(|value| {
                match &*value {
                    "*" => IfMatchAny::Existing,
                    list => IfMatchAny::OneOf(
                        list.split(',')
                            .filter_map(|rev| rev.parse().ok().map(Revision))
                            .collect(),
                    ),
                }
            })),
        }
    }

    /// Scans all locks and records their newly granted tokens.
    fn note_tokens(&mut self) {
        let all = ListLocks {
            after: None,
            limit: 500,
        };
        for lock in self.world.query(Caller::Root, all).answer.unwrap().items {
            let tokens = self.tokens.entry(lock.lock).or_default();
            if tokens.last() != Some(&lock.last_token) {
                assert!(tokens.last() < Some(&lock.last_token), "tokens only grow");
                tokens.push(lock.last_token);
            }
        }
    }

    fn standing(&self) -> String {
        let view = self.world.memory.snapshot();
        let standing = progress(&view, SpaceId::MAIN).unwrap();
        format!("revision={} version={}", standing.revision, standing.version)
    }

    /// Reads the journal. `journal 5` lists the changes after revision 5. `journal before=700` prints the last revision
    /// before that time.
    fn journal(&self, part: &mut Part) -> Vec<String> {
        let view = &self.world.memory;
        if let Some(at_ms) = part.number("before") {
            return vec![format!("{:?}", journal::before(view, SpaceId::MAIN, at_ms).unwrap())];
        }
        if let Some(before_ms) = part.number("overdue") {
            let changes_max = part.number("max").unwrap_or(u64::MAX);
            let overdue = journal::trim_target(view, SpaceId::MAIN, before_ms, changes_max).unwrap();
            return vec![format!("{overdue:?}")];
        }
        let limit = part.number("limit").unwrap_or(50) as usize;
        // The argument is a position such as `1.1.9.2`, or just a revision.
        let text = word(part);
        let after = match text.parse() {
            Ok(revision) => Position::after(Epoch::FIRST, SpaceId::MAIN, Revision(revision)),
            Err(_) => text.parse().unwrap(),
        };
        match journal::after(view, SpaceId::MAIN, after, limit).unwrap() {
            None => vec!["not kept".to_owned()],
            Some(changes) => changes
                .iter()
                .map(|change| {
                    format!(
                        "@{}.{} at={} {:?}",
                        change.rev, change.index, change.at_ms, change.touched
                    )
                })
                .collect(),
        }
    }

    /// Reads the audit. `audit 1.1.5` lists the records after that position.
    fn audit(&self, part: &mut Part) -> Vec<String> {
        let limit = part.number("limit").unwrap_or(50) as usize;
        let trail = audit::after(&self.world.memory, SpaceId::MAIN, word(part).parse().unwrap(), limit);
        let trail = trail.unwrap();
        let gap = trail.gap.map(|kept_from| format!("gap until {kept_from}")).into_iter();
        let records = trail.records.iter().map(show::record);
        gap.chain(records).chain([format!("next {}", trail.next)]).collect()
    }

    fn keys(&self) -> Vec<String> {
        let view = self.world.memory.snapshot();
        view.iter()
            .map(|(key, _)| format!("{:?}", Key::decode(key).unwrap().1))
            .collect()
    }
}

fn assert_consumed(text: &str, parts: &[Part]) {
    assert!(
        parts.iter().all(|part| part.words.is_empty() && part.named.is_empty()),
        "too much in {text}: {parts:?}"
    );
}

pub(crate) fn word(part: &mut Part) -> String {
    part.words.remove(0)
}

/// Parses a request's origin. `from=192.0.2.1` means that it reached node 2 from that address. `stranger=1` means that
/// the client was not signed in.
fn origin(part: &mut Part) -> Origin {
    let address = part.take("from").map(|address| address.parse().unwrap());
    Origin {
        request_id: part.take("request").unwrap_or_default(),
        node: address.map(|_| 2),
        address,
        is_stranger: part.take("stranger").is_some(),
    }
}

/// Parses `note CALLER USER`, which records that CALLER failed to sign in as USER. CALLER is `-` if anonymous.
/// `known=7` means that the node had authenticated the caller as user id 7.
fn note(part: &mut Part, origin: &Origin) -> NoteAudit {
    let known = part.number("known");
    let by = |name| match known {
        None => NoteActor::Caller(Caller::User(name)),
        Some(id) => NoteActor::Person(Actor {
            id: UserId(id),
            name,
            role: UserRole::User,
        }),
    };
    let note = Note {
        by: Some(word(part)).filter(|who| who != "-").map(by),
        origin: origin.clone(),
        deed: AuditAction::SignIn,
        about: vec![AuditDetail::User(word(part))],
        end: AuditResult::Refused(Code::Unauthenticated),
        times: part.number("times").unwrap_or(1) as u32,
    };
    NoteAudit { notes: vec![note] }
}

/// Parses `key=`. Unless `fingerprint=` is given, the fingerprint is a hash of the line without the caller, the clocks,
/// the key and the fields that the node adds.
fn idempotency(text: &str, part: &mut Part) -> Option<Idempotency> {
    let key = part.take("key")?;
    let fingerprint = match part.number("fingerprint") {
        Some(number) => u128::from(number),
        None => text
            .split_whitespace()
            .filter(|word| {
                !["@", "at=", "wall=", "key=", "waiter=", "node=", "run="]
                    .iter()
                    .any(|other| word.starts_with(other))
            })
            .flat_map(str::bytes)
            .fold(1, |sum: u128, byte| {
                sum.wrapping_mul(257).wrapping_add(u128::from(byte))
            }),
    };
    Some(Idempotency { key, fingerprint })
}

/// Parses a named value as a patch. The value `-` removes the field.
fn patch(part: &mut Part, name: &str) -> Patch<String> {
    match part.take(name) {
        None => Patch::Keep,
        Some(value) if value == "-" => Patch::Remove,
        Some(value) => Patch::Set(value),
    }
}

fn names(part: &mut Part, name: &str) -> Vec<String> {
    part.take(name)
        .map(|names| names.split(',').map(str::to_owned).collect())
        .unwrap_or_default()
}

fn command(verb: &str, part: &mut Part, more: &mut [Part]) -> Command {
    match verb {
        "create-user" => Command::CreateUser(CreateUser {
            user: word(part),
            display_name: part.take("display_name"),
            email: part.take("email"),
            password_hash: part.take("password_hash"),
            attributes: part.take("attributes"),
        }),
        "update-user" => Command::UpdateUser(UpdateUser {
            user: word(part),
            display_name: patch(part, "display_name"),
            email: patch(part, "email"),
            password_hash: patch(part, "password_hash"),
            attributes: patch(part, "attributes"),
            name: Since(part.take("name")),
            avatar: Since(patch(part, "avatar")),
            role: Since(part.take("role").map(|role| match role.as_str() {
                "user" => UserRole::User,
                "service" => UserRole::Service,
                "admin" => UserRole::Admin,
                other => panic!("{other} is no role"),
            })),
        }),
        "delete-user" => Command::DeleteUser(DeleteUser { user: word(part) }),
        "create-room" => Command::CreateRoom(CreateRoom {
            room: word(part),
            kind: match word(part).as_str() {
                "public" => RoomKind::Public,
                "group" => RoomKind::Group,
                "direct" => RoomKind::Direct,
                other => panic!("{other} is no kind of room"),
            },
            title: part.take("title"),
            members: names(part, "members"),
            attributes: part.take("attributes"),
        }),
        "update-room" => Command::UpdateRoom(UpdateRoom {
            room: word(part),
            title: patch(part, "title"),
            attributes: patch(part, "attributes"),
            join: Since(match part.take("join").as_deref() {
                None => Patch::Keep,
                Some("open") => Patch::Set(Join::Open),
                Some("invite") => Patch::Set(Join::Invite),
                Some(_) => Patch::Remove,
            }),
            retention: Since(
                match (part.number("keep"), part.number("keep_ms"), part.take("keep_all")) {
                    (None, None, None) => Patch::Keep,
                    (_, _, Some(_)) => Patch::Remove,
                    (messages, age_ms, None) => Patch::Set(RetentionPatch {
                        age_ms: age_ms.map_or(Patch::Keep, Patch::Set),
                        messages: messages.map_or(Patch::Keep, Patch::Set),
                    }),
                },
            ),
        }),
        "delete-room" => Command::DeleteRoom(DeleteRoom { room: word(part) }),
        "put-member" => Command::PutMember(PutMember {
            room: word(part),
            user: word(part),
            role: part.take("role").map(|role| match role.as_str() {
                "member" => Role::Member,
                "moderator" => Role::Moderator,
                "owner" => Role::Owner,
                other => panic!("{other} is no role"),
            }),
        }),
        "remove-member" => Command::RemoveMember(RemoveMember {
            room: word(part),
            user: word(part),
        }),
        "raise-version" => Command::RaiseVersion(RaiseVersion {
            to: word(part).parse().unwrap(),
        }),
        "edit" => Command::EditMessage(EditMessage {
            room: word(part),
            seq: Seq(word(part).parse().unwrap()),
            text: word(part),
            mentions: Since(mentions(part)),
        }),
        "ban" | "unban" => Command::BanUser(BanUser {
            room: word(part),
            user: word(part),
            ban: (verb == "ban").then(|| NewBan {
                until_ms: part.number("until"),
                reason: part.take("reason"),
            }),
        }),
        "invite" | "uninvite" => Command::Invite(Invite {
            room: word(part),
            user: word(part),
            invited: verb == "invite",
        }),
        "block" | "unblock" => Command::BlockUser(BlockUser {
            user: word(part),
            blocked: verb == "block",
        }),
        "mute" | "unmute" => Command::MuteRoom(MuteRoom {
            room: word(part),
            muted: verb == "mute",
        }),
        "direct" => Command::OpenDirect(OpenDirect { user: word(part) }),
        "trim-room" => Command::TrimRoom(TrimRoom {
            room: RoomId(word(part).parse().unwrap()),
        }),
        "redact-all" => Command::RedactAllOf(RedactAllOf {
            room: word(part),
            sender: match part.number("id") {
                Some(id) => Sender::Id(UserId(id)),
                None => Sender::Name(word(part)),
            },
            after: part.number("after").map(Seq),
            before: part.number("before").map(Seq),
        }),
        "advance" => Command::AdvanceRedactions(AdvanceRedactions {
            room: RoomId(word(part).parse().unwrap()),
            began: Revision(word(part).parse().unwrap()),
            next: Seq(word(part).parse().unwrap()),
            redacted: part.number("redacted").unwrap_or_default(),
        }),
        "upload" => {
            let (id, content) = (word(part).parse().unwrap(), word(part));
            files::upload(id, &content, part.number("quota").unwrap_or(u64::MAX))
        }
        "sweep-files" => quorate_state_machine::SweepFiles.into(),
        "report" => Command::ReportMessage(ReportMessage {
            room: word(part),
            seq: Seq(word(part).parse().unwrap()),
            reason: word(part),
        }),
        "close-report" => Command::CloseReport(CloseReport {
            report: Revision(word(part).parse().unwrap()),
        }),
        "receipts" => Command::PutReceipts(PutReceipts {
            where_possible: part.take("where_possible").is_some(),
            rooms: word(part)
                .split(',')
                .map(|room| Receipt {
                    room: room.to_owned(),
                    delivered: part.number("delivered").map(Seq),
                    read: part.number("read").map(Seq),
                })
                .collect(),
        }),
        "read-thread" => Command::ReadThread(ReadThread {
            room: word(part),
            thread: Seq(word(part).parse().unwrap()),
            seq: Seq(word(part).parse().unwrap()),
        }),
        "redact" => Command::RedactMessage(RedactMessage {
            room: word(part),
            seq: Seq(word(part).parse().unwrap()),
        }),
        "react" | "unreact" => Command::React(React {
            room: word(part),
            seq: Seq(word(part).parse().unwrap()),
            key: word(part),
            there: verb == "react",
        }),
        "pin" | "unpin" => Command::PinMessage(PinMessage {
            room: word(part),
            seq: Seq(word(part).parse().unwrap()),
            pinned: verb == "pin",
        }),
        "sign-in" => Command::CreateSession(CreateSession {
            user: word(part),
            token: token_hash(&word(part)),
            password_hash: part.take("password_hash").unwrap_or_else(|| "hash".to_owned()),
            device: part.take("device"),
            ttl_ms: part.number("ttl").unwrap_or(10_000),
        }),
        "open-session" => Command::OpenSession(OpenSession {
            user: word(part),
            token: token_hash(&word(part)),
            device: part.take("device"),
            ttl_ms: part.number("ttl").unwrap_or(10_000),
        }),
        "allow-password" => Command::AllowPassword(AllowPassword {
            user: word(part),
            token: token_hash(&word(part)),
            ttl_ms: part.number("ttl").unwrap_or(10_000),
        }),
        "set-password" => Command::SetPassword(SetPassword {
            user: word(part),
            token: token_hash(&word(part)),
            password_hash: word(part),
        }),
        "sign-in-as" => Command::SignInAs(SignInAs {
            identity: identity(part),
            token: token_hash(&word(part)),
            new: part.take("new").map(|user| NewUser {
                user,
                display_name: part.take("display_name"),
                avatar: part.take("avatar"),
            }),
            device: part.take("device"),
            ttl_ms: part.number("ttl").unwrap_or(10_000),
        }),
        "prolong" => Command::ProlongSession(ProlongSession {
            identity: identity(part),
            token: token_hash(&word(part)),
            ttl_ms: part.number("ttl").unwrap_or(10_000),
        }),
        "link" => Command::LinkIdentity(LinkIdentity {
            user: word(part),
            identity: identity(part),
            proven: part.take("proven").is_some(),
        }),
        "unlink" => Command::UnlinkIdentity(UnlinkIdentity {
            user: word(part),
            identity: identity(part),
        }),
        "put-data" => Command::PutData(PutData {
            key: word(part),
            value: part.take("value"),
        }),
        "sign-out" => Command::EndSession(EndSession),
        "end-session" => Command::EndOneSession(EndOneSession {
            session: Revision(word(part).parse().unwrap()),
            user: part.take("user"),
        }),
        "lock" => acquire(part).into(),
        "share" => ShareLock { asked: acquire(part) }.into(),
        "abandon" => Command::AbandonLock(AbandonLock {
            lock: word(part),
            waiter: WaiterId(word(part).parse().unwrap()),
            since: None,
        }),
        "drop-waiters" => Command::DropWaiters(DropWaiters {
            node: word(part).parse().unwrap(),
            except: part.number("except").map(|run| RunId(u128::from(run))),
        }),
        "tick" => Command::Tick(Tick),
        "trim-journal" => Command::TrimJournal(TrimJournal {
            through: Revision(word(part).parse().unwrap()),
        }),
        "keep-audit" => Command::KeepAudit(KeepAudit {
            node: word(part).parse().unwrap(),
            position: Some(word(part))
                .filter(|position| position != "-")
                .map(|position| position.parse().unwrap()),
        }),
        "keep-place" => Command::KeepPlace(KeepPlace {
            place: word(part),
            position: Some(word(part))
                .filter(|position| position != "-")
                .map(|position| position.parse().unwrap()),
        }),
        "send" => Command::SendMessages(SendMessages {
            room: word(part),
            messages: vec![message(part)],
            batch: false,
        }),
        "batch" => {
            let room = word(part);
            let times = part.number("times").unwrap_or(1) as usize;
            let mut messages = Vec::new();
            if !part.words.is_empty() {
                messages.push(message(part));
            }
            messages.extend(more.iter_mut().map(message));
            let count = messages.len() * times;
            Command::SendMessages(SendMessages {
                room,
                messages: messages.into_iter().cycle().take(count).collect(),
                batch: true,
            })
        }
        other => panic!("{other} is no verb"),
    }
}

fn acquire(part: &mut Part) -> AcquireLock {
    AcquireLock {
        lock: word(part),
        owner: word(part),
        ttl_ms: part.number("ttl").unwrap_or(5000),
        wait_ms: part.number("wait").unwrap_or(0),
        data: part.take("data"),
        waiter: WaiterId(u128::from(part.number("waiter").unwrap_or(0))),
        home: WaiterNode {
            node: part.number("node").unwrap_or(1),
            run: RunId(u128::from(part.number("run").unwrap_or(1))),
        },
    }
}

fn identity(part: &mut Part) -> Identity {
    Identity {
        issuer: word(part),
        subject: word(part),
    }
}

/// Parses a token hash, given either as its last byte in decimal or as 64 hex digits.
fn token_hash(text: &str) -> TokenHash {
    if text.len() == 64 {
        return TokenHash(unhex(text).try_into().unwrap());
    }
    let mut hash = [0; 32];
    hash[31] = text.parse().unwrap();
    TokenHash(hash)
}

pub(crate) fn unhex(text: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).unwrap();
    (0..text.len()).step_by(2).map(byte).collect()
}

fn message(part: &mut Part) -> NewMessage {
    NewMessage {
        text: word(part),
        client_id: part.take("client_id"),
        kind: part.take("kind"),
        reply_to: part.number("reply_to").map(Seq),
        attributes: part.take("attributes"),
        sender: part.take("sender"),
        sent_at_ms: part.number("sent_at"),
        thread: Since(part.number("thread").map(Seq)),
        mentions: Since(mentions(part).unwrap_or_default()),
        files: Since(
            names(part, "files")
                .iter()
                .map(|id| files::id(id.parse().unwrap()))
                .collect(),
        ),
    }
}

/// Parses `mentions=ada,bob` as users, `mentions=/` as the whole room, and `mentions=` as nobody.
fn mentions(part: &mut Part) -> Option<Mentions> {
    part.take("mentions").map(|names| match &*names {
        "" => Mentions::Nobody,
        "/" => Mentions::Room,
        names => Mentions::Users(names.split(',').map(str::to_owned).collect()),
    })
}

#[expect(clippy::ptr_arg, reason = "the queries return a Vec")]
fn debug<T: std::fmt::Debug>(items: &Vec<T>) -> Vec<String> {
    items
        .iter()
        .map(|item| format!("{item:?}"))
        .chain(["end".to_owned()])
        .collect()
}

/// Runs the line as a query and returns its output. Returns `None` if the verb is not a query.
fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    let mut limit = || part.number("limit").unwrap_or(50) as u32;
    Some(match verb {
        "users" => {
            let (limit, after) = (limit(), part.take("after"));
            let answered = world.query(caller, ListUsers { after, limit });
            show::answer(&answered, |users| show::list(users, show::user))
        }
        "rooms" => {
            let (limit, after) = (limit(), part.take("after"));
            let all = part.take("all").is_some();
            let answered = world.query(caller, ListRooms { all, after, limit });
            show::answer(&answered, |rooms| show::list(rooms, show::room))
        }
        "members" => {
            let members = ListMembers {
                limit: limit(),
                room: word(part),
                after: part.take("after"),
            };
            show::answer(&world.query(caller, members), |members| {
                show::list(members, show::member)
            })
        }
        "find-users" => {
            let (names, ids) = (names(part, "name"), Vec::new());
            let answered = world.query(caller, FindUsers { names, ids });
            show::answer(&answered, |users| users.iter().map(show::user).collect())
        }
        "get-user" => {
            let answered = world.query(caller, GetUser { user: word(part) });
            show::answer(&answered, |user| vec![show::user(user)])
        }
        "get-room" => {
            let answered = world.query(caller, GetRoom { room: word(part) });
            show::answer(&answered, |room| vec![show::room(room)])
        }
        "get-message" => {
            let message = GetMessage {
                room: word(part),
                seq: Seq(word(part).parse().unwrap()),
            };
            show::answer(&world.query(caller, message), |message| vec![show::message(message)])
        }
        "history" => {
            let limit = limit();
            let room = word(part);
            let from = if let Some(seq) = part.number("after") {
                Page::After(Seq(seq))
            } else if let Some(seq) = part.number("before") {
                Page::Before(Seq(seq))
            } else if let Some(seq) = part.number("around") {
                Page::Around(Seq(seq))
            } else if let Some(time_ms) = part.number("time") {
                Page::At(time_ms)
            } else {
                Page::Newest
            };
            show::answer(&world.page(caller, &room, from, limit), show::page)
        }
        "changes" => {
            let limit = limit();
            let room = word(part);
            let after = if let Some(seq) = part.number("after_seq") {
                RoomCursor::AfterSeq(Seq(seq))
            } else if let Some(position) = part.take("after") {
                RoomCursor::After(position.parse().unwrap())
            } else {
                RoomCursor::Now
            };
            show::answer(&world.query(caller, GetChanges { room, after, limit }), show::changes)
        }
        "news" => {
            let start = Position::after(Epoch::FIRST, SpaceId::MAIN, Revision(0));
            let after = part.take("after").map_or(start, |position| position.parse().unwrap());
            show::answer(&world.user_feed(caller, after), show::user_feed)
        }
        "summary" => {
            let answered = world.query(caller, GetSummary { room: word(part) });
            show::answer(&answered, |summary| vec![show::summary(summary)])
        }
        "position" => {
            let answered = world.query(caller, GetPosition);
            let position = format!("epoch {} revision {}", answered.epoch, answered.revision);
            show::answer(&answered, |()| vec![position])
        }
        "reactions" => {
            let reactions = ListReactions {
                limit: limit(),
                room: word(part),
                seq: Seq(word(part).parse().unwrap()),
                after: part.number("after").map(UserId),
            };
            show::answer(&world.query(caller, reactions), show::reactions)
        }
        "bans" => {
            let (limit, after) = (limit(), part.number("after").map(UserId));
            let asked = ListBans {
                room: word(part),
                after,
                limit,
            };
            show::answer(&world.query(caller, asked), |list| {
                show::list(list, |ban| format!("{ban:?}"))
            })
        }
        "invited" => show::answer(&world.query(caller, ListInvited { room: word(part) }), debug),
        "identities" => show::answer(&world.query(caller, ListIdentities { user: word(part) }), debug),
        "invitations" => show::answer(&world.query(caller, ListInvitations), debug),
        "blocked" => show::answer(&world.query(caller, ListBlocked), debug),
        "redactions" => show::answer(&world.query(caller, ListRedactions { room: word(part) }), debug),
        "reports" => {
            let (limit, after) = (limit(), part.number("after").map(Revision));
            show::answer(&world.query(caller, ListReports { after, limit }), |list| {
                show::list(list, |report| format!("{report:?}"))
            })
        }
        "find-rooms" => {
            let (limit, after) = (limit(), part.take("after"));
            let wanted = part.take("q").unwrap_or_default();
            show::answer(&world.query(caller, FindRooms { wanted, after, limit }), |rooms| {
                show::list(rooms, show::room)
            })
        }
        "read-by" => {
            let (limit, after) = (limit(), part.take("after"));
            let asked = ListReceipts {
                room: word(part),
                after,
                limit,
            };
            show::answer(&world.query(caller, asked), |list| {
                show::list(list, |one| {
                    format!("{} delivered={} read={}", one.user, one.delivered, one.read)
                })
            })
        }
        "status" => {
            let (room, seq) = (word(part), Seq(word(part).parse().unwrap()));
            show::answer(&world.query(caller, GetStatus { room, seq }), |status| {
                vec![format!("{status:?}")]
            })
        }
        "unread" => show::answer(&world.query(caller, GetUnread), |all| vec![format!("{all:?}")]),
        "threads" => {
            let (limit, after) = (limit(), part.number("after").map(Seq));
            let asked = ListThreads {
                room: word(part),
                after,
                limit,
            };
            show::answer(&world.query(caller, asked), |list| show::list(list, show::thread))
        }
        "thread" => {
            let (limit, after) = (limit(), part.number("after").map(Seq));
            let asked = GetThread {
                room: word(part),
                thread: Seq(word(part).parse().unwrap()),
                after,
                limit,
            };
            show::answer(&world.query(caller, asked), |page| {
                let mut lines = vec![show::thread(&page.thread)];
                lines.extend(show::list(&page.answers, show::message));
                lines
            })
        }
        "file" => {
            let answered = world.query(caller, files::get(word(part).parse().unwrap()));
            let how = if answered.as_admin { " as an admin" } else { "" };
            show::answer(&answered, |found| vec![format!("{}{how}", show::file(&found.file))])
        }
        "contents" => vec![format!("kept: {:?}", files::stored_contents(world))],
        "pins" => {
            let answered = world.query(caller, ListPins { room: word(part) });
            show::answer(&answered, |pins| pins.iter().map(show::pinned).collect())
        }
        "who-am-i" => show::answer(&world.query(caller, WhoAmI), |me| vec![me.user.clone()]),
        "data-keys" => show::answer(&world.query(caller, ListData), |keys| {
            keys.iter().map(|key| format!("{key:?}")).collect()
        }),
        "data" => show::answer(&world.query(caller, GetData { key: word(part) }), |data| {
            vec![format!("{data:?}")]
        }),
        "sessions" => {
            let answered = world.query(
                caller,
                ListSessions {
                    user: part.take("user"),
                },
            );
            show::answer(&answered, |sessions| {
                sessions.iter().map(|one| format!("{one:?}")).collect()
            })
        }
        "revisions" => {
            let revisions = ListRevisions {
                limit: limit(),
                room: word(part),
                seq: Seq(word(part).parse().unwrap()),
                after: part.number("after").map(Revision),
            };
            show::answer(&world.query(caller, revisions), |revisions| {
                show::list(revisions, show::revision)
            })
        }
        "may-set-password" => {
            let asked = CheckPasswordToken {
                user: word(part),
                token: token_hash(&word(part)),
            };
            show::answer(&world.query(caller, asked), |may| vec![may.to_string()])
        }
        "credentials" => {
            let answered = world.query(caller, GetPasswordHash { user: word(part) });
            show::answer(&answered, |hash| vec![format!("{hash:?}")])
        }
        "get-lock" => {
            let answered = world.query(caller, GetLock { lock: word(part) });
            show::answer(&answered, |lock| vec![show::lock(lock)])
        }
        "locks" => {
            let (limit, after) = (limit(), part.take("after"));
            let answered = world.query(caller, ListLocks { after, limit });
            show::answer(&answered, |locks| show::list(locks, show::lock))
        }
        _ => return push::query(world, caller, verb),
    })
}
