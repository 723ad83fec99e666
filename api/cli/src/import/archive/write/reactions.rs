//! Adds the reactions and pins of messages that are in their room.

use std::collections::{HashMap, HashSet};

use quorate_client::Error;

use super::people::Users;
use super::sessions::Sessions;
use super::{Job, concurrently, or_refusal};
use crate::import::archive::model::PersonId;
use crate::import::archive::report::What;
use crate::pagination;

/// What a message gets after it is sent.
pub(super) struct Additions {
    pub(super) seq: u64,
    /// The words that name the message in a report.
    pub(super) subject: String,
    pub(super) reactions: Vec<(String, PersonId)>,
    /// Whether the message already has reactions, which may be some of `reactions`.
    pub(super) has_reactions: bool,
    pub(super) pin: bool,
}

pub(super) async fn add(
    job: &Job<'_>,
    users: &Users,
    room: &str,
    messages: Vec<Additions>,
    sessions: &mut Sessions,
) -> Result<(), Error> {
    let Job { client, report, .. } = job;
    // A dry run opens no sessions.
    let mut clients = HashMap::new();
    for (_, person) in messages.iter().flat_map(|message| &message.reactions) {
        if !job.options.dry_run && !clients.contains_key(person) {
            clients.insert(*person, or_refusal(sessions.of(users.name(*person)).await)?);
        }
    }
    // The reactions to one message are added one by one, which keeps their order.
    let added = concurrently(&messages, async |message| {
        let Additions { seq, subject, .. } = message;
        let existing = match message.has_reactions {
            true => existing(job, room, *seq).await?,
            false => HashSet::new(),
        };
        for (key, person) in &message.reactions {
            let user = users.name(*person);
            if existing.contains(&(key.clone(), user.to_owned())) {
                report.add_existing(What::Reactions, 1);
                continue;
            }
            let added = match clients.get(person) {
                Some(Ok(client)) => or_refusal(client.react(room, *seq, key).await)?,
                Some(Err(why)) => Err(why.clone()),
                None => Ok(()),
            };
            match added {
                Ok(()) => report.add_new(What::Reactions, 1),
                Err(why) => report.refused(
                    What::Reactions,
                    1,
                    format!("reaction {key} of {user} to {subject}"),
                    &why,
                ),
            }
        }
        if message.pin {
            let pinned = if job.options.dry_run {
                Ok(())
            } else {
                client.pin(room, *seq).await
            };
            match or_refusal(pinned)? {
                Ok(()) => report.add_new(What::Pins, 1),
                Err(why) => report.refused(What::Pins, 1, format!("the pin of {subject}"), &why),
            }
        }
        Ok(())
    });
    added.await.map(drop)
}

/// Returns the key and the user of each reaction to a message.
async fn existing(job: &Job<'_>, room: &str, seq: u64) -> Result<HashSet<(String, String)>, Error> {
    let users = pagination::all(None, async |limit, cursor| {
        let page = job.client.reactions(room, seq, limit, cursor.as_deref()).await?;
        Ok((page.users, page.next_cursor))
    });
    let mut existing = HashSet::new();
    for reactor in users.await? {
        existing.extend(reactor.keys.into_iter().map(|key| (key, reactor.user.clone())));
    }
    Ok(existing)
}
