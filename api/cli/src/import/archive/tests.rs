//! Tests who may read the channels of an export. These tests need no cluster.

use serde_json::{Value, json};

use super::{Access, Export, Files, Input, Report, System, make_public};
use crate::terminal::output::{Format, Output};

fn read(system: System, content: &[(&str, Value)]) -> anyhow::Result<Export> {
    let folder = tempfile::tempdir()?;
    for (path, value) in content {
        let path = folder.path().join(path);
        std::fs::create_dir_all(path.parent().expect("the path is in a folder"))?;
        std::fs::write(path, value.to_string())?;
    }
    let (output, mut export) = (Output::new(Format::Json), Export::new()?);
    let (mut files, report) = (Files::list(folder.path())?, Report::new(&output));
    let mut input = Input {
        files: &mut files,
        encoding: None,
        report: &report,
    };
    system.read(&mut input, &mut export)?;
    Ok(export)
}

fn access(export: &Export) -> Vec<Access> {
    export.channels.iter().map(|channel| channel.access).collect()
}

/// Reads the export of a single Telegram chat with the id 11, in which each of `senders` wrote a message.
fn telegram(kind: &str, senders: &[&str]) -> anyhow::Result<Export> {
    let messages = senders.iter().enumerate();
    let messages =
        messages.map(|(id, sender)| json!({"id": id, "from_id": sender, "date_unixtime": "9", "text": "hi"}));
    let chat = json!({"type": kind, "id": 11, "messages": Vec::from_iter(messages)});
    read(System::Telegram(None), &[("result.json", chat)])
}

#[test]
fn a_name_of_several_channels_opens_none_and_an_id_opens_one() -> anyhow::Result<()> {
    let file = |id: &str| json!({"channel": {"id": id, "name": "general"}, "messages": []});
    let mut export = read(System::Discord, &[("a.json", file("71")), ("b.json", file("72"))])?;
    let refusal = make_public(&mut export, "general").expect_err("the name is ambiguous");
    assert!(refusal.ends_with("71, 72"), "{refusal}");
    assert_eq!(make_public(&mut export, "72"), Ok(()));
    assert_eq!(access(&export), [Access::Unknown, Access::Public]);
    assert_eq!(make_public(&mut export, "*"), Ok(()));
    assert_eq!(access(&export), [Access::Public, Access::Public]);
    Ok(())
}

#[test]
fn the_channels_of_several_slack_workspaces_are_not_public() -> anyhow::Result<()> {
    let lists = [
        (
            "teams/hr/channels.json",
            json!([{"id": "C1"}, {"id": "C2", "is_private": true}]),
        ),
        ("teams/sales/channels.json", json!([{"id": "C3"}])),
    ];
    assert_eq!(
        access(&read(System::Slack, &lists)?),
        [Access::Unknown, Access::Private, Access::Unknown]
    );
    assert_eq!(access(&read(System::Slack, &lists[1..])?), [Access::Public]);
    Ok(())
}

#[test]
fn only_the_owner_reads_saved_messages() -> anyhow::Result<()> {
    for senders in [&["user11", "user32"][..], &["user32"]] {
        let export = telegram("saved_messages", senders)?;
        let members = export.channels[0].members.iter();
        assert_eq!(
            Vec::from_iter(members.map(|person| export.people[*person].id.as_str())),
            ["user11"]
        );
    }
    Ok(())
}

#[test]
fn a_personal_chat_keeps_its_id_or_is_left_out() -> anyhow::Result<()> {
    let id = |senders: &[&str]| telegram("personal_chat", senders).map(|export| export.channels[0].id.clone());
    assert_eq!(id(&["user32"])?, id(&["user32", "user11"])?);
    assert!(id(&["user11"]).is_err());
    Ok(())
}

#[test]
fn unlisted_folders_of_two_workspaces_stay_apart_and_an_integration_is_a_bot() -> anyhow::Result<()> {
    let files = [
        ("teams/hr/channels.json", json!([])),
        ("teams/hr/plans/1970-01-01.json", json!([{"ts": "1.0", "user": "U1"}])),
        ("teams/sales/channels.json", json!([])),
        (
            "teams/sales/plans/1970-01-01.json",
            json!([{"ts": "2.0", "bot_id": "B1", "username": "ada"}]),
        ),
    ];
    let export = read(System::Slack, &files)?;
    assert_eq!(access(&export), [Access::Private, Access::Private]);
    assert_eq!(
        Vec::from_iter(export.people.iter().map(|person| person.is_bot)),
        [false, true]
    );
    Ok(())
}
