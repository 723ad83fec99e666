//! Finds the person or the room that `from:` or `in:` means. It sees only what the caller could list.

use quorate_search::NameQuery;
use quorate_state_machine::chat::search::{FilterRooms, FindDirectRoom};
use quorate_state_machine::{GetRoom, ListRooms, RoomKind, WhoAmI, names};

use super::wrong::Wrong;
use crate::http::problem::Problem;
use crate::http::request::{Call, ReadIntent};
use crate::routes::chat::name_search;

/// The number of matches among which the best is chosen.
const CANDIDATES_MAX: u32 = 100;
/// The number of names that a refusal offers.
const OFFERED_MAX: usize = 5;

pub(super) async fn person(call: &Call, intent: &ReadIntent, operator: &str, typed: &str) -> Result<String, Problem> {
    if typed.eq_ignore_ascii_case("me") {
        return Ok(call.read(intent.clone(), WhoAmI).await?.answer.user);
    }
    let text = typed.strip_prefix('@').unwrap_or(typed);
    if operator == "from" && text == names::ROOT {
        return Ok(text.to_owned());
    }
    let users = name_search::best_users(call, intent.clone(), text, CANDIDATES_MAX).await?;
    let found = Vec::from_iter(users.into_iter().map(|user| (user.user, user.display_name)));
    let chosen = choose(text, &found, &format!("{operator}:@"), Wrong::UnknownPerson);
    chosen.map_err(|wrong| wrong.at(operator, typed))
}

pub(super) async fn room(call: &Call, intent: &ReadIntent, typed: &str) -> Result<String, Problem> {
    if typed.starts_with('@') {
        let user = person(call, intent, "in", typed).await?;
        let room = call.read(intent.clone(), FindDirectRoom(user.clone())).await?.answer;
        return room.ok_or_else(|| Wrong::NoDirectChat.at("in", &user));
    }
    let room = typed.strip_prefix('#').unwrap_or(typed);
    // An unlisted public room is in neither of the lists below. A refusal only means that the text is no such name.
    let by_name = GetRoom { room: room.to_owned() };
    if names::check("room", room).is_ok() && call.read(intent.clone(), by_name).await.is_ok() {
        return Ok(room.to_owned());
    }
    let (query, after, limit) = (NameQuery::parse(room), None, CANDIDATES_MAX);
    let list = ListRooms {
        all: false,
        after,
        limit,
    };
    let own = FilterRooms::new(list, |name: &str, title: &str| query.matches(name, title));
    let mut rooms = call.read(intent.clone(), own).await?.answer.items;
    // The policy may keep the caller out of public rooms.
    match name_search::open_rooms(call, intent.clone(), room, None, limit).await {
        Ok(open) => rooms.extend(open.answer.items.into_iter().filter(|it| it.kind == RoomKind::Public)),
        Err(problem) if problem.refusal_code().is_none() => return Err(problem),
        Err(_) => {}
    }
    let mut found = Vec::from_iter(rooms.into_iter().map(|it| (it.room, it.title.unwrap_or_default())));
    found.sort_unstable();
    found.dedup();
    choose(room, &found, "in:#", Wrong::UnknownRoom).map_err(|wrong| wrong.at("in", typed))
}

/// Returns the name that matches best, among names with their shown names. Refuses if several match equally well.
fn choose(text: &str, found: &[(String, String)], operator: &str, unknown: Wrong) -> Result<String, Wrong> {
    let (lower, query) = (text.to_lowercase(), NameQuery::parse(text));
    let rank = |(name, shown): &(String, String)| {
        let is_whole = [name, shown].map(|it| it.to_lowercase() == lower);
        (name == text, is_whole, query.matches_whole_words(name, shown))
    };
    let best = found.iter().map(rank).max();
    match Vec::from_iter(found.iter().filter(|it| Some(rank(it)) == best))[..] {
        [] => Err(unknown),
        [(name, _)] => Ok(name.clone()),
        ref several => {
            let offer = |(name, shown): &&(String, String)| match shown.is_empty() || shown == name {
                true => format!("{operator}{name}"),
                false => format!("{operator}{name} ({shown})"),
            };
            Err(Wrong::Ambiguous(several.iter().take(OFFERED_MAX).map(offer).collect()))
        }
    }
}
