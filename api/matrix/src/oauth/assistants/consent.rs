//! The authorization request of an assistant. The chat page signs the person in, and asks what the assistant may do.

use quorate_service::auth::oidc;
use quorate_service::replica::Level;
use quorate_state_machine::accounts::sessions::apps::App;
use quorate_state_machine::accounts::sessions::assistants::CHOSEN_ROOMS_MAX;
use quorate_state_machine::matrix::ApproveAssistant;
use quorate_state_machine::{UserId, WhoAmI};
use reqwest::Url;
use serde::Deserialize;
use serde_json::json;

use super::clients::Client;
use super::{WRONG_RESOURCE, is_resource};
use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::oauth::consent::{Grant, Problem, callback, check, hash_of, param};
use crate::oauth::{approve, pack, public_url, refusal};

/// A request whose client and redirect URI are valid.
struct Asked {
    user: UserId,
    app: App,
    publisher: Option<String>,
    redirect: Url,
    problem: Option<Problem>,
}

/// What the person allows.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Choice {
    write: bool,
    rooms: Rooms,
    /// The name that the person was shown. A document may have changed since.
    name: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Rooms {
    Chosen(Vec<String>),
    Word(String),
}

/// Tells the page who asks, and where a refusal goes.
pub(crate) async fn describe(call: &Call<'_>) -> Reply {
    let asked = Asked::of(call).await?;
    let (error, text) = asked.problem.unwrap_or(("access_denied", "the user did not agree"));
    let result = [
        ("error", error),
        ("error_description", text),
        ("iss", &public_url(call)?),
    ];
    reply(json!({
        "name": asked.app.name,
        "address": asked.app.address,
        "publisher": asked.publisher,
        "scheme": asked.redirect.scheme(),
        "host": asked.redirect.host_str(),
        "wants_write": wants_write(call),
        "rooms_max": CHOSEN_ROOMS_MAX,
        "problem": asked.problem.map(|_| text),
        "cancel": callback(call, &asked.redirect, &result),
    }))
}

/// Records the caller's consent, and answers with the URL that gives the client its code.
pub(crate) async fn give(call: &Call<'_>) -> Reply {
    let Choice { write, rooms, name } = call.json()?;
    let rooms = match rooms {
        Rooms::Chosen(names) => Some(names),
        Rooms::Word(word) if word == "all" => None,
        Rooms::Word(_) => return Err(Error::invalid("`rooms` must be a list of names, or \"all\"")),
    };
    let asked = Asked::of(call).await?;
    if let Some((code, text)) = asked.problem {
        return Err(refusal(code, text));
    }
    if name.is_some() && name != asked.app.name {
        return Err(Error::invalid("the assistant's name has changed: reload the page"));
    }
    let may_write = write && wants_write(call);
    let code = pack(&Grant {
        user: asked.user.0,
        device: "assistant".to_owned(),
        scope: if may_write { "read write" } else { "read" }.to_owned(),
        nonce: None,
        secret: oidc::random_text(),
    });
    let [id, uri, challenge] = ["client_id", "redirect_uri", "code_challenge"].map(|name| param(call, name));
    let approval = ApproveAssistant {
        code: hash_of(call, &code, id, uri, challenge),
        app: asked.app,
        may_write,
        rooms,
        idle_ms: call.service.settings().session_ttl_ms,
    };
    approve(call, approval).await?;
    let result = [("code", code.as_str()), ("iss", &public_url(call)?)];
    reply(json!({ "redirect": callback(call, &asked.redirect, &result) }))
}

impl Asked {
    async fn of(call: &Call<'_>) -> Result<Self, Error> {
        let me = call.query(call.context()?, Level::Linearizable, || WhoAmI).await?;
        let client = Client::of(call, param(call, "client_id"), me.id).await?;
        let unknown = || refusal("invalid_request", "the client has not registered this `redirect_uri`");
        let redirect = client.redirect(param(call, "redirect_uri")).ok_or_else(unknown)?;
        let app = client.app(&redirect);
        let elsewhere = (!is_resource(call, call.param("resource"))).then_some(("invalid_target", WRONG_RESOURCE));
        Ok(Self {
            user: me.id,
            problem: check(call, app.address.clone()).await?.err().or(elsewhere),
            app,
            publisher: client.publisher,
            redirect,
        })
    }
}

/// A client that names neither of our scopes leaves the choice to the person.
fn wants_write(call: &Call<'_>) -> bool {
    let has = |scope| param(call, "scope").split(' ').any(|word| word == scope);
    has("write") || !has("read")
}
