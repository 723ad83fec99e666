//! Runs the lines of a script. It handles what all verbs share: the caller, the clocks, conditions and idempotency
//! keys. It also handles the verbs that depend on earlier lines.

use std::collections::{BTreeMap, BTreeSet};

use quorate_state_machine::chat::removed_reactions;
use quorate_state_machine::engine::apply::{LockWaiting, Response};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::command::{Idempotency, IfLock, IfMatchAny};
use quorate_state_machine::feeds::audit::INTERNAL_REQUEST_ID;
use quorate_state_machine::pruning::Pass;
use quorate_state_machine::{
    AdvanceRedactions, Caller, Command, Conditions, EntryMeta, Envelope, FencingToken, GetPosition, GetWait, KeepAudit,
    KeepPlace, ListLocks, LockId, OpenDirect, RaiseVersion, ReleaseLock, RenewLock, Revision, ShareLock, SpaceId, Tick,
    TrimJournal,
};

use super::{
    accounts, assistants, backups, bucket_files, bus, calls, chat, consumers, enforcement, engine, erasure, examples,
    feeds, grants, matrix, matrix_devices, moderation, push, sign_in, streaming, undo, word,
};
use crate::line::{Line, Part};
use crate::moderation::undo::undelete;
use crate::moderation::{erasure_step, leader_step};
use crate::world::{World, root};
use crate::{indexes, show};

/// Parses a command. Returns `None` if the verb belongs to another file.
type ParseCommand = fn(&str, &mut Part) -> Option<Command>;
/// Runs a query and returns its output. Returns `None` if the verb belongs to another file.
type RunQuery = fn(&World, Caller, &str, &mut Part) -> Option<Vec<String>>;

const COMMAND_VERBS: &[ParseCommand] = &[
    accounts::command,
    bucket_files::command,
    bus::command,
    calls::command,
    chat::command,
    consumers::command,
    engine::command,
    erasure::command,
    feeds::command,
    matrix::command,
    matrix_devices::command,
    moderation::command,
    push::command,
    sign_in::command,
    assistants::command,
    streaming::command,
    undo::command,
    backups::command,
    enforcement::command,
    examples::command,
];
const QUERY_VERBS: &[RunQuery] = &[
    accounts::query,
    bucket_files::query,
    bus::query,
    calls::query,
    chat::query,
    consumers::query,
    engine::query,
    erasure::query,
    feeds::query,
    grants::query,
    matrix::query,
    matrix_devices::query,
    moderation::query,
    push::query,
    sign_in::query,
    assistants::query,
    streaming::query,
    undo::query,
    backups::query,
    enforcement::query,
];

#[derive(Default)]
pub(crate) struct Runner {
    pub(crate) world: World,
    /// The current clocks. They keep their values until a line sets `at=` or `wall=`. Both are equal until `wall=` is
    /// used.
    meta: EntryMeta,
    wall_apart: bool,
    /// The tokens granted for each lock, in order.
    tokens: BTreeMap<String, Vec<FencingToken>>,
    /// The lock id and starting revision of each wait, by lock name and owner.
    waits: BTreeMap<(String, String), (LockId, Revision)>,
    /// The step of an erasure that `plan-step` has read, and that `apply-step` applies.
    planned: Option<Envelope>,
    /// The commands applied so far.
    pub(super) commands: Vec<(EntryMeta, Envelope)>,
}

impl Runner {
    pub(super) fn new(world: World) -> Self {
        Self {
            world,
            ..Self::default()
        }
    }

    /// Runs one line of a script, and returns its output.
    pub(crate) fn line(&mut self, text: &str) -> Vec<String> {
        let mut line = Line::parse(text);
        let caller = match line.caller.take() {
            None => Caller::Root,
            // `@!7` means that the caller is the session with token 7.
            Some(name) => match name.strip_prefix('!') {
                Some(token) => Caller::Session(accounts::token_hash(token)),
                None => Caller::User(name),
            },
        };
        let mut part = line.parts.remove(0);
        self.clocks(&mut part);
        if line.verb == "notify" {
            let (lines, claim) = push::due_notifications(&self.world);
            if let Some(claim) = claim {
                self.command(&root(claim), false);
            }
            return lines;
        }
        if let Some(lines) = self.leader_verb(&line.verb, &mut part, &caller) {
            assert_consumed(text, &[part]);
            return lines;
        }
        if line.verb == "wait-of" {
            let (lock, since) = self.waits[&(word(&mut part), word(&mut part))];
            assert_consumed(text, &[part]);
            let answered = self.world.query(caller, GetWait { lock, since });
            return show::answer(&answered, |wait| vec![show::wait(wait)]);
        }
        let answered = QUERY_VERBS
            .iter()
            .find_map(|query| query(&self.world, caller.clone(), &line.verb, &mut part));
        if let Some(lines) = answered {
            assert_consumed(text, &[part]);
            return lines;
        }
        let with_events = part.take("events").is_some();
        let by_node = part.take("by_node").is_some();
        let origin = feeds::origin(&mut part);
        let (idempotency, conditions) = (idempotency(text, &mut part), self.conditions(&mut part));
        let command = match line.verb.as_str() {
            "note" => feeds::note(&mut part, &origin).into(),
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

    /// Runs a verb that does what the leader does by itself. Returns `None` for any other verb.
    fn leader_verb(&mut self, verb: &str, part: &mut Part, caller: &Caller) -> Option<Vec<String>> {
        Some(match verb {
            "plan-step" => {
                self.planned = erasure_step(&self.world, self.meta.elapsed_ms);
                vec![self.planned.as_ref().map_or("nothing to do", |_| "planned").to_owned()]
            }
            "apply-step" => {
                let (caller, step) = (caller.clone(), self.planned.clone().unwrap());
                self.command(&Envelope { caller, ..step }, part.take("events").is_some())
            }
            "erase-reaction-keys" => {
                let (mut scan, mut steps) = (removed_reactions::Scan::default(), 0);
                while !scan.is_finished() {
                    if let Some(step) = scan.step(&self.world.memory, SpaceId::MAIN).unwrap() {
                        self.command(&root(step.into()), false);
                        steps += 1;
                    }
                }
                vec![format!("steps={steps}")]
            }
            "prune" => {
                let (mut pass, rows) = (Pass::default(), self.world.memory.snapshot().iter().count());
                loop {
                    if let Some(step) = pass
                        .step(&self.world.memory, SpaceId::MAIN, self.meta.elapsed_ms)
                        .unwrap()
                    {
                        self.command(&root(step.into()), false);
                    }
                    if pass.is_at_start() {
                        break vec![format!("pruned={}", rows - self.world.memory.snapshot().iter().count())];
                    }
                }
            }
            "finish-work" => {
                let mut steps = 0;
                while let Some(step) = leader_step(&self.world, self.meta.elapsed_ms) {
                    self.command(&step, false);
                    steps += 1;
                    assert!(steps < 100, "the work does not end");
                }
                indexes::check(&self.world);
                vec![format!("steps={steps}")]
            }
            _ => return None,
        })
    }

    fn parse(&self, verb: &str, part: &mut Part, more: &mut [Part]) -> Command {
        match verb {
            "renew" | "release" => self.token_command(verb, part),
            "undelete" => undelete(&self.world, &word(part), part.take("name")),
            "batch" => chat::batch(part, more),
            verb => COMMAND_VERBS
                .iter()
                .find_map(|parse| parse(verb, part))
                .unwrap_or_else(|| panic!("{verb} is not a verb")),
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
                    | Command::ClaimCalls(_)
                    | Command::EndLogins(_)
                    | Command::SignInWithLogin(_)
                    | Command::RequestReset(_)
                    | Command::AdvanceMail(_)
                    | Command::ReportMail(_)
                    | Command::ClaimIntoOutbox(_)
                    | Command::SettleOutbox(_)
                    | Command::KeepPushKey(_)
                    | Command::TrimJournal(TrimJournal { .. })
                    | Command::KeepPlace(KeepPlace { .. })
                    | Command::KeepAudit(KeepAudit { .. })
                    | Command::AdvanceRedactions(AdvanceRedactions { .. })
                    | Command::OpenDirect(OpenDirect { .. })
                    | Command::PutInstance(_)
                    | Command::PutCandidate(_)
                    | Command::PutHook(_)
                    | Command::PutGroup(_)
                    | Command::NoteRefusedLogin(_)
                    | Command::LapseLogin(_)
                    | Command::RenewLogin(_)
                    | Command::Transact(_)
                    | Command::TakeDeliveries(_)
                    | Command::SettleDeliveries(_)
                    | Command::Requeue(_)
                    | Command::ContinueCleanup(_)
                    | Command::ContinueWork(_)
                    | Command::ExpireTimers(_)
                    | Command::PruneRows(_)
                    | Command::EndCallMembers(_)
                    | Command::OpenRoomsToCalls(_)
                    | Command::ContinueErasure(_)
                    | Command::CountGuess(_)
                    | Command::ExpireDeletions(_)
                    | Command::ConfirmTime(_)
                    | Command::ClaimBackups(_)
                    | Command::NoteAccounts(_)
                    | Command::KeepSignInKey(_)
                    | Command::NoteKeyUse(_)
                    | Command::NoteIncomingUse(_)
                    | Command::RefreshSession(_)
                    | Command::NoteAccessToken(_)
                    | Command::Checkpoint(_)
                    | Command::RequestStop(_)
                    | Command::StartCall(_)
                    | Command::JoinCall(_)
                    | Command::AckDeliveries(_)
                    | Command::ExtendDeliveries(_)
                    | Command::UpdateUser(_)
                    | Command::NoteSync(_)
                    | Command::DelayEvent(_)
                    | Command::UpdateDelayed(_)
                    | Command::SendDelayed(_)
                    | Command::UploadKeys(_)
                    | Command::ClaimKeys(_)
                    | Command::EditKeyBackup(_)
                    | Command::AdvanceAppService(_)
            );
            assert!(
                same || envelope.idempotency.is_some() || invisible,
                "{envelope:?} changed something without a revision: if clients cannot see that, add it to the list above"
            );
        } else {
            let events = outcome.events.iter().map(|event| event.rev.0);
            let named: BTreeSet<u64> = events.chain(outcome.touched.iter().map(|(rev, _)| rev.0)).collect();
            assert_eq!(named, (before.1.0 + 1..=outcome.revision.0).collect(), "{envelope:?}");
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
        let index: usize = text
            .strip_prefix('#')
            .unwrap_or_else(|| panic!("{text} is no token"))
            .parse()
            .unwrap();
        let granted = self.tokens.get(lock).and_then(|tokens| tokens.get(index - 1));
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
}

fn assert_consumed(text: &str, parts: &[Part]) {
    assert!(
        parts.iter().all(|part| part.words.is_empty() && part.named.is_empty()),
        "too much in {text}: {parts:?}"
    );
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
