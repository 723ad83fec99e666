//! The listener for `/metrics` at an address of its own. It speaks plain HTTP, needs no token, and serves nothing else.

use std::convert::Infallible;
use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::response::{IntoResponse, Response};
use http::{Method, Request, StatusCode, header};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use quorate_client::wire::METRICS;
use quorate_service::Service;
use quorate_service::metrics::Metrics;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;

use super::ACCEPT_RETRY_AFTER;

/// The maximum number of open connections. Further ones wait in the kernel's backlog.
const CONNECTIONS_MAX: usize = 16;
/// How long a connection may take for its one request and the response.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(5);

/// Serves the metrics until the future is dropped. It does not keep the service alive.
pub async fn serve_metrics(listener: TcpListener, service: Weak<Service>) {
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
        match listener.accept().await {
            Ok((socket, _)) => {
                let service = service.clone();
                tokio::spawn(async move {
                    serve_connection(socket, &service).await;
                    drop(slot);
                });
            }
            Err(error) => {
                tracing::warn!(%error, "failed to accept a connection at the metrics address");
                tokio::time::sleep(ACCEPT_RETRY_AFTER).await;
            }
        }
    }
}

async fn serve_connection(socket: TcpStream, service: &Weak<Service>) {
    let handler = service_fn(|request| std::future::ready(Ok::<_, Infallible>(respond(&request, service))));
    let connection = http1::Builder::new()
        .keep_alive(false)
        .serve_connection(TokioIo::new(socket), handler);
    if let Ok(Err(error)) = tokio::time::timeout(CONNECTION_TIMEOUT, connection).await {
        tracing::debug!(%error, "a connection at the metrics address failed");
    }
}

fn respond(request: &Request<Incoming>, service: &Weak<Service>) -> Response {
    if request.uri().path() != METRICS.path {
        return (StatusCode::NOT_FOUND, "this address serves only /metrics\n").into_response();
    }
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        return (StatusCode::METHOD_NOT_ALLOWED, [(header::ALLOW, "GET, HEAD")]).into_response();
    }
    match service.upgrade().map(|service| service.metrics.text()) {
        Some(Ok(text)) => ([(header::CONTENT_TYPE, Metrics::content_type())], text).into_response(),
        Some(Err(error)) => (StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")).into_response(),
        None => (StatusCode::SERVICE_UNAVAILABLE, "the node is stopping\n").into_response(),
    }
}
