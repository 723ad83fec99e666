//! The specification's error responses.

use axum::Json;
use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode, header};
use quorate_service::error::{Cause, Error as ServiceError, Kind, truncate_detail};
use quorate_state_machine::{Code, Rejection};
use serde_json::{Value, json};

pub(crate) const UNKNOWN_TOKEN: &str = "M_UNKNOWN_TOKEN";

#[derive(Debug, Clone)]
pub(crate) struct Error {
    status: StatusCode,
    pub(crate) code: &'static str,
    text: String,
    retry_after_s: Option<u64>,
    closes_connection: bool,
    /// The code of the rules' refusal, for routes that report it in their own way.
    pub(crate) refusal: Option<Code>,
    pub(crate) cause: Option<Cause>,
    /// Further fields of the body.
    fields: Vec<(&'static str, Value)>,
}

impl Error {
    pub(crate) fn new(status: StatusCode, code: &'static str, text: impl std::fmt::Display) -> Self {
        Self {
            status,
            code,
            text: truncate_detail(text),
            retry_after_s: None,
            closes_connection: false,
            refusal: None,
            cause: None,
            fields: Vec::new(),
        }
    }

    pub(crate) fn bad_request(code: &'static str, text: impl std::fmt::Display) -> Self {
        Self::new(StatusCode::BAD_REQUEST, code, text)
    }

    pub(crate) fn invalid(text: impl std::fmt::Display) -> Self {
        Self::bad_request("M_INVALID_PARAM", text)
    }

    pub(crate) fn forbidden(text: &str) -> Self {
        Self::new(StatusCode::FORBIDDEN, "M_FORBIDDEN", text)
    }

    pub(crate) fn not_found(text: &str) -> Self {
        Self::new(StatusCode::NOT_FOUND, "M_NOT_FOUND", text)
    }

    pub(crate) fn unavailable(text: &str) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "M_UNKNOWN", text)
    }

    /// Returns whether the node or the cluster could not answer now.
    pub(crate) fn is_temporary(&self) -> bool {
        matches!(self.status.as_u16(), 429 | 503 | 504)
    }

    pub(crate) fn with(mut self, name: &'static str, value: impl Into<Value>) -> Self {
        self.fields.push((name, value.into()));
        self
    }

    /// Adds advice to the text.
    pub(crate) fn with_hint(self, hint: &str) -> Self {
        let text = format!("{}; {hint}", self.text);
        Self { text, ..self }
    }

    /// Gives a refusal with this code another status and error code.
    pub(crate) fn on(self, refusal: Code, status: StatusCode, code: &'static str) -> Self {
        match self.refusal == Some(refusal) {
            true => Self { status, code, ..self },
            false => self,
        }
    }
}

impl From<ServiceError> for Error {
    fn from(error: ServiceError) -> Self {
        use StatusCode as S;
        let (status, code) = match error.kind {
            // Clients delete their keys if the token is unknown, so a suspension must not look like that.
            _ if error.cause == Some(Cause::Suspended) => (S::FORBIDDEN, "M_USER_SUSPENDED"),
            Kind::Refused(Code::Unauthenticated) => (S::UNAUTHORIZED, UNKNOWN_TOKEN),
            Kind::Refused(Code::NotFound) => (S::NOT_FOUND, "M_NOT_FOUND"),
            Kind::Refused(Code::Forbidden | Code::NotAMember | Code::Banned | Code::Conflict) => {
                (S::FORBIDDEN, "M_FORBIDDEN")
            }
            Kind::Refused(Code::RateLimited) => (S::TOO_MANY_REQUESTS, "M_LIMIT_EXCEEDED"),
            Kind::Refused(Code::TooLarge) | Kind::TooLarge => (S::PAYLOAD_TOO_LARGE, "M_TOO_LARGE"),
            Kind::Refused(Code::BadRequest) => (S::BAD_REQUEST, "M_BAD_JSON"),
            Kind::Refused(_) | Kind::BadRequest | Kind::UnsupportedMediaType => (S::BAD_REQUEST, "M_INVALID_PARAM"),
            Kind::NoRoute => (S::NOT_FOUND, "M_UNRECOGNIZED"),
            Kind::MethodNotAllowed => (S::METHOD_NOT_ALLOWED, "M_UNRECOGNIZED"),
            Kind::BodyTimeout => (S::REQUEST_TIMEOUT, "M_UNKNOWN"),
            Kind::RangeNotSatisfiable => (S::RANGE_NOT_SATISFIABLE, "M_UNKNOWN"),
            Kind::Overloaded | Kind::NoLeader | Kind::NotReady | Kind::ShuttingDown => {
                (S::SERVICE_UNAVAILABLE, "M_UNKNOWN")
            }
            Kind::CommitUnknown => (S::GATEWAY_TIMEOUT, "M_UNKNOWN"),
            Kind::DiskFull => (S::INSUFFICIENT_STORAGE, "M_UNKNOWN"),
            Kind::Internal => (S::INTERNAL_SERVER_ERROR, "M_UNKNOWN"),
        };
        Self {
            retry_after_s: error.retry_after_s,
            closes_connection: error.closes_connection,
            refusal: error.refusal_code(),
            cause: error.cause,
            ..Self::new(status, code, error.detail)
        }
    }
}

impl From<Rejection> for Error {
    fn from(rejection: Rejection) -> Self {
        ServiceError::refused(rejection).into()
    }
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        let mut body = json!({ "errcode": self.code, "error": self.text });
        for (name, value) in self.fields {
            body[name] = value;
        }
        let is_temporary = matches!(
            self.status,
            StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE
        );
        let wait_s = self.retry_after_s.or(is_temporary.then_some(1));
        if let Some(wait_s) = wait_s {
            body["retry_after_ms"] = wait_s.saturating_mul(1000).into();
        }
        let mut response = (self.status, Json(body)).into_response();
        let headers = response.headers_mut();
        headers.extend(wait_s.map(|wait_s| (header::RETRY_AFTER, HeaderValue::from(wait_s))));
        if self.closes_connection {
            headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        response
    }
}
