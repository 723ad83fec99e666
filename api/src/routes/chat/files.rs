//! Routes to upload files, download them, and create download links.

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures::StreamExt;
use http::{HeaderValue, Method, StatusCode, header};
use quorate_client::wire;
use quorate_state_machine::files::{File, LinkKey, ReadableFile};
use quorate_state_machine::{AddFile, CheckUpload, Code, FileId, GetFile, UserId, fields};
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_128;

use crate::admission::concurrency::Class;
use crate::admission::rate_key::RateKey;
use crate::files::incoming::{self, Incoming};
use crate::files::link::{self, Link};
use crate::files::store::SharedFileStore;
use crate::files::thumbnails::{self, SIDE_MAX, Size};
use crate::files::{self, sniff};
use crate::http::body::Streamed;
use crate::http::dispatch::{Read, deadline_with_slack};
use crate::http::download::Served;
use crate::http::operation::{Operation, Parameter};
use crate::http::params::{Params, number};
use crate::http::problem::{Kind, Problem};
use crate::http::reply::{self, ResponseExt};
use crate::http::request::{Call, ReadIntent};
use crate::http::{checks, headers, middleware};
use crate::render::time::format_ms;
use crate::replica::Level;
use crate::routes::Table;

const NAME: Parameter = Parameter::optional(
    "name",
    || json!({"type": "string", "minLength": 1, "maxLength": 255, "format": "quorate-file-name"}),
    "The file name shown to readers: 1 to 255 bytes, without control characters, slashes or backslashes.",
);
const WIDTH: Parameter = Parameter::optional(
    "width",
    side_schema,
    "Scale a picture down to at most this many pixels wide.",
);
const HEIGHT: Parameter = Parameter::optional(
    "height",
    side_schema,
    "Scale a picture down to at most this many pixels high.",
);
const LINK: Parameter = Parameter::optional(
    "link",
    || json!({"type": "string", "format": "quorate-link"}),
    "A link created by `linkFile`. It authorizes the download without a token.",
);

fn side_schema() -> Value {
    json!({"type": "integer", "minimum": 1, "maximum": SIDE_MAX})
}

pub(super) fn routes(table: Table) -> Table {
    const ID: &str = "The file's id.";
    let link = Operation {
        method: Method::POST,
        ..Operation::ephemeral("/v1/files/{file}/link", "linkFile", "Create a link that needs no token")
    };
    table
        .section("Files")
        .add(
            Operation::post("/v1/files", "uploadFile", "Upload a file")
                .description("The body is the file. A file is deleted once no message or avatar has used it for a day.")
                .query(&[NAME])
                .created::<wire::File>()
                .streamed()
                .errors(&[Code::Conflict]),
            upload,
        )
        .add(
            Operation::read(
                link::ROUTE,
                "getFile",
                "Download a file, a range of it, or a scaled-down picture",
            )
            .description(
                "Allowed for the uploader, readers of a message with this file, and anyone if it is an avatar.",
            )
            .segment::<wire::schema::FileId>("file", ID)
            .query(&[WIDTH, HEIGHT, LINK])
            .errors(&[Code::Forbidden, Code::Invalid])
            .file(),
            download,
        )
        .add(
            link.description(
                "The link is valid on every node for 15 minutes, as long as the caller may read the file.",
            )
            .segment::<wire::schema::FileId>("file", ID)
            .errors(&[Code::Forbidden])
            .responds::<wire::FileLink>(200),
            create_link,
        )
}

async fn upload(call: Call) -> Result<Response, Problem> {
    let (app, limits) = (&call.app, &call.app.limits);
    let streamed: &Streamed = call
        .parts
        .extensions
        .get()
        .expect("the operation is declared as streamed");
    let bytes = streamed.declared_bytes.unwrap_or(0);
    incoming::check_size(bytes, limits)?;
    let params = call.params()?;
    let name = params.get("name");
    checks::optional(name, fields::file_name)?;
    let quota_bytes = Some(limits.file_quota_bytes)
        .filter(|quota| *quota > 0)
        .unwrap_or(u64::MAX);
    let asked = CheckUpload {
        bytes,
        quota_bytes,
        idempotency_key: headers::idempotency_key(&call.parts.headers)?,
        now_ms: app.replica.status().elapsed_ms,
    };
    let allowance = call.read(linearizable_intent(&call)?, asked).await?.answer;
    let _share = app.files.uploads.take(allowance.user)?;

    let mut body = streamed.body.lock().await;
    let mut incoming = Incoming::new(&mut body, limits, allowance.bytes);
    let content = match allowance.is_repeated {
        true => incoming.measure().await?,
        false => {
            app.files.unrecorded.check(allowance.user, quota_bytes)?;
            let arrived = |bytes| app.files.unrecorded.arrived(allowance.user, bytes);
            incoming.store(&*store(&call)?, &arrived).await?
        }
    };
    let head = incoming.head;
    let sniffed = tokio::task::spawn_blocking(move || {
        let media_type = sniff::media_type(&head);
        (media_type, thumbnails::size_of(&head, media_type))
    });
    let (media_type, pixels) = sniffed.await.unwrap_or((sniff::UNKNOWN, None));

    // Create the intent after the upload, because the request's time-out starts at the last byte of the body.
    let mut intent = call.write_intent_of(&params)?;
    intent.set_fingerprint_body(Bytes::copy_from_slice(&content.digest.0));
    let command = AddFile {
        file: File {
            id: FileId(rand::random()),
            content,
            media_type: media_type.to_owned(),
            name: name.map(str::to_owned),
            pixels,
        },
        link_key: LinkKey(rand::random()),
        quota_bytes,
        is_stored: !allowance.is_repeated,
    };
    let committed = call.write(intent, command).await?;
    if !allowance.is_repeated {
        app.files.unrecorded.recorded(allowance.user, content.bytes);
    }
    let file = files::view(committed.result.clone());
    let tag = HeaderValue::try_from(format!("\"{}\"", file.digest)).expect("hex digits are ASCII");
    Ok(reply::json(StatusCode::CREATED, &file)?
        .with(header::ETAG, tag)
        .with_location(&call.location_of(&file.id))
        .with_commit(&committed))
}

async fn download(call: Call) -> Result<Response, Problem> {
    let (app, params) = (&call.app, call.params()?);
    let (intent, id, frame) = (
        call.read_intent(&params)?,
        file_in_path(&call)?,
        max_picture_size(&params)?,
    );
    let parse = |text| Link::parse(text).ok_or_else(|| Problem::bad_request("link is malformed"));
    let link = params.get("link").map(parse).transpose()?;
    let deadline = deadline_with_slack(intent.options.deadline);
    let read = match &link {
        Some(link) => read_by_link(&call, intent, id, link).await?,
        None => {
            call.read(
                intent,
                GetFile {
                    file: id,
                    on_behalf_of: None,
                },
            )
            .await?
        }
    };
    let ReadableFile { file, reader, .. } = read.answer;
    let held = (
        app.concurrency.try_acquire(Class::Download, None)?,
        app.files.downloads.take(reader)?,
    );
    let store = store(&call)?;
    let mut served = Served {
        tag: file.content.digest.to_string(),
        bytes: file.content.bytes,
        media_type: &file.media_type,
        name: file.name.as_deref(),
        link: link.as_ref(),
    };
    let smaller = match frame {
        Some(frame) => app.files.pictures.thumbnail(&*store, &file, frame, &held.1).await?,
        None => None,
    };
    if let Some(smaller) = &smaller {
        // Derive the ETag from the scaled bytes, because another build may scale the picture differently.
        served.tag = format!("{:032x}", xxh3_128(&smaller.bytes));
        served.bytes = smaller.bytes.len() as u64;
        (served.media_type, served.name) = (smaller.media_type, None);
    }
    let (mut response, range) = served.response(&call.parts)?;
    match smaller {
        _ if range.is_empty() => {}
        Some(smaller) => *response.body_mut() = smaller.bytes.slice(range.start as usize..range.end as usize).into(),
        None => {
            let pieces = tokio::time::timeout_at(deadline, store.get(file.content, range))
                .await
                .map_err(|_| Problem::new(Kind::NotReady, "timed out while fetching the file"))?
                .map_err(|error| Problem::from_replica(error, true, ""))?;
            *response.body_mut() = Body::from_stream(pieces.inspect(move |_| {
                let _until_the_end = &held;
            }));
        }
    }
    Ok(response.with_position(read.position))
}

/// Reads a file's metadata on behalf of the user in `link`. All refusals give the same error, so that a forged link
/// cannot reveal who may read which file.
async fn read_by_link(
    call: &Call,
    intent: ReadIntent,
    file: FileId,
    link: &Link,
) -> Result<Read<ReadableFile>, Problem> {
    let asked = GetFile {
        file,
        on_behalf_of: Some(link.user),
    };
    match call.read(intent.into_root(), asked).await {
        Ok(read) if link.is_valid(&read.answer.link_key) => {
            let user = (link.user != UserId::ROOT).then_some(RateKey::User(link.user));
            middleware::check_rate(&call.app, user.as_ref())?;
            Ok(read)
        }
        Err(problem) if !matches!(problem.refusal_code(), Some(Code::NotFound | Code::Forbidden)) => Err(problem),
        _ => {
            middleware::check_rate(&call.app, Some(&RateKey::Anonymous))?;
            Err(Problem::forbidden("the link is invalid or has expired"))
        }
    }
}

async fn create_link(call: Call) -> Result<Response, Problem> {
    let (intent, file) = (linearizable_intent(&call)?, file_in_path(&call)?);
    let read = call
        .read(
            intent,
            GetFile {
                file,
                on_behalf_of: None,
            },
        )
        .await?;
    let link = Link::new(&read.answer.link_key, read.answer.reader);
    let shown = wire::FileLink {
        url: format!("/v1/files/{file}?link={link}"),
        expires_at: format_ms(link.expires_s * 1000),
    };
    Ok(reply::json(StatusCode::OK, &shown)?.with_position(read.position))
}

/// Returns the intent for a linearizable read inside a `POST` request, which takes no conditions.
fn linearizable_intent(call: &Call) -> Result<ReadIntent, Problem> {
    let mut intent = call.ephemeral_intent()?;
    intent.options.level = Level::Linearizable;
    Ok(intent)
}

fn store(call: &Call) -> Result<SharedFileStore, Problem> {
    call.app
        .replica
        .files()
        .ok_or_else(|| Problem::new(Kind::NotReady, "this node has no file store"))
}

fn file_in_path(call: &Call) -> Result<FileId, Problem> {
    call.name("file")?.parse().map_err(Problem::refused)
}

/// Returns the maximum width and height of the scaled picture, or `None` if the request asks for no scaling.
fn max_picture_size(params: &Params) -> Result<Option<Size>, Problem> {
    let side = |name| match params.get(name) {
        None => Ok(SIDE_MAX),
        Some(text) => number(text)
            .and_then(|side| u32::try_from(side).ok())
            .filter(|side| (1..=SIDE_MAX).contains(side))
            .ok_or_else(|| Problem::bad_request(format!("{name} must be a number from 1 to {SIDE_MAX}"))),
    };
    let frame = (side("width")?, side("height")?);
    Ok(params.get("width").or(params.get("height")).map(|_| frame))
}
