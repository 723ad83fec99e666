//! `quorate notify …`: manages a user's notification devices and settings.

use std::path::PathBuf;

use clap::Subcommand;
use quorate_client::Client;
use quorate_client::wire::{
    DeviceKind, NotificationLevel, NotificationSettings, Phone, PushDevice, PushTarget, QuietHours, WebPush,
};
use serde_json::json;

use super::notify_preferences::Preferences;
use super::push_apps::{PushApps, read_secret};
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = "Examples:
  quorate notify add pager --url https://hooks.example.org/8f3a --at-least-once --as alice
  quorate notify add laptop --web-push \"$(cat subscription.json)\" --as alice
  quorate notify add phone --app ios --phone-token 5f3a9c --as alice
  quorate notify settings --level all --quiet 22:00-07:00 --time-zone Europe/Berlin --as alice
  quorate notify pause 1h --as alice
  quorate notify keywords outage \"release train\" --as alice
  quorate notify preferences --language zh-CN --mail-has-text false --as alice
  quorate notify remove pager --as alice

You are not notified of messages while one of your clients follows all your rooms, as the chat page or
`quorate tail` without a room does. A device that was added with a session token is removed when that
session ends. A device's URL must have a public address, or one that the nodes allow with
--outgoing-allow.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Notify {
    /// Add a device (a web hook, a browser or a phone) that receives your notifications
    #[command(group = clap::ArgGroup::new("target").required(true))]
    Add {
        /// Name of the device; an existing device with this name is replaced
        device: String,
        /// URL of a web hook, which receives each notification as a JSON POST request
        #[arg(long, group = "target")]
        url: Option<String>,
        /// A browser's Web Push subscription: the result of PushSubscription.toJSON()
        #[arg(long, group = "target", value_name = "JSON", value_parser = parse_subscription)]
        web_push: Option<WebPush>,
        /// A phone's token from Firebase or Apple
        #[arg(long, group = "target", value_name = "TOKEN", requires = "app")]
        phone_token: Option<String>,
        /// The phone's app, as shown by `notify app list`
        #[arg(long, conflicts_with_all = ["url", "web_push"])]
        app: Option<String>,
        /// The phone's token from Apple's PushKit. Notifications of incoming calls are sent to this token
        #[arg(long, value_name = "TOKEN", conflicts_with_all = ["url", "web_push"])]
        voip_token: Option<String>,
        /// Sign the requests to --url with the secret in this file. The secret is `whsec_` followed by 24 to 64 random
        /// bytes in base64
        #[arg(long, value_name = "FILE", conflicts_with_all = ["phone_token", "web_push"])]
        secret_file: Option<PathBuf>,
        /// Pause this device when another user adds the same URL. Browsers and phones behave this way even without this
        /// option
        #[arg(long)]
        exclusive: bool,
        /// Send a notification again, with the same id, if it may not have arrived; by default none is sent twice
        #[arg(long)]
        at_least_once: bool,
        /// Also send the notifications that have no message: of invitations, and of scheduled messages that failed
        #[arg(long)]
        all_events: bool,
    },
    /// List your devices
    List,
    /// Remove a device, which stops notifications to it
    Remove {
        /// Name of the device, as shown by `notify list`
        device: String,
    },
    /// Show your notification settings, or change the ones given as options
    Settings {
        /// Which messages to be notified of: all, mentions or nothing. `mentions` includes direct messages and replies
        /// in threads that you follow
        #[arg(long, value_parser = |word: &str| NotificationLevel::try_from(word.to_owned()))]
        level: Option<NotificationLevel>,
        /// Daily quiet hours without notifications, such as 22:00-07:00
        #[arg(long, value_name = "FROM-TO", requires = "time_zone", value_parser = parse_hours)]
        quiet: Option<(String, String)>,
        /// Time zone of the quiet hours, such as Europe/Berlin
        #[arg(long, value_name = "ZONE", requires = "quiet")]
        time_zone: Option<String>,
        /// Remove the quiet hours
        #[arg(long, conflicts_with_all = ["quiet", "time_zone"])]
        no_quiet: bool,
    },
    #[command(flatten)]
    Preferences(Preferences),
    /// Choose which messages of one room notify you
    Room {
        /// Name of the room
        room: String,
        /// With `default`, the level of `notify settings` applies
        #[arg(value_parser = ["all", "mentions", "nothing", "default"])]
        level: String,
    },
    /// Print the public key that browsers need to create a Web Push subscription
    Key,
    /// Store and test the credentials with which the cluster notifies phones through Firebase and Apple (for admins)
    #[command(subcommand)]
    App(PushApps),
}

impl Notify {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Notify::Add {
                device,
                url,
                web_push,
                phone_token,
                app,
                voip_token,
                secret_file,
                exclusive,
                at_least_once,
                all_events,
            } => {
                let target = web_push.map(PushTarget::web_push).or(url.map(PushTarget::web_hook));
                let phone = app.zip(phone_token).map(|(app, token)| {
                    let mut phone = Phone::new(app, token);
                    phone.voip_token = voip_token;
                    PushTarget::phone(phone)
                });
                let mut target = target.or(phone).expect("clap requires a target");
                target.secret = secret_file.as_deref().map(read_secret).transpose()?;
                (target.exclusive, target.at_least_once, target.all_events) = (exclusive, at_least_once, all_events);
                client.put_device(&device, &target).await?;
                output.value(&json!({ "device": device, "added": true }), || {
                    format!("notifications go to {}", escape_text(&device))
                })
            }
            Notify::List => {
                let list = client.devices().await?;
                output.table(&list, &["device", "kind", "added at", "url", "options"], || {
                    list.devices.iter().cloned().map(row).collect()
                })
            }
            Notify::Remove { device } => {
                client.delete_device(&device).await?;
                output.value(&json!({ "device": device, "removed": true }), || {
                    format!("no more notifications go to {}", escape_text(&device))
                })
            }
            Notify::Settings {
                level,
                quiet,
                time_zone,
                no_quiet,
            } => {
                let mut settings = client.notification_settings().await?;
                let hours = quiet.zip(time_zone);
                let hours = hours.map(|((from, to), time_zone)| QuietHours { from, to, time_zone });
                if level.is_some() || hours.is_some() || no_quiet {
                    settings.level = level.unwrap_or(settings.level);
                    settings.quiet_hours = hours.or(settings.quiet_hours.filter(|_| !no_quiet));
                    client.put_notification_settings(&settings).await?;
                }
                output.value(&settings, || describe_settings(&settings))
            }
            Notify::Preferences(preferences) => Box::pin(preferences.run(client, output)).await,
            Notify::Room { room, level } => {
                client
                    .put_room_level(&room, NotificationLevel::try_from(level.clone()).ok())
                    .await?;
                output.value(&json!({ "room": room, "level": level }), || {
                    format!("the level of {room} is {level}")
                })
            }
            Notify::App(apps) => Box::pin(apps.run(client, output)).await,
            Notify::Key => {
                let key = client.push_key().await?;
                output.value(&key, || key.public_key.clone())
            }
        }
    }
}

fn row(device: PushDevice) -> Vec<String> {
    let kind = match device.kind {
        _ if device.phone.is_some() => "phone",
        _ if device.signed => "signed web hook",
        DeviceKind::WebHook => "web hook",
        DeviceKind::WebPush => "web push",
    };
    let options = [
        device.exclusive.then_some("exclusive"),
        device.at_least_once.then_some("at least once"),
        device.all_events.then_some("all events"),
    ];
    let options = match device.paused {
        true => "paused: another user has added this address".to_owned(),
        false => options.into_iter().flatten().collect::<Vec<_>>().join(", "),
    };
    vec![device.device, kind.to_owned(), device.created_at, device.url, options]
}

fn describe_settings(settings: &NotificationSettings) -> String {
    let level = match settings.level {
        NotificationLevel::All => "notified of all messages",
        NotificationLevel::Mentions => "notified of mentions and direct messages",
        NotificationLevel::Nothing => "notified of nothing",
    };
    match &settings.quiet_hours {
        Some(QuietHours { from, to, time_zone }) => format!("{level}; quiet from {from} to {to} in {time_zone}"),
        None => level.to_owned(),
    }
}

/// Parses a Web Push subscription. The error omits serde's message, which could quote the subscription's keys.
fn parse_subscription(text: &str) -> Result<WebPush, String> {
    serde_json::from_str(text).map_err(|error| {
        let (line, column) = (error.line(), error.column());
        format!("expected JSON with endpoint, keys.p256dh and keys.auth (line {line}, column {column})")
    })
}

fn parse_hours(text: &str) -> Result<(String, String), &'static str> {
    let (from, to) = text.split_once('-').ok_or("give two times, such as 22:00-07:00")?;
    Ok((from.to_owned(), to.to_owned()))
}
