//! Key backups: the keys of encrypted rooms, which a user's clients encrypt and store for the user's later devices.
//!
//! No sync shows a backup, so its changes take no revision.

use crate::access::room_state;
use crate::engine::prelude::*;
use crate::engine::version::MATRIX;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::content;
use crate::policy::quota;

/// The maximum size of all keys of a user, in all versions. A key takes about 830 bytes. Further keys are refused.
pub(crate) const USER_BACKUP_BYTES_MAX: u64 = 256 << 20;
/// The maximum number of versions. A further one replaces the oldest.
const VERSIONS_MAX: usize = 8;
/// The maximum size of a key, and of the description of a version.
const ITEM_BYTES_MAX: usize = 8 << 10;
/// What a key counts for beside its ids and its JSON.
const OVERHEAD_BYTES: usize = 64;
/// The maximum number of keys that one command stores or deletes.
const KEYS_MAX: usize = 2000;

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct BackupVersion {
    pub version: u64,
    /// An object with `algorithm` and `auth_data`, as JSON.
    pub description: String,
    pub count: u64,
    /// It changes whenever the keys change.
    pub etag: u64,
    bytes: u64,
    nonce: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct KeyBackupsRow {
    last_version: u64,
    /// The versions, oldest first.
    pub(crate) versions: Vec<BackupVersion>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct BackupKeyRow(pub(crate) String);

/// The key of one session in one room.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct BackupKey {
    pub room_id: String,
    pub session_id: String,
    pub json: String,
}

impl BackupKey {
    pub fn new(room_id: String, session_id: String, json: String) -> Self {
        Self {
            room_id,
            session_id,
            json,
        }
    }

    pub(crate) fn name(&self) -> String {
        format!("{}\0{}", self.room_id, self.session_id)
    }
}

/// Selects all keys of a version, those of a room, or that of one session in the room.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct BackupScope {
    pub version: u64,
    pub room_id: Option<String>,
    pub session_id: Option<String>,
}

impl BackupScope {
    pub(crate) fn range(&self, space: SpaceId, user: UserId) -> std::ops::Range<Vec<u8>> {
        let version = self.version;
        let key = |name: String| {
            at::BackupKey {
                user,
                version,
                name: &name,
            }
            .encode(space)
        };
        match (&self.room_id, &self.session_id) {
            (None, _) => KeyGroup::of::<at::BackupKey>((user, version)).range(space),
            (Some(room), None) => key(format!("{room}\0"))..key(format!("{room}\u{1}")),
            (Some(room), Some(session)) => {
                let only = key(format!("{room}\0{session}"));
                only.clone()..successor(&only)
            }
        }
    }
}

/// Changes the caller's key backup.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum EditKeyBackup {
    /// Begins a version. If the latest version has this random `nonce`, the command is a retry.
    Create {
        description: String,
        nonce: u64,
    },
    Describe {
        version: u64,
        description: String,
    },
    Delete {
        version: u64,
    },
    /// Stores keys in the latest version. Of two keys for a session, the one that decrypts more stays.
    PutKeys {
        version: u64,
        keys: Vec<BackupKey>,
    },
    /// Deletes keys. A room with many keys needs several commands.
    DeleteKeys(BackupScope),
}

/// A version after a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct KeyBackupState {
    pub version: u64,
    pub count: u64,
    pub etag: u64,
    /// Whether keys are left that the command should delete.
    pub more: bool,
}

impl Rules for EditKeyBackup {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        match self {
            Self::Create { description, .. } | Self::Describe { description, .. } => {
                content::check(description, ITEM_BYTES_MAX, true)
            }
            Self::PutKeys { keys, .. } if keys.len() > KEYS_MAX => {
                let detail = format!("a request may store at most {KEYS_MAX} keys");
                Err(Rejection::new(Code::TooLarge, detail))
            }
            Self::PutKeys { keys, .. } => keys.iter().try_for_each(|key| {
                content::check_id("a room id", &key.room_id)?;
                content::check_id("a session id", &key.session_id)?;
                content::check(&key.json, ITEM_BYTES_MAX, true)
            }),
            Self::Delete { .. } | Self::DeleteKeys(_) => Ok(()),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<KeyBackupState>, Stop> {
        crate::matrix::begin(context)?;
        let user = context.caller.id;
        let mut row = context.read().row(at::KeyBackups { user })?.unwrap_or_default();
        let index = match &self {
            Self::Create { description, nonce } => create(context, &mut row, description, *nonce)?,
            Self::Describe { version, .. }
            | Self::Delete { version }
            | Self::PutKeys { version, .. }
            | Self::DeleteKeys(BackupScope { version, .. }) => {
                let index = row.versions.iter().position(|it| it.version == *version);
                index.ok_or(MatrixRefusal::NoBackup)?
            }
        };
        let (is_latest, is_deleted) = (index + 1 == row.versions.len(), matches!(self, Self::Delete { .. }));
        let used: u64 = row.versions.iter().map(|it| it.bytes).sum();
        let (backup, mut more) = (&mut row.versions[index], false);
        match self {
            Self::Create { .. } => {}
            Self::Describe { description, .. } => {
                let algorithm = |description: &str| room_state::parse(description)["algorithm"].take();
                MatrixRefusal::InvalidValue.unless(algorithm(&description) == algorithm(&backup.description))?;
                backup.description = description;
            }
            Self::PutKeys { keys, .. } => {
                MatrixRefusal::OldBackup.unless(is_latest)?;
                let before = backup.bytes;
                keys.into_iter().try_for_each(|key| put(context, backup, key))?;
                let added = backup.bytes.saturating_sub(before);
                MatrixRefusal::BackupTooLarge.unless(used + added <= USER_BACKUP_BYTES_MAX)?;
                quota::charge_messages(context, 0, added as usize)?;
                context.persist_clock();
            }
            Self::DeleteKeys(scope) if scope.room_id.is_some() => more = delete_some(context, backup, &scope)?,
            Self::Delete { .. } | Self::DeleteKeys(_) => clear(context, backup)?,
        }
        let (version, count, etag) = (backup.version, backup.count, backup.etag);
        if is_deleted {
            row.versions.remove(index);
        }
        context.put_invisible(at::KeyBackups { user }, &row);
        Ok(Applied::new(KeyBackupState {
            version,
            count,
            etag,
            more,
        }))
    }
}

/// Returns the index of the new version.
fn create<V: View>(
    context: &mut Context<'_, V>,
    row: &mut KeyBackupsRow,
    description: &str,
    nonce: u64,
) -> Result<usize, Stop> {
    if row.versions.last().is_none_or(|latest| latest.nonce != nonce) {
        quota::charge_messages(context, 1, description.len())?;
        context.persist_clock();
        if row.versions.len() >= VERSIONS_MAX {
            clear(context, &mut row.versions.remove(0))?;
        }
        // Revisions jump after a restore, so no version has the number of one that the restore has undone.
        row.last_version = (row.last_version + 1).max(context.rev.0);
        row.versions.push(BackupVersion {
            version: row.last_version,
            description: description.to_owned(),
            nonce,
            ..BackupVersion::default()
        });
    }
    Ok(row.versions.len() - 1)
}

fn bytes_of(name: &str, json: &str) -> u64 {
    (OVERHEAD_BYTES + name.len() + json.len()) as u64
}

fn put<V: View>(context: &mut Context<'_, V>, backup: &mut BackupVersion, key: BackupKey) -> Result<(), Fatal> {
    let (user, version, name) = (context.caller.id, backup.version, &key.name());
    // The lower rank is the better key.
    let rank = |json: &str| {
        let key = room_state::parse(json);
        let number = |field| key[field].as_u64().unwrap_or(u64::MAX);
        (
            key["is_verified"] != true,
            number("first_message_index"),
            number("forwarded_count"),
        )
    };
    match context.read().row(at::BackupKey { user, version, name })? {
        Some(BackupKeyRow(known)) if rank(&known) <= rank(&key.json) => return Ok(()),
        Some(BackupKeyRow(known)) => backup.bytes -= bytes_of(name, &known),
        None => backup.count += 1,
    }
    (backup.bytes, backup.etag) = (backup.bytes + bytes_of(name, &key.json), backup.etag + 1);
    context.put_invisible(at::BackupKey { user, version, name }, &BackupKeyRow(key.json));
    Ok(())
}

/// Returns whether the scope may have further keys.
fn delete_some<V: View>(
    context: &mut Context<'_, V>,
    backup: &mut BackupVersion,
    scope: &BackupScope,
) -> Result<bool, Fatal> {
    let with_size =
        |key: &[u8], BackupKeyRow(json)| Ok((key.to_vec(), bytes_of(at::BackupKey::decode(key)?.name, &json)));
    let range = scope.range(context.space, context.caller.id);
    let keys = context.read().map_rows(range, false, KEYS_MAX, with_size)?;
    let more = keys.len() == KEYS_MAX;
    for (key, bytes) in keys {
        context.state.delete(key);
        (backup.count, backup.bytes, backup.etag) = (backup.count - 1, backup.bytes - bytes, backup.etag + 1);
    }
    Ok(more)
}

fn clear<V: View>(context: &mut Context<'_, V>, backup: &mut BackupVersion) -> Result<(), Fatal> {
    if backup.count > 0 {
        let range = KeyGroup::of::<at::BackupKey>((context.caller.id, backup.version)).range(context.space);
        (backup.count, backup.bytes, backup.etag) = (0, 0, backup.etag + 1);
        context.delete_rows_invisible(range)?;
    }
    Ok(())
}
