//! Tests how the node signs in to the SMTP server, and which servers it trusts.

use std::sync::{Arc, Mutex};

use aws_lc_rs::encoding::AsDer;
use aws_lc_rs::rsa::{KeyPair, KeySize};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::provider::{Office, self_signed};

type Forms = Arc<Mutex<Vec<String>>>;

/// Starts a token endpoint that numbers its tokens, and refuses the secret `outdated`. Returns its URL.
async fn token_endpoint(forms: Forms) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/token", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (mut stream, mut head) = (BufReader::new(stream), String::new());
            while stream.read_line(&mut head).await.unwrap() > 2 {}
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
            let mut form = vec![0; length.unwrap().parse().unwrap()];
            stream.read_exact(&mut form).await.unwrap();
            let form = String::from_utf8(form).unwrap();
            let (status, body) = match (form.contains("outdated"), forms.lock().unwrap().len()) {
                (true, _) => (
                    401,
                    json!({"error": "invalid_client", "error_description": "outdated has expired"}),
                ),
                (false, count) => (
                    200,
                    json!({"access_token": format!("token{count}"), "expires_in": 3600}),
                ),
            };
            forms
                .lock()
                .unwrap()
                .push(percent_decode_str(&form).decode_utf8_lossy().into_owned());
            let answer = format!("HTTP/1.1 {status} -\r\nconnection: close\r\n\r\n{body}");
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    });
    url
}

async fn set_oauth(office: &Office, oauth: Value) -> u16 {
    let mut setting = office.setting.clone();
    setting.as_object_mut().unwrap().remove("password");
    setting["oauth"] = oauth;
    office.ask("root PUT /v1/mail/server", setting).await.status.as_u16()
}

async fn test_failure(office: &Office) -> String {
    let reply = office
        .ask("root POST /v1/mail/test", json!({"email": "kim@a.test"}))
        .await;
    reply.problem(409, "conflict")["detail"].as_str().unwrap().to_owned()
}

fn sign_ins(office: &Office) -> Vec<String> {
    let decode =
        |line: &String| Some(String::from_utf8(STANDARD.decode(line.strip_prefix("AUTH XOAUTH2 ")?).ok()?).unwrap());
    office.seen(|seen| seen.lines.iter().filter_map(decode).collect())
}

#[tokio::test]
async fn a_token_is_used_until_it_is_old_or_refused() {
    let (mut office, forms) = (Office::new().await, Forms::default());
    let url = token_endpoint(forms.clone()).await;
    let oauth = json!({"token_url": url, "client_id": "app", "client_secret": "hush-hush"});
    assert_eq!(set_oauth(&office, oauth).await, 204);
    for (number, wait_s) in [10, 1500, 10].into_iter().enumerate() {
        office.invite("root", &format!("person{number}@a.test")).await;
        office.work(2, wait_s).await;
    }
    // Gmail answers a bad token with a challenge, and then with its reason.
    office.refuse(|line, _| match line {
        "" => Some("535 5.7.8 Username and Password not accepted."),
        _ => line.starts_with("AUTH").then_some("334 e30="),
    });
    office.invite("root", "kim@a.test").await;
    office.work(1, 1).await;
    let status = office.get("root", "/v1/mail/server").await;
    assert!(
        status["pause"]["reason"].as_str().unwrap().contains("5.7.8"),
        "{status}"
    );
    assert!(!status.to_string().contains("hush"), "{status}");
    office.refuse(|_, _| None);
    office.work(1, 1).await;
    let expected = [0, 0, 1, 1, 2].map(|number| format!("user=chat\x01auth=Bearer token{number}\x01\x01"));
    assert_eq!(
        (sign_ins(&office), office.seen(|seen| seen.mails.len())),
        (expected.into(), 4)
    );
    assert_eq!(
        forms.lock().unwrap()[0],
        "grant_type=client_credentials&client_id=app&client_secret=hush-hush&scope=https://outlook.office365.com/.default"
    );
}

#[tokio::test]
async fn gmail_gets_a_refresh_token_or_an_assertion_for_the_mailbox() {
    let (office, forms) = (Office::new().await, Forms::default());
    let url = token_endpoint(forms.clone()).await;
    let key = STANDARD.encode(KeyPair::generate(KeySize::Rsa2048).unwrap().as_der().unwrap().as_ref());
    let file = json!({"private_key": key, "private_key_id": "1", "client_email": "bot@a.test", "token_uri": url});
    for oauth in [
        json!({"token_url": url, "client_id": "app", "client_secret": "hush", "refresh_token": "1//fresh"}),
        json!({"service_account": file.to_string()}),
    ] {
        assert_eq!(set_oauth(&office, oauth).await, 204);
        office
            .ok("root POST /v1/mail/test", json!({"email": "kim@a.test"}))
            .await;
    }
    let forms = forms.lock().unwrap();
    assert_eq!(
        forms[0],
        "grant_type=refresh_token&client_id=app&client_secret=hush&refresh_token=1//fresh"
    );
    let claims = URL_SAFE_NO_PAD.decode(forms[1].split('.').nth(1).unwrap()).unwrap();
    let claims: Value = serde_json::from_slice(&claims).unwrap();
    assert_eq!(
        ["iss", "sub", "scope", "aud"].map(|name| claims[name].as_str().unwrap()),
        ["bot@a.test", "chat", "https://mail.google.com/", &url]
    );
}

#[tokio::test]
async fn a_token_url_needs_its_secret_and_an_allowed_address() {
    let office = Office::new().await;
    let url = token_endpoint(Forms::default()).await;
    let oauth = json!({"token_url": url, "client_id": "app", "client_secret": "outdated"});
    assert_eq!(set_oauth(&office, oauth.clone()).await, 204);
    assert_eq!(
        test_failure(&office).await,
        "failed to get an OAuth token: 401 invalid_client … has expired"
    );
    assert_eq!(
        set_oauth(&office, json!({"token_url": url, "client_id": "app"})).await,
        400
    );

    let mut strict = office;
    strict.node = crate::harness::Node::with_replica(strict.node.replica.fork(), Default::default());
    assert_eq!(set_oauth(&strict, oauth).await, 400);
}

#[tokio::test]
async fn a_refused_password_has_the_servers_reason_but_is_not_repeated() {
    let office = Office::new().await;
    office.refuse(|line, _| {
        line.starts_with("AUTH")
            .then_some("535 5.7.139 open sesame: basic authentication is off")
    });
    assert_eq!(
        test_failure(&office).await,
        "the server refuses the sign-in: 535 5.7.139 …: basic authentication is off"
    );
}

#[tokio::test]
async fn an_untrusted_server_gets_no_password() {
    let mut office = Office::new().await;
    office.setting["certificate"] = json!(self_signed().0);
    office.ok("root PUT /v1/mail/server", office.setting.clone()).await;
    assert!(test_failure(&office).await.contains("not trusted"));
    assert!(office.seen(|seen| !seen.lines.iter().any(|line| line.starts_with("AUTH"))));
}

#[tokio::test]
async fn the_setting_keeps_no_private_key_and_takes_an_international_sender() {
    let mut office = Office::new().await;
    let (certificate, key) = (
        office.setting["certificate"].clone(),
        rcgen::KeyPair::generate().unwrap(),
    );
    office.setting["certificate"] = json!(key.serialize_pem() + certificate.as_str().unwrap());
    office.setting["sender"] = json!("Büro <chat@bücher.test>");
    office.ok("root PUT /v1/mail/server", office.setting.clone()).await;
    assert_eq!(
        office.get("root", "/v1/mail/server").await["server"]["certificate"],
        certificate
    );
    office
        .ok("root POST /v1/mail/test", json!({"email": "kim@müller.test"}))
        .await;
    for line in [
        "MAIL FROM:<chat@xn--bcher-kva.test>",
        "RCPT TO:<kim@xn--mller-kva.test>",
    ] {
        assert!(office.seen(|seen| seen.lines.iter().any(|seen| seen == line)), "{line}");
    }
}
