//! Commands that need one particular node also work through an ordinary round-robin load balancer.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use tokio::net::TcpListener;

use super::{RUN_TIMEOUT, path_str};

/// The unit that the load balancer distributes among the nodes.
#[derive(Debug, Clone, Copy)]
enum Balancing {
    Requests,
    Connections,
}

/// Starts a load balancer and returns its URL. It rewrites the nodes' URLs in `/v1/cluster` to a scheme that the
/// command does not use, so that the command cannot bypass it.
async fn balancer(cluster: &Cluster, balancing: Balancing) -> String {
    let nodes: Arc<Vec<String>> = Arc::new(cluster.ids().into_iter().map(|id| cluster.node(id).url()).collect());
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let http = reqwest::Client::builder().no_proxy().tls_certs_only([]);
    let (http, requests) = (http.build().unwrap(), Arc::new(AtomicUsize::new(0)));
    tokio::spawn(async move {
        for connection in 0.. {
            let (socket, _) = listener.accept().await.unwrap();
            let (nodes, http, requests) = (nodes.clone(), http.clone(), requests.clone());
            let answer = service_fn(move |request: Request<Incoming>| {
                let turn = match balancing {
                    Balancing::Requests => requests.fetch_add(1, Ordering::Relaxed),
                    Balancing::Connections => connection,
                };
                let url = format!("{}{}", nodes[turn % nodes.len()], request.uri());
                let sent = http.request(request.method().clone(), url);
                let sent = sent.headers(request.headers().clone()).send();
                let names_nodes = request.uri() == "/v1/cluster";
                async move {
                    let answer = sent.await?;
                    let (status, mut headers) = (answer.status(), answer.headers().clone());
                    let mut body: Bytes = answer.bytes().await?;
                    if names_nodes {
                        body = String::from_utf8_lossy(&body).replace("http://", "https://").into();
                        headers.remove("content-length");
                    }
                    let mut answer = Response::new(Full::new(body));
                    (*answer.status_mut(), *answer.headers_mut()) = (status, headers);
                    Ok::<_, reqwest::Error>(answer)
                }
            });
            tokio::spawn(async move {
                let server = Builder::new(TokioExecutor::new());
                let _ = server.serve_connection(TokioIo::new(socket), answer).await;
            });
        }
    });
    url
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backups_and_snapshots_reach_their_node() {
    let cluster = Cluster::options().tls(false).start().await.unwrap();
    cluster.create_room(1, "porch").await.unwrap();
    for balancing in [Balancing::Requests, Balancing::Connections] {
        let url = balancer(&cluster, balancing).await;
        let destination = cluster.folder().join(format!("{balancing:?}"));
        for words in [
            &["backup", "create", path_str(&destination)][..],
            &["backup", "verify", path_str(&destination)],
            &["node", "snapshot"],
            &["node", "snapshot", "3"],
        ] {
            let command = cluster.bare_cli(&[words, &["--endpoints", &url]].concat());
            let output = cli::run(command, RUN_TIMEOUT).await.unwrap();
            assert_eq!(output.code, Some(0), "{balancing:?}, {words:?}: {output:?}");
        }
    }
}
