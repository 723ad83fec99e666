//! Asks the issuers whether they still vouch for the users of Matrix apps, while this node is the leader.
//!
//! The rules are in [`quorate_state_machine::accounts::issuers::renewal`]. Only a clear refusal ends a session, because
//! an app may delete its encryption keys then. Every other failure is tried again until the session's latest end.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant, SystemTime};

use futures::future::join_all;
use quorate_state_machine::accounts::issuers::renewal::{
    DueRenewal, ListDueRenewals, RefreshToken, RenewLogin, RenewalStep,
};
use quorate_state_machine::{Caller, Conditions, Envelope, SpaceId};
use tokio::sync::Semaphore;

use super::exchange::{self, Fault, Tokens};
use super::{check_client, merge, ttl_ms_of, user_info};
use crate::auth::issuers::discovery::Provider;
use crate::auth::issuers::{Claims, KnownIssuer, OpenIdClient, fetch, refusals, subject_of};
use crate::push::{PushError, query_at_least};
use crate::replica::{Level, RaftState, WriteOptions};
use crate::service::Service;

/// At most [`ListDueRenewals::LISTED_MAX`] renewals run between two pauses. That also bounds the issuers' load.
const PAUSE: Duration = Duration::from_millis(500);
/// It is longer than at a sign-in, because an answer that is lost may hold the only valid token.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(15);
/// For how long an issuer is not asked after it has failed slowly, so that it does not hold up the others.
const REST: Duration = Duration::from_secs(60);
/// The time limit for a write, or for fetching the issuer's keys.
const STEP_TIMEOUT: Duration = Duration::from_secs(5);
/// For how long a node tries to store a new refresh token while the cluster takes no writes.
const KEEPING_TIMEOUT: Duration = Duration::from_hours(24);
/// For how long a node that shuts down waits for the answers of issuers.
const FINISH_TIMEOUT: Duration = Duration::from_secs(5);
/// The nodes' usual id would keep the steps out of the audit.
const REQUEST_ID: &str = "renewal";

/// The task that renews. Its one permit is taken while it asks issuers.
pub struct Renewals(Arc<Semaphore>);

impl Renewals {
    /// Starts the task, unless there is no Tokio runtime. It runs until the node shuts down.
    pub fn start(service: &Arc<Service>) -> Self {
        let running = Arc::new(Semaphore::new(1));
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(run(Arc::downgrade(service), Arc::clone(&running)));
        }
        Self(running)
    }

    /// Waits for the renewals in progress, so that a restart loses no refresh token.
    pub async fn finish(&self) {
        drop(tokio::time::timeout(FINISH_TIMEOUT, self.0.acquire()).await);
    }
}

async fn run(service: Weak<Service>, running: Arc<Semaphore>) {
    // The issuers that are not asked now, each with the end of that time.
    let mut resting: HashMap<String, Instant> = HashMap::new();
    loop {
        tokio::time::sleep(PAUSE).await;
        let Some(service) = service.upgrade() else { return };
        let _running = running.acquire().await;
        if service.closing.is_cancelled() {
            return;
        }
        if service.replica.has_due_renewals() && service.replica.status().state == RaftState::Leader {
            let now_ms = service.replica.status().elapsed_ms;
            let due = query_at_least(&service.replica, ListDueRenewals { now_ms }, Level::Local, None).await;
            resting.retain(|_, until| *until > Instant::now());
            let attempts = due.into_iter().flatten().map(|due| {
                let rests = resting.contains_key(&due.person.issuer);
                Box::pin(renew(&service, due, rests))
            });
            let slow = join_all(attempts).await.into_iter().flatten();
            resting.extend(slow.map(|issuer| (issuer, Instant::now() + REST)));
        }
    }
}

/// Returns the issuer if it has failed slowly. If it `rests`, the renewal is only postponed.
async fn renew(service: &Service, mut due: DueRenewal, rests: bool) -> Option<String> {
    let settings = service.settings();
    let issuer = settings.issuers.named(&due.person.issuer.as_str().into()).ok();
    let client = issuer
        .filter(|it| it.renews())
        .and_then(|it| it.options.client.as_ref());
    let Some((issuer, client)) = issuer.zip(client) else {
        let step = issuer.map_or(RenewalStep::Pause, |issuer| RenewalStep::Stop(ttl_ms_of(issuer)));
        drop(write(service, &due, step).await);
        return None;
    };
    // This fails if another node has begun meanwhile.
    if write(service, &due, RenewalStep::Begin).await.is_err() || rests {
        return None;
    }
    let began = Instant::now();
    let step = ask(service, (issuer, client), &mut due).await;
    let is_slow = step.is_err() && began.elapsed() >= fetch::TIMEOUT;
    let done = async {
        let step = step?;
        let result = if step == RenewalStep::Refuse {
            "refused"
        } else {
            "worked"
        };
        let written = write(service, &due, step).await;
        // A sign-in would be refused too, as that of a room's owner who has become a guest.
        if let Err(PushError::Refused(_)) = written {
            drop(write(service, &due, RenewalStep::Pause).await);
        }
        written.map(|()| result).map_err(|error| error.to_string())
    };
    let result = done.await.unwrap_or_else(|why| {
        tracing::warn!(
            issuer = client.name,
            user = due.user.0,
            why,
            "failed to renew a sign-in at an issuer"
        );
        "failed"
    });
    service.metrics.count_renewal(&client.name, result);
    is_slow.then_some(due.person.issuer)
}

/// Returns the issuer's verdict, or why there is none. `due` gets the issuer's new token.
async fn ask(
    service: &Service,
    (issuer, client): (&KnownIssuer, &OpenIdClient),
    due: &mut DueRenewal,
) -> Result<RenewalStep, String> {
    let refuse = |due: &DueRenewal, why: &str| {
        tracing::info!(
            issuer = client.name,
            user = due.user.0,
            why,
            "an issuer has refused to renew a sign-in"
        );
        Ok(RenewalStep::Refuse)
    };
    let provider = issuer.provider(deadline()).await.map_err(|error| error.detail)?;
    let fields = [("grant_type", "refresh_token"), ("refresh_token", &due.token.0)];
    let mut tokens = match exchange::tokens(&issuer.fetcher, &provider, client, &fields, EXCHANGE_TIMEOUT).await {
        Ok(tokens) => tokens,
        Err(refused) if refused.fault == Fault::Grant => return refuse(due, &refused.why),
        Err(refused) => return Err(refused.why),
    };
    // The old token may be used up, so nothing that can fail comes before this.
    if let Some(new) = tokens.refresh.take().filter(|new| *new != due.token) {
        keep(service, due, &new).await.map_err(|error| error.to_string())?;
        due.token = new;
    }
    let (claims, source) = claims_of((issuer, client), &provider, &tokens, &due.person.subject).await?;
    if subject_of(&claims, "sub").ok().as_ref() != Some(&due.person.subject) {
        return refuse(due, "its answer is about another person");
    }
    // An absent claim counts as false. That must not come from a part of the answer that is missing.
    let is_unknown = match source {
        Source::Both => false,
        Source::IdToken => issuer.lacks_decisive_claim(&claims) || (due.is_admin && issuer.lacks_admin_claim(&claims)),
        Source::UserInfo => issuer.lacks_decisive_claim(&claims),
        Source::Neither => {
            issuer.lacks_decisive_claim(&claims) || issuer.options.admin.is_some() || !issuer.options.rooms.is_empty()
        }
    };
    if is_unknown {
        return Err("it gave no ID token or no user info, and a claim that the settings need is absent".to_owned());
    }
    match issuer.read_part(&claims, source != Source::IdToken, SystemTime::now()) {
        Ok(mut person) => {
            person.ttl_ms = ttl_ms_of(issuer);
            let mut login = issuer.command(person, due.token.hash());
            login.sign_in.prolongs = true;
            Ok(RenewalStep::Vouch(Box::new(login)))
        }
        Err(error) => {
            refusals::write(service, issuer.refused_identities(&claims)).await;
            refuse(due, &error.detail)
        }
    }
}

/// Where the claims of a renewal come from. The answer to a refresh token need not have an ID token (OpenID Connect
/// Core, section 12.2).
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// The ID token, and the user info if the issuer offers it.
    Both,
    IdToken,
    UserInfo,
    Neither,
}

/// Returns what the issuer says about the person.
async fn claims_of(
    (issuer, client): (&KnownIssuer, &OpenIdClient),
    provider: &Provider,
    tokens: &Tokens,
    sub: &str,
) -> Result<(Claims, Source), String> {
    let info = match &provider.userinfo_endpoint {
        Some(url) => Some(user_info(deadline(), issuer, url, &tokens.access).await),
        None => None,
    };
    let Some(id_token) = &tokens.id else {
        return Ok(
            match info.and_then(Result::ok).filter(|info| info.contains_key("sub")) {
                Some(info) => (info, Source::UserInfo),
                None => (Claims::from_iter([("sub".to_owned(), sub.into())]), Source::Neither),
            },
        );
    };
    let mut claims = issuer
        .decode(id_token, deadline())
        .await
        .map_err(|error| error.detail)?;
    check_client(&claims, &client.id).map_err(|error| error.detail)?;
    let is_complete = info.is_none_or(|info| info.and_then(|info| merge(&mut claims, info)).is_ok());
    Ok((claims, if is_complete { Source::Both } else { Source::IdToken }))
}

/// Stores a new token. It goes on through a failover, because only this node knows the token.
async fn keep(service: &Service, due: &DueRenewal, new: &RefreshToken) -> Result<(), PushError> {
    let began = Instant::now();
    loop {
        match write(service, due, RenewalStep::Keep(new.clone())).await {
            Err(PushError::Replica(_)) if began.elapsed() < KEEPING_TIMEOUT => tokio::time::sleep(PAUSE).await,
            written => return written,
        }
    }
}

async fn write(service: &Service, due: &DueRenewal, step: RenewalStep) -> Result<(), PushError> {
    let command = RenewLogin {
        user: due.user,
        number: due.number,
        token: due.token.hash(),
        step,
    };
    let envelope = Envelope {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        request_id: REQUEST_ID.to_owned(),
        idempotency: None,
        conditions: Conditions::default(),
        command: command.into(),
    };
    let options = WriteOptions {
        deadline: deadline(),
        redirect: false,
    };
    let written = service.replica.write(envelope, options).await?;
    written.outcome.response.map(drop).map_err(PushError::Refused)
}

fn deadline() -> Instant {
    Instant::now() + STEP_TIMEOUT
}
