//! Push notifications: users' devices, their push settings, and which notifications are due.
//!
//! Sending a message writes no notification rows. The leader follows the journal with [`FindDue`], and claims the
//! notifications that it is about to send with [`ClaimDue`]. If several nodes claim the same range, only one succeeds
//! (docs/adr/0021-notifications.md).

mod claims;
mod devices;
mod due;
mod key;
mod settings;

pub use self::claims::{ClaimDue, Mark, NotifierRow, has_devices};
pub use self::devices::{
    DEVICES_MAX, Device, DevicesRow, ForgetDevice, ListDevices, PutDevice, Target, URL_BYTES_MAX, WebPushKeys,
};
pub(crate) use self::devices::{forget_of, forget_of_session};
pub(crate) use self::due::note_imported_answer;
pub use self::due::{Due, FindDue, GetNotices, ImportedAnswerRow, Notice, Reason, Stretch};
pub use self::key::{GetPushKey, KeepPushKey, PushKey, PushKeyRow};
pub use self::settings::{EagerRow, GetNotifications, Notify, PutNotifications, QuietHours, Wishes, WishesRow};
use crate::read::Who;
use crate::refusal::RootsOnly;
use crate::rejection::Stop;

fn check_node(who: &Who) -> Result<(), Stop> {
    match who.is_root() {
        true => Ok(()),
        false => Err(RootsOnly::Notify.into()),
    }
}
