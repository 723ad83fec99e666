//! Push notifications: users' devices, their push settings, and which notifications are due. Start at `rule`.
//!
//! Sending a message writes no notification rows. The leader follows the journal with [`FindDue`]. Before it sends
//! notifications, it reserves (claims) them with [`ClaimDue`]. If several nodes claim the same range, only one succeeds
//! (docs/adr/0021-notifications.md). [`ClaimIntoOutbox`] also stores those that must survive the leader.

mod addresses;
pub(crate) mod alerts;
#[doc(hidden)]
pub mod apps;
#[doc(hidden)]
pub mod badges;
#[doc(hidden)]
pub mod calls;
#[doc(hidden)]
pub mod channels;
mod claims;
#[doc(hidden)]
pub mod content;
mod devices;
mod due;
mod key;
mod keywords;
#[doc(hidden)]
pub mod levels;
mod live;
#[doc(hidden)]
pub mod mail_reader;
#[doc(hidden)]
pub mod missed;
mod notices;
mod outbox;
#[doc(hidden)]
pub mod preferences;
#[doc(hidden)]
pub mod rule;
mod settings;

pub use self::addresses::{AddressBackfillRow, AddressRow};
pub(crate) use self::addresses::{begin_backfill, continue_backfill};
pub use self::claims::{ClaimDue, NotifierRow, PushCursor, has_devices};
pub use self::devices::{
    DEVICES_MAX, Device, DevicesRow, ForgetDevice, ListDevices, PutDevice, RegisterDevice, Target, URL_BYTES_MAX,
    WebPushKeys,
};
pub(crate) use self::devices::{remove_of_session, remove_of_user, remove_where};
pub(crate) use self::due::mark_imported_reply;
pub use self::due::{Due, DueRange, FindDue, ImportedReplyRow};
pub use self::key::{GetPushKey, KeepPushKey, PushKey, PushKeyRow};
pub(crate) use self::live::is_notifiable;
pub use self::notices::{GetNotices, Notification, Reason, RefreshNotice};
pub use self::outbox::{
    ClaimIntoOutbox, ListOutbox, OUTBOX_BATCH_MAX, OUTBOX_TTL_MS, OutboxEntry, OutboxRow, OutboxSizeRow, SettleOutbox,
};
pub use self::settings::{
    GetNotifications, NotifyAllRow, NotifyLevel, PushSettings, PushSettingsRow, PutNotifications, QuietHours,
};
use crate::engine::prelude::*;

fn check_root(who: &AuthenticatedCaller) -> Result<(), Stop> {
    PrivilegedAction::Notify.only_if(who.is_root())
}
