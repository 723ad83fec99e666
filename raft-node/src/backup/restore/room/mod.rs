//! Restores one room into a running cluster, by writing its messages as JSON lines and importing that file.

mod attachments;
mod authors;
mod forwards;
mod old_room;

use std::cmp::Reverse;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;

use anyhow::Context;
use jiff::Timestamp;
use quorate_cli::import::{self, MemberChanges};
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::Client;
use quorate_client::wire::{self, Attributes, NewRoom};
use quorate_state_machine::engine::version::too_low;
use quorate_state_machine::entity::Posting;
use quorate_state_machine::later_deletions::{is_strict, name_of_room, room_named};
use quorate_state_machine::moderation::later_exclusions::LaterExclusions;
use quorate_state_machine::{Join, Role, Room, RoomKind, Seq};
use quorate_storage::hold_points::HoldPoint;
use quorate_storage::state::StateStore;
use serde_json::{Value, json};

use self::attachments::Attachments;
use self::authors::Authors;
use self::forwards::Forwards;
use self::old_room::{OldRoom, OldUser, inspect, write_pages};
use super::source::{Kind, Source};
use super::{deletions, now_us, private_dir};
use crate::backup::repository::Repository;
use crate::backup::repository::timeline::Base;

/// The attribute that marks a room until its restore is complete. A repeated restore uses it to recognise the room that
/// it created.
const RESTORING_ATTRIBUTE: &str = "restoring_from";
/// The maximum number of users that the API accepts in one lookup.
const USERS_AT_ONCE: usize = 100;
/// The maximum number of names listed in one warning.
const NAMES_SHOWN_MAX: usize = 20;
/// The cluster version from which a group can hide its history.
const HIDDEN_HISTORY_VERSION: u32 = 6;

pub struct RestoredRoom {
    /// Sentences about what differs from the old room.
    pub notes: Vec<String>,
    /// Whether the import could print its summary.
    pub printed: Result<(), Failure>,
}

/// Refuses a name that is taken. Call it before the long work of [`restore`].
pub async fn check_name(client: &Client, room: &str) -> Result<(), Failure> {
    Target::new(client, room, None).check().await.map(drop)
}

/// Restores the room `name` under the name `room`. Refuses to restore into an existing room, so that two rooms are never
/// merged by mistake.
///
/// The unpacked data is not encrypted. On a signal, the caller must drop the future, which removes that data.
pub async fn restore(
    client: &Client,
    source: &Source,
    work_dir: &Path,
    name: &str,
    room: &str,
    namesakes: &[String],
    output: &Output,
) -> Result<RestoredRoom, Failure> {
    let work = private_dir(work_dir)?;
    let state = work.path().join("state");
    let unpacked = unpack(source, name, &state, output).await?;
    let (backup, base) = (&unpacked.backup, unpacked.base);
    let name = unpacked.new_name.as_deref().unwrap_or(name);
    // Further deletions change the lines, so a restore cannot resume across them.
    let deleted = unpacked.deleted.map_or(String::new(), |count| format!("/{count}"));
    let target = Target::new(client, room, Some(format!("{backup}/{name}{deleted}")));
    let begun = target.check().await?;
    let old = inspect(&state, |view| OldRoom::read(view, name, &unpacked.exclusions))?.ok_or_else(|| {
        let advice = ": give --until a time at which it existed, unless it was erased with its creator";
        let earlier = if base.is_some() { advice } else { "" };
        Failure::not_found(format!("there is no room {name} in {backup}{earlier}"))
    })?;
    old.check_restorable()?;
    if old.room.last_seq > Seq(0) && client.me().await?.role != wire::UserRole::Admin {
        let why = "only admins and root may restore a room, because its messages keep their senders and times";
        return Err(Failure::Detected(403, "forbidden", why.to_owned()));
    }
    if old.stays.is_some()
        && let version @ ..HIDDEN_HISTORY_VERSION = client.cluster().await?.version
    {
        let what = format!("nothing was restored, because {name} hides its history, which");
        return Err(Failure::conflict(too_low(&what, HIDDEN_HISTORY_VERSION, version)));
    }
    // The file name is part of the import's idempotency keys, so it must identify the backup and the room.
    let file = format!("{backup}-{}.jsonl", name.replace('/', "%2F"));
    let lines = work.path().join(file);
    let (mut authors, mut attachments) = (Authors::default(), Attachments::default());
    let mut forwards = write_lines(&state, name, &lines, &mut authors, &mut attachments).await?;
    authors.look_up(client, &state, begun, namesakes).await?;
    if authors.has_erased() {
        // List the files again, without those of erased users.
        attachments = Attachments::default();
        forwards = write_lines(&state, name, &lines, &mut authors, &mut attachments).await?;
    }
    let lost = attachments.upload(client, (source, base), work.path()).await?;
    if authors.has_renamed() || !attachments.is_empty() {
        write_lines(&state, name, &lines, &mut authors, &mut attachments).await?;
    }
    let stays_closed = target
        .create_room(&old.room, old.stays.is_some(), old.is_unlisted)
        .await?;
    let changes = target.member_changes(&old).await?;
    // Printing the summary is the import's last step, so all messages are imported if only that fails. Finish
    // restoring the room in that case too.
    let printed = match import::jsonl(client, &lines, target.name, authors.names(), changes, output).await {
        printed @ (Ok(()) | Err(Failure::StdoutClosed | Failure::OutputFailed(_))) => printed,
        Err(failure) => return Err(failure),
    };
    HoldPoint::RoomImported.reach().await;
    let unshown = forwards.restore(client, &state, &old.room, target.name).await?;
    let (left_out, owner) = target.add_members(&old).await?;
    // A banned user's messages could not have been imported.
    let unbanned = target.ban(&old.bans).await?;
    target.finish(&old.room).await?;
    // This comes last, because an archived room refuses the other steps.
    let stays_open = old.room.is_archived.0 && client.set_archived(target.name, true).await.is_err();
    let not_added = format!("these users were deleted, so they were not added to {room}");
    let not_banned = "these banned users were deleted, so their bans are not restored";
    let new_names = "these authors have a new name, because the old one belongs to another user";
    let spared = "these deleted authors have a new name, so that they can still be undeleted (to give them their \
                  messages, undelete them, and restore again with --to NEW-NAME)";
    let emptied = "the messages of these deleted authors are empty, because a later user of the same name was erased \
                   (if that was another person, restore again with --to NEW-NAME and --namesake NAME)";
    let notes = [
        note_with_names(&not_added, &left_out),
        note_with_names(not_banned, &unbanned),
        note_with_names(new_names, &authors.renamed(false)),
        note_with_names(spared, &authors.renamed(true)),
        note_with_names(emptied, &authors.presumed_erased),
        note_with_names("these files were lost before the backup was taken", &lost),
        (unshown > 0).then(|| {
            format!(
                "forwards whose original this cluster no longer has: {unshown} (below cluster version 7, all count)"
            )
        }),
        owner,
        stays_closed.then(|| {
            format!(
                "{room} is a closed group now, because the cluster cannot keep it unlisted before cluster version 7"
            )
        }),
        old.had_secret_id.then(|| {
            format!("{room} is a closed group now, because its name is easier to guess than the old room's id")
        }),
        stays_open.then(|| format!("failed to archive {room}: archive it again")),
        (old.stays.is_some() && old.room.kind == RoomKind::Public)
            .then(|| format!("{room} is a group now, because only a group can hide its history")),
        old.room
            .retention
            .0
            .map(|_| format!("the retention of {room} is not restored: set it again")),
    ];
    let notes = notes.into_iter().flatten().collect();
    Ok(RestoredRoom { notes, printed })
}

#[derive(Default)]
struct Unpacked {
    /// A name that identifies the state.
    backup: String,
    base: Option<Base>,
    /// The room's name after the repeated erasures, which can change it.
    new_name: Option<String>,
    /// The number of repeated deletions.
    deleted: Option<u64>,
    exclusions: LaterExclusions,
}

/// Unpacks the state into the checkpoint `dir`.
async fn unpack(source: &Source, room: &str, dir: &Path, output: &Output) -> Result<Unpacked, Failure> {
    let is_own = |it: &Repository| it.identity.cluster_id == source.cluster_id();
    if let Kind::Single(folder) = &source.kind
        && !Repository::all(&source.destination).await?.iter().any(is_own)
    {
        folder.unpack(dir).await?;
        if !source.with_deleted && inspect(dir, |view| Ok(is_strict(view)?))? {
            deletions::warn_unscheduled(output);
        }
        return Ok(Unpacked {
            backup: folder.name.clone(),
            ..Unpacked::default()
        });
    }
    let (work_dir, state_dir) = (dir.with_extension("base"), dir.with_extension("built"));
    let built = source.build(&work_dir, &state_dir, output).await?;
    let state = &built.state;
    let find = || state.read_once(|view| room_named(view, room)).map_err(Failure::local);
    let (found, mut new_name, mut deleted) = (find()?, None, None);
    let mut exclusions = LaterExclusions::default();
    let (_, relatives) = source.begin_cluster(&built, now_us()).await?;
    if let only @ Some(id) = found.or(find()?) {
        new_name = state.read_once(|view| name_of_room(view, id)).map_err(Failure::local)?;
        let work_dir = dir.with_extension("later");
        if let Some(repeated) = deletions::repeat((source, &built), &relatives, only, &work_dir, output).await? {
            output.warn("deleted_again", &repeated.describe());
            deleted = Some(repeated.count());
            exclusions = repeated.exclusions;
        }
    }
    state.checkpoint(dir).map_err(Failure::local)?;
    let backup = match &source.kind {
        Kind::Single(folder) => folder.name.clone(),
        Kind::Scheduled(..) => format!("revision-{}", built.revision),
    };
    Ok(Unpacked {
        backup,
        base: built.base,
        new_name,
        deleted,
        exclusions,
    })
}

fn note_with_names(what: &str, names: &[String]) -> Option<String> {
    let shown = names[..names.len().min(NAMES_SHOWN_MAX)].join(", ");
    (!names.is_empty()).then(|| match names.len().saturating_sub(NAMES_SHOWN_MAX) {
        0 => format!("{what}: {shown}"),
        more => format!("{what}: {shown} and {more} more"),
    })
}

/// Returns the forwards among the messages.
async fn write_lines(
    state: &Path,
    name: &str,
    path: &Path,
    authors: &mut Authors,
    attachments: &mut Attachments,
) -> Result<Forwards, Failure> {
    let failed = || format!("failed to write {}", path.display());
    let file = File::create(path).with_context(failed).map_err(Failure::Local)?;
    let mut lines = BufWriter::new(file);
    let (mut next, mut forwards) = (Some(Seq(0)), Forwards::default());
    while let Some(last) = next {
        next = inspect(state, |view| {
            write_pages(view, name, last, &mut lines, authors, attachments, &mut forwards)
        })?;
        // Yield, so that a signal can interrupt the command here.
        tokio::task::yield_now().await;
    }
    lines.flush().with_context(failed).map_err(Failure::Local)?;
    Ok(forwards)
}

/// The room in the running cluster.
struct Target<'a> {
    client: &'a Client,
    name: &'a str,
    /// The value of the `RESTORING_ATTRIBUTE` attribute: the backup's name and the room's original name. `None` matches any.
    mark: Option<String>,
}

impl<'a> Target<'a> {
    fn new(client: &'a Client, name: &'a str, mark: Option<String>) -> Self {
        Self { client, name, mark }
    }

    /// Fails if the room exists, unless an interrupted attempt at this same restore created it. In that case, returns
    /// the room's creation time.
    async fn check(&self) -> Result<Option<Timestamp>, Failure> {
        let room = match self.client.room(self.name).await {
            Ok(room) => room,
            Err(error) if error.code() == Some("not_found") => return Ok(None),
            Err(error) => return Err(error.into()),
        };
        let mark = room
            .attributes
            .as_ref()
            .and_then(|attributes| attributes.get(RESTORING_ATTRIBUTE));
        let advice = match mark.and_then(Value::as_str) {
            Some(mark) if self.mark.as_ref().is_none_or(|own| own == mark) => return Ok(room.created_at.parse().ok()),
            Some(mark) => match mark.strip_prefix("revision-").and_then(|rest| rest.split_once('/')) {
                Some((revision, _)) => {
                    format!(", and its restore is unfinished: resume it with --until {revision}, or")
                }
                None => format!(", and its restore from {mark} is unfinished: repeat that one, or"),
            },
            None => ":".to_owned(),
        };
        Err(Failure::conflict(format!(
            "the room {} already exists{advice} restore under another name with --to NEW-NAME",
            self.name
        )))
    }

    /// Returns true if the room is left closed, because the cluster would list it otherwise.
    async fn create_room(&self, old: &Room, hides_history: bool, is_unlisted: bool) -> Result<bool, Failure> {
        let mut new = NewRoom {
            room: self.name.to_owned(),
            // A direct room becomes a group. Two users can have only one direct room, and it may already exist.
            kind: match old.kind {
                RoomKind::Public if !hides_history => wire::RoomKind::Public,
                _ => wire::RoomKind::Group,
            },
            title: old.title.clone(),
            members: Vec::new(),
            attributes: Some(Attributes::from_iter([(
                RESTORING_ATTRIBUTE.to_owned(),
                Value::from(self.mark.clone()),
            )])),
        };
        let mut created = match is_unlisted {
            true => self.client.create_unlisted_room(&new).await,
            false => self.client.create_room(&new).await,
        };
        // An older cluster version refuses the command, and an older program the field.
        let stays_closed = is_unlisted
            && created
                .as_ref()
                .is_err_and(|error| matches!(error.code(), Some("conflict" | "bad_request")));
        if stays_closed {
            new.kind = wire::RoomKind::Group;
            created = self.client.create_room(&new).await;
        }
        match created {
            Ok(_) => {}
            Err(error) if error.code() == Some("already_exists") => {
                self.check().await?;
            }
            Err(error) => return Err(error.into()),
        }
        if hides_history {
            self.update(json!({ "hide_history": true })).await?;
        }
        if let Some(join) = old.join.0.filter(|_| !stays_closed) {
            let join = match join {
                Join::Open => "open",
                Join::Invite => "invite",
            };
            self.update(json!({ "join": join })).await?;
        }
        let posting = old.posting.0;
        if posting != Posting::default() {
            let send = format!("{:?}", posting.send).to_lowercase();
            self.update(json!({ "send": send, "slow_ms": posting.slow_ms })).await?;
        }
        let may = old.members_may.0;
        if may.flags().contains(&true) {
            let may = json!({ "add": may.add, "pin": may.pin, "topic": may.topic, "mention_room": may.mention_room });
            // An older cluster refuses it. Only the room's moderators then have these rights.
            if let Err(error) = self.client.update_room(self.name, &json!({ "members_may": may })).await
                && !matches!(error.code(), Some("conflict" | "bad_request"))
            {
                return Err(error.into());
            }
        }
        Ok(stays_closed)
    }

    /// Returns the present name of each of these users, or `None` for one who was deleted.
    async fn names_of<'u>(&self, old: impl Iterator<Item = &'u OldUser>) -> Result<Vec<Option<String>>, Failure> {
        let accounts = self.accounts_of(old).await?;
        Ok(accounts.into_iter().map(|account| Some(account?.user)).collect())
    }

    async fn accounts_of<'u>(
        &self,
        old: impl Iterator<Item = &'u OldUser>,
    ) -> Result<Vec<Option<wire::User>>, Failure> {
        let (old, mut accounts): (Vec<_>, _) = (old.collect(), Vec::new());
        for some in old.chunks(USERS_AT_ONCE) {
            let ids: Vec<u64> = some.iter().map(|user| user.id).collect();
            let users = self.client.find_users(&[], &ids).await?;
            accounts.extend(some.iter().map(|old| users.iter().find(|user| old.is(user)).cloned()));
        }
        Ok(accounts)
    }

    /// Returns the joins and leaves between the messages that give each member the same stays as in the old room.
    async fn member_changes(&self, old: &OldRoom) -> Result<MemberChanges, Failure> {
        let names = self.names_of(old.members.iter().map(|(user, _)| user)).await?;
        let (caller, mut changes) = (self.client.me().await?.user, MemberChanges::new());
        for (index, name) in names.into_iter().enumerate() {
            // The caller owns the new room, and so cannot leave it.
            let Some(name) = name.filter(|name| *name != caller) else {
                continue;
            };
            let mut change = |line: u64, joins: bool| changes.entry(line).or_default().push((name.clone(), joins));
            let Some(stays) = old.stays.as_ref().map(|all| &all[index]) else {
                change(1, true);
                continue;
            };
            // An interrupted restore may have added the member.
            if stays.first().is_none_or(|stay| stay.start > 1) {
                change(1, false);
            }
            for stay in stays {
                change(stay.start, true);
                change(stay.end, false);
            }
        }
        Ok(changes)
    }

    /// Adds the members whose accounts still exist. Returns the names of the others, and a note if the owner is gone.
    async fn add_members(&self, old: &OldRoom) -> Result<(Vec<String>, Option<String>), Failure> {
        let accounts = self.accounts_of(old.members.iter().map(|(user, _)| user)).await?;
        let (mut left_out, mut added) = (Vec::new(), Vec::new());
        for ((user, role), account) in old.members.iter().zip(accounts) {
            let Some(wire::User { user: name, guest, .. }) = account else {
                left_out.push(user.name.clone());
                continue;
            };
            let shown = match role {
                Role::Moderator if !guest => wire::Role::Moderator,
                Role::Owner if !guest => wire::Role::Owner,
                _ => wire::Role::Member,
            };
            match self.client.put_member(self.name, &name, Some(shown)).await {
                // A guest cannot become the owner.
                Ok(_) if guest => {}
                Ok(_) => added.push((*role, user.id, name)),
                // The user was deleted after the lookup.
                Err(error) if error.code() == Some("not_found") => left_out.push(user.name.clone()),
                Err(error) => return Err(error.into()),
            }
        }
        let (room, is_group_chat) = (self.name, old.room.is_group_chat());
        let note = match added.iter().max_by_key(|(role, id, _)| (role.rank(), Reverse(*id))) {
            Some((Role::Owner, ..)) => None,
            _ if !old.had_owner && !is_group_chat => None,
            Some((.., name)) => {
                self.client.put_member(room, name, Some(wire::Role::Owner)).await?;
                Some(match is_group_chat {
                    true => format!("{room} is a group now, and {name} is its owner"),
                    false => format!("the owners of {room} were deleted or have left, so {name} is its owner now"),
                })
            }
            None => Some(format!(
                "{room} has no owner, because all its members were deleted, have left or are guests"
            )),
        };
        Ok((left_out, note))
    }

    /// Bans the users again. The ban of a deleted user passes to the account that has the name now, as it would have in the
    /// old room. Returns the names for which that is not possible.
    async fn ban(&self, bans: &[(OldUser, wire::NewBan)]) -> Result<Vec<String>, Failure> {
        let (names, mut left_out) = (self.names_of(bans.iter().map(|(user, _)| user)).await?, Vec::new());
        for ((user, ban), name) in bans.iter().zip(names) {
            let until = ban.until.as_ref().and_then(|until| until.parse::<Timestamp>().ok());
            match name {
                _ if until.is_some_and(|until| until <= Timestamp::now()) => {}
                Some(name) => self.client.ban(self.name, &name, ban).await?,
                None => match self.client.ban(self.name, &user.name, ban).await {
                    Err(error) if matches!(error.code(), Some("not_found" | "forbidden" | "conflict")) => {
                        left_out.push(user.name.clone())
                    }
                    banned => banned?,
                },
            }
        }
        Ok(left_out)
    }

    /// Restores the room's original attributes, and removes the `RESTORING_ATTRIBUTE` attribute.
    async fn finish(&self, old: &Room) -> Result<(), Failure> {
        let attributes = old.attributes.as_deref().map(serde_json::from_str::<Attributes>);
        let mut attributes = attributes.transpose().map_err(Failure::local)?.unwrap_or_default();
        attributes.insert(RESTORING_ATTRIBUTE.to_owned(), Value::Null);
        self.update(json!({ "attributes": attributes })).await
    }

    async fn update(&self, patch: Value) -> Result<(), Failure> {
        self.client.update_room(self.name, &patch).await?;
        Ok(())
    }
}
