//! Checks whether the node could listen on its addresses. Uses only information from the kernel, and never
//! binds or connects.

use std::fs::read_to_string;
use std::net::{IpAddr, SocketAddr};

use nix::ifaddrs::{InterfaceAddress, getifaddrs};
use quorate_service::address::authority;

use super::Findings;
use crate::config::Config;

/// The state of a listening socket in `/proc/net/tcp`.
const LISTEN: &str = "0A";
const CAP_NET_BIND_SERVICE: u64 = 1 << 10;

pub(super) fn check(config: &Config, metrics_addr: Option<SocketAddr>, findings: &mut Findings) {
    let mut wanted = vec![("client-addr", config.client_addr), ("peer-addr", config.peer_addr)];
    wanted.extend(metrics_addr.map(|addr| ("metrics-addr", addr)));
    for (at, (first, addr)) in wanted.iter().enumerate() {
        for (second, _) in wanted[at + 1..].iter().filter(|(_, other)| collide(*addr, *other)) {
            findings.error(format!("{first} and {second} overlap: give them different ports"));
        }
    }
    check_advertised_ports(config, findings);
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|table| read_to_string(table).unwrap_or_default());
    let sockets: Vec<&str> = tables.iter().flat_map(|table| table.lines()).collect();
    let listeners: Vec<SocketAddr> = sockets.iter().copied().filter_map(listener).collect();
    // A running node may hold these ports itself. That is not a conflict, because a restart releases them first.
    let own = match findings.running {
        true => running_node_listeners(config, &sockets),
        false => Some(Vec::new()),
    };
    for (setting, addr) in wanted {
        let is_others = |other: &&SocketAddr| own.as_ref().is_some_and(|own| !own.contains(other));
        if !is_local_address(addr.ip()) {
            findings.error(format!(
                "{setting}: this machine does not have the address {}: give one that `ip address` shows, or 0.0.0.0",
                addr.ip()
            ));
        } else if let Some(other) = listeners.iter().filter(is_others).find(|other| collide(addr, **other)) {
            findings.error(format!(
                "{setting}: another process listens on {other}: stop it (`ss -ltnp` names it), or give another port"
            ));
        } else if needs_privilege(addr.port()) {
            findings.error(format!(
                "{setting}: this user may not listen on port {}: use port 1024 or higher, or give the node and this \
                 check the capability CAP_NET_BIND_SERVICE",
                addr.port()
            ));
        }
    }
}

/// Warns if an advertised port differs from the listening port. This is not an error, because a proxy or a container
/// may forward the port.
fn check_advertised_ports(config: &Config, findings: &mut Findings) {
    let is_listed = config.initial_cluster.iter().any(|member| member.id == config.id);
    let client = authority(&config.advertise_client_url).unwrap_or_default();
    let peer = config.advertise_peer_addr.as_str();
    for (setting, port, advertised, flag) in [
        ("client-addr", config.client_addr.port(), client, "advertise-client-url"),
        ("peer-addr", config.peer_addr.port(), peer, "advertise-peer-addr"),
    ] {
        let source = if is_listed { "initial-cluster" } else { flag };
        let advertised_port = advertised.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
        if port != 0 && advertised_port != Some(port) {
            findings.warn(format!(
                "{setting}: the node listens on port {port}, but {source} advertises {advertised}: use the same port \
                 in both, unless one is forwarded to the other"
            ));
        }
    }
}

fn collide(a: SocketAddr, b: SocketAddr) -> bool {
    // Listening on `::` also occupies the port for IPv4.
    let covers = |a: IpAddr, b: IpAddr| a == b || (a.is_unspecified() && (a.is_ipv6() || b.is_ipv4()));
    let (ip_a, ip_b) = (a.ip().to_canonical(), b.ip().to_canonical());
    a.port() != 0 && a.port() == b.port() && (covers(ip_a, ip_b) || covers(ip_b, ip_a))
}

/// Parses a line of `/proc/net/tcp` or `tcp6`, and returns its local address if the socket is listening.
fn listener(line: &str) -> Option<SocketAddr> {
    let [_, local, _, LISTEN, ..] = line.split_whitespace().collect::<Vec<_>>()[..] else {
        return None;
    };
    let (ip, port) = local.split_once(':')?;
    let mut bytes = Vec::new();
    for at in (0..ip.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(ip.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    }
    let ip = match <[u8; 4]>::try_from(&bytes[..]) {
        Ok(v4) => IpAddr::from(v4),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?),
    };
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

/// Returns the listening addresses of the process that has locked the data directory, or `None` if this user cannot see
/// that process.
fn running_node_listeners(config: &Config, sockets: &[&str]) -> Option<Vec<SocketAddr>> {
    let lock = config.data_dir.join("LOCK").canonicalize().ok()?;
    let open_files = |process: std::fs::DirEntry| {
        let descriptors = std::fs::read_dir(process.path().join("fd")).ok()?.flatten();
        let files: Vec<_> = descriptors.filter_map(|fd| fd.path().read_link().ok()).collect();
        files.contains(&lock).then_some(files)
    };
    let files = std::fs::read_dir("/proc").ok()?.flatten().find_map(open_files)?;
    let is_own = |line: &&str| {
        let inode = line.split_whitespace().nth(9).unwrap_or_default();
        files.contains(&format!("socket:[{inode}]").into())
    };
    Some(sockets.iter().copied().filter(is_own).filter_map(listener).collect())
}

pub fn is_local_address(ip: IpAddr) -> bool {
    let ip = ip.to_canonical();
    let has_it = |interface: InterfaceAddress| {
        interface.address.is_some_and(|address| {
            address.as_sockaddr_in().is_some_and(|v4| v4.ip() == ip)
                || address.as_sockaddr_in6().is_some_and(|v6| v6.ip() == ip)
        })
    };
    let family = if ip.is_ipv4() { "ipv4" } else { "ipv6" };
    ip.is_unspecified()
        || (ip.is_ipv4() && ip.is_loopback())
        || kernel_setting(&format!("{family}/ip_nonlocal_bind")) == Some(1)
        || getifaddrs().ok().is_none_or(|mut interfaces| interfaces.any(has_it))
}

fn needs_privilege(port: u16) -> bool {
    let status = read_to_string("/proc/self/status").unwrap_or_default();
    let capabilities = status.lines().find_map(|line| line.strip_prefix("CapEff:"));
    let capabilities = capabilities.and_then(|hex| u64::from_str_radix(hex.trim(), 16).ok());
    (1..kernel_setting("ipv4/ip_unprivileged_port_start").unwrap_or(1024)).contains(&port)
        && capabilities.is_some_and(|capabilities| capabilities & CAP_NET_BIND_SERVICE == 0)
}

fn kernel_setting(name: &str) -> Option<u16> {
    let text = read_to_string(format!("/proc/sys/net/{name}")).ok()?;
    text.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_collide_as_they_do_for_the_kernel() {
        for (a, b, expected) in [
            ("127.0.0.1:7101", "0.0.0.0:7101", true),
            ("[::]:7101", "127.0.0.1:7101", true),
            ("0.0.0.0:7101", "[::1]:7101", false),
            ("127.0.0.1:7101", "127.0.0.2:7101", false),
            ("127.0.0.1:7101", "127.0.0.1:7201", false),
            ("127.0.0.1:0", "127.0.0.1:0", false),
        ] {
            let [a, b] = [a, b].map(|text| text.parse().expect(text));
            assert_eq!(collide(a, b), expected, "{a}, {b}");
        }
    }
}
