//! Tests the Rust client that signs in with an application's tokens, over real sockets.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures::future::{join_all, ready};
use quorate_api::{Accounts, ApiConfig};
use quorate_client::wire::Post;
use quorate_client::{Client, Error, EventBody, Options, StreamFrom};

use super::identities::{issuer, jwt};
use crate::harness::with_timeout;
use crate::server::sockets::TestServer;

type Answer = Result<Option<String>, &'static str>;

/// A node in open mode, where a request that lost its token would act as root, and a client with a token service.
struct App {
    _server: TestServer,
    client: Client,
    /// The next answers of the token service. It fails when they are used up.
    answers: Arc<Mutex<VecDeque<Answer>>>,
}

impl App {
    async fn start() -> Self {
        let accounts = Accounts {
            issuers: vec![issuer()],
            ..Accounts::default()
        };
        let server = TestServer::start_with(ApiConfig {
            accounts,
            ..ApiConfig::default()
        })
        .await;
        let answers = Arc::new(Mutex::new(VecDeque::from([Ok(Some(jwt("ada")))])));
        let service = answers.clone();
        let client = Client::new(&[format!("http://{}", server.addr)], Options::default())
            .unwrap()
            .with_jwt_source(move || ready(service.lock().unwrap().pop_front().unwrap_or(Err("down"))));
        let room = serde_json::from_str(r#"{"room": "desk", "kind": "public"}"#).unwrap();
        client.create_room(&room).await.unwrap();
        Self {
            _server: server,
            client,
            answers,
        }
    }

    async fn end_session_and_then_answer(&self, answers: impl IntoIterator<Item = Answer>) {
        self.client.sign_out().await.unwrap();
        self.answers.lock().unwrap().extend(answers);
    }
}

#[tokio::test]
async fn calls_streams_and_sockets_share_one_renewal_that_outlasts_failures() {
    let app = App::start().await;
    let user = app.client.me().await.unwrap().user;
    let of_one_node = app.client.for_each_node(app.client.options()).unwrap().remove(0);
    assert_eq!(of_one_node.me().await.unwrap().user, user);
    let (socket, hello) = (app.client.socket(), Post::new("hello"));
    let mut stream = app.client.stream("desk", StreamFrom::AfterSeq(0)).unwrap();
    socket.post("desk", hello.clone()).await.unwrap();
    stream.next().await.unwrap();

    let token = || Ok(Some(format!("{}\n", jwt("ada"))));
    app.end_session_and_then_answer([Err("down"), Ok(Some("<html>".into())), token(), token()])
        .await;
    for sent in join_all((0..5).map(|_| app.client.post("desk", &hello))).await {
        assert_eq!(sent.unwrap().sender, user);
    }
    assert_eq!(app.answers.lock().unwrap().len(), 1);

    app.end_session_and_then_answer([]).await;
    let last = socket.post("desk", hello.clone()).await.unwrap();
    assert_eq!(last.sender, user);

    app.end_session_and_then_answer([token()]).await;
    let last = app.client.post("desk", &hello).await.unwrap();
    let is_last = |body| matches!(body, EventBody::Message(message) if message.seq == last.seq);
    with_timeout(async { while !is_last(stream.next().await.unwrap().body) {} }).await;
    assert_eq!(last.seq, 8);
}

#[tokio::test]
async fn without_a_token_of_its_own_user_the_client_sends_nothing() {
    let app = App::start().await;
    let hello = Post::new("hello");
    app.end_session_and_then_answer([Ok(Some(jwt("bob"))), Ok(None), Ok(Some("a.b.c".into()))])
        .await;
    for cause in [Some("user_changed"), None, None] {
        let Err(Error::Refused(problem)) = app.client.post("desk", &hello).await else {
            panic!("the message was not refused");
        };
        assert_eq!((problem.status, problem.cause.as_deref()), (401, cause));
    }
    let hurried = app.client.with_deadline(Instant::now() + Duration::from_millis(300));
    let error = hurried.post("desk", &hello).await.unwrap_err();
    assert!(matches!(error, Error::Unavailable { .. }), "{error:?}");

    app.answers.lock().unwrap().push_back(Ok(Some(jwt("ada"))));
    assert_eq!(app.client.post("desk", &hello).await.unwrap().seq, 1);
}
