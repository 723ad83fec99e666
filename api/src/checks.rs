//! The state machine's own rules for names and fields, asked before anything is proposed, so that
//! bad input costs no log entry. Apply asks them again.

use quorate_client::wire::NewNode;
use quorate_client::wire::schema::NUMBER_MAX;
use quorate_state_machine::limits::{BATCH_MESSAGES_MAX, NEW_ROOM_MEMBERS_MAX};
use quorate_state_machine::{Rejection, fields, names};

use crate::address::{NODE_ID_MAX, authority, check_client_url, check_peer_addr};
use crate::json::bodies::{LockData, StoredValue};
use crate::json::free::{FreeObject, FreeValue};
use crate::json::scan;
use crate::problem::Problem;

/// A name in `what`, for example `room`.
pub(crate) fn name(what: &str, name: &str) -> Result<(), Problem> {
    names::check(what, name).map_err(Problem::refused)
}

/// A field that may be absent.
pub(crate) fn optional(value: Option<&str>, check: impl FnOnce(&str) -> Result<(), Rejection>) -> Result<(), Problem> {
    value.map_or(Ok(()), |value| check(value).map_err(Problem::refused))
}

pub(crate) fn text(text: &str) -> Result<(), Problem> {
    fields::text(text).map_err(Problem::refused)
}

/// A seq in a body, as every number of the contract.
pub(crate) fn reply_to(seq: u64) -> Result<(), Problem> {
    if seq > NUMBER_MAX {
        return Err(Problem::bad_request("reply_to: a number stays below 2^53"));
    }
    Ok(())
}

/// Messages of a batch: none is a mistake, too many is a matter of size.
pub(crate) fn batch_size(messages: usize) -> Result<(), Problem> {
    if messages > BATCH_MESSAGES_MAX {
        return Err(Problem::too_large(format!(
            "a batch has at most {BATCH_MESSAGES_MAX} messages"
        )));
    }
    if messages == 0 {
        return Err(Problem::bad_request("a batch has at least one message"));
    }
    Ok(())
}

pub(crate) fn new_room_members(members: &[String]) -> Result<(), Problem> {
    if members.len() > NEW_ROOM_MEMBERS_MAX {
        return Err(Problem::too_large(format!(
            "a room is created with at most {NEW_ROOM_MEMBERS_MAX} members"
        )));
    }
    members.iter().try_for_each(|member| name("members", member))
}

pub(crate) fn new_node(node: &NewNode) -> Result<(), Problem> {
    node_id("id", node.id)?;
    node.replaces.map_or(Ok(()), |old| node_id("replaces", old))?;
    if node.replaces == Some(node.id) {
        return Err(Problem::bad_request(
            "replaces: a node takes the place of another, not its own",
        ));
    }
    check_client_url(&node.client_url).map_err(|why| Problem::bad_request(format!("client_url: {why}")))?;
    check_peer_addr(&node.peer_addr).map_err(|why| Problem::bad_request(format!("peer_addr: {why}")))?;
    // Clients and peers have separate listeners.
    if authority(&node.client_url) == Some(&node.peer_addr) {
        return Err(Problem::bad_request("client_url and peer_addr name the same listener"));
    }
    Ok(())
}

/// A node's id in the field `what`.
pub(crate) fn node_id(what: &str, id: u64) -> Result<(), Problem> {
    if id == 0 || id > NODE_ID_MAX {
        return Err(Problem::bad_request(format!(
            "{what}: a node's id is from 1 to 2^53 - 1"
        )));
    }
    Ok(())
}

/// Bytes of a password. Longer ones add no strength and cost time to hash.
const PASSWORD_BYTES_MAX: usize = 1024;

pub(crate) fn password(password: &str) -> Result<(), Problem> {
    if password.is_empty() || password.len() > PASSWORD_BYTES_MAX {
        return Err(Problem::bad_request(format!(
            "a password has 1 to {PASSWORD_BYTES_MAX} bytes"
        )));
    }
    Ok(())
}

/// Objects and arrays inside each other. Parsers commonly stop at 128, and answers wrap attributes
/// in a few more levels: without this bound one message could make a page unreadable.
const ATTRIBUTES_DEPTH_MAX: usize = 64;

/// With the body around it, that is all that parsers commonly read.
const VALUE_DEPTH_MAX: usize = 126;

/// The object as text, as commands carry it.
pub(crate) fn attributes<const BYTES_MAX: usize>(attributes: FreeObject<BYTES_MAX>) -> Result<String, Problem> {
    attributes_size(&attributes)?;
    let text = free("attributes", attributes.0, ATTRIBUTES_DEPTH_MAX)?;
    exact("attributes", text)
}

/// Only whether they are too large: where that has to be known before all else that may be wrong with them.
pub(crate) fn attributes_size<const BYTES_MAX: usize>(attributes: &FreeObject<BYTES_MAX>) -> Result<(), Problem> {
    match attributes.0.0 {
        Some(_) => Ok(()),
        None => Err(Problem::too_large(format!("attributes have at most {BYTES_MAX} bytes"))),
    }
}

/// What a holder of a lock says of himself, as text.
pub(crate) fn lock_data(data: LockData) -> Result<String, Problem> {
    let text = free("data", data, ATTRIBUTES_DEPTH_MAX)?;
    fields::lock_data(&text).map_err(Problem::refused)?;
    Ok(text)
}

/// The same of a candidate. Its numbers are held to the contract, which those of locks never were.
pub(crate) fn candidate_data(data: LockData) -> Result<String, Problem> {
    exact("data", lock_data(data)?)
}

/// What a user keeps, as text.
pub(crate) fn user_value(value: StoredValue) -> Result<String, Problem> {
    free("value", value, VALUE_DEPTH_MAX)
}

/// The value of a record, as text.
pub(crate) fn record_value(value: StoredValue) -> Result<String, Problem> {
    exact("value", user_value(value)?)
}

fn free<const BYTES_MAX: usize>(what: &str, value: FreeValue<BYTES_MAX>, depth_max: usize) -> Result<String, Problem> {
    let too_large = || Problem::too_large(format!("{what} has at most {BYTES_MAX} bytes"));
    let text = value.0.ok_or_else(too_large)?;
    if scan::depth(&text) > depth_max {
        return Err(Problem::bad_request(format!(
            "{what}: JSON is nested at most {depth_max} deep"
        )));
    }
    Ok(text)
}

/// Numbers stay below 2^53: above it not every language tells two of them apart.
fn exact(what: &str, text: String) -> Result<String, Problem> {
    const TWO_TO_53: f64 = 9_007_199_254_740_992.0;
    if scan::numbers(&text).any(|number| number.abs() >= TWO_TO_53) {
        let why = "a number lies between -2^53 and 2^53, so that every language can hold it";
        return Err(Problem::bad_request(format!("{what}: {why}")));
    }
    Ok(text)
}
