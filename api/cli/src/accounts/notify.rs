//! `quorate notify …`: manages a user's notification devices and settings.

use clap::Subcommand;
use quorate_client::Client;
use quorate_client::wire::{
    DeviceKind, NotificationLevel, NotificationSettings, PushDevice, PushTarget, QuietHours, WebPush,
};
use serde_json::json;

use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = "Examples:
  quorate notify add pager --url https://hooks.example.org/8f3a --at-least-once --as alice
  quorate notify add laptop --web-push \"$(cat subscription.json)\" --as alice
  quorate notify settings --level all --quiet 22:00-07:00 --time-zone Europe/Berlin --as alice
  quorate notify remove pager --as alice

You are notified of unread messages only while you have no live feed open, such as the web page or `quorate tail`.
A device that was added with a session token is removed when that session ends.
A device's URL must have a public address, or one that the nodes allow with --outgoing-allow.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Notify {
    /// Add a device (a web hook or a browser) that receives your notifications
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
        /// Pause this device when another user adds the same URL, as for a phone; a browser always is
        #[arg(long)]
        exclusive: bool,
        /// Send a notification again, with the same id, if it may not have arrived; by default none is sent twice
        #[arg(long)]
        at_least_once: bool,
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
        /// Which messages to be notified of: all, mentions (includes direct messages) or nothing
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
    /// Print the public key that browsers need to create a Web Push subscription
    Key,
}

impl Notify {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Notify::Add {
                device,
                url,
                web_push,
                exclusive,
                at_least_once,
            } => {
                let target = web_push.map(PushTarget::web_push).or(url.map(PushTarget::web_hook));
                let mut target = target.expect("clap requires --url or --web-push");
                (target.exclusive, target.at_least_once) = (exclusive, at_least_once);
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
            Notify::Key => {
                let key = client.push_key().await?;
                output.value(&key, || key.public_key.clone())
            }
        }
    }
}

fn row(device: PushDevice) -> Vec<String> {
    let kind = match device.kind {
        DeviceKind::WebHook => "web hook",
        DeviceKind::WebPush => "web push",
    };
    let options = match (device.exclusive, device.at_least_once) {
        _ if device.paused => "paused: another user has added this address",
        (true, true) => "exclusive, at least once",
        (true, false) => "exclusive",
        (false, true) => "at least once",
        (false, false) => "",
    };
    vec![
        device.device,
        kind.to_owned(),
        device.created_at,
        device.url,
        options.to_owned(),
    ]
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
