//! Avatars that are no files here, such as those of other servers. Only Matrix clients see them.

use super::{MEDIA, SCHEME};
use crate::access::event_ids::media_uri;
use crate::access::room_state::server_name;
use crate::chat::files;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::lists::refusals::restrictions::Restriction;
use crate::matrix::content;
use crate::policy::quota;

/// Replaces the caller's avatar with an `mxc://` URI, which gives nobody access to a file.
///
/// ```script
/// raise-version 6
/// create-user alice
/// matrix-enable x
/// @alice SetAvatarUri https://a.example/cat
/// @alice SetAvatarUri mxc://a.example/cat
/// ---
/// 1 @0 version=6
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @2 changed
/// 4 @2 refused Invalid: a value in the event is malformed or too long
/// 5 @3 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SetAvatarUri {
    pub uri: String,
}

impl Rules for SetAvatarUri {
    const PROPERTIES: Properties = Properties::new(MEDIA, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        content::check_id("avatar_url", &self.uri)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        context.check_conditions(None)?;
        let read = context.read();
        let user = crate::matrix::caller(&read, &context.caller)?.id;
        Restriction::Profile.unless(context.caller.rights.profile)?;
        MatrixRefusal::InvalidValue.unless(self.uri.starts_with(SCHEME))?;
        let mut account = read.require(at::User { user })?;
        let mut media = read.row(at::UserMedia { user })?.unwrap_or_default();
        if media.avatar.as_ref() != Some(&self.uri) {
            quota::charge_messages(context, 1, 0)?;
            files::change_avatar(context, account.avatar.0.take().as_deref(), None)?;
            (media.avatar, account.rev) = (Some(self.uri), context.rev);
            context.put(at::User { user }, &account);
            context.put(at::UserMedia { user }, &media);
            context.touch(Touched::User { user });
            context.announce(Change::ProfileChanged(user))?;
        }
        Ok(Applied::new(Changed))
    }
}

/// Makes a file that has just arrived the caller's avatar in both APIs, if the profile already names it.
/// Its URI stays the same, so no room gets a member event.
pub(super) fn adopt<V: View>(context: &mut Context<'_, V>, file: FileId) -> Result<(), Stop> {
    let (read, user) = (context.read(), context.caller.id);
    let mut media = read.row(at::UserMedia { user })?.unwrap_or_default();
    if media.avatar.take() != Some(media_uri(file, &server_name(&read)?)) {
        return Ok(());
    }
    let mut account = read.require(at::User { user })?;
    let before = account.avatar.0.replace(file.to_string());
    files::change_avatar(context, before.as_deref(), account.avatar.0.as_deref())?;
    account.rev = context.rev;
    context.put(at::User { user }, &account);
    context.put(at::UserMedia { user }, &media);
    context.touch(Touched::User { user });
    Ok(())
}
