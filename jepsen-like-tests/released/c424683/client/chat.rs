//! People sign in, talk, follow a room, and moderate it.

use std::time::Duration;

use anyhow::{Result, bail};
use quorate_client::wire::{
    BatchMessage, Edit, Mentions, NewBan, NewMessage, NewRoom, NewSession, NewUser, NotificationLevel,
    NotificationSettings, Post, QuietHours, Receipt, Role, RoomKind, SearchOrder, SearchQuery, UserRole,
};
use quorate_client::{Client, Event, EventBody, Level, PageFrom, RoomStream, StreamFrom, Upload};
use serde_json::json;

use super::refusal;

pub(super) async fn run(root: &Client) -> Result<()> {
    let (ada, bo) = (sign_up(root, "ada").await?, sign_up(root, "bo").await?);
    let room = NewRoom {
        room: "shop".into(),
        kind: RoomKind::Group,
        title: Some("The shop".into()),
        members: vec!["bo".into()],
        attributes: None,
    };
    assert_eq!(ada.create_room(&room).await?.member_count, 2);
    assert_eq!(refusal(ada.create_room(&room).await), (409, "already_exists".into()));

    let position = bo.overview(10, None).await?.position;
    let mut stream = bo.stream("shop", StreamFrom::AfterSeq(0))?;
    send(&ada, &mut stream).await?;
    answer(&ada, &bo).await?;
    let missed = bo.sync(Some(&position), Duration::ZERO).await?;
    assert!(missed.events.iter().any(|event| event.event == "message"));
    moderate(root, &ada, &bo).await?;
    keep_settings(&bo).await?;

    bo.sign_out().await?;
    assert_eq!(refusal(bo.me().await), (401, "unauthenticated".into()));
    Ok(())
}

async fn sign_up(root: &Client, name: &str) -> Result<Client> {
    let user = NewUser {
        user: name.into(),
        display_name: Some(name.to_uppercase()),
        email: None,
        password: Some("correct horse".into()),
        attributes: None,
    };
    assert_eq!(root.create_user(&user).await?.role, UserRole::User);
    let session = NewSession {
        user: name.into(),
        password: "correct horse".into(),
        device: Some("laptop".into()),
    };
    let client = root.with_token(Some(&root.sign_in(&session).await?.token))?;
    assert_eq!(client.me().await?.user, name);
    Ok(client)
}

/// Sends messages 1 to 3: once under a key, as a batch, and over a WebSocket.
async fn send(ada: &Client, stream: &mut RoomStream) -> Result<()> {
    let message = |text: &str| NewMessage {
        text: text.into(),
        client_id: None,
        kind: None,
        reply_to: None,
        attributes: None,
    };
    for _ in 0..2 {
        assert_eq!(ada.with_key("first")?.send("shop", &message("Longjing is in")).await?.seq, 1);
    }
    let batch = vec![BatchMessage {
        text: "So is Sencha".into(),
        client_id: Some("sencha".into()),
        kind: None,
        reply_to: Some(1),
        attributes: None,
        sender: None,
        sent_at: None,
    }];
    assert_eq!(ada.send_batch("shop", batch).await?.seqs, [2]);
    assert_eq!(ada.socket().send("shop", message("A mistake")).await?.seq, 3);
    for text in ["Longjing is in", "So is Sencha", "A mistake"] {
        assert_eq!(next(stream).await?, text);
    }

    ada.edit_post("shop", 2, &Edit::new("So is Matcha")).await?;
    assert_eq!(next(stream).await?, "2 is now So is Matcha");
    ada.redact("shop", 3).await?;
    assert_eq!(next(stream).await?, "3 is gone");
    let page = ada.history("shop", &PageFrom::After(1), 10, Level::Linearizable).await?;
    let texts: Vec<Option<&str>> = page.messages.iter().map(|message| message.text.as_deref()).collect();
    assert_eq!(texts, [Some("So is Matcha"), None]);
    Ok(())
}

/// What happens next to a message of the room.
async fn next(stream: &mut RoomStream) -> Result<String> {
    loop {
        let Event { body, .. } = stream.next().await?;
        match body {
            EventBody::Message(message) => return Ok(message.text.unwrap_or_default()),
            EventBody::Edited(edit) => return Ok(format!("{} is now {}", edit.seq, edit.text.unwrap_or_default())),
            EventBody::Redacted(redacted) => return Ok(format!("{} is gone", redacted.seq)),
            EventBody::Change { event, data } if event == "expired" => bail!("the stream has ended: {data}"),
            EventBody::Change { .. } | EventBody::Bookmark => {}
        }
    }
}

async fn answer(ada: &Client, bo: &Client) -> Result<()> {
    let file = bo.upload(&Upload::of_bytes("12 tins").named(Some("order.txt".into()))).await?;
    let mut post = Post::new("My order");
    post.thread = Some(1);
    post.mentions = Some(Mentions::Users(vec!["ada".into()]));
    post.files = vec![file.id.clone()];
    bo.post("shop", &post).await?;
    assert_eq!(ada.download(&file.id).await?.into_vec().await?, b"12 tins");
    assert_eq!(ada.thread("shop", 1, 10, None).await?.thread.replies, 1);

    bo.react("shop", 1, "👍").await?;
    assert_eq!(ada.reactions("shop", 1, 10, None).await?.users[0].user, "bo");
    ada.pin("shop", 1).await?;
    assert_eq!(bo.pins("shop").await?.pins[0].pinned_by, "ada");
    bo.put_receipt("shop", Receipt { delivered: None, read: Some(2) }).await?;
    assert_eq!(ada.message_status("shop", 1).await?.read, 1);

    let mut query = SearchQuery::new("longjing");
    query.order = SearchOrder::Newest;
    let found = loop {
        // An incomplete answer comes after the node has waited for its index.
        let page = bo.search(&query, 10, None).await?;
        if page.complete {
            break page.results;
        }
    };
    assert_eq!(found[0].message.seq, 1);
    Ok(())
}

async fn moderate(root: &Client, ada: &Client, bo: &Client) -> Result<()> {
    bo.report("shop", 2, "off topic").await?;
    let report = root.reports(10, None).await?.reports.remove(0);
    assert_eq!((report.seq, report.by.as_str()), (2, "bo"));
    root.close_report(report.report).await?;

    let mut ban = NewBan::default();
    ban.reason = Some("spam".into());
    ada.ban("shop", "bo", &ban).await?;
    assert_eq!(ada.bans("shop", 10, None).await?.bans[0].reason, ban.reason);
    ada.unban("shop", "bo").await?;
    ada.invite("shop", "bo").await?;
    assert_eq!(bo.invitations().await?.invitations[0].room, "shop");
    assert_eq!(bo.put_member("shop", "bo", None).await?.role, Role::Member);
    assert_eq!(ada.direct("bo").await?.kind, RoomKind::Direct);
    Ok(())
}

async fn keep_settings(bo: &Client) -> Result<()> {
    bo.put_data("theme", json!("dark")).await?;
    assert_eq!(bo.data("theme").await?.value, "dark");
    let mut settings = NotificationSettings::default();
    settings.level = NotificationLevel::Nothing;
    settings.quiet_hours = Some(QuietHours {
        from: "22:00".into(),
        to: "07:00".into(),
        time_zone: "Europe/Berlin".into(),
    });
    bo.put_notification_settings(&settings).await?;
    assert_eq!(bo.notification_settings().await?.level, NotificationLevel::Nothing);
    Ok(())
}
