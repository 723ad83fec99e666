//! Tests the overview of a user's rooms, and the user feed, which delivers all of a user's events over one connection.

use quorate_state_machine::{Command, NewMessage, SendMessages};
use serde_json::{Value, json};

use crate::harness::{Node, Reply, with_timeout};
use crate::streams::room_stream::{Event, Stream, limits, until_metric};

const ANN: (&str, &str) = ("x-quorate-user", "ann");
const BOB: (&str, &str) = ("x-quorate-user", "bob");

/// Returns a node with three groups: `den` (ann), `tea` (ann and bob) and `pub` (bob).
async fn node() -> Node {
    let node = Node::with_fixtures().await;
    for (room, members) in [("tea", json!(["ann", "bob"])), ("pub", json!(["bob"]))] {
        let body = json!({"room": room, "kind": "group", "members": members});
        node.post("/v1/rooms", body).await.expect(201);
    }
    node
}

async fn ask(node: &Node, who: (&str, &str), path: &str) -> Reply {
    node.send_empty("GET", path, &[who]).await
}

async fn overview(node: &Node, who: (&str, &str), query: &str) -> Value {
    ask(node, who, &format!("/v1/overview{query}")).await.expect(200).json()
}

async fn sync(node: &Node, who: (&str, &str), position: &Value, more: &str) -> Value {
    let path = format!("/v1/sync?position={}{more}", position.as_str().unwrap());
    ask(node, who, &path).await.expect(200).json()
}

fn rooms(overview: &Value) -> Vec<&str> {
    let rooms = overview["rooms"].as_array().unwrap().iter();
    rooms.map(|room| room["room"].as_str().unwrap()).collect()
}

/// Returns each event as the text `event room seq`.
fn event_lines(sync: &Value) -> Vec<String> {
    let events = sync["events"].as_array().unwrap().iter();
    let lines = events.map(|event| {
        let data = &event["data"];
        let word = |name: &str| match &data[name] {
            Value::String(text) => format!(" {text}"),
            Value::Null => String::new(),
            other => format!(" {other}"),
        };
        format!("{}{}{}", event["event"].as_str().unwrap(), word("room"), word("seq"))
    });
    lines.collect()
}

#[tokio::test]
async fn an_overview_has_the_newest_first() {
    let node = node().await;
    node.send_messages("den", &["one"]).await;
    node.send_messages("pub", &["two"]).await;
    let all = overview(&node, ANN, "").await;
    assert_eq!(rooms(&all), ["den", "tea"]);
    let den = &all["rooms"][0];
    assert_eq!(den["last_message"], node.get("/v1/rooms/den/messages/1").await.json());
    assert_eq!((&den["role"], &den["last_seq"]), (&json!("member"), &json!(1)));
    assert!(all["rooms"][1].get("last_message").is_none());

    node.send_messages("tea", &["three"]).await;
    let first = overview(&node, ANN, "?limit=1").await;
    assert_eq!(rooms(&first), ["tea"]);
    // A change that happens between reading two pages of the overview is not lost. The feed delivers it, because the
    // feed resumes from the first page's position.
    node.send_messages("den", &["four"]).await;
    let cursor = first["next_cursor"].as_str().unwrap();
    let second = overview(&node, ANN, &format!("?limit=1&cursor={cursor}")).await;
    assert_eq!((rooms(&second), &second["position"]), (vec![], &first["position"]));
    assert_eq!(
        event_lines(&sync(&node, ANN, &first["position"], "").await),
        ["message den 2"]
    );

    let one = overview(&node, ANN, "?room=den").await;
    assert_eq!(one["rooms"][0]["last_message"]["text"], "four");
    let refused = ask(&node, ANN, "/v1/overview?room=pub").await;
    refused.problem(403, "not_a_member");
    node.get("/v1/overview").await.problem(403, "forbidden");
}

#[tokio::test]
async fn an_undeleted_room_has_its_old_place_in_the_overview() {
    // The node learns the order either from the changes, or from the state afterwards.
    for follows_changes in [true, false] {
        let node = node().await;
        node.send_messages("tea", &["older"]).await;
        node.send_messages("den", &["newer"]).await;
        if follows_changes {
            assert_eq!(rooms(&overview(&node, ANN, "").await), ["den", "tea"]);
        }
        node.send_empty("DELETE", "/v1/rooms/tea", &[]).await.expect(204);
        let deletion = &node.get("/v1/deletions").await.json()["deletions"][0]["deletion"];
        node.post(&format!("/v1/deletions/{deletion}/undelete"), json!({}))
            .await
            .expect(204);
        assert_eq!(rooms(&overview(&node, ANN, "").await), ["den", "tea"]);
    }
}

#[tokio::test]
async fn a_feed_has_all_rooms_in_one_order_and_no_others() {
    let node = node().await;
    let start = overview(&node, ANN, "").await["position"].clone();
    node.send_messages("den", &["one"]).await;
    node.send_messages("tea", &["two"]).await;
    node.send_messages("pub", &["three"]).await;
    let patch = json!({"text": "uno"}).to_string();
    node.send("PATCH", "/v1/rooms/den/messages/1", &[], patch)
        .await
        .expect(200);
    node.send_empty("PUT", "/v1/rooms/pub/members/ann", &[])
        .await
        .expect(201);
    node.send_messages("pub", &["four"]).await;
    node.send_empty("DELETE", "/v1/rooms/tea/members/ann", &[])
        .await
        .expect(204);
    node.send_messages("tea", &["five"]).await;
    let expected = [
        "left tea",
        "message den 1",
        "edit den 1",
        "member pub",
        "message pub 2",
        "left tea",
    ];

    // Read the events by long poll: first all at once, and then again from the position of each event.
    let all = sync(&node, ANN, &start, "").await;
    assert_eq!(
        event_lines(&all),
        expected,
        "after leaving a room, ann gets only its `left` event"
    );
    assert_eq!(all["events"][3]["data"]["summary"]["last_message"]["text"], "four");
    assert_eq!(all["more"], false);
    let events = all["events"].as_array().unwrap();
    for (n, event) in events.iter().enumerate() {
        let mut rest = events[n + 1..].to_vec();
        // No position passes the omitted message of `tea` unless the reader has learnt that it leaves that room.
        if let [_, .., left] = &rest[..] {
            let early = json!({"event": "left", "position": event["position"], "data": left["data"]});
            rest.insert(0, early);
        }
        assert_eq!(sync(&node, ANN, &event["position"], "").await["events"], json!(rest));
    }

    // The same events as a stream.
    let headers = [ANN, ("last-event-id", start.as_str().unwrap())];
    let mut stream = Stream::open_locally(&node, "/v1/stream", &headers).await;
    let events = stream.take(expected.len()).await;
    for (event, polled) in events.iter().zip(all["events"].as_array().unwrap()) {
        assert_eq!(
            (&event.event, &event.data),
            (&polled["event"].as_str().unwrap().to_owned(), &polled["data"])
        );
        assert_eq!(event.id, polled["position"]);
    }
    node.send_messages("den", &["six"]).await;
    node.send_messages("tea", &["seven"]).await;
    node.send_messages("pub", &["eight"]).await;
    let live = stream.take(2).await;
    let seen = |event: &Event| event.data["text"].as_str().unwrap().to_owned();
    assert_eq!(live.iter().map(seen).collect::<Vec<_>>(), ["six", "eight"]);
    // An open stream also reports that a room was deleted.
    node.send_empty("DELETE", "/v1/rooms/pub", &[]).await.expect(204);
    assert_eq!(stream.take(1).await[0].event, "left");
}

#[tokio::test]
async fn a_long_poll_waits_for_the_first_event() {
    let node = node().await;
    let start = ask(&node, BOB, "/v1/sync").await.expect(200).json();
    assert_eq!(event_lines(&start), Vec::<String>::new());
    let waiting = sync(&node, BOB, &start["position"], "&wait_ms=60000");
    let (received, ()) = tokio::join!(waiting, async {
        until_metric(&node, r#"quorate_http_requests_in_flight{class="waits"} 1"#).await;
        node.send_messages("den", &["not for bob"]).await;
        node.send_messages("pub", &["for bob"]).await;
    });
    assert_eq!(event_lines(&received), ["message pub 1"]);
    let nothing = sync(&node, BOB, &received["position"], "&wait_ms=1").await;
    assert_eq!(event_lines(&nothing), Vec::<String>::new());
}

/// The reader reads nothing until the messages have overflowed its queue, while the node tries to send a `bookmark`
/// event every millisecond. The reader must still get every message.
#[tokio::test]
async fn a_slow_reader_misses_nothing() {
    let node = Node::with_fixtures_and(limits(|limits| {
        limits.bookmark_interval = std::time::Duration::from_millis(1);
    }))
    .await;
    let mut stream = Stream::open(&node, "/v1/stream", &[ANN]).await;
    stream.expect("bookmark").await;
    let text = "x".repeat(2000);
    for _ in 0..700 {
        node.send_messages("den", &[text.as_str()]).await;
    }
    let mut seqs = Vec::new();
    with_timeout(async {
        while seqs.last() != Some(&700) {
            let event = stream.next().await.expect("the stream is still open");
            if event.event == "message" {
                seqs.push(event.data["seq"].as_u64().unwrap());
            }
        }
    })
    .await;
    assert_eq!(seqs, (1..=700).collect::<Vec<_>>());
}

#[tokio::test]
async fn a_reader_that_is_far_behind_gets_its_own_events() {
    let node = node().await;
    let start = overview(&node, ANN, "").await["position"].clone();
    let batch = json!({"messages": [{"text": "one"}, {"text": "two"}]});
    node.post("/v1/rooms/den/messages/batch", batch).await.expect(201);
    let seen = sync(&node, ANN, &start, "").await["events"][0]["position"].clone();
    let message = NewMessage {
        text: "not for ann".to_owned(),
        ..NewMessage::default()
    };
    let other = Command::SendMessages(SendMessages {
        room: "pub".to_owned(),
        messages: vec![message],
        batch: true,
    });
    node.replica.apply_as_root(vec![other; 6000]);
    node.send_messages("tea", &["three"]).await;

    let page = sync(&node, ANN, &seen, "").await;
    assert_eq!(event_lines(&page), ["message den 2", "message tea 1"]);
    assert_eq!(page["more"], false, "the node knows which revisions concern the reader");

    // Any change of a user may concern the reader. With this many, the node reads the reader's rooms instead.
    for number in 0..300 {
        let user = json!({"user": format!("stranger-{number}")});
        node.post("/v1/users", user).await.expect(201);
    }
    let (mut position, mut received) = (seen, Vec::new());
    loop {
        let page = sync(&node, ANN, &position, "").await;
        received.extend(event_lines(&page));
        position = page["position"].clone();
        if page["more"] == false {
            break;
        }
    }
    // Profiles may have changed meanwhile, so a `user` event makes the client fetch them again.
    assert_eq!(received, ["message den 2", "user", "message tea 1"]);
}

/// A reader may go on with the next page at a node that does not know of the departure, and sends the room's messages.
#[tokio::test]
async fn a_departure_is_reported_before_a_page_that_omits_the_room() {
    for departure in ["/v1/rooms/tea/members/ann", "/v1/rooms/tea"] {
        let node = node().await;
        let start = overview(&node, ANN, "").await["position"].clone();
        node.send_messages("tea", &["omitted"]).await;
        for _ in 0..3 {
            node.send_messages("den", &["text"; 100]).await;
        }
        node.send_empty("DELETE", departure, &[]).await.expect(204);

        let first = sync(&node, ANN, &start, "").await;
        assert_eq!(first["more"], true);
        assert_eq!(event_lines(&first)[..2], ["left tea", "message den 1"]);
        let second = sync(&node, ANN, &first["position"], "").await;
        let (early, in_place) = (
            &first["events"][0],
            second["events"].as_array().unwrap().last().unwrap(),
        );
        assert_eq!((&early["position"], &early["data"]), (&start, &in_place["data"]));

        // A stream reports it early only once.
        let headers = [ANN, ("last-event-id", start.as_str().unwrap())];
        let mut stream = Stream::open_locally(&node, "/v1/stream", &headers).await;
        let events = stream.take(302).await;
        let places = (0..).zip(events).filter(|(_, event)| event.event == "left");
        assert_eq!(places.map(|(n, _)| n).collect::<Vec<_>>(), [0, 301]);
    }
}

#[tokio::test]
async fn a_page_with_only_an_early_departure_moves_the_position_of_its_event() {
    let node = node().await;
    let start = overview(&node, ANN, "").await["position"].clone();
    node.send_messages("tea", &["omitted"]).await;
    // These edits fill a page, and are then omitted too.
    for round in 0..6 {
        let edit = json!({"text": round.to_string().repeat(60_000)});
        let edited = crate::harness::ask(&node, "root", "PATCH", "/v1/rooms/tea/messages/1", edit).await;
        edited.expect(200);
    }
    let member = "/v1/rooms/tea/members/ann";
    node.send_empty("DELETE", member, &[]).await.expect(204);
    node.send_empty("PUT", member, &[]).await.expect(201);
    let page = sync(&node, ANN, &start, "").await;
    assert_eq!(event_lines(&page), ["left tea"]);
    assert_ne!(page["position"], start);
    assert_eq!(page["events"][0]["position"], page["position"]);
}

/// Without authentication, a caller is identified only by name. A deleted user's stream must not continue for a new
/// user with the same name.
#[tokio::test]
async fn a_deleted_user_receives_no_more_messages() {
    let node = node().await;
    let mut stream = Stream::open(&node, "/v1/stream", &[BOB]).await;
    stream.expect("bookmark").await;
    node.send_empty("DELETE", "/v1/users/bob", &[]).await.expect(204);
    node.post("/v1/users", json!({"user": "bob"})).await.expect(201);
    node.send_messages("pub", &["for members"]).await;
    with_timeout(async {
        while let Some(event) = stream.next().await {
            assert_ne!(event.event, "message", "{event:?}");
        }
    })
    .await;
}

#[tokio::test]
async fn a_feed_sends_bookmarks_checks_positions_and_ends_on_shutdown() {
    let node = Node::with_fixtures_and(limits(|limits| {
        limits.bookmark_interval = std::time::Duration::from_millis(10);
    }))
    .await;
    let mut stream = Stream::open(&node, "/v1/stream", &[ANN]).await;
    let first = stream.expect("bookmark").await;
    node.send_messages("hall", &["ann is not in there"]).await;
    let now = node.get("/v1/rooms").await.header("x-quorate-position").to_owned();
    while stream.expect("bookmark").await.id != now {}
    assert_ne!(first.id, now);

    for (position, code) in [("2.1.1", 410), ("x", 400), ("1.1", 400)] {
        let refused = ask(&node, ANN, &format!("/v1/stream?position={position}")).await;
        assert_eq!(refused.status, code, "{position}");
    }
    node.replica.shutting_down.cancel();
    while let Some(event) = stream.next().await {
        assert_eq!(event.event, "bookmark");
    }
}
