//! The HTML of a Matrix message, as `/v1` shows it.

use serde_json::Value;

use crate::access::event_ids::Point;
use crate::access::event_kinds::MESSAGE;
use crate::access::room_state::{Relation, parse};
use crate::engine::prelude::*;
use crate::matrix::rows::OriginalRow;
use crate::matrix::timeline::related_key;

/// A link to a user begins with this.
const PILL: &str = "href=\"https://matrix.to/#/@";

/// Leaves out the quote that older clients put before a reply, and the ids in links to users. Both belong to other
/// users, whose redactions and erasure do not reach a message's attributes.
pub(super) fn of_content(content: &Value) -> Option<String> {
    let html = content["formatted_body"]
        .as_str()
        .filter(|_| content["format"] == "org.matrix.custom.html")?;
    let html = html.rsplit_once("</mx-reply>").map_or(html, |(_, reply)| reply);
    let html = html.replace("href=\"https://matrix.to/#/%40", PILL);
    let mut parts = html.split(PILL);
    let mut kept = parts.next()?.to_owned();
    for part in parts {
        kept.extend([PILL, part.trim_start_matches(|c| c != '"')]);
    }
    (!kept.is_empty()).then_some(kept)
}

/// Returns the HTML that a message had before an edit.
pub(super) fn before_edit<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    seq: Seq,
    edit: Point,
) -> Result<Option<String>, Fatal> {
    let [from, to] = [Point::START, edit].map(|point| related_key(room, seq, Relation::Edit, point));
    if let Some((_, earlier)) = read.unrestricted().rows(from..to, true, 1)?.pop() {
        return Ok(of_content(&parse(&earlier.content)["m.new_content"]));
    }
    Ok(match read.unrestricted().row(at::Original { room, seq })? {
        Some(OriginalRow::Event(sent)) if sent.kind == MESSAGE => of_content(&parse(&sent.content)),
        _ => None,
    })
}
