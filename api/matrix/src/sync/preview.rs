//! `/events` for a user who watches a world-readable room without joining it.

use std::time::Duration;

use quorate_state_machine::matrix::{Membership, Point, Snapshot};
use quorate_state_machine::{Fatal, RoomId};
use serde::Serialize;
use tokio::time::Instant;

use super::long_poll::TIMEOUT_MS_MAX;
use crate::call::Call;
use crate::error::Error;
use crate::events::{ClientEvent, Ignored};
use crate::tokens::{PageToken, SyncToken};

#[derive(Serialize)]
pub(super) struct Page {
    start: PageToken,
    end: String,
    chunk: Vec<ClientEvent>,
    #[serde(skip)]
    has_more: bool,
}

/// Waits for the room's next events. Returns `None` for a member, whom a sync also tells of typing and receipts.
pub(super) async fn follow(call: &Call<'_>, id: &str) -> Result<Option<Page>, Error> {
    let (room, service) = (call.parse_room(id)?, call.service);
    let ends_at =
        Instant::now() + Duration::from_millis(call.parsed::<u64>("timeout")?.unwrap_or(0).min(TIMEOUT_MS_MAX));
    let read = call.read(false, |state| {
        state.room(room)?;
        Ok((state.membership(room)?, state.position))
    });
    let (own, position) = read.await?;
    // A full page ends with a token that a sync cannot continue.
    if own.is_some_and(|own| own.membership == Membership::Join) && call.parsed::<SyncToken>("from").is_ok() {
        return Ok(None);
    }
    let now = Point::after(position.revision);
    let from = call.parsed::<PageToken>("from")?.map_or(now, |token| token.0.min(now));
    loop {
        let mut woken = call.app.notifier.watch_room(room, position);
        let read = call.read_local(true, |state| Ok(read_page(call, state, room, from)?));
        let page = read
            .await?
            .ok_or_else(|| Error::forbidden("only members may follow this room"))?;
        if page.has_more || !page.chunk.is_empty() || Instant::now() >= ends_at || service.closing.is_cancelled() {
            return Ok(Some(page));
        }
        tokio::select! {
            _ = woken.changed() => {}
            () = tokio::time::sleep_until(ends_at) => {}
            () = service.closing.cancelled() => {}
            () = service.cut_off() => return Err(Error::unavailable("this replica has lost contact with the cluster")),
        }
    }
}

/// Returns `None` if the caller may not read the room's new events.
fn read_page(call: &Call<'_>, state: &Snapshot<'_>, room: RoomId, from: Point) -> Result<Option<Page>, Fatal> {
    let (now, ignored) = (Point::after(state.position.revision), Ignored::read(state)?);
    let Some(view) = state.find_room(room)?.filter(|view| view.is_in_stay(now)) else {
        return Ok(None);
    };
    let page = view.page(from..now, false, call.events_max, &|event| !ignored.hides(event))?;
    Ok(Some(Page {
        start: PageToken(from),
        end: match page.next {
            Some(next) => PageToken(next).to_string(),
            None => SyncToken::new(state.position).to_string(),
        },
        has_more: page.next.is_some(),
        chunk: ClientEvent::all(&view, page.events, call.param("room_id"))?,
    }))
}
