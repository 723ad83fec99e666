//! Tests what `/mcp` refuses before a tool runs, and what a grant allows.

use serde_json::json;

use super::{ORIGIN, Team, column};
use crate::harness::until;

#[tokio::test]
async fn the_endpoint_is_off_until_an_admin_turns_it_on() {
    let team = Team::with(|_, options| options.mcp = false).await;
    let key = team.key("ann").await;
    team.rpc(&key, "tools/list", json!({})).await.problem(404, "not_found");
}

#[tokio::test]
async fn a_refused_token_learns_where_to_sign_in() {
    // Strangers cannot use up a limit that would hide the 401.
    let team = Team::with(|limits, _| (limits.user_requests_per_s, limits.user_requests_burst) = (1, 1)).await;
    let metadata = format!("resource_metadata=\"{ORIGIN}/.well-known/oauth-protected-resource/mcp\"");
    let mut replies = vec![team.send("GET", &[], String::new()).await];
    for token in ["r".repeat(40), format!("qat_{}", "0".repeat(128))] {
        replies.push(team.rpc(&token, "tools/list", json!({})).await);
    }
    for reply in replies {
        assert!(reply.expect(401).header("www-authenticate").contains(&metadata));
    }
}

#[tokio::test]
async fn insecure_pages_large_bodies_and_streams_are_refused() {
    let team = Team::new().await;
    let authorization = format!("Bearer {}", team.assistant(false, None).await);
    let ping = |padding: usize| r#"{"jsonrpc": "2.0", "id": 1, "method": "ping"}"#.to_owned() + &" ".repeat(padding);
    for (method, origin, padding, status) in [
        ("POST", ORIGIN, 0, 200),
        ("POST", "https://other.example", 0, 200),
        ("POST", "http://other.example", 0, 403),
        ("POST", "null", 0, 403),
        ("POST", ORIGIN, 256 << 10, 413),
        ("GET", ORIGIN, 0, 405),
    ] {
        let headers = [("authorization", authorization.as_str()), ("origin", origin)];
        let reply = team.send(method, &headers, ping(padding)).await.expect(status);
        assert_eq!(reply.headers.contains_key("access-control-allow-origin"), status != 403);
        assert!(!reply.headers.contains_key("mcp-session-id"));
    }
}

#[tokio::test]
async fn an_assistant_shares_the_rate_limit_of_its_user() {
    let team = Team::with(|limits, _| (limits.user_requests_per_s, limits.user_requests_burst) = (1, 3)).await;
    let (token, key) = (team.assistant(false, None).await, team.key("ann").await);
    until(async || team.rpc(&token, "ping", json!({})).await.status == 429).await;
    // A limit of the key's own would have two requests left.
    let reply = team.rpc(&key, "ping", json!({})).await;
    assert!(reply.header("ratelimit").contains(";r=0;"), "{reply:?}");
}

#[tokio::test]
async fn a_grant_to_read_one_room_shows_and_changes_nothing_else() {
    let team = Team::new().await;
    for (room, text) in [("tea", "green word"), ("den", "secret word")] {
        team.bob_sends(room, json!({"text": text, "mentions": ["ann"]})).await;
    }
    let token = team.assistant(false, Some(&["tea"])).await;
    let tools = &team.rpc(&token, "tools/list", json!({})).await.json()["result"]["tools"];
    assert_eq!(
        column(tools, "name"),
        "get_unread list_mentions search_messages read_room read_thread read_message list_rooms find_people"
    );
    let search = async || team.call(&token, "search_messages", json!({"query": "word"})).await;
    until(async || search().await["note"].is_null()).await;
    for tool in ["get_unread", "list_mentions", "search_messages", "list_rooms"] {
        let answer = team.call(&token, tool, json!({})).await.to_string();
        assert!(answer.contains("/room/tea"), "{answer}");
        assert!(!answer.contains("\"den\"") && !answer.contains("secret"), "{answer}");
    }
    for (tool, arguments, error) in [
        ("read_room", json!({"room": "den"}), "not_found"),
        ("read_thread", json!({"room": "den", "seq": 1}), "not_found"),
        ("read_message", json!({"room": "den", "seq": 1}), "not_found"),
        ("search_messages", json!({"room": "den"}), "not_found"),
        ("find_people", json!({"room": "den"}), "not_found"),
        ("find_people", json!({}), "bad_request"),
        ("react", json!({"room": "tea", "seq": 1, "emoji": "👍"}), "forbidden"),
    ] {
        assert_eq!(team.call(&token, tool, arguments).await["error"], error, "{tool}");
    }
    team.open
        .post("/v1/users", json!({"user": "outsider"}))
        .await
        .expect(201);
    for from in ["outsider", "nobody"] {
        let found = team.call(&token, "search_messages", json!({"from": from})).await;
        assert_eq!(found["messages"], json!([]), "{from}: {found}");
    }
    let authorization = format!("Bearer {token}");
    let headers = [("authorization", authorization.as_str())];
    let reply = team.node.send_empty("GET", "/v1/rooms/tea/messages", &headers).await;
    reply.expect(401);
}
