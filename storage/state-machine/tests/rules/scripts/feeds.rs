//! Script verbs for room streams, the user feed, the journal and the audit.

use quorate_state_machine::feeds::audit::{Actor, AuditAction, AuditDetail, AuditResult, Note, NoteActor, Origin};
use quorate_state_machine::feeds::{audit, journal};
use quorate_state_machine::{
    Caller, Code, Command, Epoch, GetChanges, GetSummary, KeepAudit, KeepPlace, NoteAudit, Position, Revision,
    RoomCursor, Seq, SpaceId, TrimJournal, UserId, UserRole,
};

use super::{limit, word};
use crate::line::Part;
use crate::show;
use crate::world::World;

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "trim-journal" => Command::TrimJournal(TrimJournal {
            through: Revision(word(part).parse().unwrap()),
        }),
        "keep-place" => Command::KeepPlace(KeepPlace {
            place: word(part),
            position: Some(word(part))
                .filter(|position| position != "-")
                .map(|position| position.parse().unwrap()),
        }),
        "keep-audit" => Command::KeepAudit(KeepAudit {
            node: word(part).parse().unwrap(),
            position: Some(word(part))
                .filter(|position| position != "-")
                .map(|position| position.parse().unwrap()),
        }),
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    Some(match verb {
        "changes" => {
            let limit = limit(part);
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
            show::answer(&world.checked_user_feed(caller, after), show::user_feed)
        }
        "summary" => {
            let answered = world.query(caller, GetSummary { room: word(part) });
            show::answer(&answered, |summary| vec![show::summary(summary)])
        }
        "journal" => read_journal(world, part),
        "place" => {
            let cursor = journal::cursor(&world.memory, SpaceId::MAIN, &word(part)).unwrap();
            vec![cursor.map_or("none".to_owned(), |cursor| cursor.to_string())]
        }
        "audit" => read_audit(world, part),
        _ => return None,
    })
}

/// Reads the journal. `journal 5` lists the changes after revision 5. `journal before=700` prints the last revision
/// before that time.
fn read_journal(world: &World, part: &mut Part) -> Vec<String> {
    let view = &world.memory;
    if let Some(at_ms) = part.number("before") {
        return vec![format!("{:?}", journal::before(view, SpaceId::MAIN, at_ms).unwrap())];
    }
    if let Some(before_ms) = part.number("overdue") {
        let changes_max = part.number("max").unwrap_or(u64::MAX);
        let overdue = journal::trim_target(view, SpaceId::MAIN, before_ms, changes_max).unwrap();
        return vec![format!("{overdue:?}")];
    }
    let limit = limit(part) as usize;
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
fn read_audit(world: &World, part: &mut Part) -> Vec<String> {
    let limit = limit(part) as usize;
    let trail = audit::after(&world.memory, SpaceId::MAIN, word(part).parse().unwrap(), limit);
    let trail = trail.unwrap();
    let gap = trail.gap.map(|kept_from| format!("gap until {kept_from}")).into_iter();
    let records = trail.records.iter().map(show::record);
    gap.chain(records).chain([format!("next {}", trail.next)]).collect()
}

/// Parses a request's origin. `from=192.0.2.1` means that it reached node 2 from that address. `stranger=1` means that
/// the client was not signed in.
pub(super) fn origin(part: &mut Part) -> Origin {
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
pub(super) fn note(part: &mut Part, origin: &Origin) -> NoteAudit {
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
