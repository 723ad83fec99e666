//! Judges a hash by those of the voters.

use std::collections::{BTreeMap, BTreeSet};

use crate::peers::integrity::{HashProgress, Opinion, Verdict};

/// Judges `hash` by the `opinions` of those of the `voters` that have answered.
///
/// Opinions of one origin count once, because one wrong snapshot would otherwise make a majority. That rule is not
/// needed if all voters agree.
pub(crate) fn judge(hash: u128, opinions: &[Opinion], voters: usize) -> Verdict {
    let has_majority = |hash: u128| {
        let agreeing = || opinions.iter().filter(|opinion| opinion.hash == hash);
        let origins = || agreeing().map(|opinion| opinion.origin).collect::<BTreeSet<_>>();
        agreeing().count() == voters.max(1) || origins().len() > voters / 2
    };
    let others = || opinions.iter().filter(|opinion| opinion.hash != hash);
    if has_majority(hash) {
        Verdict::Same
    } else if others().any(|opinion| has_majority(opinion.hash)) {
        Verdict::Outvoted
    } else if others().next().is_some() {
        Verdict::Disputed
    } else {
        Verdict::NotChecked
    }
}

/// A comparison of whole states, as one node sees it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Comparison {
    /// The index of the mark after which the states are hashed, or 0 before the first comparison.
    pub(crate) index: u64,
    pub(crate) voters: BTreeSet<u64>,
    pub(crate) nodes: BTreeMap<u64, HashProgress>,
}

impl Comparison {
    /// Returns the nodes that may still give a hash.
    pub(crate) fn pending(&self) -> impl Iterator<Item = u64> {
        let is_pending = |progress: &HashProgress| matches!(progress, HashProgress::Awaited | HashProgress::Hashing);
        self.nodes
            .iter()
            .filter_map(move |(id, progress)| is_pending(progress).then_some(*id))
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.pending().next().is_none()
    }

    /// Returns whether a new mark would throw away a node's work.
    pub(crate) fn is_hashing(&self) -> bool {
        self.nodes.values().any(|progress| *progress == HashProgress::Hashing)
    }

    fn opinion(&self, id: u64) -> Option<Opinion> {
        match self.nodes.get(&id)? {
            HashProgress::Done(opinion) => Some(*opinion),
            _ => None,
        }
    }

    pub(crate) fn verdict_so_far(&self, id: u64) -> Verdict {
        let opinions: Vec<_> = self.voters.iter().filter_map(|voter| self.opinion(*voter)).collect();
        let own = self.opinion(id);
        own.map_or(Verdict::NotChecked, |own| judge(own.hash, &opinions, self.voters.len()))
    }

    /// Returns the verdict on node `id`, or `None` while further answers may change it. It does not wait for `absent`.
    pub(crate) fn verdict(&self, id: u64, absent: Option<u64>) -> Option<Verdict> {
        let verdict = self.verdict_so_far(id);
        let matters = |node| node == id || self.voters.contains(&node) && Some(node) != absent;
        (matches!(verdict, Verdict::Same | Verdict::Outvoted) || !self.pending().any(matters)).then_some(verdict)
    }

    /// Returns whether a learner's state allows it to vote. If no voter contradicts it, copies count too: otherwise a
    /// lost node could not be replaced after one of the two others has refilled the second.
    pub(crate) fn admits(&self, learner: u64) -> bool {
        let answers = self.voters.iter().filter_map(|voter| self.opinion(*voter)).count();
        match self.verdict(learner, None) {
            Some(Verdict::Same) => true,
            Some(Verdict::NotChecked) => self.opinion(learner).is_some() && answers > self.voters.len() / 2,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use Verdict::*;

    use super::*;

    /// Each word is a node, numbered from 1: its hash and its origin, `-` if it has failed, or `?` if it is awaited.
    fn comparison(voters: u64, nodes: &str) -> Comparison {
        let progress = |word: &str| match word.as_bytes() {
            [hash, origin] => HashProgress::Done(Opinion {
                hash: (*hash).into(),
                origin: (*origin).into(),
            }),
            b"?" => HashProgress::Awaited,
            _ => HashProgress::Failed(String::new()),
        };
        Comparison {
            index: 1,
            voters: (1..=voters).collect(),
            nodes: (1..).zip(nodes.split(' ').map(progress)).collect(),
        }
    }

    #[test]
    fn only_a_majority_of_independent_voters_decides() {
        for (voters, nodes, verdict) in [
            (1, "a1", Some(Same)),
            (3, "a1 a2 ?", Some(Same)),
            (3, "a1 b2 b3", Some(Outvoted)),
            (3, "a1 b2 ?", None),
            (3, "a1 b2 -", Some(Disputed)),
            (3, "a1 b2 c3", Some(Disputed)),
            (3, "a1 - -", Some(NotChecked)),
            (3, "- a2 a3", Some(NotChecked)),
            (5, "a1 b2 b3 - -", Some(Disputed)),
            // A copy adds nothing to its origin.
            (3, "a1 b2 b2", Some(Disputed)),
            (3, "a1 a1 -", Some(NotChecked)),
            (3, "a1 a1 a1", Some(Same)),
            // Nodes that do not vote have no say.
            (3, "a1 a2 b3 b4 b5", Some(Same)),
        ] {
            assert_eq!(comparison(voters, nodes).verdict(1, None), verdict, "{nodes}");
        }
        assert_eq!(comparison(3, "a1 - ?").verdict(1, Some(3)), Some(NotChecked));
    }

    #[test]
    fn a_learner_votes_only_with_the_state_of_a_majority() {
        for (nodes, is_admitted) in [
            ("a1 a2 ? a4", true),
            ("a1 a1 - a1", true),
            ("a1 a2 a3 b4", false),
            ("a1 a2 a3 -", false),
            ("a1 a1 b3 a1", false),
            ("a1 - - a4", false),
        ] {
            assert_eq!(comparison(3, nodes).admits(4), is_admitted, "{nodes}");
        }
    }
}
