//! Routes that list the ways to sign in, that lead a browser through OpenID Connect, and that take its logouts.

use axum::response::Response;
use http::{HeaderValue, StatusCode, header};
use quorate_client::wire;
use quorate_service::auth::oidc::{self, Callback, FLOW_LIFETIME, RETURN_TO_BYTES_MAX, Start};
use quorate_service::auth::passkeys;
use quorate_service::error::Kind;
use quorate_service::trial;
use quorate_state_machine::Code;
use reqwest::Url;
use serde_json::json;

use crate::http::json::Object;
use crate::http::operation::{Operation, Parameter, RatePolicy};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

const RETURN_TO: Parameter = Parameter::optional(
    "return_to",
    || json!({"type": "string", "maxLength": RETURN_TO_BYTES_MAX, "description": "The limit is in bytes."}),
    "The page to which the browser returns after the sign-in. Its origin must be a node, `--public-url` or a \
     `--cors-origin`. Defaults to the cluster's own page. With the fragment `#matrix_app`, a Matrix app that the \
     user approves in the new session is renewed at the issuer.",
);
const CHALLENGE: Parameter = Parameter::optional(
    "challenge",
    || json!({"type": "string", "pattern": "^[A-Za-z0-9_-]{43}$"}),
    "The base64url-encoded SHA-256 of a random secret that the client keeps. To exchange the sign-in's ticket for \
     a session, the client must then send that secret as `verifier` to `POST /v1/sessions`.",
);
const ISSUER: &str = "The issuer's name, as `GET /v1/sign-in` lists it.";

quorate_client::endpoints! {
    BEGIN_SIGN_IN: GET "/v1/sign-in/{issuer}";
    FINISH_SIGN_IN: GET "/v1/sign-in/{issuer}/callback";
    LOG_OUT_BY_ISSUER: POST "/v1/sign-in/{issuer}/logout";
}

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Sessions")
        .add(
            Operation::probe(wire::LIST_SIGN_IN_METHODS, "List the ways to sign in").description("Needs no token."),
            methods,
        )
        .add(
            Operation::navigation(BEGIN_SIGN_IN, "Send a browser to an OpenID Connect provider")
                .description(
                    "The browser must open this route at `--public-url`, because the response sets a cookie that the \
                     callback needs.",
                )
                .segment::<String>("issuer", ISSUER)
                .query(&[RETURN_TO, CHALLENGE]),
            begin,
        )
        .add(
            Operation::navigation(
                FINISH_SIGN_IN,
                "Receive a browser that returns from an OpenID Connect provider",
            )
            .description(
                "Register this route at the provider as the redirect URI. It sends the browser to `return_to` \
                 with `#quorate_ticket=…`. `POST /v1/sessions` exchanges the ticket for a session, or says \
                 why the sign-in failed. Providers add their own query parameters, so unknown ones are \
                 ignored.",
            )
            .segment::<String>("issuer", ISSUER),
            callback,
        )
        .add(
            Operation::ephemeral(
                LOG_OUT_BY_ISSUER,
                "End the sessions of a person who has signed out at a provider",
            )
            .description(
                "Register this route at the provider as the back-channel logout URI. The body is a form with \
                 the field `logout_token`. An invalid or repeated token gets 400.",
            )
            .segment::<String>("issuer", ISSUER)
            .rate(RatePolicy::SignIn)
            .errors(&[Kind::from(Code::Conflict), Kind::CommitUnknown, Kind::DiskFull])
            .any_json(),
            log_out,
        )
}

async fn methods(call: Call) -> Result<Response, Problem> {
    call.params()?;
    let settings = call.app.settings();
    let public_url = settings.public_url.as_deref();
    // A trial cannot reach an issuer.
    let can_work = public_url.is_some() && !trial::is_active();
    let clients = settings.issuers.clients().filter(|_| can_work);
    let issuers = clients.map(|client| {
        Object::default()
            .field("name", &client.name)
            .field("label", &client.label)
            .field("url", &begin_url(public_url.unwrap_or_default(), &client.name))
    });
    let methods = Object::default()
        .field("sign_up", &settings.sign_up_open)
        .optional("public_url", public_url)
        .optional("passkey_domain", passkeys::relying_party(public_url).ok())
        .list("issuers", issuers);
    Ok(reply::object(StatusCode::OK, methods))
}

async fn begin(call: Call) -> Result<Response, Problem> {
    let (params, name) = (call.params()?, call.text("issuer")?);
    let challenge = params.get(CHALLENGE.name);
    if challenge.is_some_and(|text| !is_random_text(text)) {
        return Err(Problem::bad_request(
            "challenge must be a SHA-256 in base64url, without padding",
        ));
    }
    let settings = call.app.settings();
    if settings.public_url.is_none() && settings.issuers.clients().any(|client| client.name == name) {
        return Err(Problem::bad_request(
            "this login is off, because the setting public-url is missing",
        ));
    }
    let public_url = settings.public_url.as_deref().unwrap_or_default();
    // A browser keeps its value, so that sign-ins in several tabs do not disturb each other.
    let browser = cookie(&call, public_url).map_or_else(oidc::random_text, str::to_owned);
    let start = Start {
        name: &name,
        callback: callback_url(public_url, &name),
        return_to: params.get(RETURN_TO.name).unwrap_or(public_url),
        challenge,
        browser: &browser,
    };
    let url = oidc::begin(&call.app, &call.anonymous()?, start).await?;
    let ((name, secure), age_s) = (cookie_kind(public_url), FLOW_LIFETIME.as_secs());
    let cookie = format!("{name}={browser}; Max-Age={age_s}; Path=/; HttpOnly; SameSite=Lax{secure}");
    let cookie = HeaderValue::try_from(cookie).expect("the cookie is visible ASCII");
    Ok(see_other(&url).with(header::SET_COOKIE, cookie))
}

async fn callback(call: Call) -> Result<Response, Problem> {
    let name = call.text("issuer")?;
    let settings = call.app.settings();
    let public_url = settings.public_url.as_deref().unwrap_or_default();
    let mut query = Url::parse("http://node/").expect("this is a URL");
    query.set_query(call.parts.uri.query());
    let callback = Callback {
        name: &name,
        callback: callback_url(public_url, &name),
        query: query.query_pairs().into_owned().collect(),
        browser: cookie(&call, public_url),
    };
    Ok(see_other(&oidc::finish(&call.app, &call.anonymous()?, callback).await?))
}

async fn log_out(call: Call) -> Result<Response, Problem> {
    call.params()?;
    let name = call.text("issuer")?;
    oidc::log_out(&call.app, &call.anonymous()?, &name, &call.body).await?;
    Ok(reply::json(StatusCode::OK, &json!({}))?.uncached())
}

fn begin_url(public_url: &str, name: &str) -> String {
    format!("{public_url}/v1/sign-in/{name}")
}

fn callback_url(public_url: &str, name: &str) -> String {
    format!("{}/callback", begin_url(public_url, name))
}

/// Returns the cookie's name and its last attribute. With the prefix, no other host of the domain can set the cookie.
fn cookie_kind(public_url: &str) -> (&'static str, &'static str) {
    match public_url.starts_with("https:") {
        true => ("__Host-quorate-sign-in", "; Secure"),
        false => ("quorate-sign-in", ""),
    }
}

/// Returns the value that identifies the browser. Other sites of the domain may add cookies that are not ASCII.
fn cookie<'a>(call: &'a Call, public_url: &str) -> Option<&'a str> {
    let (name, _) = cookie_kind(public_url);
    let lines = call.parts.headers.get_all(header::COOKIE).iter();
    let pairs = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let mut values = pairs.filter_map(|pair| str::from_utf8(pair).ok()?.trim().strip_prefix(name)?.strip_prefix('='));
    values.find(|value| is_random_text(value))
}

/// Returns whether the text is 32 bytes in base64url.
fn is_random_text(text: &str) -> bool {
    text.len() == 43
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

fn see_other(url: &Url) -> Response {
    reply::empty(StatusCode::SEE_OTHER)
        .with_location(url.as_str())
        .uncached()
        .with(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"))
}
