//! Script verbs for bans, reports, bulk redactions and retention.

use quorate_state_machine::moderation::bulk_redactions::{Sender, next_task};
use quorate_state_machine::moderation::retention;
use quorate_state_machine::{
    AdvanceRedactions, BanUser, Caller, CloseReport, Command, ListBans, ListRedactions, ListReports, NewBan,
    RedactAllOf, ReportMessage, Revision, RoomId, Seq, SpaceId, TrimRoom, UserId,
};

use super::{debug, limit, word};
use crate::line::Part;
use crate::show;
use crate::world::World;

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "ban" | "unban" => Command::BanUser(BanUser {
            room: word(part),
            user: word(part),
            ban: (verb == "ban").then(|| NewBan {
                until_ms: part.number("until"),
                reason: part.take("reason"),
            }),
        }),
        "report" => Command::ReportMessage(ReportMessage {
            room: word(part),
            seq: Seq(word(part).parse().unwrap()),
            reason: word(part),
        }),
        "close-report" => Command::CloseReport(CloseReport {
            report: Revision(word(part).parse().unwrap()),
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
        "trim-room" => Command::TrimRoom(TrimRoom {
            room: RoomId(word(part).parse().unwrap()),
        }),
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    Some(match verb {
        "bans" => {
            let (limit, after) = (limit(part), part.number("after").map(UserId));
            let asked = ListBans {
                room: word(part),
                after,
                limit,
            };
            show::answer(&world.query(caller, asked), |list| {
                show::list(list, |ban| format!("{ban:?}"))
            })
        }
        "reports" => {
            let (limit, after) = (limit(part), part.number("after").map(Revision));
            show::answer(&world.query(caller, ListReports { after, limit }), |list| {
                show::list(list, |report| format!("{report:?}"))
            })
        }
        "redactions" => show::answer(&world.query(caller, ListRedactions { room: word(part) }), debug),
        "next-task" => vec![format!("{:?}", next_task(&world.memory, SpaceId::MAIN, 2).unwrap())],
        "overdue" => {
            let now_ms = part.number("now").unwrap_or_default();
            let found = retention::rooms_to_trim(&world.memory, SpaceId::MAIN, now_ms, None, 10).unwrap();
            vec![format!("{found:?}")]
        }
        _ => return None,
    })
}
