//! Misbehaving clients for tests: they open connections and then send nothing, send one byte at a time, or send too
//! much. The node must disconnect them soon, and well-behaved clients must not be affected.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures::future::{join_all, try_join_all};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The number of misbehaving clients of each kind.
#[derive(Debug, Clone, Copy)]
pub struct ClientCounts {
    /// Connections that never send anything.
    pub silent: usize,
    /// Requests whose headers are sent one byte at a time.
    pub slow_headers: usize,
    /// Requests whose bodies are sent one byte at a time.
    pub slow_bodies: usize,
    /// Clients that flood over HTTP/2. Each one keeps reconnecting until the other kinds have been disconnected.
    pub floods: usize,
}

/// The number of connections of each kind that the node closed.
#[derive(Debug, Clone, Copy)]
pub struct ClosedConnections {
    pub silent: usize,
    pub slow_headers: usize,
    /// The number of requests with a slowly sent body that got a 408 response before the connection was closed.
    pub slow_bodies: usize,
    pub floods: usize,
}

/// The interval between two bytes of a slow request.
const DRIP_INTERVAL: Duration = Duration::from_millis(200);
/// The maximum number of silent connections that are being opened concurrently.
const OPENED_AT_ONCE: usize = 64;

/// Runs all clients of `crowd` against the node, and waits until the node has disconnected them. Fails if one is still
/// connected after `within`.
pub async fn attack(node: SocketAddr, crowd: ClientCounts, within: Duration) -> Result<ClosedConnections> {
    raise_open_files(crowd.silent + crowd.slow_headers + crowd.slow_bodies + crowd.floods)?;
    let cut_floods = AtomicUsize::new(0);
    let floods = async {
        join_all((0..crowd.floods).map(|_| flood(node, &cut_floods))).await;
        // Reached only if `crowd.floods` is 0. Let the other clients finish.
        std::future::pending::<()>().await;
    };
    let head = b"GET /v1/users HTTP/1.1\r\nHost: x\r\nX-Drip: ".to_vec();
    let body = b"POST /v1/users HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n\
                 Content-Length: 4000000\r\n\r\n{"
        .to_vec();
    // Start the requests before the floods. Those keep this task so busy that the node could close a connection before
    // it has got the first byte.
    let heads = start_requests(node, crowd.slow_headers, &head).await?;
    let bodies = start_requests(node, crowd.slow_bodies, &body).await?;
    let rest = async {
        let silent = async {
            let silent = open(node, crowd.silent).await?;
            join_all(silent.into_iter().map(read_until_closed)).await;
            anyhow::Ok(())
        };
        let heads = try_join_all(heads.into_iter().map(drip));
        let bodies = try_join_all(bodies.into_iter().map(drip));
        tokio::try_join!(silent, heads, bodies)
    };
    let ((), heads, bodies) = tokio::select! {
        ended = tokio::time::timeout(within, rest) => ended.context("the node left connections open")??,
        () = floods => unreachable!("a flood never finishes"),
    };
    Ok(ClosedConnections {
        silent: crowd.silent,
        slow_headers: heads.len(),
        slow_bodies: bodies
            .iter()
            .filter(|answer| answer.starts_with(b"HTTP/1.1 408 "))
            .count(),
        floods: cut_floods.load(Ordering::Relaxed),
    })
}

/// Raises the soft limit on open files, which is often too low for this many sockets.
fn raise_open_files(sockets: usize) -> Result<()> {
    let (_, hard) = getrlimit(Resource::RLIMIT_NOFILE)?;
    let needed = sockets as u64 + 512;
    ensure!(
        hard >= needed,
        "{needed} open files are needed, and the hard limit is {hard}"
    );
    Ok(setrlimit(Resource::RLIMIT_NOFILE, hard, hard)?)
}

async fn open(node: SocketAddr, count: usize) -> Result<Vec<TcpStream>> {
    let mut sockets = Vec::with_capacity(count);
    while sockets.len() < count {
        let some = (count - sockets.len()).min(OPENED_AT_ONCE);
        sockets.extend(try_join_all((0..some).map(|_| TcpStream::connect(node))).await?);
    }
    Ok(sockets)
}

/// Reads until the node closes the connection.
async fn read_until_closed(mut socket: TcpStream) -> Vec<u8> {
    let mut answer = Vec::new();
    while socket.read_buf(&mut answer).await.is_ok_and(|read| read > 0) {}
    answer
}

/// Opens `count` connections, and sends the start of a request on each.
async fn start_requests(node: SocketAddr, count: usize, start: &[u8]) -> Result<Vec<TcpStream>> {
    let mut sockets = open(node, count).await?;
    for socket in &mut sockets {
        socket.write_all(start).await?;
    }
    Ok(sockets)
}

/// Sends one byte at a time, until the node closes the connection.
async fn drip(mut socket: TcpStream) -> Result<Vec<u8>> {
    let (mut from_node, mut to_node) = socket.split();
    let mut answer = Vec::new();
    let read = async { while from_node.read_buf(&mut answer).await.is_ok_and(|read| read > 0) {} };
    let write = async {
        let mut drips = tokio::time::interval(DRIP_INTERVAL);
        loop {
            drips.tick().await;
            // Ignore write errors: the reading half notices when the connection is closed.
            let _ = to_node.write_all(b" ").await;
        }
    };
    tokio::select! { () = read => {}, () = write => unreachable!("the writer never finishes") }
    Ok(answer)
}

/// Sends requests, cancellations and pings as fast as the node reads them, and reconnects when the node closes the
/// connection. Counts the closed connections in `cut`.
async fn flood(node: SocketAddr, cut: &AtomicUsize) {
    let mut begun = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    begun.extend(frame(SETTINGS, 0, 0, &[]));
    loop {
        // Retry if the node cannot accept a connection at the moment.
        let Ok(mut socket) = TcpStream::connect(node).await else {
            tokio::time::sleep(DRIP_INTERVAL).await;
            continue;
        };
        let (mut from_node, mut to_node) = socket.split();
        let read = async {
            let mut piece = vec![0; 16 << 10];
            while from_node.read(&mut piece).await.is_ok_and(|read| read > 0) {}
        };
        let write = async {
            let mut next = begun.clone();
            for stream in (1..u32::MAX >> 1).step_by(2) {
                next.extend(frame(HEADERS, END_HEADERS_AND_STREAM, stream, GET_USERS));
                next.extend(frame(RST_STREAM, 0, stream, &CANCEL));
                next.extend(frame(PING, 0, 0, &[0; 8]));
                if next.len() > 16 << 10 {
                    if to_node.write_all(&next).await.is_err() {
                        return;
                    }
                    next.clear();
                }
            }
        };
        // After a write fails, keep reading until the connection is closed.
        tokio::join!(write, read);
        cut.fetch_add(1, Ordering::Relaxed);
    }
}

// The HTTP/2 frame types (RFC 9113, section 6).
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const END_HEADERS_AND_STREAM: u8 = 4 | 1;
const CANCEL: [u8; 4] = [0, 0, 0, 8];
/// The HPACK-encoded headers of a request: the method `GET`, the scheme `http`, and the path as a literal of 9 bytes.
const GET_USERS: &[u8] = b"\x82\x86\x04\x09/v1/users";

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).expect("a frame is short");
    let mut bytes = length.to_be_bytes()[1..].to_vec();
    bytes.extend([kind, flags]);
    bytes.extend(stream.to_be_bytes());
    bytes.extend(payload);
    bytes
}
