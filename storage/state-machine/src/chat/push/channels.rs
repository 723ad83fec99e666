//! Registers the devices that need more than a target: phones, web hooks with a secret, and those that want all events.

use std::ops::RangeInclusive;

use super::RegisterDevice;
use super::apps::{self, PHONES, PushService};
use super::preferences::PREFERENCES;
use crate::accounts::devices::of_user;
pub use crate::accounts::devices::{Channel, Phone};
use crate::engine::prelude::*;
use crate::lists::refusals::moderation::ModerationRefusal;
use crate::names;

const TOKEN_BYTES_MAX: usize = 1024;
/// The sizes that Standard Webhooks allows.
const SECRET_BYTES: RangeInclusive<usize> = 24..=64;

/// Like [`RegisterDevice`], with a channel. For a phone, the rules choose the target and make it exclusive.
///
/// ```script
/// raise-version 6
/// create-user alice
/// @alice RegisterChannel d - None false false 2 ios AB12 None 0
/// PutPushApp ios Some 0 team id key url topic false
/// @alice RegisterChannel d - None false false 2 ios AB12 None 0
/// @alice RegisterChannel d - None false false 2 ios of:firebase None 0
/// @alice RegisterChannel e url None false false 1 a-key-of-twenty-four-bytes
/// ---
/// 1 @0 version=6
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @1 refused NotFound: there is no app "ios": an admin adds it with `quorate notify app put`
/// 4 @2 changed
/// 5 @3 changed
/// 6 @3 refused Invalid: phone: an app of Apple takes hexadecimal tokens, and an app of Firebase takes no voip_token
/// 7 @4 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RegisterChannel {
    pub device: Box<RegisterDevice>,
    pub channel: Channel,
}

impl Rules for RegisterChannel {
    const PROPERTIES: Properties = Properties::new(PHONES, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        match &self.channel {
            Channel::Phone(phone) => {
                names::check("app", &phone.app)?;
                check_token("token", &phone.token)?;
                if let Some(token) = &phone.voip_token {
                    check_token("voip_token", token)?;
                }
                names::check("device", &self.device.device)
            }
            Channel::Signed(key) if !SECRET_BYTES.contains(&key.len()) => {
                let detail = format!(
                    "secret: must have {} to {} bytes",
                    SECRET_BYTES.start(),
                    SECRET_BYTES.end()
                );
                Err(Rejection::new(Code::BadRequest, detail))
            }
            Channel::Signed(_) | Channel::Plain => Rules::check(&mut *self.device),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        self.register(context, false)
    }
}

impl RegisterChannel {
    fn register<V: View>(self, context: &mut Context<'_, V>, all_events: bool) -> Result<Applied<Changed>, Stop> {
        let (mut device, mut channel) = (*self.device, self.channel);
        if let Channel::Phone(phone) = &mut channel {
            let app = apps::require(&context.read(), &phone.app)?;
            if let Err(refusal) = normalize(phone, &app.settings.credentials.service) {
                // A failed condition is reported first, as for every command.
                let devices = of_user(&context.read(), context.caller.id)?;
                let known = devices.iter().find(|known| known.device == device.device);
                context.check_conditions(known.map(|known| known.rev))?;
                return Err(refusal.into());
            }
            phone.registered_at_ms = context.wall_ms;
            device.target.url = format!("phone:{}:{}", phone.app, phone.token);
            (device.target.keys, device.exclusive) = (None, true);
        }
        device.register(context, channel, all_events)
    }
}

/// Like [`RegisterChannel`], for a device that also wants notifications without a message, such as invitations.
///
/// ```script
/// raise-version 7
/// create-user alice
/// @alice RegisterForAllEvents d url None false false 0
/// @alice RegisterForAllEvents d url None false false 0
/// @alice RegisterChannel d url None false false 0
/// ---
/// 1 @0 version=7
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @2 changed
/// 4 @2 changed
/// 5 @3 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RegisterForAllEvents(pub RegisterChannel);

impl Rules for RegisterForAllEvents {
    const PROPERTIES: Properties = Properties::new(PREFERENCES, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Rules::check(&mut self.0)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        self.0.register(context, true)
    }
}

/// Checks that a token could be one of either service. Such a token is safe as a segment of a URL's path.
pub fn check_token(field: &str, token: &str) -> Result<(), Rejection> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_:.".contains(&byte);
    if token.len() > TOKEN_BYTES_MAX || token.trim_matches('.').is_empty() || !token.bytes().all(is_allowed) {
        let detail = format!("{field}: must have 1 to {TOKEN_BYTES_MAX} letters, digits or characters of \"-_:.\"");
        return Err(Rejection::new(Code::BadRequest, detail));
    }
    Ok(())
}

/// Gives Apple's tokens one spelling, so that one phone has one address.
fn normalize(phone: &mut Phone, service: &PushService) -> Result<(), ModerationRefusal> {
    if *service == PushService::Apple {
        for token in std::iter::once(&mut phone.token).chain(phone.voip_token.as_mut()) {
            if !token.bytes().all(|byte| byte.is_ascii_hexdigit()) {
                return Err(ModerationRefusal::TokenOfOtherService);
            }
            token.make_ascii_lowercase();
        }
    } else if phone.voip_token.is_some() {
        return Err(ModerationRefusal::TokenOfOtherService);
    }
    Ok(())
}
