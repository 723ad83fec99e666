//! Tests the answers of the tools.

use quorate_service::replica::ReplicaError;
use serde_json::{Value, json};

use super::{Team, column};
use crate::harness::{ask, until};

#[tokio::test]
async fn what_is_unread_stays_unread() {
    let team = Team::new().await;
    let token = team.assistant(false, None).await;
    assert!(team.call(&token, "get_unread", json!({})).await["note"].is_string());
    team.bob_sends("tea", json!({"text": "look", "mentions": ["ann"]}))
        .await;
    team.bob_sends("tea", json!({"text": "there", "thread": 1, "mentions": ["ann"]}))
        .await;
    let batch = json!({"messages": vec![json!({"text": "chatter"}); 27]});
    ask(&team.open, "bob", "POST", "/v1/rooms/den/messages/batch", batch)
        .await
        .expect(201);

    for _ in 0..2 {
        let unread = team.call(&token, "get_unread", json!({})).await;
        assert_eq!(column(&unread["rooms"], "room"), "tea den", "mentions come first");
        assert_eq!(column(&unread["rooms"], "unread"), "1 27");
        assert_eq!(column(&unread["mentions"], "text"), "there look");
        let reply = &unread["mentions"][0];
        assert_eq!(reply["from_name"], "Bob Ito");
        assert_eq!(reply["link"], "https://chat.example/#/room/tea/1?at=2");
        let rest = team.follow(&token, &unread["rooms"][1]).await;
        assert_eq!(column(&rest["messages"], "seq"), "26 27");
        let thread = team.follow(&token, &unread["threads"][0]).await;
        assert_eq!(column(&thread["messages"], "text"), "look there");
        assert_eq!(column(&thread["messages"], "replies"), "1 null");
    }
}

#[tokio::test]
async fn a_room_is_read_and_searched_by_the_days_of_a_time_zone() {
    let team = Team::new().await;
    let key = team.key("ann").await;
    let times = ["01T12", "01T23", "02T12", "02T22", "02T23"];
    let messages =
        times.map(|time| json!({"text": time, "sender": "bob", "sent_at": format!("2020-01-{time}:00:00Z")}));
    let batch = json!({ "messages": messages });
    team.open.post("/v1/rooms/tea/messages/batch", batch).await.expect(201);

    let mut day = json!({"room": "tea", "since": "2020-01-02", "until": "2020-01-02", "time_zone": "Europe/Berlin"});
    day["limit"] = 2.into();
    until(async || team.call(&key, "search_messages", day.clone()).await["note"].is_null()).await;
    let mut up_to_day = day.clone();
    up_to_day["since"] = Value::Null;
    for (tool, arguments, pages) in [
        ("read_room", &day, ["2 3", "4"]),
        ("read_room", &up_to_day, ["3 4", "1 2"]),
        ("search_messages", &day, ["4 3", "2"]),
    ] {
        let first = team.call(&key, tool, arguments.clone()).await;
        let second = team.follow(&key, &first).await;
        assert_eq!([&first, &second].map(|page| column(&page["messages"], "seq")), pages);
        assert!(second["next"].is_null(), "{second}");
    }
    let message = team.call(&key, "read_room", day).await;
    assert_eq!(message["messages"][0]["time"], "2020-01-02T00:00:00+01:00");
}

#[tokio::test]
async fn long_texts_are_cut_and_can_be_read_in_parts() {
    let team = Team::new().await;
    let (key, long) = (team.key("ann").await, "茶".repeat(12_000));
    for text in [&long, "short", &long] {
        team.bob_sends("tea", json!({ "text": text })).await;
    }
    let page = team
        .call(&key, "read_room", json!({"room": "tea", "limit": 5000}))
        .await;
    assert_eq!(column(&page["messages"], "incomplete"), "true null true");
    assert!(page.to_string().len() < 25_000);

    let first = team.call(&key, "read_message", json!({"room": "tea", "seq": 1})).await;
    let second = team.follow(&key, &first).await;
    let parts = [&first, &second].map(|part| part["message"]["text"].as_str().unwrap());
    assert_eq!(parts.concat(), long);
}

#[tokio::test]
async fn an_unfinished_text_buttons_and_a_deleted_original_are_named() {
    let team = Team::new().await;
    let key = team.key("ann").await;
    team.bob_sends("tea", json!({"text": "It costs 1", "streaming": true}))
        .await;
    let buttons = json!([{"id": "yes", "label": "Approve"}]);
    team.bob_sends("tea", json!({"text": "Deploy?", "buttons": buttons}))
        .await;
    let page = team.call(&key, "read_room", json!({"room": "tea"})).await;
    assert_eq!(column(&page["messages"], "unfinished"), "true null");
    assert_eq!(column(&page["messages"], "incomplete"), "null true");
    let read = async |seq: u64| {
        team.call(&key, "read_message", json!({"room": "tea", "seq": seq}))
            .await
    };
    assert_eq!(read(2).await["buttons"], json!(["Approve"]));

    team.bob_sends("den", json!({"text": "first"})).await;
    let forward = json!({"original": {"room": "den", "seq": 1}});
    crate::harness::ask(&team.open, "bob", "POST", "/v1/rooms/tea/forwards", forward)
        .await
        .expect(201);
    assert_eq!(column(&read(3).await["forwarded"], "text"), "first");
    let redacted = team.open.send_empty("DELETE", "/v1/rooms/den/messages/1", &[]).await;
    redacted.expect(204);
    assert_eq!(read(3).await["original_is_gone"], true);
}

#[tokio::test]
async fn a_repeated_send_is_stored_once_and_names_the_assistant() {
    let team = Team::new().await;
    let token = team.assistant(true, None).await;
    let send = async |text: &str| {
        let arguments = json!({"room": "tea", "text": text, "idempotency_key": "1"});
        team.call(&token, "send_message", arguments).await
    };
    let text = "> @ann has asked.\n\nTea, @bob? Not `@ann`, nor @cyd.";
    team.node
        .replica
        .fail_next_write(ReplicaError::CommitUnknown("the leader died".to_owned()));
    let answers = json!([send(text).await, send(text).await, send("Another text").await]);
    assert_eq!(
        team.node.replica.faults_left(),
        0,
        "the node itself has repeated the write"
    );
    assert_eq!(column(&answers, "seq"), "1 1 2");
    assert_eq!(column(&answers, "repeated"), "null true null");
    assert_eq!(answers[0]["not_mentioned"], json!(["cyd"]));

    let stored = team.open.get("/v1/rooms/tea/messages/1").await.json();
    assert_eq!(stored["mentions"], json!(["bob"]));
    let shown = team.call(&token, "read_room", json!({"room": "tea"})).await;
    assert_eq!(column(&shown["messages"], "via_assistant"), "Helper Helper");

    // The rules of the room apply.
    team.open
        .send_empty("PUT", "/v1/rooms/tea/archive", &[])
        .await
        .expect(204);
    assert!(send("Too late").await["error"].is_string());
    let again = send("Too late").await;
    assert!(
        again["advice"].as_str().unwrap().contains("new `idempotency_key`"),
        "{again}"
    );
}

#[tokio::test]
async fn a_person_is_found_written_to_and_answered_with_a_reaction() {
    let team = Team::new().await;
    let token = team.assistant(true, None).await;
    for arguments in [json!({"query": "ito"}), json!({"query": "ito", "room": "tea"})] {
        let found = team.call(&token, "find_people", arguments).await;
        assert_eq!(found["people"], json!([{"user": "bob", "name": "Bob Ito"}]));
    }
    let arguments = json!({"to": "bob", "text": "Hello", "idempotency_key": "a"});
    let room = &team.call(&token, "send_message", arguments).await["room"];
    let rooms = team.call(&token, "list_rooms", json!({})).await;
    let chat = rooms["rooms"].as_array().unwrap().iter().find(|it| it["room"] == *room);
    assert_eq!(column(&chat.unwrap()["with"], "name"), "Bob Ito");

    let words = json!({"room": room, "seq": 1, "emoji": "approved"});
    assert_eq!(team.call(&token, "react", words).await["error"], "bad_request");
    let ann = json!([{"emoji": "👍", "count": 1, "people": [{"user": "ann", "name": "Ann Lee"}]}]);
    for (emoji, remove, reactions) in [(":+1:", false, &ann), ("👍", false, &ann), ("👍", true, &json!([]))] {
        let arguments = json!({"room": room, "seq": 1, "emoji": emoji, "remove": remove});
        assert_eq!(team.call(&token, "react", arguments).await["reacted"], !remove);
        let message = team.call(&token, "read_message", json!({"room": room, "seq": 1})).await;
        assert_eq!(message["reactions"], *reactions);
    }
}

#[tokio::test]
async fn a_wrong_argument_is_named() {
    let team = Team::new().await;
    let key = team.key("ann").await;
    for (arguments, named) in [
        (json!({}), "`room`"),
        (json!({"channel": "tea"}), "`room`"),
        (json!({"room": "tea", "limit": "many"}), "limit"),
        (json!({"room": "tea", "since": "last week"}), "`since`"),
        (json!({"room": "tea", "time_zone": "Mars"}), "`time_zone`"),
        (json!({"room": "tea", "since": "today", "after_seq": 1}), "at most one"),
        (json!({"room": "tea/messages?x="}), "room"),
    ] {
        let failure = team.call(&key, "read_room", arguments).await;
        assert_eq!(failure["error"], "bad_request", "{failure}");
        assert!(failure["detail"].as_str().unwrap().contains(named), "{failure}");
    }
}
