//! Validates names and fields with the state machine's own rules before anything is proposed, so that bad input does
//! not cost a log entry. The state machine checks them again when it applies the command.

use quorate_client::wire::NewNode;
use quorate_client::wire::schema::NUMBER_MAX;
use quorate_service::address::{NODE_ID_MAX, authority, check_client_url, check_peer_addr};
use quorate_service::names::email;
use quorate_service::outgoing::Outgoing;
use quorate_state_machine::chat::push::URL_BYTES_MAX;
use quorate_state_machine::limits::{BATCH_MESSAGES_MAX, NEW_ROOM_MEMBERS_MAX};
use quorate_state_machine::{Rejection, fields, names};

use crate::http::json::bodies::{LockData, SignalData, StoredValue};
use crate::http::json::raw::{CanonicalObject, CanonicalValue};
use crate::http::json::scan;
use crate::http::problem::Problem;

/// Checks a name. `what` is the field to mention in the error, for example `room`.
pub(crate) fn name(what: &str, name: &str) -> Result<(), Problem> {
    names::check(what, name).map_err(Problem::refused)
}

/// Checks an optional field.
pub(crate) fn optional(value: Option<&str>, check: impl FnOnce(&str) -> Result<(), Rejection>) -> Result<(), Problem> {
    value.map_or(Ok(()), |value| check(value).map_err(Problem::refused))
}

/// Returns a typed address in the form in which mail is sent to it.
pub(crate) fn recipient(typed: &str) -> Result<String, Problem> {
    email::normalize(typed).map_err(|why| Problem::bad_request(format!("email: {why}")))
}

/// Like [`recipient`], for the address of an account, which need not be able to get mail.
pub(crate) fn address(typed: &str) -> Result<String, Problem> {
    let address = email::tidy(typed);
    fields::email(&address).map_err(Problem::refused)?;
    Ok(address)
}

pub(crate) fn text(text: &str) -> Result<(), Problem> {
    fields::text(text).map_err(Problem::refused)
}

/// Checks that the seq is below 2^53, like every number in the API.
pub(crate) fn reply_to(seq: u64) -> Result<(), Problem> {
    if seq > NUMBER_MAX {
        return Err(Problem::bad_request("reply_to: the number must be below 2^53"));
    }
    Ok(())
}

/// Checks the number of messages in a batch: 400 if it is empty, 413 if there are too many.
pub(crate) fn batch_size(messages: usize) -> Result<(), Problem> {
    if messages > BATCH_MESSAGES_MAX {
        return Err(Problem::too_large(format!(
            "a batch may have at most {BATCH_MESSAGES_MAX} messages"
        )));
    }
    if messages == 0 {
        return Err(Problem::bad_request("a batch must have at least one message"));
    }
    Ok(())
}

pub(crate) fn new_room_members(members: &[String]) -> Result<(), Problem> {
    if members.len() > NEW_ROOM_MEMBERS_MAX {
        return Err(Problem::too_large(format!(
            "a room may be created with at most {NEW_ROOM_MEMBERS_MAX} members"
        )));
    }
    members.iter().try_for_each(|member| name("members", member))
}

pub(crate) fn new_node(node: &NewNode) -> Result<(), Problem> {
    node_id("id", node.id)?;
    node.replaces.map_or(Ok(()), |old| node_id("replaces", old))?;
    if node.replaces == Some(node.id) {
        return Err(Problem::bad_request("replaces: a node cannot replace itself"));
    }
    check_client_url(&node.client_url).map_err(|why| Problem::bad_request(format!("client_url: {why}")))?;
    check_peer_addr(&node.peer_addr).map_err(|why| Problem::bad_request(format!("peer_addr: {why}")))?;
    // The two addresses must differ, because a node listens for clients and for peers on separate ports.
    if authority(&node.client_url) == Some(&node.peer_addr) {
        return Err(Problem::bad_request(
            "client_url and peer_addr name the same listener: give each its own host:port",
        ));
    }
    Ok(())
}

/// Checks the node id in the field `what`.
pub(crate) fn node_id(what: &str, id: u64) -> Result<(), Problem> {
    if id == 0 || id > NODE_ID_MAX {
        return Err(Problem::bad_request(format!(
            "{what}: a node id must be from 1 to 2^53 - 1"
        )));
    }
    Ok(())
}

pub(crate) fn password(password: &str) -> Result<(), Problem> {
    Ok(quorate_service::auth::password::check(password)?)
}

/// The maximum nesting depth of attributes. Many parsers stop at 128 levels, and responses add a few levels. Without
/// this limit, one message could make a whole page unreadable.
const ATTRIBUTES_DEPTH_MAX: usize = 64;

/// The maximum nesting depth of a stored value. With the enclosing body, this is the most that common parsers read.
const VALUE_DEPTH_MAX: usize = 126;

/// Checks attributes and returns them as the JSON text that commands carry.
pub(crate) fn attributes<const BYTES_MAX: usize>(attributes: CanonicalObject<BYTES_MAX>) -> Result<String, Problem> {
    attributes_size(&attributes)?;
    let text = json_text("attributes", attributes.0, ATTRIBUTES_DEPTH_MAX)?;
    check_numbers("attributes", text)
}

/// Checks only the size of attributes, for routes where that error takes precedence over all others.
pub(crate) fn attributes_size<const BYTES_MAX: usize>(attributes: &CanonicalObject<BYTES_MAX>) -> Result<(), Problem> {
    match attributes.0.0 {
        Some(_) => Ok(()),
        None => Err(Problem::too_large(format!(
            "attributes may have at most {BYTES_MAX} bytes"
        ))),
    }
}

/// Checks the data that a lock holder attaches, and returns it as JSON text.
pub(crate) fn lock_data(data: LockData) -> Result<String, Problem> {
    let text = json_text("data", data, ATTRIBUTES_DEPTH_MAX)?;
    fields::lock_data(&text).map_err(Problem::refused)?;
    Ok(text)
}

/// Like `lock_data`, for an election candidate. Unlike in lock data, numbers must be below 2^53.
pub(crate) fn candidate_data(data: LockData) -> Result<String, Problem> {
    check_numbers("data", lock_data(data)?)
}

/// Checks the data of a signal, and returns it as JSON text.
pub(crate) fn signal_data(data: SignalData) -> Result<String, Problem> {
    check_numbers("data", json_text("data", data, ATTRIBUTES_DEPTH_MAX)?)
}

/// Checks a value of a user's stored data, and returns it as JSON text.
pub(crate) fn user_value(value: StoredValue) -> Result<String, Problem> {
    json_text("value", value, VALUE_DEPTH_MAX)
}

/// Checks a record's value, and returns it as JSON text.
pub(crate) fn record_value(value: StoredValue) -> Result<String, Problem> {
    check_numbers("value", user_value(value)?)
}

fn json_text<const BYTES_MAX: usize>(
    what: &str,
    value: CanonicalValue<BYTES_MAX>,
    depth_max: usize,
) -> Result<String, Problem> {
    let too_large = || Problem::too_large(format!("{what} may have at most {BYTES_MAX} bytes"));
    let text = value.0.ok_or_else(too_large)?;
    if scan::depth(&text) > depth_max {
        return Err(Problem::bad_request(format!(
            "{what}: JSON may be nested at most {depth_max} deep"
        )));
    }
    Ok(text)
}

/// Checks that all numbers are below 2^53 in magnitude. Some languages cannot represent larger integers exactly.
fn check_numbers(what: &str, text: String) -> Result<String, Problem> {
    const TWO_TO_53: f64 = 9_007_199_254_740_992.0;
    if scan::numbers(&text).any(|number| number.abs() >= TWO_TO_53) {
        let why = "numbers must be between -2^53 and 2^53, so that every language can represent them";
        return Err(Problem::bad_request(format!("{what}: {why}")));
    }
    Ok(text)
}

/// Parses the end of a ban or a suspension.
pub(crate) fn until(text: &str) -> Result<u64, Problem> {
    let ms = crate::render::time::parse_ms(text).and_then(|ms| u64::try_from(ms).ok());
    ms.ok_or_else(|| Problem::bad_request("`until` must be an RFC 3339 time, such as 2026-01-31T12:00:00Z"))
}

/// Validates the URL of a hook or a check.
pub(crate) fn url(outgoing: &Outgoing, url: &str) -> Result<(), Problem> {
    let bad = |why: String| Problem::bad_request(format!("url: {why}"));
    // The URL parser would silently drop some of these characters.
    if url.len() > URL_BYTES_MAX || url.chars().any(|c| c.is_control() || c.is_whitespace()) {
        return Err(bad(format!(
            "a URL must have at most {URL_BYTES_MAX} bytes and no white space"
        )));
    }
    outgoing.check(url).map(drop).map_err(bad)
}
