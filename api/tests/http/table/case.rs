//! One case in the table of error tests: a request, any fault of the node at that time, and the expected error
//! response.

use std::fmt;

use axum::body::Body;
use http::Request;
use quorate_api::Limits;
use quorate_service::replica::{AdminError, NodeStatus, ReplicaError};

use super::fixture::Fixture;
use crate::accounts::identities;
use crate::harness::request;

#[derive(Clone)]
pub(super) struct Case {
    pub(super) status: u16,
    pub(super) code: &'static str,
    pub(super) request: RequestSpec,
    pub(super) fault: Fault,
    /// A lower-case word that the error's `detail` must contain.
    pub(super) detail_word: String,
}

/// The parts of a request, in a form that is easy to modify.
#[derive(Clone)]
pub(super) struct RequestSpec {
    pub(super) method: String,
    /// Path and query.
    pub(super) target: String,
    pub(super) headers: Vec<(String, String)>,
    pub(super) body: Option<Vec<u8>>,
}

/// A condition of the node, rather than of the request, that causes the refusal.
#[derive(Clone)]
pub(super) enum Fault {
    Nothing,
    /// The node requires authentication.
    Enforced,
    /// A limit is reached. Holds the limit's name and a function that lowers it.
    Bound(&'static str, fn(&mut Limits)),
    /// The caller has exhausted the rate limit.
    Limited,
    /// The body never arrives.
    SlowBody,
    Read(ReplicaError),
    Write(ReplicaError),
    Admin(AdminError),
    Status(fn(&mut NodeStatus)),
}

impl Case {
    pub(super) fn new(status: u16, code: &'static str, ask: RequestSpec) -> Self {
        Self {
            status,
            code,
            request: ask,
            fault: Fault::Nothing,
            detail_word: String::new(),
        }
    }

    pub(super) fn with_detail(self, says: &str) -> Self {
        let says = says.to_owned();
        Self {
            detail_word: says,
            ..self
        }
    }

    pub(super) fn with(self, fault: Fault) -> Self {
        Self { fault, ..self }
    }
}

impl RequestSpec {
    pub(super) fn path(&self) -> &str {
        self.target.split('?').next().unwrap()
    }

    /// Returns whether this is a sign-in or a password reset, which need no authenticated caller.
    pub(super) fn is_sign_in(&self) -> bool {
        match self.method.as_str() {
            "POST" => self.path() == "/v1/sessions",
            "PUT" => self.path().starts_with("/v1/users/") && self.path().ends_with("/password"),
            _ => false,
        }
    }

    pub(super) fn header(mut self, name: &str, value: &str) -> Self {
        self.headers.push((name.to_owned(), value.to_owned()));
        self
    }

    pub(super) fn without(mut self, header: &str) -> Self {
        self.headers.retain(|(name, _)| name != header);
        self
    }

    pub(super) fn replace_header(self, header: &str, value: &str) -> Self {
        self.without(header).header(header, value)
    }

    /// Makes this user the caller. The user need not exist.
    pub(super) fn by_user(self, user: &str) -> Self {
        self.without("authorization").replace_header("x-quorate-user", user)
    }

    pub(super) fn with_token(self, authorization: &str) -> Self {
        self.without("x-quorate-user")
            .replace_header("authorization", authorization)
    }

    pub(super) fn with_target(self, target: String) -> Self {
        Self { target, ..self }
    }

    /// Replaces a text in the target and in the body.
    pub(super) fn replace(self, old: &str, new: &str) -> Self {
        let target = self.target.replace(old, new);
        let body = self
            .body
            .map(|body| String::from_utf8(body).unwrap().replace(old, new).into());
        Self { target, body, ..self }
    }

    /// Appends a `name=value` pair to the query.
    pub(super) fn query(self, pair: &str) -> Self {
        let sign = if self.target.contains('?') { '&' } else { '?' };
        let target = format!("{}{sign}{pair}", self.target);
        self.with_target(target)
    }

    pub(super) fn body(self, body: impl Into<Vec<u8>>) -> Self {
        let body = Some(body.into());
        Self { body, ..self }.replace_header("content-type", "application/json")
    }

    pub(super) fn to_request(&self, slow: bool) -> Request<Body> {
        let headers = self.headers.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let mut headers: Vec<_> = headers.collect();
        headers.push(("x-request-id", "row"));
        let body = match &self.body {
            _ if slow => Body::from_stream(futures::stream::pending::<Result<Vec<u8>, std::io::Error>>()),
            Some(body) => body.clone().into(),
            None => Body::empty(),
        };
        request(&self.method, &self.target, &headers, body)
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RequestSpec {
            method,
            target,
            headers,
            body,
        } = &self.request;
        write!(
            f,
            "{} {} for {method} {target:.200} {headers:?}",
            self.status, self.code
        )?;
        if let Some(body) = body {
            write!(f, " {:.200}", String::from_utf8_lossy(body))?;
        }
        match &self.fault {
            Fault::Nothing => Ok(()),
            Fault::Enforced => f.write_str(", accounts enforced"),
            Fault::Bound(bound, _) => write!(f, ", {bound} at their bound"),
            Fault::Limited => f.write_str(", rate used up"),
            Fault::SlowBody => f.write_str(", a slow body"),
            Fault::Read(error) | Fault::Write(error) => write!(f, ", {error:?}"),
            Fault::Admin(error) => write!(f, ", {error:?}"),
            Fault::Status(_) => f.write_str(", another status"),
        }
    }
}

/// Parses one case from each line: `STATUS [CODE] CALLER[,HEADER:VALUE]… METHOD TARGET [BODY]`.
pub(super) fn parse(text: &'static str, with_code: bool, world: &Fixture) -> Vec<Case> {
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let cases = lines.flat_map(|line| {
        let mut rest = line;
        let mut word = || {
            let (word, after) = rest.split_once(' ').unwrap_or((rest, ""));
            rest = after.trim_start();
            word
        };
        let status = word().parse().unwrap();
        let code = if with_code { word() } else { "" };
        let (who, method, target) = (word(), word(), word());
        let mut ask = RequestSpec {
            method: method.to_owned(),
            target: filled(target, world),
            headers: Vec::new(),
            body: None,
        };
        let mut headers = who.split(',');
        ask = match headers.next().unwrap() {
            "root" => ask,
            "session" => ask.with_token(&format!("Bearer {}", world.session)),
            user => ask.by_user(user),
        };
        for header in headers {
            let (name, value) = header.split_once(':').unwrap();
            ask = ask.header(name, value);
        }
        if !rest.is_empty() {
            ask = ask.body(filled(rest, world));
        }
        // The user routes also exist under `/api`, so test both.
        let again = ask
            .target
            .strip_prefix("/v1/users")
            .filter(|rest| rest.matches('/').count() < 2)
            .map(|rest| format!("/api/users{rest}"));
        let again = again.map(|target| ask.clone().with_target(target));
        [Some(ask), again]
            .into_iter()
            .flatten()
            .map(move |ask| Case::new(status, code, ask))
    });
    cases.collect()
}

/// Expands the placeholders for values that are too long to write out, or are known only at run time.
fn filled(text: &str, world: &Fixture) -> String {
    // Placeholders are in capitals, and most texts have none.
    if !text.bytes().any(|byte| byte.is_ascii_uppercase()) {
        return text.to_owned();
    }
    let has_secret = text.contains("JWT") || text.contains("APPLEKEY");
    let mut text = text
        .replace("TOKEN", &world.held_token.to_string())
        .replace("SESSION", &world.session_number.to_string())
        .replace("INVITE", &world.invite.to_string())
        .replace("ASSISTANT", &world.assistant.to_string())
        .replace("BOTKEY", &world.key.to_string())
        .replace("PASSKEY", &world.passkey.to_string())
        .replace("FILE", &world.file)
        .replace("DELIVERY", &world.delivery)
        .replace("RESET", &world.password_token)
        .replace("DELETION", &world.deletion.to_string())
        .replace("REPORT", &world.report.to_string())
        .replace("LATE", &world.late_token.to_string());
    if text.contains("MEMBERS1001") {
        let names: Vec<_> = (0..1001).map(|n| format!("\"u{n}\"")).collect();
        text = text.replace("MEMBERS1001", &names.join(","));
    }
    text = text.replace("MESSAGES1001", &[r#"{"text":"t"}"#; 1001].join(","));
    let operation = r#"{"method":"PUT","path":"/v1/rooms/hall/messages/1/pin"}"#;
    text = text.replace("OPERATIONS129", &[operation; 129].join(","));
    while let Some((before, after)) = text.split_once('X') {
        let digits = after.len() - after.trim_start_matches(|c: char| c.is_ascii_digit()).len();
        let (count, after) = after.split_at(digits);
        text = format!("{before}{}{after}", "x".repeat(count.parse().unwrap()));
    }
    if !has_secret {
        return text;
    }
    // Replace these last, because a token or a key may contain the letters of other placeholders.
    text.replace("JWT", &identities::jwt("chief"))
        .replace("APPLEKEY", &world.apple_key)
}
