//! Under `strict_deletion`, a restore repeats the deletions that the later backups have.

use quorate_torture::http::encoded;

use super::*;

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_successors_deletions_are_repeated_only_for_what_existed_at_the_fork() {
        let ask = async |cluster: &Cluster, call: Call, status| cluster.expect(1, call, status).await.unwrap();
        let redact = |seq: u64| Call::delete(format!("{}/{seq}", messages("tea")));
        let reactions = "/v1/rooms/tea/messages/1/reactions";
        let create = async |cluster: &Cluster, name: &str| {
            cluster.create_room(1, name).await.unwrap();
            cluster.create_user(1, name).await.unwrap();
            ask(cluster, Call::put(format!("{reactions}/{name}"), &json!({})), 204).await;
            let file = File::upload(cluster, 1, name, 100).await.id;
            [
                format!("/v1/rooms/{name}"),
                format!("/v1/users/{name}"),
                format!("/v1/files/{file}"),
            ]
        };
        let mut site = Site::start(Cluster::options().nodes(1)).await;
        quorate(&site.cluster, &["policy", "set", "--strict-deletion", "true"], 0).await;
        site.schedule(&[]).await;
        site.say(1, "kept").await;
        let older = create(&site.cluster, "older").await;
        let before = site.say(1, "redacted by the successor").await;
        let fork = site.say(1, "fork").await;
        let newer = create(&site.cluster, "newer").await;
        site.say(1, "same seq").await;
        site.say(1, "newer").await;
        let after = site.say(1, "redacted by the first cluster").await;
        ask(&site.cluster, redact(6), 204).await;
        site.backed_up(1).await;
        site.cluster.kill(1).await.unwrap();

        let successor = Arc::new(site.restore(&fork).await.0);
        // The successor's data is in the folder of the first cluster.
        let _first = std::mem::replace(&mut site.cluster, successor);
        site.schedule(&["--take-over"]).await;
        site.say(1, "takes seq 4").await;
        let removal = Call::delete(format!("{reactions}/older"));
        for call in older
            .iter()
            .map(|path| Call::delete(path.as_str()))
            .chain([redact(2), redact(4), removal])
        {
            ask(&site.cluster, call, 204).await;
        }
        site.backed_up(1).await;

        for (moment, to, texts) in [
            (&before, "before", &["kept", ""][..]),
            (&after, "after", &["kept", "", "fork", "same seq", "newer", ""]),
        ] {
            site.backup("restore", &["--until", moment, "--room", "tea", "--to", to], 0)
                .await;
            assert_eq!(said_in(&site.cluster, to).await, texts);
        }
        let (trial, said) = site.restore(&after).await;
        assert!(
            said.contains("(files: 1, messages: 2, reactions: 1, rooms: 1, users: 1)"),
            "{said}"
        );
        assert_eq!(said_in(&trial, "tea").await, ["kept", "fork", "same seq", "newer"]);
        for (older, newer) in older.into_iter().zip(newer) {
            ask(&trial, Call::get(older), 404).await;
            ask(&trial, Call::get(newer), 200).await;
        }
        let shown = ask(&trial, Call::get(reactions), 200).await.json().unwrap().to_string();
        assert!(shown.contains("newer") && !shown.contains("older"), "{shown}");

        ask(&site.cluster, Call::put("/v1/undo", &json!({"within_ms": 0})), 204).await;
        ask(&site.cluster, Call::delete("/v1/rooms/tea"), 204).await;
        site.backed_up(1).await;
        let (trial, _) = site.restore(&after).await;
        assert_eq!(said_in(&trial, "tea").await, ["same seq", "newer"]);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_strict_restore_repeats_the_deletions_that_took_effect() {
        let site = Site::start(Cluster::options().nodes(1).accounts(true)).await;
        let cluster = &site.cluster;
        let ask = async |call: Call, status| cluster.expect(1, call, status).await.unwrap();
        let as_ada = async |call: Call, field: &str| {
            let answer = ask(call.as_user("ada"), 200).await.json().unwrap();
            answer[field].as_str().unwrap().to_owned()
        };
        quorate(cluster, &["matrix", "enable", "example.com"], 0).await;
        for user in ["ada", "eve"] {
            cluster.create_user(1, user).await.unwrap();
            cluster.sign_in(1, user).await.unwrap();
        }
        site.schedule(&[]).await;
        // This room has a random id, and is newer than the base of the backups.
        quorate(cluster, &["room", "create", "purged", "--unlisted"], 0).await;
        cluster.create_room(1, "undone").await.unwrap();
        for room in ["tea", "purged"] {
            for (user, text) in [("ada", "kept"), ("ada", "redacted"), ("eve", "spam")] {
                ask(Call::post(messages(room), &json!({ "text": text })).as_user(user), 201).await;
            }
        }
        for user in ["kim", "lee"] {
            cluster.create_user(1, user).await.unwrap();
            quorate(cluster, &["room", "add", "purged", user], 0).await;
        }
        let reactions = "/v1/rooms/tea/messages/1/reactions";
        for key in ["kept", "removed"] {
            ask(Call::put(format!("{reactions}/{key}"), &json!({})), 204).await;
        }
        let file = format!("/v1/files/{}", File::upload(cluster, 1, "deleted", 100).await.id);
        let room = as_ada(Call::post("/_matrix/client/v3/createRoom", &json!({})), "room_id").await;
        let room = format!("/_matrix/client/v3/rooms/{}", encoded(&room));
        let put = async |path: &str, body: Value| as_ada(Call::put(format!("{room}/{path}"), &body), "event_id").await;
        let text = |body: &str| json!({"msgtype": "m.text", "body": body});
        let first = put("send/m.room.message/1", text("first text")).await;
        let mut edit = text("* secret");
        edit["m.new_content"] = text("secret");
        edit["m.relates_to"] = json!({"rel_type": "m.replace", "event_id": first});
        let events = [
            put("send/m.room.message/2", edit).await,
            put("send/org.example.note/3", text("secret")).await,
            put("state/m.room.name/", json!({"name": "secret"})).await,
        ];
        let moment = site.say(1, "last").await;

        quorate(cluster, &["policy", "set", "--strict-deletion", "true"], 0).await;
        for (number, event) in events.iter().enumerate() {
            put(&format!("redact/{}/r{number}", encoded(event)), json!({})).await;
        }
        ask(Call::delete("/v1/rooms/tea/messages/1").as_user("eve"), 403).await;
        ask(Call::post("/v1/rooms/tea/redactions", &json!({"sender": "eve"})), 202).await;
        ask(Call::delete("/v1/rooms/purged/members/lee"), 204).await;
        cluster.create_user(1, "spammer").await.unwrap();
        quorate(cluster, &["moderate", "ban", "purged", "spammer"], 0).await;
        ask(Call::delete("/v1/rooms/undone"), 204).await;
        quorate(cluster, &["room", "undelete", "undone"], 0).await;
        ask(Call::put("/v1/undo", &json!({"within_ms": 0})), 204).await;
        let gone = [file.as_str(), "/v1/rooms/purged", "/v1/users/eve"];
        let removed = format!("{reactions}/removed");
        for path in ["/v1/rooms/tea/messages/2", "/v1/rooms/purged/messages/2", &removed]
            .iter()
            .chain(&gone)
        {
            ask(Call::delete(*path), 204).await;
        }
        cluster.create_user(1, "newer").await.unwrap();
        ask(Call::delete("/v1/users/newer?erase=true"), 202).await;
        site.backed_up(1).await;
        // The policy is newer than the moment, so the restore learns of it from the head.
        let is_noted = async || find_text(site.place.as_ref(), "strict_deletion").ok_or("it is not");
        eventually("the policy is in the head", WAIT_LIMIT, is_noted)
            .await
            .unwrap();

        let one_room = ["--until", &moment, "--room", "purged", "--to"];
        site.backup("restore", &[&one_room[..], &["strict"]].concat(), 0).await;
        assert_eq!(said_in(cluster, "strict").await, ["kept", "", "spam"]);
        site.backup("restore", &[&one_room[..], &["whole", "--with-deleted"]].concat(), 0)
            .await;
        assert_eq!(said_in(cluster, "whole").await, ["kept", "redacted", "spam"]);
        for (path, name, is_listed) in [
            ("strict/members", "kim", true),
            ("strict/members", "lee", false),
            ("strict/bans", "spammer", true),
            ("whole/members", "lee", true),
            ("whole/bans", "spammer", false),
        ] {
            let listed = ask(Call::get(format!("/v1/rooms/{path}")), 200).await.json().unwrap();
            assert_eq!(listed.to_string().contains(name), is_listed, "{path}: {listed}");
        }

        let folder = cluster.folder().join("new");
        let dir = folder.join("node-1");
        let said = site
            .backup("restore", &["--until", &moment, "--data-dir", path_str(&dir)], 0)
            .await;
        let counts = "files: 1, matrix events: 3, messages: 2, reactions: 1, rooms: 1, rooms without undo: 1, users: 1";
        assert!(said.stdout.contains(counts), "{said:?}");
        let trial = Cluster::options().nodes(1).accounts(true).data(&folder);
        let trial = trial.start().await.unwrap();
        assert_eq!(said_in(&trial, "tea").await, ["kept", "last"]);
        trial.expect(1, Call::get("/v1/rooms/undone"), 200).await.unwrap();
        for path in gone {
            trial.expect(1, Call::get(path), 404).await.unwrap();
        }
        let erased = trial
            .expect(1, Call::get("/v1/erasures?user=newer"), 200)
            .await
            .unwrap();
        assert!(erased.json().unwrap()["erasures"][0]["done_at"].is_string());
        let policy = trial.expect(1, Call::get("/v1/policy"), 200).await.unwrap();
        assert_eq!(policy.json().unwrap()["strict_deletion"], true);
        trial.sign_in(1, "ada").await.unwrap();
        for (path, kept, deleted) in [
            (reactions, "kept", "removed"),
            ("/v1/rooms", "matrix:", "secret"),
            (&format!("{room}/messages?dir=b&limit=100"), "first text", "secret"),
        ] {
            let answer = trial.expect(1, Call::get(path).as_user("ada"), 200).await.unwrap();
            let shown = answer.json().unwrap().to_string();
            assert!(shown.contains(kept) && !shown.contains(deleted), "{shown}");
        }
    }
}
