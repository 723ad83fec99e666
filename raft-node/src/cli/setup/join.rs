//! `quorate join`: sets up a further node with a token.

use std::io::{IsTerminal, Read};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::status_line::StatusLine;
use quorate_client::secret;
use quorate_client::wire::Cluster;
use quorate_state_machine::VERSION_MAX;
use raft_node::enrolment::protocol::{self, Addresses, Answer, Grant, Refusal, Request, file_settings};
use raft_node::enrolment::roster::{ROSTER_KEY, Roster};
use raft_node::enrolment::token::{Role, TEXT_BYTES_MAX, Token};
use raft_node::keys::checksum;
use raft_node::keys::dir::{
    CA_CERTIFICATE, CA_KEY, HTTPS_CERTIFICATE, JOINED, Joined, MEMBERS, NODE_CERTIFICATE, joined,
};
use serde_json::json;

use super::layout::{Drafts, Layout};
use super::local::LocalNode;
use super::network::Ports;
use super::{Machine, POLL_INTERVAL, service};
use crate::cli::root_data;

/// How long the members are asked again, as during an election.
const ASK_TIMEOUT: Duration = Duration::from_secs(15);
/// How long the command waits for a node whose progress does not change.
const STALL_TIMEOUT: Duration = Duration::from_mins(10);

const HELP: &str = "\
The node gets its id, its certificate and the cluster's settings. If Quorate was installed as a package, the systemd
service is started, and the command waits until the node has all data. If the command is interrupted, repeat it with the
same token.

The second node of a cluster serves clients at once, but becomes a voter only when a third node has
joined.

Examples:
  quorate join qj1_…
  quorate join - <token.txt          # keeps the token out of the shell's history";

#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub(crate) struct Join {
    /// The token from `quorate init` or `quorate node token create`, or `-` for standard input
    #[arg(id = "join-token", value_name = "TOKEN", default_value = "-")]
    text: String,
    #[command(flatten)]
    machine: Machine,
}

impl Join {
    pub(crate) async fn run(self, timeout: Option<Duration>, output: &Output) -> Result<(), Failure> {
        let (layout, token) = (Layout::of(self.machine.dir.as_deref())?, self.read_token()?);
        let earlier = joined(&layout.keys).filter(|it| it.token == token.secret.id());
        let is_installed = layout.config.exists() && earlier.as_ref().is_some_and(|it| !it.has_adopted);
        if is_installed {
            layout.warn_of_repeat(output);
        } else {
            let claim = earlier.map_or_else(|| hex::encode(rand::random::<[u8; 16]>()), |it| it.claim);
            let applicant = Applicant {
                token,
                claim,
                timeout: timeout.unwrap_or(ASK_TIMEOUT),
                output,
            };
            if self.install(&layout, &applicant).await? == Role::Adopts {
                return output.value(&json!({ "keys_dir": layout.keys }), || layout.adoption_steps());
            }
        }
        let node = LocalNode::read(&layout.config)?.ok_or_else(|| layout.occupied())?;
        let (id, has_service) = (node.config.id, service::is_installed(&layout));
        let text = if has_service {
            // The other members answer. Without them, `backup status` later says what this node lacks.
            let schedule = node.client()?.backups().await.ok().and_then(|it| it.schedule);
            if let Some(schedule) = schedule {
                service::allow_backups_in(&schedule.place).map_err(Failure::Local)?;
            }
            service::start().map_err(Failure::Local)?;
            await_joined(&node, timeout, output).await?
        } else {
            let start = service::how_to_start(&layout);
            format!("Node {id} is set up, and joins when it starts.\n{start}")
        };
        let done = json!({ "id": id, "config": layout.config, "started": has_service });
        output.value(&done, || text)
    }

    fn read_token(&self) -> Result<Token, Failure> {
        let (mut bytes, stdin) = (Vec::new(), std::io::stdin());
        if self.text != "-" {
            bytes.extend(self.text.as_bytes());
        } else if stdin.is_terminal() {
            eprint!("token: ");
            let line = stdin.lines().next().transpose().map_err(Failure::local)?;
            bytes.extend(line.unwrap_or_default().bytes());
        } else {
            let mut limited = stdin.take(TEXT_BYTES_MAX as u64);
            limited.read_to_end(&mut bytes).map_err(Failure::local)?;
        }
        let parsed = String::from_utf8_lossy(&secret::decoded(&bytes)).parse();
        parsed.map_err(|why: &str| Failure::Usage(why.to_owned()))
    }

    /// Checks the token and this machine. Only then it uses the token up, and writes the files.
    async fn install(&self, layout: &Layout, applicant: &Applicant<'_>) -> Result<Role, Failure> {
        let (machine, (offer, own)) = (&self.machine, applicant.ask(None).await?);
        let host = machine.address.clone().unwrap_or_else(|| own.to_string());
        if offer.role == Role::Adopts {
            if layout.keys.join(NODE_CERTIFICATE).exists() {
                let why = format!("a node uses the keys in {} already", layout.keys.display());
                return Err(Failure::conflict(why));
            }
            let addresses = Addresses {
                host,
                ..Addresses::default()
            };
            applicant.fetch_keys(layout, offer.role, addresses).await?;
            return Ok(offer.role);
        }
        if layout.config.exists() || layout.has_data() {
            return Err(layout.occupied());
        }
        let client_port = machine.client_port.map_or(offer.client_port, u16::from);
        let peer_port = machine.peer_port.map_or(offer.peer_port, u16::from);
        let ports = Ports::open(host, client_port, peer_port, offer.has_client_tls).await?;
        if let Some(domain) = &offer.domain
            && let Err(why) = ports.check_domain(domain).await
        {
            let advice = "add this machine to the name's DNS records, so that people reach it when another one fails";
            applicant.output.warn("domain", &format!("{why}: {advice}"));
        }
        let addresses = ports.addresses.clone();
        let mut grant = applicant.fetch_keys(layout, offer.role, addresses).await?;

        let (mut settings, mut drafts) = (grant.settings, Drafts::default());
        for (_, path) in file_settings(&mut settings) {
            *path = drafts.add(grant.files.remove(path).unwrap_or_default())?;
        }
        settings.extend(ports.settings());
        // The node that this one replaces may have had the same URL.
        grant.member_urls.retain(|url| *url != ports.addresses.client_url);
        settings.insert("join".to_owned(), grant.member_urls.join(",").into());
        settings.extend(grant.id.map(|id| ("id".to_owned(), id.cast_signed().into())));
        layout.complete(&mut settings, &machine.set).map_err(resumable)?;
        for key in ["tls_optional", "cluster_version_max"] {
            if settings.contains_key(key) {
                let text =
                    format!("this node gets {key} from the cluster: remove it here too when you remove it there");
                applicant.output.warn("temporary_setting", &text);
            }
        }
        layout
            .install(settings, applicant.output)
            .map_err(Failure::Local)
            .map_err(resumable)?;
        Ok(offer.role)
    }
}

fn resumable(failure: Failure) -> Failure {
    failure.with_hint("to go on, repeat the command on this machine with the same token".to_owned())
}

/// This machine's side of the exchange with the cluster.
struct Applicant<'a> {
    token: Token,
    claim: String,
    timeout: Duration,
    output: &'a Output,
}

impl Applicant<'_> {
    /// Asks the members in turn, until one gives an answer or a final refusal.
    async fn ask(&self, addresses: Option<Addresses>) -> Result<(Answer, IpAddr), Failure> {
        let request = Request {
            secret: self.token.secret.clone(),
            claim: self.claim.clone(),
            version_max: VERSION_MAX,
            addresses,
        };
        let (began, mut status) = (Instant::now(), StatusLine::new(self.output.format()));
        loop {
            let (mut causes, mut may_pass) = (Vec::new(), false);
            for addr in &self.token.peer_addrs {
                let (why, is_temporary) = match protocol::ask(&self.token, addr, &request).await {
                    Ok(answer) => return Ok(answer),
                    Err(Refusal::Final(why)) => return Err(Failure::conflict(why)),
                    Err(Refusal::WrongNode(why)) => (why, false),
                    Err(Refusal::Temporary(why)) => (why, true),
                };
                causes.push(format!("{addr}: {why}"));
                may_pass |= is_temporary;
            }
            if !may_pass || began.elapsed() >= self.timeout {
                let why = format!("failed to join through {}", causes.join("; "));
                return Err(Failure::unavailable(why));
            }
            status.report("waiting for the cluster");
            tokio::time::sleep(POLL_INTERVAL.mul_f64(1.0 + rand::random::<f64>())).await;
        }
    }

    /// Uses the token up, and writes the directory of keys.
    async fn fetch_keys(&self, layout: &Layout, role: Role, addresses: Addresses) -> Result<Grant, Failure> {
        let _lock = layout.lock().map_err(Failure::Local)?;
        let write = |name: &str, text: &str| layout.write(&layout.keys.join(name), text).map_err(Failure::Local);
        let progress = Joined {
            token: self.token.secret.id(),
            claim: self.claim.clone(),
            replaces: match role {
                Role::Replaces(old) => Some(old),
                _ => None,
            },
            has_adopted: role == Role::Adopts,
        };
        // The claim is on the disk first, because the answer may be lost.
        let is_first_attempt = !layout.keys.join(JOINED).exists();
        if joined(&layout.keys).is_none_or(|earlier| earlier.token != progress.token) {
            Layout::set_aside([(layout.keys.join(JOINED), None)], self.output).map_err(Failure::Local)?;
        }
        write(JOINED, &checksum::add_to_json(&json!(progress).to_string()))?;
        let answer = self.ask(Some(addresses)).await;
        if is_first_attempt && matches!(answer, Err(Failure::Detected(409, ..))) {
            drop(std::fs::remove_file(layout.keys.join(JOINED)).and_then(|()| std::fs::remove_dir(&layout.keys)));
        }
        let grant = answer?.0.grant;
        let grant = grant.ok_or_else(|| Failure::unavailable("the cluster's answer has no keys".to_owned()))?;
        let names = [CA_CERTIFICATE, CA_KEY, HTTPS_CERTIFICATE, NODE_CERTIFICATE, MEMBERS];
        // An earlier node on this machine may have left them.
        let files = names.map(|name| (layout.keys.join(name), grant.keys.get(name).map(String::as_bytes)));
        Layout::set_aside(files, self.output)
            .map_err(Failure::Local)
            .map_err(resumable)?;
        for name in names {
            if let Some(text) = grant.keys.get(name) {
                write(name, text).map_err(resumable)?;
            }
        }
        Ok(grant)
    }
}

/// Waits until the node has the role that it can have now, and describes that.
async fn await_joined(node: &LocalNode, timeout: Option<Duration>, output: &Output) -> Result<String, Failure> {
    let (client, mut status) = (node.client()?, StatusLine::new(output.format()));
    let (began, mut last) = (Instant::now(), (String::new(), Instant::now()));
    loop {
        let waits_for = match service::obstacle(&client).await {
            Some(_) if !service::is_active() => {
                let why = format!("the node has ended: {}", service::SEE_JOURNAL);
                return Err(Failure::unavailable(why));
            }
            Some(_) if began.elapsed() < service::USUAL_START => "the node is starting".to_owned(),
            Some(why) => format!("the node is not ready yet: {why}"),
            None => {
                let roster = root_data::read(&client, ROSTER_KEY).await?.unwrap_or_default();
                match outcome(&client.cluster().await?, &roster, &node.config.advertise_peer_addr) {
                    Some(text) => return Ok(text),
                    None => "the node serves, and waits for its vote".to_owned(),
                }
            }
        };
        status.report(&waits_for);
        if waits_for != last.0 {
            last = (waits_for, Instant::now());
        }
        if timeout.map_or(last.1.elapsed() > STALL_TIMEOUT, |timeout| began.elapsed() > timeout) {
            return Err(Failure::unhealthy(format!(
                "{}. It goes on by itself: see `quorate status` and the leader's log",
                last.0
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn outcome(cluster: &Cluster, roster: &Roster, peer_addr: &str) -> Option<String> {
    let running = || cluster.nodes.iter().filter(|node| node.state != "unreachable");
    let own = running().find(|node| node.peer_addr == peer_addr)?;
    let voters = cluster.nodes.iter().filter(|node| node.role == "voter").count();
    let non_voters = running().filter(|node| node.role != "voter");
    let waiting = non_voters.filter(|node| roster.will_vote(node.id)).count();
    let role = match own.replica {
        false if own.role == "voter" => format!("one of {voters} voters"),
        true if !roster.will_vote(own.id) => "a read replica".to_owned(),
        true if voters + waiting < 3 => "serving. It votes when the third machine has joined".to_owned(),
        _ => return None,
    };
    Some(format!("Node {} has joined, and is {role}.", own.id))
}
