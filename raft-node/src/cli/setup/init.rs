//! `quorate init`: sets up the first node of a cluster.

use std::fs;
use std::time::{Duration, Instant};

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_storage::node_dir::{NodeDir, OfflineDir};
use raft_node::keys::authority::{self, Authority};
use raft_node::keys::dir::{CA_CERTIFICATE, CA_KEY, JOINED, MEMBERS, check_data_is_there};
use reqwest::Url;
use serde_json::json;

use super::first_settings::FirstSettings;
use super::layout::{Drafts, Layout};
use super::local::LocalNode;
use super::network::{Ports, own_address};
use super::service::{self, Temporary};
use super::{Machine, POLL_INTERVAL, first_use};
use crate::cli::interrupt::or_interrupted;
use crate::cli::serve::settings::read_file;

const RECORD_TIMEOUT: Duration = Duration::from_secs(5);
const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

const HELP: &str = "\
The command turns on authentication, TLS and limits for users. It writes a key for backups and a
commented configuration file. If Quorate was installed as a package, the systemd service is started.
The command prints a link for creating the first admin account, and the commands for two more
machines. If you run init again, it overwrites nothing and prints the remaining steps.

Examples:
  quorate init --domain chat.example.com                    # HTTPS from Let's Encrypt, on port 443
  quorate init --domain chat.example.com --behind-proxy 10.0.0.9
  quorate init --dir trial --address 127.0.0.1              # a trial, without root";

#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub(crate) struct Init {
    /// Domain name at which people open the chat. It must point to this machine. The cluster gets its certificate from
    /// an ACME server (by default Let's Encrypt), and accepts that server's terms of service. With --behind-proxy, the
    /// name points to the proxy instead, and no ACME server is used. Without --domain, browsers show a certificate
    /// warning
    #[arg(long, value_name = "NAME", value_parser = parse_domain)]
    domain: Option<String>,
    /// The ACME server, or `off` if you bring your own certificate
    #[arg(long, value_name = "URL", requires = "domain", default_value = LETS_ENCRYPT)]
    acme_directory: String,
    /// IP addresses of a reverse proxy that serves the domain and holds the domain's certificate. The node then listens
    /// on port 7101 by default
    #[arg(
        long,
        value_name = "IP,…",
        value_delimiter = ',',
        requires = "domain",
        conflicts_with = "acme_directory"
    )]
    behind_proxy: Vec<String>,
    /// Do not check that the domain points to this machine. Behind some routers, the check fails although the domain is
    /// right
    #[arg(long, requires = "domain")]
    skip_dns_check: bool,
    /// Add automatic certificates and join tokens to a cluster that was set up by hand. Run this on one voting node; it
    /// only creates the directory for `serve --keys-dir`. Each other node then fetches its keys with `quorate join` and
    /// a token from `quorate node token create --adopt`
    #[arg(long, conflicts_with_all = ["domain", "address", "client_port", "peer_port", "set"])]
    adopt: bool,
    /// Directory with the cluster's existing ca.crt and ca.key. Give it with --adopt if the nodes already use TLS
    /// between them
    #[arg(long, value_name = "DIR", requires = "adopt")]
    authority: Option<std::path::PathBuf>,
    #[command(flatten)]
    machine: Machine,
}

impl Init {
    pub(crate) async fn run(self, output: &Output) -> Result<(), Failure> {
        let layout = Layout::of(self.machine.dir.as_deref())?;
        if self.adopt {
            let file = read_file(&layout.config).ok();
            let settings = file.and_then(|(_, text)| text.parse::<toml::Table>().ok());
            if self.authority.is_none() && settings.is_some_and(|all| all.contains_key("peer_tls_ca")) {
                let why =
                    "the nodes use TLS between them: give --authority with the directory of their ca.crt and ca.key";
                return Err(Failure::Usage(why.to_owned()));
            }
            let created = layout.lock().and_then(|_lock| self.create_authority(&layout));
            created.map_err(Failure::Local)?;
            return output.value(&json!({ "keys_dir": layout.keys }), || layout.adoption_steps());
        }
        let is_repeated = layout.config.exists();
        if !is_repeated {
            check_data_is_there(&layout.keys, &layout.data).map_err(Failure::Local)?;
            self.install(&layout).await?;
        }
        let node = LocalNode::read(&layout.config)?.ok_or_else(|| layout.occupied())?;
        if is_repeated {
            check_data_is_there(&node.keys.dir, &node.config.data_dir).map_err(Failure::Local)?;
            if NodeDir::has_seed_in(&node.config.data_dir) && node.keys.dir.join(MEMBERS).exists() {
                return Err(Failure::conflict(format!(
                    "the data was restored or recovered, but {} is from the former cluster: move that file away, and \
                     repeat this command",
                    layout.config.display()
                )));
            }
            layout.warn_of_repeat(output);
        }
        let (client, mut temporary) = (node.client()?, None);
        if service::is_installed(&layout) {
            service::start().map_err(Failure::Local)?;
        } else if OfflineDir::hold(&node.config.data_dir).is_ok() {
            temporary = Some(Temporary::start(&layout).map_err(Failure::Local)?);
        }
        let prepare = async {
            let ready = service::await_ready(&client, temporary.as_mut(), output).await;
            ready.map_err(Failure::Local)?;
            // A temporary node may end before it has recorded that it is a member.
            let (members, began) = (node.keys.dir.join(MEMBERS), Instant::now());
            while !members.exists() && began.elapsed() < RECORD_TIMEOUT {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            first_use::prepare(&node, &client, output).await
        };
        // A signal must also end the temporary node.
        let steps = or_interrupted(Box::pin(prepare)).await?;
        let start = match temporary.take() {
            Some(_) => service::how_to_start(&layout),
            None => format!("The node runs. Its settings are in {}.", layout.config.display()),
        };
        output.value(&steps, || format!("{start}\n{}", steps.describe()))
    }

    /// Checks everything, and then writes the files.
    async fn install(&self, layout: &Layout) -> Result<(), Failure> {
        if layout.has_data() && !NodeDir::has_seed_in(&layout.data) {
            return Err(layout.occupied());
        }
        let machine = &self.machine;
        let served_domain = self.domain.as_deref().filter(|_| self.behind_proxy.is_empty());
        let host = match &machine.address {
            Some(host) => host.clone(),
            None => own_address(served_domain).await?,
        };
        let default_port = if served_domain.is_some() { 443 } else { 7101 };
        let client_port = machine.client_port.map_or(default_port, u16::from);
        let ports = Ports::open(host, client_port, machine.peer_port.map_or(7201, u16::from), true).await?;
        if let Some(domain) = served_domain.filter(|_| !self.skip_dns_check) {
            let advice = "correct the name, its DNS record or the firewall, or give --skip-dns-check";
            let checked = ports.check_domain(domain).await;
            checked.map_err(|why| Failure::conflict(format!("{why}: {advice}")))?;
        }

        let mut settings = toml::toml! {
            id = 1
            auth = "on"
            replace_if_damaged = true
            user_rate_limit = 50
            user_rate_burst = 500
        };
        settings.extend(ports.settings());
        let mut set = |key: &str, value: toml::Value| settings.insert(key.to_owned(), value);
        let member = format!("1={}={}", ports.addresses.peer_addr, ports.addresses.client_url);
        set("initial_cluster", member.into());
        if let Some(domain) = &self.domain {
            let url = match served_domain {
                Some(_) if client_port != 443 => format!("https://{domain}:{client_port}"),
                _ => format!("https://{domain}"),
            };
            set("public_url", url.into());
            set("push_contact", format!("https://{domain}").into());
        }
        if !self.behind_proxy.is_empty() {
            set("trusted_proxy", self.behind_proxy.clone().into());
        } else if served_domain.is_some() && self.acme_directory != "off" {
            set("acme_directory", self.acme_directory.clone().into());
        }
        let mut drafts = Drafts::default();
        for (key, name) in [("root_token_file", "root-token"), ("backup_key_file", "backup-key")] {
            let existing = fs::read(layout.config.with_file_name(name));
            let secret = existing.unwrap_or_else(|_| (hex::encode(rand::random::<[u8; 32]>()) + "\n").into());
            set(key, drafts.add(secret)?.into());
        }
        layout.complete(&mut settings, &machine.set)?;
        let first = FirstSettings::take_from(&mut settings)?;

        let write = || {
            let _lock = layout.lock()?;
            anyhow::ensure!(!layout.config.exists(), "another command has just set up a node here");
            // After a restore or a recovery, a new authority keeps the former cluster's nodes and tokens out.
            let stale = [CA_KEY, MEMBERS, JOINED].map(|name| layout.keys.join(name));
            for file in stale.iter().filter(|file| file.exists()) {
                fs::remove_file(file)?;
            }
            self.create_authority(layout)?;
            first.save(layout)?;
            layout.install(settings)
        };
        write().map_err(Failure::Local)
    }

    fn create_authority(&self, layout: &Layout) -> anyhow::Result<()> {
        let names = [CA_KEY, CA_CERTIFICATE];
        let exists = names.iter().all(|name| layout.keys.join(name).exists());
        match &self.authority {
            Some(dir) => {
                Authority::open(dir)?;
                let is_same = || fs::read(dir.join(CA_KEY)).ok() == fs::read(layout.keys.join(CA_KEY)).ok();
                anyhow::ensure!(
                    !exists || is_same(),
                    "{} has another authority already: remove that directory, unless a node uses it",
                    layout.keys.display()
                );
                for name in names {
                    layout.write(&layout.keys.join(name), fs::read(dir.join(name))?)?;
                }
            }
            None if exists => drop(Authority::open(&layout.keys)?),
            None => authority::create(&layout.keys)?,
        }
        layout.create_private_dir(&layout.keys)
    }
}

/// Also takes a pasted URL, capitals, a final dot and international letters.
fn parse_domain(text: &str) -> Result<String, String> {
    let bare = text.split_once("://").map_or(text, |(_, rest)| rest).trim();
    let url = Url::parse(&format!("https://{bare}")).ok();
    let url = url.filter(|url| url.port().is_none() && url.path() == "/" && url.username().is_empty());
    let domain = url.as_ref().and_then(Url::domain);
    let domain = domain.and_then(|it| crate::cli::cert::host(it.trim_end_matches('.')).ok());
    domain.ok_or_else(|| "expected one name without a port or a path, such as chat.example.com".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_domain_is_read_as_people_type_it() {
        for text in ["Chat.Example.com", "https://chat.example.com/", " chat.example.com. "] {
            assert_eq!(parse_domain(text).as_deref(), Ok("chat.example.com"), "{text}");
        }
        assert_eq!(parse_domain("bücher.example").as_deref(), Ok("xn--bcher-kva.example"));
        for text in [
            "",
            "10.0.0.1",
            "*.example.com",
            "a.example:8443",
            "a.example/chat",
            "a.example,b.example",
            "me@a.example",
        ] {
            assert!(parse_domain(text).is_err(), "{text}");
        }
    }
}
