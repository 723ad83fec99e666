//! Script verbs for the change feed, consumer groups and hooks.

use quorate_state_machine::bus::consumers::{
    ATTEMPTS_DEFAULT, AckDeliveries, DeleteQueue, Delivery, DeliveryState, ExtendDeliveries, GetQueue, ListDeliveries,
    ListQueues, Nack, Peek, PutGroup, Queue, QueueInfo, QueueKind, Requeue, Runner, SettleDeliveries, TakeDeliveries,
    Taken,
};
use quorate_state_machine::bus::hooks::{Endpoint, ListRunningHooks, PauseHook, PutHook};
use quorate_state_machine::bus::incoming::{AddIncoming, DeleteIncoming, FindIncoming, ListIncoming};
use quorate_state_machine::engine::apply::Response;
use quorate_state_machine::feeds::changes::{
    ChangeKind, ChangeSelector, ChangeView, Content, Item, ListChanges, RenderChanges, RenderForHook, Start,
};
use quorate_state_machine::{Caller, Command, Revision, RoomChangeBody, RoomId, TokenHash};

use super::{debug, word};
use crate::line::Part;
use crate::show;
use crate::world::World;

/// Parses `hook:NAME` as a hook, and any other word as the name of a group.
fn queue(part: &mut Part) -> Queue {
    let name = word(part);
    name.strip_prefix("hook:").map_or(Queue::group(&name), Queue::hook)
}

fn items<T: std::str::FromStr<Err: std::fmt::Debug>>(part: &mut Part, name: &str) -> Option<Vec<T>> {
    let text = part.take(name)?;
    Some(text.split(',').map(|item| item.parse().unwrap()).collect())
}

fn wanted(part: &mut Part) -> ChangeSelector {
    let kinds = items::<String>(part, "kinds");
    ChangeSelector {
        room: part.take("room"),
        events: kinds.map(|kinds| kinds.iter().map(|kind| ChangeKind::named(kind).unwrap()).collect()),
    }
}

fn start(part: &mut Part) -> Option<Start> {
    part.take("position").map(|text| match text.as_str() {
        "now" => Start::Now,
        "start" => Start::Oldest,
        position => Start::After(position.parse().unwrap()),
    })
}

fn runner(part: &mut Part) -> Option<Runner> {
    part.number("term").map(|term| Runner { term, run: 0 })
}

fn token(part: &mut Part) -> TokenHash {
    TokenHash([part.number("token").unwrap() as u8; 32])
}

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "bus-group" => Command::PutGroup(PutGroup {
            group: word(part),
            position: start(part),
            wanted: wanted(part),
            visibility_ms: part.number("visibility").unwrap_or(1000),
            attempts_max: part.number("attempts").map_or(ATTEMPTS_DEFAULT, |it| it as u32),
        }),
        "bus-delete" => Command::DeleteQueue(DeleteQueue { queue: queue(part) }),
        "bus-take" => Command::TakeDeliveries(TakeDeliveries {
            queue: queue(part),
            max: part.number("max").unwrap_or(100) as u32,
            taker: part.number("taker").unwrap().into(),
            runner: runner(part),
        }),
        "bus-settle" => {
            let (delay_ms, reason) = (part.number("delay").unwrap_or_default(), part.take("reason"));
            let nack = |id| Nack {
                id,
                delay_ms,
                reason: reason.clone(),
            };
            Command::SettleDeliveries(SettleDeliveries {
                queue: queue(part),
                acks: items(part, "ack").unwrap_or_default(),
                nacks: items(part, "nack").into_iter().flatten().map(nack).collect(),
                unsent: items(part, "unsent").unwrap_or_default(),
            })
        }
        "bus-ack" => AckDeliveries::new(queue(part), items(part, "ids").unwrap()).into(),
        "bus-extend" => ExtendDeliveries::new(
            queue(part),
            items(part, "ids").unwrap(),
            part.number("visibility").unwrap(),
        )
        .into(),
        "bus-requeue" => Command::Requeue(Requeue {
            queue: queue(part),
            positions: items(part, "positions"),
        }),
        "bus-hook" => Command::PutHook(PutHook {
            hook: word(part),
            endpoint: Endpoint {
                url: word(part),
                secret: [part.number("secret").unwrap_or_default() as u8; 32],
            },
            wanted: wanted(part),
        }),
        "bus-pause" => Command::PauseHook(PauseHook {
            hook: word(part),
            rev: Revision(part.number("rev").unwrap()),
        }),
        "bus-add-incoming" => Command::AddIncoming(AddIncoming {
            room: word(part),
            name: word(part),
            sender: part.take("sender"),
            token: token(part),
        }),
        "bus-delete-incoming" => Command::DeleteIncoming(DeleteIncoming {
            room: word(part),
            name: word(part),
        }),
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    Some(match verb {
        "bus-changes" => {
            let question = ListChanges {
                from: start(part).unwrap_or(Start::Oldest),
                wanted: wanted(part),
                limit: part.number("limit").unwrap_or(100) as u32,
            };
            show::answer(&world.query(caller, question), |page| {
                let next = format!("next {}{}", page.next, if page.more { " …" } else { "" });
                page.changes.iter().map(describe_change).chain([next]).collect()
            })
        }
        "bus-render" => {
            let queue = queue(part);
            let question = ListDeliveries {
                queue: queue.clone(),
                state: DeliveryState::Pending,
                after: None,
                limit: 100,
            };
            let pending = world.query(Caller::Root, question).answer.unwrap().items;
            let items: Vec<Item> = pending.iter().map(|it| it.item).collect();
            if queue.kind == QueueKind::Hook {
                let render = |item| {
                    world
                        .query(
                            caller.clone(),
                            RenderForHook {
                                hook: &queue.name,
                                item,
                            },
                        )
                        .answer
                        .unwrap()
                };
                return Some(
                    items
                        .into_iter()
                        .filter_map(render)
                        .map(|view| describe_change(&view))
                        .collect(),
                );
            }
            show::answer(&world.query(caller, RenderChanges { items: &items }), |all| {
                all.iter().map(describe_change).collect()
            })
        }
        "bus-queue" => show::answer(&world.query(caller, GetQueue { queue: queue(part) }), |it| {
            vec![info(it)]
        }),
        "bus-groups" | "bus-hooks" => {
            let question = ListQueues {
                kind: if verb == "bus-hooks" {
                    QueueKind::Hook
                } else {
                    QueueKind::Group
                },
                after: part.take("after"),
                limit: part.number("limit").unwrap_or(100) as u32,
            };
            show::answer(&world.query(caller, question), |all| {
                show::list(all, |it| it.name.clone())
            })
        }
        "bus-letters" => {
            let question = ListDeliveries {
                queue: queue(part),
                state: match word(part).as_str() {
                    "pending" => DeliveryState::Pending,
                    "dead" => DeliveryState::Dead,
                    _ => DeliveryState::Delivered,
                },
                after: part.take("after").map(|after| after.parse().unwrap()),
                limit: part.number("limit").unwrap_or(100) as u32,
            };
            show::answer(&world.query(caller, question), |all| {
                show::list(all, |it| {
                    format!("{} attempts={} {:?}", item(&it.item), it.attempts, it.reason)
                })
            })
        }
        "bus-peek" => {
            let question = Peek {
                queue: queue(part),
                taker: part.number("taker").unwrap_or_default().into(),
                runner: runner(part),
                now_ms: part.number("now").unwrap_or_default(),
            };
            show::answer(&world.query(caller, question), |it| vec![format!("{it:?}")])
        }
        "bus-running" => show::answer(&world.query(caller, ListRunningHooks), debug),
        "bus-incoming" => show::answer(&world.query(caller, ListIncoming { room: word(part) }), debug),
        "bus-poster" => {
            let (room, token) = (RoomId(word(part).parse().unwrap()), token(part));
            show::answer(&world.query(caller, FindIncoming { room, token }), |it| {
                vec![format!("{it:?}")]
            })
        }
        _ => return None,
    })
}

pub(crate) fn response(response: &Response) -> String {
    match response {
        Response::Queue(queue) => info(queue),
        Response::Taken(Taken { deliveries, lost }) => {
            let one = |it: &Delivery| format!("{}={}#{}", it.id, it.item.position, it.attempt);
            let lost = lost.map(|lost| format!("lost={}..{}", lost.from, lost.to));
            let all: Vec<String> = lost.into_iter().chain(deliveries.iter().map(one)).collect();
            format!("taken [{}]", all.join(" "))
        }
        Response::Late(late) => format!("late {:?}", Vec::from_iter(late.ids.iter().map(ToString::to_string))),
        Response::Requeued(it) => format!("{it:?}"),
        Response::Incoming(it) => format!("{it:?}"),
        other => panic!("{other:?} is not of the bus"),
    }
}

fn item(item: &Item) -> String {
    format!("{} {}", item.position, item.kind.name())
}

fn describe_change(shown: &ChangeView) -> String {
    let content = match &shown.content {
        Content::InRoom(
            RoomChangeBody::Message(message) | RoomChangeBody::Edited(message) | RoomChangeBody::Redacted(message),
        ) => format!("seq={} {:?}", message.seq, message.text),
        Content::InRoom(RoomChangeBody::Room(room)) => show::room(room),
        Content::InRoom(RoomChangeBody::Event(event)) => format!("{:?}", event.body),
        Content::User(user) => show::user(user),
        other => format!("{other:?}"),
    };
    let room = shown.room.as_deref().unwrap_or("-");
    format!("{} {room}: {content}", item(&shown.item))
}

fn info(info: &QueueInfo) -> String {
    let hook = info.hook.as_ref().map_or(String::new(), |hook| {
        let Endpoint { url, secret } = &hook.endpoint;
        format!(" {url} secret={} paused={:?}", secret[0], hook.paused)
    });
    let (name, rev, position, count) = (&info.name, info.rev, info.position, info.counters);
    format!(
        "{name} rev={rev} at={position} behind={} pending={} delivered={} again={} acked={} dead={}{hook}",
        info.behind, info.pending, count.delivered, count.redelivered, count.acked, count.dead
    )
}
