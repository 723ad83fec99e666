//! Serves the web page, which has a chat for users and a cluster view for admins. Also serves the JavaScript client, so
//! that a first program needs only a node. Both are built in `api/web` and compiled into the binary.

use axum::response::Response;
use http::StatusCode;
use http::header::{self, HeaderValue};

use super::Table;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;

/// The HTML of the page. The page talks to the node that served it, and switches to another node if that one fails.
const INDEX: &str = include_str!("../../web/dist/index.html");
/// The place in the HTML where the client URLs of all nodes are inserted.
const NODES: &str = r#"name="quorate-nodes" content=""#;

pub(super) fn routes(mut table: Table) -> Table {
    table = table.section("Page").add(
        Operation::probe("/", "page", "The chat page for browsers").text("text/html; charset=utf-8"),
        index,
    );
    for (path, id, summary, media_type, content) in [
        (
            "/page/app.js",
            "pageScript",
            "The page's script",
            "text/javascript; charset=utf-8",
            include_str!("../../web/dist/app.js"),
        ),
        (
            "/page/worker.js",
            "pageWorker",
            "The page's service worker, which shows notifications",
            "text/javascript; charset=utf-8",
            include_str!("../../web/dist/worker.js"),
        ),
        (
            "/page/app.css",
            "pageStyle",
            "The page's style sheet",
            "text/css; charset=utf-8",
            include_str!("../../web/dist/app.css"),
        ),
        (
            "/page/icon.svg",
            "pageIcon",
            "The page's icon",
            "image/svg+xml",
            include_str!("../../web/dist/icon.svg"),
        ),
        (
            "/client.mjs",
            "clientScript",
            "The client for JavaScript: a module for browsers and Node.js",
            "text/javascript; charset=utf-8",
            include_str!("../../web/dist/client.mjs"),
        ),
    ] {
        table = table.add(
            Operation::probe(path, id, summary).text(media_type),
            move |call: Call| async move {
                call.params()?;
                Ok::<_, Problem>(asset(media_type, content.to_owned()))
            },
        );
    }
    table
}

pub(super) async fn index(call: Call) -> Result<Response, Problem> {
    call.params()?;
    let nodes = call.app.replica.client_urls().join(" ");
    let policy = format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data: {nodes}; \
         media-src 'self' {nodes}; connect-src 'self' {nodes}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    );
    // No escaping is needed, because a node's URL contains no special HTML characters.
    let html = INDEX.replacen(NODES, &format!("{NODES}{nodes}"), 1);
    let policy = HeaderValue::try_from(policy)
        .map_err(|_| Problem::internal("the URL of a node is not a valid header value", false))?;
    Ok(asset("text/html; charset=utf-8", html).with(header::CONTENT_SECURITY_POLICY, policy))
}

/// Builds the response for an asset. It sets `no-cache`, because another build of the node serves different assets.
fn asset(media_type: &'static str, content: String) -> Response {
    reply::plain(StatusCode::OK, content)
        .with(header::CONTENT_TYPE, HeaderValue::from_static(media_type))
        .with(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"))
        .with(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"))
}
