//! Sends writes and reads to the replica, applies the limits on large reads, and records audited requests in the audit
//! log.

use quorate_state_machine::chat::messages::clear_text::IfUnencrypted;
use quorate_state_machine::engine::apply::Response as Done;
use quorate_state_machine::engine::version::{GetVersion, ONE_ROOM_MODEL};
use quorate_state_machine::matrix::kinds;
use quorate_state_machine::{
    AnyQuery, Caller, Code, Command, Conditions, Envelope, GetPosition, Idempotency, Position, QueryResult, Rejection,
    SpaceId, TypedCommand, TypedQuery,
};

use std::time::Instant;

use crate::admission::budget::Share;
use crate::admission::metered::{Limited, Metered, Outcome, TooLarge, answer_of, pending};
use crate::auth::issuers::rooms;
use crate::checks;
use crate::context::{Context, Request};
use crate::error::Error;
use crate::replica::{Level, ReadOptions, ReplicaError, WriteOptions, deadline_with_slack, position_of};
use crate::service::Service;

/// A query that reads more bytes of rows than this must first wait for a permit for expensive work. An ordinary page of
/// messages is below the limit, and a message with the longest text is above it.
const QUICK_BYTES_MAX: usize = 64 << 10;

/// The options of a write that a client can set in addition to the command.
pub struct WriteTerms {
    pub conditions: Conditions,
    pub idempotency: Option<Idempotency>,
    /// Whether a follower redirects the client to the leader instead of forwarding the write.
    pub redirect: bool,
}

impl WriteTerms {
    /// Returns the arguments of [`Service::propose`].
    pub fn into_envelope(self, context: &Context<'_>, command: Command) -> (Envelope, WriteOptions) {
        let envelope = Envelope {
            space: SpaceId::MAIN,
            caller: context.caller.clone(),
            request_id: context.request.id().to_owned(),
            idempotency: self.idempotency,
            conditions: self.conditions,
            command,
        };
        let options = WriteOptions {
            deadline: context.deadline,
            redirect: self.redirect,
        };
        (envelope, options)
    }
}

/// How recent the state that answers a read must be.
#[derive(Debug, Clone, Copy)]
pub struct Consistency {
    pub level: Level,
    pub min_position: Option<Position>,
}

impl Consistency {
    pub const LINEARIZABLE: Self = Self {
        level: Level::Linearizable,
        min_position: None,
    };

    fn options(self, context: &Context<'_>) -> ReadOptions {
        ReadOptions {
            deadline: context.deadline,
            level: self.level,
            min_position: self.min_position,
        }
    }
}

/// The result of a committed command.
pub struct Committed<A> {
    pub result: A,
    pub position: Position,
    pub replayed: bool,
}

impl<A> Committed<A> {
    /// Returns the same commit with a different result, usually a part of the original one.
    pub fn with<B>(&self, done: B) -> Committed<B> {
        Committed {
            result: done,
            position: self.position,
            replayed: self.replayed,
        }
    }
}

impl Committed<Done> {
    /// Converts the result to the response type of command `C`.
    pub fn into_typed<C: TypedCommand>(self) -> Result<Committed<C::Answer>, Error> {
        let Self {
            result: done,
            position,
            replayed,
        } = self;
        match C::Answer::try_from(done) {
            Ok(done) => Ok(Committed {
                result: done,
                position,
                replayed,
            }),
            // This can only be a bug.
            Err(_) => Err(Error::internal(
                "the node produced the wrong type of result for this command: this is a bug",
                true,
            )),
        }
    }
}

/// The result of a query and the position at which it was read.
pub struct Read<A> {
    pub answer: A,
    pub position: Position,
    /// The memory reserved for a large result. It is held until the JSON response counts against the budget instead.
    _share: Option<Share>,
}

/// Returns whether a command of the Matrix API may be audited as a native one. A new message is not, so it stays small.
fn runs_audited_commands(command: &Command) -> bool {
    match command {
        Command::SendEvent(event) if [kinds::MESSAGE, kinds::ENCRYPTED].contains(&event.kind.as_str()) => {
            event.sent_at_ms.is_some() || event.content.contains("m.replace")
        }
        Command::SendEvent(_)
        | Command::CreateMatrixRoom(_)
        | Command::UpdateDelayed(_)
        | Command::UpgradeRoom(_)
        | Command::EditDevices(_)
        | Command::Approve(_)
        | Command::AddServiceUser(_) => true,
        _ => false,
    }
}

impl Service {
    /// Proposes the command and waits for its outcome. If the command is audited, the audit log records where the
    /// request came from, or that it was refused.
    pub async fn write(
        &self,
        context: &Context<'_>,
        terms: WriteTerms,
        command: Command,
    ) -> Result<Committed<Done>, Error> {
        let (request, event) = (context.request, self.audit.event_of(&command));
        let (mut envelope, options) = terms.into_envelope(context, command);
        if event.is_some() || (runs_audited_commands(&envelope.command) && self.replica.is_audited()) {
            envelope.request_id = self.audit.origin(request, context.is_anonymous).to_string();
        }
        if context.is_anonymous {
            Box::pin(checks::check_sign_up(self, &mut envelope, options.deadline)).await?;
        }
        let committed = self.propose(envelope, options, request.path_and_query()).await;
        if let (Some(event), Err(error)) = (event, &committed) {
            let caller = (!context.is_anonymous).then(|| context.caller.clone());
            self.audit.note_refused(request, caller, event, error.refusal_code());
        }
        committed
    }

    /// Proposes the envelope and waits for its outcome. Every write request goes through this function. A redirect
    /// points to `path_and_query` on the leader.
    pub async fn propose(
        &self,
        mut envelope: Envelope,
        options: WriteOptions,
        path_and_query: &str,
    ) -> Result<Committed<Done>, Error> {
        // The checks of messages look at the command inside.
        let is_conditional;
        (envelope.command, is_conditional) = match envelope.command {
            Command::IfUnencrypted(conditional) => (conditional.into_inner(), true),
            command => (command, false),
        };
        if rooms::is_reserved(&self.settings.load().issuers, &envelope.command) {
            let checked = rooms::check_creator(self, &envelope.caller, path_and_query, options.deadline);
            Box::pin(checked).await?;
        }
        if self.checks.may_apply(&self.replica, &envelope) {
            Box::pin(checks::run(self, &mut envelope, options.deadline, path_and_query)).await?;
        }
        if is_conditional && Box::pin(self.knows_encryption(path_and_query, options.deadline)).await? {
            envelope.command = IfUnencrypted::around(envelope.command);
        }
        let proposed = self.replica.write(envelope, options);
        let written = tokio::time::timeout_at(deadline_with_slack(options.deadline), proposed)
            .await
            .unwrap_or_else(|_| Err(ReplicaError::CommitUnknown("no answer in time".to_owned())))
            .map_err(|error| Error::from_replica(error, false, path_and_query))?;
        match written.outcome.response {
            Ok(done) => Ok(Committed {
                result: done,
                position: written.position,
                replayed: written.outcome.replayed,
            }),
            Err(rejection) => Err(Error {
                position: Some(written.position),
                replayed: written.outcome.replayed,
                ..Error::refused(rejection)
            }),
        }
    }

    /// Returns whether the cluster version can refuse a text for an encrypted room. Before that, the condition is left
    /// out, so that clients can set it on all their writes.
    async fn knows_encryption(&self, path_and_query: &str, deadline: Instant) -> Result<bool, Error> {
        for level in [Level::Local, Level::Linearizable] {
            let asked = self.query(path_and_query, &Caller::Root, GetVersion::default(), level, deadline);
            match asked.await {
                Ok(Ok(version)) if version >= ONE_ROOM_MODEL => return Ok(true),
                Err(error) if level == Level::Linearizable => return Err(error),
                _ => {}
            }
        }
        Ok(false)
    }

    /// Runs the query. A large result waits for a permit and counts against the response budget.
    pub async fn read<Q: TypedQuery>(
        &self,
        context: &Context<'_>,
        consistency: Consistency,
        question: Q,
    ) -> Result<Read<Q::Answer>, Error> {
        let mut query = pending(&context.caller, question);
        let share = self.run_any_size(context, consistency, &mut query).await?;
        self.accept(context, answer_of(query), share)
    }

    /// Runs a small query for the node itself, without the limits and the audit of a client's read. The inner error is the
    /// query's refusal.
    pub async fn query<Q: TypedQuery>(
        &self,
        path_and_query: &str,
        caller: &Caller,
        question: Q,
        level: Level,
        deadline: Instant,
    ) -> Result<Result<Q::Answer, Rejection>, Error> {
        let options = ReadOptions {
            deadline,
            level,
            min_position: None,
        };
        if *caller != Caller::Root {
            self.check_contact()?;
        }
        let mut query = pending(caller, question);
        let asked = self.run_in_time(&mut query, options).await;
        asked.map_err(|error| Error::from_replica(error, true, path_and_query))?;
        Ok(answer_of(query).answer)
    }

    /// Runs a query that permits something which is not stored. This node's state may permit it without a leader. A
    /// refusal is asked for again, because the node may not have the caller's latest write yet.
    pub(crate) async fn query_permission<Q: TypedQuery + Clone>(
        &self,
        caller: &Caller,
        question: Q,
        deadline: Instant,
    ) -> Result<Q::Answer, Error> {
        if let Ok(answer) = self.query("", caller, question.clone(), Level::Local, deadline).await? {
            return Ok(answer);
        }
        let answer = self.query("", caller, question, Level::Linearizable, deadline).await?;
        answer.map_err(Error::refused)
    }

    /// Runs a small query as root, on behalf of a request.
    pub(crate) async fn query_as_root<Q: TypedQuery>(
        &self,
        context: &Context<'_>,
        question: Q,
        level: Level,
    ) -> Result<Q::Answer, Error> {
        let path = context.request.path_and_query();
        let answer = self.query(path, &Caller::Root, question, level, context.deadline);
        answer.await?.map_err(Error::refused)
    }

    /// Proposes a command of the node itself, on behalf of a request. It is not audited.
    pub(crate) async fn write_as_root(&self, context: &Context<'_>, command: Command) -> Result<(), Error> {
        let terms = WriteTerms {
            conditions: Conditions::default(),
            idempotency: None,
            redirect: false,
        };
        let (mut envelope, options) = terms.into_envelope(context, command);
        envelope.caller = Caller::Root;
        let path = context.request.path_and_query();
        self.propose(envelope, options, path).await.map(drop)
    }

    /// Like `read`, but never waits for a permit. Returns `None` if the result is large.
    pub async fn read_small<Q: TypedQuery>(
        &self,
        context: &Context<'_>,
        consistency: Consistency,
        question: Q,
    ) -> Result<Option<Read<Q::Answer>>, Error> {
        let mut query = pending(&context.caller, question);
        match self.run_small(context, consistency, &mut query).await? {
            Ok(()) => self.accept(context, answer_of(query), None).map(Some),
            Err(TooLarge { .. }) => Ok(None),
        }
    }

    async fn run_any_size(&self, context: &Context<'_>, consistency: Consistency, query: &mut dyn AnyQuery) -> Outcome {
        match self.run_small(context, consistency, query).await? {
            Ok(()) => Ok(None),
            Err(large) => Box::pin(self.run_large(context.request, query, large, consistency.options(context))).await,
        }
    }

    async fn run_small(
        &self,
        context: &Context<'_>,
        consistency: Consistency,
        query: &mut dyn AnyQuery,
    ) -> Result<Result<(), TooLarge>, Error> {
        if context.caller != Caller::Root {
            self.check_contact()?;
        }
        let mut limited = Limited::new(query, &context.caller, QUICK_BYTES_MAX).with_few_rows();
        self.run_query(context.request, &mut limited, consistency.options(context))
            .await?;
        Ok(limited.into_outcome())
    }

    async fn run_large(
        &self,
        request: &dyn Request,
        query: &mut dyn AnyQuery,
        TooLarge { caller, is_privileged }: TooLarge,
        options: ReadOptions,
    ) -> Outcome {
        let permit = self
            .long_work
            .acquire_for_read(&caller, is_privileged, options.deadline)
            .await?;
        let mut metered = Metered::new(query, caller, &self.responses);
        // The first run of the query has already waited until the state was recent enough, so this run need not wait.
        let level = Level::Present;
        self.run_query(request, &mut metered, ReadOptions { level, ..options })
            .await?;
        let outcome = metered.into_outcome()?;
        request.offload().switch_to_blocking(permit).await;
        Ok(outcome)
    }

    async fn run_query(
        &self,
        request: &dyn Request,
        question: &mut dyn AnyQuery,
        options: ReadOptions,
    ) -> Result<(), Error> {
        match self.run_in_time(question, options).await {
            Ok(()) => Ok(()),
            Err(ReplicaError::PositionExpired) => Err(self.expired(options).await),
            Err(error) => Err(Error::from_replica(error, true, request.path_and_query())),
        }
    }

    async fn run_in_time(&self, question: &mut dyn AnyQuery, options: ReadOptions) -> Result<(), ReplicaError> {
        let asked = self.replica.read(question, options);
        tokio::time::timeout_at(deadline_with_slack(options.deadline), asked)
            .await
            .unwrap_or_else(|_| Err(ReplicaError::NotReady("no answer in time".to_owned())))
    }

    fn accept<A>(
        &self,
        context: &Context<'_>,
        answered: QueryResult<A>,
        share: Option<Share>,
    ) -> Result<Read<A>, Error> {
        if answered.as_admin && self.replica.is_audited() {
            let request = context.request;
            self.audit.note_read(request, context.caller.clone(), request.room());
        }
        let position = position_of(&answered);
        match answered.answer {
            Ok(answer) => Ok(Read {
                answer,
                position,
                _share: share,
            }),
            Err(rejection) => Err(Error {
                position: Some(position),
                oldest: (rejection.code == Code::PositionExpired).then(|| Box::new(position)),
                ..Error::refused(rejection)
            }),
        }
    }

    /// Builds the error for a position that is too old to resume from. The error includes a position from which the
    /// client can start again.
    async fn expired(&self, options: ReadOptions) -> Error {
        let options = ReadOptions {
            level: Level::Local,
            min_position: None,
            ..options
        };
        let answered = self.replica.ask(Caller::Root, GetPosition, options).await;
        Error {
            oldest: answered.ok().map(|answered| Box::new(position_of(&answered))),
            ..Error::from_replica(ReplicaError::PositionExpired, true, "")
        }
    }
}
