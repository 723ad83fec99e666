//! Script verbs for assistants.

use quorate_state_machine::accounts::sessions::apps::App;
use quorate_state_machine::accounts::sessions::assistants::ListAssistants;
use quorate_state_machine::chat::mentions::inbox::{ListMentions, Selection};
use quorate_state_machine::chat::messages::forwards::ForwardMessage;
use quorate_state_machine::chat::messages::forwards::reading::GetForwarded;
use quorate_state_machine::chat::search::{
    FindDirectRoom, GetFilteredHits, GetHits, GetReadableSeqs, GetScope, GetSuggestedRooms, GetSuggestedUsers,
    MessageFilter, NameMatch,
};
use quorate_state_machine::feeds::search::public::GetWideScope;
use quorate_state_machine::matrix::ApproveAssistant;
use quorate_state_machine::{Caller, Command, GetMessage, GetSummaries, NewMessage, RoomId, SendMessages, Seq};

use super::accounts::token_hash;
use super::word;
use crate::line::Part;
use crate::show;
use crate::world::World;

/// `approve-assistant CODE read|write all|ROOM,ROOM`, and `forward TO FROM SEQ`
pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    if verb == "forward" {
        return Some(Command::from(ForwardMessage {
            send: SendMessages {
                room: word(part),
                messages: vec![NewMessage::default()],
                batch: false,
            },
            original: (word(part), Seq(word(part).parse().unwrap())),
            checked_rev: None,
        }));
    }
    (verb == "approve-assistant").then(|| {
        Command::from(ApproveAssistant {
            code: token_hash(&word(part)),
            app: App {
                address: "tea.example".to_owned(),
                name: Some("Tea".to_owned()),
            },
            may_write: word(part) == "write",
            rooms: Some(word(part))
                .filter(|rooms| rooms != "all")
                .map(|rooms| rooms.split(',').map(str::to_owned).collect()),
            idle_ms: 100_000_000,
        })
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    Some(match verb {
        "assistants" => show::answer(&world.query(caller, ListAssistants), |all| {
            let all = all.iter().map(|it| (it.session.0, &it.name, it.may_write, &it.rooms));
            vec![format!("{:?}", Vec::from_iter(all))]
        }),
        "written-by" => {
            let (room, seq) = (word(part), Seq(word(part).parse().unwrap()));
            show::answer(&world.query(caller, GetMessage { room, seq }), |it| {
                vec![format!("{} {:?}", it.sender, it.assistant.0)]
            })
        }
        "forwarded-from" => {
            let (room, seq) = (word(part), Seq(word(part).parse().unwrap()));
            show::answer(&world.query(caller, GetForwarded { room, seq }), |it| {
                let each = it
                    .messages
                    .iter()
                    .map(|it| (&it.assistant, it.place.as_ref().map(|place| &place.0)));
                vec![format!("{:?}", Vec::from_iter(each))]
            })
        }
        "direct-with" => show::answer(&world.query(caller, FindDirectRoom(word(part))), |it| {
            vec![format!("{it:?}")]
        }),
        "across-rooms" => across_rooms(world, &caller),
        _ => return None,
    })
}

/// Runs the queries that name no room, and suggests the first rooms and users to those that take suggestions.
fn across_rooms(world: &World, caller: &Caller) -> Vec<String> {
    fn line<T: std::fmt::Debug>(name: &str, found: impl Iterator<Item = T>) -> Vec<String> {
        vec![format!("{name}: {:?}", Vec::from_iter(found))]
    }
    let ids = || 1..=5;
    let summaries = GetSummaries {
        rooms: ids().map(RoomId).collect(),
    };
    let mentions = ListMentions(Selection {
        only_unread: false,
        before: None,
        limit: 10,
    });
    let scope = GetWideScope {
        own: GetReadableSeqs(GetScope {
            room: None,
            sender: None,
        }),
        with_public: true,
    };
    let hits = GetHits {
        suggested: ids().map(|id| (RoomId(id), Seq(1))).collect(),
        limit: 10,
        find: |_: &str| Some(()),
    };
    let hits = GetFilteredHits(hits, MessageFilter::default());
    let rooms = GetSuggestedRooms::new(ids().collect(), 10);
    let users = GetSuggestedUsers::new(ids().map(|id| (NameMatch::Words, id)).collect(), 10);
    [
        show::answer(&world.query(caller.clone(), summaries), |it| {
            line("summaries", it.iter().map(|it| &it.room.room))
        }),
        show::answer(&world.query(caller.clone(), mentions), |it| {
            line("mentions", it.items.iter().map(|it| &it.message.room))
        }),
        show::answer(&world.query(caller.clone(), scope), |it| {
            line("searched", it.0.rooms.iter().flatten().map(|room| room.0))
        }),
        show::answer(&world.query(caller.clone(), hits), |it| {
            line("hits", it.hits.iter().map(|it| &it.message.room))
        }),
        show::answer(&world.query(caller.clone(), rooms), |it| {
            line("open rooms", it.items.iter().map(|it| &it.room))
        }),
        show::answer(&world.query(caller.clone(), users), |it| {
            line("people", it.items.iter().map(|it| &it.user))
        }),
    ]
    .concat()
}
