//! Tests finding users and rooms by parts of their names, and rooms by an attribute.

use std::ops::Range;

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use quorate_state_machine::engine::command::Patch;
use quorate_state_machine::{Command, CreateRoom, CreateUser, NewEpoch, Revision, RoomKind, TrimJournal, UpdateUser};
use serde_json::{Value, json};

use super::{NOTHING, change};
use crate::harness::{Node, ask};

/// Returns the names on one page of `users?…` or `rooms?…`, and its cursor.
async fn page(node: &Node, who: &str, path: &str) -> (Vec<String>, Option<String>) {
    const ENCODED: &AsciiSet = &CONTROLS.add(b' ').add(b'^');
    let encoded = format!("/v1/{}", utf8_percent_encode(path, ENCODED));
    let page = ask(node, who, "GET", &encoded, Value::Null).await.expect(200).json();
    let items = page[&path[..5]].as_array().unwrap().iter();
    let names = items.map(|item| item[&path[..4]].as_str().unwrap().to_owned());
    (names.collect(), page["next_cursor"].as_str().map(str::to_owned))
}

/// Returns the names on all pages.
async fn found(node: &Node, who: &str, path: &str) -> Vec<String> {
    let (mut all, mut cursor) = page(node, who, path).await;
    while let Some(last) = cursor {
        let (names, next) = page(node, who, &format!("{path}&cursor={last}")).await;
        all.extend(names);
        cursor = next;
    }
    all
}

fn user(name: &str, display_name: &str) -> Command {
    let user = CreateUser {
        user: name.to_owned(),
        display_name: Some(display_name.to_owned()),
        email: Some("someone@example.org".to_owned()),
        password_hash: None,
        attributes: None,
    };
    user.into()
}

fn member_name(number: usize) -> String {
    format!("member{number:05}")
}

fn add_members(node: &Node, numbers: Range<usize>) {
    let users = numbers.map(|number| user(&member_name(number), "Somebody"));
    node.replica.apply_as_root(users);
}

fn group(name: String, members: Vec<String>, attributes: Option<String>) -> Command {
    let room = CreateRoom {
        room: name,
        kind: RoomKind::Group,
        title: None,
        members,
        attributes,
    };
    room.into()
}

#[tokio::test]
async fn users_are_found_by_the_beginning_of_any_word_best_first() {
    let node = Node::with_fixtures().await;
    node.replica.apply_as_root([
        user("jk", "Jérôme Østergård"),
        user("mary-jo.smith", "MJ"),
        user("aaa", "Annabel Lee"),
        user("abc", "Lee, Ann"),
        user("wang", "王小明"),
        user("reza", "\u{639}\u{644}\u{6cc}رضا"),
        user("^_^", "Happy"),
    ]);
    for (query, expected) in [
        ("JERO", &["jk"][..]),
        ("oster jer", &["jk"]),
        ("mary+j+", &["mary-jo.smith"]),
        ("@smi", &["mary-jo.smith"]),
        ("mary-j", &["mary-jo.smith"]),
        ("小明", &["wang"]),
        ("\u{639}\u{644}\u{64a}", &["reza"]),
        ("^_^", &["^_^"]),
        ("Ann&limit=1", &["ann", "abc", "aaa"]),
        ("rome", &[]),
        ("jerome lee", &[]),
        ("someone", &[]),
        ("!", &[]),
    ] {
        assert_eq!(
            found(&node, "bob", &format!("users?q={query}")).await,
            expected,
            "{query}"
        );
    }
    let shown = ask(&node, "bob", "GET", "/v1/users?q=jk", Value::Null).await.json();
    assert_eq!(shown["users"][0]["email"], Value::Null);
    let long = format!("/v1/users?q={}", "a".repeat(257));
    node.get(&long).await.problem(400, "bad_request");
}

#[tokio::test]
async fn a_search_of_users_sees_every_earlier_change() {
    let node = Node::with_fixtures().await;
    let find = async |query: &str| found(&node, "root", &format!("users?limit=500&q={query}")).await;
    // Both the initial build and the catching up take several steps.
    add_members(&node, 0..2100);
    assert_eq!(find("member").await, Vec::from_iter((0..2100).map(member_name)));
    for start in (2100..4500).step_by(100) {
        add_members(&node, start..start + 100);
    }
    assert_eq!(find("member").await, Vec::from_iter((0..4500).map(member_name)));

    for _ in 0..150 {
        node.send_messages("hall", &["tea"]).await;
    }
    change(
        &node,
        "PATCH",
        "users/bob",
        json!({"user": "rob", "display_name": "Robert Zimmer"}),
    )
    .await;
    change(&node, "DELETE", "users/member00007", json!({})).await;
    node.replica.apply_as_root([user("member00007", "Zimt")]);
    assert_eq!(find("zim").await, ["member00007", "rob"]);
    assert_eq!(find("bob").await, NOTHING);

    // The index starts over if the journal has lost the changes, or after a restore.
    for (display_name, is_restored) in [("Quentin", false), ("Ulrich", true)] {
        let update = UpdateUser {
            user: "rob".to_owned(),
            display_name: Patch::Set(display_name.to_owned()),
            ..UpdateUser::default()
        };
        node.replica.apply_as_root([update.into()]);
        node.send_messages("hall", &["tea"]).await;
        let through = Revision(u64::MAX);
        match is_restored {
            true => node.replica.begin_epoch(NewEpoch::at(1 << 50)),
            false => node.replica.apply_as_root([TrimJournal { through }.into()]),
        }
        assert_eq!(find(display_name).await, ["rob"]);
        assert_eq!(find("zim").await, ["member00007"]);
    }
}

#[tokio::test]
async fn in_a_community_a_search_does_not_list_all_users() {
    let node = Node::with_fixtures().await;
    add_members(&node, 0..30);
    node.replica.apply_as_root([user("Ōwu", "Li Me")]);
    for name in ["member00028", "member00029"] {
        change(&node, "PUT", &format!("rooms/den/members/{name}"), json!({})).await;
    }
    change(&node, "PATCH", "policy", json!({"preset": "community"})).await;

    // A user who shares no room is found only by the whole name.
    for (query, expected) in [
        ("mem&limit=1", &["member00028", "member00029"][..]),
        ("somebody", &["member00028", "member00029"]),
        ("member00025", &["member00025"]),
        ("MEMBER00025+", &["member00025"]),
        ("member0001", &[]),
        ("Ōwu", &["Ōwu"]),
        ("li me", &[]),
    ] {
        assert_eq!(
            found(&node, "ann", &format!("users?q={query}")).await,
            expected,
            "{query}"
        );
    }
    assert_eq!(found(&node, "bob", "users?q=mem").await, NOTHING);
    let refused = ask(&node, "ann", "GET", "/v1/users?q=", Value::Null).await;
    refused.problem(403, "forbidden");
    assert_eq!(found(&node, "root", "users?q=m&limit=7").await.len(), 31);
}

#[tokio::test]
async fn a_guest_finds_only_those_who_share_a_room() {
    let node = Node::with_fixtures().await;
    add_members(&node, 0..1010);
    change(&node, "PATCH", "users/bob", json!({"guest": true})).await;
    assert_eq!(page(&node, "bob", "users?q=member&limit=1").await, (vec![], None));
    assert_eq!(found(&node, "bob", "users?q=b").await, ["bob"]);
    let with_bob = |number: usize, members: Range<usize>| {
        let members = members.map(member_name).chain(["bob".to_owned()]);
        group(format!("room{number}"), members.collect(), None)
    };
    node.replica.apply_as_root([with_bob(0, 1005..1007)]);
    let shared = found(&node, "bob", "users?q=member&limit=1").await;
    assert_eq!(shared, ["member01005", "member01006"]);

    // The rooms have more members than are read in advance, and only the last has member01000.
    node.replica
        .apply_as_root((1..=11).map(|number| with_bob(number, 0..990)));
    node.replica.apply_as_root([with_bob(12, 5..1001)]);
    let shared = found(&node, "bob", "users?q=member01").await;
    assert_eq!(shared, ["member01000", "member01005", "member01006"]);
}

#[tokio::test]
async fn rooms_are_found_by_name_only_by_those_who_may_see_them() {
    let node = Node::with_fixtures().await;
    change(&node, "PATCH", "rooms/hall", json!({"title": "Café & C++"})).await;
    change(&node, "PATCH", "rooms/den", json!({"title": "Secret café"})).await;
    for (who, query, expected) in [
        ("bob", "public=true&q=c%2B%2B+CAFE", &["hall"][..]),
        ("bob", "public=true&q=al", &["hall"]),
        ("bob", "public=true&q=secret", &[]),
        ("bob", "q=caf", &[]),
        ("ann", "q=caf sec", &["den"]),
        ("ann", "q=ecret", &[]),
        ("root", "q=caf&limit=1", &["den", "hall"]),
    ] {
        assert_eq!(
            found(&node, who, &format!("rooms?{query}")).await,
            expected,
            "{who} {query}"
        );
    }
    let open = async || found(&node, "bob", "rooms?public=true&limit=1").await;
    change(&node, "PATCH", "rooms/den", json!({"join": "open"})).await;
    assert_eq!(open().await, ["den", "hall"]);
    change(&node, "PATCH", "rooms/hall", json!({"join": "invite"})).await;
    assert_eq!(open().await, ["den"]);
    change(&node, "DELETE", "rooms/den", json!({})).await;
    assert_eq!(open().await, NOTHING);
}

#[tokio::test]
async fn rooms_are_filtered_by_an_attribute() {
    let node = Node::with_fixtures().await;
    let den = json!({"a": {"order": 8}, "app:url": "https://x/\"é", "open": true, "order": 7, "tags": [1]});
    change(&node, "PATCH", "rooms/den", json!({"attributes": den})).await;
    change(&node, "PATCH", "rooms/hall", json!({"attributes": {"order": "7"}})).await;
    for (who, query, expected) in [
        ("root", "order:7&limit=1", &["den", "hall"][..]),
        ("root", "order:7&q=ha", &["hall"]),
        ("ann", "order:7", &["den"]),
        ("ann", "open:true", &["den"]),
        ("ann", "app:url:https://x/%22é", &["den"]),
        ("ann", "order:8", &[]),
        ("ann", "order:", &[]),
        ("ann", "tags:%5B1%5D", &[]),
        ("bob", "order:7", &[]),
    ] {
        let path = format!("rooms?attribute={query}");
        assert_eq!(found(&node, who, &path).await, expected, "{who} {query}");
    }
    change(&node, "PATCH", "users/bob", json!({"role": "admin"})).await;
    assert_eq!(found(&node, "bob", "rooms?attribute=order:7").await, ["den", "hall"]);
    assert_eq!(found(&node, "bob", "rooms?attribute=order:7&all=false").await, NOTHING);

    let large = json!({"notes": "x".repeat(16_000)}).to_string();
    let rooms = (0..250).map(|number| group(format!("case{number}"), Vec::new(), Some(large.clone())));
    node.replica.apply_as_root(rooms);
    let first = page(&node, "root", "rooms?attribute=order:7").await;
    assert!(first.0.is_empty() && first.1.is_some());
    assert_eq!(found(&node, "root", "rooms?attribute=order:7").await, ["den", "hall"]);
}

mod long {
    use super::*;

    #[tokio::test]
    async fn many_private_rooms_neither_hide_an_open_room_nor_appear_in_a_cursor() {
        let node = Node::with_fixtures().await;
        let private = (0..20_001).map(|number| group(format!("case{number}"), Vec::new(), None));
        node.replica.apply_as_root(private);
        let only_hall = (vec!["hall".to_owned()], None);
        assert_eq!(page(&node, "bob", "rooms?public=true").await, only_hall);
        // A filter over all rooms reads a bounded number for each page.
        assert!(matches!(page(&node, "root", "rooms?q=hall").await, (names, Some(_)) if names.is_empty()));
        assert_eq!(found(&node, "root", "rooms?q=hall").await, ["hall"]);
    }
}
