//! Routes that serve the API reference as an OpenAPI document and as an HTML page.

use std::sync::Arc;

use http::StatusCode;
use http::header::{self, HeaderValue};

use super::Table;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::openapi::DOCS_POLICY;

quorate_client::endpoints! {
    OPENAPI: GET "/openapi.json";
    DOCS: GET "/docs";
}

pub(super) fn routes(table: Table) -> Table {
    let (document, page) = (Arc::clone(&table.description), Arc::clone(&table.description));
    table
        .section("Description")
        .add(
            Operation::probe(OPENAPI, "Get this API's OpenAPI 3.1 document").any_json(),
            move |call: Call| {
                let document = Arc::clone(&document);
                async move {
                    call.params()?;
                    Ok::<_, Problem>(
                        reply::plain(StatusCode::OK, document.json())
                            .with(header::CONTENT_TYPE, HeaderValue::from_static("application/json")),
                    )
                }
            },
        )
        .add(
            Operation::probe(DOCS, "Get the API reference as HTML").text("text/html; charset=utf-8"),
            move |call: Call| {
                let page = Arc::clone(&page);
                async move {
                    call.params()?;
                    Ok::<_, Problem>(
                        reply::plain(StatusCode::OK, page.html())
                            .with(
                                header::CONTENT_TYPE,
                                HeaderValue::from_static("text/html; charset=utf-8"),
                            )
                            .with(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(DOCS_POLICY)),
                    )
                }
            },
        )
}
