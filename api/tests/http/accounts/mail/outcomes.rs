//! Tests what the SMTP server's refusals pause, and who learns of them.

use quorate_state_machine::RaiseVersion;
use serde_json::{Value, json};

use super::provider::{Office, Seen};
use super::token;

const DAILY_LIMIT: &str = "550 5.4.5 Daily user sending limit exceeded.";
const UNKNOWN: &str = "550 5.1.1 <typo@a.test>: User unknown";

pub(super) fn at(
    beginning: &'static str,
    reply: &'static str,
) -> impl FnMut(&str, &Seen) -> Option<&'static str> + Send {
    move |line, _| line.starts_with(beginning).then_some(reply)
}

/// Returns the state, the pause and the reason of the caller's invitations, the newest first.
pub(super) async fn invitations(office: &Office, who: &str) -> Value {
    let listed = office.get(who, "/v1/invite-links").await;
    let mails = listed["links"].as_array().unwrap().iter().map(|link| &link["mail"]);
    mails
        .map(|it| json!([it["state"], it["paused"], it["reason"]]))
        .collect()
}

pub(super) async fn let_ann_invite(office: &Office) {
    let policy = json!({"all_users": true, "inviters": [], "default_rooms": []});
    office.ok("root PUT /v1/policy/invites", policy).await;
}

pub(super) async fn is_usable(office: &Office, mail: &str) -> bool {
    let preview = office.ask("root POST /v1/invite-links/preview", json!({"token": token(mail)}));
    preview.await.status.is_success()
}

#[tokio::test]
async fn a_refused_recipient_holds_up_nobody_else_and_the_sender_sees_why() {
    let mut office = Office::new().await;
    office.refuse(|line, _| match line {
        "RCPT TO:<typo@a.test>" => Some(UNKNOWN),
        "RCPT TO:<full@a.test>" => Some("452 4.2.2 over quota"),
        _ => None,
    });
    let_ann_invite(&office).await;
    for email in ["typo@a.test", "full@a.test", "kim@a.test"] {
        office.invite("ann", email).await;
    }
    office.invite("root", "full@a.test").await;
    office.work(1, 0).await;
    let expected = json!([
        ["sent", null, null],
        ["waiting", "recipient", "452 4.2.2 over quota"],
        ["refused", null, "550 5.1.1 … User unknown"]
    ]);
    assert_eq!(invitations(&office, "ann").await, expected);
    // The second mail to the full mailbox waits with the first, and reveals nothing about it.
    assert_eq!(invitations(&office, "root").await[0], json!(["waiting", null, null]));
    let attempts = |seen: &Seen| seen.lines.iter().filter(|line| line.contains("<full@")).count();
    office.change_leader();
    office.work(1, 0).await;
    assert_eq!(office.seen(|seen| (seen.connections, attempts(seen))), (1, 1));

    office.work(10, 60).await;
    let page = office.get("root", "/v1/mail/recent?outcome=expired&limit=1").await;
    assert_eq!(page["mails"][0]["user"], "root");
    let next = format!(
        "/v1/mail/recent?outcome=expired&cursor={}",
        page["next_cursor"].as_str().unwrap()
    );
    let mail = &office.get("root", &next).await["mails"][0];
    assert_eq!(
        (&mail["user"], &mail["outcome"]["reason"]),
        (&json!("ann"), &expected[1][2])
    );
    assert_eq!(mail["email"], Value::Null, "the address ends with its invitation");

    office.ok("root DELETE /v1/users/ann", Value::Null).await;
    assert_eq!(
        office.get("root", "/v1/mail/recent").await["mails"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
    office.work(2, 31 * 86_400).await;
    assert_eq!(office.get("root", "/v1/mail/recent").await["mails"], json!([]));
}

#[tokio::test]
async fn a_pause_of_the_account_outlasts_its_leader_until_an_admin_ends_it() {
    let mut office = Office::new().await;
    office.refuse(at("MAIL", DAILY_LIMIT));
    let_ann_invite(&office).await;
    office.invite("ann", "kim@a.test").await;
    for (connections, end) in [(1, "root POST /v1/mail/resume"), (2, "root PUT /v1/mail/server")] {
        office.work(1, 1).await;
        office.change_leader();
        office.work(1, 1).await;
        assert_eq!(office.seen(|seen| seen.connections), connections);
        assert_eq!(
            office.get("root", "/v1/mail/server").await["pause"]["reason"],
            DAILY_LIMIT
        );
        assert_eq!(
            invitations(&office, "root").await,
            json!([["waiting", "account", DAILY_LIMIT]])
        );
        assert_eq!(invitations(&office, "ann").await, json!([["waiting", "account", null]]));
        let body = end.ends_with("server").then(|| office.setting.clone());
        office.ok(end, body.unwrap_or_default()).await;
    }
    office.refuse(|_, _| None);
    office.work(1, 0).await;
    assert_eq!(invitations(&office, "ann").await, json!([["sent", null, null]]));
}

#[tokio::test]
async fn links_work_for_their_whole_time_after_a_pause_of_days() {
    let mut office = Office::new().await;
    office.refuse(at("AUTH", "535 5.7.8 Username and Password not accepted."));
    office.invite("root", "kim@a.test").await;
    office.ok("ann PUT /v1/me/email", json!({"email": "ann@a.test"})).await;
    office.work(2, 1).await;
    office.work(100, 1700).await;
    assert_eq!(
        office.get("ann", "/v1/me/email").await["confirmation"]["paused"],
        "account"
    );
    office.refuse(|_, _| None);
    office.work(1, 299).await;
    let [confirmation, invitation] = office.seen(|seen| [0, 1].map(|index| seen.mails[index].1.clone()));
    assert!(is_usable(&office, &invitation).await);
    office.work(1, 2).await;
    assert!(!is_usable(&office, &invitation).await);
    let body = json!({"token": token(&confirmation)});
    office.ok("ann POST /v1/me/email/confirm", body).await;
}

#[tokio::test]
async fn digests_stop_at_a_dead_address_until_it_is_confirmed_again() {
    let mut office = Office::new().await;
    office.setting["digest_after_ms"] = json!(1);
    office.ok("root PUT /v1/mail/server", office.setting.clone()).await;
    office.ok("root POST /v1/users", json!({"user": "bob"})).await;
    let pair = json!({"room": "pair", "kind": "direct", "members": ["ann"]});
    office.ok("bob POST /v1/rooms", pair).await;
    for digests in [1, 2] {
        office.refuse(|_, _| None);
        office.ok("ann PUT /v1/me/email", json!({"email": "typo@a.test"})).await;
        office.work(1, 1).await;
        let token = office.seen(|seen| token(&seen.mails.last().unwrap().1));
        office
            .ok("ann POST /v1/me/email/confirm", json!({ "token": token }))
            .await;
        assert_eq!(office.get("ann", "/v1/me/email").await["undeliverable"], Value::Null);
        office.refuse(at("RCPT", UNKNOWN));
        for _ in 0..2 {
            office
                .ok("bob POST /v1/rooms/pair/messages", json!({"text": "tea"}))
                .await;
            // A new leader looks for digests at once.
            for _ in 0..3 {
                office.change_leader();
                office.work(1, 1).await;
            }
        }
        let refused = office.get("root", "/v1/mail/recent?outcome=refused").await;
        assert_eq!(refused["mails"].as_array().unwrap().len(), digests);
        assert_eq!(
            office.get("ann", "/v1/me/email").await["undeliverable"],
            "550 5.1.1 … User unknown"
        );
    }
}

#[tokio::test]
async fn one_mail_that_looks_like_a_limit_does_not_pause_the_others_for_good() {
    let mut office = Office::new().await;
    office.refuse(at("RCPT TO:<odd@", "550 rate limit"));
    office
        .ok("root POST /v1/invite-links/mail", json!({"email": "odd@a.test"}))
        .await;
    office.work(6, 600).await;
    office.invite("root", "kim@a.test").await;
    office.work(1, 0).await;
    let expected = json!([["sent", null, null], ["waiting", "recipient", "550 rate limit"]]);
    assert_eq!(invitations(&office, "root").await, expected);
}

#[tokio::test]
async fn version_6_pauses_without_outcomes_and_the_upgrade_keeps_its_mails() {
    let mut office = Office::at_version(6).await;
    office.refuse(|line, seen| (line.starts_with("MAIL") && !seen.mails.is_empty()).then_some(DAILY_LIMIT));
    for email in ["kim@a.test", "lee@a.test"] {
        office.invite("root", email).await;
    }
    office.work(3, 1).await;
    assert_eq!(office.seen(|seen| (seen.connections, seen.mails.len())), (1, 1));
    let status = office.get("root", "/v1/mail/server").await;
    assert_eq!((&status["unsent"], &status["pause"]), (&json!(1), &Value::Null));

    office.node.replica.apply_as_root([RaiseVersion { to: 7 }.into()]);
    office.refuse(|_, _| None);
    office.work(1, 600).await;
    office.work(1, 0).await;
    assert_eq!(invitations(&office, "root").await, json!([["sent", null, null]]));
    assert!(is_usable(&office, &office.seen(|seen| seen.mails[1].1.clone())).await);
}

mod long {
    use std::collections::BTreeSet;

    use quorate_state_machine::chat::invite_links::{CreateInviteLink, InviteRole, Recipient};

    use super::*;

    const INVITED: usize = 200;
    const RATE: &str = "421 4.4.2 Message submission rate for this client has exceeded the configured limit";

    async fn with_invitations() -> Office {
        let office = Office::new().await;
        let invitations = (0..INVITED).map(|number| CreateInviteLink {
            recipient: Recipient::Address(format!("person{number}@a.test")),
            role: InviteRole::User,
            rooms: Vec::new(),
            ttl_ms: 86_400_000,
            uses_max: Some(1),
        });
        office.node.replica.apply_as_root(invitations.map(Into::into));
        office
    }

    fn assert_each_got_one(office: &Office) {
        let recipient = |(_, mail): &(u64, String)| mail.lines().find(|it| it.starts_with("To: ")).map(str::to_owned);
        let counts = office.seen(|seen| {
            (
                seen.mails.len(),
                BTreeSet::from_iter(seen.mails.iter().map(recipient)).len(),
            )
        });
        assert_eq!(counts, (INVITED, INVITED));
    }

    #[tokio::test]
    async fn a_limit_gets_at_most_five_connections_in_ten_minutes_and_loses_no_mail() {
        for (step, taken, reply) in [
            ("OPEN", 0, "421 4.7.0 Try again later, closing connection."),
            ("AUTH", 0, "454 4.7.0 Too many login attempts, please try again later."),
            ("MAIL", 10, "421 4.7.0 Try again later, closing connection. (MAIL)"),
            ("MAIL", 30, RATE),
            ("RCPT", 10, DAILY_LIMIT),
            (
                "RCPT",
                10,
                "450 4.2.1 The user you are trying to contact is receiving mail too quickly.",
            ),
            (".", 10, "432 4.3.2 Concurrent connections limit exceeded."),
            (
                ".",
                10,
                "554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException",
            ),
        ] {
            let mut office = with_invitations().await;
            office.refuse(move |line, seen| (line.starts_with(step) && seen.mails.len() >= taken).then_some(reply));
            office.work(40, 1).await;
            office.work(56, 10).await;
            let (connections, mails) = office.seen(|seen| (seen.connections, seen.mails.len()));
            assert!(
                connections <= 5 && mails == taken,
                "{reply}: {connections} connections, {mails} mails"
            );
            office.refuse(|_, _| None);
            office.work(10, 60).await;
            office.work(INVITED as u64, 3).await;
            assert_each_got_one(&office);
            assert!(is_usable(&office, &office.seen(|seen| seen.mails[INVITED - 1].1.clone())).await);
        }
    }

    #[tokio::test]
    async fn after_one_complaint_the_rate_stays_below_thirty_a_minute() {
        let mut office = with_invitations().await;
        office.refuse(|line, seen| {
            let recent = seen.mails.iter().filter(|(at_s, _)| seen.now_s - at_s < 60);
            (line.starts_with("MAIL") && recent.count() >= 30).then_some(RATE)
        });
        office.work(30, 1).await;
        office.change_leader();
        office.work(570, 1).await;
        assert_each_got_one(&office);
        assert_eq!(office.seen(|seen| seen.connections), 2);
    }
}
