//! Majority checks, shared by elections, reads and membership changes.

use std::collections::BTreeSet;

/// Returns whether `says_yes` holds for more than half of the voters.
pub fn has_quorum(voters: &BTreeSet<u64>, says_yes: impl Fn(u64) -> bool) -> bool {
    voters.iter().filter(|id| says_yes(**id)).count() > voters.len() / 2
}

/// Returns whether each set of voters has such a majority. During a membership change there are two sets, and both must
/// agree (Raft paper, section 6). Returns false if there is no set.
pub fn each_has_quorum(configs: &[BTreeSet<u64>], says_yes: impl Fn(u64) -> bool) -> bool {
    !configs.is_empty() && configs.iter().all(|voters| has_quorum(voters, &says_yes))
}
