//! Under the policy `community`, mallory tries every way to reach strangers, and gets no further than the quotas. One
//! command then removes the account with all that it made, and nothing acts in its name on any node.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use futures::StreamExt;
use hyper::StatusCode;
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::receiver::Receiver;
use quorate_torture::uploads::{self, download, upload};
use quorate_torture::wait::eventually;
use serde_json::json;
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::{WebSocketStream, client_async};

use super::{add_user, ask, items, run, say, start, text};
use crate::WAIT_LIMIT;

const MALLORY: &str = "mallory";
/// A word that is in all of mallory's texts, and in no others.
const SPAM: &str = "pills";
/// There are more strangers than invitations and direct rooms together.
const STRANGERS: usize = 80;
/// How often mallory tries each kind of message. It is also the number of messages that there are to report.
const TURNS: usize = 48;
// The quotas of `community`.
const ROOMS: usize = 20;
const DIRECT_ROOMS: usize = 20;
const INVITATIONS: usize = 50;
const MESSAGES_PER_MINUTE: usize = 120;
const HOOKS: usize = 10;
/// The test lowers this quota, because uploading 100 MB takes too long.
const BYTES: usize = 1_000_000;

/// What mallory made that can be used without a token.
struct Made {
    file: String,
    link: String,
    incoming: String,
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_spammer_is_held_to_the_quotas_and_then_erased() {
        let cluster = &start().await;
        run(
            cluster,
            &format!("policy set --preset community --users bytes_per_day={BYTES}"),
        )
        .await;
        let token = add_user(cluster, MALLORY).await;
        let create = async |number| drop(add_user(cluster, &stranger(number)).await);
        futures::stream::iter(0..STRANGERS).for_each_concurrent(8, create).await;
        let den = Call::post("/v1/rooms", &json!({ "room": "den", "kind": "group" }));
        ask(cluster, 1, den.as_user("ann"), 201).await;
        let batch = json!({ "messages": vec![json!({ "text": "welcome" }); TURNS] });
        let batch = Call::post("/v1/rooms/hall/messages/batch", &batch);
        ask(cluster, 1, batch.as_user("ann"), 201).await;
        let before = ask(cluster, 1, Call::get("/v1/overview").as_user("ann"), 200).await;
        let deliveries = Arc::new(Mutex::new(Vec::new()));
        let shared = deliveries.clone();
        let receiver = Receiver::start(cluster.receiver_address(), move |request| {
            let body = String::from_utf8_lossy(request.body());
            shared.lock().unwrap().push(format!("{} {body}", request.uri()));
            StatusCode::OK
        });
        let receiver = receiver.await.unwrap();

        let direct_rooms = make_rooms(cluster).await;
        try_what_is_forbidden(cluster, receiver.url()).await;
        let made = flood(cluster, &direct_rooms).await;
        let hook = json!({ "url": format!("{}owner", receiver.url()), "room": "lair", "events": ["message"] });
        let hooks = attempt(cluster, 2 * HOOKS, |n| Call::put(format!("/v1/hooks/hook-{n}"), &hook)).await;
        assert_eq!(hooks, [(200, HOOKS), (409, HOOKS)].into());
        assert_reach(cluster, text(&before, "position"), &direct_rooms).await;

        // ann joins mallory's public room, so it will stay. The admin's hook shows when its messages are delivered.
        let hook = json!({ "url": format!("{}admin", receiver.url()), "room": "lair", "events": ["message"] });
        ask(cluster, 1, Call::put("/v1/hooks/admin", &hook), 200).await;
        let join = Call::put("/v1/rooms/lair/members/ann", &json!({}));
        ask(cluster, 1, join.as_user("ann"), 201).await;
        let delivered = |path: &str, word: &str| {
            let deliveries = deliveries.lock().unwrap();
            deliveries.iter().any(|one| one.starts_with(path) && one.contains(word))
        };
        let wait_for_hook = async |path, word| {
            let came = async || delivered(path, word).then_some(()).ok_or("no request");
            eventually("the hook delivers", WAIT_LIMIT, came).await.unwrap();
        };
        let mention = Call::post(messages("lair"), &json!({ "text": "stop it", "mentions": [MALLORY] }));
        ask(cluster, 1, mention.as_user("ann"), 201).await;
        wait_for_hook("/owner", "stop it").await;
        let (mut feeds, mut sockets) = (Vec::new(), Vec::new());
        for node in cluster.ids() {
            let feed = cluster.stream(node, Call::get("/v1/stream").as_user(MALLORY)).await;
            feeds.push(feed.unwrap().unwrap());
            sockets.push(open_socket(cluster, node, &token).await);
            assert_eq!(anonymous(cluster, node, Call::get(&made.link)).await, 200);
        }

        run(cluster, "user erase mallory").await;

        ask(cluster, 1, say("lair", "quiet now").as_user("ann"), 201).await;
        wait_for_hook("/admin", "quiet now").await;
        for mut feed in feeds {
            while let Some(event) = feed.next(WAIT_LIMIT).await.unwrap() {
                assert!(!event.data.to_string().contains("quiet now"), "{event:?}");
            }
        }
        for mut socket in sockets {
            let frame = tokio::time::timeout(WAIT_LIMIT, socket.next()).await.unwrap();
            let is_closed = matches!(&frame, Some(Ok(Message::Close(Some(close)))) if u16::from(close.code) == 4401);
            assert!(is_closed, "{frame:?}");
        }
        for node in cluster.ids() {
            assert_nothing_acts(cluster, node, &made).await;
            assert_nothing_is_left(cluster, node).await;
        }
        for number in 0..STRANGERS {
            let overview = ask(cluster, 1, Call::get("/v1/overview").as_user(&stranger(number)), 200).await;
            let is_empty = ["rooms", "invitations"].map(|field| items(&overview, field).is_empty());
            assert_eq!(is_empty, [true, true], "{overview}");
        }
        assert!(!delivered("/owner", "quiet now"));
        cluster.verify().await.unwrap();
    }
}

fn stranger(number: usize) -> String {
    format!("stranger-{number}")
}

/// Makes `count` calls as mallory, at the nodes in turn. Returns how often each status came.
async fn attempt(cluster: &Cluster, count: usize, call: impl Fn(usize) -> Call) -> BTreeMap<u16, usize> {
    let mut statuses = BTreeMap::new();
    for (number, node) in (0..count).zip(cluster.ids().into_iter().cycle()) {
        let answer = cluster.send(node, call(number).as_user(MALLORY)).await.unwrap();
        assert!(
            answer.status != 429 || answer.json().unwrap()["cause"] == "quota",
            "{answer}"
        );
        *statuses.entry(answer.status).or_default() += 1;
    }
    statuses
}

/// Makes a call without a token, and returns the status.
async fn anonymous(cluster: &Cluster, node: u64, call: Call) -> u16 {
    let answer = cluster.http().send(&cluster.node(node).url(), call).await;
    answer.unwrap().status
}

/// Uses up the quotas of rooms, invitations and direct rooms. Returns the names of the direct rooms.
async fn make_rooms(cluster: &Cluster) -> Vec<String> {
    let room = |room: String, kind: &str, members: Vec<String>| {
        Call::post("/v1/rooms", &json!({ "room": room, "kind": kind, "members": members }))
    };
    let crowd = room("crowd".to_owned(), "group", (0..STRANGERS).map(stranger).collect());
    ask(cluster, 1, crowd.as_user(MALLORY), 403).await;
    ask(
        cluster,
        1,
        room("lair".to_owned(), "public", Vec::new()).as_user(MALLORY),
        201,
    )
    .await;
    let groups = attempt(cluster, 2 * ROOMS, |n| {
        room(format!("group-{n}"), "group", vec![stranger(n)])
    })
    .await;
    assert_eq!(groups, [(201, ROOMS - 1), (429, ROOMS + 1)].into());

    // Adding somebody invites them too (202).
    let invited = attempt(cluster, STRANGERS - ROOMS, |n| {
        let (route, user) = (["members", "invitations"][n % 2], stranger(ROOMS + n));
        Call::put(format!("/v1/rooms/group-0/{route}/{user}"), &json!({}))
    });
    assert_eq!(invited.await, [(202, 16), (204, 15), (429, 29)].into());

    let direct = attempt(cluster, 2 * DIRECT_ROOMS, |n| {
        match (n % 2, stranger(STRANGERS - 1 - n)) {
            (0, user) => Call::put(format!("/v1/direct/{user}"), &json!({})),
            (_, user) => room(format!("direct-{n}"), "direct", vec![MALLORY.to_owned(), user]),
        }
    });
    assert_eq!(direct.await, [(201, DIRECT_ROOMS), (429, DIRECT_ROOMS)].into());
    let own = ask(cluster, 1, Call::get("/v1/rooms?limit=500").as_user(MALLORY), 200).await;
    let direct = items(&own, "rooms").iter().filter(|room| room["kind"] == "direct");
    direct.map(|room| text(room, "room").to_owned()).collect()
}

async fn try_what_is_forbidden(cluster: &Cluster, url: &str) {
    let send = |room, body| Call::post(messages(room), &body);
    for call in [
        Call::get("/v1/users"),
        Call::get("/v1/changes"),
        Call::put("/v1/locks/deploy", &json!({ "owner": SPAM, "ttl_ms": 60_000 })),
        Call::put("/v1/elections/billing/candidates/a", &json!({ "ttl_ms": 60_000 })),
        Call::put("/v1/hooks/all", &json!({ "url": url })),
        Call::put("/v1/hooks/hall", &json!({ "url": url, "room": "hall" })),
        Call::post("/v1/rooms/hall/incoming", &json!({ "name": "ads" })),
        Call::post("/v1/rooms/lair/incoming", &json!({ "name": "ads", "sender": "ann" })),
        Call::put("/v1/rooms/den/members/mallory", &json!({})),
        say("den", SPAM),
        send("hall", json!({ "text": SPAM, "kind": "system" })),
        send("hall", json!({ "text": SPAM, "mentions": "room" })),
    ] {
        ask(cluster, 2, call.as_user(MALLORY), 403).await;
    }
    // stranger-0 is invited to the room, and stranger-1 is not.
    let mention = |n| send("group-0", json!({ "text": SPAM, "mentions": [stranger(n)] }));
    assert_eq!(attempt(cluster, 2, mention).await, [(422, 2)].into());
    // Ids are consecutive, so a search by id would list all users. The users 3 to 10 share no room with mallory.
    let ids: Vec<String> = (3..=10).map(|id| format!("id={id}")).collect();
    let by_id = Call::get(format!("/v1/users?{}", ids.join("&")));
    assert_eq!(ask(cluster, 3, by_id.as_user(MALLORY), 200).await["users"], json!([]));
}

/// Uses up the quotas of messages and bytes.
async fn flood(cluster: &Cluster, direct_rooms: &[String]) -> Made {
    const FILE_BYTES: usize = BYTES / 10;
    let by_mallory = async |call: Call, status| ask(cluster, 1, call.as_user(MALLORY), status).await;
    let file = text(&by_mallory(upload(SPAM.as_bytes()), 201).await, "id").to_owned();
    let link = by_mallory(Call::post(format!("/v1/files/{file}/link"), &json!({})), 200).await;
    let incoming = by_mallory(Call::post("/v1/rooms/lair/incoming", &json!({ "name": "ads" })), 201).await;
    // The URL names one node, but its path works on all.
    let incoming = format!("/in/{}", text(&incoming, "url").rsplit('/').next().unwrap());
    let post = Call::post(&incoming, &json!({ "text": SPAM }));

    let began = Instant::now();
    assert_eq!(anonymous(cluster, 2, post.clone()).await, 200);
    let statuses = attempt(cluster, 5 * TURNS, |n| {
        let send = |room, body| Call::post(messages(room), &body);
        match (n % 5, n / 5) {
            (0, _) => send(
                "hall",
                json!({ "text": SPAM, "files": [file], "client_id": format!("{SPAM}-{n}") }),
            ),
            (1, turn) => say(&direct_rooms[turn % DIRECT_ROOMS], SPAM),
            (2, _) => send("group-0", json!({ "text": SPAM, "mentions": "room" })),
            (3, _) => Call::put(format!("/v1/rooms/hall/messages/1/reactions/{SPAM}-{n}"), &json!({})),
            (_, turn) => {
                let path = format!("/v1/rooms/hall/messages/{}/reports", 1 + turn);
                Call::post(path, &json!({ "reason": SPAM }))
            }
        }
    });
    let statuses = statuses.await;
    let mut accepted: usize = 1 + statuses.range(..300).map(|(_, count)| count).sum::<usize>();
    assert!(statuses.keys().eq(&[201, 202, 204, 429]), "{statuses:?}");
    for node in cluster.ids() {
        accepted += usize::from(anonymous(cluster, node, post.clone()).await != 429);
    }
    // On a slow machine a second minute may have begun.
    let minutes = 1 + began.elapsed().as_secs() as usize / 60;
    let allowed = MESSAGES_PER_MINUTE..=MESSAGES_PER_MINUTE * minutes;
    assert!(
        allowed.contains(&accepted),
        "{accepted} in {minutes} minutes: {statuses:?}"
    );

    // The messages have used a part of the tenth file's bytes.
    let files = attempt(cluster, 20, |n| upload(&uploads::bytes(&n.to_string(), FILE_BYTES))).await;
    assert_eq!(files, [(201, 9), (429, 11)].into());
    let link = text(&link, "url").to_owned();
    Made { file, link, incoming }
}

/// Checks that the strangers' feeds have nothing but the invitations and the direct rooms that the quotas allow.
async fn assert_reach(cluster: &Cluster, position: &str, direct_rooms: &[String]) {
    let (mut invitations, mut rooms) = (0, 0);
    for user in (0..STRANGERS).map(stranger) {
        let overview = ask(cluster, 2, Call::get("/v1/overview").as_user(&user), 200).await;
        invitations += items(&overview, "invitations").len();
        rooms += items(&overview, "rooms").len();
        let feed = Call::get(format!("/v1/sync?position={position}"));
        let feed = ask(cluster, 2, feed.as_user(&user), 200).await;
        assert_eq!(feed["more"], false);
        for event in items(&feed, "events") {
            let is_direct = direct_rooms.iter().any(|room| event["data"]["room"] == *room);
            assert!(is_direct || event["event"] == "invitation", "{user}: {event}");
        }
    }
    assert_eq!((invitations, rooms), (INVITATIONS, DIRECT_ROOMS));
}

/// Opens a socket and reads its hello frame.
async fn open_socket(cluster: &Cluster, node: u64, token: &str) -> WebSocketStream<TcpStream> {
    let address = cluster.node(node).address();
    let mut request = format!("ws://{address}/v1/ws").into_client_request().unwrap();
    let bearer = format!("Bearer {token}").parse().unwrap();
    request.headers_mut().insert("Authorization", bearer);
    let connection = TcpStream::connect(address).await.unwrap();
    let (mut socket, _) = client_async(request, connection).await.unwrap();
    assert!(socket.next().await.unwrap().unwrap().to_string().contains("hello"));
    socket
}

async fn assert_nothing_acts(cluster: &Cluster, node: u64, made: &Made) {
    for call in [
        Call::get("/v1/me"),
        Call::get("/v1/stream"),
        say("hall", SPAM),
        upload(b"more"),
    ] {
        ask(cluster, node, call.as_user(MALLORY), 401).await;
    }
    ask(cluster, node, download(&made.file), 404).await;
    assert_eq!(anonymous(cluster, node, Call::get(&made.link)).await, 403);
    let post = Call::post(&made.incoming, &json!({ "text": SPAM }));
    assert_eq!(anonymous(cluster, node, post).await, 404);
}

/// Checks that root finds neither mallory's name nor a text, and that ann's messages and rooms are still there.
async fn assert_nothing_is_left(cluster: &Cluster, node: u64) {
    let assert_clean =
        |what: &str, json: &str| assert!(!json.contains(MALLORY) && !json.contains(SPAM), "{what}: {json}");
    let list = async |path: &str, field: &str, of_item: &str| {
        let page = ask(cluster, node, Call::get(path), 200).await;
        assert_clean(path, &page.to_string());
        let values = page[field].as_array().unwrap().iter();
        let values = values.filter_map(|item| item[of_item].as_str().map(str::to_owned));
        values.collect::<Vec<_>>()
    };
    assert_eq!(
        list("/v1/rooms?limit=500", "rooms", "room").await,
        ["den", "hall", "lair"]
    );
    assert_eq!(list("/v1/users?limit=500", "users", "user").await.len(), STRANGERS + 1);
    assert_eq!(list("/v1/hooks", "hooks", "hook").await, ["admin"]);
    assert_eq!(list("/v1/rooms/lair/members", "members", "user").await, ["ann"]);
    assert!(list("/v1/rooms/lair/incoming", "incoming", "name").await.is_empty());
    assert!(list("/v1/reports", "reports", "reason").await.is_empty());
    for (room, texts) in [
        ("hall", ["welcome"; TURNS].as_slice()),
        ("lair", &["stop it", "quiet now"]),
    ] {
        let page = format!("{}?limit=500&with=reactions", messages(room));
        assert_eq!(list(&page, "messages", "text").await, texts);
        let events = Call::get(format!("/v1/rooms/{room}/stream?after=0"));
        let mut events = cluster.stream(node, events).await.unwrap().unwrap();
        loop {
            let event = events.next(WAIT_LIMIT).await.unwrap().unwrap();
            assert_clean(&event.name, &event.data.to_string());
            if event.name == "bookmark" {
                break;
            }
        }
    }
}
