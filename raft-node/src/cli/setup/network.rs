//! Chooses a node's addresses, and checks its ports and the domain before anything is written.

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use futures::future::join_all;
use quorate_cli::terminal::exit::Failure;
use raft_node::enrolment::protocol::Addresses;
use raft_node::lifecycle::check::addresses::is_local_address;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tokio::time::timeout;
use toml::Table;

const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

/// A node's two ports. They stay open until this is dropped, so that the way to them can be tested.
pub(super) struct Ports {
    pub(super) addresses: Addresses,
    client: Listening,
    peer: Listening,
}

type Listening = (SocketAddr, TcpListener);

impl Ports {
    pub(super) async fn open(host: String, client_port: u16, peer_port: u16, has_tls: bool) -> Result<Self, Failure> {
        let resolved = resolve(&host).await.map_err(Failure::conflict)?;
        let own = resolved.into_iter().find(|ip| is_local_address(*ip));
        // Many systems map their own host name to a loopback address, which other machines do not use.
        let own = own.filter(|_| host.parse::<IpAddr>().is_ok() || host == "localhost");
        // Clients may come through any address, unless the node is only for this machine.
        let client_ip = own.filter(IpAddr::is_loopback).unwrap_or_else(any_address);
        let peer_ip = own.unwrap_or_else(any_address);
        let (client, peer) = listen_on_both((client_ip, client_port).into(), (peer_ip, peer_port).into()).await?;
        let in_url = match host.contains(':') {
            true => format!("[{host}]"),
            false => host.clone(),
        };
        let addresses = Addresses {
            host,
            peer_addr: format!("{in_url}:{peer_port}"),
            client_url: format!("{}://{in_url}:{client_port}", if has_tls { "https" } else { "http" }),
        };
        Ok(Self {
            addresses,
            client,
            peer,
        })
    }

    pub(super) fn settings(&self) -> Table {
        let all = [
            ("client_addr", self.client.0.to_string()),
            ("peer_addr", self.peer.0.to_string()),
            ("advertise_client_url", self.addresses.client_url.clone()),
            ("advertise_peer_addr", self.addresses.peer_addr.clone()),
        ];
        Table::from_iter(all.map(|(key, value)| (key.to_owned(), value.into())))
    }

    /// Checks that an address of the domain is this machine's, or is forwarded to its client port.
    pub(super) async fn check_domain(&self, domain: &str) -> Result<(), String> {
        let (all, (addr, listener)) = (resolve(domain).await?, &self.client);
        let is_own = |ip: &IpAddr| *ip == addr.ip() || addr.ip().is_unspecified() && is_local_address(*ip);
        if all.iter().any(is_own) {
            return Ok(());
        }
        let mark: u128 = rand::random();
        let send = async |ip: &IpAddr| TcpStream::connect((*ip, addr.port())).await?.write_u128(mark).await;
        let receive = async {
            while listener.accept().await?.0.read_u128().await.ok() != Some(mark) {}
            std::io::Result::Ok(())
        };
        let sending = timeout(PROBE_TIMEOUT, join_all(all.iter().map(send)));
        match tokio::join!(sending, timeout(PROBE_TIMEOUT, receive)) {
            (_, Ok(Ok(()))) => Ok(()),
            _ => Err(format!(
                "{domain} points to {}, which does not lead to port {} of this machine",
                all.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(", "),
                addr.port()
            )),
        }
    }
}

/// Returns this machine's address in the domain, or else the one with which it reaches the Internet.
pub(super) async fn own_address(domain: Option<&str>) -> Result<String, Failure> {
    let in_domain = match domain {
        Some(domain) => resolve(domain).await.unwrap_or_default(),
        None => Vec::new(),
    };
    // Connecting a UDP socket only chooses a route. Nothing is sent to these addresses, which are for documentation.
    let routed = [("0.0.0.0:0", "192.0.2.1:9"), ("[::]:0", "[2001:db8::1]:9")]
        .into_iter()
        .filter_map(|(from, to)| {
            let socket = UdpSocket::bind(from).ok()?;
            Some(socket.connect(to).and_then(|()| socket.local_addr()).ok()?.ip())
        });
    let mut candidates = in_domain.into_iter().chain(routed);
    let found = candidates.find(|ip| !ip.is_loopback() && is_local_address(*ip));
    let missing = || {
        let cause = domain.map(|domain| format!("{domain} does not point to this machine, and "));
        Failure::Usage(format!(
            "{}this machine has no default route: give --address",
            cause.unwrap_or_default()
        ))
    };
    found.map(|ip| ip.to_string()).ok_or_else(missing)
}

/// Returns the addresses of a name, those of IPv4 first.
async fn resolve(host: &str) -> Result<Vec<IpAddr>, String> {
    let found = lookup_host((host, 0))
        .await
        .map_err(|error| format!("{host} has no address in DNS ({error})"))?;
    let mut all: Vec<_> = found.map(|addr| addr.ip()).collect();
    all.sort();
    Ok(all)
}

/// Returns the wildcard address that covers both IPv4 and IPv6, if the system has one.
fn any_address() -> IpAddr {
    match UdpSocket::bind("[::]:0").and_then(|socket| socket2::SockRef::from(&socket).only_v6()) {
        Ok(false) => Ipv6Addr::UNSPECIFIED.into(),
        _ => Ipv4Addr::UNSPECIFIED.into(),
    }
}

/// Tries both ports before it fails, so that one correction is enough.
async fn listen_on_both(client: SocketAddr, peer: SocketAddr) -> Result<(Listening, Listening), Failure> {
    let why = match (TcpListener::bind(client).await, TcpListener::bind(peer).await) {
        (Ok(for_clients), Ok(for_peers)) => return Ok(((client, for_clients), (peer, for_peers))),
        (Err(one), Err(other)) if [one.kind(), other.kind()] == [ErrorKind::AddrInUse; 2] => format!(
            "port {} is in use, and so is port {}: stop the programs that `ss -ltnp` names, or give --client-port and \
             --peer-port",
            client.port(),
            peer.port()
        ),
        (one, other) => {
            let one = one.err().map(|error| why_not(client, "--client-port", &error));
            let other = other.err().map(|error| why_not(peer, "--peer-port", &error));
            Vec::from_iter(one.into_iter().chain(other)).join("; ")
        }
    };
    Err(Failure::conflict(why))
}

fn why_not(addr: SocketAddr, flag: &str, error: &std::io::Error) -> String {
    let port = addr.port();
    match error.kind() {
        ErrorKind::AddrInUse => {
            format!("port {port} is in use: stop the program that `ss -ltnp` names, or give {flag}")
        }
        ErrorKind::PermissionDenied => format!("only root may listen on port {port}: run this as root, or give {flag}"),
        _ => format!("failed to listen on {addr}: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_flags_of_all_taken_ports_are_named_at_once() {
        let free = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let (one, other) = listen_on_both(free, free).await.unwrap();
        let [first, second] = [&one, &other].map(|it| it.1.local_addr().unwrap());
        for (client, peer) in [(first, second), (first, free), (free, second)] {
            let text = listen_on_both(client, peer).await.unwrap_err().text();
            assert_eq!(text.contains("--client-port"), client != free, "{text}");
            assert_eq!(text.contains("--peer-port"), peer != free, "{text}");
        }
    }
}
