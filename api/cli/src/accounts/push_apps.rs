//! `quorate notify app …`: manages the credentials with which the nodes notify phones.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use quorate_client::wire::{AppleCredentials, FirebaseCredentials, NewPushApp, PushApp};
use quorate_client::{Client, secret};
use serde_json::json;

use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const KEY_ID_BYTES: usize = 10;

const EXAMPLES: &str = "Examples:
  quorate notify app put android --firebase service-account.json
  quorate notify app put ios --apple AuthKey_ABC123DEFG.p8 --team-id DEF123GHIJ --topic org.example.chat
  quorate notify app test ios 5f3a9c

To get the file for --firebase, go to the Firebase console, open Project settings, then Service
accounts, and generate a private key. To get the file for --apple, create an APNs key in your Apple
developer account, under Certificates, Identifiers & Profiles. The cluster stores the key for all
nodes, and never shows it. When a phone registers for notifications, it gives the app name that you
chose here.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum PushApps {
    /// Store or replace the credentials of an app; its phones stay registered
    #[command(after_help = EXAMPLES)]
    Put(Box<PutApp>),
    /// Send a test notification, and say why if the service refuses it
    Test {
        /// Name of the app
        app: String,
        /// The token that the app got from Firebase or Apple on a phone
        phone_token: String,
    },
    /// List the apps, without their keys
    List,
    /// Delete the credentials of an app; its phones stay registered, but get no notifications
    Delete {
        /// Name of the app
        app: String,
    },
}

#[derive(Debug, Args)]
#[command(group = clap::ArgGroup::new("service").required(true))]
pub struct PutApp {
    /// A name of your choice, which phones give when they register
    app: String,
    /// The JSON file of a service account of the Firebase project
    #[arg(long, group = "service", value_name = "FILE")]
    firebase: Option<PathBuf>,
    /// The .p8 file of a key for Apple's push service
    #[arg(
        long,
        group = "service",
        value_name = "FILE",
        requires = "team_id",
        requires = "topic"
    )]
    apple: Option<PathBuf>,
    /// The ID of Apple's key; by default it is taken from a file name such as AuthKey_ABC123DEFG.p8
    #[arg(long, value_name = "ID", conflicts_with = "firebase")]
    key_id: Option<String>,
    /// The ID of your team at Apple, shown under Membership details
    #[arg(long, value_name = "ID", conflicts_with = "firebase")]
    team_id: Option<String>,
    /// The app's bundle ID at Apple, such as org.example.chat
    #[arg(long, value_name = "BUNDLE_ID", conflicts_with = "firebase")]
    topic: Option<String>,
    /// Use Apple's sandbox: for builds from Xcode, but not for TestFlight or the App Store
    #[arg(long, conflicts_with = "firebase")]
    sandbox: bool,
    /// Leave the message's text, the room's title and the file's name out of notifications, so that Google or Apple
    /// cannot read them
    #[arg(long)]
    hide_text: bool,
    /// Send to this HTTP/2 server instead of Google's or Apple's
    #[arg(long)]
    url: Option<String>,
}

impl PushApps {
    pub(super) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Self::Put(put) => {
                let settings = put.settings()?;
                client.put_push_app(&put.app, &settings).await?;
                output.value(&json!({ "app": put.app, "stored": true }), || {
                    let app = escape_text(&put.app);
                    format!("stored {app}; try it with: quorate notify app test {app} PHONE_TOKEN")
                })
            }
            Self::Test { app, phone_token } => {
                let result = client.test_push_app(&app, &phone_token).await?;
                match &result.reason {
                    Some(reason) => Err(Failure::local(anyhow::anyhow!("the test failed: {reason}"))),
                    None => output.value(&result, || "the service has accepted the notification".to_owned()),
                }
            }
            Self::List => {
                let list = client.push_apps().await?;
                let header = ["app", "service", "topic", "account", "key id", "url", "text"];
                output.table(&list, &header, || list.apps.iter().cloned().map(row).collect())
            }
            Self::Delete { app } => {
                client.delete_push_app(&app).await?;
                output.value(&json!({ "app": app, "deleted": true }), || {
                    format!(
                        "deleted {}; its phones stay registered, and get nothing until you put it again",
                        escape_text(&app)
                    )
                })
            }
        }
    }
}

impl PutApp {
    fn settings(&self) -> Result<NewPushApp, Failure> {
        let mut settings = NewPushApp::default();
        (settings.url, settings.hide_text) = (self.url.clone(), self.hide_text);
        if let Some(file) = &self.firebase {
            settings.firebase = Some(FirebaseCredentials::new(read_secret(file)?));
        }
        if let (Some(file), Some(team_id), Some(topic)) = (&self.apple, &self.team_id, &self.topic) {
            if file.extension().is_some_and(|end| end == "p12" || end == "cer") {
                return Err(Failure::Usage(
                    "--apple: certificates do not work: create a key (.p8)".to_owned(),
                ));
            }
            let key = read_secret(file)?;
            let Some(key_id) = self.key_id.as_deref().or(key_id_in(file)) else {
                return Err(Failure::Usage(
                    "give --key-id: the file's name does not hold the ID, as AuthKey_ABC123DEFG.p8 does".to_owned(),
                ));
            };
            let mut apple = AppleCredentials::new(&key, key_id, team_id, topic);
            apple.sandbox = self.sandbox;
            settings.apple = Some(apple);
        }
        Ok(settings)
    }
}

/// Reads a text file with a secret, in any encoding that an editor may have given it.
pub(super) fn read_secret(file: &Path) -> Result<String, Failure> {
    let bytes = secret::read_confidential(file).map_err(Failure::Usage)?;
    let lines = secret::lines(&bytes).map_err(|why| Failure::Usage(format!("{}: {why}", file.display())))?;
    Ok(lines.into_iter().map(|(_, line)| line).collect::<Vec<_>>().join("\n"))
}

/// Finds the ID in the name that Apple gives the file. A browser may have appended a number to that name.
fn key_id_in(file: &Path) -> Option<&str> {
    let (_, rest) = file.file_name()?.to_str()?.split_once("AuthKey_")?;
    rest.split(|c: char| !c.is_ascii_alphanumeric())
        .next()
        .filter(|id| id.len() == KEY_ID_BYTES)
}

fn row(app: PushApp) -> Vec<String> {
    let text = if app.hide_text { "hidden" } else { "sent" };
    vec![
        app.app,
        app.service,
        app.topic,
        app.account,
        app.key_id,
        app.url,
        text.to_owned(),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renamed_file_gives_no_key_id() {
        assert_eq!(key_id_in(Path::new("AuthKey_ABC123DEFG (1).p8")), Some("ABC123DEFG"));
        assert_eq!(key_id_in(Path::new("AuthKey_prod.p8")), None);
    }
}
