//! Serves the web page, which has a chat for users and administration for admins. Also serves the JavaScript client, so
//! that a first program needs only a node. Both are built in `api/web` and compiled into the binary.

use std::collections::HashMap;
use std::io::Read;
use std::sync::{LazyLock, OnceLock};

use axum::response::Response;
use flate2::Compression;
use flate2::bufread::GzEncoder;
use http::StatusCode;
use http::header::{self, HeaderName, HeaderValue};
use include_dir::{Dir, File, include_dir};
use quorate_service::error::Kind;
use quorate_state_machine::Code;
use xxhash_rust::xxh3::xxh3_64;

use super::Table;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;

/// The HTML of the page. The page talks to the node that served it, and switches to another node if that one fails.
const INDEX: &str = include_str!("../../web/dist/index.html");
/// The place in the HTML where the client URLs of all nodes are inserted.
const NODES: &str = r#"name="quorate-nodes" content=""#;
/// The place in the HTML that says whether the node is a trial.
const TRIAL: &str = r#"name="quorate-trial" content=""#;
const SERVICE_WORKER_ALLOWED: HeaderName = HeaderName::from_static("service-worker-allowed");

static DIST: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/web/dist");
static ASSETS: LazyLock<HashMap<&str, Asset>> = LazyLock::new(|| DIST.files().filter_map(Asset::of).collect());

struct Asset {
    media_type: &'static str,
    content: &'static [u8],
    /// It is weak, because it stands for the content with and without compression.
    etag: HeaderValue,
    gzipped: OnceLock<Vec<u8>>,
}

impl Asset {
    fn of(file: &'static File<'static>) -> Option<(&'static str, Self)> {
        let (name, content) = (file.path().to_str()?, file.contents());
        let asset = Self {
            media_type: media_type(name)?,
            content,
            etag: HeaderValue::try_from(format!("W/\"{:016x}\"", xxh3_64(content))).ok()?,
            gzipped: OnceLock::new(),
        };
        Some((name, asset))
    }

    fn gzipped(&self) -> &[u8] {
        self.gzipped.get_or_init(|| {
            let mut gzipped = Vec::new();
            let mut encoder = GzEncoder::new(self.content, Compression::default());
            encoder.read_to_end(&mut gzipped).expect("reading memory cannot fail");
            gzipped
        })
    }
}

/// Returns `None` for HTML, which only `/` serves, because it needs a Content-Security-Policy.
fn media_type(name: &str) -> Option<&'static str> {
    Some(match name.rsplit('.').next()? {
        "js" | "mjs" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "json" => "application/json",
        "png" => "image/png",
        "svg" => "image/svg+xml",
        "txt" => "text/plain; charset=utf-8",
        _ => return None,
    })
}

/// Returns the name under which the HTML refers to a file, such as `app-HASH.js` for `app.js`.
fn hashed_name(name: &str) -> Option<&'static str> {
    let (stem, extension) = name.split_once('.')?;
    let mut names = INDEX.split('"').filter_map(|text| text.strip_prefix("page/"));
    names.find(|name| name.starts_with(stem) && name.ends_with(extension))
}

quorate_client::endpoints! {
    PAGE: GET "/";
    PAGE_SCRIPT: GET "/page/app.js";
    PAGE_WORKER: GET "/page/worker.js";
    PAGE_STYLE: GET "/page/app.css";
    PAGE_ICON: GET "/page/icon.svg";
    CLIENT_SCRIPT: GET "/client.mjs";
    PAGE_FILE: GET "/page/{asset}";
}

pub(super) fn routes(mut table: Table) -> Table {
    table = table.section("Page").add(
        Operation::probe(PAGE, "The chat page for browsers").text("text/html; charset=utf-8"),
        index,
    );
    for (endpoint, summary) in [
        (PAGE_SCRIPT, "The page's script"),
        (PAGE_WORKER, "The page's service worker"),
        (PAGE_STYLE, "The page's style sheet"),
        (PAGE_ICON, "The page's icon"),
        (
            CLIENT_SCRIPT,
            "The client for JavaScript: a module for browsers and Node.js",
        ),
    ] {
        let name = endpoint.path.rsplit('/').next().unwrap_or_default();
        let name = hashed_name(name).unwrap_or(name);
        let operation = Operation::probe(endpoint, summary).asset(media_type(name).expect("the type is listed"));
        table = table.add(operation, move |call: Call| async move { asset(&call, name) });
    }
    table.add(
        Operation::probe(PAGE_FILE, "Any other file that the chat page loads")
            .segment::<String>("asset", "The file's name, which differs between builds.")
            .asset("*/*"),
        async |call: Call| asset(&call, &call.text("asset")?),
    )
}

/// Ignores the query string, because mail programs and other sites append parameters to links.
async fn index(call: Call) -> Result<Response, Problem> {
    let urls = match call.app.hides_node_urls {
        true => Vec::new(),
        false => call.app.replica.client_urls(),
    };
    // In a policy, an `http` or `https` URL does not allow a WebSocket to the same host.
    let sockets: Vec<String> = urls.iter().map(|url| url.replacen("http", "ws", 1)).collect();
    let (nodes, sockets) = (urls.join(" "), sockets.join(" "));
    let policy = format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; manifest-src 'self'; img-src 'self' data: {nodes}; \
         media-src 'self' {nodes}; connect-src 'self' {nodes} {sockets}; base-uri 'none'; form-action 'none'; \
         frame-ancestors 'none'"
    );
    // No escaping is needed, because a node's URL contains no special HTML characters.
    let mut html = INDEX.replacen(NODES, &format!("{NODES}{nodes}"), 1);
    if quorate_service::trial::is_active() {
        html = html.replacen(TRIAL, &format!("{TRIAL}true"), 1);
    }
    let policy = HeaderValue::try_from(policy)
        .map_err(|_| Problem::internal("the URL of a node is not a valid header value", false))?;
    let response = with_type(reply::plain(StatusCode::OK, html), "text/html; charset=utf-8");
    Ok(response.with(header::CONTENT_SECURITY_POLICY, policy))
}

fn asset(call: &Call, name: &str) -> Result<Response, Problem> {
    call.params()?;
    let missing = || Problem::new(Kind::Refused(Code::NotFound), "this build of the page has no such file");
    let asset = ASSETS.get(name).ok_or_else(missing)?;
    let items = |name| {
        let values = call.parts.headers.get_all(name).into_iter();
        values.flat_map(|value| value.to_str().unwrap_or_default().split(',').map(str::trim))
    };
    let response = if items(header::IF_NONE_MATCH).any(|etag| asset.etag == etag) {
        reply::empty(StatusCode::NOT_MODIFIED)
    } else if items(header::ACCEPT_ENCODING).any(|encoding| encoding == "gzip") {
        with_type(reply::plain(StatusCode::OK, asset.gzipped()), asset.media_type)
            .with(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"))
    } else {
        with_type(reply::plain(StatusCode::OK, asset.content), asset.media_type)
    };
    Ok(response
        .with(header::ETAG, asset.etag.clone())
        .with(header::VARY, HeaderValue::from_static("accept-encoding"))
        // A worker lies in `page/`, but serves the page above it. A relative path also holds below a proxy's prefix.
        .with(SERVICE_WORKER_ALLOWED, HeaderValue::from_static("../")))
}

/// Also sets `no-cache`, because another build of the node serves different files.
fn with_type(response: Response, media_type: &'static str) -> Response {
    response
        .with(header::CONTENT_TYPE, HeaderValue::from_static(media_type))
        .with(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"))
        .with(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"))
}
