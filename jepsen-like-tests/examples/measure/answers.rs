//! Measures streaming messages: what a reader gets of one long answer while nodes are killed, and the delay of a token
//! while a hundred answers grow.

use std::collections::BTreeMap;
use std::time::Instant;

use anyhow::{Result, ensure};
use futures::future::try_join_all;
use quorate_torture::cluster::Cluster;
use quorate_torture::measure::{commit, cpu, machine};
use quorate_torture::streaming::{TOKEN_BYTES, TOKEN_INTERVAL, prepare, read, text, write, write_through_kills};

const TOKENS: usize = 1500;
const READERS: usize = 10;
const ANSWERS: usize = 100;

pub(crate) async fn run() -> Result<()> {
    println!(
        "Commit {}, {}; 3 nodes and the client share them.\n",
        commit(),
        machine()?
    );
    one_answer(&Cluster::options().start().await?).await?;
    many_answers(&Cluster::options().start().await?).await
}

async fn one_answer(cluster: &Cluster) -> Result<()> {
    let (readings, took) = write_through_kills(cluster, TOKENS, READERS).await?;
    println!("One answer in {took:.1?}:\n\n| states | times the answer's size | checkpoints |\n|---|---|---|");
    for reading in readings {
        ensure!(reading.texts[&1] == text(TOKENS), "a reader has another text");
        let factor = reading.bytes as f64 / (TOKENS * TOKEN_BYTES) as f64;
        println!("| {} | {factor:.1} | {} |", reading.states.len(), reading.checkpoints);
    }
    Ok(())
}

async fn many_answers(cluster: &Cluster) -> Result<()> {
    let (position, ids) = (prepare(cluster, READERS).await?, cluster.ids());
    let (began, cpu_before) = (Instant::now(), cpu(cluster)?);
    let writers = (0..ANSWERS).map(|number| write(cluster, ids[number % ids.len()], TOKENS, drop));
    let readers = (0..READERS).map(|reader| read(cluster, reader, &position, ANSWERS));
    let (starts, readings) = tokio::try_join!(try_join_all(writers), try_join_all(readers))?;
    let cores = (cpu(cluster)? - cpu_before) / began.elapsed().as_secs_f64();

    let (starts, mut delays) = (BTreeMap::from_iter(starts), Vec::new());
    for reading in readings {
        ensure!(
            reading.texts.values().all(|it| *it == text(TOKENS)),
            "a reader has another text"
        );
        let mut known = BTreeMap::new();
        for (seq, length, at) in reading.states {
            let tokens = known.insert(seq, length / TOKEN_BYTES).unwrap_or(0)..length / TOKEN_BYTES;
            delays.extend(tokens.map(|token| at - (starts[&seq] + TOKEN_INTERVAL * token as u32)));
        }
    }
    delays.sort();
    let [p50, p99] = [50, 99].map(|percent| delays[delays.len() * percent / 100]);
    println!(
        "\n{ANSWERS} answers: a token reaches a reader after {p50:.0?} (p99 {p99:.0?}). The nodes take {cores:.2} cores."
    );
    Ok(())
}
