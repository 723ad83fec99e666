//! `quorate init`: sets up the first node of a cluster.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use clap::ArgGroup;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::Client;
use quorate_state_machine::settings::SETTINGS;
use quorate_storage::node_dir::{NodeDir, OfflineDir};
use raft_node::backup::destination::absolute_place;
use raft_node::backup::restore::data_dir::Restored;
use raft_node::backup::restore::inherited::Inherited;
use raft_node::keys::authority::{self, Authority};
use raft_node::keys::dir::{CA_CERTIFICATE, CA_KEY, JOINED, MEMBERS, NODE_CERTIFICATE, check_data_is_there};
use serde::Serialize;
use serde_json::json;
use toml::Table;

use super::backup_key::{self, BackupKey};
use super::domain::{self, Domain, DomainArgs};
use super::first_settings::FirstSettings;
use super::first_use::{self, NextSteps};
use super::layout::{Drafts, Layout, new_secret};
use super::local::LocalNode;
use super::network::{Ports, own_address};
use super::restore::{self, Remaining, RestoreArgs};
use super::service::{self, Temporary};
use super::{Machine, POLL_INTERVAL, trial};
use crate::cli::interrupt::or_interrupted;
use crate::cli::serve::settings::read_file;

const RECORD_TIMEOUT: Duration = Duration::from_secs(5);
const BACKUPS_HINT: &str = "For backups, copy the file backup-key from beside the settings to a safe place, and run \
    `quorate backup schedule`.";

const HELP: &str = "\
The command turns on authentication, TLS and limits for users. It writes a key for backups and a
commented configuration file. If Quorate was installed as a package, the systemd service is started.
The command prints a link for creating the first admin account, and the commands for two more
machines. If you run init again, it overwrites nothing and prints the remaining steps.

With --restore, the new cluster begins with the data of a backup. First stop all nodes of the old
cluster, unless this is a --trial. The command lists what is still off afterwards, such as hooks and
e-mail. If it is interrupted, repeat it.

Examples:
  quorate init --domain chat.example.com                    # HTTPS from Let's Encrypt, on port 443
  quorate init --domain chat.example.com --company          # with a safe policy from the start
  quorate init --domain chat.example.com --behind-proxy 10.0.0.9
  quorate init --dir trial --address 127.0.0.1              # a first look, without root
  quorate init --restore s3://backups/chat --key-file KEY   # after all machines are lost
  quorate init --restore s3://backups/chat --trial --until 2026-01-31T13:04Z";

#[derive(Debug, clap::Args)]
#[command(after_help = HELP, group(ArgGroup::new("named").args(["domain", "restore"]).multiple(true)))]
pub(crate) struct Init {
    #[command(flatten)]
    domain: DomainArgs,
    /// Begin with the policy's safe values for a company, such as long passwords and a second factor for admins.
    /// Without this flag, the page that creates the first admin proposes them
    #[arg(long, conflicts_with_all = ["adopt", "restore"])]
    company: bool,
    /// Add automatic certificates and join tokens to a cluster that was set up by hand. Run this on one voting node; it
    /// only creates the directory for `serve --keys-dir`. Each other node then fetches its keys with `quorate join` and
    /// a token from `quorate node token create --adopt`
    #[arg(long, conflicts_with_all = ["domain", "address", "client_port", "peer_port", "set", "restore", "key_file"])]
    adopt: bool,
    /// Directory with the cluster's existing ca.crt and ca.key. Give it with --adopt if the nodes already use TLS
    /// between them
    #[arg(long, value_name = "DIR", requires = "adopt")]
    authority: Option<std::path::PathBuf>,
    #[command(flatten)]
    restore: RestoreArgs,
    #[command(flatten)]
    machine: Machine,
}

/// What the command prints as JSON.
#[derive(Serialize)]
struct Printed<'a> {
    #[serde(flatten)]
    steps: &'a NextSteps,
    #[serde(skip_serializing_if = "Option::is_none")]
    restored: Option<&'a Restored>,
    #[serde(flatten)]
    remaining: Option<&'a Remaining>,
}

impl Init {
    pub(crate) async fn run(self, output: &Output) -> Result<(), Failure> {
        let trial_dir = self.restore.trial.then_some(Path::new(trial::DIR));
        let layout = Layout::of(self.machine.dir.as_deref().or(trial_dir))?;
        if self.adopt {
            let file = read_file(&layout.config).ok();
            let settings = file.and_then(|(_, text)| text.parse::<toml::Table>().ok());
            if self.authority.is_none() && settings.is_some_and(|all| all.contains_key("peer_tls_ca")) {
                let why =
                    "the nodes use TLS between them: give --authority with the directory of their ca.crt and ca.key";
                return Err(Failure::Usage(why.to_owned()));
            }
            let created = layout.lock().and_then(|_lock| self.create_authority(&layout, output));
            created.map_err(Failure::Local)?;
            return output.value(&json!({ "keys_dir": layout.keys }), || layout.adoption_steps());
        }
        let is_repeated = layout.config.exists();
        if is_repeated && layout.keys.join(restore::REQUEST).exists() {
            self.restore.check_settings(&layout, &self.machine.set)?;
        }
        let key = self.restore.given_key(self.machine.file("backup_key_file"))?;
        let credentials_file = self.machine.file("bucket_credentials_file");
        let restored = Box::pin(self.restore.fill(&layout, key.as_ref(), credentials_file, output)).await?;
        let set_up = self.set_up(&layout, is_repeated, key.as_ref(), restored.as_ref(), output);
        Box::pin(set_up).await.map_err(|failure| match &restored {
            Some(restored) if !matches!(failure, Failure::Exit(_)) => {
                output.warn(
                    "restored",
                    &restored.describe().replace(".\n", "\n").replace('\n', ". "),
                );
                failure.with_hint("the data is restored: repeat the command to go on".to_owned())
            }
            _ => failure,
        })
    }

    /// Writes the files unless they exist, starts the node, and prints the next steps.
    async fn set_up(
        &self,
        layout: &Layout,
        is_repeated: bool,
        key: Option<&BackupKey>,
        restored: Option<&Restored>,
        output: &Output,
    ) -> Result<(), Failure> {
        let is_restored = self.restore.source().is_some() || NodeDir::has_seed_in(&layout.data);
        if !is_repeated {
            check_data_is_there(&layout.keys, &layout.data).map_err(Failure::Local)?;
            self.install(layout, key, output).await?;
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
        if service::is_installed(layout) {
            if let Some(from) = self.restore.source() {
                service::allow_backups_in(&absolute_place(from)).map_err(Failure::Local)?;
            }
            service::start().map_err(Failure::Local)?;
        } else if OfflineDir::hold(&node.config.data_dir).is_ok() {
            temporary = Some(Temporary::start(layout).map_err(Failure::Local)?);
        }
        let start = match temporary {
            Some(_) => service::how_to_start(layout),
            None => format!("The node runs. Its settings are in {}.", layout.config.display()),
        };
        let restored_text = restored.map_or(String::new(), |it| it.describe() + "\n\n");
        let finish = async {
            await_member(&node, &client, temporary.as_mut(), output).await?;
            if NodeDir::is_trial_in(&node.config.data_dir) {
                let attended = temporary.as_mut().filter(|_| self.machine.dir.is_none());
                let text = trial::describe(layout, &node.url, attended.is_some());
                let printed = json!({ "url": node.url, "config": layout.config, "restored": restored });
                let Some(running) = attended else {
                    drop(temporary.take());
                    return output.value(&printed, || restored_text + &text);
                };
                output.value(&printed, || restored_text + &text)?;
                return Err(Failure::Local(running.await_end().await));
            }
            let steps = &first_use::prepare(&node, &client, self.company, output).await?;
            domain::record(&node, &client).await?;
            let remaining = match is_restored {
                true => Some(self.restore.finish(&client, node.config.id, output).await?),
                false => None,
            };
            drop(temporary.take());
            let remaining = remaining.as_ref();
            let mut text = format!("{restored_text}{start}\n{}", steps.describe(self.machine.dir.is_some()));
            if let Some(remaining) = remaining {
                let from = self.restore.source().unwrap_or_default();
                text += &format!("\n\n{}", remaining.describe(from));
            }
            if !is_repeated && self.machine.file("bucket_credentials_file").is_some() {
                let copy = layout.config.with_file_name(restore::CREDENTIALS);
                text += &format!(
                    "\n\nThe node reads its copy of the bucket's credentials, {}.",
                    copy.display()
                );
            }
            if !remaining.is_some_and(Remaining::has_backups) {
                text += &format!("\n\n{BACKUPS_HINT}");
            }
            let printed = Printed {
                steps,
                restored,
                remaining,
            };
            output.value(&printed, || text)
        };
        // A signal must also end the temporary node.
        or_interrupted(Box::pin(finish)).await
    }

    /// Opens the ports, and checks that the domain leads to them. Returns them with the settings of the domain.
    async fn addresses(&self, domain: Option<Domain>, output: &Output) -> Result<(Ports, Table), Failure> {
        let machine = &self.machine;
        let default_port = domain.as_ref().and_then(Domain::served_port);
        let served = domain.as_ref().filter(|_| default_port.is_some());
        let host = match &machine.address {
            Some(host) => host.clone(),
            None => own_address(served.map(|domain| &*domain.name)).await?,
        };
        let client_port = machine.client_port.map_or(default_port.unwrap_or(7101), u16::from);
        let ports = Ports::open(host, client_port, machine.peer_port.map_or(7201, u16::from), true).await?;
        if let Some(domain) = served.filter(|_| !self.domain.skip_dns_check)
            && let Err(why) = ports.check_domain(&domain.name).await
        {
            if !domain.is_inherited {
                let advice = "correct the name, its DNS record or the firewall, or give --skip-dns-check";
                return Err(Failure::conflict(format!("{why}: {advice}")));
            }
            output.warn(
                "domain",
                &format!("{why}: give the name the addresses of the new machines"),
            );
        }
        Ok((ports, domain.map_or_else(Table::new, |it| it.settings(client_port))))
    }

    /// Checks everything, and then writes the files.
    async fn install(&self, layout: &Layout, key: Option<&BackupKey>, output: &Output) -> Result<(), Failure> {
        let is_seed = NodeDir::has_seed_in(&layout.data);
        if layout.has_data() && !is_seed {
            return Err(layout.occupied());
        }
        if NodeDir::has_unfinished_seed_in(&layout.data) {
            let why = format!("a restore into {} was interrupted: repeat it", layout.data.display());
            return Err(Failure::conflict(why));
        }
        let former = is_seed.then(|| Inherited::read(&layout.data)).transpose();
        let (former, is_trial) = (former.map_err(Failure::Local)?, NodeDir::is_trial_in(&layout.data));
        let restored = former
            .as_ref()
            .filter(|it| self.restore.source().is_some() || it.site.is_some());
        let (ports, of_domain) = match is_trial {
            true => trial::settings(&self.machine).await?,
            false => self.addresses(self.domain.choose(restored)?, output).await?,
        };

        let mut settings = toml::toml! {
            id = 1
            auth = "on"
            replace_if_damaged = true
            user_rate_limit = 50
            user_rate_burst = 500
        };
        settings.extend(of_domain);
        settings.extend(ports.settings());
        let mut set = |key: &str, value: String| settings.insert(key.to_owned(), value.into());
        let member = format!("1={}={}", ports.addresses.peer_addr, ports.addresses.client_url);
        set("initial_cluster", member);
        let (mut drafts, root_token) = (Drafts::default(), fs::read(layout.config.with_file_name("root-token")));
        set(
            "root_token_file",
            drafts.add(root_token.unwrap_or_else(|_| new_secret()))?,
        );
        // A trial gets nothing with which it could open or reach the real backups.
        if !is_trial {
            let key = backup_key::choose(layout, key, former.as_ref(), output)?;
            set("backup_key_file", drafts.add(key)?);
            let kept = || fs::read_to_string(layout.config.with_file_name(restore::CREDENTIALS)).ok();
            let credentials = self.restore.bucket_credentials(output)?;
            if let Some(credentials) = credentials.or_else(|| kept().filter(|_| is_seed)) {
                set("bucket_credentials_file", drafts.add(credentials)?);
            }
        }
        layout.complete(&mut settings, &self.machine.set)?;
        let first = match &former {
            Some(former) if is_trial || former.version < SETTINGS => FirstSettings::default(),
            _ => FirstSettings::take_from(&mut settings)?,
        };
        // A restored cluster keeps its stored settings, so the operator's choice can only win in the file.
        let is_stored = |key: &str| {
            former
                .as_ref()
                .is_some_and(|it| it.settings.contains_key(&key.replace('_', "-")))
        };
        settings.extend(self.machine.set.iter().filter(|(key, _)| is_stored(key)).cloned());

        let write = || {
            let _lock = layout.lock()?;
            anyhow::ensure!(!layout.config.exists(), "another command has just set up a node here");
            // After a restore or a recovery, a new authority keeps the former cluster's nodes and tokens out.
            let former = [CA_KEY, CA_CERTIFICATE, NODE_CERTIFICATE, MEMBERS, JOINED];
            // A copy of the given authority's key would stay when the node is removed.
            let is_given = |name: &&str| self.has_given_key(layout) && [CA_KEY, CA_CERTIFICATE].contains(name);
            let former = Vec::from_iter(former.into_iter().filter(|name| !is_given(name)));
            Layout::set_aside(former.iter().map(|name| (layout.keys.join(name), None)), output)?;
            let request = layout.keys.join(restore::REQUEST);
            if self.restore.source().is_none() && request.exists() {
                fs::remove_file(request)?;
            }
            self.create_authority(layout, output)?;
            first.save(layout)?;
            self.restore.note_settings(layout, &self.machine.set)?;
            layout.install(settings, output)
        };
        write().map_err(Failure::Local)
    }

    /// Returns whether the keys directory already has the key of `--authority`.
    fn has_given_key(&self, layout: &Layout) -> bool {
        let key_in = |dir: &std::path::Path| fs::read(dir.join(CA_KEY)).ok();
        (self.authority.as_ref()).is_some_and(|dir| key_in(dir) == key_in(&layout.keys))
    }

    fn create_authority(&self, layout: &Layout, output: &Output) -> anyhow::Result<()> {
        let names = [CA_KEY, CA_CERTIFICATE];
        let exists = names.iter().all(|name| layout.keys.join(name).exists());
        match &self.authority {
            Some(dir) => {
                Authority::open(dir)?;
                anyhow::ensure!(
                    !exists || self.has_given_key(layout),
                    "{} has another authority already: remove that directory, unless a node uses it",
                    layout.keys.display()
                );
                for name in names {
                    let (file, content) = (layout.keys.join(name), fs::read(dir.join(name))?);
                    Layout::set_aside([(file.clone(), Some(&content[..]))], output)?;
                    layout.write(&file, content)?;
                }
            }
            None if exists => drop(Authority::open(&layout.keys)?),
            None => {
                Layout::set_aside(names.map(|name| (layout.keys.join(name), None)), output)?;
                authority::create(&layout.keys)?;
            }
        }
        layout.create_private_dir(&layout.keys)
    }
}

/// Waits until the node is ready, and has recorded that it is a member. A temporary node might end before that.
async fn await_member(
    node: &LocalNode,
    client: &Client,
    temporary: Option<&mut Temporary<'_>>,
    output: &Output,
) -> Result<(), Failure> {
    let ready = service::await_ready(client, temporary, output).await;
    ready.map_err(Failure::Local)?;
    let (members, began) = (node.keys.dir.join(MEMBERS), Instant::now());
    while !members.exists() && began.elapsed() < RECORD_TIMEOUT {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
