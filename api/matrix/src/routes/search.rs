//! The search of messages. It uses the index of `/v1`, which has no encrypted messages.

use std::collections::{BTreeMap, BTreeSet};

use quorate_search::{Order, Rank, Request, SearchQuery};
use quorate_service::replica::Level;
use quorate_state_machine::chat::search::{GetHits, GetReadableSeqs, GetScope};
use quorate_state_machine::matrix::{Event, Point, RoomView};
use quorate_state_machine::{Fatal, RoomId, Seq};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::events::{ClientEvent, Ignored, content_of, members_of_senders};
use crate::filter::EventFilter;
use crate::size::Size;
use crate::tokens::PageToken;

const TERM_CHARS_MAX: usize = 256;
const RESULTS_DEFAULT: usize = 10;
const RESULTS_MAX: usize = 50;
/// The number of further suggestions that the index gives, because some messages have changed.
const EXTRA_SUGGESTIONS: usize = 100;
/// The numbers of events before and after a result.
const CONTEXT_DEFAULT: usize = 5;
const CONTEXT_MAX: usize = 10;

#[derive(Deserialize)]
struct Body {
    search_categories: Categories<Criteria>,
}

#[derive(Serialize, Deserialize)]
struct Categories<T> {
    room_events: T,
}

#[derive(Deserialize)]
struct Criteria {
    search_term: String,
    order_by: Option<String>,
    #[serde(default)]
    filter: EventFilter,
    event_context: Option<ContextLimits>,
}

#[derive(Deserialize)]
struct ContextLimits {
    before_limit: Option<usize>,
    after_limit: Option<usize>,
}

#[derive(Serialize)]
struct Results {
    /// The index does not count all matches, so this is the number in this page.
    count: usize,
    highlights: BTreeSet<String>,
    results: Vec<Found>,
    #[serde(skip_serializing_if = "Option::is_none")]
    next_batch: Option<String>,
}

#[derive(Serialize)]
struct Found {
    rank: u64,
    result: ClientEvent,
    #[serde(skip_serializing_if = "Option::is_none")]
    context: Option<Surroundings>,
}

#[derive(Serialize)]
struct Surroundings {
    start: PageToken,
    end: PageToken,
    events_before: Vec<ClientEvent>,
    events_after: Vec<ClientEvent>,
    profile_info: BTreeMap<String, Value>,
}

pub(super) async fn search(call: &Call<'_>) -> Reply {
    #[derive(Serialize)]
    struct Response {
        search_categories: Categories<Results>,
    }
    let criteria = call.json::<Body>()?.search_categories.room_events;
    let (filter, below) = (&criteria.filter, call.param("next_batch").map(parse_token).transpose()?);
    let wanted = SearchQuery::parse(&criteria.search_term.chars().take(TERM_CHARS_MAX).collect::<String>());
    let limit = filter.limit.unwrap_or(RESULTS_DEFAULT).clamp(1, RESULTS_MAX);
    let position = call.read(false, |state| Ok(state.position)).await?;
    let (room, sender) = (None, None);
    let question = GetReadableSeqs(GetScope { room, sender });
    let (mut scope, readable) = call.query(call.context()?, Level::Local, || question.clone()).await?;
    if let Some(rooms) = &mut scope.rooms {
        rooms.retain(|room| filter.wants_room(&call.room_id(*room)));
    }
    let index = call.service.replica.search();
    let index = index.ok_or_else(|| Error::forbidden("search is disabled: this node was started with --search off"))?;
    let request = Request {
        wanted: wanted.clone(),
        scope,
        sent_at_ms: 0..u64::MAX,
        order: if criteria.order_by.as_deref() == Some("recent") {
            Order::Newest
        } else {
            Order::Best
        },
        below,
        limit: limit + EXTRA_SUGGESTIONS,
    };
    let deadline = call.context()?.deadline;
    let suggested = index.suggest_within(request, readable, position, deadline).await;
    let ranks = suggested.map_err(|busy| Error::unavailable(&busy.to_string()))?.ranks;
    let question = || GetHits {
        suggested: ranks.iter().map(|rank| rank.id).collect(),
        limit,
        find: |text: &str| wanted.excerpt(text),
    };
    let hits = call.query(call.context()?, Level::Local, question).await?;
    let read = call.read_local(true, |state| {
        let (ignored, mut results, mut highlights, mut last) =
            (Ignored::read(state)?, Vec::new(), BTreeSet::new(), None);
        let (mut size, mut has_more) = (Size::default(), hits.more || ranks.len() == limit + EXTRA_SUGGESTIONS);
        for hit in &hits.hits {
            if size.is_full() {
                has_more = true;
                break;
            }
            let rank = ranks[hit.place];
            let Some(room) = state.find_room(rank.id.0)? else {
                continue;
            };
            let event = room
                .point_of(rank.id.1)?
                .map(|point| room.event(point))
                .transpose()?
                .flatten();
            // A token holds a rank, so only a message that the caller may read gives one.
            last = event.as_ref().map(|_| rank).or(last);
            let Some(event) = event.filter(|event| filter.wants(event) && !ignored.hides(event)) else {
                continue;
            };
            let (id, limits) = (call.room_id(room.id), criteria.event_context.as_ref());
            highlights.extend(
                hit.found
                    .iter()
                    .filter(|part| part.is_match)
                    .map(|part| part.text.clone()),
            );
            let found = Found {
                rank: rank.score,
                context: limits
                    .map(|limits| surroundings(&room, &id, &event, limits, &ignored))
                    .transpose()?,
                result: ClientEvent::new(&room, event, Some(&id))?,
            };
            results.push(size.count(found));
        }
        Ok(Results {
            count: results.len(),
            highlights,
            results,
            next_batch: last.filter(|_| has_more).map(token_of),
        })
    });
    let search_categories = Categories {
        room_events: read.await?,
    };
    reply(Response { search_categories })
}

fn surroundings(
    room: &RoomView<'_>,
    id: &str,
    event: &Event,
    limits: &ContextLimits,
    ignored: &Ignored,
) -> Result<Surroundings, Fatal> {
    let read = |range, backwards, limit: Option<usize>| {
        let limit = limit.unwrap_or(CONTEXT_DEFAULT).min(CONTEXT_MAX);
        room.page(range, backwards, limit, &|event| !ignored.hides(event))
            .map(|page| page.events)
    };
    let point = event.id.point;
    let before = read(Point::START..point, true, limits.before_limit)?;
    let after = read(point.next()..Point::END, false, limits.after_limit)?;
    let end = after.last().map_or(point, |last| last.id.point).next();
    let profile = |member: Event| {
        let mut content = content_of(&member);
        content
            .as_object_mut()?
            .retain(|name, value| ["displayname", "avatar_url"].contains(&name.as_str()) && value.is_string());
        Some((member.state_key?, content))
    };
    let members = members_of_senders(room, &[&before, std::slice::from_ref(event), &after].concat(), end)?;
    Ok(Surroundings {
        start: PageToken(before.last().map_or(point, |first| first.id.point)),
        end: PageToken(end),
        events_before: ClientEvent::all(room, before, Some(id))?,
        events_after: ClientEvent::all(room, after, Some(id))?,
        profile_info: members.into_iter().filter_map(profile).collect(),
    })
}

fn token_of(Rank { score, sent_at_ms, id }: Rank) -> String {
    format!("{score}_{sent_at_ms}_{}_{}", id.0, id.1)
}

fn parse_token(token: &str) -> Result<Rank, Error> {
    match token
        .splitn(4, '_')
        .map(str::parse)
        .collect::<Result<Vec<u64>, _>>()
        .as_deref()
    {
        Ok(&[score, sent_at_ms, room, seq]) => {
            let id = (RoomId(room), Seq(seq));
            Ok(Rank { score, sent_at_ms, id })
        }
        _ => Err(Error::invalid("`next_batch` is malformed")),
    }
}
