//! Keeps a user feed open at each Quorate node, and finds out when each node has applied and indexed all writes.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use quorate_bench::quorate::Fixture;
use quorate_client::wire::{NewMessage, NewUser, OpenSession};
use reqwest::header::{AUTHORIZATION, HeaderMap};
use reqwest::{Response, StatusCode};
use serde::Deserialize;
use tokio::task::JoinSet;

/// The text of the message that is sent after a workload. No generated text contains it.
const MARKER: &str = "endofworkload0";
/// The pause between two searches at a node whose index is behind. It is long, because the searches take CPU time too.
const SEARCH_INTERVAL: Duration = Duration::from_millis(100);

/// One open feed at each node.
pub(super) struct Feeds<'a> {
    stage: &'a Fixture,
    /// One task per node, which ends when the node has caught up with the marker.
    nodes: JoinSet<Result<()>>,
}

impl<'a> Feeds<'a> {
    /// Creates the user who reads the feeds, as a member of the first `rooms` rooms.
    pub(super) async fn create_reader(stage: &Fixture, rooms: usize) -> Result<()> {
        let user = NewUser {
            user: reader(stage),
            ..NewUser::default()
        };
        stage.client().create_user(&user).await?;
        for room in 0..rooms.min(stage.rooms()) {
            stage.client().put_member(&stage.room(room), &user.user, None).await?;
        }
        Ok(())
    }

    pub(super) async fn open(stage: &'a Fixture, urls: &[String]) -> Result<Self> {
        // `quorate_client::Client` would switch to other nodes, and would parse every event.
        let headers = credentials(stage).await?;
        let http = reqwest::Client::builder().no_proxy().default_headers(headers).build()?;
        let mut nodes = JoinSet::new();
        for url in urls {
            let feed = http.get(format!("{url}/v1/stream")).send().await;
            let feed = feed.and_then(Response::error_for_status);
            let feed = feed.with_context(|| format!("failed to open a feed at {url}"))?;
            let (http, url) = (http.clone(), url.clone());
            nodes.spawn(async move {
                let caught_up = async {
                    read_until_marker(feed).await?;
                    wait_indexed(&http, &url).await
                };
                caught_up.await.with_context(|| format!("failed to wait for {url}"))
            });
        }
        Ok(Self { stage, nodes })
    }

    /// Sends the marker, and waits until each node has delivered and indexed it. A node applies its log in order, so it
    /// has then applied all earlier writes.
    pub(super) async fn catch_up(mut self) -> Result<()> {
        let marker = NewMessage {
            text: MARKER.to_owned(),
            ..NewMessage::default()
        };
        self.stage.client().send(&self.stage.room(0), &marker).await?;
        while let Some(node) = self.nodes.join_next().await {
            node??;
        }
        Ok(())
    }
}

fn reader(stage: &Fixture) -> String {
    stage.name("reader")
}

/// Returns the header that identifies the reader. If the cluster requires accounts, it has the token of a new session.
async fn credentials(stage: &Fixture) -> Result<HeaderMap> {
    let (root, mut headers) = (stage.client(), HeaderMap::new());
    if root.options().token.is_some() {
        let session = root.open_session(&reader(stage), &OpenSession::default()).await?;
        headers.insert(AUTHORIZATION, format!("Bearer {}", session.token).try_into()?);
    } else {
        headers.insert("x-quorate-user", reader(stage).try_into()?);
    }
    Ok(headers)
}

async fn read_until_marker(mut feed: Response) -> Result<()> {
    let mut text = String::new();
    while let Some(chunk) = feed.chunk().await? {
        text.push_str(&String::from_utf8_lossy(&chunk));
        if text.contains(MARKER) {
            return Ok(());
        }
        // Keep the last line, because the marker may continue in the next chunk.
        text.drain(..text.rfind('\n').unwrap_or(0));
    }
    bail!("the node ended its feed; if the generator reads too slowly, lower --feed-rooms")
}

/// Searches until the node says that its result reflects all acknowledged writes, or that search is off.
async fn wait_indexed(http: &reqwest::Client, url: &str) -> Result<()> {
    #[derive(Deserialize)]
    struct Page {
        complete: bool,
    }
    loop {
        let answer = http.get(format!("{url}/v1/search?q={MARKER}&limit=1")).send().await?;
        let is_done = match answer.status() {
            StatusCode::CONFLICT => true,
            StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => false,
            _ => answer.error_for_status()?.json::<Page>().await?.complete,
        };
        if is_done {
            return Ok(());
        }
        tokio::time::sleep(SEARCH_INTERVAL).await;
    }
}
