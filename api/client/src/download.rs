//! File downloads that resume at another node if one fails.

use std::time::Instant;

use bytes::Bytes;
use reqwest::StatusCode;
use reqwest::header::{CONTENT_TYPE, ETAG, HeaderValue, IF_RANGE, RANGE};

use crate::attempt::{OpenResponse, Request};
use crate::client::Client;
use crate::error::Error;

/// A download in progress, created by [`Client::download`].
#[derive(Debug)]
pub struct Download {
    client: Client,
    request: Request,
    opened: OpenResponse,
    bytes: u64,
    received: u64,
}

impl Download {
    pub(crate) async fn begin(client: Client, request: Request) -> Result<Self, Error> {
        let opened = client.open(&request).await?;
        let (Some(bytes), Some(tag)) = (opened.response.content_length(), opened.response.headers().get(ETAG)) else {
            return Err(bad("the download has no Content-Length or no ETag header"));
        };
        let request = request.header(IF_RANGE, tag.clone());
        Ok(Self {
            client,
            request,
            opened,
            bytes,
            received: 0,
        })
    }

    /// Returns the size of the whole file.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    pub fn media_type(&self) -> Option<&str> {
        self.opened.response.headers().get(CONTENT_TYPE)?.to_str().ok()
    }

    /// Returns the next chunk, or `None` at the end of the file. The client's deadline applies to each call separately.
    pub async fn next(&mut self) -> Result<Option<Bytes>, Error> {
        let began = Instant::now();
        while self.received < self.bytes {
            let piece = tokio::time::timeout(self.client.options.attempt, self.opened.response.chunk()).await;
            if let Ok(Ok(Some(piece))) = piece {
                self.received += piece.len() as u64;
                return Ok(Some(piece));
            }
            if began.elapsed() >= self.client.options.deadline {
                let detail = format!("the download stopped after {} of {} bytes", self.received, self.bytes);
                return Err(Error::Unavailable { detail, problem: None });
            }
            self.resume().await?;
        }
        Ok(None)
    }

    /// Reads the rest of the file into memory.
    pub async fn into_vec(mut self) -> Result<Vec<u8>, Error> {
        let mut all = Vec::new();
        while let Some(piece) = self.next().await? {
            all.extend_from_slice(&piece);
        }
        Ok(all)
    }

    async fn resume(&mut self) -> Result<(), Error> {
        let jitter = rand::random_range(0.0..=1.0);
        self.client
            .shared
            .route()
            .failed(self.opened.node, Instant::now(), None, jitter);
        let rest = HeaderValue::try_from(format!("bytes={}-", self.received)).expect("digits are ASCII");
        let opened = self.client.open(&self.request.clone().header(RANGE, rest)).await?;
        let found = (opened.response.status(), opened.response.content_length());
        if found != (StatusCode::PARTIAL_CONTENT, Some(self.bytes - self.received)) {
            return Err(bad("the resumed download does not match the requested range"));
        }
        self.opened = opened;
        Ok(())
    }
}

fn bad(detail: &str) -> Error {
    Error::BadResponse {
        detail: detail.to_owned(),
        write: false,
    }
}
