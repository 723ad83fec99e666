//! The memory and the CPU time that a signed-up person with a connection of their own costs one node.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures::{SinkExt, StreamExt, TryStreamExt, stream};
use quorate_torture::cluster::Cluster;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;

use super::{ROOM_SIZE, SERVE_ARGS, cpu_of, memory_of, populate, send, user};

/// How long the people are idle before they are measured. It covers two heartbeats of each kind.
const IDLE: Duration = Duration::from_secs(30);

pub(crate) async fn run(people: usize) -> Result<()> {
    println!("| {people} people | kB for each | µs to connect | idle, % of a core |\n|---|---|---|---|");
    for is_socket in [false, true] {
        let cluster = Cluster::options().nodes(1).serve_args(&SERVE_ARGS).start().await?;
        populate(&cluster, people).await?;
        // The allocator returns freed memory within 10 s.
        sleep(Duration::from_secs(12)).await;
        let (memory, cpu) = (memory_of(&cluster, 1)?, cpu_of(&cluster, 1)?);
        let connected = stream::iter(0..people).map(|person| connect(&cluster, person, is_socket));
        connected.buffer_unordered(64).try_collect::<()>().await?;
        let connect_us = (cpu_of(&cluster, 1)? - cpu) * 1e6 / people as f64;
        send(&cluster, 1, people / ROOM_SIZE, people / ROOM_SIZE, Instant::now()).await?;
        let cpu = cpu_of(&cluster, 1)?;
        sleep(IDLE).await;
        let idle = (cpu_of(&cluster, 1)? - cpu) * 100.0 / IDLE.as_secs_f64();
        let each = (memory_of(&cluster, 1)? - memory) / people as f64;
        ensure!(
            cluster.metric(1, "quorate_http_connections").await? >= people as f64,
            "people were disconnected"
        );
        let name = if is_socket { "WebSocket" } else { "SSE" };
        println!("| {name} | {each:.1} | {connect_us:.0} | {idle:.1} |");
    }
    Ok(())
}

/// Opens a person's feed, and leaves a task that reads it.
async fn connect(cluster: &Cluster, person: usize, is_socket: bool) -> Result<()> {
    let address = cluster.node(1).address();
    let mut socket = TcpStream::connect(address).await?;
    if is_socket {
        let mut request = format!("ws://{address}/v1/ws").into_client_request()?;
        request.headers_mut().insert("x-quorate-user", user(person).parse()?);
        let config = Some(WebSocketConfig::default().read_buffer_size(1024));
        let (mut socket, _) = tokio_tungstenite::client_async_with_config(request, socket, config).await?;
        socket.send(r#"{"type":"follow","id":"1"}"#.into()).await?;
        let answer = socket.by_ref().skip(1).next().await.context("the socket closed")??;
        ensure!(answer.to_text()?.contains("following"), "{answer}");
        tokio::spawn(socket.count());
    } else {
        let request = format!(
            "GET /v1/stream HTTP/1.1\r\nHost: {address}\r\nX-Quorate-User: {}\r\n\r\n",
            user(person)
        );
        socket.write_all(request.as_bytes()).await?;
        let mut status = [0; 12];
        socket.read_exact(&mut status).await?;
        ensure!(status.ends_with(b"200"), "{}", String::from_utf8_lossy(&status));
        tokio::spawn(async move { tokio::io::copy(&mut socket, &mut tokio::io::sink()).await });
    }
    Ok(())
}
