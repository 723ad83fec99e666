//! Queries each of `--endpoints`, and chooses the cluster to examine if they belong to different clusters.

use futures::future::join_all;
use quorate_client::Client;
use quorate_client::wire::Cluster;

/// An address from `--endpoints` at which a node responded.
#[derive(Debug)]
pub(super) struct Endpoint {
    pub(super) url: String,
    /// The cluster as this node sees it, or `None` if the node rejects the token.
    pub(super) view: Option<Cluster>,
}

pub(super) async fn ask_all(client: &Client) -> Vec<Endpoint> {
    let asked = client.endpoints().into_iter().map(async |url| {
        let view = match client.cluster_at(&url).await {
            Ok(view) => Some(view),
            Err(error) if error.code() == Some("unauthenticated") => None,
            Err(_) => return None,
        };
        Some(Endpoint { url, view })
    });
    join_all(asked).await.into_iter().flatten().collect()
}

/// Returns the URLs of the cluster that most endpoints belong to, with nodes that know a leader first. The result is
/// empty if no node belongs to a cluster.
pub(super) fn of_main_cluster(endpoints: &[Endpoint]) -> Vec<&str> {
    let views = endpoints
        .iter()
        .filter_map(|at| Some((at.url.as_str(), at.view.as_ref()?)));
    let mut views: Vec<(&str, &Cluster)> = views.filter(|(_, view)| !view.nodes.is_empty()).collect();
    let ids: Vec<&String> = views.iter().map(|(_, view)| &view.cluster_id).collect();
    // The first cluster should win a tie. `max_by_key` returns the last maximum, so iterate in reverse.
    let main = ids
        .iter()
        .rev()
        .max_by_key(|id| ids.iter().filter(|other| other == id).count());
    views.retain(|(_, view)| Some(&&view.cluster_id) == main);
    views.sort_by_key(|(_, view)| view.leader.is_none());
    views.into_iter().map(|(url, _)| url).collect()
}
