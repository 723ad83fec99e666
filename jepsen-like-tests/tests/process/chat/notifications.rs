//! A web push notification reaches a browser once, whichever node leads. None is sent while the user has a feed open on
//! another node.

mod at_least_once;
mod browser;
pub(crate) mod phones;
mod services;
mod smtp;
mod stand_ins;
mod table;

use std::sync::Arc;

use http_body_util::BodyExt;
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::stream::Stream;
use quorate_torture::wait::eventually;
use serde_json::json;
use tokio::net::TcpListener;

use self::browser::{Browser, CONTACT};
use crate::WAIT_LIMIT;

/// Starts a cluster in which ann and bob are members of the room `tea` and get a notification for each of its messages.
async fn start() -> (Cluster, [Browser; 2]) {
    let args = ["--outgoing-allow", "127.0.0.1", "--push-contact", CONTACT];
    let cluster = Cluster::options().serve_args(&args).start().await.unwrap();
    // Each node may generate a web push key when it is asked for one. All nodes must return the one key that the
    // cluster has stored.
    let key = async |id| {
        cluster
            .expect(id, Call::get("/v1/push/key"), 200)
            .await
            .unwrap()
            .json()
            .unwrap()
    };
    let (one, two, three) = tokio::join!(key(1), key(2), key(3));
    assert!(one == two && two == three);
    let key = one["public_key"].as_str().unwrap();
    assert_eq!(run(&cluster, &["notify", "key"]).await.trim(), key);

    let browsers = [Browser::subscribe(key).await, Browser::subscribe(key).await];
    run(&cluster, &["room", "create", "tea"]).await;
    for (user, browser) in ["ann", "bob"].into_iter().zip(&browsers) {
        let subscription = browser.subscription().to_string();
        run(&cluster, &["user", "create", user]).await;
        run(&cluster, &["room", "join", "tea", "--as", user]).await;
        run(
            &cluster,
            &["notify", "add", "laptop", "--web-push", &subscription, "--as", user],
        )
        .await;
        run(&cluster, &["notify", "settings", "--level", "all", "--as", user]).await;
    }
    (cluster, browsers)
}

async fn run(cluster: &Cluster, args: &[&str]) -> String {
    let output = cli::run(cluster.cli(args), WAIT_LIMIT).await.unwrap();
    assert_eq!(output.code, Some(0), "{args:?}: {}", output.stderr);
    output.stdout
}

/// Starts a server on loopback, and returns its origin. A request for which `answer` returns `None` hangs.
pub(crate) async fn listen(
    answer: impl Fn(Request<Bytes>) -> Option<Response<String>> + Send + Sync + 'static,
) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (origin, answer) = (format!("http://{}", listener.local_addr().unwrap()), Arc::new(answer));
    let service = service_fn(move |request: Request<Incoming>| {
        let answer = Arc::clone(&answer);
        async move {
            let (head, body) = request.into_parts();
            let body = body.collect().await?.to_bytes();
            match answer(Request::from_parts(head, body)) {
                Some(response) => hyper::Result::Ok(response),
                None => std::future::pending().await,
            }
        }
    });
    tokio::spawn(async move {
        while let Ok((socket, _)) = listener.accept().await {
            tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(socket), service.clone()));
        }
    });
    origin
}

async fn expect(browser: &Browser, texts: &[&str]) {
    let enough = async || match browser.texts() {
        got if got.len() >= texts.len() => Ok(got),
        got => Err(format!("{got:?}")),
    };
    assert_eq!(
        eventually("notifications arrive", WAIT_LIMIT, enough).await.unwrap(),
        texts
    );
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn web_push_arrives_once_despite_a_killed_leader() {
        let (cluster, browsers) = start().await;
        let texts = ["sent by the old leader", "茶 for the new one", "after all"];
        let all_have = async |count| {
            for browser in &browsers {
                expect(browser, &texts[..count]).await;
            }
        };
        run(&cluster, &["send", "tea", texts[0]]).await;
        all_have(1).await;

        let leader = cluster.leader().await.unwrap();
        let send = Call::post("/v1/rooms/tea/messages", &json!({ "text": texts[1] }));
        cluster.expect(leader, send, 201).await.unwrap();
        cluster.kill(leader).await.unwrap();
        all_have(2).await;

        // The old leader leads again. Only the log tells it which notifications were sent while it was down.
        cluster.restart(leader).unwrap();
        cluster.wait_all_ready().await.unwrap();
        cluster.transfer(leader, Some(leader)).await.unwrap();
        run(&cluster, &["send", "tea", texts[2]]).await;
        all_have(3).await;
        cluster.verify().await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_feed_on_another_node_suppresses_notifications_until_that_node_dies() {
        let (cluster, [ann, bob]) = start().await;
        let follower = cluster.others(cluster.leader().await.unwrap())[0];
        let (url, call) = (cluster.node(follower).url(), Call::get("/v1/stream").as_user("ann"));
        let feed = Stream::open(cluster.http(), &url, call).await.unwrap();
        assert!(feed.is_ok());
        run(&cluster, &["send", "tea", "open"]).await;
        expect(&bob, &["open"]).await;
        cluster.kill(follower).await.unwrap();
        run(&cluster, &["send", "tea", "closed"]).await;
        expect(&ann, &["closed"]).await;

        let list = ["notify", "list", "--as", "ann"];
        assert!(run(&cluster, &list).await.contains("laptop"));
        run(&cluster, &["notify", "remove", "laptop", "--as", "ann"]).await;
        assert!(!run(&cluster, &list).await.contains("laptop"));
    }
}
