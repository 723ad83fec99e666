//! Memberships are stored under their user's name, and move to a new name in steps. These functions hide that, so a
//! rename takes effect in all rooms at once.

use crate::engine::prelude::*;
use crate::limits::FORMER_NAMES_MAX;

/// The unfinished renames, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct RenamesRow(pub(crate) Vec<Rename>);

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Rename {
    pub(crate) user: UserId,
    pub(crate) rev: Revision,
    /// The key in the user's index of rooms at which the next step begins.
    pub(crate) next: Vec<u8>,
}

/// A membership with a name of its user.
type Named = (String, MemberRow);

impl<V: View + ?Sized> Reader<'_, V> {
    pub(crate) fn renames(&self) -> Result<Vec<Rename>, Fatal> {
        Ok(self.row(at::Renames {})?.unwrap_or_default().0)
    }

    pub(crate) fn former_names(&self, user: UserId) -> Result<Vec<String>, Fatal> {
        let rows = self.pairs(&KeyGroup::of::<at::FormerName>(user), FORMER_NAMES_MAX)?;
        rows.iter()
            .map(|(key, _)| Ok(at::FormerName::decode(key)?.name.to_owned()))
            .collect()
    }

    /// Returns the user's membership if it is still stored under a former name, with that name.
    pub(crate) fn unmoved_member(&self, room: RoomId, user: UserId) -> Result<Option<Named>, Fatal> {
        if user == UserId::ROOT {
            return Ok(None);
        }
        match self.renames()?.iter().find(|rename| rename.user == user) {
            Some(rename) => self.member_under(room, rename, &mut self.former_names(user)?),
            None => Ok(None),
        }
    }

    /// Looks for a membership under each of the names. The one that has it becomes the first, for the next room.
    pub(crate) fn member_under(
        &self,
        room: RoomId,
        rename: &Rename,
        names: &mut [String],
    ) -> Result<Option<Named>, Fatal> {
        for (index, name) in names.iter().enumerate() {
            let row: Option<MemberRow> = self.row(at::Member { room, user: name })?;
            if let Some(mut member) = row.filter(|row| row.user == rename.user) {
                member.rev = member.rev.max(rename.rev);
                names.swap(0, index);
                return Ok(Some((names[0].clone(), member)));
            }
        }
        Ok(None)
    }

    /// Returns the membership of the user who has this name now.
    pub(crate) fn member_named(&self, room: RoomId, name: &str) -> Result<Option<MemberRow>, Fatal> {
        if self.renames()?.is_empty() {
            return self.row(at::Member { room, user: name });
        }
        match self.user_named(name)?.filter(|user| user.name == name) {
            Some(user) => self.member(room, user.id, name),
            None => Ok(None),
        }
    }

    /// Returns the first `limit` members whose current names follow `after`, in the order of these names.
    pub(crate) fn named_members(&self, room: RoomId, after: Option<&str>, limit: usize) -> Result<Vec<Named>, Fatal> {
        let (renames, mut range) = (self.renames()?, KeyGroup::of::<at::Member>(room).range(self.space));
        if let Some(user) = after {
            range.start = successor(&at::Member { room, user }.encode(self.space));
        }
        let named = |key: &[u8], row: MemberRow| Ok((at::Member::decode(key)?.user.to_owned(), row));
        let mut members = self.map_rows(range, false, limit.saturating_add(renames.len()), named)?;
        for rename in &renames {
            if let Some((_, member)) = self.member_under(room, rename, &mut self.former_names(rename.user)?)?
                && let Some(name) = self.name_of(rename.user)?
            {
                members.retain(|(_, other)| other.user != rename.user);
                if after < Some(name.as_str()) {
                    let index = members.partition_point(|(other, _)| *other < name);
                    members.insert(index, (name, member));
                }
            }
        }
        members.truncate(limit);
        Ok(members)
    }

    /// Like [`Self::named_members`], as a page of a list.
    pub(crate) fn member_page<T>(
        &self,
        room: RoomId,
        after: Option<&str>,
        limit: u32,
        item: impl Fn(String, MemberRow) -> T,
    ) -> Result<ListPage<T>, Fatal> {
        let mut members = self.named_members(room, after, limit as usize + 1)?;
        let has_more = members.len() > limit as usize;
        members.truncate(limit as usize);
        let next = members.last().filter(|_| has_more).map(|(name, _)| name.clone());
        let items = members.into_iter().map(|(name, row)| item(name, row)).collect();
        Ok(ListPage { items, next })
    }
}

impl<V: View> Context<'_, V> {
    /// Writes an existing membership back to where it is stored. `name` is the current name of its user.
    pub(crate) fn update_member(&mut self, room: RoomId, name: &str, member: &MemberRow) -> Result<(), Fatal> {
        let key = at::Member { room, user: name }.encode(self.space);
        let unmoved = match self.state.look(&key, &mut |_| Ok(()))? {
            true => None,
            false => self.read().unmoved_member(room, member.user)?,
        };
        let user = unmoved.as_ref().map_or(name, |(former, _)| former.as_str());
        self.put(at::Member { room, user }, member);
        Ok(())
    }
}
