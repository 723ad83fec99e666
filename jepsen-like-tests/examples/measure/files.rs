//! Measures the time to upload and download 1 GiB, and how much each node's memory grows meanwhile.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::{Call, Response};
use quorate_torture::measure::{machine, mb};
use quorate_torture::uploads;

const BYTES: usize = 1 << 30;
const WITHIN: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

pub(crate) async fn run() -> Result<()> {
    let options = Cluster::options().serve_args(&["--file-bytes-max", &BYTES.to_string()]);
    let cluster = options.start().await?;
    let bytes = uploads::bytes("video", BYTES);
    println!(
        "{}\n\n| 1 GiB, at node 1 | time | memory of nodes 1, 2, 3 rises by |\n|---|---|---|",
        machine()?
    );
    let uploaded = measure(&cluster, "upload", uploads::upload(&bytes), 201)
        .await?
        .json()?;
    let id = uploaded["id"].as_str().context("the file has no id")?;
    let came = measure(&cluster, "download", uploads::download(id), 200).await?;
    ensure!(came.body == bytes, "the download differs from the upload");
    Ok(())
}

async fn measure(cluster: &Cluster, what: &str, call: Call, status: u16) -> Result<Response> {
    let before = resident(cluster)?;
    let mut most = before.clone();
    let mut asked = Box::pin(cluster.expect(1, call.timeout(WITHIN), status));
    let answer = loop {
        if let Ok(answer) = tokio::time::timeout(POLL_INTERVAL, &mut asked).await {
            break answer?;
        }
        for (most, now) in most.iter_mut().zip(resident(cluster)?) {
            *most = most.max(now);
        }
    };
    let risen: Vec<String> = most
        .iter()
        .zip(before)
        .map(|(most, before)| mb(most - before))
        .collect();
    println!("| {what} | {:.1?} | {} |", answer.took, risen.join(", "));
    Ok(answer)
}

/// Returns each node's resident bytes. Reads them from the kernel, because the nodes' metric is up to a second old.
fn resident(cluster: &Cluster) -> Result<Vec<f64>> {
    let of = |id| {
        let process = cluster.node(id).process().id().context("a node has exited")?;
        let status = std::fs::read_to_string(format!("/proc/{process}/status"))?;
        let kib = status
            .lines()
            .find_map(|line| line.strip_prefix("VmRSS:")?.strip_suffix("kB"));
        Ok(kib.context("no VmRSS")?.trim().parse::<f64>()? * 1024.0)
    };
    cluster.ids().into_iter().map(of).collect()
}
