//! The further fields of a profile, such as the time zone. Only Matrix clients see them, and no event copies them.

use serde_json::{Map, Value};

use crate::access::room_state::parse;
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::lists::refusals::restrictions::Restriction;
use crate::matrix::{PutAccountData, content};
use crate::policy::quota;

/// The cluster version from which a profile has further fields.
pub const PROFILE_FIELDS: u32 = 7;
/// The maximum size of a user's fields as one JSON object. A larger write is refused. With the name and the avatar, a
/// profile then stays below the specification's 64 KiB.
pub(crate) const FIELDS_BYTES_MAX: usize = 62 << 10;

/// A user's fields, as one JSON object.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ProfileFieldsRow(pub(crate) String);

/// Sets or removes a field of the caller's profile. An admin may also remove the field of another user.
///
/// ```script
/// raise-version 7
/// create-user alice
/// create-user bob
/// matrix-enable x
/// @alice PutProfileField None org.example.floor Some []
/// @alice PutProfileField None org.example.floor Some []
/// @alice PutProfileField None m.tz Some []
/// @alice PutProfileField None displayname Some []
/// @alice PutProfileField None Floor Some []
/// @bob PutProfileField Some alice org.example.floor None
/// @alice PutProfileField None org.example.floor None
/// @alice PutProfileField None org.example.floor None
/// ---
/// 1 @0 version=7
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @2 user bob id=2 rev=2 created_at=0
/// 4 @3 changed
/// 5 @4 changed
/// 6 @4 changed
/// 7 @4 refused BadRequest: a value is JSON, and `m.tz` is a string
/// 8 @4 refused Invalid: the name of a field begins with a to z, and has only these, digits, `.`, `_` and `-`
/// 9 @4 refused Invalid: the name of a field begins with a to z, and has only these, digits, `.`, `_` and `-`
/// 10 @4 refused Forbidden: only admins may change the profile of another user, and only by removing a field
/// 11 @5 changed
/// 12 @5 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutProfileField {
    /// `None` for the caller.
    pub user: Option<String>,
    pub name: String,
    /// Any JSON. `None` removes the field.
    pub value: Option<String>,
}

impl PutProfileField {
    /// The specification's limit for the name of a field.
    pub const NAME_BYTES_MAX: usize = 255;
}

impl Rules for PutProfileField {
    const PROPERTIES: Properties = Properties::new(PROFILE_FIELDS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        match &self.user {
            Some(user) => Audit::of(AuditAction::UpdateUser).user(user),
            None => Audit::NONE,
        }
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let name = self.name.as_str();
        let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'_' | b'-');
        if name.len() > Self::NAME_BYTES_MAX
            || !name.starts_with(|first: char| first.is_ascii_lowercase())
            || !name.bytes().all(is_allowed)
            || matches!(name, "displayname" | "avatar_url")
        {
            let detail = "the name of a field begins with a to z, and has only these, digits, `.`, `_` and `-`";
            return Err(Rejection::new(Code::Invalid, detail));
        }
        if let Some(user) = &self.user {
            crate::names::check("user", user)?;
        }
        let Some(value) = &self.value else { return Ok(()) };
        content::check(&format!("{{\"{name}\":{value}}}"), FIELDS_BYTES_MAX, true)?;
        match serde_json::from_str::<Value>(value) {
            Ok(value) if value.is_string() || name != "m.tz" => Ok(()),
            _ => Err(Rejection::new(
                Code::BadRequest,
                "a value is JSON, and `m.tz` is a string",
            )),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        context.check_conditions(None)?;
        let read = context.read();
        let who = crate::matrix::caller(&read, &context.caller)?;
        let user = match &self.user {
            Some(name) => {
                MatrixRefusal::ProfileOfOtherUser.unless(who.is_matrix_admin && self.value.is_none())?;
                read.require_user(&context.caller, name)?.id
            }
            None => {
                Restriction::Profile.unless(who.rights.profile)?;
                who.id
            }
        };
        let mut fields = fields_of(&read, user)?;
        let after = self.value.as_deref().and_then(|json| serde_json::from_str(json).ok());
        if fields.get(&self.name) == after.as_ref() {
            return Ok(Applied::new(Changed));
        }
        match after {
            Some(value) => fields.insert(self.name.clone(), value),
            None => fields.remove(&self.name),
        };
        let key = at::ProfileFields { user };
        if fields.is_empty() {
            context.delete(key);
        } else {
            let json = Value::Object(fields).to_string();
            MatrixRefusal::ProfileTooLarge.unless(json.len() <= FIELDS_BYTES_MAX)?;
            if let Some(value) = &self.value {
                quota::charge_messages(context, 1, self.name.len() + value.len())?;
            }
            context.put(key, &ProfileFieldsRow(json));
        }
        // Clients ask for these fields when they show them, so other users need not be told.
        let room = PutAccountData::GLOBAL;
        context.touch(Touched::AccountData { user, room });
        Ok(Applied::new(Changed))
    }
}

pub(crate) fn fields_of<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Map<String, Value>, Fatal> {
    Ok(match read.row(at::ProfileFields { user })?.map(|row| parse(&row.0)) {
        Some(Value::Object(fields)) => fields,
        _ => Map::new(),
    })
}
