//! `quorate matrix service`: registers the application services of the Matrix API, such as bridges.

use std::path::PathBuf;

use quorate_client::{Client, wire};
use serde::Deserialize;
use serde_json::json;

use crate::terminal::exit::Failure;
use crate::terminal::input;
use crate::terminal::output::{Output, escape_name, escape_text};

const EXAMPLES: &str = "Example:
  quorate matrix service add registration.yaml

A bridge writes this file itself. Every node must be able to reach the `url` in the file. If that is
a private address, allow it with the nodes' --outgoing-allow. The service can act as any user who
matches the `namespaces` in the file. It receives the events of those users' rooms.

Adding a service again replaces its registration. It also resumes a service that was paused by
restoring a backup.";

#[derive(Debug, clap::Subcommand)]
pub enum AppServices {
    /// Register a service from its registration file
    #[command(after_help = EXAMPLES)]
    Add {
        /// The registration, as YAML or JSON. `-` reads standard input
        file: PathBuf,
    },
    /// List the services, and show whether they accept the events sent to them
    List,
    /// Remove a service. Its users and rooms stay
    Remove {
        /// The `id` in its registration
        id: String,
    },
}

/// A registration file. Bridges add fields of their own, which are ignored.
#[derive(Deserialize)]
struct Registration {
    id: String,
    url: Option<String>,
    as_token: String,
    hs_token: String,
    sender_localpart: String,
    namespaces: Option<Namespaces>,
    rate_limited: Option<bool>,
    receive_ephemeral: Option<bool>,
    #[serde(rename = "de.sorunome.msc2409.push_ephemeral")]
    push_ephemeral: Option<bool>,
    protocols: Option<Vec<String>>,
}

#[derive(Default, Deserialize)]
struct Namespaces {
    users: Option<Vec<Namespace>>,
    aliases: Option<Vec<Namespace>>,
    rooms: Option<Vec<Namespace>>,
}

#[derive(Deserialize)]
struct Namespace {
    regex: String,
    #[serde(default)]
    exclusive: bool,
}

impl AppServices {
    pub(super) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let (id, done) = match self {
            Self::Add { file } => {
                let (id, service) = convert(input::yaml(&file)?);
                client.put_app_service(&id, &service).await?;
                (id, "registered")
            }
            Self::Remove { id } => {
                client.delete_app_service(&id).await?;
                (id, "removed")
            }
            Self::List => {
                let list = client.app_services().await?;
                let header = ["SERVICE", "USER", "URL", "EVENTS"];
                return output.table(&list, &header, || list.services.iter().map(row).collect());
            }
        };
        output.value(&json!({ "service": id }), || {
            format!("{done} the service {}", escape_name(&id))
        })
    }
}

fn convert(file: Registration) -> (String, wire::NewAppService) {
    let convert = |listed: Option<Vec<Namespace>>| {
        let convert = |Namespace { regex, exclusive }| {
            let mut namespace = wire::Namespace::default();
            (namespace.regex, namespace.exclusive) = (regex, exclusive);
            namespace
        };
        listed.into_iter().flatten().map(convert).collect()
    };
    let (mut service, namespaces) = (wire::NewAppService::default(), file.namespaces.unwrap_or_default());
    (service.url, service.rate_limited) = (file.url.filter(|url| !url.is_empty()), file.rate_limited);
    (service.as_token, service.hs_token) = (file.as_token, file.hs_token);
    service.sender_localpart = file.sender_localpart;
    service.namespaces.users = convert(namespaces.users);
    service.namespaces.aliases = convert(namespaces.aliases);
    service.namespaces.rooms = convert(namespaces.rooms);
    service.receive_ephemeral = [file.receive_ephemeral, file.push_ephemeral]
        .contains(&Some(true))
        .then_some(true);
    service.protocols = file.protocols.unwrap_or_default();
    (file.id, service)
}

fn row(service: &wire::AppService) -> Vec<String> {
    let events = match &service.waiting_since {
        _ if service.url.is_none() => "none wanted".to_owned(),
        _ if service.paused => "paused by a restore: add the service again".to_owned(),
        Some(time) => format!("waiting since {time}"),
        None => "delivered".to_owned(),
    };
    let url = service.url.as_deref().unwrap_or_default();
    [&service.service, &service.sender_localpart, url, &events]
        .map(escape_text)
        .into()
}
