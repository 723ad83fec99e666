//! Counts the rows that a query reads against the memory budget for responses while they are read. So a list that does
//! not fit is abandoned before all of it is in memory. The counting happens in the `View` through which queries read
//! the state, so it covers every query.
//!
//! A query first runs as `Limited`, without a permit for expensive work. If it reads too much, it runs again as
//! `Metered`. Both hide the type of the query, so that they are compiled once and not once for each query.

use std::cell::{Cell, RefCell};

use quorate_state_machine::engine::view::Visitor;
use quorate_state_machine::{
    AnyQuery, Caller, Fatal, PendingQuery, Query, QueryResult, SpaceId, TypedQuery, UserRole, View, WhoAmI, query,
};

use crate::admission::budget::{Budget, Share};
use crate::admission::rate_key::RateKey;
use crate::error::{Error, Kind};
use crate::replica::{ReadOptions, ReplicaError, SharedReplica};

/// A large query is charged to the budget in steps of this size.
const STEP_BYTES: usize = 256 << 10;
/// The most that one query is charged. This is the size of the largest page: 500 messages with the longest text and
/// attributes. A scan that reads more does not keep all of it in memory.
const COUNTED_BYTES_MAX: usize = 64 << 20;
/// The number of extra copies of a query's rows that are charged to the memory budget. The one copy is the JSON that is
/// built from the rows.
const COPIES: usize = 1;

/// Queries this node's state for a stream. Returns `None` if the query reads more than `bytes_max` bytes of rows.
pub async fn query_limited<Q: TypedQuery>(
    replica: &SharedReplica,
    caller: &Caller,
    question: Q,
    options: ReadOptions,
    bytes_max: usize,
) -> Result<Option<QueryResult<Q::Answer>>, ReplicaError> {
    let mut query = pending(caller, question);
    let mut limited = Limited::new(&mut query, caller, bytes_max);
    replica.read(&mut limited, options).await?;
    Ok(limited.into_outcome().ok().map(|()| answer_of(query)))
}

pub(crate) fn pending<Q: TypedQuery>(caller: &Caller, question: Q) -> PendingQuery<Q> {
    PendingQuery::new(Query {
        space: SpaceId::MAIN,
        caller: caller.clone(),
        question,
    })
}

/// Returns the answer of a query whose last run was not abandoned.
pub(crate) fn answer_of<Q: TypedQuery>(query: PendingQuery<Q>) -> QueryResult<Q::Answer> {
    query
        .into_answered()
        .expect("the replica has run the query if it returned Ok")
}

/// A query that is abandoned once it has read more than `bytes_max` bytes of rows. It is not charged to the budget.
pub(crate) struct Limited<'a> {
    query: &'a mut dyn AnyQuery,
    caller: &'a Caller,
    bytes_max: usize,
    outcome: Result<(), TooLarge>,
}

pub(crate) struct TooLarge {
    /// `None` if the caller is root.
    pub(crate) caller: Option<RateKey>,
    /// Whether the caller is root, an admin or a service.
    pub(crate) is_privileged: bool,
}

impl<'a> Limited<'a> {
    pub(crate) fn new(query: &'a mut dyn AnyQuery, caller: &'a Caller, bytes_max: usize) -> Self {
        Self {
            query,
            caller,
            bytes_max,
            outcome: Ok(()),
        }
    }

    pub(crate) fn into_outcome(self) -> Result<(), TooLarge> {
        self.outcome
    }
}

impl AnyQuery for Limited<'_> {
    fn may_take_long(&self) -> bool {
        self.query.may_take_long()
    }

    fn put_to(&mut self, view: &dyn View) -> Result<(), Fatal> {
        let refuse = |_| Err(Error::new(Kind::Overloaded, "the query is large and will be run again"));
        let meter = Meter::new(view, self.bytes_max, &refuse);
        let answered = self.query.put_to(&meter);
        self.outcome = match meter.refused.take() {
            Some(_) => Err(too_large(view, self.caller)?),
            None => Ok(answered?),
        };
        Ok(())
    }
}

/// A large query. The replica runs it on a blocking thread.
pub(crate) struct Metered<'a> {
    query: &'a mut dyn AnyQuery,
    /// `None` if the caller is root.
    caller: Option<RateKey>,
    budget: &'a Budget,
    outcome: Outcome,
}

/// The reservation of a large query in the memory budget, if the query read more than `STEP_BYTES`.
pub(crate) type Outcome = Result<Option<Share>, Error>;

impl<'a> Metered<'a> {
    pub(crate) fn new(query: &'a mut dyn AnyQuery, caller: Option<RateKey>, budget: &'a Budget) -> Self {
        Self {
            query,
            caller,
            budget,
            outcome: Ok(None),
        }
    }

    pub(crate) fn into_outcome(self) -> Outcome {
        self.outcome
    }
}

impl AnyQuery for Metered<'_> {
    fn may_take_long(&self) -> bool {
        true
    }

    fn put_to(&mut self, view: &dyn View) -> Result<(), Fatal> {
        let (budget, caller) = (self.budget, self.caller.clone());
        let share = RefCell::new(None);
        let count = |bytes: usize| {
            let mut share = share.borrow_mut();
            let share = share.get_or_insert_with(|| Share::large(caller.clone()));
            budget.grow_with_copies(share, bytes.min(COUNTED_BYTES_MAX), COPIES)
        };
        let meter = Meter::new(view, STEP_BYTES, &count);
        let answered = self.query.put_to(&meter);
        self.outcome = match meter.refused.take() {
            Some(error) => Err(error),
            None => Ok(answered.map(|()| share.take())?),
        };
        Ok(())
    }
}

fn too_large(view: &dyn View, caller: &Caller) -> Result<TooLarge, Fatal> {
    if *caller == Caller::Root {
        let (caller, acts_for_many) = (None, true);
        return Ok(TooLarge {
            caller,
            is_privileged: acts_for_many,
        });
    }
    let mut who = Query {
        space: SpaceId::MAIN,
        caller: caller.clone(),
        question: WhoAmI,
    };
    let who = query(view, &mut who)?.answer;
    Ok(TooLarge {
        is_privileged: who.as_ref().is_ok_and(|who| who.role != UserRole::User),
        caller: Some(who.map_or(RateKey::Anonymous, |who| RateKey::User(who.id))),
    })
}

/// A view that calls `report` with the total number of bytes read, once every `step_bytes`. If `report` fails, the view
/// returns an error to end the query. That error does not indicate damaged storage, so it must not reach the replica.
struct Meter<'a> {
    view: &'a dyn View,
    step_bytes: usize,
    report: &'a dyn Fn(usize) -> Result<(), Error>,
    bytes: Cell<usize>,
    reported: Cell<usize>,
    refused: Cell<Option<Error>>,
}

impl<'a> Meter<'a> {
    fn new(view: &'a dyn View, step_bytes: usize, report: &'a dyn Fn(usize) -> Result<(), Error>) -> Self {
        Self {
            view,
            step_bytes,
            report,
            bytes: Cell::new(0),
            reported: Cell::new(0),
            refused: Cell::new(None),
        }
    }

    fn count(&self, value: &[u8]) -> Result<(), Fatal> {
        let bytes = self.bytes.get() + value.len();
        self.bytes.set(bytes);
        if bytes - self.reported.get() > self.step_bytes {
            (self.report)(bytes).map_err(|error| {
                self.refused.set(Some(error));
                Fatal::Io("the read was abandoned".to_owned())
            })?;
            self.reported.set(bytes);
        }
        Ok(())
    }
}

impl View for Meter<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fatal> {
        let value = self.view.get(key)?;
        self.count(value.as_deref().unwrap_or_default())?;
        Ok(value)
    }

    fn look(&self, key: &[u8], look: &mut dyn FnMut(&[u8]) -> Result<(), Fatal>) -> Result<bool, Fatal> {
        self.view
            .look(key, &mut |value| self.count(value).and_then(|()| look(value)))
    }

    fn visit(&self, from: &[u8], to: &[u8], reverse: bool, limit: usize, visit: &mut Visitor<'_>) -> Result<(), Fatal> {
        self.view.visit(from, to, reverse, limit, &mut |key, value| {
            self.count(value).and_then(|()| visit(key, value))
        })
    }
}
