//! Partitions the network. Packets between the separated nodes are dropped, or a proxy holds their bytes back as TCP
//! would.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;

use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;

/// The pattern of links that a partition cuts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// A minority and a majority.
    Halves,
    /// Each node reaches only its two neighbours. With five nodes, each one sees a different majority.
    Ring,
    /// Two halves are cut off from each other, and one node can reach both.
    Bridge,
    /// Links between some nodes and the rest are cut in one direction only.
    OneWay,
    /// The leader is cut off from all other nodes.
    Leader,
}

pub(super) struct Partition(pub(super) Shape);

#[async_trait]
impl Fault for Partition {
    fn kind(&self) -> &'static str {
        match self.0 {
            Shape::Halves => "partition-halves",
            Shape::Ring => "partition-ring",
            Shape::Bridge => "partition-bridge",
            Shape::OneWay => "partition-one-way",
            Shape::Leader => "partition-leader",
        }
    }

    fn description(&self) -> &'static str {
        match self.0 {
            Shape::Halves => "a minority and a majority are cut off from each other",
            Shape::Ring => "each node reaches only its two neighbours",
            Shape::Bridge => "two halves are cut off from each other, but one node reaches both",
            Shape::OneWay => "links between some nodes and the rest are cut in one direction",
            Shape::Leader => "the leader is cut off from its peers, not from clients",
        }
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        // A ring of three nodes is fully connected. A bridge does work with three nodes, where it cuts one link.
        if self.0 == Shape::Ring && cluster.ids().len() < 4 {
            return Err("a ring of fewer than four nodes cuts no link".to_owned());
        }
        cluster.has_breakable_links()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let leader = cluster.leader_now().await;
        let mut ids = cluster.ids();
        ids.shuffle(rng);
        let Some(cuts) = cuts(self.0, &ids, leader, rng) else {
            return Ok(None);
        };
        for (from, to) in &cuts {
            cluster.cut_link(*from, *to)?;
        }
        let nodes: std::collections::BTreeSet<u64> = cuts.iter().flat_map(|(from, to)| [*from, *to]).collect();
        let cluster = cluster.clone();
        Ok(Some(ActiveFault {
            what: describe(self.0, &ids, leader, &cuts),
            nodes: nodes.into_iter().collect(),
            duration: pick::duration_between(rng, 1000, 5000),
            heal: async move { cuts.iter().try_for_each(|(from, to)| cluster.repair_link(*from, *to)) }.boxed(),
        }))
    }
}

/// Returns the directed links `(from, to)` to cut, or `None` if there are none. `ids` must already be shuffled.
fn cuts(shape: Shape, ids: &[u64], leader: Option<u64>, rng: &mut ChaCha8Rng) -> Option<Vec<(u64, u64)>> {
    let both = |a: &[u64], b: &[u64]| -> Vec<(u64, u64)> {
        a.iter()
            .flat_map(|a| b.iter().flat_map(|b| [(*a, *b), (*b, *a)]))
            .collect()
    };
    let count = ids.len();
    let minority = (count.saturating_sub(1) / 2).max(1);
    let cuts = match shape {
        Shape::Halves => both(&ids[..minority], &ids[minority..]),
        Shape::Ring => {
            let far = |a: usize, b: usize| a.abs_diff(b) > 1 && a.abs_diff(b) < count - 1;
            let pairs = (0..count).flat_map(|a| (0..count).map(move |b| (a, b)));
            pairs
                .filter(|(a, b)| far(*a, *b))
                .map(|(a, b)| (ids[a], ids[b]))
                .collect()
        }
        Shape::Bridge => {
            let (_, halves) = ids.split_first()?;
            let (one, other) = halves.split_at(halves.len() / 2);
            both(one, other)
        }
        Shape::OneWay => {
            // Pick the leader in 30 % of the cases, and otherwise between one node and a minority.
            let affected = match leader.filter(|_| rng.random_bool(0.3)) {
                Some(leader) => vec![leader],
                None => ids[..rng.random_range(1..=minority)].to_vec(),
            };
            let others: Vec<u64> = ids.iter().copied().filter(|id| !affected.contains(id)).collect();
            let out = rng.random_bool(0.5);
            let pairs = affected.iter().flat_map(|a| others.iter().map(move |b| (*a, *b)));
            pairs.map(|(a, b)| if out { (a, b) } else { (b, a) }).collect()
        }
        Shape::Leader => {
            let leader = leader?;
            let others: Vec<u64> = ids.iter().copied().filter(|id| *id != leader).collect();
            both(&[leader], &others)
        }
    };
    (!cuts.is_empty()).then_some(cuts)
}

fn describe(shape: Shape, ids: &[u64], leader: Option<u64>, cuts: &[(u64, u64)]) -> String {
    match shape {
        Shape::Halves => {
            let minority = (ids.len().saturating_sub(1) / 2).max(1);
            let (few, many) = ids.split_at(minority);
            format!("{few:?} from {many:?}")
        }
        Shape::Ring => format!("the ring {ids:?}"),
        Shape::Bridge => format!(
            "node {} reaches all, {:?} and the rest are cut off from each other",
            ids[0],
            {
                let halves = &ids[1..];
                &halves[..halves.len() / 2]
            }
        ),
        Shape::OneWay => {
            let pairs: Vec<String> = cuts.iter().map(|(from, to)| format!("{from}→{to}")).collect();
            pairs.join(" ")
        }
        Shape::Leader => pick::describe(&leader.into_iter().collect::<Vec<_>>(), leader),
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    fn of(shape: Shape, ids: &[u64]) -> Vec<(u64, u64)> {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        cuts(shape, ids, Some(3), &mut rng).expect("there are enough nodes")
    }

    #[test]
    fn in_a_ring_each_node_reaches_two() {
        let cuts = of(Shape::Ring, &[1, 2, 3, 4, 5]);
        for id in 1..=5 {
            assert_eq!(cuts.iter().filter(|(_, to)| *to == id).count(), 2, "{cuts:?}");
        }
        assert!(!cuts.contains(&(5, 1)) && cuts.contains(&(4, 1)));
    }

    #[test]
    fn only_the_bridge_node_reaches_all_others() {
        let cuts = of(Shape::Bridge, &[1, 2, 3, 4, 5]);
        for id in 2..=5 {
            assert_eq!(cuts.iter().filter(|(_, to)| *to == id).count(), 2, "{cuts:?}");
        }
        assert!(!cuts.iter().any(|(from, to)| *from == 1 || *to == 1));
    }

    #[test]
    fn halves_and_the_leader_are_cut_both_ways_and_one_way_is_not() {
        assert_eq!(of(Shape::Halves, &[1, 2, 3]).len(), 4);
        let leader = of(Shape::Leader, &[1, 2, 3]);
        assert!(leader.contains(&(3, 1)) && leader.contains(&(1, 3)) && leader.len() == 4);
        let one_way = of(Shape::OneWay, &[1, 2, 3, 4, 5]);
        assert!(
            !one_way.iter().any(|(from, to)| one_way.contains(&(*to, *from))),
            "{one_way:?}"
        );
    }
}
