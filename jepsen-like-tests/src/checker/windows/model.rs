//! The model of one register for the general linearizability checker.

/// A number that stands for one distinct text.
pub(super) type Value = u32;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct State {
    /// The rev of the last write, or 0 if there was none.
    pub(super) rev: u64,
    pub(super) value: Value,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Op {
    /// Sets the initial state. Occurs once, before all other operations.
    Begin(State),
    Read(State),
    /// A write, which must directly follow the write of rev `after`. This holds in every valid order, because revs only
    /// grow and no write is left out. Stating it here saves the search from trying other orders.
    Write {
        after: u64,
        if_rev: Option<u64>,
        to: State,
    },
    /// A compare-and-set that was refused because the register was not at `if_rev`.
    Refused {
        if_rev: u64,
    },
}

impl Op {
    /// Returns the state after a write, or `None` for other operations.
    pub(super) fn written(&self) -> Option<State> {
        match self {
            Self::Write { to, .. } => Some(*to),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Model;

impl porcupine_rs::Model for Model {
    type State = State;
    type Op = Op;
    type Metadata = ();

    fn init() -> State {
        State::default()
    }

    fn step(state: &State, op: &Op) -> (bool, State) {
        match op {
            Op::Begin(begin) => (true, *begin),
            Op::Read(seen) => (seen == state, *state),
            Op::Write { after, if_rev, to } => {
                let is_met = if_rev.is_none_or(|rev| rev == state.rev);
                (is_met && *after == state.rev, *to)
            }
            Op::Refused { if_rev } => (*if_rev != state.rev, *state),
        }
    }
}
