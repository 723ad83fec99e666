//! A user's feed is resumed on one node after another while the leader dies. It must deliver exactly the messages of
//! the rooms.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use quorate_torture::chat::{Chat, whole_room};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::stream::Stream;
use serde_json::json;

use crate::WAIT_LIMIT;

const ROOMS: [&str; 2] = ["hall", "yard"];

struct Reader {
    position: String,
    /// The received texts, by room and seq.
    received: BTreeMap<(String, u64), String>,
}

impl Reader {
    /// Reads up to `count` messages from the node and disconnects. Returns early if the feed ends or the node responds
    /// with 503.
    async fn read(&mut self, cluster: &Cluster, node: u64, count: usize) -> Result<()> {
        let call = Call::get("/v1/stream").as_user("ann");
        let call = call.header("Last-Event-ID", self.position.as_str());
        let opened = Stream::open(cluster.http(), &cluster.node(node).url(), call).await?;
        let mut stream = match opened {
            Ok(stream) => stream,
            Err(refused) if refused.status == 503 => return Ok(()),
            Err(refused) => bail!("node {node} refused the feed: {refused}"),
        };
        let mut wanted = count;
        while wanted > 0 {
            let Some(event) = stream.next(WAIT_LIMIT).await? else {
                return Ok(());
            };
            if event.name == "message" {
                let word = |name: &str| event.data[name].as_str().map(str::to_owned).context("not a string");
                let seq = event.data["seq"].as_u64().context("a seq")?;
                let (room, text) = (word("room")?, word("text")?);
                let before = self.received.insert((room, seq), text.clone());
                ensure!(
                    before.is_none_or(|before| before == text),
                    "the same seq was delivered with a different text"
                );
                wanted -= 1;
            }
            self.position = event.id.context("every event has a position")?;
        }
        Ok(())
    }
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_feed_has_every_message_of_all_rooms_while_the_leader_dies() {
        let cluster = Arc::new(Cluster::options().start().await.unwrap());
        let chat = Chat::begin(cluster.clone(), &ROOMS).await.unwrap();
        cluster.create_user(1, "ann").await.unwrap();
        for room in ROOMS {
            let join = Call::new(reqwest::Method::PUT, format!("/v1/rooms/{room}/members/ann"));
            cluster.expect(1, join.json(&json!({})), 201).await.unwrap();
        }
        let overview = Call::get("/v1/overview").as_user("ann");
        let overview = cluster.expect(2, overview, 200).await.unwrap().json().unwrap();
        assert_eq!(overview["rooms"].as_array().unwrap().len(), ROOMS.len());
        let mut reader = Reader {
            position: overview["position"].as_str().unwrap().to_owned(),
            received: BTreeMap::new(),
        };

        let load = Load::start(&chat, &cluster.ids(), 2, 0);
        let (cuts, nodes) = ([1, 5, 20, 60], cluster.ids());
        let mut killed = None;
        for turn in 0..40_usize {
            if turn == 20 {
                let leader = cluster.leader().await.unwrap();
                cluster.kill(leader).await.unwrap();
                chat.history.fault("kill", Some(leader));
                killed = Some(leader);
            }
            let node = nodes[turn % nodes.len()];
            match reader.read(&cluster, node, cuts[turn % cuts.len()]).await {
                Err(error) if killed != Some(node) => panic!("node {node}, in turn {turn}: {error:#}"),
                // A dead node refuses connections.
                _ => {}
            }
        }
        let killed = killed.unwrap();
        chat.wait_acknowledged(20, WAIT_LIMIT).await.unwrap();
        load.stop().await.unwrap();
        cluster.restart(killed).unwrap();
        cluster.wait_all_ready().await.unwrap();
        chat.drain_and_check().await.unwrap();

        // Read the remaining messages from the restarted node.
        let now = cluster.expect(killed, Call::get("/v1/rooms"), 200).await.unwrap();
        let position = now.position().unwrap();
        let mut said = BTreeMap::new();
        for room in ROOMS {
            let messages = whole_room(&cluster, killed, room, &position).await.unwrap();
            said.extend(messages.into_iter().map(|(seq, text)| ((room.to_owned(), seq), text)));
        }
        while reader.received.len() < said.len() {
            reader.read(&cluster, killed, 1).await.unwrap();
        }
        assert_eq!(reader.received, said);
    }
}
