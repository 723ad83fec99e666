//! A rowing club that uses the Rust client: it invites and mentions members, plans messages, and undoes a deletion.

use std::convert::Infallible;

use anyhow::Result;
use quorate_client::wire::{
    InviteRole, InviteSignUp, NewInviteLink, NewRoom, NewSession, NotificationLevel, Post, RoomKind,
};
use quorate_client::{Client, Options};

/// Runs against an empty cluster of three nodes without accounts.
pub(crate) async fn run(endpoints: &[String]) -> Result<()> {
    let root = Client::new(endpoints, Options::default())?;
    root.create_room(&NewRoom { room: "boathouse".into(), kind: RoomKind::Group, title: None, members: vec![], attributes: None }).await?;
    let cox = Box::pin(invite(&root)).await?;
    Box::pin(mention(&root, &cox)).await?;
    Box::pin(plan(&cox)).await?;
    Box::pin(undo(&root, &cox)).await?;
    Box::pin(operate(&root)).await
}

/// Returns the client of the invited user.
async fn invite(root: &Client) -> Result<Client> {
    let mut wanted = NewInviteLink::default();
    wanted.rooms = vec!["boathouse".into()];
    let link = root.create_invite_link(&wanted).await?;
    assert!(matches!(root.preview_invite_link(&link.token).await?.role, InviteRole::User));
    let mut account = InviteSignUp::default();
    (account.token, account.user, account.password) = (link.token, "cox".into(), "correct horse".into());
    root.sign_up_with_link(&account).await?;
    assert_eq!(root.invite_links().await?.links[0].uses, 1);
    root.revoke_invite_link(link.id).await?;
    assert!(!root.invite_policy().await?.all_users);

    let session = NewSession { user: account.user, password: account.password, device: None };
    Ok(root.with_token(Some(&root.sign_in(&session).await?.token))?)
}

async fn mention(root: &Client, cox: &Client) -> Result<()> {
    root.put_user_group("crew", &["cox".into()]).await?;
    assert_eq!(root.user_groups().await?.groups[0].members, ["cox"]);
    assert_eq!(cox.look_up_mentions("boathouse", &["Crew".into(), "nobody".into()]).await?.unknown, ["nobody"]);
    root.delete_user_group("crew").await?;

    let post: Post = serde_json::from_str(r#"{"text": "Boats out at six", "mentions": ["cox"]}"#)?;
    let seq = root.post("boathouse", &post).await?.seq;
    let mentions = cox.mentions(true, 10, None).await?.mentions;
    assert_eq!((mentions.len(), mentions[0].message.seq, mentions[0].unread), (1, seq, true));
    assert!(cox.link_previews("boathouse", seq).await?.previews.is_empty());
    cox.put_room_level("boathouse", Some(NotificationLevel::All)).await?;
    cox.mark_unread("boathouse", Some(seq)).await?;
    assert!(cox.filter_overview("season:spring", 10, None).await?.rooms.is_empty());
    Ok(())
}

async fn plan(cox: &Client) -> Result<()> {
    let notes = cox.notes().await?.room;
    cox.schedule("oars", &notes, None, Post::new("Count the oars")).await?;
    // The message leaves the list when it is sent.
    let is_sent = async {
        while !cox.scheduled().await?.scheduled.is_empty() {
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
        anyhow::Ok(())
    };
    tokio::time::timeout(std::time::Duration::from_secs(60), is_sent).await??;
    assert_eq!(cox.notes().await?.last_seq, 1);
    Ok(())
}

async fn undo(root: &Client, cox: &Client) -> Result<()> {
    root.set_undo(3_600_000).await?;
    assert_eq!(root.undo().await?.within_ms, 3_600_000);
    root.set_archived("boathouse", true).await?;
    root.delete_room("boathouse").await?;
    let deletion = root.deletions(10, None).await?.deletions.remove(0);
    assert_eq!((deletion.kind.as_str(), deletion.name.as_str()), ("room", "boathouse"));
    root.undelete(deletion.deletion, Some("clubhouse")).await?;
    let room = root.room("clubhouse").await?;
    assert!(room.archived && room.id == deletion.id);
    assert!(cox.deletions(10, None).await.is_err());
    Ok(())
}

async fn operate(root: &Client) -> Result<()> {
    assert!(root.cluster_as_seen_by(1).await?.nodes[0].build().is_some());
    assert!(root.backups().await?.schedule.is_none());
    assert!(root.mail_status().await?.server.is_none() && !root.mail_support().await?.enabled);
    assert!(root.push_apps().await?.apps.is_empty());
    assert!(!root.auth_rule().await?.required);
    let signed_out = root.with_jwt_source(|| async { Ok::<Option<String>, Infallible>(None) });
    assert!(signed_out.me().await.is_err());
    Ok(())
}
