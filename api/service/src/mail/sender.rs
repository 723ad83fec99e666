//! Runs on the leader: queues the digests that are due, and sends the outbox.
//!
//! A mail leaves the outbox only after the server has taken it. A failover or a time-out in between repeats the mail,
//! and the links of both copies work.

use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::Duration;

use lettre::Message;
use prometheus::{IntCounterVec, IntGauge, IntGaugeVec, Opts, Registry};
use quorate_state_machine::accounts::mail::outbox::{AdvanceMail, GetMailWork, GetUnsentMail, MailWork, Purpose};
use quorate_state_machine::accounts::mail::pauses::{MailPauseRow, ReportMail, Subject};
use quorate_state_machine::accounts::mail::server::{Server, Setting};
use quorate_state_machine::chat::push::missed::{Digest, FindDigests, GetMissed};
use quorate_state_machine::{Code, Command, Revision, UserId};
use tokio::time::{Instant, sleep};

use super::letters;
use super::oauth::TokenCache;
use super::refusals::{Verdict, bounded, without_addresses};
use super::schedule::Schedule;
use super::smtp::{Connection, Failure};
use crate::Service;
use crate::auth::token;
use crate::push::{PushError, propose, query_at_least};
use crate::replica::{Level, RaftState};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Each round reads the whole queue, which can be long during a pause.
const PAUSED_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The mails of one round. Then the queue is read again, so that urgent mails go first.
const BATCH_MAX: usize = 20;
/// How long a connection stays open for further mails.
const IDLE_MS_MAX: u64 = 2000;
/// How long a mail waits after the cluster has failed to answer about it.
const ERROR_WAIT_MS: u64 = 5000;

/// What a leader remembers. The next leader starts without it.
#[derive(Default)]
struct Progress {
    /// The setting to which the schedule, the connection and the tokens belong.
    setting: Option<Setting>,
    schedule: Schedule,
    line: Option<Line>,
    tokens: TokenCache,
    /// The commands that end mails, until the cluster has taken them. The outbox bounds them.
    ended: BTreeMap<u64, Command>,
    /// The link of each unsent mail that has been tried. A mail keeps only a few, so all attempts use the same one.
    links: BTreeMap<u64, String>,
    /// The user with whom the search for digests continues, and when its last pass ended.
    next_user: UserId,
    searched_at: Option<Instant>,
}

struct Line {
    connection: Connection,
    used_at_ms: u64,
    /// Whether a mail has ended on it.
    has_progressed: bool,
}

struct Letter {
    /// `None` if the address cannot be written in a header.
    message: Option<Message>,
    /// For a digest, the revision from which its text was made.
    digested: Option<Revision>,
}

pub struct Sender {
    waiting: IntGauge,
    paused: IntGaugeVec,
    outcomes: IntCounterVec,
    progress: Progress,
}

impl Sender {
    pub fn new(registry: &Registry) -> Self {
        let waiting = IntGauge::new(
            "quorate_mail_waiting_seconds",
            "The age of the oldest unsent mail, on the leader.",
        );
        let paused = IntGaugeVec::new(
            Opts::new(
                "quorate_mail_paused_seconds",
                "For how long the account or the connection has kept all mails waiting, on the leader.",
            ),
            &["subject"],
        );
        let outcomes = IntCounterVec::new(
            Opts::new("quorate_mails_total", "Attempts to send a mail, by outcome."),
            &["outcome"],
        );
        let (waiting, paused, outcomes) = (
            waiting.expect("the name is valid"),
            paused.expect("the names are valid"),
            outcomes.expect("the names are valid"),
        );
        registry
            .register(Box::new(waiting.clone()))
            .and_then(|()| registry.register(Box::new(paused.clone())))
            .and_then(|()| registry.register(Box::new(outcomes.clone())))
            .expect("each router has its own registry");
        Self {
            waiting,
            paused,
            outcomes,
            progress: Progress::default(),
        }
    }

    pub(crate) async fn run(mut self, service: Weak<Service>) {
        let mut interval = POLL_INTERVAL;
        loop {
            sleep(interval).await;
            let Some(service) = service.upgrade().filter(|service| !service.closing.is_cancelled()) else {
                return;
            };
            if !(service.replica.has_mail() && is_leader(&service)) {
                self.progress = Progress::default();
                self.waiting.set(0);
                self.paused.reset();
            } else if let Some(Err(error)) = service
                .closing
                .run_until_cancelled(Box::pin(self.round(&service)))
                .await
            {
                tracing::debug!(%error, "mail is delayed by an error");
            }
            interval = match self.progress.schedule.is_paused(service.replica.now_ms()) {
                true => PAUSED_POLL_INTERVAL,
                false => POLL_INTERVAL,
            };
        }
    }

    /// Does a bounded part of what is due by the replica's wall clock.
    pub async fn round(&mut self, service: &Service) -> Result<(), PushError> {
        let wall_ms = service.replica.now_ms();
        let work = query_at_least(&service.replica, GetMailWork { wall_ms }, Level::Local, None).await?;
        self.follow(&work, wall_ms);
        // An error of one part does not stop the others.
        let expired = self.expire(service, &work, wall_ms).await;
        let sent = self.send_batch(service, &work).await;
        let mut stored = Ok(());
        if work.takes_reports && self.progress.schedule.all != work.pauses {
            let all = Box::new(self.progress.schedule.all.clone());
            stored = advance(service, ReportMail::Paused(all)).await;
        }
        self.measure(&work, wall_ms);
        let queued = self.queue_digests(service, &work, wall_ms).await;
        queued.and(stored).and(sent).and(expired)
    }

    fn follow(&mut self, work: &MailWork, wall_ms: u64) {
        let progress = &mut self.progress;
        if progress.setting.as_ref() != Some(&work.setting) || progress.schedule.all.turn != work.pauses.turn {
            progress.setting = Some(work.setting.clone());
            progress.schedule = Schedule::new(work.pauses.clone());
            (progress.line, progress.tokens) = (None, TokenCache::default());
        }
        progress.schedule.follow(&work.unsent, wall_ms);
        let is_unsent = |mail: &u64| work.unsent.binary_search_by_key(mail, |(mail, _)| *mail).is_ok();
        progress.ended.retain(|mail, _| is_unsent(mail));
        progress.links.retain(|mail, _| is_unsent(mail));
    }

    fn measure(&self, work: &MailWork, wall_ms: u64) {
        let age_s = |at_ms: Option<u64>| at_ms.map_or(0, |at_ms| (wall_ms.saturating_sub(at_ms) / 1000) as i64);
        self.waiting
            .set(age_s(work.unsent.first().map(|(_, row)| row.queued_at_ms)));
        let pause = self.progress.schedule.all.pause.as_ref();
        for subject in [Subject::Account, Subject::Connection] {
            let since_ms = pause.filter(|it| it.subject == subject).map(|it| it.since_ms);
            self.paused.with_label_values(&[subject.name()]).set(age_s(since_ms));
        }
    }

    /// Removes what has ended, but only after it has prolonged the mails that a pause holds back.
    async fn expire(&self, service: &Service, work: &MailWork, wall_ms: u64) -> Result<(), PushError> {
        let ending = self.progress.schedule.ending(&work.unsent, wall_ms);
        if work.takes_reports && !ending.is_empty() {
            advance(service, ReportMail::Prolong(ending)).await
        } else if work.has_ended {
            advance(service, AdvanceMail::Expire).await
        } else {
            Ok(())
        }
    }

    async fn send_batch(&mut self, service: &Service, work: &MailWork) -> Result<(), PushError> {
        let due = self.progress.schedule.due(&work.unsent, service.replica.now_ms());
        if due.is_empty() {
            self.rest(service.replica.now_ms()).await;
        }
        let failures = self.progress.schedule.all.failures;
        for (mail, row) in due.into_iter().take(BATCH_MAX) {
            let schedule = &self.progress.schedule;
            // A new pause changes which mails are due.
            if !is_leader(service)
                || schedule.all.failures != failures
                || schedule.is_too_soon(service.replica.now_ms())
            {
                break;
            }
            if let Err(error) = Box::pin(self.advance_mail(service, work, mail, row.user)).await {
                self.progress
                    .schedule
                    .hold(mail, service.replica.now_ms() + ERROR_WAIT_MS);
                return Err(error);
            }
        }
        Ok(())
    }

    /// Closes an idle connection, and forgets the failures before it.
    async fn rest(&mut self, now_ms: u64) {
        let Progress { line, schedule, .. } = &mut self.progress;
        if let Some(line) = line.take_if(|line| line.used_at_ms.abs_diff(now_ms) > IDLE_MS_MAX) {
            line.connection.close().await;
        }
        if line.is_none() && !schedule.is_paused(now_ms) {
            schedule.all = MailPauseRow {
                pause: None,
                failures: 0,
                ..schedule.all
            };
        }
    }

    async fn advance_mail(
        &mut self,
        service: &Service,
        work: &MailWork,
        mail: u64,
        user: UserId,
    ) -> Result<(), PushError> {
        if !self.progress.ended.contains_key(&mail)
            && let Some(end) = self.attempt(service, work, mail, user).await?
        {
            self.progress.ended.insert(mail, end);
        }
        match self.progress.ended.get(&mail) {
            Some(end) => propose(&service.replica, end.clone()).await,
            None => Ok(()),
        }
    }

    /// Tries to send a mail. Returns the command that ends it, unless it must wait.
    async fn attempt(
        &mut self,
        service: &Service,
        work: &MailWork,
        mail: u64,
        user: UserId,
    ) -> Result<Option<Command>, PushError> {
        let finish = |digested| Some(AdvanceMail::Finish { mail, digested }.into());
        let Some((row, _)) = query_at_least(&service.replica, GetUnsentMail(mail), Level::Local, None).await? else {
            return Ok(finish(None));
        };
        if self
            .progress
            .schedule
            .hold_for_recipient(mail, &row.address, service.replica.now_ms())
        {
            return Ok(None);
        }
        let Some(mut line) = self.connect(service, &work.setting).await else {
            return Ok(None);
        };
        let is_new = !self.progress.links.contains_key(&mail);
        let link = self.progress.links.entry(mail).or_insert_with(token::for_mail);
        // Below cluster version 7, a token that is added again displaces the others.
        let adds_token = is_new || work.takes_reports;
        let letter = write(service, &work.setting.server, mail, user, link, adds_token).await;
        if is_new && letter.is_err() {
            self.progress.links.remove(&mail);
        }
        let Ok(Some(Letter { message, digested })) = letter else {
            self.progress.line = Some(line);
            return letter.map(|_| finish(None));
        };
        let mut sent = match message {
            Some(message) => line.connection.send(&message).await,
            None => Err(Failure::new(Verdict::NoRecipient, "the address is not valid")),
        };
        if let Err(failure) = &mut sent
            && !failure.verdict.is_about_one_mail()
            && self.progress.schedule.single_out(mail, failure, line.has_progressed)
        {
            failure.verdict = Verdict::Later;
        }
        let verdict = sent.as_ref().err().map(|failure| failure.verdict);
        line.has_progressed |= matches!(verdict, None | Some(Verdict::NoRecipient));
        self.progress.schedule.note_attempt(service.replica.now_ms());
        let report = match sent {
            Ok(()) => {
                self.keep(service, line);
                ReportMail::Sent { mail, digested }
            }
            Err(failure) if failure.verdict.is_about_one_mail() => {
                self.go_on_after(service, line, &failure, (mail, user)).await;
                self.report_refusal(service, mail, &row.address, &failure, digested)
            }
            Err(mut failure) => {
                // The reason is shown beside other people's mails, and outlasts this one.
                failure.reason = bounded(&without_addresses(&failure.reason));
                let during = failure.is_during_mail.then_some((mail, user));
                self.pause(service, &failure, during, line.has_progressed);
                line.connection.close().await;
                return Ok(None);
            }
        };
        let (outcome, has_ended) = match report {
            ReportMail::Sent { .. } => ("sent", true),
            ReportMail::Refused { .. } => ("dropped", true),
            _ => ("failed", false),
        };
        self.outcomes.with_label_values(&[outcome]).inc();
        match (has_ended, work.takes_reports) {
            (true, true) => Ok(Some(report.into())),
            (true, false) => Ok(finish(digested)),
            (false, true) => advance(service, report).await.map(|()| None),
            (false, false) => Ok(None),
        }
    }

    /// Returns the open connection or a new one. If there is none, all mails are paused.
    async fn connect(&mut self, service: &Service, setting: &Setting) -> Option<Line> {
        if let Some(line) = self.progress.line.take() {
            return Some(line);
        }
        match Connection::open(
            &service.outgoing,
            setting,
            &mut self.progress.tokens,
            service.replica.now_ms(),
        )
        .await
        {
            Ok(connection) => Some(Line {
                connection,
                used_at_ms: service.replica.now_ms(),
                has_progressed: false,
            }),
            Err(failure) => {
                tracing::warn!(cause = failure.reason, "failed to connect to the SMTP server");
                self.pause(service, &failure, None, false);
                None
            }
        }
    }

    /// Keeps a connection that has just worked.
    fn keep(&mut self, service: &Service, mut line: Line) {
        line.used_at_ms = service.replica.now_ms();
        self.progress.line = Some(line);
        self.progress.schedule.resume();
    }

    /// Keeps the connection after the refusal of one mail. If the server ends it, the next one has to wait.
    async fn go_on_after(&mut self, service: &Service, mut line: Line, refusal: &Failure, during: (u64, UserId)) {
        // A late answer would be taken for that to the next command.
        let (verdict, reason) = if refusal.is_during_mail && refusal.code.is_none() {
            (Verdict::Connection, refusal.reason.clone())
        } else if line.connection.reset().await {
            return self.keep(service, line);
        } else {
            let reason = format!("the server has ended the connection after: {}", refusal.reason);
            (Verdict::Reconnect, reason)
        };
        let failure = Failure::new(verdict, &without_addresses(&reason));
        self.pause(service, &failure, Some(during), line.has_progressed);
    }

    fn pause(&mut self, service: &Service, failure: &Failure, during: Option<(u64, UserId)>, has_progressed: bool) {
        tracing::warn!(code = failure.code, verdict = ?failure.verdict, "failed to send mail");
        self.outcomes.with_label_values(&["failed"]).inc();
        self.progress
            .schedule
            .pause(failure, during, has_progressed, service.replica.now_ms());
    }

    fn report_refusal(
        &mut self,
        service: &Service,
        mail: u64,
        address: &str,
        failure: &Failure,
        digested: Option<Revision>,
    ) -> ReportMail {
        tracing::warn!(mail, code = failure.code, verdict = ?failure.verdict, "failed to send mail");
        let reason = bounded(&without_addresses(&failure.reason));
        match self
            .progress
            .schedule
            .defer(mail, address, failure.verdict, service.replica.now_ms())
        {
            Some(retry) => ReportMail::Deferred { mail, reason, retry },
            None => ReportMail::Refused {
                mail,
                reason,
                is_address_dead: failure.verdict == Verdict::NoRecipient,
                digested,
            },
        }
    }

    /// Takes one step of the pass over all users.
    async fn queue_digests(&mut self, service: &Service, work: &MailWork, wall_ms: u64) -> Result<(), PushError> {
        let (progress, after) = (
            &mut self.progress,
            Duration::from_millis(work.setting.server.digest_after_ms),
        );
        if after.is_zero() || progress.searched_at.is_some_and(|at| at.elapsed() < after / 4) {
            return Ok(());
        }
        let search = FindDigests {
            from: progress.next_user,
            wall_ms,
        };
        let (users, next) = query_at_least(&service.replica, search, Level::Local, None).await?;
        // After an error, such as a full outbox, the pass pauses and then continues at the same place.
        progress.searched_at = Some(Instant::now());
        for user in users {
            if !work
                .unsent
                .iter()
                .any(|(_, row)| (row.user, row.purpose) == (user, Purpose::Digest))
            {
                match advance(service, AdvanceMail::QueueDigest(user)).await {
                    // The cluster has skipped the command, and would do so again.
                    Err(PushError::Refused(rejection)) if rejection.code == Code::Internal => {}
                    outcome => outcome?,
                }
            }
        }
        progress.next_user = next.unwrap_or_default();
        progress.searched_at = next.is_none().then(Instant::now);
        Ok(())
    }
}

/// Makes a link work for a mail, and writes the mail. Returns `None` if it must not be sent any longer.
async fn write(
    service: &Service,
    server: &Server,
    mail: u64,
    user: UserId,
    link: &str,
    adds_token: bool,
) -> Result<Option<Letter>, PushError> {
    let (replica, token) = (&service.replica, token::hash(link));
    if adds_token {
        // This may move the end of the link, which the letter names.
        advance(service, AdvanceMail::AddToken { mail, token }).await?;
    }
    let Some((row, name)) = query_at_least(replica, GetUnsentMail(mail), Level::Linearizable, None).await? else {
        return Ok(None);
    };
    let (mut missed, mut digested) = (Digest::default(), None);
    if row.purpose == Purpose::Digest {
        let wall_ms = service.replica.now_ms();
        let (found, through) = query_at_least(replica, GetMissed { user, wall_ms }, Level::Local, None).await?;
        if found.entries.is_empty() {
            return Ok(None);
        }
        (missed, digested) = (found, Some(through));
    }
    let reader = letters::reader(service, &row, user).await?;
    let message = letters::write(server, &row, (&name, &reader), link, &missed);
    Ok(Some(Letter { message, digested }))
}

fn is_leader(service: &Service) -> bool {
    service.replica.status().state == RaftState::Leader
}

async fn advance(service: &Service, step: impl Into<Command>) -> Result<(), PushError> {
    propose(&service.replica, step.into()).await
}
