//! Where file contents are kept: on the nodes' disks or in a bucket (docs/adr/0027-files-in-a-bucket.md).
//!
//! The state names every object that may exist in a bucket, from before it is written until after it is deleted. Each
//! object has a random id, so its key is never used again. A deletion that arrives late therefore harms nothing.

use crate::chat::contents::{self, Content, Digest};
use crate::chat::files::deleted::free_quota;
use crate::engine::prelude::*;
use crate::engine::version::BUCKET_FILES;
use crate::ids::Epoch;

const URL_BYTES_MAX: usize = 512;
/// An upload that has not become a file after this time is given up.
pub const UPLOAD_MS_MAX: u64 = 2 * 3_600_000;
/// The object of a deleted file stays this long, unless disks are erased. A running backup may still need it.
const DELETED_KEEP_MS: u64 = 24 * 3_600_000;
/// From this cluster version, a deleted file counts against the quota until its object is deleted.
const CHARGED_OBJECTS: u32 = 6;
/// An object that another one has replaced stays this long, for reads that have just looked it up.
const REPLACED_KEEP_MS: u64 = 10_000;
/// The number of rows that one command or look-up goes through.
const STEP: usize = 1000;

/// The part of a bucket that belongs to one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Bucket {
    /// `s3://BUCKET` or `s3://BUCKET/PREFIX`.
    pub url: String,
    /// The cluster that wrote the objects. No other cluster may delete them.
    pub cluster_id: String,
}

impl Bucket {
    pub fn new(url: String, cluster_id: String) -> Self {
        Self { url, cluster_id }
    }
}

/// Where new contents go.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct FileLocation {
    /// `None` for the nodes' disks.
    pub bucket: Option<Bucket>,
    /// Whether older contents are still being brought there.
    pub is_moving: bool,
    /// The revision that chose the place.
    pub since: Revision,
    epoch: Option<Epoch>,
}

/// A copy of a content in a bucket.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Object {
    pub content: Content,
    pub id: u64,
    pub bucket: Bucket,
}

impl Object {
    pub fn new(content: Content, id: u64, bucket: Bucket) -> Self {
        Self { content, id, bucket }
    }
}

/// An object that no file uses.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct UnusedObject {
    pub object: Object,
    pub state: ObjectState,
    /// The time on the replicated clock at which an upload is given up, or a released object is deleted.
    pub due_ms: u64,
    /// The user against whose quota the object of a deleted file counts.
    charged: Since<6, Option<UserId>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum ObjectState {
    Writing,
    /// The object is complete, and waits for its file.
    Written,
    /// No file will use the object after this revision, so it may be deleted.
    Released(Revision),
}

/// Returns the place. A restored or recovered cluster keeps new contents on its nodes until it is given a place again.
pub fn location<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<FileLocation, Fatal> {
    let read = Reader { view, space };
    Ok(match read.row(at::FileLocation {})? {
        Some(location) if location.epoch == Some(read.system()?.epoch) => location,
        _ => FileLocation::default(),
    })
}

/// Returns the object of a content that a file has.
pub fn object<V: View + ?Sized>(view: &V, space: SpaceId, digest: Digest) -> Result<Option<Object>, Fatal> {
    Reader { view, space }.row(at::Object { digest })
}

/// Like [`object`], but also finds the object of a file that was deleted a while ago.
pub fn readable_object<V: View + ?Sized>(view: &V, space: SpaceId, digest: Digest) -> Result<Option<Object>, Fatal> {
    if let Some(object) = object(view, space, digest)? {
        return Ok(Some(object));
    }
    let unused = unused_of(view, space, digest)?.into_iter();
    let released = unused.filter(|unused| matches!(unused.state, ObjectState::Released(_)));
    Ok(released.max_by_key(|unused| unused.due_ms).map(|unused| unused.object))
}

/// Returns whether no file has this content, and it was deleted or refused while files went to a bucket.
pub fn is_unused<V: View + ?Sized>(view: &V, space: SpaceId, digest: Digest) -> Result<bool, Fatal> {
    let bucket = location(view, space)?.bucket;
    let is_complete =
        |it: &UnusedObject| it.state != ObjectState::Writing && Some(&it.object.bucket) == bucket.as_ref();
    Ok(unused_of(view, space, digest)?.iter().any(is_complete) && !contents::is_referenced(view, space, digest)?)
}

/// Returns the next page of unused objects.
pub fn unused_after<V: View + ?Sized>(
    view: &V,
    space: SpaceId,
    after: Option<&Object>,
) -> Result<Vec<UnusedObject>, Fatal> {
    let mut range = KeyGroup::all::<at::UnusedObject>().range(space);
    if let Some(after) = after {
        range.start = [unused_key(after).encode(space).as_slice(), &[0]].concat();
    }
    let rows = view.scan(&range.start, &range.end, false, STEP)?;
    rows.iter()
        .map(|(_, value)| Ok(UnusedObject::from_bytes(value)?))
        .collect()
}

fn unused_of<V: View + ?Sized>(view: &V, space: SpaceId, digest: Digest) -> Result<Vec<UnusedObject>, Fatal> {
    let key = |id| at::UnusedObject { digest, id }.encode(space);
    let rows = view.scan(&key(0), &[key(u64::MAX).as_slice(), &[0]].concat(), false, STEP)?;
    rows.iter()
        .map(|(_, value)| Ok(UnusedObject::from_bytes(value)?))
        .collect()
}

fn unused_key(object: &Object) -> at::UnusedObject {
    let (digest, id) = (object.content.digest, object.id);
    at::UnusedObject { digest, id }
}

fn put_unused<V: View>(context: &mut Context<'_, V>, object: Object, state: ObjectState, after_ms: u64) {
    let (due_ms, charged) = (context.now_ms().saturating_add(after_ms), Since(None));
    context.put(
        unused_key(&object),
        &UnusedObject {
            object,
            state,
            due_ms,
            charged,
        },
    );
}

/// Releases the content's object, if it has one.
fn release_object<V: View>(context: &mut Context<'_, V>, digest: Digest, keep_ms: u64) -> Result<(), Fatal> {
    if let Some(object) = object(context.state, context.space, digest)? {
        context.delete(at::Object { digest });
        put_unused(context, object, ObjectState::Released(context.rev), keep_ms);
    }
    Ok(())
}

/// Makes a complete object the one of its content.
fn use_object<V: View>(context: &mut Context<'_, V>, object: Object) -> Result<(), Fatal> {
    let digest = object.content.digest;
    release_object(context, digest, REPLACED_KEEP_MS)?;
    context.delete(unused_key(&object));
    context.put(at::Object { digest }, &object);
    Ok(())
}

/// Gives a content that has got a file the object that was written for it, if there is one.
pub(crate) fn content_referenced<V: View>(context: &mut Context<'_, V>, digest: Digest) -> Result<(), Fatal> {
    let Some(bucket) = location(context.state, context.space)?.bucket else {
        return Ok(());
    };
    let mut unused = unused_of(context.state, context.space, digest)?.into_iter();
    match unused.find(|unused| unused.state == ObjectState::Written && unused.object.bucket == bucket) {
        Some(written) => use_object(context, written.object),
        None => Ok(()),
    }
}

/// Releases the object of a content whose last file is gone. Returns whether the object now holds that file's part of
/// the sender's quota.
pub(crate) fn content_released<V: View>(
    context: &mut Context<'_, V>,
    digest: Digest,
    sender: UserId,
) -> Result<bool, Fatal> {
    let Some(object) = object(context.state, context.space, digest)? else {
        return Ok(false);
    };
    let is_charged = context.version >= CHARGED_OBJECTS;
    let unused = UnusedObject {
        object,
        state: ObjectState::Released(context.rev),
        due_ms: context.now_ms().saturating_add(DELETED_KEEP_MS),
        charged: Since(is_charged.then_some(sender)),
    };
    context.delete(at::Object { digest });
    context.put(unused_key(&unused.object), &unused);
    Ok(is_charged)
}

fn check_root<V: View>(context: &Context<'_, V>) -> Result<(), Stop> {
    PrivilegedAction::FileLocation.only_if(context.caller.is_root())?;
    context.check_conditions(None)
}

/// Chooses the place of all contents. The nodes then move the older ones there. Root only.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct SetFileLocation {
    /// `None` for the nodes' disks.
    pub bucket: Option<Bucket>,
}

impl Rules for SetFileLocation {
    const PROPERTIES: Properties = Properties::new(BUCKET_FILES, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::SetFileLocation).name(self.bucket.as_ref().map_or("nodes", |bucket| &bucket.url))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.bucket.as_ref().map_or(Ok(()), |bucket| check_url(&bucket.url))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(context)?;
        let before = location(context.state, context.space)?;
        // A restored or recovered cluster has the objects of its predecessor, although its place is the nodes.
        let has_objects = context.read().first(&KeyGroup::all::<at::Object>())?.is_some();
        if before.bucket != self.bucket || (self.bucket.is_none() && has_objects && !before.is_moving) {
            let location = FileLocation {
                bucket: self.bucket,
                is_moving: true,
                since: context.rev,
                epoch: Some(context.read().system()?.epoch),
            };
            context.put(at::FileLocation {}, &location);
            context.touch(Touched::Files);
        }
        Ok(Applied::new(Changed))
    }
}

/// Checks the form of a bucket's URL.
pub fn check_url(url: &str) -> Result<(), Rejection> {
    let is_part = |part: &str| {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.:".contains(c);
        part.starts_with(|c: char| c.is_ascii_alphanumeric()) && part.chars().all(is_allowed)
    };
    match url.strip_prefix("s3://") {
        Some(path) if url.len() <= URL_BYTES_MAX && path.split('/').all(is_part) => Ok(()),
        _ => Err(Rejection::new(
            Code::BadRequest,
            "the place of files is `nodes` or s3://BUCKET/PREFIX, with letters, digits, dots, hyphens and underscores",
        )),
    }
}

/// Ends the move that began at `since`. After a move to the nodes, it first releases all objects, in steps. Root only:
/// the leader proposes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct FinishFileMove {
    pub since: Revision,
}

impl FinishFileMove {
    pub fn new(since: Revision) -> Self {
        Self { since }
    }
}

impl Rules for FinishFileMove {
    const PROPERTIES: Properties = Properties::new(BUCKET_FILES, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        check_root(context)?;
        let mut location = location(context.state, context.space)?;
        if !location.is_moving || location.since != self.since {
            return Ok(Applied::new(Swept { more: false }));
        }
        let objects = match location.bucket {
            Some(_) => Vec::new(),
            None => context.read().pairs(&KeyGroup::all::<at::Object>(), STEP)?,
        };
        for (_, value) in &objects {
            release_object(
                context,
                Object::from_bytes(value).map_err(Fatal::from)?.content.digest,
                0,
            )?;
        }
        location.is_moving = objects.len() == STEP;
        context.put(at::FileLocation {}, &location);
        context.touch(Touched::Files);
        Ok(Applied::new(Swept {
            more: location.is_moving,
        }))
    }
}

/// Records a step in the life of an object. Root only: the nodes propose it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct RecordObject {
    pub object: Object,
    pub step: ObjectStep,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum ObjectStep {
    /// A node is about to write the object. Refused if its bucket is not the place.
    Begin,
    /// The object is complete. Refused if it was given up, or its bucket is no longer the place.
    Written,
    /// The upload is given up, unless a file uses the object.
    GiveUp,
    /// The released object is gone from the bucket.
    Deleted,
}

impl RecordObject {
    pub fn new(object: Object, step: ObjectStep) -> Self {
        Self { object, step }
    }
}

impl Rules for RecordObject {
    const PROPERTIES: Properties = Properties::new(BUCKET_FILES, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_url(&self.object.bucket.url)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(context)?;
        let Self { object, step } = self;
        let is_current = location(context.state, context.space)?.bucket.as_ref() == Some(&object.bucket);
        let unused = context.read().row(unused_key(&object))?;
        match (step, unused.as_ref().map(|unused| unused.state)) {
            (ObjectStep::Begin, None) if is_current => put_unused(context, object, ObjectState::Writing, UPLOAD_MS_MAX),
            (ObjectStep::Written, Some(ObjectState::Writing)) if is_current => {
                match contents::is_referenced(context.state, context.space, object.content.digest)? {
                    true => use_object(context, object)?,
                    false => put_unused(context, object, ObjectState::Written, UPLOAD_MS_MAX),
                }
            }
            (ObjectStep::Begin | ObjectStep::Written, _) => return Err(Refusal::UploadAgain.into()),
            (ObjectStep::GiveUp, Some(ObjectState::Writing | ObjectState::Written)) => {
                put_unused(context, object, ObjectState::Released(context.rev), 0);
            }
            (ObjectStep::Deleted, Some(ObjectState::Released(_))) => {
                context.delete(unused_key(&object));
                if let Some(unused) = unused {
                    free_quota(context, unused.charged.0, unused.object.content)?;
                }
            }
            (ObjectStep::GiveUp | ObjectStep::Deleted, _) => return Ok(Applied::new(Changed)),
        }
        context.touch(Touched::Files);
        Ok(Applied::new(Changed))
    }
}

/// The place, and what a predecessor of this cluster has left.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct FileLocations {
    pub location: FileLocation,
    /// The bucket of a restored or recovered cluster's predecessor, until a move has begun.
    pub inherited: Option<Bucket>,
}

/// Reads the place. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct GetFileLocation {}

impl TypedQuery for GetFileLocation {
    type Answer = FileLocations;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<FileLocations, Stop> {
        PrivilegedAction::FileLocation.only_if(who.is_admin())?;
        let (location, range) = (
            location(read.view, read.space)?,
            KeyGroup::all::<at::Object>().range(read.space),
        );
        let inherited = match read.view.scan(&range.start, &range.end, false, 1)?.first() {
            Some((_, value)) if location.bucket.is_none() && !location.is_moving => {
                Some(Object::from_bytes(value).map_err(Fatal::from)?.bucket)
            }
            _ => None,
        };
        Ok(FileLocations { location, inherited })
    }
}
