//! A fake HTTP server for tests, whose responses come from a function that the test supplies. It is public because
//! the tests of the commands in `raft-node` use it too.

use std::sync::Arc;
use std::time::Duration;

use quorate_client::{Client, Options};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

/// The status and body of a response. A null body is sent as empty. `None` closes the connection without a response.
pub type FakeResponse = Option<(u16, Value)>;

/// Starts a fake node 1 and returns its URL. It calls `answer(method, path with query, body)` for each request.
pub async fn serve<F>(answer: F) -> String
where
    F: Fn(&str, &str, &[u8]) -> FakeResponse + Send + Sync + 'static,
{
    serve_as(move |method, path, body| (1, answer(method, path, body))).await
}

/// Like `serve`, but `answer` also returns the id of the responding node, to simulate a load balancer.
pub async fn serve_as<F>(answer: F) -> String
where
    F: Fn(&str, &str, &[u8]) -> (u64, FakeResponse) + Send + Sync + 'static,
{
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let answer = Arc::new(answer);
    tokio::spawn(async move {
        while let Ok((socket, _)) = listener.accept().await {
            tokio::spawn(serve_connection(socket, answer.clone()));
        }
    });
    url
}

/// Returns a URL at which nothing listens. Its port stays reserved until the process exits.
pub fn dead_url() -> String {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind(([127, 0, 0, 1], 0).into()).expect("a port");
    let url = format!("http://{}", socket.local_addr().expect("an address"));
    std::mem::forget(socket);
    url
}

/// Returns a client with a short time-out.
pub fn client(url: &str) -> Client {
    let options = Options {
        deadline: Duration::from_secs(5),
        ..Options::default()
    };
    Client::new(&[url], options).expect("a good endpoint")
}

pub fn refusal(status: u16, code: &str) -> (u16, Value) {
    let problem = json!({"type": "about:blank", "title": "t", "status": status, "detail": "d", "code": code,
                         "request_id": "", "retryable": status >= 500, "outcome": "not_applied"});
    (status, problem)
}

/// Serves one request, and then closes the connection.
async fn serve_connection<F>(mut socket: TcpStream, answer: Arc<F>) -> Option<()>
where
    F: Fn(&str, &str, &[u8]) -> (u64, FakeResponse),
{
    let mut bytes = Vec::new();
    let (head, body) = loop {
        if socket.read_buf(&mut bytes).await.ok()? == 0 {
            return None;
        }
        let Some(end) = bytes.windows(4).position(|window| window == b"\r\n\r\n") else {
            continue;
        };
        let head = String::from_utf8_lossy(&bytes[..end]).into_owned();
        let length = head
            .to_lowercase()
            .split("content-length: ")
            .nth(1)
            .and_then(|rest| rest.split('\r').next()?.parse().ok());
        if bytes.len() >= end + 4 + length.unwrap_or(0_usize) {
            break (head, bytes[end + 4..].to_vec());
        }
    };
    let mut words = head.split(' ');
    let (node, answer) = answer(words.next()?, words.next()?, &body);
    let (status, value) = answer?;
    let body = if value.is_null() {
        String::new()
    } else {
        value.to_string()
    };
    let head = format!(
        "HTTP/1.1 {status} X\r\nConnection: close\r\nX-Quorate-Node: {node}\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    socket.write_all((head + &body).as_bytes()).await.ok()
}

/// A parser for the commands whose tests begin with a command line.
#[cfg(test)]
#[derive(Debug, clap::Parser)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: crate::global::Global,
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[cfg(test)]
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    #[command(subcommand)]
    Lock(crate::bus::lock::Lock),
    #[command(subcommand)]
    Bench(crate::bench::Bench),
}
