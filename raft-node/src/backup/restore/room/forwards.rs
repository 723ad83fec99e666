//! Makes the copies of forwards show their originals again. The import has given them only their comments.

use std::path::Path;

use quorate_cli::terminal::exit::Failure;
use quorate_client::Client;
use quorate_client::wire::{MessagePlace, RestoredForward};
use quorate_state_machine::chat::messages::forwards::reading::{GetForwarded, Original};
use quorate_state_machine::chat::messages::forwards::restoring::fingerprint;
use quorate_state_machine::{Message, Room, Seq, View};

use super::old_room::{inspect, query_as_root, refused};

/// The number of forwards that are read from the backup at once.
const READ_AT_ONCE: usize = 1000;

/// The seq of each forward in the backup, and the fingerprint of its comment.
#[derive(Debug, Default)]
pub(super) struct Forwards(Vec<(Seq, String)>);

impl Forwards {
    pub(super) fn note(&mut self, message: &Message) {
        if let Some(text) = message.text.as_deref().filter(|_| message.is_forward.0) {
            self.0.push((message.seq, fingerprint(message.sent_at_ms, text)));
        }
    }

    /// Returns how many forwards showed a message in the backup, and show none in `copy`.
    pub(super) async fn restore(&self, client: &Client, state: &Path, old: &Room, copy: &str) -> Result<u64, Failure> {
        let mut lost = 0;
        for some in self.0.chunks(READ_AT_ONCE) {
            let plans = inspect(state, |view| {
                let plan = |(seq, comment): &(Seq, String)| attempts(view, (old, copy), *seq, comment);
                some.iter().map(plan).collect::<anyhow::Result<Vec<_>>>()
            })?;
            for ((seq, _), attempts) in some.iter().zip(plans) {
                let taken = first_taken(client, copy, seq_in_copy(old, *seq), &attempts).await?;
                lost += u64::from(attempts[0].original.is_some() && taken.is_none_or(|it| it.original.is_none()));
            }
        }
        Ok(lost)
    }
}

/// Retention may have removed the first messages of the old room.
fn seq_in_copy(old: &Room, seq: Seq) -> u64 {
    seq.0 + 1 - old.first_seq.0
}

/// Returns the requests to try, the best first. An original in the same room is its copy, unless it was edited after the
/// forward: the copy has no earlier texts. The last request says that the original is gone.
fn attempts(
    view: &dyn View,
    (old, copy): (&Room, &str),
    seq: Seq,
    comment: &str,
) -> anyhow::Result<Vec<RestoredForward>> {
    let room = old.room.clone();
    let shown = query_as_root(view, GetForwarded { room, seq })?
        .map_err(refused)?
        .messages;
    let mut gone = RestoredForward::default();
    gone.known.push(comment.to_owned());
    gone.known.extend(shown.iter().flat_map(Original::fingerprints));
    let mut attempts = Vec::new();
    if let Some(first) = shown.first()
        && let Some((room, seq, _)) = &first.place
    {
        let in_copy = (*room == old.room).then(|| MessagePlace::new(copy, seq_in_copy(old, *seq)));
        for place in in_copy.into_iter().chain([MessagePlace::new(room, seq.0)]) {
            let mut attempt = gone.clone();
            (attempt.original, attempt.text_rev) = (Some(place), first.text_rev.0);
            attempts.push(attempt);
        }
    }
    attempts.push(gone);
    Ok(attempts)
}

async fn first_taken<'a>(
    client: &Client,
    room: &str,
    seq: u64,
    attempts: &'a [RestoredForward],
) -> Result<Option<&'a RestoredForward>, Failure> {
    for attempt in attempts {
        match client.restore_forward(room, seq, attempt).await {
            Ok(()) => return Ok(Some(attempt)),
            // An older program lacks the route.
            Err(error) if matches!(error.code(), Some("conflict" | "not_found")) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(None)
}
