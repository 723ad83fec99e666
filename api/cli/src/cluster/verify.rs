//! `quorate status --verify`: checks whether all nodes have the same state.

use std::time::{Duration, Instant};

use quorate_client::wire::{NodeHash, Verification};
use quorate_client::{Client, Error};

use crate::terminal::exit::Failure;
use crate::terminal::output::{Format, Output};
use crate::terminal::status_line::StatusLine;

/// The default time-out. It is long, because each node reads its whole state.
const TIMEOUT: Duration = Duration::from_hours(24);
/// The longest time-out that a node allows. The next request goes on waiting for the same comparison.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
const REQUEST_PAUSE: Duration = Duration::from_secs(1);
/// The `error` of a node whose hash is yet to come.
pub const STILL_HASHING: &str = "it is still reading its data; `quorate status` will show the result";

/// Repeats the request while a comparison is running and there is time.
async fn compare(client: &Client, timeout: Duration, output: &Output) -> Result<Verification, Error> {
    let (began, mut progress) = (Instant::now(), StatusLine::new(output.format()));
    let mut time = timeout.min(REQUEST_TIMEOUT);
    let mut answer = client.with_times(time, time).verify().await;
    loop {
        let is_running = match &answer {
            Ok(Verification { nodes, .. }) => nodes.iter().any(|node| node.error.as_deref() == Some(STILL_HASHING)),
            Err(error) => error.code() == Some("conflict"),
        };
        time = timeout
            .saturating_sub(began.elapsed() + REQUEST_PAUSE)
            .min(REQUEST_TIMEOUT);
        if !is_running || time < REQUEST_PAUSE {
            return answer;
        }
        progress.report(&format!(
            "the nodes are still reading their data after {} s",
            began.elapsed().as_secs()
        ));
        tokio::time::sleep(REQUEST_PAUSE).await;
        let client = client.with_times(time, time);
        answer = match answer {
            Ok(unfinished) => match client.verify_since(unfinished.index).await {
                // During an upgrade, the cluster refuses to continue a comparison.
                Err(Error::Refused(_)) => return Ok(unfinished),
                answer => answer,
            },
            Err(_) => client.verify().await,
        };
    }
}

/// Prints each node's state hash. Fails unless all nodes were compared and their hashes are equal.
pub(crate) async fn run(client: Client, timeout: Option<Duration>, output: &Output) -> Result<(), Failure> {
    // Find a responsive node first, so that the request with the long time-out does not go to a hung node.
    client.cluster().await?;
    let verification = compare(&client, timeout.unwrap_or(TIMEOUT), output).await?;
    let printed = output.table(&verification, &["id", "state hash", ""], || {
        verification.nodes.iter().map(row).collect()
    });
    if let Some(why) = disagreement(&verification) {
        return Err(Failure::conflict(why));
    }
    printed?;
    if output.format() == Format::Table {
        let Verification { index, revision, .. } = verification;
        output.value(&(), || {
            format!("\nall nodes have the same state after log entry {index}, revision {revision}")
        })?;
    }
    Ok(())
}

fn row(node: &NodeHash) -> Vec<String> {
    let how = match &node.error {
        Some(error) => error.clone(),
        None if node.differs => "differs".to_owned(),
        None => String::new(),
    };
    vec![node.id.to_string(), node.hash.clone().unwrap_or_default(), how]
}

/// Returns a message that names the differing nodes or explains why the result is inconclusive. `None` if all agree.
fn disagreement(verification: &Verification) -> Option<String> {
    if verification.agree {
        return None;
    }
    let differing: Vec<u64> = verification
        .nodes
        .iter()
        .filter(|node| node.differs)
        .map(|node| node.id)
        .collect();
    let silent = verification
        .nodes
        .iter()
        .find_map(|node| Some((node.id, node.error.as_ref()?)));
    Some(match (&differing[..], silent) {
        ([one], _) => format!("the state of node {one} differs from that of the others"),
        ([_, ..], _) => {
            let ids: Vec<String> = differing.iter().map(u64::to_string).collect();
            format!(
                "the states of the nodes {} differ from that of the others",
                ids.join(", ")
            )
        }
        ([], Some((node, error))) => format!("node {node} was not compared: {error}"),
        ([], None) => "the nodes have different states, and no majority agrees on one".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    #[tokio::test]
    async fn verify_waits_for_a_node_that_is_still_hashing() {
        let url = testing::serve(move |_, path, _| {
            let hash = path.ends_with("?since=7").then_some("a").ok_or(STILL_HASHING);
            let answer = verification(hash.is_ok(), &[(Ok("a"), false), (hash, false)]);
            Some((200, serde_json::to_value(answer).unwrap()))
        })
        .await;
        let compared = compare(&testing::client(&url), REQUEST_TIMEOUT, &Output::new(Format::Json)).await;
        assert!(compared.unwrap().agree);
    }

    #[tokio::test]
    async fn verify_succeeds_only_if_all_nodes_agree() {
        for (agree, hash) in [(true, "a"), (false, "b")] {
            let url = testing::serve(move |_, path, _| {
                let nodes = [(Ok("a"), false), (Ok(hash), !agree)];
                let answer = match path {
                    "/v1/cluster/verify" => serde_json::to_value(verification(agree, &nodes)),
                    _ => Ok(
                        serde_json::json!({"cluster_id": "c", "version": 1, "nodes": [], "term": 1,
                                               "failures_tolerated": 0, "changes": []}),
                    ),
                };
                Some((200, answer.expect("JSON")))
            })
            .await;
            let ended = run(testing::client(&url), None, &Output::new(Format::Json)).await;
            match ended {
                Ok(()) => assert!(agree),
                Err(failure) => assert!(
                    matches!(&failure, Failure::Detected(409, _, why) if !agree && why.contains("node 2 differs")),
                    "{failure:?}"
                ),
            }
        }
    }

    /// Builds a result for nodes 1, 2, 3 … from each node's hash or error, and whether it differs.
    fn verification(agree: bool, nodes: &[(Result<&str, &str>, bool)]) -> Verification {
        let nodes = nodes.iter().zip(1..).map(|((hash, differs), id)| NodeHash {
            id,
            hash: hash.ok().map(str::to_owned),
            error: hash.err().map(str::to_owned),
            differs: *differs,
        });
        Verification {
            index: 7,
            revision: 5,
            agree,
            nodes: nodes.collect(),
        }
    }

    #[test]
    fn the_node_that_differs_is_named() {
        let said = |agree, nodes: &[(Result<&str, &str>, bool)]| disagreement(&verification(agree, nodes));
        assert_eq!(said(true, &[(Ok("a"), false), (Ok("a"), false)]), None);
        let one = [(Ok("a"), false), (Ok("b"), true), (Err("it is silent"), false)];
        assert_eq!(
            said(false, &one).expect("a disagreement"),
            "the state of node 2 differs from that of the others"
        );
        let two = [(Ok("b"), true), (Ok("a"), false), (Ok("c"), true)];
        let words = said(false, &two).expect("a disagreement");
        assert!(words.contains("nodes 1, 3 differ"), "{words}");
        let silent = [(Ok("a"), false), (Err("it is silent"), false)];
        assert_eq!(
            said(false, &silent).expect("it is not known"),
            "node 2 was not compared: it is silent"
        );
        let tie = [(Ok("a"), false), (Ok("b"), false)];
        let words = said(false, &tie).expect("a disagreement");
        assert!(words.contains("no majority agrees"), "{words}");
    }
}
