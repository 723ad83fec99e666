//! What a node does when Apple or Google refuses a notification.

use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use serde_json::json;

use super::{Setup, phone, received, token};
use crate::WAIT_LIMIT;
use crate::chat::notifications::run;
use crate::chat::notifications::stand_ins::keys::Key;
use crate::chat::notifications::stand_ins::{DeviceError, google};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn later_is_sent_again_and_only_a_dead_token_removes_its_device() {
    let setup = Box::pin(Setup::start(Cluster::options().nodes(1))).await;
    let (cluster, probe) = (&setup.cluster, token("probe"));
    let apps = [("ios", &setup.apple), ("android", &setup.google)];
    for (app, service) in apps {
        run(cluster, &["notify", "app", "test", app, &probe]).await;
        for (name, error) in [
            ("dead", DeviceError::Uninstalled),
            ("foreign", DeviceError::OtherApp),
            ("throttled", DeviceError::Throttled),
            ("unavailable", DeviceError::Unavailable),
        ] {
            service.state().device_errors.insert(token(name), error);
            setup.register(&format!("{app}-{name}"), &phone(app, name)).await;
        }
    }

    setup.put_apple("wrong-key", &Key::es256().pem(), &[]).await;
    for (app, field) in [("wrong-project", "project_id"), ("wrong-account", "client_email")] {
        let mut account = google::service_account(&setup.google);
        account[field] = account[field].as_str().unwrap().replace("tea", "coffee").into();
        setup.put_firebase(app, &account, &[]).await;
    }
    for (app, reason) in [
        ("wrong-key", "InvalidProviderToken"),
        ("wrong-project", "404"),
        ("wrong-account", "invalid_grant"),
    ] {
        let test = cluster.cli(&["notify", "app", "test", app, &probe]);
        let output = cli::run(test, WAIT_LIMIT).await.unwrap();
        assert!(
            output.code == Some(1) && format!("{output:?}").contains(reason),
            "{output:?}"
        );
        setup.register(app, &phone(app, app)).await;
    }
    // Apple has accepted nothing from this app, so its settings may be the cause of a 410.
    let key = setup.apple.state().key.pem();
    setup.put_apple("untried", &key, &[]).await;
    setup.register("untried", &phone("untried", "dead")).await;

    setup.mention("tea", "Longjing?").await;
    // The notification for `wrong-account` keeps waiting for a sign-in.
    for (outcome, count) in [("sent", 4), ("gone", 2), ("refused", 5)] {
        setup.wait_for(outcome, count).await;
    }
    for (_, service) in apps {
        assert_eq!(
            ["throttled", "unavailable"].map(|name| received(service, name).len()),
            [1, 1]
        );
    }
    let list = setup.call(Call::get("/v1/me/devices").as_user("ann"), 200).await;
    assert_eq!(list["devices"].as_array().unwrap().len(), 10, "{list}");
    assert!(!list.to_string().contains("-dead"), "{list}");

    let log = cluster.node(1).process().log_since(0);
    let shown = format!("{log}{}", setup.call(Call::get("/v1/push/apps"), 200).await);
    for secret in [key.lines().nth(2).unwrap(), "ya29.", token("foreign").as_str()] {
        assert!(!shown.contains(secret), "{shown}");
    }
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_expired_token_is_renewed_once_for_all_phones() {
        let setup = Box::pin(Setup::start(Cluster::options().nodes(1).preload_fault_libraries())).await;
        run(&setup.cluster, &["notify", "app", "test", "android", &token("probe")]).await;
        setup.google.state().expire_bearers();
        for device in ["one", "two", "three"] {
            setup.register(device, &phone("android", device)).await;
        }
        setup.mention("tea", "Longjing?").await;
        setup.wait_for("sent", 3).await;
        assert_eq!(setup.google.state().bearers.len(), 2);

        // If the new token is refused too, the node does not sign in for each attempt.
        for _ in 0..3 {
            setup.google.state().expire_bearers();
            let test = Call::post("/v1/push/apps/android/test", &json!({ "token": token("probe") }));
            assert_eq!(setup.call(test, 200).await["accepted"], json!(false));
        }
        assert_eq!(setup.google.state().bearers.len(), 2);

        // A node keeps Apple's token for at least 20 minutes. So it makes the first one with a clock that is behind.
        if let Err(why) = setup.cluster.has_movable_clocks() {
            return eprintln!("SKIPPED Apple's part of an_expired_token_is_renewed_once_for_all_phones: {why}");
        }
        let test = Call::post("/v1/push/apps/ios/test", &json!({ "token": token("probe") }));
        setup.cluster.set_clock(1, -25 * 60).unwrap();
        assert_eq!(setup.call(test.clone(), 200).await, json!({ "accepted": true }));
        setup.cluster.set_clock(1, 0).unwrap();
        setup.apple.state().expire_bearers();
        for is_accepted in [false, true, true] {
            assert_eq!(setup.call(test.clone(), 200).await["accepted"], is_accepted);
        }
        assert_eq!(setup.apple.state().refused, ["ExpiredProviderToken"]);
    }
}
