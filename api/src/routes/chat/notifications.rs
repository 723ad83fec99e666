//! Routes for push devices and notification settings.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire::{self, DeviceKind, NotificationLevel};
use quorate_service::outgoing::signature::parse_secret;
use quorate_service::push::{PushError, quiet, web_push};
use quorate_service::replica::ReplicaError;
use quorate_state_machine::chat::push::channels::{Channel, Phone, RegisterChannel, RegisterForAllEvents};
use quorate_state_machine::chat::push::{
    Device, GetNotifications, ListDevices, NotifyLevel, PushSettings, PutDevice, PutNotifications, QuietHours,
    RegisterDevice, Target, URL_BYTES_MAX,
};
use quorate_state_machine::{Code, GetPosition};

use crate::http::headers;
use crate::http::json::raw::LastWins;
use crate::http::json::{OnlyObject, bodies};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    const DEVICE: &str = "The caller's name for the device, percent-encoded.";
    table
        .section("Notifications")
        .add(
            Operation::new(wire::GET_PUSH_KEY, "Read the public key for Web Push subscriptions")
                .errors(&[Code::Conflict]),
            key,
        )
        .add(
            Operation::new(wire::LIST_DEVICES, "List the caller's push devices"),
            list,
        )
        .add(
            Operation::new(wire::PUT_DEVICE, "Register a device for notifications")
                .description(
                    "Give `url`, `web_push` or `phone`. A user may have up to 20 devices. By default, a device is \
                     removed when the session that registered it ends. `exclusive` and `at_least_once` need \
                     cluster version 5. `phone` and `secret` need version 6, and `all_events` needs version 7.",
                )
                .segment::<wire::schema::Name>("device", DEVICE)
                .errors(&[Code::Forbidden, Code::Conflict, Code::Invalid])
                .also_in_transactions(),
            put,
        )
        .add(
            Operation::new(wire::DELETE_DEVICE, "Stop notifications to a device")
                .segment::<wire::schema::Name>("device", DEVICE)
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            delete,
        )
        .add(
            Operation::new(wire::GET_NOTIFICATIONS, "Read the caller's notification settings").entity(),
            settings,
        )
        .add(
            Operation::new(wire::PUT_NOTIFICATIONS, "Set the caller's notification settings")
                .errors(&[Code::Forbidden, Code::Conflict])
                .also_in_transactions(),
            put_settings,
        )
}

async fn key(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let deadline = call.deadline()?;
    // This read only authenticates the caller. The node then reads the stored signing key as root, because callers are
    // not allowed to read it.
    let read = call.read(intent, GetPosition).await?;
    let public_key = match tokio::time::timeout_at(deadline.into(), web_push::vapid(&call.app.push)).await {
        Ok(Ok(vapid)) => vapid.public_key.clone(),
        Ok(Err(PushError::Refused(rejection))) => return Err(Problem::refused(rejection)),
        Ok(Err(error @ PushError::Key)) => return Err(Problem::internal(error.to_string(), false)),
        Ok(Err(PushError::Replica(_))) | Err(_) => {
            let error =
                ReplicaError::NotReady("the server's Web Push key is not stored yet: try again shortly".to_owned());
            return Err(Problem::from_replica(error, true, call.path_and_query()));
        }
    };
    Ok(reply::json(StatusCode::OK, &wire::PushKey { public_key })?.with_position(read.position))
}

async fn list(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, ListDevices).await?;
    let devices = read.answer.into_iter().map(render_device).collect();
    Ok(reply::json(StatusCode::OK, &wire::DeviceList { devices })?.with_position(read.position))
}

async fn put(call: Call) -> Result<Response, Problem> {
    let body: bodies::PushTarget = call.json()?;
    let (options, all_events) = ((body.exclusive, body.at_least_once), body.all_events);
    let (target, channel) = destination(&call, body)?;
    let intent = call.write_intent()?;
    let mut register = RegisterDevice::new(call.name("device")?, target);
    (register.exclusive, register.at_least_once) = options;
    // Use the oldest command that is enough, because clusters below its version refuse a command.
    let committed = if all_events {
        let device = Box::new(register);
        let command = RegisterForAllEvents(RegisterChannel { device, channel });
        call.write_checked(intent, command).await?
    } else if channel != Channel::Plain {
        let device = Box::new(register);
        call.write_checked(intent, RegisterChannel { device, channel }).await?
    } else if register.at_least_once || (register.exclusive && register.target.keys.is_none()) {
        call.write(intent, register).await?
    } else {
        let (device, target) = (register.device, Some(register.target));
        call.write(intent, PutDevice { device, target }).await?
    };
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

fn destination(call: &Call, body: bodies::PushTarget) -> Result<(Target, Channel), Problem> {
    let channel = match body.secret.as_deref().map(parse_secret) {
        None => Channel::Plain,
        Some(_) if body.url.is_none() => return Err(Problem::bad_request("secret: only a `url` can have one")),
        Some(None) => return Err(Problem::bad_request("secret: must be whsec_ followed by base64")),
        Some(Some(key)) => Channel::Signed(key),
    };
    let (field, url, keys) = match (body.url, body.web_push, body.phone) {
        (Some(url), None, None) => ("url", url, None),
        (None, Some(LastWins(push)), None) => (
            "endpoint",
            push.endpoint,
            Some(web_push::parse_keys(&push.keys.0.p256dh, &push.keys.0.auth)?),
        ),
        (None, None, Some(OnlyObject(bodies::Phone { app, token, voip_token }))) => {
            // The rules fill in the target and the time.
            let (url, registered_at_ms) = (String::new(), 0);
            let phone = Box::new(Phone {
                app,
                token,
                voip_token,
                registered_at_ms,
            });
            return Ok((Target { url, keys: None }, Channel::Phone(phone)));
        }
        _ => {
            return Err(Problem::bad_request(
                "give exactly one of the fields `url`, `web_push` and `phone`",
            ));
        }
    };
    let bad = |why: String| Problem::bad_request(format!("{field}: {why}"));
    // The URL parser would silently drop some of these characters.
    if url.len() > URL_BYTES_MAX || url.chars().any(|c| c.is_control() || c.is_whitespace()) {
        return Err(bad(format!(
            "a URL must have at most {URL_BYTES_MAX} bytes and no white space"
        )));
    }
    call.app.outgoing.check(&url).map_err(bad)?;
    Ok((Target { url, keys }, channel))
}

async fn delete(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (device, target) = (call.name("device")?, None);
    call.write_no_content(intent, PutDevice { device, target }).await
}

async fn settings(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, GetNotifications).await?;
    let (push_settings, rev) = read.answer;
    let settings = render_settings(push_settings);
    let response = match headers::has_revision(&call.parts.headers, rev.0) {
        true => reply::not_modified(),
        false => reply::json(StatusCode::OK, &settings)?,
    };
    Ok(response.with_etag(rev.0).with_position(read.position))
}

async fn put_settings(call: Call) -> Result<Response, Problem> {
    let settings: bodies::NotificationSettings = call.json()?;
    let push_settings = PushSettings {
        level: match settings.level {
            NotificationLevel::All => NotifyLevel::All,
            NotificationLevel::Mentions => NotifyLevel::Mentions,
            NotificationLevel::Nothing => NotifyLevel::Nothing,
        },
        quiet_hours: settings
            .quiet_hours
            .map(|LastWins(hours)| quiet::parse(&hours.from, &hours.to, hours.time_zone))
            .transpose()?,
    };
    call.write_no_content(call.write_intent()?, PutNotifications { wishes: push_settings })
        .await
}

pub(crate) fn render_device(device: Device) -> wire::PushDevice {
    wire::PushDevice {
        device: device.device,
        kind: device.target.keys.map_or(DeviceKind::WebHook, |_| DeviceKind::WebPush),
        url: device.target.url,
        session: device.session.map(|session| session.0),
        created_at: time::format_ms(device.created_at_ms),
        rev: device.rev.0,
        exclusive: device.exclusive.0,
        at_least_once: device.at_least_once.0,
        paused: device.paused.0,
        all_events: device.all_events.0,
        signed: matches!(device.channel.0, Channel::Signed(_)),
        phone: match device.channel.0 {
            Channel::Phone(phone) => {
                let mut shown = wire::Phone::new(phone.app, phone.token);
                shown.voip_token = phone.voip_token;
                Some(shown)
            }
            Channel::Plain | Channel::Signed(_) => None,
        },
    }
}

pub(crate) fn render_settings(push_settings: PushSettings) -> wire::NotificationSettings {
    let mut settings = wire::NotificationSettings::default();
    settings.quiet_hours = push_settings.quiet_hours.map(render_quiet_hours);
    settings.level = match push_settings.level {
        NotifyLevel::All => NotificationLevel::All,
        NotifyLevel::Mentions => NotificationLevel::Mentions,
        NotifyLevel::Nothing => NotificationLevel::Nothing,
    };
    settings
}

fn render_quiet_hours(hours: QuietHours) -> wire::QuietHours {
    let time = |minute: u16| format!("{:02}:{:02}", minute / 60, minute % 60);
    wire::QuietHours {
        from: time(hours.from_minute),
        to: time(hours.to_minute),
        time_zone: hours.time_zone,
    }
}
