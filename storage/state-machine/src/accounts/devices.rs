//! The devices on which users are notified. They keep their sessions alive, and end with them.

use std::fmt;

use crate::accounts::grants::{Delegation, Grant, Kind};
use crate::engine::prelude::*;

/// The endpoint that receives a device's notifications. Anyone who knows it can send to it, so `Debug` hides it.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct Target {
    pub url: String,
    /// `None` for a web hook, which gets plain JSON.
    pub keys: Option<WebPushKeys>,
}

impl fmt::Debug for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Target(..)")
    }
}

/// The browser's keys for encrypting its notifications (RFC 8291).
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct WebPushKeys {
    /// A point of P-256, uncompressed.
    pub p256dh: [u8; 65],
    pub auth: [u8; 16],
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Device {
    pub device: String,
    pub target: Target,
    /// The session that last registered the device, identified by the revision that created the session. `None` if the
    /// caller had no session.
    pub session: Option<Revision>,
    pub created_at_ms: u64,
    /// The revision that created the device. Earlier messages do not notify it.
    pub created_rev: Revision,
    pub rev: Revision,
    /// Whether a web hook is paused when another user registers its URL. A browser always is, without this flag.
    pub exclusive: Since<5, bool>,
    /// Whether a notification is sent again if it may not have arrived. Otherwise it is never sent twice.
    pub at_least_once: Since<5, bool>,
    /// Whether another user has taken the address. The device is not notified until it is registered again.
    #[doc(hidden)]
    pub paused: Since<6, bool>,
    #[doc(hidden)]
    pub channel: Since<6, Channel>,
    /// Whether the device also wants notifications without a message, such as invitations.
    #[doc(hidden)]
    pub all_events: Since<7, bool>,
}

/// How notifications reach a device. `Debug` hides the secrets. Tags are never reused.
#[doc(hidden)]
#[derive(Clone, Default, PartialEq, Eq, Encode, Decode)]
pub enum Channel {
    /// The target says everything: it is a browser, or a web hook without a secret.
    #[default]
    Plain,
    /// A web hook whose requests are signed with this key.
    Signed(Vec<u8>),
    /// The target's URL is `phone:APP:TOKEN`. It only identifies the phone.
    Phone(Box<Phone>),
}

impl fmt::Debug for Channel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Channel(..)")
    }
}

/// An installed app that Firebase or Apple can reach.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct Phone {
    pub app: String,
    pub token: String,
    /// The token of Apple's PushKit, for calls that ring.
    pub voip_token: Option<String>,
    /// The time of the last registration. The rules set it.
    pub registered_at_ms: u64,
}

impl Device {
    pub(crate) fn delegation(&self, user: UserId) -> Delegation {
        Delegation::new(Kind::Device, user, &Grant::of_session(self.session))
    }

    /// Returns whether the device holds its address alone.
    pub(crate) fn is_exclusive(&self) -> bool {
        !self.paused.0 && (self.exclusive.0 || self.target.keys.is_some())
    }
}

/// A user's devices, sorted by name. Never empty.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DevicesRow {
    pub(crate) devices: Vec<Device>,
}

/// The first user whose existing devices are not in the index of exclusive addresses yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct AddressBackfillRow(pub(crate) UserId);

pub(crate) fn of_user<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Vec<Device>, Fatal> {
    Ok(read.row(at::Devices { user })?.map_or(Vec::new(), |row| row.devices))
}

pub(crate) fn has_device_of_session<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    session: Revision,
) -> Result<bool, Fatal> {
    Ok(of_user(read, user)?
        .iter()
        .any(|device| device.session == Some(session)))
}
