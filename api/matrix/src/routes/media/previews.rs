//! Previews of links, in the terms of Open Graph.

use http::StatusCode;
use quorate_service::previews::requested;
use quorate_state_machine::matrix::ids;
use serde_json::json;

use crate::call::{Call, Reply, reply};
use crate::error::Error;

pub(crate) async fn get(call: &Call<'_>) -> Reply {
    let (user, is_on) = call
        .read(false, |state| Ok((state.me(), state.has_link_previews()?)))
        .await?;
    if !is_on {
        let text = "previews of links are off: an admin can run `quorate previews on`";
        return Err(Error::new(StatusCode::NOT_FOUND, "M_UNRECOGNIZED", text));
    }
    let link = call
        .param("url")
        .ok_or_else(|| Error::bad_request("M_MISSING_PARAM", "`url` is missing"))?;
    let found = requested::get(call.service, call.context()?, user, link).await?;
    let (preview, picture) =
        found.ok_or_else(|| Error::new(StatusCode::BAD_GATEWAY, "M_UNKNOWN", "the link has no preview"))?;
    let mut body = json!({ "og:title": preview.title });
    for (name, text) in [("og:description", preview.description), ("og:site_name", preview.site)] {
        if let Some(text) = text {
            body[name] = text.into();
        }
    }
    if let Some(file) = picture {
        body["og:image"] = ids::media_uri(file.id, call.server_name).into();
        body["og:image:type"] = file.media_type.into();
        body["matrix:image:size"] = file.content.bytes.into();
        if let Some((width, height)) = file.pixels {
            body["og:image:width"] = width.into();
            body["og:image:height"] = height.into();
        }
    }
    reply(body)
}
