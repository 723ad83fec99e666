//! The lists, which name things of all floors. They are the only way from a lower floor to a higher one.
//!
//! | file | lists |
//! |---|---|
//! | `commands`, `responses`, `refusals`, `keys` | all commands, their answers and refusals, and all rows |
//! | `apply`, `query`, `conditions` | the steps that each command or query passes |
//! | `changes` | what rules announce, and who follows it |
//! | `events`, `touched`, `audit` | what streams, the journal and the audit can report |
//! | `timers`, `cleanup`, `upgrades`, `new_epoch` | the work for a due timer, after a large command, for a new cluster version, and after a restore |
//! | `retained`, `owners`, `traces` | what a deletion keeps, whose each row is, and what an erasure removes |
//! | `pruning` | the rows that are removed once nothing needs them |
//! | `later_deletions` | what a restore deletes again |
//! | `migration` | what cluster version 6 adds to older rows |
//! | `commands::apps` | the commands that apps may send |
//! | `low_disk` | the commands that nearly full disks admit |
//! | `costs` | the rows that each command reads and writes |
//! | `totals` | the bounds that callers share |

pub(crate) mod apply;
pub(crate) mod audit;
pub(crate) mod changes;
pub mod cleanup;
pub(crate) mod commands;
pub(crate) mod conditions;
mod costs;
pub mod events;
pub mod keys;
pub mod later_deletions;
pub mod low_disk;
pub(crate) mod migration;
pub mod new_epoch;
pub(crate) mod owners;
pub mod pruning;
pub(crate) mod query;
pub(crate) mod refusals;
pub(crate) mod responses;
pub(crate) mod retained;
pub(crate) mod timers;
pub mod totals;
pub(crate) mod touched;
pub(crate) mod traces;
pub(crate) mod upgrades;
#[cfg(test)]
mod wide_row_tests;

// A user's row holds it, but only the rules of e-mail may fill it.
pub(crate) use crate::accounts::mail::vouching::UserAddress;
