//! The route that exports all that is stored about one user, as a zip that is written while it is sent.

use std::error::Error;
use std::io::{self, BufWriter, Write};
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures::StreamExt;
use http::{HeaderValue, Method, StatusCode, header};
use quorate_client::wire;
use quorate_service::admission::background;
use quorate_service::context::Context;
use quorate_service::dispatch::Consistency;
use quorate_service::files::download;
use quorate_service::files::exports::ExportPermit;
use quorate_state_machine::accounts::bot_keys::ListKeys;
use quorate_state_machine::accounts::export::{AsUser, ListMade, Made, MadeItem, MadePage};
use quorate_state_machine::accounts::factors::GetFactors;
use quorate_state_machine::accounts::mail::addresses::GetAddress;
use quorate_state_machine::accounts::sessions::assistants::ListAssistants;
use quorate_state_machine::chat::files::File;
use quorate_state_machine::chat::invite_links::ListInviteLinks;
use quorate_state_machine::chat::mentions::groups::ListUserGroups;
use quorate_state_machine::chat::messages::reminders::ListReminders;
use quorate_state_machine::chat::messages::scheduled::ListScheduled;
use quorate_state_machine::chat::push::levels::ListRoomLevels;
use quorate_state_machine::chat::push::preferences::{GetPreferences, PREFERENCES};
use quorate_state_machine::chat::push::{GetNotifications, ListDevices, NotifyLevel};
use quorate_state_machine::chat::team::emoji::ListEmoji;
use quorate_state_machine::engine::version::GetVersion;
use quorate_state_machine::feeds::audit::{AuditAction, AuditDetail};
use quorate_state_machine::matrix::{GetMatrix, ListMatrixData, MatrixData};
use quorate_state_machine::{
    Caller, Code, GetData, GetUser, ListBlocked, ListData, ListIdentities, ListInvitations, ListRooms, ListSessions,
    TypedQuery, User,
};
use serde_json::{Value, json};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use zip::ZipWriter;
use zip::write::{SimpleFileOptions, StreamWriter};

use super::{factors, invite_links, keys};
use crate::http::json::Object;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time::format_ms;
use crate::render::{files, message, views};
use crate::routes::Table;
use crate::routes::chat::messages::{reminders, scheduled};
use crate::routes::chat::team::emoji;
use crate::routes::chat::{notification_preferences, notifications, reports};

/// The size of the pieces of the body, and how many of them wait for the client. The export then waits too.
const PIECE_BYTES: usize = 64 << 10;
const PIECES_MAX: usize = 2;
/// How often a long scan sends some bytes, so that a proxy does not close the connection as idle.
const FLUSH_INTERVAL: Duration = Duration::from_secs(5);

const MATRIX_FILES: [(&str, MatrixData); 11] = [
    ("messages", MatrixData::Messages),
    ("events", MatrixData::Events),
    ("account-data", MatrixData::AccountData),
    ("devices", MatrixData::Devices),
    ("pushers", MatrixData::Pushers),
    ("signing-keys", MatrixData::SigningKeys),
    ("key-backups", MatrixData::KeyBackups),
    ("backup-keys", MatrixData::BackupKeys),
    ("avatar", MatrixData::Avatar),
    ("delayed-events", MatrixData::DelayedEvents),
    ("profile-fields", MatrixData::ProfileFields),
];

type Failure = Box<dyn Error + Send + Sync>;
type Zip = ZipWriter<StreamWriter<BufWriter<Pieces>>>;

pub(super) fn routes(table: Table) -> Table {
    table.add(
        Operation::new(wire::EXPORT_USER, "Download a user's personal data")
            .description("For that user and for admins. If the export fails after it has begun, the connection is cut.")
            .errors(&[Code::Forbidden, Code::Conflict])
            .zip(),
        export,
    )
}

async fn export(call: Call) -> Result<Response, Problem> {
    let (intent, name) = (call.read_intent(&call.params()?)?, call.name("user")?);
    let caller = intent.clone().into_context(&call)?.0.caller;
    let read = call
        .read(intent, AsUser::new(name.clone(), None, GetUser { user: name }))
        .await?;
    let response = reply::empty(StatusCode::OK)
        .with(header::CONTENT_TYPE, HeaderValue::from_static("application/zip"))
        .with(
            header::CONTENT_DISPOSITION,
            HeaderValue::from_static("attachment; filename=\"export.zip\""),
        )
        .with(header::CACHE_CONTROL, HeaderValue::from_static("no-store"))
        .with_position(read.position);
    let (sender, mut receiver) = mpsc::channel(PIECES_MAX);
    if call.parts.method != Method::HEAD {
        let (user, permit) = (read.answer.clone(), call.app.begin_export(read.answer.id)?);
        let event = (AuditAction::ExportUser, vec![AuditDetail::User(user.user.clone())]);
        call.app.audit.note_done(&call, caller.clone(), event);
        // The export has its own limit, so it gives up its place among the short requests.
        drop(
            call.permit
                .lock()
                .expect("nothing panics while it holds the lock")
                .take(),
        );
        let export = Export {
            call,
            caller,
            user,
            permit,
            runtime: Handle::current(),
            pieces: Pieces(sender),
        };
        tokio::task::spawn_blocking(move || export.run());
    }
    Ok(response.map(|_| Body::from_stream(futures::stream::poll_fn(move |context| receiver.poll_recv(context)))))
}

/// Passes what is written to the response's body.
#[derive(Clone)]
struct Pieces(mpsc::Sender<io::Result<Bytes>>);

impl Write for Pieces {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let sent = self.0.blocking_send(Ok(Bytes::copy_from_slice(bytes)));
        sent.map(|()| bytes.len()).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// One export. It runs on a blocking thread, because it compresses.
struct Export {
    call: Call,
    caller: Caller,
    user: User,
    permit: ExportPermit,
    runtime: Handle,
    pieces: Pieces,
}

impl Export {
    fn run(self) {
        let mut zip =
            ZipWriter::new_stream(BufWriter::with_capacity(PIECE_BYTES, self.pieces.clone())).set_auto_large_file();
        match self.write(&mut zip) {
            // Finishing fails only if the client has left.
            Ok(()) => drop(zip.finish().map(|mut out| out.flush())),
            // Fail the body before `zip` is dropped, which would complete it. An incomplete export must not look whole.
            Err(error) => {
                if self
                    .pieces
                    .0
                    .blocking_send(Err(io::Error::other("the export failed")))
                    .is_ok()
                {
                    tracing::warn!(request_id = self.call.request_id, %error, "failed to export a user");
                }
            }
        }
    }

    fn write(&self, zip: &mut Zip) -> Result<(), Failure> {
        let options = SimpleFileOptions::default().compression_level(Some(1));
        let now = jiff::Timestamp::now().to_zoned(jiff::tz::TimeZone::UTC);
        let [month, day, hour, minute] = [now.month(), now.day(), now.hour(), now.minute()].map(i8::unsigned_abs);
        let now = zip::DateTime::from_date_and_time(now.year().unsigned_abs(), month, day, hour, minute, 0);
        let options = options.last_modified_time(now.unwrap_or_default());
        background::run(|| self.write_rows(zip, options))?;
        let files = |from| ListMade::new(Made::Files, from);
        self.each(zip, files, |zip, item| match item {
            MadeItem::File(file) => self.write_file(zip, &file, options),
            _ => Ok(()),
        })
    }

    fn write_rows(&self, zip: &mut Zip, options: SimpleFileOptions) -> Result<(), Failure> {
        zip.start_file("user.json", options)?;
        zip.write_all(&self.account()?.finish())?;
        zip.start_file("rooms.jsonl", options)?;
        let mut after = None;
        loop {
            let page = self.ask(ListRooms {
                all: false,
                after,
                limit: 100,
            })?;
            for room in page.items {
                let shown =
                    json!({"room": room.room, "id": room.id.0, "kind": views::kind_of(&room), "title": room.title});
                writeln!(zip, "{shown}")?;
            }
            let Some(last) = page.next else { break };
            after = Some(last);
        }
        for (name, kind) in [
            ("messages.jsonl", Made::Messages),
            ("earlier-texts.jsonl", Made::EarlierTexts),
            ("reactions.jsonl", Made::Reactions),
            ("reports.jsonl", Made::Reports),
            ("room-texts.jsonl", Made::RoomTexts),
            ("bans.jsonl", Made::Bans),
            ("files.jsonl", Made::Files),
        ] {
            zip.start_file(name, options)?;
            self.each(zip, |from| ListMade::new(kind, from), write_line)?;
        }
        let has_matrix = self.ask(GetMatrix::default())?.server_name.is_some();
        for (name, kind) in MATRIX_FILES.into_iter().filter(|_| has_matrix) {
            zip.start_file(format!("matrix/{name}.jsonl"), options)?;
            self.each(zip, |from| ListMatrixData { kind, from }, write_line)?;
        }
        Ok(())
    }

    fn account(&self) -> Result<Object, Failure> {
        let name = self.user.user.clone();
        let now_ms = self.call.app.replica.status().elapsed_ms;
        let own_links = self
            .ask(ListInviteLinks)?
            .1
            .into_iter()
            .filter(|link| link.by == self.user.user);
        let mut data = Vec::new();
        for entry in self.ask(ListData)? {
            let value = self.ask(GetData { key: entry.key.clone() })?.value;
            data.push(
                Object::default()
                    .field("key", &entry.key)
                    .encoded("value", value.as_bytes()),
            );
        }
        let identities = self.ask(ListIdentities { user: name.clone() })?.into_iter();
        let identities = identities.map(|it| json!({"issuer": it.issuer, "subject": it.subject}));
        let sessions = self.ask(ListSessions { user: None })?.into_iter();
        let sessions = sessions.map(|it| json!({"device": it.device, "created_at": format_ms(it.created_at_ms)}));
        let assistants = self.ask(ListAssistants)?.into_iter().map(super::assistants::render);
        let assistants: Vec<_> = assistants.collect();
        let blocked = self.ask(ListBlocked)?.into_iter();
        let blocked = blocked.map(|(user, at_ms)| json!({"user": user, "at": format_ms(at_ms)}));
        let invitations = self.ask(ListInvitations)?.into_iter();
        let invitations = invitations.map(|it| json!({"room": it.room, "at": format_ms(it.at_ms)}));
        let groups = self.ask(ListUserGroups)?.into_iter();
        let groups: Vec<_> = groups
            .filter(|it| it.members.contains(&name))
            .map(|it| it.group)
            .collect();
        let levels = self.ask(ListRoomLevels)?.into_iter().map(|(room, level)| match level {
            NotifyLevel::All => (room, "all"),
            NotifyLevel::Mentions => (room, "mentions"),
            NotifyLevel::Nothing => (room, "nothing"),
        });
        let devices: Vec<_> = self
            .ask(ListDevices)?
            .into_iter()
            .map(notifications::render_device)
            .collect();
        let preferences = match self.ask(GetVersion::default())? >= PREFERENCES {
            true => Some(notification_preferences::render(self.ask(GetPreferences)?.0)),
            false => None,
        };
        let reminders = Vec::from_iter(self.ask(ListReminders)?.into_iter().map(reminders::show));
        let keys = self.ask(ListKeys::new(name))?;
        Ok(Object::default()
            .object("user", views::user(self.user.clone()))
            .field("email", &super::mail::render(self.ask(GetAddress)?))
            .field("identities", &identities.collect::<Value>())
            .field("sessions", &sessions.collect::<Value>())
            .optional("assistants", Some(assistants).filter(|all| !all.is_empty()))
            .object("factors", factors::render(&self.ask(GetFactors::default())?))
            .list("invite_links", own_links.map(|link| invite_links::render(link, now_ms)))
            .list("keys", keys.iter().map(|key| keys::render(key, now_ms)))
            .field("blocked", &blocked.collect::<Value>())
            .field("invitations", &invitations.collect::<Value>())
            .field("groups", &groups)
            .field("devices", &devices)
            .field(
                "notifications",
                &notifications::render_settings(self.ask(GetNotifications)?.0),
            )
            .optional("notification_preferences", preferences)
            .field("room_levels", &levels.collect::<Value>())
            .list("scheduled", self.ask(ListScheduled)?.into_iter().map(scheduled::render))
            .field("reminders", &reminders)
            .field("emoji", &self.own_emoji()?)
            .list("data", data.into_iter()))
    }

    fn own_emoji(&self) -> Result<Vec<wire::Emoji>, Failure> {
        let (mut own, mut after) = (Vec::new(), None);
        loop {
            let page = self.ask(ListEmoji::Own { after, limit: 500 })?;
            own.extend(page.items.into_iter().map(emoji::view));
            let Some(last) = page.next else { return Ok(own) };
            after = Some(last);
        }
    }

    /// Adds a file's content under its id. The name that the user gave it is in `files.jsonl`, never in a path.
    fn write_file(&self, zip: &mut Zip, file: &File, options: SimpleFileOptions) -> Result<(), Failure> {
        let context = Context {
            caller: self.caller.clone(),
            is_anonymous: false,
            deadline: Instant::now() + self.call.app.limits.request_timeout,
            request: &self.call,
        };
        let opened = download::open(&self.call.app, &context, Consistency::LINEARIZABLE, file.id, None, None);
        let download = match self.runtime.block_on(opened) {
            // The file was removed after it was listed.
            Err(error) if error.refusal_code() == Some(Code::NotFound) => return Ok(()),
            opened => opened.map_err(|error| error.detail)?,
        };
        let extension = file
            .name
            .as_deref()
            .and_then(|name| name.rsplit_once('.'))
            .map(|(_, extension)| extension);
        let is_plain =
            |text: &&str| (1..=8).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric());
        let extension = extension
            .filter(is_plain)
            .map_or(String::new(), |extension| format!(".{extension}"));
        zip.start_file(format!("files/{}{extension}", file.id), options)?;
        if file.content.bytes > 0 {
            let mut pieces = self
                .runtime
                .block_on(download.read(0..file.content.bytes))
                .map_err(|error| error.detail)?;
            while let Some(piece) = self.runtime.block_on(pieces.next()) {
                let piece = piece?;
                background::run(|| zip.write_all(&piece))?;
            }
        }
        Ok(())
    }

    fn each<Q: TypedQuery<Answer = MadePage>>(
        &self,
        zip: &mut Zip,
        page_from: impl Fn(Vec<u8>) -> Q,
        visit: impl Fn(&mut Zip, MadeItem) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let (mut from, mut flushed) = (Some(Vec::new()), Instant::now());
        while let Some(key) = from {
            let page = self.ask(page_from(key))?;
            page.items.into_iter().try_for_each(|item| visit(zip, item))?;
            from = page.next;
            if flushed.elapsed() >= FLUSH_INTERVAL {
                zip.flush()?;
                flushed = Instant::now();
            }
        }
        Ok(())
    }

    fn ask<Q: TypedQuery>(&self, question: Q) -> Result<Q::Answer, Failure> {
        if self.pieces.0.is_closed() {
            return Err("the client has left".into());
        }
        let question = AsUser::new(self.user.user.clone(), Some(self.user.id), question);
        let asked = self
            .call
            .app
            .read_for_export(&self.permit, self.caller.clone(), question);
        Ok(self.runtime.block_on(asked).map_err(|error| error.detail)?)
    }
}

fn write_line(zip: &mut Zip, item: MadeItem) -> Result<(), Failure> {
    Ok(zip.write_all(&[line(item)?, b"\n".to_vec()].concat())?)
}

fn line(item: MadeItem) -> serde_json::Result<Vec<u8>> {
    match item {
        MadeItem::Message(sent) => Ok(message::message(*sent).finish()),
        MadeItem::EarlierText { room, seq, revision } => serde_json::to_vec(
            &json!({"room": room, "seq": seq.0, "text": revision.text, "at": format_ms(revision.at_ms)}),
        ),
        MadeItem::Reactions { room, seq, keys } => {
            serde_json::to_vec(&json!({"room": room, "seq": seq.0, "keys": keys}))
        }
        MadeItem::Report(report) => Ok(reports::render(*report).finish()),
        MadeItem::File(file) => serde_json::to_vec(&files::view(file)),
        MadeItem::Json(text) => Ok(text.into_bytes()),
        _ => serde_json::to_vec(&json!({})),
    }
}
