//! Push notifications: users' devices, their push settings, and which notifications are due.
//!
//! Sending a message writes no notification rows. The leader follows the journal with [`FindDue`]. Before it sends
//! notifications, it reserves (claims) them with [`ClaimDue`]. If several nodes claim the same range, only one succeeds
//! (docs/adr/0021-notifications.md). [`ClaimIntoOutbox`] also stores those that must survive the leader.

mod addresses;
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
#[doc(hidden)]
pub mod levels;
#[doc(hidden)]
pub mod missed;
mod outbox;
#[doc(hidden)]
pub mod preferences;
mod settings;

pub use self::addresses::{AddressBackfillRow, AddressRow};
pub(crate) use self::addresses::{begin_backfill, continue_backfill};
pub use self::claims::{ClaimDue, NotifierRow, PushCursor, has_devices};
pub use self::devices::{
    DEVICES_MAX, Device, DevicesRow, ForgetDevice, ListDevices, PutDevice, RegisterDevice, Target, URL_BYTES_MAX,
    WebPushKeys,
};
pub(crate) use self::devices::{remove_of_session, remove_of_user, remove_where};
pub use self::due::{Due, DueRange, FindDue, GetNotices, ImportedReplyRow, Notification, Reason};
pub(crate) use self::due::{is_notifiable, mark_imported_reply};
pub use self::key::{GetPushKey, KeepPushKey, PushKey, PushKeyRow};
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
