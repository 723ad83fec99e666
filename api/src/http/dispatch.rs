//! Sends writes and reads to the replica, and returns each result with the values for its response headers.

use std::time::{Duration, Instant};

use http::header::HeaderValue;
use quorate_state_machine::apply::Response as Done;
use quorate_state_machine::{
    AnyQuery, Caller, Command, Envelope, GetPosition, Position, Query, QueryResult, SpaceId, TypedCommand, TypedQuery,
};

use crate::admission::budget::Share;
use crate::admission::metered::{Limited, Metered, Outcome, TooLarge};
use crate::app::App;
use crate::http::header_names::{IDEMPOTENCY_REPLAYED, X_POSITION};
use crate::http::problem::Problem;
use crate::http::request::{Call, ReadIntent, WriteIntent};
use crate::replica::{Level, ReadOptions, ReplicaError, WriteOptions};

/// The result of a committed command, with the values for its response headers.
pub(crate) struct Committed<A> {
    pub(crate) result: A,
    pub(crate) position: Position,
    pub(crate) replayed: bool,
}

impl<A> Committed<A> {
    /// Returns the same commit with a different result, usually a part of the original one.
    pub(crate) fn with<B>(&self, done: B) -> Committed<B> {
        Committed {
            result: done,
            position: self.position,
            replayed: self.replayed,
        }
    }
}

impl Committed<Done> {
    /// Converts the result to the response type of command `C`.
    pub(crate) fn into_typed<C: TypedCommand>(self) -> Result<Committed<C::Answer>, Problem> {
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
            Err(_) => Err(Problem::internal("the result does not match the command", true)),
        }
    }
}

/// The result of a query and the position at which it was read.
pub(crate) struct Read<A> {
    pub(crate) answer: A,
    pub(crate) position: Position,
    /// The budget share that a large result holds until its JSON is counted.
    _share: Option<Share>,
}

/// Extra time after a deadline. The replica enforces deadlines itself; this is a safety net in case it does not.
const DEADLINE_SLACK: Duration = Duration::from_millis(500);
/// A read of more row bytes than this must wait for a permit. An ordinary page is below the limit, and a message with
/// the longest text is above it.
const QUICK_BYTES_MAX: usize = 64 << 10;

impl App {
    /// Queries this node's state for a stream. Returns `None` if the query reads more than `bytes_max` bytes of rows.
    pub(crate) async fn query_limited<Q: TypedQuery>(
        &self,
        caller: &Caller,
        question: Q,
        options: ReadOptions,
        bytes_max: usize,
    ) -> Result<Option<QueryResult<Q::Answer>>, ReplicaError> {
        let mut query = query_of(caller.clone(), question);
        let mut limited = Limited::new(&mut query, bytes_max);
        self.replica.read(&mut limited, options).await?;
        Ok(limited.into_outcome().ok())
    }

    /// Proposes the envelope and waits for its outcome. Every write request goes through this function. A redirect
    /// points to `path_and_query` on the leader.
    pub(crate) async fn propose(
        &self,
        envelope: Envelope,
        options: WriteOptions,
        path_and_query: &str,
    ) -> Result<Committed<Done>, Problem> {
        let proposed = self.replica.write(envelope, options);
        let written = tokio::time::timeout_at(deadline_with_slack(options.deadline), proposed)
            .await
            .unwrap_or_else(|_| Err(ReplicaError::CommitUnknown("no answer in time".to_owned())))
            .map_err(|error| Problem::from_replica(error, false, path_and_query))?;
        match written.outcome.response {
            Ok(done) => Ok(Committed {
                result: done,
                position: written.position,
                replayed: written.outcome.replayed,
            }),
            Err(rejection) => {
                let mut problem =
                    Problem::refused(rejection).with_header(X_POSITION, position_header(written.position));
                if written.outcome.replayed {
                    problem = problem.with_header(IDEMPOTENCY_REPLAYED, HeaderValue::from_static("true"));
                }
                Err(problem)
            }
        }
    }
}

impl Call {
    /// Proposes the command and waits for its outcome.
    pub(crate) async fn write<C: TypedCommand>(
        &self,
        intent: WriteIntent,
        command: C,
    ) -> Result<Committed<C::Answer>, Problem> {
        self.write_any(intent, command.into()).await?.into_typed::<C>()
    }

    /// Like `write`, but validates the command first, so that invalid values do not cost a log entry.
    pub(crate) async fn write_checked<C: TypedCommand>(
        &self,
        intent: WriteIntent,
        command: C,
    ) -> Result<Committed<C::Answer>, Problem> {
        let mut command: Command = command.into();
        command.check().map_err(Problem::refused)?;
        self.write_any(intent, command).await?.into_typed::<C>()
    }

    async fn write_any(&self, intent: WriteIntent, command: Command) -> Result<Committed<Done>, Problem> {
        if let Some(step) = &self.step {
            return step.submit(command).await;
        }
        let told = self.audit_event(&command);
        let (caller, is_stranger) = (intent.caller()?, intent.is_anonymous());
        let (mut envelope, options) = intent.into_envelope(self, command)?;
        if told.is_some() {
            envelope.request_id = self.origin(is_stranger).to_string();
        }
        let committed = self.app.propose(envelope, options, self.path_and_query()).await;
        if let (Some(told), Err(problem)) = (told, &committed) {
            self.note_refused((!is_stranger).then_some(caller), told, problem);
        }
        committed
    }

    pub(crate) async fn read<Q: TypedQuery>(
        &self,
        intent: ReadIntent,
        question: Q,
    ) -> Result<Read<Q::Answer>, Problem> {
        let mut query = query_of(intent.caller()?, question);
        let mut limited = Limited::new(&mut query, QUICK_BYTES_MAX);
        self.run_query(&mut limited, intent.options).await?;
        let (answered, share) = match limited.into_outcome() {
            Ok(answered) => (answered, None),
            Err(large) => Box::pin(self.read_large(query, large, intent.options)).await?,
        };
        self.accept(&intent, answered, share)
    }

    /// Like `read`, but never waits for a permit. Returns `None` if the result is large.
    pub(crate) async fn read_small<Q: TypedQuery>(
        &self,
        intent: &ReadIntent,
        question: Q,
    ) -> Result<Option<Read<Q::Answer>>, Problem> {
        let mut query = query_of(intent.caller()?, question);
        let mut limited = Limited::new(&mut query, QUICK_BYTES_MAX);
        self.run_query(&mut limited, intent.options).await?;
        let answered = limited.into_outcome().ok();
        answered.map(|answered| self.accept(intent, answered, None)).transpose()
    }

    async fn read_large<Q: TypedQuery>(
        &self,
        query: Query<Q>,
        TooLarge {
            caller,
            is_privileged: acts_for_many,
        }: TooLarge,
        options: ReadOptions,
    ) -> Outcome<Q::Answer> {
        let turn = self
            .app
            .long_work
            .acquire_for_read(&caller, acts_for_many, options.deadline)
            .await?;
        let mut metered = Metered::new(query, caller, &self.app.responses);
        // The first attempt has already waited until the state was recent enough.
        let level = Level::Present;
        self.run_query(&mut metered, ReadOptions { level, ..options }).await?;
        let outcome = metered.into_outcome()?;
        self.offload.switch_to_blocking(turn).await;
        Ok(outcome)
    }

    async fn run_query(&self, question: &mut dyn AnyQuery, options: ReadOptions) -> Result<(), Problem> {
        let asked = self.app.replica.read(question, options);
        let answered = tokio::time::timeout_at(deadline_with_slack(options.deadline), asked)
            .await
            .unwrap_or_else(|_| Err(ReplicaError::NotReady("no answer in time".to_owned())));
        match answered {
            Ok(()) => Ok(()),
            Err(ReplicaError::PositionExpired) => Err(self.expired(options).await),
            Err(error) => Err(Problem::from_replica(error, true, self.path_and_query())),
        }
    }

    fn accept<A>(
        &self,
        intent: &ReadIntent,
        answered: QueryResult<A>,
        share: Option<Share>,
    ) -> Result<Read<A>, Problem> {
        if answered.as_admin {
            self.audit_read(intent.caller()?);
        }
        let position = position_of(&answered);
        match answered.answer {
            Ok(answer) => Ok(Read {
                answer,
                position,
                _share: share,
            }),
            Err(rejection) => {
                let problem = Problem::refused(rejection).with_header(X_POSITION, position_header(position));
                Err(if problem.is_position_expired() {
                    problem.with_oldest(position.to_string())
                } else {
                    problem
                })
            }
        }
    }
}

impl Call {
    /// Builds the 410 response, with a position from which the client can start again.
    async fn expired(&self, options: ReadOptions) -> Problem {
        let problem = Problem::from_replica(ReplicaError::PositionExpired, true, self.path_and_query());
        let options = ReadOptions {
            level: Level::Local,
            min_position: None,
            ..options
        };
        match self.app.replica.ask(Caller::Root, GetPosition, options).await {
            Ok(answered) => problem.with_oldest(position_of(&answered).to_string()),
            Err(_) => problem,
        }
    }
}

fn query_of<Q>(caller: Caller, question: Q) -> Query<Q> {
    Query {
        space: SpaceId::MAIN,
        caller,
        question,
    }
}

pub(crate) fn deadline_with_slack(deadline: Instant) -> tokio::time::Instant {
    (deadline + DEADLINE_SLACK).into()
}

/// Returns the position of the state that a result was read from.
pub(crate) fn position_of<A>(answered: &QueryResult<A>) -> Position {
    Position::after(answered.epoch, SpaceId::MAIN, answered.revision)
}

pub(crate) fn position_header(position: Position) -> HeaderValue {
    HeaderValue::try_from(position.to_string()).expect("a position is digits and dots")
}
