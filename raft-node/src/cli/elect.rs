//! `quorate elect`: a command that runs while its candidate leads, and no longer. `lock/run` ends it in time.

use std::ffi::OsString;
use std::time::Duration;

use quorate_client::wire::{Election, PutCandidate};
use quorate_client::{Candidacy, Client};
use serde_json::Value;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use super::exit::Failure;
use super::following::{Outage, until_ctrl_c};
use super::lock::run::bounds::{Bounds, TTL_MIN};
use super::lock::run::renewals::{Claim, NEWS, News, Renewals};
use super::lock::run::tenure::{Outcome, Tenure};
use super::lock::run::{RELEASE_WITHIN, clock};
use super::lock::{default_owner, ms, parse_json, parse_ttl};
use super::output::{Output, visible_name};
use super::signals::{Signals, exit_by};

const EXAMPLES: &str = "\
Examples:
  quorate elect billing -- ./biller             on each machine; one of them runs it
  quorate elect billing --data '{\"url\": \"http://10.0.0.5:8080\"}' -- ./biller
  quorate elect billing --show
  quorate elect billing --watch

The candidate that came first leads; the others wait without a time limit. When the command ends, the next one leads.
If the lead is lost or cannot be renewed, the command is ended as `quorate lock run --help` describes, and elect ends
with 1. Have a service manager start it again.

The command gets QUORATE_LOCK (the election) and QUORATE_LOCK_TOKEN, to guard its writes with If-Lock or --if-lock.

Exit codes: those of `quorate lock run`.";

/// Before the next try, if the lead could not be confirmed.
const AGAIN_AFTER: Duration = Duration::from_millis(100);
/// After the election's stream has failed.
const WATCH_AGAIN_AFTER: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, group = clap::ArgGroup::new("what").required(true),
          override_usage = "quorate elect [OPTIONS] <ELECTION> -- <COMMAND>...\n       quorate elect <ELECTION> --show|--watch")]
pub(crate) struct Elect {
    election: String,
    /// The candidate's name, which no other process may have. Default: user@host:pid and a random part
    #[arg(long, conflicts_with_all = ["show", "watch"])]
    id: Option<String>,
    /// After so long without a sign of life, the next candidate leads: 1s to 60m
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_ttl, conflicts_with_all = ["show", "watch"])]
    ttl: Duration,
    /// What others see beside the name: any JSON
    #[arg(long, value_name = "JSON", value_parser = parse_json, conflicts_with_all = ["show", "watch"])]
    data: Option<Value>,
    /// Only show the leader and the candidates
    #[arg(long, group = "what")]
    show: bool,
    /// Only print the leader now and after each change, until ctrl-c
    #[arg(long, group = "what")]
    watch: bool,
    /// The command and its arguments
    #[arg(last = true, group = "what", value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// The candidate leads.
struct Lead {
    claim: Claim,
    token: u64,
    /// When the last heartbeat was sent, and until when the lead is certain.
    asked: Duration,
    certain: Duration,
}

impl Elect {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        if self.show {
            let election = client.election(&self.election).await?;
            let header = ["candidate", "leads with token", "expires in ms", "data"];
            return output.table(&election, &header, || rows(&election));
        }
        if self.watch {
            return until_ctrl_c(self.follow(&client, output)).await;
        }
        if self.ttl < TTL_MIN {
            return Err(Failure::Usage("elect needs a ttl of at least 1 s".into()));
        }
        Box::pin(self.stand(&client, output)).await
    }

    async fn follow(&self, client: &Client, output: &Output) -> Result<(), Failure> {
        let (mut watch, mut outage) = (client.watch_election(&self.election)?, Outage::new(output));
        let mut shown = None;
        loop {
            if let Some(election) = outage.outlast(watch.next().await)?
                && shown.replace(election.rev) != Some(election.rev)
            {
                output.value(&election, || line(&election))?;
            }
        }
    }

    async fn stand(&self, client: &Client, output: &Output) -> Result<(), Failure> {
        let mut signals = Signals::listen().map_err(Failure::local)?;
        let children = signal(SignalKind::child()).map_err(Failure::local)?;
        let id = self.id.clone().unwrap_or_else(default_id);
        let terms = PutCandidate {
            ttl_ms: ms(self.ttl),
            data: self.data.clone(),
        };
        let bounds = Bounds::of(self.ttl);
        let quickly = client.with_times(RELEASE_WITHIN, RELEASE_WITHIN);
        // A candidate that is left behind, here or below, ends by its ttl.
        let candidacy = tokio::select! {
            biased;
            entered = Candidacy::enter(client, &self.election, &id, terms.clone()) => entered?,
            signal = signals.next() => return Err(exit_by(signal)),
        };
        let lead = tokio::select! {
            biased;
            signal = signals.next() => Err(exit_by(signal)),
            lead = self.lead(client, &candidacy, &id, &terms, bounds) => lead,
        };
        let lead = match lead {
            Ok(lead) => lead,
            Err(failure) => {
                let _ = tokio::time::timeout(RELEASE_WITHIN, candidacy.resign()).await;
                return Err(failure);
            }
        };
        // From here on the renewals count by a clock that goes on while the machine sleeps.
        drop(candidacy);
        let (news, told) = mpsc::channel(NEWS);
        let watching = tokio::spawn(deposed(client.clone(), self.election.clone(), lead.token, news.clone()));
        let renewing = tokio::spawn(Renewals::new(client, lead.claim, bounds)?.run(lead.asked, news));
        let tenure = Tenure {
            kind: "the lead of",
            name: &self.election,
            token: lead.token,
            command: &self.command,
        };
        let Outcome { code, left } = tenure.hold(bounds, lead.certain, told, &mut signals, children).await;
        watching.abort();
        // The task ends because nobody listens. A heartbeat that came after the withdrawal would enter again.
        let _ = renewing.await;

        if let Some(left) = left {
            output.warn("left", &format!("{left}; the lead is not given up, it ends by its ttl"));
            return Err(code.err().unwrap_or(Failure::Exit(1)));
        }
        if let (Err(error), Ok(_)) = (quickly.delete_candidate(&self.election, &id).await, &code) {
            output.warn(
                "unavailable",
                &format!("failed to give the lead up, its ttl will: {error}"),
            );
        }
        match code? {
            0 => Ok(()),
            code => Err(Failure::Exit(code)),
        }
    }

    /// Waits until the candidate leads, with enough of its time left to start the command.
    async fn lead(
        &self,
        client: &Client,
        candidacy: &Candidacy,
        id: &str,
        terms: &PutCandidate,
        bounds: Bounds,
    ) -> Result<Lead, Failure> {
        let quickly = client.with_times(bounds.renew_every, bounds.attempt);
        loop {
            let token = candidacy.elected().await?;
            let claim = Claim::Lead {
                election: self.election.clone(),
                id: id.to_owned(),
                terms: terms.clone(),
                token,
            };
            let asked = clock::now();
            if let News::Certain(certain) = claim.renew(&quickly).await
                && clock::now() < bounds.term_at(certain)
            {
                return Ok(Lead {
                    claim,
                    token,
                    asked,
                    certain,
                });
            }
            tokio::time::sleep(AGAIN_AFTER).await;
        }
    }
}

/// Tells at once when somebody has removed the candidate. The renewals would notice up to a third of the ttl later.
async fn deposed(client: Client, election: String, token: u64, news: mpsc::Sender<News>) {
    let Ok(mut watch) = client.watch_election(&election) else {
        return;
    };
    let is_over = |seen: Election| seen.leader.is_none_or(|leader| leader.token != token);
    loop {
        match watch.next().await.map(is_over) {
            // The event may come from a node that is behind.
            Ok(true) if client.election(&election).await.is_ok_and(is_over) => break,
            Ok(_) => {}
            Err(_) => tokio::time::sleep(WATCH_AGAIN_AFTER).await,
        }
    }
    let _ = news
        .send(News::Lost(format!("the lead of \"{election}\" is lost")))
        .await;
}

/// Containers may share user, host name and process id, and two candidates with one id would both lead.
fn default_id() -> String {
    let mut owner = default_owner();
    owner.retain(|c| c.is_ascii_graphic() && c != '/');
    format!(
        "{}-{:08x}",
        &owner[owner.len().saturating_sub(100)..],
        rand::random::<u32>()
    )
}

fn rows(election: &Election) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    for candidate in &election.candidates {
        let leader = election.leader.as_ref().filter(|leader| leader.id == candidate.id);
        rows.push(vec![
            candidate.id.clone(),
            leader.map(|leader| leader.token.to_string()).unwrap_or_default(),
            candidate.expires_in_ms.to_string(),
            candidate.data.as_ref().map(Value::to_string).unwrap_or_default(),
        ]);
    }
    rows
}

fn line(election: &Election) -> String {
    let leader = match &election.leader {
        Some(leader) => format!("{} leads with token {}", visible_name(&leader.id), leader.token),
        None => "nobody leads".to_owned(),
    };
    format!(
        "rev {}: {leader}; candidates: {}",
        election.rev,
        election.candidates.len()
    )
}
