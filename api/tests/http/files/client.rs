//! Tests files through the Rust client, over real sockets.

use quorate_api::ApiConfig;
use quorate_client::wire::Post;
use quorate_client::{Client, Level, Options, PageFrom, Upload};
use quorate_service::replica::ReplicaError;
use serde_json::json;

use super::ANN;
use crate::harness::Node;
use crate::server::sockets::TestServer;

fn client(served: &TestServer) -> Client {
    Client::new(&[format!("http://{}", served.addr)], Options::default()).unwrap()
}

#[tokio::test]
async fn a_failed_upload_restarts_and_a_failed_download_resumes() {
    let served = TestServer::start(|_| {}).await;
    let (client, store) = (client(&served), &served.replica.files);
    let bytes: Vec<u8> = (0..500_000_u32).flat_map(u32::to_le_bytes).collect();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a b+c.bin");
    std::fs::write(&path, &bytes).unwrap();
    *store.put_fault.lock().unwrap() = Some(ReplicaError::NotReady("no majority".to_owned()));
    let file = client.upload(&Upload::of_path(path).await.unwrap()).await.unwrap();
    assert_eq!(file.name.as_deref(), Some("a b+c.bin"));

    *store.get_fault.lock().unwrap() = Some(20);
    assert!(client.download(&file.id).await.unwrap().into_vec().await.unwrap() == bytes);
    assert!(store.requested_ranges.lock().unwrap().last().unwrap().start > 0);
}

#[tokio::test]
async fn a_refusal_arrives_while_the_file_is_still_being_sent() {
    let served = TestServer::start(|limits| limits.file_bytes_max = 10).await;
    let refused = client(&served).upload(&Upload::of_bytes(vec![0; 40 << 20])).await;
    assert_eq!(refused.unwrap_err().code(), Some("too_large"));
}

#[tokio::test]
async fn files_can_be_attached_over_every_transport_and_appear_in_their_messages() {
    let served = TestServer::start(|_| {}).await;
    let (client, node) = (
        client(&served),
        Node::with_replica(served.replica.clone(), ApiConfig::default()),
    );
    node.post("/v1/users", json!({"user": "ann"})).await.expect(201);
    node.post("/v1/rooms", json!({"room": "den", "kind": "group", "members": ["ann"]}))
        .await
        .expect(201);
    let start = node.send_empty("GET", "/v1/overview", &[ANN]).await.json();
    let files = [client.upload(&Upload::of_bytes("")).await.unwrap()];
    let mut post = Post::new("");
    post.files.push(files[0].id.clone());
    client.post("den", &post).await.unwrap();
    client.post_batch("den", vec![post.clone().into()]).await.unwrap();
    let socket = client.socket();
    socket.post("den", post).await.unwrap();

    let page = client
        .history("den", &PageFrom::Newest, 10, Level::Linearizable)
        .await
        .unwrap();
    assert_eq!(page.messages.iter().filter(|message| message.files == files).count(), 3);
    let sync = format!("/v1/sync?position={}", start["position"].as_str().unwrap());
    for (path, times) in [("/v1/overview", 1), ("/v1/rooms/den/messages/1", 1), (&sync, 3)] {
        let shown = node
            .send_empty("GET", path, &[ANN])
            .await
            .expect(200)
            .json()
            .to_string();
        assert_eq!(shown.matches(&files[0].digest).count(), times, "{shown}");
    }
}
