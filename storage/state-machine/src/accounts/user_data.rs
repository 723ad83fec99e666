//! A user's private data, such as settings, drafts and bookmarks. The values are opaque JSON that no other user can
//! read. They are deleted with the user.

use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::engine::version::USER_DATA;
use crate::{attributes, names};

/// The maximum number of keys per user.
pub const KEYS_MAX: usize = 100;
pub const VALUE_BYTES_MAX: usize = 64 << 10;
/// The maximum total size of one user's values.
pub const BYTES_MAX: u64 = 1 << 20;

/// A user's keys, sorted by name. Listing the keys or summing their sizes does not read the values.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct DataKeysRow {
    keys: Vec<DataKey>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DataKey {
    pub key: String,
    pub bytes: u64,
    /// The revision of the last change to the value.
    pub rev: Revision,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DataRow {
    /// The value as JSON text in canonical form: keys sorted, no white space.
    value: String,
}

/// Stores or deletes one of the caller's values.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutData {
    pub key: String,
    /// JSON as text, other than null. `None` deletes the key.
    pub value: Option<String>,
}

/// Checks that a value is JSON other than null, and within the size limit.
pub fn check_value(value: &str) -> Result<(), Rejection> {
    canonical(value).map(drop)
}

pub(crate) fn canonical(value: &str) -> Result<String, Rejection> {
    let value = attributes::canonical_value(value)
        .map_err(|reason| Rejection::new(Code::BadRequest, format!("value: {reason}")))?;
    if value.len() > VALUE_BYTES_MAX {
        let detail = format!("value must be at most {VALUE_BYTES_MAX} bytes, not {}", value.len());
        return Err(Rejection::new(Code::TooLarge, detail));
    }
    Ok(value)
}

impl Rules for PutData {
    const PROPERTIES: Properties = Properties::new(USER_DATA, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("key", &self.key)?;
        if let Some(value) = &mut self.value {
            *value = canonical(value)?;
        }
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let Self { key, value } = self;
        let user = context.caller.id;
        let mut row = context.read().row(at::DataKeys { user })?.unwrap_or_default();
        let index = row.keys.binary_search_by(|known| known.key.as_str().cmp(&key));
        if index.is_err() && value.is_none() {
            return Err(Refusal::NoData { key }.into());
        }
        context.check_conditions(index.ok().map(|index| row.keys[index].rev))?;
        let data = at::Data { user, key: &key };
        match (index, &value) {
            (index, None) => {
                row.keys
                    .remove(index.expect("deleting a missing key was refused above"));
                context.delete(data);
            }
            (index, Some(value)) => {
                let known = DataKey {
                    key: key.clone(),
                    bytes: value.len() as u64,
                    rev: context.rev,
                };
                match index {
                    Ok(index) => {
                        let before = context.read().require(data)?;
                        if before.value == *value {
                            return Ok(Applied::new(Changed));
                        }
                        row.keys[index] = known;
                    }
                    Err(index) => row.keys.insert(index, known),
                }
                let bytes: u64 = row.keys.iter().map(|known| known.bytes).sum();
                if row.keys.len() > KEYS_MAX || bytes > BYTES_MAX {
                    let (keys_max, bytes_max) = (KEYS_MAX as u64, BYTES_MAX);
                    return Err(Refusal::TooMuchData { keys_max, bytes_max }.into());
                }
                context.put(data, &DataRow { value: value.clone() });
            }
        }
        context.put(at::DataKeys { user }, &row);
        private_events::record(context, user, PrivateEvent::Data { key })?;
        context.touch(Touched::Data { user });
        Ok(Applied::new(Changed))
    }
}

/// Lists the caller's keys, ordered by name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListData;

impl TypedQuery for ListData {
    type Answer = Vec<DataKey>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<DataKey>, Stop> {
        Ok(read.row(at::DataKeys { user: who.id })?.unwrap_or_default().keys)
    }
}

/// Reads one of the caller's values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetData {
    pub key: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Data {
    /// JSON as text.
    pub value: String,
    pub rev: Revision,
}

impl TypedQuery for GetData {
    type Answer = Data;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("key", &self.key)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Data, Stop> {
        let (user, key) = (who.id, &self.key);
        let Some(DataRow { value }) = read.row(at::Data { user, key })? else {
            return Err(Refusal::NoData { key: key.clone() }.into());
        };
        let keys = read.require(at::DataKeys { user })?.keys;
        let known = keys.into_iter().find(|known| known.key == *key);
        let rev = known
            .ok_or_else(|| {
                Fatal::Corrupt(format!(
                    "a stored value of user {user} is missing from that user's list of keys"
                ))
            })?
            .rev;
        Ok(Data { value, rev })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::rows::Row;
    use crate::ids::{SpaceId, UserId};
    use crate::lists::keys::RowKey;

    /// The stored encoding must never change.
    #[test]
    fn golden() {
        let (space, user) = (SpaceId::MAIN, UserId(9));
        assert_eq!(
            hex::encode(at::DataKeys { user }.encode(space)),
            "00000001140000000000000009"
        );
        assert_eq!(
            hex::encode(at::Data { user, key: "a" }.encode(space)),
            "0000000115000000000000000961"
        );
        let keys = DataKeysRow {
            keys: vec![DataKey {
                key: "a".to_owned(),
                bytes: 1,
                rev: Revision(300),
            }],
        };
        assert_eq!(hex::encode(keys.to_bytes()), "2d0101016101fb2c01");
        let data = DataRow { value: "1".to_owned() };
        assert_eq!(hex::encode(data.to_bytes()), "2e010131");
    }
}
