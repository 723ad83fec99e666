//! Notifications: where users are reached, what they want to hear of, and which messages are due.
//!
//! A send writes nothing for them. The leader follows the journal with [`FindDue`], and claims what it is about to send with
//! [`ClaimDue`]. Of all nodes that claim the same stretch, one gets it (docs/adr/0021-notifications.md).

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
