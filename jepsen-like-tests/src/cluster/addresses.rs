//! Gives each cluster its own loopback addresses, so that tests can run in parallel without port conflicts. Node i of a
//! cluster listens on the i-th address of a block in 127.0.0.0/8.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Result, bail};

pub(super) const CLIENT_PORT: u16 = 7100;
pub(super) const PEER_PORT: u16 = 7200;
/// The port of the proxy in front of a node's peer port.
pub(super) const LINK_PORT: u16 = 7300;

/// The number of addresses in a block, enough for nodes 1 to 15.
const BLOCK: u32 = 16;
/// The number of blocks from 127.1.0.0 to 127.255.255.255. 127.0.x.x is left to other programs.
const BLOCKS: u32 = (255 << 16) / BLOCK;
/// The number of clusters that a process can start before its blocks overlap those of the next process id.
const BLOCKS_PER_PROCESS: u32 = 61;
/// The /24 network of an isolated cluster. Nodes use the addresses before .254, and clients use .254.
const ISOLATED: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 0);
const ISOLATED_BLOCK: u32 = 254;
/// The number of blocks to try before giving up. A block is busy only if another run on this machine uses it.
const TRIES: u32 = 64;

/// The two addresses on which a node listens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NodeAddresses {
    pub client: SocketAddr,
    pub peer: SocketAddr,
}

impl NodeAddresses {
    /// Returns the client URL without TLS.
    pub fn url(&self) -> String {
        format!("http://{}", self.client)
    }
}

/// Returns loopback addresses that nobody uses, for servers outside a [`Cluster`](super::Cluster).
pub fn unused_addresses<const N: usize>() -> Result<[NodeAddresses; N]> {
    let block = Block::allocate(N as u64)?;
    Ok(std::array::from_fn(|index| block.node(index as u64 + 1)))
}

/// The addresses of one cluster.
#[derive(Debug, Clone, Copy)]
pub(super) struct Block {
    first: u32,
    /// The number of addresses, counted from `first`.
    size: u32,
}

impl Block {
    /// Returns the block of an isolated cluster, which has a private network: nodes at 1 to 253, and clients at 254.
    pub(super) fn isolated() -> Self {
        Self {
            first: u32::from(ISOLATED),
            size: ISOLATED_BLOCK,
        }
    }

    /// Returns the address of an isolated cluster's clients.
    pub(super) fn clients_ip(&self) -> IpAddr {
        IpAddr::from(Ipv4Addr::from(self.first + self.size))
    }

    /// Returns the lowest address slot that is not in `taken`.
    pub(super) fn free_slot(&self, taken: &BTreeSet<u64>) -> Option<u64> {
        (1..u64::from(self.size)).find(|slot| !taken.contains(slot))
    }

    /// Takes the next block on which nodes 1 to `nodes` can listen.
    pub(super) fn allocate(nodes: u64) -> Result<Self> {
        static TAKEN: AtomicU32 = AtomicU32::new(0);
        let own = std::process::id().wrapping_mul(BLOCKS_PER_PROCESS);
        for _ in 0..TRIES {
            let number = own.wrapping_add(TAKEN.fetch_add(1, Ordering::Relaxed)) % BLOCKS;
            let block = Self {
                first: u32::from(Ipv4Addr::new(127, 1, 0, 0)) + number * BLOCK,
                size: BLOCK,
            };
            if (1..=nodes).all(|id| block.is_free(id)) {
                return Ok(block);
            }
        }
        bail!("no free loopback addresses in {TRIES} blocks: does this machine route 127.0.0.0/8 to loopback?")
    }

    pub(super) fn node(&self, id: u64) -> NodeAddresses {
        NodeAddresses {
            client: self.client(id),
            peer: self.peer(id),
        }
    }

    pub(super) fn client(&self, id: u64) -> SocketAddr {
        self.at(id, CLIENT_PORT)
    }

    pub(super) fn peer(&self, id: u64) -> SocketAddr {
        self.at(id, PEER_PORT)
    }

    /// Returns the address of the node's proxy, to which its peers connect if links are breakable.
    pub(super) fn proxy(&self, to: u64) -> SocketAddr {
        self.at(to, LINK_PORT)
    }

    fn at(&self, id: u64, port: u16) -> SocketAddr {
        let offset = u32::try_from(id).expect("a node's id fits its block");
        assert!(
            offset < self.size,
            "a block has addresses for nodes 1 to {}",
            self.size - 1
        );
        SocketAddr::from((Ipv4Addr::from(self.first + offset), port))
    }

    /// Returns whether the node's client and peer ports can be bound. They are released again at once.
    fn is_free(&self, id: u64) -> bool {
        [self.client(id), self.peer(id)]
            .into_iter()
            .all(|address| TcpListener::bind(address).is_ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_clusters_share_no_address() {
        let one = Block::allocate(5).expect("a block is free");
        let two = Block::allocate(5).expect("another block is free");
        for i in 1..=5 {
            for j in 1..=5 {
                assert_ne!(one.client(i).ip(), two.client(j).ip());
            }
        }
        assert!(one.client(1).ip().is_loopback());
    }

    #[test]
    fn a_block_in_use_is_not_free() {
        let block = Block::allocate(3).expect("a block is free");
        assert!(block.is_free(2));
        let _listening = TcpListener::bind(block.peer(2)).expect("the address is free");
        assert!(!block.is_free(2));
    }
}
