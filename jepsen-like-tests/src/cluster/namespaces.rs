//! Simulates separate machines for the nodes of a cluster. Each slot (a numbered set of addresses that one node
//! occupies) gets a network namespace with an address on a bridge. Real packets travel between the namespaces, so real
//! packets can be dropped.
//!
//! A namespace belongs to a slot, not to a node: a node that takes over another node's addresses also takes over its
//! namespace.

use std::collections::BTreeMap;
use std::fs::File;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Mutex;

use anyhow::{Context, Result};
use nix::sched::{CloneFlags, setns};

use super::addresses::LINK_PORT;
use super::command::run;

/// The name of the bridge. This process has an address on it too, so clients run outside all node namespaces.
const BRIDGE: &str = "quorate";
/// The base port of the proxies. In a node's namespace, connections to the node in slot n are redirected to this port
/// plus n.
const PROXY_PORT: u16 = 8000;

#[derive(Debug)]
pub(super) struct Namespaces {
    /// The clients' address on the bridge.
    outside: IpAddr,
    /// The address of each existing namespace, by slot. Locked to look up or create a namespace.
    addresses: Mutex<BTreeMap<u64, IpAddr>>,
}

/// The incoming packets that a namespace drops.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum DropRule {
    From(IpAddr),
    /// Drop this fraction of all packets, chosen at random, from any sender.
    Fraction(f64),
}

impl Namespaces {
    /// Creates the bridge and gives it the address `outside`.
    pub(super) fn new(outside: IpAddr) -> Result<Self> {
        run("ip", &["link", "add", BRIDGE, "type", "bridge"])?;
        let namespaces = Self {
            outside,
            addresses: Mutex::default(),
        };
        run("ip", &["addr", "add", &format!("{outside}/24"), "dev", BRIDGE])?;
        run("ip", &["link", "set", BRIDGE, "up"])?;
        Ok(namespaces)
    }

    pub(super) fn client_address(&self) -> IpAddr {
        self.outside
    }

    /// Creates the slot's namespace unless it exists.
    pub(super) fn create(&self, slot: u64, address: IpAddr) -> Result<()> {
        let mut addresses = self.addresses.lock().expect("no holder of this lock panics");
        if addresses.contains_key(&slot) {
            return Ok(());
        }
        let (name, near) = (name(slot), format!("veth-{slot}"));
        run("ip", &["netns", "add", &name])?;
        addresses.insert(slot, address);
        let words = format!("link add {near} type veth peer name eth0 netns {name}");
        run("ip", &words.split(' ').collect::<Vec<_>>())?;
        run("ip", &["link", "set", &near, "master", BRIDGE, "up"])?;
        for words in [
            format!("-n {name} addr add {address}/24 dev eth0"),
            format!("-n {name} link set eth0 up"),
            format!("-n {name} link set lo up"),
        ] {
            run("ip", &words.split(' ').collect::<Vec<_>>())?;
        }
        Ok(())
    }

    /// Redirects connections from slot `from` to the peer port of slot `to`, so that they reach a local port in `from`.
    /// Returns that port, on which the caller must start a proxy.
    pub(super) fn redirect(&self, from: u64, to: u64, to_address: IpAddr) -> Result<u16> {
        let port = PROXY_PORT + u16::try_from(to).context("the slot number is too large")?;
        let rule = format!("-t nat -A OUTPUT -p tcp -d {to_address} --dport {LINK_PORT} -j REDIRECT --to-ports {port}");
        self.iptables(from, &rule)?;
        Ok(port)
    }

    /// Returns the command prefix that runs a program in the slot's namespace.
    pub(super) fn nsenter_command(slot: u64) -> Vec<String> {
        vec!["nsenter".to_owned(), format!("--net={}", path(slot).display())]
    }

    /// Moves the calling thread into the slot's namespace. Sockets that it creates afterwards belong to that namespace.
    pub(super) fn move_thread(slot: u64) -> Result<()> {
        let open = File::open(path(slot))?;
        setns(open, CloneFlags::CLONE_NEWNET).context("failed to enter a network namespace")
    }

    pub(super) fn add_drop_rule(&self, slot: u64, refused: &DropRule) -> Result<()> {
        self.iptables(slot, &format!("-A INPUT {}", rule_arguments(refused)))
    }

    /// Undoes one [`Namespaces::add_drop_rule`] call that had the same arguments.
    pub(super) fn remove_drop_rule(&self, slot: u64, refused: &DropRule) -> Result<()> {
        self.iptables(slot, &format!("-D INPUT {}", rule_arguments(refused)))
    }

    /// Removes the drop rules from all namespaces.
    pub(super) fn clear_drop_rules(&self) -> Result<()> {
        let slots: Vec<u64> = self
            .addresses
            .lock()
            .expect("no holder of this lock panics")
            .keys()
            .copied()
            .collect();
        slots.into_iter().try_for_each(|slot| self.iptables(slot, "-F INPUT"))
    }

    fn iptables(&self, slot: u64, rule: &str) -> Result<()> {
        let mut all = Self::nsenter_command(slot).split_off(1);
        all.extend(["iptables", "-w"].map(str::to_owned));
        all.extend(rule.split(' ').map(str::to_owned));
        run("nsenter", &all)?;
        Ok(())
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        // Errors are ignored, because any leftovers disappear when the last process of the isolated run exits.
        for slot in self
            .addresses
            .get_mut()
            .unwrap_or_else(|poisoned| poisoned.into_inner())
            .keys()
        {
            let _ = run("ip", &["netns", "del", &name(*slot)]);
            let _ = run("ip", &["link", "del", &format!("veth-{slot}")]);
        }
        let _ = run("ip", &["link", "del", BRIDGE]);
    }
}

fn rule_arguments(refused: &DropRule) -> String {
    // Match only `eth0`, because a node reaches its proxies over loopback and that traffic must not be dropped.
    match refused {
        DropRule::From(address) => format!("-i eth0 -s {address} -j DROP"),
        DropRule::Fraction(share) => format!("-i eth0 -m statistic --mode random --probability {share:.4} -j DROP"),
    }
}

fn name(slot: u64) -> String {
    format!("place-{slot}")
}

fn path(slot: u64) -> PathBuf {
    PathBuf::from("/run/netns").join(name(slot))
}

/// Returns the address on which a proxy listens inside a namespace.
pub(super) fn proxy_address(port: u16) -> SocketAddr {
    // iptables redirects connections to the loopback address.
    SocketAddr::from(([127, 0, 0, 1], port))
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::{TcpListener, TcpStream};
    use std::time::Duration;

    use super::*;
    use crate::cluster::isolation;

    const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
    const SHORT_TIMEOUT: Duration = Duration::from_millis(400);

    /// Creates two namespaces and a listener in the second one.
    fn two_namespaces(name: &str) -> Option<(Namespaces, TcpListener, SocketAddr)> {
        isolation::inside_test(name)?;
        let namespaces = Namespaces::new(IpAddr::from([10, 77, 0, 254])).expect("root may make a bridge");
        for slot in [1, 2] {
            namespaces
                .create(slot, IpAddr::from([10, 77, 0, slot as u8]))
                .expect("root may make namespaces");
        }
        let address = SocketAddr::from(([10, 77, 0, 2], 4000));
        let listener = in_namespace(2, move || {
            TcpListener::bind(address).expect("the address belongs to this namespace")
        });
        Some((namespaces, listener, address))
    }

    fn in_namespace<T: Send + 'static>(slot: u64, work: impl FnOnce() -> T + Send + 'static) -> T {
        let thread = std::thread::spawn(move || {
            Namespaces::move_thread(slot).expect("root may enter it");
            work()
        });
        thread.join().expect("the work is done")
    }

    fn dial_from(slot: u64, address: SocketAddr) -> bool {
        in_namespace(slot, move || {
            TcpStream::connect_timeout(&address, SHORT_TIMEOUT).is_ok()
        })
    }

    #[test]
    fn packets_from_one_namespace_are_dropped_and_others_arrive() {
        let name = "cluster::namespaces::tests::packets_from_one_namespace_are_dropped_and_others_arrive";
        let Some((namespaces, _listener, address)) = two_namespaces(name) else {
            return;
        };
        assert!(dial_from(1, address));
        let refused = DropRule::From(IpAddr::from([10, 77, 0, 1]));
        namespaces.add_drop_rule(2, &refused).expect("root may filter");
        assert!(!dial_from(1, address));
        TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).expect("packets from outside are accepted");
        namespaces
            .add_drop_rule(2, &DropRule::From(namespaces.client_address()))
            .expect("root may filter");
        TcpStream::connect_timeout(&address, SHORT_TIMEOUT).expect_err("outside is refused as well");
        namespaces.remove_drop_rule(2, &refused).expect("it was refused");
        assert!(dial_from(1, address));
        namespaces.clear_drop_rules().expect("root may filter");
        TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).expect("no packets are dropped");
    }

    #[test]
    fn no_connection_is_possible_when_all_packets_are_dropped() {
        let Some((namespaces, _listener, address)) =
            two_namespaces("cluster::namespaces::tests::no_connection_is_possible_when_all_packets_are_dropped")
        else {
            return;
        };
        namespaces
            .add_drop_rule(2, &DropRule::Fraction(1.0))
            .expect("root may filter");
        assert!(!dial_from(1, address));
        namespaces
            .remove_drop_rule(2, &DropRule::Fraction(1.0))
            .expect("it was refused");
        assert!(dial_from(1, address));
    }

    #[test]
    fn a_link_is_redirected_to_the_proxy_in_its_namespace() {
        let Some((namespaces, _listener, address)) =
            two_namespaces("cluster::namespaces::tests::a_link_is_redirected_to_the_proxy_in_its_namespace")
        else {
            return;
        };
        let port = namespaces.redirect(1, 2, address.ip()).expect("root may divert");
        let proxy = in_namespace(1, move || {
            TcpListener::bind(proxy_address(port)).expect("the port is free")
        });
        let mut near = in_namespace(1, move || {
            TcpStream::connect_timeout(&SocketAddr::new(address.ip(), LINK_PORT), CONNECT_TIMEOUT)
                .expect("the proxy listens")
        });
        let (mut far, _) = proxy.accept().expect("it was diverted here");
        near.write_all(b"x").expect("they are connected");
        let mut byte = [0];
        far.read_exact(&mut byte).expect("they are connected");
        assert_eq!(&byte, b"x");
    }
}
