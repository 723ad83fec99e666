//! Re-exports items under the paths and names that they had in the release at commit c424683, so that programs written
//! against that release still compile. New code does not use them.

pub use crate::accounts::{identities, sessions, user_data, users};
pub use crate::bus::{elections, hooks, records, services, txn};
pub use crate::chat::{direct, directory, edits, invitations, mentions, messages, pins, rooms};
pub use crate::engine::{keys, memory, rejection, version, view};
pub use crate::feeds::{overview, stream};
pub use crate::moderation::{bans, reports};
pub use crate::{
    AnyQuery as Question, CheckPasswordToken as MaySetPassword, CheckUpload as MayUpload, FeedEvent as News,
    FeedEventBody as NewsBody, FeedPage as NewsPage, FieldValue as Fact, GetFeed as GetNews,
    GetFeedByRooms as GetNewsOfRooms, JournalSteps as Steps, ListPage as Listed, NewEpoch as NewLife,
    PageBounds as PageEnds, PendingQuery as Asked, PrivateEvent as Own, QueryResult as Answered, Recipients as To,
    TypedCommand as Act, TypedQuery as Ask, WaiterNode as Home,
};

pub mod apply {
    pub use crate::engine::apply::{CommandProperties as Traits, SendResponse as SendAnswer, TypedCommand as Act, *};
}

pub mod audit {
    pub use crate::feeds::audit::{
        Actor as Person, AuditAction as Deed, AuditDetail as About, AuditPage as Trail, AuditResult as End,
        INTERNAL_REQUEST_ID as OF_THE_NODE, NoteActor as By, cursors as places, is_enabled as is_kept, *,
    };
}

pub mod blocks {
    pub use crate::accounts::blocks::{EverBlockedRow as ShunnedRow, *};
}

pub mod changes {
    pub use crate::feeds::changes::{ChangeSelector as Wanted, ChangeView as Shown, RenderChanges as ShowChanges, *};
}

pub mod codec {
    pub use crate::engine::codec::{encode_with_capacity as encode_of_about, *};
}

pub mod command {
    pub use crate::engine::command::{WaiterNode as Home, is_delayable as is_patient, *};
}

pub mod consumers {
    pub use crate::bus::consumers::{DeliveryRecord as Letter, ListDeliveries as ListLetters, *};
}

pub mod contents {
    pub use crate::chat::contents::{ContentByRevisionRow as KeptRow, is_referenced as is_kept, *};
}

pub mod files {
    pub use crate::chat::files::{
        CheckUpload as MayUpload, ReadableFile as Readable, UNREFERENCED_TTL_MS as UNNAMED_KEPT_MS, *,
    };
}

pub mod history {
    pub use crate::chat::history::{PageBounds as PageEnds, *};
}

pub mod incoming {
    pub use crate::bus::incoming::{IncomingTarget as Poster, *};
}

pub mod journal {
    pub use crate::feeds::journal::{cursor as place, sort_key as order, trim_target as overdue, *};
}

pub mod locks {
    pub use crate::bus::locks::{SHARERS_LISTED_MAX as SHARERS_SHOWN_MAX, nodes_with_waiters as homes, *};
}

pub mod members {
    pub use crate::chat::members::{CheckTyping as MayType, *};
}

pub mod new_life {
    pub use crate::engine::new_epoch::{NewEpoch as NewLife, *};
}

pub mod new_password {
    pub use crate::accounts::password_reset::{CheckPasswordToken as MaySetPassword, *};
}

pub mod news {
    pub use crate::feeds::user_feed::{
        FeedEvent as News, FeedEventBody as NewsBody, FeedPage as NewsPage, GetFeed as GetNews,
        GetFeedByRooms as GetNewsOfRooms, JournalStep as Step, JournalSteps as Steps, Recipients as To, *,
    };
}

pub mod own {
    pub use crate::feeds::private_events::{PrivateEvent as Own, PrivateEventRow as OwnRow, *};
}

pub mod purges {
    pub use crate::moderation::bulk_redactions::{PendingPurgeRow as PurgingRow, RedactionStep as Task, *};
}

pub mod push {
    pub use crate::chat::push::{
        DueRange as Stretch, ImportedReplyRow as ImportedAnswerRow, Notification as Notice, NotifyAllRow as EagerRow,
        NotifyLevel as Notify, PushCursor as Mark, PushSettings as Wishes, PushSettingsRow as WishesRow, *,
    };
}

pub mod query {
    pub use crate::engine::query::{
        AnyQuery as Question, ListPage as Listed, PendingQuery as Asked, QueryContext as State,
        QueryResult as Answered, StateProgress as Standing, TypedQuery as Ask, progress as standing, *,
    };
}

pub mod reactions {
    pub use crate::chat::reactions::{UserReactionsRow as ReactedRow, *};
}

pub mod receipts {
    pub use crate::chat::receipts::{
        MemberReceipts as MemberReading, RECEIPT_BROADCAST_MEMBERS_MAX as TOLD_MEMBERS_MAX, ReadState as Reading,
        UnreadTotals as AllUnread, *,
    };
}

pub mod retention {
    pub use crate::moderation::retention::{RetentionIndexRow as ForgetfulRow, rooms_to_trim as overdue, *};
}

pub mod search {
    pub use crate::chat::search::{RoomTextChanges as StaleRoom, TextChanges as Stale, *};
}

pub mod threads {
    pub use crate::chat::threads::{LastReplyRow as LastAnswerRow, ReplyRow as AnswerRow, *};
}

pub(crate) mod accounts_names {
    pub use crate::deletion::erasure;
    pub use crate::lists::cleanup;
    #[doc(inline)]
    pub use crate::moderation::export;
}

pub(crate) mod chat_names {
    #[doc(inline)]
    pub use crate::feeds::search;
}

pub(crate) mod checks_names {
    pub use crate::matrix::check_plan::{CheckPlan, PlanChecks};
}

pub(crate) mod rooms_names {
    pub use crate::deletion::rooms::DeleteRoom;
}

pub(crate) mod users_names {
    pub use crate::deletion::users::DeleteUser;
}

pub(crate) mod event_names {
    #[doc(no_inline)]
    pub use crate::event::FieldValue as Fact;
}

pub(crate) mod limits_names {
    pub use crate::limits::{
        FREE_LOCK_TTL_MS as LOCK_KEPT_MS, LOCK_WAITERS_LISTED_MAX as LOCK_WAITERS_SHOWN_MAX,
        RECEIPT_ROOMS_MAX as ROOMS_READ_MAX, USER_LOOKUP_MAX as USERS_FOUND_MAX,
    };
}

impl crate::event::EventBody {
    #[doc(hidden)]
    pub fn told(&self) -> Option<(&'static str, Vec<(&'static str, crate::FieldValue<'_>)>)> {
        self.stream_fields()
    }
}
