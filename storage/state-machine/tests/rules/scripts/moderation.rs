//! Script verbs for bans, suspensions, reports, checks, bulk redactions and retention.

use quorate_state_machine::bus::hooks::Endpoint;
use quorate_state_machine::moderation::bulk_redactions::{Sender, next_task};
use quorate_state_machine::moderation::checks::{DeleteCheck, ListChecks, OnFailure, PlanChecks, PutCheck};
use quorate_state_machine::moderation::reports::{DismissReport, ListRoomReports};
use quorate_state_machine::moderation::retention;
use quorate_state_machine::moderation::suspensions::{ListSuspensions, SuspendUser};
use quorate_state_machine::{
    AdvanceRedactions, BanUser, Caller, CloseReport, Command, ListBans, ListRedactions, ListReports, NewBan,
    RedactAllOf, ReportMessage, Revision, RoomId, Seq, SpaceId, TrimRoom, UserId,
};

use super::{comma_list, debug, limit, word};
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
        "dismiss-report" => DismissReport::new(word(part), Revision(word(part).parse().unwrap())).into(),
        "suspend" => SuspendUser::new(word(part), word(part), part.number("until")).into(),
        "unsuspend" => SuspendUser::lift(word(part)).into(),
        "put-check" => put_check(part).into(),
        "delete-check" => DeleteCheck::new(word(part)).into(),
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
            let page = ListReports { after, limit };
            let answered = match part.take("room") {
                Some(room) => world.query(caller, ListRoomReports::new(room, page)),
                None => world.query(caller, page),
            };
            show::answer(&answered, |list| show::list(list, show::report))
        }
        "suspensions" => {
            let asked = ListSuspensions::new(part.number("after").map(UserId), limit(part));
            show::answer(&world.query(caller, asked), |list| {
                show::list(list, |it| {
                    let mut line = format!("{} id={} {:?} at={}", it.user, it.id, it.terms.reason, it.at_ms);
                    show::optional(&mut line, "by", it.by.as_ref());
                    show::optional(&mut line, "until", it.terms.until_ms);
                    line
                })
            })
        }
        "checks" => show::answer(&world.query(caller, ListChecks::default()), |checks| {
            checks.iter().map(show::check).chain(["end".to_owned()]).collect()
        }),
        "plan-checks" => plan_checks(world, caller, part),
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

fn put_check(part: &mut Part) -> PutCheck {
    let (check, url) = (word(part), word(part));
    let secret = [part.number("secret").unwrap_or_default() as u8; 32];
    let on_failure = part.take("allow").map_or(OnFailure::Refuse, |_| OnFailure::Allow);
    let (room, timeout_ms) = (part.take("room"), part.number("timeout").unwrap_or(1000));
    PutCheck::new(check, Endpoint { url, secret }, room, timeout_ms, on_failure)
}

/// `client_ids=a,-` stands for two messages, of which the second has no client id. An edit has no `client_ids`.
fn plan_checks(world: &World, caller: Caller, part: &mut Part) -> Vec<String> {
    let client_ids = comma_list(part, "client_ids").into_iter();
    let mut asked = PlanChecks::default();
    asked.room = word(part);
    asked.idempotency_key = part.take("key");
    asked.client_ids = client_ids.map(|id| (id != "-").then_some(id)).collect();
    asked.edited = part.number("edit").map(Seq);
    asked.now_ms = part.number("now").unwrap_or_default();
    show::answer(&world.query(caller, asked), |plan| {
        let Some(plan) = plan else {
            return vec!["no checks".to_owned()];
        };
        let names: Vec<&String> = plan.checks.iter().map(|check| &check.settings.check).collect();
        let guest = if plan.is_guest { " guest" } else { "" };
        let (sender, id, repeated) = (&plan.sender, plan.sender_id, &plan.repeated);
        vec![format!(
            "ask {names:?} for {sender} id={id}{guest} repeated={repeated:?}"
        )]
    })
}
