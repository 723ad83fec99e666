//! Creates the senders of imported lines, and decides which lines must not arrive because their sender is gone.

use std::collections::{BTreeSet, HashMap, HashSet};

use jiff::Timestamp;
use quorate_client::wire::{BatchPost, Mentions, NewUser};
use quorate_client::{Client, Error};
use quorate_state_machine::accounts::erasure::ERASED_NAME;
use quorate_state_machine::names::ROOT;

use super::requests::{concurrently, found};

#[derive(Default)]
pub(super) struct Senders {
    /// The senders who are known not to be erased, even if a user of their name was.
    namesakes: HashSet<String>,
    /// The senders of lines that an earlier run has imported. One who does not exist was deleted since.
    pub(super) earlier: HashSet<String>,
    /// For each name that was looked up, the result of [`erased_until`].
    erased_until: HashMap<String, Option<Timestamp>>,
    exists: HashMap<String, bool>,
}

impl Senders {
    pub(super) fn new(namesakes: &[String]) -> Self {
        Self {
            namesakes: namesakes.iter().cloned().collect(),
            ..Self::default()
        }
    }

    /// Looks up the names in these messages, and creates the missing senders who were neither erased nor deleted.
    pub(super) async fn prepare(&mut self, client: &Client, messages: &[BatchPost]) -> Result<(), Error> {
        let senders = messages.iter().filter_map(|message| message.sender.as_ref());
        let mentioned = messages.iter().flat_map(|message| match &message.mentions {
            Some(Mentions::Users(names)) => names.as_slice(),
            _ => &[],
        });
        let names = senders.clone().chain(mentioned);
        let new: BTreeSet<&String> = names.filter(|name| !self.erased_until.contains_key(*name)).collect();
        let erasures = concurrently(new, async |name: &String| {
            let until = match self.namesakes.contains(name) {
                true => None,
                false => erased_until(client, name).await?,
            };
            Ok((name.clone(), until))
        });
        let erasures = erasures.await?;
        self.erased_until.extend(erasures);
        let new: BTreeSet<&String> = senders.filter(|name| !self.exists.contains_key(*name)).collect();
        let ensure = async |name: &String| Ok((name.clone(), self.ensure(client, name).await?));
        let ensured = concurrently(new, ensure).await?;
        self.exists.extend(ensured);
        Ok(())
    }

    /// Creates the user if that is allowed, and returns whether the user exists.
    async fn ensure(&self, client: &Client, name: &str) -> Result<bool, Error> {
        // Root is not a stored user, and must not be created.
        if name == ROOT {
            return Ok(true);
        }
        if name != ERASED_NAME && (self.erased_until[name].is_some() || self.earlier.contains(name)) {
            return Ok(found(client.user(name).await)?.is_some());
        }
        let new = NewUser {
            user: name.to_owned(),
            ..NewUser::default()
        };
        match client.create_user(&new).await {
            Err(error) if error.code() != Some("already_exists") => Err(error),
            _ => Ok(true),
        }
    }

    /// Returns whether a prepared message may arrive, and removes erased users from its mentions.
    pub(super) fn admit(&self, message: &mut BatchPost) -> bool {
        let sent_at = message.sent_at.as_ref().and_then(|time| time.parse::<Timestamp>().ok());
        let is_erased = |name: &str| self.erased_until[name].is_some_and(|at| sent_at < Some(at));
        if let Some(Mentions::Users(names)) = &mut message.mentions {
            names.retain(|name| !is_erased(name));
            if names.is_empty() {
                message.mentions = None;
            }
        }
        message
            .sender
            .as_ref()
            .is_none_or(|name| self.exists[name] && !is_erased(name))
    }
}

/// Returns the time before which the lines with this name belong to an erased user. A later account that has the name now
/// owns the lines since its creation.
async fn erased_until(client: &Client, name: &str) -> Result<Option<Timestamp>, Error> {
    let Some(erasure) = client.erasure_of_name(name).await? else {
        return Ok(None);
    };
    let time = |text: &str| text.parse::<Timestamp>().unwrap_or(Timestamp::MAX);
    let holder = found(client.user(name).await)?.filter(|user| user.id > erasure.id);
    let taken_at = holder.map_or(Timestamp::MAX, |user| time(&user.created_at));
    Ok(Some(time(&erasure.at).min(taken_at)))
}

/// Removes all from a message but its time and its place.
pub(super) fn empty(message: &mut BatchPost) {
    (message.sender, message.text, message.files) = (Some(ERASED_NAME.to_owned()), String::new(), Vec::new());
    (message.kind, message.client_id, message.attributes, message.mentions) = (None, None, None, None);
    (message.html, message.assistant, message.buttons) = (None, None, Vec::new());
    message.interrupted = false;
}
