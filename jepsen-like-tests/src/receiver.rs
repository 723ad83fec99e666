//! An HTTP server for the requests that nodes make, such as those of hooks.

use std::net::IpAddr;
use std::sync::Arc;

use anyhow::{Context, Result};
use http_body_util::BodyExt;
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::task::{JoinHandle, JoinSet};

/// An HTTP server that listens until it is dropped.
#[derive(Debug)]
pub struct Receiver {
    url: String,
    task: JoinHandle<()>,
}

impl Receiver {
    /// Starts the server on a free port of `address`. Calls `answer` with each complete request to get the response
    /// status.
    pub async fn start(
        address: IpAddr,
        answer: impl Fn(Request<Bytes>) -> StatusCode + Send + Sync + 'static,
    ) -> Result<Self> {
        Self::start_with_bodies(address, move |request| (answer(request), String::new())).await
    }

    /// Like [`Receiver::start`], but `answer` also returns the body of the response.
    pub async fn start_with_bodies(
        address: IpAddr,
        answer: impl Fn(Request<Bytes>) -> (StatusCode, String) + Send + Sync + 'static,
    ) -> Result<Self> {
        let listener = TcpListener::bind((address, 0)).await;
        let listener = listener.with_context(|| format!("failed to listen at {address}"))?;
        let url = format!("http://{}/", listener.local_addr()?);
        let answer = Arc::new(answer);
        let service = service_fn(move |request: Request<Incoming>| {
            let answer = answer.clone();
            async move {
                let (head, body) = request.into_parts();
                let body = body.collect().await?.to_bytes();
                let (status, body) = answer(Request::from_parts(head, body));
                let mut response = Response::new(body);
                *response.status_mut() = status;
                hyper::Result::Ok(response)
            }
        });
        let task = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((socket, _)) = listener.accept().await {
                connections.spawn(http1::Builder::new().serve_connection(TokioIo::new(socket), service.clone()));
                while connections.try_join_next().is_some() {}
            }
        });
        Ok(Self { url, task })
    }

    pub fn url(&self) -> &str {
        &self.url
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        self.task.abort();
    }
}
