//! All that concerns somebody, from all his rooms, in one order: what his feed tells. Contents are those of the state that
//! is asked, so that what comes late is never older than what is there.
//!
//! A node asks once for all who follow it ([`FollowJournal`]). A reader who is behind asks for himself: the journal, which
//! names everything that anybody did ([`GetNews`]), or, if that is too much, those of his rooms that have changed
//! ([`GetNewsOfRooms`]). Both tell the same.

mod by_rooms;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use self::by_rooms::GetNewsOfRooms;
use crate::entity::{Message, User};
use crate::ids::{Position, Revision, RoomId, Seq, UserId};
use crate::journal::{self, Touched};
use crate::keys::{Group, at};
use crate::overview::{Summary, check_has_feed, summary};
use crate::own::{self, Own};
use crate::query::{Ask, State};
use crate::read::{Reader, Who};
use crate::receipts::{MemberReading, Reading, TOLD_MEMBERS_MAX, Unread, unread};
use crate::refusal::{Refusal, RootsOnly};
use crate::rejection::{Fatal, Rejection, Stop};
use crate::rows::{MemberRow, RoomTailRow, Row, SystemRow, UserRoomRow};
use crate::stream::{RoomChangeBody, told_at};
use crate::view::View;

/// Changes of the store that one question looks through.
const CHANGES_MAX: usize = 4096;
/// A page ends with the event that brings it above either of these.
const NEWS_MAX: usize = 256;
const BYTES_MAX: usize = 256 << 10;

/// Who listens.
pub trait Audience: Sync {
    /// Somebody follows the room.
    fn has_room(&self, room: RoomId) -> bool;
    /// He listens himself.
    fn has_user(&self, user: UserId) -> bool;
    /// Those who follow the room.
    fn in_room(&self, room: RoomId) -> Vec<UserId>;
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct News {
    /// Who has seen it goes on here.
    pub position: Position,
    pub to: To,
    pub body: NewsBody,
}

/// Whom it concerns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum To {
    Members(RoomId),
    User(UserId),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NewsBody {
    /// As the room's own stream tells it.
    Room {
        room: String,
        change: RoomChangeBody,
    },
    /// He is a member from now on.
    Joined {
        user: String,
        summary: Box<Summary>,
    },
    /// A member has got or read more.
    Receipt {
        room: String,
        reading: MemberReading,
    },
    /// What is unread for him.
    Unread {
        room: String,
        unread: Unread,
    },
    /// Somebody with whom he shares a room looks otherwise now, or he himself.
    Profile(Arc<User>),
    /// He was away for so long that anybody may.
    AllProfiles,
    Own(Own),
}

/// A part of a change, and what it has to tell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub rev: Revision,
    pub touched: Touched,
    pub news: Vec<News>,
}

/// What happened after a position, for the audience of a node. None: the journal does not reach back so far. For the node itself.
pub struct FollowJournal<'a> {
    pub after: Position,
    pub audience: &'a dyn Audience,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Steps {
    pub steps: Vec<Step>,
    /// Who has left which room, in these steps and in the changes behind them that are known already. What a room shows may be
    /// newer than that.
    pub leaving: Vec<(RoomId, UserId)>,
    pub next: Position,
    /// More has happened already.
    pub more: bool,
}

impl Ask for FollowJournal<'_> {
    type Answer = Option<Steps>;

    /// What a node asks for is hardly ever more than what has just come.
    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, State { read, who, system }: &State<'_>) -> Result<Option<Steps>, Stop> {
        if !who.is_root() {
            return Err(RootsOnly::KeepPlace.into());
        }
        // What a node tells all who listen, it tells whole.
        let page = Page {
            after: self.after,
            through: system.revision,
            may_cut: false,
        };
        Ok(steps(read, system, page, self.audience)?)
    }
}

/// What the caller has not seen of all that concerns him. The rooms are those that he is in, by their ids.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetNews<'a> {
    /// Whose rooms they are: somebody else may have his name by now.
    pub user: UserId,
    pub after: Position,
    /// The state that `rooms` is of.
    pub through: Revision,
    pub rooms: &'a [RoomId],
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewsPage {
    pub news: Vec<News>,
    pub next: Position,
    pub more: bool,
}

struct Himself<'a> {
    user: UserId,
    rooms: &'a [RoomId],
}

impl Audience for Himself<'_> {
    fn has_room(&self, room: RoomId) -> bool {
        self.rooms.binary_search(&room).is_ok()
    }

    fn has_user(&self, user: UserId) -> bool {
        self.user == user
    }

    fn in_room(&self, room: RoomId) -> Vec<UserId> {
        self.has_room(room).then_some(self.user).into_iter().collect()
    }
}

impl Ask for GetNews<'_> {
    type Answer = NewsPage;

    fn may_take_long(&self) -> bool {
        self.through.0.saturating_sub(self.after.revision.0) > 100
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, State { read, who, system }: &State<'_>) -> Result<NewsPage, Stop> {
        let Self { after, through, .. } = *self;
        if let Some(nothing) = check(read, system, who, self.user, after)? {
            return Ok(nothing);
        }
        let himself = Himself {
            user: who.id,
            rooms: self.rooms,
        };
        let page = Page {
            after,
            through,
            may_cut: true,
        };
        let found = steps(read, system, page, &himself)?;
        let Steps { steps, next, more, .. } = found.ok_or(Refusal::PositionGone { position: after })?;
        let mut news: Vec<News> = steps.into_iter().flat_map(|step| step.news).collect();
        keep_from_joining(read, who, &mut news)?;
        Ok(NewsPage { news, next, more })
    }
}

/// Refuses whoever has no feed, and a position that is of no use. The page of one who is ahead of this state.
fn check<V: View + ?Sized>(
    read: &Reader<'_, V>,
    system: &SystemRow,
    who: &Who,
    user: UserId,
    after: Position,
) -> Result<Option<NewsPage>, Stop> {
    check_has_feed(read, who)?;
    if who.id != user {
        return Err(Refusal::NoSession.into());
    }
    if (after.epoch, after.space) != (system.epoch, read.space) {
        return Err(Refusal::OtherEpoch { position: after }.into());
    }
    Ok((after.revision > system.revision).then_some(NewsPage {
        news: Vec::new(),
        next: after,
        more: false,
    }))
}

/// What was before he came into a room is in its summary, and what is in a room that he has left is not for him.
fn keep_from_joining<V: View + ?Sized>(read: &Reader<'_, V>, who: &Who, news: &mut Vec<News>) -> Result<(), Fatal> {
    let mut joined: BTreeMap<RoomId, Option<Revision>> = BTreeMap::new();
    for one in news.iter() {
        if let To::Members(room) = one.to
            && !joined.contains_key(&room)
        {
            let member = read.member(room, who.id, &who.name)?;
            joined.insert(room, member.map(|member| member.joined.0));
        }
    }
    news.retain(|one| match (one.to, &one.body) {
        (To::Members(room), NewsBody::Room { .. } | NewsBody::Receipt { .. }) => {
            joined[&room].is_some_and(|joined| one.position.revision > joined)
        }
        _ => true,
    });
    Ok(())
}

/// What a question is to bring.
struct Page {
    after: Position,
    through: Revision,
    /// It may end in the midst of a batch.
    may_cut: bool,
}

fn steps<V: View + ?Sized>(
    read: &Reader<'_, V>,
    system: &SystemRow,
    page: Page,
    audience: &dyn Audience,
) -> Result<Option<Steps>, Fatal> {
    let Page {
        after,
        through,
        may_cut,
    } = page;
    // The journal counts what a change touched, a position what is told of it: a batch is one thing and many messages.
    let (from, seen) = match after.index {
        Position::WHOLE => (after, 0),
        seen => {
            let before = Revision(after.revision.0.saturating_sub(1));
            (Position::after(after.epoch, after.space, before), seen)
        }
    };
    let Some(changes) = journal::after(read.view, read.space, from, CHANGES_MAX)? else {
        return Ok(None);
    };
    let touched = changes.iter().flat_map(|change| &change.touched);
    let leaving: Vec<(RoomId, UserId)> = touched
        .filter_map(|touched| match *touched {
            Touched::Left { room, user } => Some((room, user)),
            _ => None,
        })
        .collect();
    let now = Position::after(system.epoch, read.space, system.revision);
    let is_cut = changes.len() >= CHANGES_MAX;
    let mut teller = Teller {
        read,
        names: BTreeMap::new(),
        joined: BTreeSet::new(),
        may_cut,
        told: 0,
        bytes: 0,
        stopped: None,
    };
    let (mut steps, mut next) = (Vec::new(), after);
    for change in changes {
        let rev = change.rev;
        if rev > through {
            break;
        }
        if teller.is_full() {
            return Ok(Some(Steps {
                steps,
                leaving,
                next,
                more: true,
            }));
        }
        let seen = if rev == after.revision { seen } else { 0 };
        let all: u32 = change.touched.iter().map(units).sum();
        let mut first = 0;
        for touched in change.touched {
            let end = first + units(&touched);
            if end > seen {
                let place = |index: u32| Position {
                    revision: rev,
                    index: if index == all { Position::WHOLE } else { index },
                    ..now
                };
                let news = teller.tell(rev, touched, seen.saturating_sub(first), audience, |unit| {
                    place(first + unit)
                })?;
                steps.push(Step { rev, touched, news });
                if let Some(next) = teller.stopped {
                    return Ok(Some(Steps {
                        steps,
                        leaving,
                        next,
                        more: true,
                    }));
                }
            }
            first = end;
        }
        next = Position { revision: rev, ..now };
    }
    let more = is_cut && next.revision < through;
    if !more {
        // Nothing else happened up to there.
        next = Position {
            revision: through,
            ..now
        };
    }
    Ok(Some(Steps {
        steps,
        leaving,
        next,
        more,
    }))
}

/// How many events it may be.
pub(crate) fn units(touched: &Touched) -> u32 {
    match touched {
        Touched::Messages { first, last, .. } => u32::try_from(last.0 - first.0 + 1).expect("a batch is bounded"),
        // The others hear of it, and he does.
        Touched::Receipt { .. } => 2,
        _ => 1,
    }
}

impl News {
    fn of_room(position: Position, room: RoomId, name: String, change: RoomChangeBody) -> Self {
        Self {
            position,
            to: To::Members(room),
            body: NewsBody::Room { room: name, change },
        }
    }

    /// None: he is no member any more.
    fn of_joining<V: View + ?Sized>(
        read: &Reader<'_, V>,
        position: Position,
        room: RoomId,
        user: UserId,
    ) -> Result<Option<Self>, Fatal> {
        let Some(row) = read.row(at::User { user })? else {
            return Ok(None);
        };
        let summary = summary(read, room, user, &row.name)?;
        Ok(summary.map(|summary| Self {
            position,
            to: To::User(user),
            body: NewsBody::Joined {
                user: row.name,
                summary: Box::new(summary),
            },
        }))
    }

    /// About, in memory.
    fn bytes(&self) -> usize {
        let of_message = |message: &Message| {
            message.text.as_ref().map_or(0, String::len)
                + message.attributes.as_ref().map_or(0, String::len)
                + message.files.0.len()
        };
        match &self.body {
            NewsBody::Room { change, .. } => match change {
                RoomChangeBody::Message(message)
                | RoomChangeBody::Edited(message)
                | RoomChangeBody::Redacted(message) => of_message(message),
                RoomChangeBody::Room(_) | RoomChangeBody::Event(_) => 0,
            },
            NewsBody::Joined { summary, .. } => summary.last_message.as_ref().map_or(0, of_message),
            NewsBody::Profile(user) => user.attributes.as_ref().map_or(0, String::len),
            NewsBody::Own(_) | NewsBody::Receipt { .. } | NewsBody::Unread { .. } | NewsBody::AllProfiles => 0,
        }
    }
}

/// A member as he stands in a room.
struct InRoomNow {
    room: String,
    user: String,
    tail: RoomTailRow,
    row: MemberRow,
}

impl InRoomNow {
    /// None: he is none any more, or the room is gone.
    fn of<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, user: UserId) -> Result<Option<Self>, Fatal> {
        let (Some(room_row), Some(user_row)) = (read.row(at::Room { room })?, read.row(at::User { user })?) else {
            return Ok(None);
        };
        let Some(row) = read.member(room, user, &user_row.name)? else {
            return Ok(None);
        };
        Ok(Some(Self {
            room: room_row.name,
            user: user_row.name,
            tail: read.tail(room)?,
            row,
        }))
    }

    fn receipt(&self, position: Position, room: RoomId) -> News {
        News {
            position,
            to: To::Members(room),
            body: NewsBody::Receipt {
                room: self.room.clone(),
                reading: MemberReading::of(self.user.clone(), &self.tail, &self.row),
            },
        }
    }

    fn unread<V: View + ?Sized>(&self, read: &Reader<'_, V>, position: Position, room: RoomId) -> Result<News, Fatal> {
        Ok(News {
            position,
            to: To::User(self.row.user),
            body: NewsBody::Unread {
                room: self.room.clone(),
                unread: unread(read, room, &self.tail, &self.row)?,
            },
        })
    }
}

struct Teller<'a, V: View + ?Sized> {
    read: &'a Reader<'a, V>,
    /// None: the room is gone.
    names: BTreeMap<RoomId, Option<String>>,
    /// Rooms that somebody of the audience has come into meanwhile.
    joined: BTreeSet<RoomId>,
    may_cut: bool,
    told: usize,
    bytes: usize,
    /// Where the page ends, in the midst of a batch.
    stopped: Option<Position>,
}

impl<V: View + ?Sized> Teller<'_, V> {
    fn is_full(&self) -> bool {
        self.told >= NEWS_MAX || self.bytes >= BYTES_MAX
    }

    fn add(&mut self, news: &mut Vec<News>, one: News) {
        self.told += 1;
        self.bytes += one.bytes();
        news.push(one);
    }

    fn name(&mut self, room: RoomId) -> Result<Option<String>, Fatal> {
        if let Some(known) = self.names.get(&room) {
            return Ok(known.clone());
        }
        let name = self.read.row(at::Room { room })?.map(|row| row.name);
        self.names.insert(room, name.clone());
        Ok(name)
    }

    /// Those of the audience who share a room with the user, and he himself.
    fn acquainted(&self, user: UserId, audience: &dyn Audience) -> Result<BTreeSet<UserId>, Fatal> {
        let mut found: BTreeSet<UserId> = audience.has_user(user).then_some(user).into_iter().collect();
        let range = Group::of::<at::UserRoom>(user).range(self.read.space);
        self.read
            .view
            .visit(&range.start, &range.end, false, usize::MAX, &mut |_, value| {
                found.extend(audience.in_room(UserRoomRow::from_bytes(value)?.room));
                Ok(())
            })?;
        Ok(found)
    }

    /// In large rooms there would be too many.
    fn tells_receipts(&self, room: RoomId) -> Result<bool, Fatal> {
        let tail = self.read.row(at::RoomTail { room })?;
        Ok(tail.is_some_and(|tail| tail.members <= TOLD_MEMBERS_MAX))
    }

    /// What there is to tell to this audience, but for the first units. `place` is the position behind so many.
    fn tell(
        &mut self,
        rev: Revision,
        touched: Touched,
        skip: u32,
        audience: &dyn Audience,
        place: impl Fn(u32) -> Position,
    ) -> Result<Vec<News>, Fatal> {
        let mut news = Vec::new();
        let has_room = |room| audience.has_room(room) || self.joined.contains(&room);
        match touched {
            Touched::Messages { room, first, last } if has_room(room) => {
                let Some(name) = self.name(room)? else {
                    return Ok(news);
                };
                for (unit, seq) in (skip..).zip(first.0 + u64::from(skip)..=last.0) {
                    if self.may_cut && self.is_full() {
                        self.stopped = Some(place(unit));
                        break;
                    }
                    let seq = Seq(seq);
                    let Some(row) = self.read.row(at::Message { room, seq })? else {
                        continue;
                    };
                    let change = RoomChangeBody::Message(Box::new(row.entity(name.clone(), seq)));
                    let room_name = name.clone();
                    self.add(&mut news, News::of_room(place(unit + 1), room, room_name, change));
                }
            }
            Touched::Edited { room, .. }
            | Touched::Redacted { room, .. }
            | Touched::InRoom { room }
            | Touched::Room { room }
                if has_room(room) =>
            {
                let Some(name) = self.name(room)? else {
                    return Ok(news);
                };
                if let Some(change) = told_at(self.read, room, &name, rev)? {
                    self.add(&mut news, News::of_room(place(1), room, name, change));
                }
            }
            // The members whom it could not tell one by one.
            Touched::RoomDeleted { room } if has_room(room) => {
                if let Some(gone) = self.read.row(at::GoneRoom { room })? {
                    let (position, to) = (place(1), To::Members(room));
                    let body = NewsBody::Own(Own::Left { room: gone.name });
                    self.add(&mut news, News { position, to, body });
                }
            }
            Touched::Joined { room, user } if audience.has_user(user) => {
                // Who has left since, and come again, hears of that.
                let is_present = |member: &InRoomNow| member.row.joined.0 == rev;
                if InRoomNow::of(self.read, room, user)?.is_some_and(|member| is_present(&member))
                    && let Some(joined) = News::of_joining(self.read, place(1), room, user)?
                {
                    self.joined.insert(room);
                    self.add(&mut news, joined);
                }
            }
            Touched::Receipt { room, user } => {
                let hears = audience.has_user(user);
                let follows = has_room(room) && self.tells_receipts(room)?;
                if !hears && !follows {
                    return Ok(news);
                }
                let Some(member) = InRoomNow::of(self.read, room, user)? else {
                    return Ok(news);
                };
                if follows && skip == 0 {
                    self.add(&mut news, member.receipt(place(1), room));
                }
                // Who has come again since then is told that.
                if hears && member.row.joined.0 <= rev {
                    let unread = member.unread(self.read, place(2), room)?;
                    self.add(&mut news, unread);
                }
            }
            Touched::User { user } => {
                if let Some(row) = self.read.row(at::User { user })? {
                    let profile = User {
                        email: None,
                        ..row.entity(user)
                    };
                    let profile = Arc::new(profile);
                    for listener in self.acquainted(user, audience)? {
                        let (position, to) = (place(1), To::User(listener));
                        let body = NewsBody::Profile(Arc::clone(&profile));
                        self.add(&mut news, News { position, to, body });
                    }
                }
            }
            Touched::Unread { room, seq } => {
                for user in audience.in_room(room) {
                    if let Some(member) = InRoomNow::of(self.read, room, user)?
                        && Reading::of(&member.tail, &member.row).read < seq
                        && member.row.joined.0 <= rev
                    {
                        let unread = member.unread(self.read, place(1), room)?;
                        self.add(&mut news, unread);
                    }
                }
            }
            Touched::Left { user, .. }
            | Touched::Data { user }
            | Touched::Session { user }
            | Touched::Invitation { user }
                if audience.has_user(user) =>
            {
                let mine = |own: &Own| match own {
                    Own::Left { .. } => matches!(touched, Touched::Left { .. }),
                    Own::Data { .. } | Own::Blocked { .. } => matches!(touched, Touched::Data { .. }),
                    Own::Invitation { .. } => matches!(touched, Touched::Invitation { .. }),
                    Own::SessionEnded { .. } => matches!(touched, Touched::Session { .. }),
                };
                for own in own::marks(self.read, user, rev)?.into_iter().filter(mine) {
                    let (position, to) = (place(0), To::User(user));
                    let body = NewsBody::Own(own);
                    self.add(&mut news, News { position, to, body });
                }
                // Several make one unit: who has not seen the last sees them all again.
                if let Some(last) = news.last_mut() {
                    last.position = place(1);
                }
            }
            _ => {}
        }
        Ok(news)
    }
}
