//! Adds previews to new messages while this node leads. Fetching twice does no harm, so no cursor is stored.

use std::sync::{Arc, Weak};
use std::time::Duration;

use quorate_state_machine::chat::previews::fetching::{FindNewLinks, NewLink, StoreLinkPreview, Written};
use quorate_state_machine::chat::previews::switch::AreLinkPreviewsOn;
use quorate_state_machine::matrix::TextPlace;
use quorate_state_machine::{Conditions, Revision};
use reqwest::Url;
use tokio::task::JoinSet;

use super::written::first_link;
use crate::Service;
use crate::admission::background;
use crate::checks::fetch_preview;
use crate::push::{propose_if, query_at_least};
use crate::replica::{Level, RaftState};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The links that are being fetched or wait for that. Further ones get no preview.
const PENDING_MAX: usize = 256;

/// Runs until the node shuts down.
pub async fn run(service: Weak<Service>) {
    let (mut after, mut pending) = (Revision(0), JoinSet::new());
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(service) = service.upgrade().filter(|it| !it.closing.is_cancelled()) else {
            return;
        };
        while pending.try_join_next().is_some() {}
        let (replica, status) = (&service.replica, service.replica.status());
        if status.state != RaftState::Leader || status.position.revision == after {
            continue;
        }
        if matches!(
            query_at_least(replica, AreLinkPreviewsOn, Level::Local, None).await,
            Ok(false)
        ) {
            pending.abort_all();
            after = status.position.revision;
        } else if let Ok((links, reached)) = query_at_least(replica, FindNewLinks { after }, Level::Local, None).await {
            after = reached;
            for (link, url) in with_addresses(links).await {
                if pending.len() < PENDING_MAX && !is_own(&service, &url) && service.previews.admit(link.writer) {
                    pending.spawn(add(Arc::clone(&service), link, url));
                }
            }
        }
    }
}

async fn with_addresses(links: Vec<NewLink>) -> Vec<(NewLink, String)> {
    if links.is_empty() {
        return Vec::new();
    }
    let with_address = |link: NewLink| first_link(&link.written).map(|url| (link, url));
    let work = move || background::run(|| links.into_iter().filter_map(with_address).collect());
    tokio::task::spawn_blocking(work).await.unwrap_or_default()
}

/// Returns whether the link leads to this cluster. Its page has the same title for all links.
fn is_own(service: &Service, url: &str) -> bool {
    let own = service
        .settings()
        .public_url
        .as_deref()
        .and_then(|it| Url::parse(it).ok());
    own.zip(Url::parse(url).ok()).is_some_and(|(own, url)| {
        let rest = url.path().strip_prefix(own.path().trim_end_matches('/'));
        url.origin() == own.origin() && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    })
}

async fn add(service: Arc<Service>, link: NewLink, url: String) {
    let NewLink { room, seq, rev, .. } = link;
    let destination = TextPlace::Preview(room, link.writer);
    let stored = match Box::pin(fetch_preview(&service, &url, destination)).await {
        Ok(preview) => {
            let command = StoreLinkPreview { room, seq, preview };
            let conditions = Conditions {
                if_match: (!matches!(link.written, Written::Address(_))).then_some(rev),
                ..Conditions::default()
            };
            let result = propose_if(&service.replica, command.into(), conditions).await;
            result.map(drop).map_err(|error| error.to_string())
        }
        Err(why) => Err(why),
    };
    if let Err(why) = stored {
        tracing::debug!(%room, %seq, %why, "a link gets no preview");
    }
}
