//! Applies commands and asks questions, over a view of the program's own.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow};
use quorate_state_machine::codec::Since;
use quorate_state_machine::view::Visitor;
use quorate_state_machine::{
    Caller, Change, Code, Command, Conditions, CreateRoom, CreateUser, EntryMeta, Envelope, Fatal, GetMessage, GetPage,
    Idempotency, Memory, Mentions, NewMessage, Outcome, Overlay, Page, PageSink, Query, RaiseVersion, RoomKind,
    SendMessages, Seq, SpaceId, StoredPage, View, apply, journal, query, state_hash,
};

pub(super) fn run() -> Result<()> {
    let (mut rows, mut memory) = (Rows::default(), Memory::new());
    for envelope in history() {
        let (outcome, changes) = apply_one(&rows, Envelope::decode(&envelope.encode())?)?;
        assert!(outcome.response.is_ok() && !outcome.replayed, "{outcome:?}");
        memory.write(changes.clone());
        rows.write(changes);
    }
    assert_eq!(state_hash(&rows)?, state_hash(&memory.snapshot())?);

    let mut texts = Texts(Vec::new());
    let page = GetPage { room: "shop".into(), from: Page::Newest, limit: 10, sink: &mut texts };
    query(&rows, &mut of_ada(page))?.answer.map_err(|refused| anyhow!(refused.detail))?;
    assert_eq!(texts.0, ["Longjing is in"]);
    let missing = query(&rows, &mut of_ada(GetMessage { room: "shop".into(), seq: Seq(2) }))?;
    assert_eq!(missing.answer.unwrap_err().code, Code::NotFound);
    Ok(())
}

/// Makes the user `ada`, the room `shop`, and one message.
pub(super) fn history() -> Vec<Envelope> {
    let user = CreateUser { user: "ada".into(), display_name: None, email: None, password_hash: None, attributes: None };
    let room = CreateRoom { room: "shop".into(), kind: RoomKind::Public, title: None, members: Vec::new(), attributes: None };
    let message = NewMessage {
        text: "Longjing is in".into(),
        client_id: None,
        kind: None,
        reply_to: None,
        attributes: None,
        sender: None,
        sent_at_ms: None,
        thread: Since(None),
        mentions: Since(Mentions::default()),
        files: Since(Vec::new()),
    };
    let send = SendMessages { room: "shop".into(), messages: vec![message], batch: false };
    vec![
        envelope("version", Caller::Root, Command::RaiseVersion(RaiseVersion { to: 4 })),
        envelope("user", Caller::Root, Command::CreateUser(user)),
        envelope("room", Caller::User("ada".into()), room.into()),
        envelope("send", Caller::User("ada".into()), send.into()),
    ]
}

fn envelope(key: &str, caller: Caller, command: Command) -> Envelope {
    Envelope {
        space: SpaceId::MAIN,
        caller,
        request_id: key.into(),
        idempotency: Some(Idempotency { key: key.into(), fingerprint: 1 }),
        conditions: Conditions { if_match: None, if_none_match: false, if_lock: None, if_match_any: Since(None) },
        command,
    }
}

/// Applies one command as an entry of its own. The caller writes the changes.
pub(super) fn apply_one(state: &dyn View, envelope: Envelope) -> Result<(Outcome, Vec<Change>), Fatal> {
    let mut overlay = Overlay::new(state);
    let outcome = apply(&mut overlay, EntryMeta { elapsed_ms: 1, wall_ms: 1_767_225_600_000 }, envelope)?;
    journal::record(&mut overlay, SpaceId::MAIN, std::slice::from_ref(&outcome))?;
    Ok((outcome, overlay.into_changes()))
}

fn of_ada<Q>(question: Q) -> Query<Q> {
    Query { space: SpaceId::MAIN, caller: Caller::User("ada".into()), question }
}

#[derive(Default)]
struct Rows(BTreeMap<Vec<u8>, Vec<u8>>);

impl Rows {
    fn write(&mut self, changes: Vec<Change>) {
        for change in changes {
            match change {
                Change::Put { key, value } => drop(self.0.insert(key, value)),
                Change::Delete { key } => drop(self.0.remove(&key)),
                Change::DeleteRange { from, to } => self.0.retain(|key, _| *key < from || *key >= to),
            }
        }
    }
}

impl View for Rows {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fatal> {
        Ok(self.0.get(key).cloned())
    }

    fn visit(&self, from: &[u8], to: &[u8], reverse: bool, limit: usize, visit: &mut Visitor<'_>) -> Result<(), Fatal> {
        let mut rows: Vec<_> = self.0.iter().filter(|(key, _)| (from..to).contains(&key.as_slice())).collect();
        if reverse {
            rows.reverse();
        }
        rows.into_iter().take(limit).try_for_each(|(key, value)| visit(key, value))
    }
}

struct Texts(Vec<String>);

impl PageSink for Texts {
    fn take(&mut self, page: &StoredPage<'_>) -> Result<(), Fatal> {
        page.visit(page.seqs(), &mut |message| self.0.extend(message.text.map(str::to_owned)))
    }
}
