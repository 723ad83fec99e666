//! The search route. The replicated state determines which rooms the caller may search. The search index then suggests
//! matching messages, and each of them is checked against the state.

mod names;
mod operators;
mod wrong;

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_search::{ExcerptPart, Order, Rank, Request, SearchQuery, Suggestions};
use quorate_service::error::Kind;
use quorate_service::replica::Level;
use quorate_state_machine::chat::search::{
    GetFilteredHits, GetHits, GetReadableSeqs, GetScope, Hit, Hits, MessageFilter,
};
use quorate_state_machine::feeds::search::public::GetWideScope;
use quorate_state_machine::{Code, RoomId, Seq, WhoAmI};
use serde_json::{Value, json};

use self::operators::Operators;
use super::rooms;
use crate::http::checks;
use crate::http::cursor::{self, List};
use crate::http::json::Object;
use crate::http::operation::{Operation, Parameter};
use crate::http::params::Params;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::message;
use crate::render::time::parse_ms;
use crate::routes::{Table, page_params, with_next_link};

const LIST: List = List('s');
pub(super) const QUERY_CHARS_MAX: usize = 256;
/// The number of extra suggestions to request beyond the page size, because some messages may have been changed or
/// removed since they were indexed.
const EXTRA_SUGGESTIONS: usize = 100;
const LANGUAGES_MAX: usize = 32;

const PARAMETERS: [Parameter; 13] = [
    // The route also accepts a missing `q`. The released types of the clients have it as required.
    Parameter::required(
        "q",
        || json!({"type": "string", "maxLength": QUERY_CHARS_MAX, "examples": ["tea"]}),
        "Words that a message must all contain, in its text or in the names of its files. Case and accents are \
         ignored. Put a phrase in double quotes. `tea*` finds words that begin with `tea`. `q` may be empty if \
         `sender`, `before`, `after`, `has_file` or `attribute` is given.",
    ),
    Parameter::optional(
        "room",
        name,
        "Search only this room. It can be any room that the caller may read.",
    ),
    Parameter::optional(
        "public",
        flag,
        "Without `room`, also search the public rooms that the caller may read and has not joined.",
    ),
    Parameter::optional("sender", name, "Only messages sent by this user."),
    Parameter::optional("before", time, "Only messages sent before this time."),
    Parameter::optional("after", time, "Only messages sent at this time or later."),
    Parameter::optional(
        "has_file",
        || json!({"type": "string", "enum": ["true"]}),
        "Only messages with a file that was not deleted.",
    ),
    Parameter::optional(
        "attribute",
        rooms::attribute_schema,
        "`KEY:VALUE`: only messages whose top-level attribute `KEY` is this string, number or boolean.",
    ),
    Parameter::optional(
        "order",
        || json!({"type": "string", "enum": ["best", "newest"], "default": "best"}),
        "The order of the results. `best` prefers short messages and messages that contain the words often. \
         Without words, the order is always `newest`.",
    ),
    Parameter::optional(
        "forms",
        flag,
        "Also find the inflected forms of each word without quotes, such as `servers` for `server`. The order `best` \
         puts the messages with the exact words first.",
    ),
    Parameter::optional(
        "language",
        || json!({"type": "string", "pattern": "^[A-Za-z]{2,3}(,[A-Za-z]{2,3}){0,31}$", "examples": ["en,de"]}),
        "The languages whose forms `forms` finds for words in Latin letters, as codes of ISO 639. The default is all \
         that have a stemmer. Other languages are ignored.",
    ),
    Parameter::optional(
        "operators",
        flag,
        "Read `from:`, `in:`, `has:`, `before:`, `after:` and `on:` in `q` as filters. `from:` and `in:` replace \
         `sender` and `room`. A wrong one gives 422, with a `detail` for the person who typed it, and \
         the same as fields in `search`.",
    ),
    Parameter::optional(
        "time_zone",
        || json!({"type": "string", "minLength": 1, "default": "UTC", "examples": ["Europe/Berlin"]}),
        "The IANA time zone of the days in `before:`, `after:` and `on:`, such as `Europe/Berlin`.",
    ),
];

fn flag() -> Value {
    json!({"type": "string", "enum": ["true", "false"], "default": "false"})
}

fn name() -> Value {
    json!({"type": "string", "minLength": 1, "maxLength": 128, "format": "quorate-name"})
}

fn time() -> Value {
    json!({"type": "string", "format": "quorate-time", "examples": ["2026-01-31T12:00:00Z"]})
}

pub(super) fn routes(table: Table) -> Table {
    table.section("Search").add(
        Operation::new(wire::SEARCH, "Search messages")
            .description(
                "Searches the caller's rooms, or all rooms for root. Returns 409 on a node with `--search off`.",
            )
            .query(&PARAMETERS)
            .errors(&[
                Code::NotFound,
                Code::NotAMember,
                Code::Banned,
                Code::Conflict,
                Code::Invalid,
            ])
            .list(),
        search,
    )
}

async fn search(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (text, zone) = (words_of(&params)?, operators::time_zone(params.get("time_zone"))?);
    let parse = || Operators::parse(text, &jiff::Timestamp::now().to_zoned(zone));
    let (typed, wrong) = match params.flag("operators")?.then(parse) {
        Some(Ok(typed)) => (typed, None),
        other => (Operators::none(text), other.and_then(Result::err)),
    };
    let (filter, languages) = (filter_of(&params, typed.has)?, languages_of(&params)?);
    let mut wanted = SearchQuery::filtered(&typed.words, filter.clone());
    if params.flag("forms")? {
        wanted = wanted.with_forms(languages.as_deref());
    }
    let order = order_of(&params, &typed.words)?;
    let (below, limit) = page_params(&params, LIST)?;
    let (below, limit) = (below.map(|text| rank_of(&text, order)).transpose()?, limit as usize);
    let sent_at_ms = time_of(&params, "after")?.unwrap_or(0)..time_of(&params, "before")?.unwrap_or(u64::MAX);
    let sent_at_ms = sent_at_ms.start.max(typed.sent_at_ms.start)..sent_at_ms.end.min(typed.sent_at_ms.end);
    let (mut room, mut sender) = (name_of(&params, "room")?, name_of(&params, "sender")?);
    let with_public = params.flag("public")?;
    let mut intent = call.read_intent(&params)?;
    if let Some(problem) = wrong {
        // A malformed or unauthenticated request is refused as that first.
        call.read(intent, WhoAmI).await?;
        return Err(problem);
    }
    if let Some(typed) = &typed.from {
        sender = Some(names::person(&call, &intent, "from", typed).await?);
    }
    if let Some(typed) = &typed.room {
        room = Some(names::room(&call, &intent, typed).await?);
    }

    let own = GetReadableSeqs(GetScope { room, sender });
    let question = GetWideScope { own, with_public };
    let first_read = call.read(intent.clone(), question).await?;
    let (scope, readable, has_all_rooms) = first_read.answer;
    let off = || {
        Problem::new(
            Code::Conflict.into(),
            "search is disabled: this node was started with --search off",
        )
    };
    let index = call.app.replica.search().ok_or_else(off)?;
    let request = Request {
        wanted: wanted.clone(),
        scope,
        sent_at_ms,
        order,
        below,
        limit: limit + EXTRA_SUGGESTIONS,
    };
    let deadline = intent.options.deadline;
    let suggested = index
        .suggest_within(request, readable, first_read.position, deadline)
        .await;
    let Suggestions { ranks, complete } = suggested.map_err(|busy| Problem::new(Kind::Overloaded, busy.to_string()))?;

    // A local read is enough, because the first read already waited for a state that is new enough.
    intent.options.level = Level::Local;
    let question = GetHits {
        suggested: ranks.iter().map(|rank| rank.id).collect(),
        limit,
        find: move |text: &str| wanted.excerpt(text),
    };
    let read = call.read(intent.clone(), GetFilteredHits(question, filter)).await?;
    let Hits { hits, more } = read.answer;
    for hit in hits.iter().filter(|hit| hit.as_admin) {
        call.app
            .audit
            .note_read(&call, intent.caller()?, Some(hit.message.room.clone()));
    }

    // Build the cursor only from a message that is returned. A cursor contains the message's search rank, and the rank
    // of a redacted message could reveal what it contained.
    let more = more || ranks.len() == limit + EXTRA_SUGGESTIONS;
    let next_cursor = hits.last().filter(|_| more).map(|hit| cursor_of(ranks[hit.place]));
    let complete = complete && has_all_rooms && !(more && hits.is_empty());
    let page = Object::default()
        .list("results", hits.into_iter().map(render))
        .field("complete", &complete)
        .optional("next_cursor", next_cursor.as_ref());
    let response = reply::object(StatusCode::OK, page).with_position(read.position);
    Ok(with_next_link(response, &call, &params, next_cursor.as_deref()))
}

/// Returns the search text. It is empty for a search by filters alone.
fn words_of(params: &Params) -> Result<&str, Problem> {
    let words = params.get("q").unwrap_or_default();
    let filters = ["sender", "before", "after", "has_file", "attribute"];
    if words.trim().is_empty() && filters.iter().any(|name| params.get(name).is_some()) {
        return Ok("");
    }
    match words.chars().count() {
        0 => Err(Problem::bad_request(
            "a search needs words in `q`, or one of `sender`, `before`, `after`, `has_file` and `attribute`",
        )),
        1..=QUERY_CHARS_MAX => Ok(words),
        _ => Err(Problem::bad_request(format!(
            "the search text `q` must have at most {QUERY_CHARS_MAX} characters"
        ))),
    }
}

fn languages_of(params: &Params) -> Result<Option<Vec<String>>, Problem> {
    let Some(list) = params.get("language") else {
        return Ok(None);
    };
    let codes = Vec::from_iter(list.split(',').take(LANGUAGES_MAX + 1).map(str::to_ascii_lowercase));
    let is_code = |code: &String| (2..=3).contains(&code.len()) && code.bytes().all(|byte| byte.is_ascii_lowercase());
    match codes.len() <= LANGUAGES_MAX && codes.iter().all(is_code) {
        true => Ok(Some(codes)),
        false => Err(Problem::bad_request(format!(
            "`language` must be a list of at most {LANGUAGES_MAX} codes, such as en,de"
        ))),
    }
}

/// Adds the parameters to what the operators ask for.
fn filter_of(params: &Params, typed: MessageFilter) -> Result<MessageFilter, Problem> {
    // `false` is refused, because a caller would expect only messages without files.
    let has_file = match params.get("has_file") {
        None => typed.has_file,
        Some("true") => true,
        Some(_) => return Err(Problem::bad_request("`has_file` must be `true`, or be left out")),
    };
    let attribute = rooms::attribute(params)?.map(str::to_owned);
    Ok(MessageFilter {
        has_file,
        attribute,
        ..typed
    })
}

fn order_of(params: &Params, words: &str) -> Result<Order, Problem> {
    match params.get("order") {
        None | Some("best") if words.is_empty() => Ok(Order::Newest),
        None | Some("best") => Ok(Order::Best),
        Some("newest") => Ok(Order::Newest),
        Some(_) => Err(Problem::bad_request("`order` must be `best` or `newest`")),
    }
}

fn name_of(params: &Params, what: &str) -> Result<Option<String>, Problem> {
    let checked = |name: &str| checks::name(what, name).map(|()| name.to_owned());
    params.get(what).map(checked).transpose()
}

fn time_of(params: &Params, what: &str) -> Result<Option<u64>, Problem> {
    let bad = || {
        Problem::bad_request(format!(
            "`{what}` must be an RFC 3339 time, such as 2026-01-31T12:00:00Z"
        ))
    };
    let ms = params
        .get(what)
        .map(|text| parse_ms(text).ok_or_else(bad))
        .transpose()?;
    // Nothing was sent before 1970.
    Ok(ms.map(|ms| u64::try_from(ms).unwrap_or(0)))
}

fn cursor_of(Rank { score, sent_at_ms, id }: Rank) -> String {
    cursor::encode(LIST, &format!("{score}.{sent_at_ms}.{}.{}", id.0, id.1))
}

fn rank_of(cursor: &str, order: Order) -> Result<Rank, Problem> {
    let numbers: Vec<u64> = cursor.split('.').map(cursor::number).collect::<Result<_, _>>()?;
    match numbers[..] {
        [score, sent_at_ms, room, seq] if (score == 0) == (order == Order::Newest) => {
            let id = (RoomId(room), Seq(seq));
            Ok(Rank { score, sent_at_ms, id })
        }
        _ => Err(Problem::bad_request(
            "the cursor is not valid for this list: use the next_cursor of the previous page",
        )),
    }
}

/// Renders a hit as the JSON of a [`wire::SearchResult`].
fn render(hit: Hit<Vec<ExcerptPart>>) -> Object {
    let part = |ExcerptPart { text, is_match }| wire::ExcerptPart { text, is_match };
    Object::default()
        .field("room", &hit.message.room)
        .object("message", message::message(hit.message))
        .field("excerpt", &hit.found.into_iter().map(part).collect::<Vec<_>>())
}
