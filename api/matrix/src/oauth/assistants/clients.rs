//! The clients of assistants. An id is the client's packed metadata, or the URL of a document that has it.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use quorate_service::auth::apps::{self, is_loopback};
use quorate_service::auth::assistants::shown_name;
use quorate_state_machine::UserId;
use quorate_state_machine::accounts::sessions::apps::App;
use reqwest::Url;
use serde::{Deserialize, Serialize};

use crate::call::{Call, Reply, parse_json};
use crate::error::Error;
use crate::oauth::clients::{ID_BYTES_MAX, invalid, parse, registered};
use crate::oauth::{pack, public_url, refusal, unpack};

/// A larger or slower document is refused.
const DOCUMENT_BYTES_MAX: usize = 16 << 10;
const DOCUMENT_TIMEOUT: Duration = Duration::from_secs(10);
/// A node fetches so many documents at once, and one for each user. A further one counts as failed.
const FETCHES_MAX: usize = 8;
/// The browser handles these schemes itself, or passes them on to a place that the person cannot see.
const REFUSED_SCHEMES: [&str; 16] = [
    "about",
    "blob",
    "data",
    "file",
    "filesystem",
    "ftp",
    "googlechrome",
    "googlechromes",
    "intent",
    "javascript",
    "mailto",
    "microsoft-edge",
    "vbscript",
    "view-source",
    "ws",
    "wss",
];

#[derive(Serialize, Deserialize)]
pub(super) struct Client {
    /// Only a document has one.
    #[serde(skip_serializing)]
    client_id: Option<String>,
    redirect_uris: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    client_name: Option<String>,
    /// The host from which the document came.
    #[serde(skip)]
    pub(super) publisher: Option<String>,
}

pub(crate) async fn register(call: &Call<'_>) -> Reply {
    let client = call.json::<Client>();
    let mut client = client.map_err(|_| invalid("`redirect_uris` is missing, or a field is malformed"))?;
    client.client_name = client.client_name.as_deref().and_then(shown_name);
    let id = pack(&client);
    check_length(&id)?;
    if client.redirect_uris.is_empty() || client.redirect_uris.iter().any(|uri| allowed(uri).is_none()) {
        let why = "a redirect URI must have https, be on localhost, or have a scheme of the app, and have no fragment";
        return Err(refusal("invalid_redirect_uri", why));
    }
    registered(&client, id, false)
}

impl Client {
    /// Call it only for a signed-in user, because it may fetch a URL.
    pub(super) async fn of(call: &Call<'_>, id: &str, user: UserId) -> Result<Self, Error> {
        check_length(id)?;
        match parse(id) {
            Some(url) => Self::fetch(call, id, &url, user).await,
            None => unpack(id).ok_or_else(|| refusal("invalid_client", "the client is not registered")),
        }
    }

    async fn fetch(call: &Call<'_>, id: &str, url: &Url, user: UserId) -> Result<Self, Error> {
        let failed = |why: &str| refusal("invalid_client", &format!("the client's metadata document {why}"));
        // A developer may run both the client and the server on their own machine.
        let is_local = is_loopback(url) && parse(&public_url(call)?).is_some_and(|own| is_loopback(&own));
        if !(url.scheme() == "https" || is_local) || url.path() == "/" || url.fragment().is_some() {
            return Err(failed("must have an https URL with a path, and without a fragment"));
        }
        let body = match download(call, id, user).await {
            Ok(body) => body,
            Err(why) => {
                let host = url.host_str();
                tracing::info!(host, why, "failed to fetch the metadata document of an assistant");
                let redirect = call.param("redirect_uri").unwrap_or_default();
                return Self::unpublished(url, redirect).ok_or_else(|| failed("could not be fetched"));
            }
        };
        let client = str::from_utf8(&body)
            .ok()
            .and_then(|text| parse_json::<Self>(text).ok());
        let client = client.filter(|client| client.client_id.as_deref() == Some(id));
        let client = client.ok_or_else(|| failed("is malformed, or names another `client_id`"))?;
        let publisher = url.host_str().map(str::to_owned);
        Ok(Self { publisher, ..client })
    }

    /// Stands in for a client whose document this node cannot get. It has no name, and no more than registering would give.
    fn unpublished(id: &Url, redirect_uri: &str) -> Option<Self> {
        let redirect = parse(redirect_uri)?;
        (is_loopback(&redirect) || redirect.origin() == id.origin()).then(|| Self {
            client_id: None,
            redirect_uris: vec![redirect_uri.to_owned()],
            client_name: None,
            publisher: None,
        })
    }

    /// Returns the URL if the client has named it. On loopback, any port will do (RFC 8252).
    pub(super) fn redirect(&self, uri: &str) -> Option<Url> {
        let without_port = |mut url: Url| {
            if is_loopback(&url) {
                url.set_port(None).ok()?;
            }
            Some(url)
        };
        let (url, wanted) = (allowed(uri)?, without_port(allowed(uri)?)?);
        let mut named = self.redirect_uris.iter().filter_map(|uri| without_port(parse(uri)?));
        named.any(|own| own == wanted).then_some(url)
    }

    /// Returns the app that gets its codes at this URL. It has a name.
    pub(super) fn app(&self, redirect: &Url) -> App {
        let mut app = apps::at(redirect, self.publisher.as_deref(), None);
        let name = self.client_name.as_deref().and_then(shown_name);
        app.name = name
            .or_else(|| shown_name(&app.address))
            .or_else(|| Some("unnamed".to_owned()));
        app
    }
}

/// Returns a document, or the reason for the log. A user must not learn from it which networks the node may reach.
async fn download(call: &Call<'_>, url: &str, user: UserId) -> Result<Vec<u8>, String> {
    let _turn = call
        .app
        .document_fetches
        .begin(user)
        .ok_or("too many documents are being fetched")?;
    let headers = HeaderMap::from_iter([(header::ACCEPT, HeaderValue::from_static("application/json"))]);
    let outgoing = &call.service.outgoing;
    let request = Box::pin(outgoing.request(Method::GET, url, headers, Vec::new(), DOCUMENT_BYTES_MAX));
    match tokio::time::timeout(DOCUMENT_TIMEOUT, request).await {
        Ok(Ok((head, body))) if head.status == StatusCode::OK => Ok(body),
        Ok(Ok((head, _))) => Err(format!("the status is {}", head.status)),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err("no answer in time".to_owned()),
    }
}

/// The users for whom a document is being fetched. The lock is held only to add or remove one.
#[derive(Default)]
pub(crate) struct Fetches(Mutex<BTreeSet<UserId>>);

struct Turn<'a>(&'a Fetches, UserId);

impl Fetches {
    fn begin(&self, user: UserId) -> Option<Turn<'_>> {
        let mut users = self.0.lock().expect("nothing panics while it holds the lock");
        (users.len() < FETCHES_MAX && users.insert(user)).then(|| Turn(self, user))
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let Self(Fetches(users), user) = self;
        users
            .lock()
            .expect("nothing panics while it holds the lock")
            .remove(user);
    }
}

fn check_length(id: &str) -> Result<(), Error> {
    match id.len() > ID_BYTES_MAX {
        true => Err(invalid("the name and the URIs of the client are too long")),
        false => Ok(()),
    }
}

/// Returns the URL if a code may be sent there.
fn allowed(uri: &str) -> Option<Url> {
    let url = parse(uri).filter(|url| url.fragment().is_none())?;
    // Schemes such as `x-safari-https` open a web site, although the consent would speak of an app.
    let is_of_app = !url.scheme().contains("http") && !REFUSED_SCHEMES.contains(&url.scheme());
    (url.scheme() == "https" || is_loopback(&url) || is_of_app).then_some(url)
}
