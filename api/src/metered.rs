//! Counts the rows that a question reads against the budget of answers, while it reads them. A list that does not fit is
//! given up before it is in memory. This holds for every question, because it is done in the view.

use std::cell::{Cell, RefCell};

use quorate_state_machine::view::Visitor;
use quorate_state_machine::{Answered, Ask, Caller, Fatal, Query, Question, SpaceId, View, WhoAmI, query};

use crate::budget::{Budget, Share};
use crate::long_work::aside_if;
use crate::problem::{Kind, Problem};
use crate::rate_key::RateKey;

/// A question that expects few rows reads so much on a worker thread, uncounted. With more it begins again aside.
const QUICK_BYTES_MAX: usize = 1 << 20;
/// Other questions count in steps of this.
const STEP_BYTES: usize = 256 << 10;
/// The largest page: 500 messages with the longest text and attributes. A scan that reads more does not keep it.
const COUNTED_BYTES_MAX: usize = 64 << 20;
/// The JSON that is made of the rows.
const COPIES: usize = 1;

pub(crate) struct Metered<'a, Q: Ask> {
    query: Query<Q>,
    budget: &'a Budget,
    outcome: Option<Outcome<Q::Answer>>,
}

/// The share is there if the question has read much.
type Outcome<A> = Result<(Answered<A>, Option<Share>), Problem>;

impl<'a, Q: Ask> Metered<'a, Q> {
    pub(crate) fn new(caller: Caller, question: Q, budget: &'a Budget) -> Self {
        Self {
            query: Query {
                space: SpaceId::MAIN,
                caller,
                question,
            },
            budget,
            outcome: None,
        }
    }

    pub(crate) fn into_outcome(self) -> Outcome<Q::Answer> {
        self.outcome
            .expect("a replica that says Ok has put the question to a state")
    }

    /// None if it reads too much for that.
    fn ask_quickly(&mut self, view: &dyn View) -> Result<Option<Outcome<Q::Answer>>, Fatal> {
        let refuse = |_| Err(Problem::new(Kind::Overloaded, "it is asked again"));
        let meter = Meter::new(view, QUICK_BYTES_MAX, &refuse);
        let answered = query(&meter, &mut self.query);
        match meter.refused.take() {
            Some(_) => Ok(None),
            None => Ok(Some(Ok((answered?, None)))),
        }
    }

    fn ask_counting(&mut self, view: &dyn View) -> Result<Outcome<Q::Answer>, Fatal> {
        let (budget, caller) = (self.budget, rate_key(view, &self.query.caller)?);
        let share = RefCell::new(None);
        let count = |bytes: usize| {
            let mut share = share.borrow_mut();
            let share = share.get_or_insert_with(|| Share::large(caller.clone()));
            budget.grow_with_copies(share, bytes.min(COUNTED_BYTES_MAX), COPIES)
        };
        let meter = Meter::new(view, STEP_BYTES, &count);
        let answered = query(&meter, &mut self.query);
        match meter.refused.take() {
            Some(problem) => Ok(Err(problem)),
            None => Ok(Ok((answered?, share.take()))),
        }
    }
}

impl<Q: Ask> Question for Metered<'_, Q> {
    fn may_take_long(&self) -> bool {
        self.query.question.may_take_long()
    }

    fn put_to(&mut self, view: &dyn View) -> Result<(), Fatal> {
        // The replica runs a long question aside itself.
        let is_quick = !self.may_take_long();
        let quick = if is_quick { self.ask_quickly(view)? } else { None };
        self.outcome = Some(match quick {
            Some(outcome) => outcome,
            None => aside_if(is_quick, || self.ask_counting(view))?,
        });
        Ok(())
    }
}

fn rate_key(view: &dyn View, caller: &Caller) -> Result<Option<RateKey>, Fatal> {
    if *caller == Caller::Root {
        return Ok(None);
    }
    let mut who = Query {
        space: SpaceId::MAIN,
        caller: caller.clone(),
        question: WhoAmI,
    };
    let who = query(view, &mut who)?.answer;
    Ok(Some(who.map_or(RateKey::Nobody, |who| RateKey::User(who.id))))
}

/// A view that reports the bytes read so far at every step. If the report is refused, it fails, which ends the question.
/// That failure is no damage, and must not reach the replica.
struct Meter<'a> {
    view: &'a dyn View,
    step_bytes: usize,
    report: &'a dyn Fn(usize) -> Result<(), Problem>,
    bytes: Cell<usize>,
    reported: Cell<usize>,
    refused: Cell<Option<Problem>>,
}

impl<'a> Meter<'a> {
    fn new(view: &'a dyn View, step_bytes: usize, report: &'a dyn Fn(usize) -> Result<(), Problem>) -> Self {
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
            (self.report)(bytes).map_err(|problem| {
                self.refused.set(Some(problem));
                Fatal::Io("the read was given up".to_owned())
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
