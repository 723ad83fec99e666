//! Chooses the sender names for the messages of a restored room. An import identifies senders by name, but a name may
//! belong to another user by now. That user could then edit messages that somebody else wrote.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jiff::Timestamp;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::undo;
use quorate_client::{Client, wire};
use quorate_state_machine::accounts::erasure::ERASED_NAME;
use quorate_state_machine::limits::NAME_BYTES_MAX;
use quorate_state_machine::{Message, UserId};

use super::USERS_AT_ONCE;
use super::old_room::{created_at_ms, inspect, is_same_user};

/// A sender's user id, and their name in the backup.
type Author = (u64, String);

/// The senders in the restored room, and the new names of those who need one.
#[derive(Debug, Default)]
pub(super) struct Authors {
    seen: BTreeSet<Author>,
    renamed: BTreeMap<Author, String>,
    /// The senders whom the running cluster has erased since the backup.
    erased: BTreeSet<Author>,
    /// The names of those in `erased` for whom only the name matches an erasure.
    pub(super) presumed_erased: Vec<String>,
    /// Those in `renamed` whose name stays free, because a deleted user can come back with it.
    spared: BTreeSet<Author>,
}

impl Authors {
    /// Removes from a message what an erasure since the backup has removed.
    pub(super) fn apply_erasures(&self, message: &mut Message) {
        let is_erased = |name: &str| self.erased.iter().any(|(_, erased)| erased == name);
        if let Some(names) = message.mentions.0.take() {
            let kept: Vec<&str> = names.split(' ').filter(|name| !is_erased(name)).collect();
            message.mentions.0 = (!kept.is_empty()).then(|| kept.join(" "));
        }
        if self
            .erased
            .iter()
            .any(|(id, _)| message.sender_id.0 == Some(UserId(*id)))
        {
            (message.sender, message.kind) = (ERASED_NAME.to_owned(), "text".to_owned());
            (message.text, message.attributes, message.client_id, message.mentions.0) = (None, None, None, None);
            message.redacted_at_ms.get_or_insert(message.sent_at_ms);
            (message.node_data.0, message.assistant.0) = (None, None);
            message.buttons.0.clear();
            message.streaming = Default::default();
            message.files.0.clear();
        }
    }

    pub(super) fn has_erased(&self) -> bool {
        !self.erased.is_empty()
    }

    /// Records the sender of a message, and returns the name under which the message is imported.
    pub(super) fn name_of(&mut self, message: &Message) -> String {
        let id = message.sender_id.0.unwrap_or(UserId::ROOT).0;
        let author = (id, message.sender.clone());
        if let Some(name) = self.renamed.get(&author) {
            return name.clone();
        }
        let name = author.1.clone();
        if id != UserId::ROOT.0 {
            self.seen.insert(author);
        }
        name
    }

    /// Looks up each sender in the running cluster, and decides which ones need a new name. For a deleted sender, the
    /// import creates a user with the old name, or with a longer name if the old one is taken or
    /// is needed to undo a deletion.
    ///
    /// `begun` is the start time of an interrupted attempt at this restore. Users created since then count as created
    /// by that attempt. `namesakes` count as erased only if their own id was.
    pub(super) async fn look_up(
        &mut self,
        client: &Client,
        state: &Path,
        begun: Option<Timestamp>,
        namesakes: &[String],
    ) -> Result<(), Failure> {
        let met: Vec<Author> = self.seen.iter().cloned().collect();
        let retained = match met.is_empty() {
            true => Vec::new(),
            false => retained_users(client).await?,
        };
        for some in met.chunks(USERS_AT_ONCE) {
            let suffixed: Vec<String> = some.iter().map(|(id, name)| with_id_suffix(name, *id)).collect();
            let wanted: Vec<&str> = suffixed
                .iter()
                .map(String::as_str)
                .filter(|_| begun.is_some())
                .collect();
            let made = client.find_users(&wanted, &[]).await?;
            let ids: Vec<u64> = some.iter().map(|(id, _)| *id).collect();
            let old = inspect(state, |view| created_at_ms(view, &ids))?;
            let users = client.find_users(&[], &ids).await?;
            for (author, suffixed) in some.iter().zip(suffixed) {
                let (id, name) = author;
                // The lines must stay those of the interrupted attempt, although the name may be free or undeleted now.
                let was_suffixed = made
                    .iter()
                    .any(|user| user.user == suffixed && is_made_since(user, begun));
                let account = old
                    .get(id)
                    .and_then(|created_at_ms| users.iter().find(|user| is_same_user(user, *id, *created_at_ms)));
                if !was_suffixed && account.is_some_and(|user| user.user == *name) {
                    continue;
                }
                if account.is_none() {
                    if is_erased(client, *id).await? {
                        self.erased.insert(author.clone());
                        continue;
                    }
                    if !namesakes.contains(name) && may_be_erased(client, name, *id).await? {
                        self.erased.insert(author.clone());
                        self.presumed_erased.push(name.clone());
                        continue;
                    }
                }
                let named = match client.user(name).await {
                    Ok(user) => Some(user),
                    Err(error) if error.code() == Some("not_found") => None,
                    Err(error) => return Err(error.into()),
                };
                let is_needed = |deletion: &wire::Deletion| deletion.id == *id || deletion.name == *name;
                if account.is_none() && named.is_none() && retained.iter().any(is_needed) {
                    self.spared.insert(author.clone());
                }
                let new = match was_suffixed || self.spared.contains(author) {
                    true => Some(suffixed),
                    false => new_name(author, account, named.as_ref(), begun),
                };
                if let Some(new) = new {
                    self.renamed.insert(author.clone(), new);
                }
            }
        }
        Ok(())
    }

    /// Returns the names under which the senders who are not erased are imported.
    pub(super) fn names(&self) -> Vec<String> {
        let kept = self.seen.difference(&self.erased);
        kept.map(|author| self.renamed.get(author).unwrap_or(&author.1).clone())
            .collect()
    }

    pub(super) fn has_renamed(&self) -> bool {
        !self.renamed.is_empty()
    }

    /// Returns `OLD (NEW)` for each renamed sender whose old name is spared, or for each of the others.
    pub(super) fn renamed(&self, is_spared: bool) -> Vec<String> {
        let renamed = self.renamed.iter();
        let chosen = renamed.filter(|(author, _)| self.spared.contains(*author) == is_spared);
        chosen.map(|((_, old), new)| format!("{old} ({new})")).collect()
    }
}

/// Returns the deleted users who can still be undeleted.
async fn retained_users(client: &Client) -> Result<Vec<wire::Deletion>, Failure> {
    match undo::all(client).await {
        // A node of an older release cannot undo deletions.
        Err(Failure::Client(error)) if error.code() == Some("not_found") => Ok(Vec::new()),
        all => Ok(all?.into_iter().filter(|deletion| deletion.kind == "user").collect()),
    }
}

/// Returns whether a later user was erased whom an earlier restore may have made of this deleted author.
async fn may_be_erased(client: &Client, name: &str, id: u64) -> Result<bool, Failure> {
    for name in [name.to_owned(), with_id_suffix(name, id)] {
        if client
            .erasure_of_name(&name)
            .await?
            .is_some_and(|erasure| erasure.id > id)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn is_erased(client: &Client, id: u64) -> Result<bool, Failure> {
    match client.erasure(id).await {
        Ok(erasure) => Ok(erasure.is_some_and(|erasure| !erasure.unmatched)),
        // A node of an older release has no erasures.
        Err(error) if error.code() == Some("not_found") => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Returns the name to import a sender under, or `None` if the old name works. `account` is the sender's user, if it
/// still exists. `named` is the user that the old name resolves to.
fn new_name(
    (id, name): &Author,
    account: Option<&wire::User>,
    named: Option<&wire::User>,
    begun: Option<Timestamp>,
) -> Option<String> {
    match (account, named) {
        (Some(account), Some(named)) if account.id == named.id => None,
        (Some(account), _) => Some(account.user.clone()),
        (None, Some(named)) if !is_made_since(named, begun) => Some(with_id_suffix(name, *id)),
        (None, _) => None,
    }
}

fn is_made_since(user: &wire::User, begun: Option<Timestamp>) -> bool {
    let created_at = user.created_at.parse::<Timestamp>().ok();
    begun.is_some() && created_at >= begun
}

fn with_id_suffix(name: &str, id: u64) -> String {
    let mut end = name.len().min(NAME_BYTES_MAX - format!("-{id}").len());
    while !name.is_char_boundary(end) {
        end -= 1;
    }
    format!("{}-{id}", &name[..end])
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::chat::streaming::Streaming;
    use quorate_state_machine::engine::codec::Since;
    use quorate_state_machine::{Revision, Seq, names};
    use serde_json::json;

    use super::super::old_room::line;
    use super::*;

    fn user(name: &str, id: u64, created_at: &str) -> wire::User {
        let user = json!({"user": name, "id": id, "display_name": name, "created_at": created_at, "rev": 1});
        serde_json::from_value(user).expect("a user")
    }

    #[test]
    fn a_name_taken_by_another_user_is_not_reused() {
        let begun = "2026-01-02T00:00:00Z".parse().ok();
        let (before, after) = ("2026-01-01T00:00:00.000Z", "2026-01-02T00:00:01.000Z");
        let bob = (7, "bob".to_owned());
        let new = |account: Option<wire::User>, named: Option<wire::User>| {
            new_name(&bob, account.as_ref(), named.as_ref(), begun)
        };
        let robert = || Some(user("robert", 7, before));
        assert_eq!(new(robert(), robert()), None, "the old name resolves to the same user");
        let other = || Some(user("bob", 9, before));
        assert_eq!(new(robert(), other()).as_deref(), Some("robert"));
        assert_eq!(new(robert(), None).as_deref(), Some("robert"));
        assert_eq!(new(None, other()).as_deref(), Some("bob-7"));
        assert_eq!(new(None, None), None, "the import creates the user");
        assert_eq!(new(None, Some(user("bob", 9, after))), None, "this restore created it");
    }

    #[test]
    fn a_line_has_the_extras_of_its_message_unless_the_sender_is_erased() {
        let mut message = Message {
            room: "den".to_owned(),
            seq: Seq(1),
            rev: Revision(1),
            sender: "bob".to_owned(),
            sent_at_ms: 0,
            kind: "text".to_owned(),
            text: Some("Deploy?".to_owned()),
            client_id: None,
            reply_to: None,
            attributes: None,
            edited_at_ms: None,
            redacted_at_ms: None,
            sender_id: Since(Some(UserId(7))),
            thread: Since(None),
            mentions: Since(None),
            count: Since(0),
            files: Since::default(),
            streaming: Since(Streaming::Running),
            has_edited_extras: Since(false),
            is_forward: Since(false),
            assistant: Since(Some("Tea".to_owned())),
            // One button with the id "a" and the label "b", in the plain style and without options.
            buttons: Since(b"\x01\x01a\x01b\0\0".to_vec()),
            node_data: Since(None),
        };
        let extras = |message: &Message| {
            let line = line(message, message.sender.clone(), Vec::new()).expect("a line");
            json!([line["assistant"], line["buttons"], line["interrupted"]])
        };
        assert_eq!(extras(&message), json!(["Tea", [{"id": "a", "label": "b"}], true]));
        let mut authors = Authors::default();
        authors.erased.insert((7, "bob".to_owned()));
        authors.apply_erasures(&mut message);
        assert_eq!(extras(&message), json!([null, null, null]));
    }

    #[test]
    fn a_suffixed_name_is_valid() {
        let name = with_id_suffix(&"é".repeat(64), u64::MAX);
        names::check("user", &name).expect("a name");
        assert!(name.ends_with(&format!("é-{}", u64::MAX)));
    }
}
