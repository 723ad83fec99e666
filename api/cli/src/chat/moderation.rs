//! `quorate moderate …`: manages invitations, bans, bulk redaction and reports.

use std::collections::BTreeMap;

use clap::Subcommand;
use quorate_client::Client;
use quorate_client::wire::{BanList, NewBan, NewRedactions, Report, ReportList, SubjectReport};
use serde_json::json;

use super::history::time;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = "Examples:
  quorate moderate invite ops carol --as alice        # allow carol to join the room
  quorate moderate ban lobby mallory --reason 'spam' --until 2040-01-31T12:00:00Z
  quorate moderate redact-all lobby mallory           # redact all of mallory's messages in lobby
  quorate moderate report lobby 17 'this is spam' --as bob
  quorate moderate reports                            # list open reports (admins only)
  quorate moderate reports --room lobby --as alice    # list the reports of a room

The room's owners and moderators, and admins, may invite, ban and redact. In a room that a Matrix client
created, the room's Matrix power levels decide who may do so.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Moderate {
    /// Invite a user, who may then join the room
    Invite { room: String, user: String },
    /// Withdraw or decline an invitation
    Uninvite { room: String, user: String },
    /// Ban a user from reading and writing in a room
    Ban {
        room: String,
        user: String,
        /// Reason for the ban; the banned user can see it
        #[arg(long)]
        reason: Option<String>,
        /// When the ban ends, as an RFC 3339 time such as 2027-01-31T12:00:00Z [default: never]
        #[arg(long, value_name = "TIME", value_parser = crate::global::to_rfc_3339)]
        until: Option<String>,
    },
    /// Lift a ban
    Unban { room: String, user: String },
    /// List the users who are banned from a room
    Bans { room: String },
    /// Redact (permanently remove the content of) all of one user's messages in a room
    RedactAll {
        room: String,
        #[arg(required_unless_present = "id")]
        user: Option<String>,
        /// Select the user by id (the `sender_id` of their messages) instead of by name; works for deleted users too
        #[arg(long, conflicts_with = "user", value_name = "NUMBER")]
        id: Option<u64>,
    },
    /// Report a message to the admins. Except in a direct room, the room's owners and moderators also see the report,
    /// unless it is about their own message
    Report { room: String, seq: u64, reason: String },
    /// List open reports, oldest first: all about messages, rooms and users (admins only), or those about one room's
    /// messages
    Reports {
        /// List this room's reports, as its owners and moderators see them
        #[arg(long)]
        room: Option<String>,
    },
    /// Close a report, using its number from `moderate reports` (admins only)
    Close { report: u64 },
    /// Hide a report from the room's moderators; it stays open for the admins
    Dismiss { room: String, report: u64 },
}

impl Moderate {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let done = |value: serde_json::Value, text: String| output.value(&value, || text);
        match self {
            Moderate::Invite { room, user } => {
                client.invite(&room, &user).await?;
                let text = format!("{user} is invited to {room}");
                done(json!({ "room": room, "invited": user }), text)
            }
            Moderate::Uninvite { room, user } => {
                client.uninvite(&room, &user).await?;
                let text = format!("{user} is not invited to {room} any more");
                done(json!({ "room": room, "uninvited": user }), text)
            }
            Moderate::Ban {
                room,
                user,
                reason,
                until,
            } => {
                let mut ban = NewBan::default();
                (ban.reason, ban.until) = (reason, until);
                client.ban(&room, &user, &ban).await?;
                let text = format!("{user} is banned from {room}");
                done(json!({ "room": room, "banned": user }), text)
            }
            Moderate::Unban { room, user } => {
                client.unban(&room, &user).await?;
                let text = format!("{user} is no longer banned from {room}");
                done(json!({ "room": room, "unbanned": user }), text)
            }
            Moderate::Bans { room } => bans(&client, &room, output).await,
            Moderate::RedactAll { room, user, id } => {
                let (id, name) = match (user, id) {
                    (Some(name), _) if name == "root" => (0, name),
                    (Some(name), _) => (client.user(&name).await?.id, name),
                    (None, id) => {
                        let id = id.unwrap_or_default();
                        (id, format!("user {id}"))
                    }
                };
                redact_all(&client, room, (id, name), output).await
            }
            Moderate::Report { room, seq, reason } => {
                client.report(&room, seq, &reason).await?;
                let text = format!("message {seq} of {room} is reported");
                done(json!({ "room": room, "reported": seq }), text)
            }
            Moderate::Reports { room: None } => reports(&client, output).await,
            Moderate::Reports { room: Some(room) } => room_reports(&client, &room, output).await,
            Moderate::Dismiss { room, report } => {
                client.dismiss_report(&room, report).await?;
                done(
                    json!({ "room": room, "dismissed": report }),
                    format!("report {report} is dismissed"),
                )
            }
            Moderate::Close { report } => {
                client.close_report(report).await?;
                done(json!({ "closed": report }), format!("report {report} is closed"))
            }
        }
    }
}

async fn bans(client: &Client, room: &str, output: &Output) -> Result<(), Failure> {
    let page = async |limit, cursor: Option<String>| {
        let page = client.bans(room, limit, cursor.as_deref()).await?;
        Ok((page.bans, page.next_cursor))
    };
    let list = BanList {
        bans: pagination::all(None, page).await?,
        next_cursor: None,
    };
    output.table(&list, &["user", "by", "since", "until", "reason"], || {
        let rows = list.bans.iter().map(|ban| {
            vec![
                ban.user.clone(),
                ban.by.clone(),
                time(&ban.at),
                ban.until.as_deref().map(time).unwrap_or_default(),
                ban.reason.as_deref().map(escape_text).unwrap_or_default(),
            ]
        });
        rows.collect()
    })
}

/// Starts redacting a user's messages, and polls until the cluster has finished doing so in the background.
async fn redact_all(client: &Client, room: String, (id, user): (u64, String), output: &Output) -> Result<(), Failure> {
    let mut whose = NewRedactions::default();
    whose.sender_id = Some(id);
    client.redact_all_of(&room, &whose).await?;
    loop {
        let list = client.redactions(&room).await?.redactions;
        let newest = list.into_iter().rfind(|one| one.sender_id == id);
        match newest {
            Some(one) if !one.done => tokio::time::sleep(std::time::Duration::from_millis(300)).await,
            newest => {
                let redacted = newest.map_or(0, |one| one.redacted);
                return output.value(&json!({ "room": room, "sender": user, "redacted": redacted }), || {
                    format!("{redacted} messages of {user} in {room} redacted")
                });
            }
        }
    }
}

fn reported_texts(text: Option<&str>, further: &[String]) -> String {
    let mut shown = vec![text.map_or_else(|| "(gone)".to_owned(), escape_text)];
    shown.extend(further.iter().map(|text| format!("[{}]", escape_text(text))));
    shown.join(" ")
}

async fn reports(client: &Client, output: &Output) -> Result<(), Failure> {
    let page = async |limit, cursor: Option<String>| {
        let mut page = match client.all_reports(limit, cursor.as_deref()).await {
            // A node before 0.3.0 refuses the parameter, and has only reports about messages.
            Err(error) if error.code() == Some("bad_request") => client.reports(limit, cursor.as_deref()).await?,
            page => page?,
        };
        let next_cursor = page.next_cursor.take();
        Ok((vec![page], next_cursor))
    };
    let mut list = ReportList {
        reports: Vec::new(),
        subject_reports: Vec::new(),
        next_cursor: None,
    };
    for page in pagination::all(None, page).await? {
        list.reports.extend(page.reports);
        list.subject_reports.extend(page.subject_reports);
    }
    output.table(&list, &["report", "room", "seq", "by", "reason", "text"], || {
        let of_messages = list.reports.iter().map(|it| (it.report, message_row(it)));
        let of_subjects = list.subject_reports.iter().map(|it| (it.report, subject_row(it)));
        BTreeMap::from_iter(of_messages.chain(of_subjects))
            .into_values()
            .collect()
    })
}

fn message_row(report: &Report) -> Vec<String> {
    let message = report.copy.as_ref().or(report.message.as_ref());
    let text = message.and_then(|message| message.text.as_deref());
    vec![
        report.report.to_string(),
        report.room.clone(),
        report.seq.to_string(),
        report.by.clone(),
        escape_text(&report.reason),
        reported_texts(text, &report.further_texts),
    ]
}

fn subject_row(report: &SubjectReport) -> Vec<String> {
    let about = match (&report.user, &report.room, &report.title) {
        (Some(user), ..) => format!("(the user {user})"),
        (_, Some(_), Some(title)) => format!("(the whole room: {})", escape_text(title)),
        (_, Some(_), None) => "(the whole room)".to_owned(),
        _ if report.user_id.is_some() => "(a deleted user)".to_owned(),
        _ => "(a deleted room)".to_owned(),
    };
    vec![
        report.report.to_string(),
        report.room.clone().unwrap_or_else(|| "-".to_owned()),
        "-".to_owned(),
        report.by.clone(),
        escape_text(&report.reason),
        about,
    ]
}

async fn room_reports(client: &Client, room: &str, output: &Output) -> Result<(), Failure> {
    let page = async |limit, cursor: Option<String>| {
        let page = client.room_reports(room, limit, cursor.as_deref()).await?;
        Ok((page.reports, page.next_cursor))
    };
    let reports = pagination::all(None, page).await?;
    output.table(
        &json!({ "reports": reports }),
        &["report", "seq", "sender", "reason", "text"],
        || {
            let rows = reports.iter().map(|report| {
                vec![
                    report.report.to_string(),
                    report.seq.to_string(),
                    report.copy.sender.clone(),
                    escape_text(&report.reason),
                    reported_texts(report.copy.text.as_deref(), &report.further_texts),
                ]
            });
            rows.collect()
        },
    )
}
