//! Finds checks and bridges. They belong to the cluster and must not stop with an admin, so no list can end them.

use super::own::Holder;
use super::{Access, AccessKind as Kind, Origin};
use crate::accounts::last_use::number_of_text;
use crate::chat::checks;
use crate::engine::prelude::*;

impl<V: View + ?Sized> Holder<'_, V> {
    pub(super) fn checks(&self) -> Result<Vec<Access>, Fatal> {
        let mut entries = Vec::new();
        for row in checks::all(self.read)? {
            if row.maker.0 == Some(self.user) {
                entries.push(entry(Kind::Check, row.settings.check, row.settings.room));
            }
        }
        Ok(entries)
    }

    pub(super) fn bridges(&self) -> Result<Vec<Access>, Fatal> {
        let (epoch, mut entries) = (self.read.system()?.epoch, Vec::new());
        for service in self.read.row(at::AppServices {})?.unwrap_or_default().0 {
            if service.maker.0 == Some(self.user) {
                entries.push(entry(Kind::Bridge, service.id, None).paused_if(service.epoch != epoch));
            }
        }
        Ok(entries)
    }
}

/// Returns the checks that are limited to this room, or to one that it has replaced.
pub(super) fn checks_of_room<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Vec<Access>, Fatal> {
    let mut entries = Vec::new();
    for row in checks::of_room(read, room)? {
        if row.room.is_some() {
            let user = row.maker.0.map(|maker| read.name_of(maker)).transpose()?.flatten();
            let entry = entry(Kind::Check, row.settings.check, row.settings.room);
            entries.push(Access { user, ..entry });
        }
    }
    Ok(entries)
}

fn entry(kind: Kind, name: String, room: Option<String>) -> Access {
    let mut entry = Access::new(kind.id(number_of_text(&name)), None);
    (entry.name, entry.room, entry.source) = (Some(name), room, Origin::new("cluster", None));
    entry
}
