//! The devices on which a user is notified. A device is deleted with the session that registered it, so a lost phone
//! that is signed out from elsewhere shows no more messages.

use super::{addresses, check_root, claims, outbox, settings};
use crate::accounts::authentication::check_has_feed;
use crate::accounts::devices::{Channel, of_user};
pub use crate::accounts::devices::{Device, DevicesRow, Target, WebPushKeys};
use crate::accounts::grants::GRANTS;
use crate::engine::prelude::*;
use crate::engine::version::{DEVICE_OPTIONS, NOTIFICATIONS};
use crate::{names, policy};

/// The maximum number of devices per user. A further one is refused.
pub const DEVICES_MAX: usize = 20;
pub const URL_BYTES_MAX: usize = 2048;

/// Registers a device of the caller, or removes it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutDevice {
    pub device: String,
    /// `None` removes the device.
    pub target: Option<Target>,
}

impl Rules for PutDevice {
    const PROPERTIES: Properties = Properties::new(NOTIFICATIONS, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check(&self.device, self.target.as_ref())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let Self { device, target } = self;
        if let Some(target) = target {
            return RegisterDevice::new(device, target).apply(context);
        }
        let user = context.caller.id;
        let devices = of_user(&context.read(), user)?;
        let Some(known) = devices.iter().find(|known| known.device == device) else {
            return Err(Refusal::NoDevice { device }.into());
        };
        check_has_feed(&context.read(), &context.caller)?;
        context.check_conditions(Some(known.rev))?;
        remove_where(context, user, |known| known.device == device)?;
        context.touch(Touched::Data { user });
        Ok(Applied::new(Changed))
    }
}

/// Registers a device of the caller, with options.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct RegisterDevice {
    pub device: String,
    pub target: Target,
    /// See [`Device::exclusive`].
    pub exclusive: bool,
    /// See [`Device::at_least_once`].
    pub at_least_once: bool,
}

impl RegisterDevice {
    pub fn new(device: String, target: Target) -> Self {
        Self {
            device,
            target,
            exclusive: false,
            at_least_once: false,
        }
    }
}

impl Rules for RegisterDevice {
    const PROPERTIES: Properties = Properties::new(DEVICE_OPTIONS, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check(&self.device, Some(&self.target))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        self.register(context, Channel::Plain, false)
    }
}

impl RegisterDevice {
    pub(super) fn register<V: View>(
        self,
        context: &mut Context<'_, V>,
        channel: Channel,
        all_events: bool,
    ) -> Result<Applied<Changed>, Stop> {
        let user = context.caller.id;
        let mut devices = of_user(&context.read(), user)?;
        let index = devices.binary_search_by(|known| known.device.cmp(&self.device));
        let known = index.ok().map(|index| &devices[index]);
        check_has_feed(&context.read(), &context.caller)?;
        context.check_conditions(known.map(|known| known.rev))?;
        if known.is_none() && devices.len() >= DEVICES_MAX {
            let devices_max = DEVICES_MAX as u64;
            return Err(Refusal::TooManyDevices { devices_max }.into());
        }
        let is_exclusive = self.exclusive || policy::current(&context.read())?.strict_grants.0;
        let mut new = Device {
            exclusive: Since(is_exclusive && self.target.keys.is_none()),
            at_least_once: Since(self.at_least_once),
            paused: Since(false),
            channel: Since(channel),
            all_events: Since(all_events),
            device: self.device,
            target: self.target,
            session: context.caller.session.map(|(_, began)| began),
            created_at_ms: known.map_or(context.wall_ms, |known| known.created_at_ms),
            created_rev: known.map_or(context.rev, |known| known.created_rev),
            rev: known.map_or(context.rev, |known| known.rev),
        };
        if known != Some(&new) {
            new.rev = context.rev;
            match index {
                Ok(index) => devices[index] = new.clone(),
                Err(index) => devices.insert(index, new.clone()),
            }
            save(context, user, devices)?;
            context.touch(Touched::Data { user });
        }
        addresses::take(context, user, &new)?;
        Ok(Applied::new(Changed))
    }
}

fn check(device: &str, target: Option<&Target>) -> Result<(), Rejection> {
    if target.is_some_and(|target| !(1..=URL_BYTES_MAX).contains(&target.url.len())) {
        let detail = format!("the URL must have 1 to {URL_BYTES_MAX} bytes");
        return Err(Rejection::new(Code::BadRequest, detail));
    }
    names::check("device", device)
}

/// Removes the user's devices that point to a dead endpoint. A device whose endpoint has changed in the meantime is
/// kept. Only root may do this. A node proposes it as root after it has failed to deliver a notification.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ForgetDevice {
    pub user: UserId,
    pub target: Target,
}

impl Rules for ForgetDevice {
    const PROPERTIES: Properties = Properties::new(NOTIFICATIONS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        if remove_where(context, self.user, |device| device.target == self.target)? {
            context.touch(Touched::Data { user: self.user });
        }
        Ok(Applied::new(Deleted))
    }
}

/// Lists the caller's devices, ordered by name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListDevices;

impl TypedQuery for ListDevices {
    type Answer = Vec<Device>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Device>, Stop> {
        Ok(of_user(read, who.id)?)
    }
}

/// Removes all devices of a deleted user.
pub(crate) fn remove_of_user<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    remove_where(context, user, |_| true).map(drop)
}

/// Removes the devices of a session that has ended.
pub(crate) fn remove_of_session<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    session: Revision,
) -> Result<(), Fatal> {
    remove_where(context, user, |device| device.session == Some(session)).map(drop)
}

/// The endpoints to notify, as in [`super::Notification`].
#[derive(Default)]
pub(super) struct Endpoints {
    pub(super) targets: Vec<Target>,
    pub(super) at_least_once: Vec<(String, Target)>,
    pub(super) channels: Vec<(Target, Channel)>,
}

impl Endpoints {
    /// Returns the endpoints of the user's devices that existed before revision `rev`.
    pub(super) fn of<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, rev: Revision) -> Result<Self, Fatal> {
        Self::matching(read, user, rev, |_| true)
    }

    pub(super) fn matching<V: View + ?Sized>(
        read: &Reader<'_, V>,
        user: UserId,
        rev: Revision,
        is_meant: impl Fn(&Device) -> bool,
    ) -> Result<Self, Fatal> {
        let mut devices = of_user(read, user)?;
        devices.retain(is_meant);
        // Of several devices with one endpoint, one that wants notifications at least once decides.
        devices.sort_by_key(|device| !device.at_least_once.0);
        let mut found = Self::default();
        let is_strict = !devices.is_empty() && policy::current(read)?.strict_grants.0;
        let has_grants = !devices.is_empty() && read.version()? >= GRANTS;
        for device in devices {
            let stands = match has_grants {
                true => device.delegation(user).standing(read, 0)?.stands(),
                false => !(is_strict && has_outlived_session(read, user, &device)?),
            };
            if !stands {
                continue;
            }
            if device.created_rev >= rev || device.paused.0 {
                continue;
            }
            if device.channel.0 != Channel::Plain {
                found.channels.push((device.target.clone(), device.channel.0));
            }
            if !found.targets.contains(&device.target) {
                if device.at_least_once.0 {
                    found.at_least_once.push((device.device, device.target.clone()));
                }
                found.targets.push(device.target);
            }
        }
        Ok(found)
    }
}

/// Returns whether the device exists only because of an issuer's `push_ttl`.
fn has_outlived_session<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, device: &Device) -> Result<bool, Fatal> {
    let Some(began) = device.session else { return Ok(false) };
    Ok(match read.row(at::UserSession { user, began })? {
        Some(row) => read.require(at::Session { token: row.token })?.terms.0.is_kept_for_push,
        None => true,
    })
}

/// Removes the user's devices that match `should_remove`. Returns whether there were any.
pub(crate) fn remove_where<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    should_remove: impl Fn(&Device) -> bool,
) -> Result<bool, Fatal> {
    let mut devices = of_user(&context.read(), user)?;
    let any = devices.iter().any(&should_remove);
    if any {
        devices.retain(|device| !should_remove(device));
        save(context, user, devices)?;
    }
    Ok(any)
}

pub(super) fn save<V: View>(context: &mut Context<'_, V>, user: UserId, devices: Vec<Device>) -> Result<(), Fatal> {
    let before = of_user(&context.read(), user)?;
    addresses::release(context, user, &before, &devices)?;
    let (had_some, has_some) = (!before.is_empty(), !devices.is_empty());
    match has_some {
        true => context.put(at::Devices { user }, &DevicesRow { devices }),
        false => context.delete(at::Devices { user }),
    }
    if had_some != has_some {
        claims::count_user(context, has_some)?;
        settings::update_notify_all(context, user)?;
        outbox::clear(context, user)?;
    }
    Ok(())
}
