//! The lists, which name things of all floors. They are the only place that a lower floor may use to reach a higher one.

pub(crate) mod audit;
