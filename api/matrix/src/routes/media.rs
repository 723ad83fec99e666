//! Uploads and downloads. Every download needs an access token, also on the older paths.

use std::io;

use futures::{StreamExt, TryStreamExt};
use http::{HeaderName, HeaderValue, StatusCode};
use quorate_service::dispatch::Consistency;
use quorate_service::files::thumbnails::{SIDE_MAX, Size};
use quorate_service::files::{download, served, upload};
use quorate_state_machine::matrix::{KeepUpload, ids};
use quorate_state_machine::{Code, fields};
use serde_json::json;

use crate::call::{Call, Reply, reply, terms};
use crate::error::Error;
use crate::middleware::declared_bytes;

pub(super) async fn config(call: &Call<'_>) -> Reply {
    call.read_local(false, |_| Ok(())).await?;
    reply(json!({ "m.upload.size": call.service.limits.file_bytes_max }))
}

pub(super) async fn upload(call: &Call<'_>) -> Reply {
    let (service, bytes) = (call.service, declared_bytes(&call.parts).unwrap_or(0));
    upload::check_size(bytes, &service.limits)?;
    // The body can be read only once. So the request waits for a leader before it begins, and again before it is recorded.
    call.read(false, |_| Ok(())).await?;
    let pieces = call
        .take_upload()
        .unwrap_or_default()
        .into_data_stream()
        .map_err(io::Error::other);
    let received = upload::receive(service, &call.context()?, bytes, None, pieces.boxed()).await?;
    call.read(false, |_| Ok(())).await?;
    let name = call
        .param("filename")
        .filter(|name| fields::file_name(name).is_ok())
        .map(str::to_owned);
    let file = upload::record(service, &call.context()?, terms(), received, name)
        .await?
        .result
        .id;
    call.write(KeepUpload::new(file)).await?;
    reply(json!({ "content_uri": ids::media_uri(file, call.server_name) }))
}

pub(super) async fn download(call: &Call<'_>) -> Reply {
    serve(call, None).await
}

/// Scales a picture down to fit the size. For `crop` it is made larger instead, so that the client can crop it.
pub(super) async fn thumbnail(call: &Call<'_>) -> Reply {
    let side = |name| match call.parsed::<u32>(name)? {
        Some(side @ 1..) => Ok(side.min(SIDE_MAX)),
        _ => Err(Error::invalid("`width` and `height` must be positive")),
    };
    let (width, height) = (side("width")?, side("height")?);
    let covering = (2 * width.max(height)).min(SIDE_MAX);
    let is_cropped = call.param("method") == Some("crop");
    serve(
        call,
        Some(if is_cropped {
            (covering, covering)
        } else {
            (width, height)
        }),
    )
    .await
}

async fn serve(call: &Call<'_>, size_max: Option<Size>) -> Reply {
    let (context, uri) = (
        call.context()?,
        format!("mxc://{}/{}", call.segment("server"), call.segment("file")),
    );
    let file = ids::parse_media_uri(&uri, call.server_name).ok_or_else(|| Error::not_found("there is no such file"))?;
    let open = |context| async move {
        download::open(call.service, &context, Consistency::LINEARIZABLE, file, None, size_max).await
    };
    let opened = call.retry(context, open).await;
    let opened = opened.map_err(|error| error.on(Code::Forbidden, StatusCode::NOT_FOUND, "M_NOT_FOUND"))?;
    let mut response = served::respond(opened, &call.parts, None).await?;
    let policy = HeaderName::from_static("cross-origin-resource-policy");
    response
        .headers_mut()
        .insert(policy, HeaderValue::from_static("cross-origin"));
    Ok(response)
}
