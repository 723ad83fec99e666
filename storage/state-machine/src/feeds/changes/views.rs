//! Adds the current content to the items of the change feed.

use super::{Item, NamedObject, room_of};
use crate::access::stays::History;
use crate::accounts::erased::ERASED_NAME;
use crate::bus::consumers::{Queue, bots};
use crate::bus::hooks::{self, Permission};
use crate::bus::records::{self, Record};
use crate::chat::messages::buttons::presses::{self, Press};
use crate::chat::receipts::MemberReceipts;
use crate::engine::prelude::*;
use crate::entity::User;
use crate::feeds::stream::{RoomChangeBody, feed_event_at};

/// The size limit of a response. The change that reaches the limit is still included.
const BYTES_MAX: usize = 4 << 20;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangeView {
    pub item: Item,
    /// The room's name. `None` if the change has no room, or if the name is no longer known.
    pub room: Option<String>,
    pub content: Content,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Content {
    /// A change in a room, in the same form as in the room's stream.
    InRoom(RoomChangeBody),
    RoomDeleted(RoomId),
    Receipt(MemberReceipts),
    /// The user, without the e-mail address.
    User(Box<User>),
    UserDeleted(UserId),
    Account {
        user: UserId,
        /// The part of the account that changed: `sessions`, `data` or `invitations`.
        part: &'static str,
    },
    Record(Record),
    RecordDeleted {
        collection: String,
        key: String,
    },
    Lock(String),
    Election(String),
    Service {
        service: String,
        instance: String,
    },
    /// The change has no content besides its kind.
    Nothing,
    /// The changed object is no longer stored.
    Gone,
    #[doc(hidden)]
    Press(Box<Press>),
}

impl Content {
    /// Returns the approximate size in memory.
    fn bytes(&self) -> usize {
        let of = |text: &Option<String>| text.as_ref().map_or(0, String::len);
        match self {
            Content::InRoom(
                RoomChangeBody::Message(message) | RoomChangeBody::Edited(message) | RoomChangeBody::Redacted(message),
            ) => {
                of(&message.text)
                    + of(&message.attributes)
                    + of(&message.node_data.0)
                    + message.files.0.len()
                    + message.buttons.0.len()
            }
            Content::InRoom(RoomChangeBody::Room(room)) => of(&room.attributes),
            Content::User(user) => of(&user.attributes),
            Content::Record(record) => record.value.len(),
            _ => 0,
        }
    }
}

/// Returns the contents of the items, in order. It always includes the first item, and stops once the response reaches
/// 4 MiB. For admins and services, and for bots, to whom the changes of other rooms and of hidden messages are gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RenderChanges<'a> {
    pub items: &'a [Item],
}

impl TypedQuery for RenderChanges<'_> {
    type Answer = Vec<ChangeView>;

    fn may_take_long(&self) -> bool {
        is_long(u32::try_from(self.items.len()).unwrap_or(u32::MAX))
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, system, who }: &QueryContext<'_>) -> Result<Vec<ChangeView>, Stop> {
        if who.may_use_bus() || !bots::is_bot(read, who)? {
            who.check_bus()?;
            return Ok(render_up_to_limit(read, system.elapsed_ms, self.items)?);
        }
        let mut views = render_up_to_limit(read, system.elapsed_ms, self.items)?;
        for view in &mut views {
            let is_member = |room| bots::is_member(read, who.id, room, view.item.position.revision);
            let is_hidden = !is_readable(read, who.id, view.item.position.revision, view.item.touched)?;
            if is_hidden || view.item.room().map(is_member).transpose()? != Some(true) {
                (view.room, view.content) = (None, Content::Gone);
            }
        }
        Ok(views)
    }
}

/// Like [`RenderChanges`], for one delivery of a hook. The change is gone if it has become hidden from the hook's maker
/// while it waited. The answer is `None` if the hook was deleted, or may not deliver now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RenderForHook<'a> {
    pub hook: &'a str,
    pub item: Item,
}

impl TypedQuery for RenderForHook<'_> {
    type Answer = Option<ChangeView>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, system, who }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        who.check_bus()?;
        let (item, Some(hook)) = (self.item, read.row(Queue::hook(self.hook.to_owned()).key())?) else {
            return Ok(None);
        };
        if hooks::current_permission(read, &hook)? != Permission::Given {
            return Ok(None);
        }
        let mut view = render_up_to_limit(read, system.elapsed_ms, &[item])?.remove(0);
        if let Some(user) = hook.viewer(read)?
            && !is_readable(read, user, item.position.revision, item.touched)?
        {
            view.content = Content::Gone;
        }
        Ok(Some(view))
    }
}

/// Returns whether a change is in the history of a member of its room. A press is only for the author.
pub(super) fn is_readable<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    rev: Revision,
    change: Touched,
) -> Result<bool, Fatal> {
    let Some(room) = room_of(change) else { return Ok(true) };
    let history = History::of_member(read, user, room)?;
    Ok(match change {
        Touched::Press { author, .. } => author == user,
        _ if history.is_whole() => true,
        Touched::Edited { seq, .. } | Touched::Redacted { seq, .. } if !history.has_message(seq) => false,
        Touched::InRoom { .. } => read.within(&history).row(at::Feed { room, rev, index: 0 })?.is_some(),
        _ => history.has_revision(rev),
    })
}

/// Shows all rooms, as to a service. The changes for a bot or an owner's hook must also pass [`is_readable`].
pub(super) fn render_up_to_limit<V: View + ?Sized>(
    read: &Reader<'_, V>,
    now_ms: u64,
    items: &[Item],
) -> Result<Vec<ChangeView>, Fatal> {
    let (mut shown, mut bytes) = (Vec::with_capacity(items.len()), 0);
    for &item in items {
        let rev = item.position.revision;
        let room = match (item.touched, item.room()) {
            (Touched::RoomDeleted { .. }, _) => match read.row(at::Named { rev, index: 0 })?.map(|row| row.named) {
                Some(NamedObject::DeletedRoom { room }) => Some(room),
                Some(NamedObject::Erased(_)) => Some(ERASED_NAME.to_owned()),
                _ => None,
            },
            (_, Some(room)) => read.row(at::Room { room })?.map(|row| row.name),
            (_, None) => None,
        };
        let content = match (item.room(), &room) {
            (Some(id), Some(name)) => in_room(read, rev, item.touched, (id, name))?,
            (Some(_), None) => None,
            (None, _) => outside_rooms(read, now_ms, rev, item.touched)?,
        };
        let content = content.unwrap_or(Content::Gone);
        bytes += content.bytes();
        shown.push(ChangeView { item, room, content });
        if bytes >= BYTES_MAX {
            break;
        }
    }
    Ok(shown)
}

fn in_room<V: View + ?Sized>(
    read: &Reader<'_, V>,
    rev: Revision,
    touched: Touched,
    (room, name): (RoomId, &str),
) -> Result<Option<Content>, Fatal> {
    Ok(match touched {
        Touched::Messages { first: seq, .. } => read
            .unrestricted()
            .row(at::Message { room, seq })?
            .map(|row| Content::InRoom(RoomChangeBody::Message(Box::new(row.entity(name.to_owned(), seq))))),
        Touched::Press { seq, .. } => presses::find(read, at::Press { room, seq, rev })?
            .map(Box::new)
            .map(Content::Press),
        Touched::RoomDeleted { .. } => Some(Content::RoomDeleted(room)),
        Touched::Receipt { user, .. } => {
            let Some(row) = read.row(at::User { user })? else {
                return Ok(None);
            };
            let (member, tail) = (read.member(room, user, &row.name)?, read.tail(room)?);
            member.map(|member| Content::Receipt(MemberReceipts::of(row.name, &tail, &member)))
        }
        _ => feed_event_at(&read.unrestricted(), room, name, rev)?.map(Content::InRoom),
    })
}

fn outside_rooms<V: View + ?Sized>(
    read: &Reader<'_, V>,
    now_ms: u64,
    rev: Revision,
    touched: Touched,
) -> Result<Option<Content>, Fatal> {
    let account = |user, part| Some(Content::Account { user, part });
    Ok(match touched {
        Touched::User { user } => Some(match read.row(at::User { user })? {
            Some(row) => Content::User(Box::new(User {
                email: None,
                ..row.entity(user)
            })),
            None => Content::UserDeleted(user),
        }),
        Touched::Session { user } => account(user, "sessions"),
        Touched::Data { user } => account(user, "data"),
        Touched::Invitation { user } => account(user, "invitations"),
        Touched::Lock { lock } => read.row(at::Lock { lock })?.map(|row| Content::Lock(row.name)),
        Touched::Named { index } => match read.row(at::Named { rev, index })?.map(|row| row.named) {
            Some(NamedObject::Record { collection, key }) => {
                Some(match records::find(read, &collection, &key, now_ms)? {
                    Some(record) => Content::Record(record),
                    None => Content::RecordDeleted { collection, key },
                })
            }
            Some(NamedObject::Service { service, instance }) => Some(Content::Service { service, instance }),
            Some(NamedObject::Election { election }) => Some(Content::Election(election)),
            Some(NamedObject::DeletedRoom { .. } | NamedObject::Erased(_)) | None => None,
        },
        _ => Some(Content::Nothing),
    })
}
