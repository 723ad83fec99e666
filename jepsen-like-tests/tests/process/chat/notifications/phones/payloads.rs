//! What Apple, Google and a signed URL get for each kind of message. They share one test, because each round of
//! notifications takes 2 s.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyper::body::Bytes;
use hyper::{Request, Response};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use serde_json::{Value, json};

use super::{Setup, collapse_id, notification, phone, received, token};
use crate::chat::notifications::stand_ins::{google, now_s};
use crate::chat::notifications::{listen, run};

const SECRET: [u8; 24] = [7; 24];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_services_and_a_signed_url_get_each_kind_of_message() {
    let setup = Box::pin(Setup::start(Cluster::options().nodes(1))).await;
    setup
        .put_firebase("discreet", &google::service_account(&setup.google), &["--hide-text"])
        .await;
    for app in ["ios", "android", "discreet"] {
        setup.register(app, &phone(app, app)).await;
    }
    let mut with_voip = phone("ios", "callkit");
    with_voip["phone"]["voip_token"] = token("voip").into();
    setup.register("callkit", &with_voip).await;
    let requests = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&requests);
    let url = listen(move |request| {
        seen.lock().unwrap().push(request);
        Some(Response::new(String::new()))
    })
    .await;
    let secret = format!("whsec_{}", STANDARD.encode(SECRET));
    setup.register("pager", &json!({ "url": url, "secret": secret })).await;
    let devices = setup.call(Call::get("/v1/me/devices").as_user("ann"), 200).await;
    assert!(!devices.to_string().contains(&STANDARD.encode(SECRET)), "{devices}");
    let all = Call::put("/v1/me/notifications", &json!({ "level": "all" }));
    setup.call(all.as_user("ann"), 204).await;

    // The name is too long for a collapse id. JSON needs six bytes for each character of the text.
    let (long_room, long_text) = ("a".repeat(100), "\u{1}".repeat(5000));
    setup.create_room(&long_room, &"🍵".repeat(256)).await;
    setup.mention("tea", "Longjing?").await;
    let plain = Call::post("/v1/rooms/tea/messages", &json!({ "text": "No hurry" }));
    setup.call(plain.as_user("bob"), 201).await;
    setup.mention(&long_room, &long_text).await;
    // A call would overtake the messages.
    setup.wait_for("sent", 5 * 3).await;
    let call = Call::post("/v1/rooms/tea/calls", &json!({ "peer": "p" }));
    setup.call(call.as_user("bob"), 200).await;
    setup.wait_for("sent", 5 * 4).await;
    assert_eq!(setup.refused(), [""; 0]);

    let signed: Vec<Value> = requests.lock().unwrap().iter().map(verified).collect();
    let (ios, android) = (received(&setup.apple, "ios"), received(&setup.google, "android"));
    for pushes in [&ios, &android] {
        for index in [0, 1, 3] {
            assert_eq!(notification(&pushes[index]), signed[index]);
        }
        let shortened = notification(&pushes[2]);
        assert!(shortened["text"].as_str().unwrap().starts_with(&long_text[..20]));
        assert_eq!(shortened["room"], long_room);
        assert_eq!(pushes[..3].iter().map(collapse_id).collect::<BTreeSet<_>>().len(), 3);
    }
    let alert = json!({ "title": "Tea", "body": "bob: Longjing?" });
    assert_eq!(ios[0].body["aps"]["alert"], alert);
    assert_eq!(android[0].body["notification"], alert);
    for (index, for_apple, for_google, ttl_s) in [
        (0, "10", "HIGH", 86_400),
        (1, "5", "HIGH", 86_400),
        (3, "10", "HIGH", 45),
    ] {
        let (headers, options) = (&ios[index].headers, &android[index].body["android"]);
        assert_eq!(headers["apns-priority"], for_apple);
        assert_eq!(options["priority"], for_google);
        let expires_s: i64 = headers["apns-expiration"].to_str().unwrap().parse().unwrap();
        assert!((ttl_s - 40..=ttl_s).contains(&(expires_s - now_s())), "{headers:?}");
        let left_s: i64 = options["ttl"].as_str().unwrap().trim_end_matches('s').parse().unwrap();
        assert!((ttl_s - 40..=ttl_s).contains(&left_s), "{options}");
    }

    // The badge counts all rooms.
    assert_eq!(ios[3].body["aps"]["badge"], 4);
    assert_eq!(android[3].body["data"]["badge"], "4");

    // Android starts the app only for a message without `notification`. iOS ends an app whose VoIP push is no call.
    let ringing = &android[3].body;
    assert!(ringing["notification"].is_null() && ringing["android"]["notification"].is_null());
    let voip = received(&setup.apple, "voip");
    assert_eq!(voip.iter().map(notification).collect::<Vec<_>>(), &signed[3..]);
    assert_eq!(voip[0].headers["apns-push-type"], "voip");

    let hidden = received(&setup.google, "discreet")[0].body.to_string();
    assert!(!hidden.contains("Longjing") && !hidden.contains("Tea"), "{hidden}");
    // Each app has signed in once.
    assert_eq!(setup.apple.state().bearers.len(), 1);
    assert_eq!(setup.google.state().bearers.len(), 2);

    let join = Call::post("/v1/rooms/tea/calls/3/join", &json!({ "peer": "q" }));
    setup.call(join.as_user("ann"), 200).await;
    setup.wait_for("sent", 5 * 5).await;
    assert_eq!(setup.refused(), [""; 0]);
    assert_eq!(received(&setup.apple, "voip").len(), 1);

    let listed = run(&setup.cluster, &["notify", "list", "--as", "ann"]).await;
    assert!(listed.contains("phone:ios:") && listed.contains("pager"), "{listed}");
}

/// Checks the signature as <https://www.standardwebhooks.com> says, and returns the notification.
fn verified(request: &Request<Bytes>) -> Value {
    let [id, time, signature] =
        ["webhook-id", "webhook-timestamp", "webhook-signature"].map(|name| request.headers()[name].to_str().unwrap());
    let body = std::str::from_utf8(request.body()).unwrap();
    let proof = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, &SECRET),
        format!("{id}.{time}.{body}").as_bytes(),
    );
    assert_eq!(signature, format!("v1,{}", STANDARD.encode(proof)));
    assert!(now_s().abs_diff(time.parse().unwrap()) < 300);
    let notification: Value = serde_json::from_str(body).unwrap();
    assert_eq!(notification["id"], id);
    notification
}
