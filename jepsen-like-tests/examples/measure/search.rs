//! Measures search over a million messages on one node: the time to build the index, its size, and the latency of
//! queries.
//!
//! QUORATE_LINES is the number of messages (default: 1,000,000). QUORATE_TEST_LOGS names a folder of real logs
//! (`*.raw.txt`), which are repeated; without it, an invented conversation is used.

use std::collections::{BTreeSet, HashSet};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::{Call, encoded};
use quorate_torture::measure::{commit, lines, machine, mb, memory, on_disk};
use quorate_torture::wait::eventually;
use rand::SeedableRng;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use serde_json::{Value, json};

use crate::number;

const LINES: usize = 1_000_000;
const ROOMS: usize = 20;
const BATCH: usize = 1000;
/// The number of queries of each kind. They are sent one at a time.
const REQUESTS: usize = 200;
const TIMEOUT: Duration = Duration::from_secs(600);

pub(crate) async fn run() -> Result<()> {
    let count = number("QUORATE_LINES", LINES)?;
    let (lines, source) = lines()?;
    let texts: Vec<String> = lines.iter().filter_map(|line| message_text(line)).take(count).collect();
    ensure!(!texts.is_empty(), "there are no messages");
    let cluster = Cluster::options().nodes(1).start().await?;
    let bytes = fill(&cluster, &texts, count).await?;
    println!(
        "Commit {}, {}; one node and the client share them.",
        commit(),
        machine()?
    );
    println!(
        "{count} messages in {ROOMS} rooms, {} of text: {source} from {} lines.\n",
        mb(bytes as f64),
        texts.len()
    );

    complete(&cluster).await?;
    cluster.terminate(1, TIMEOUT).await?;
    let dir = cluster.node(1).data().join("search");
    std::fs::remove_dir_all(&dir)?;
    let begun = Instant::now();
    cluster.restart(1)?;
    complete(&cluster).await?;
    let built = begun.elapsed();

    queries(&cluster, &texts).await?;
    edits(&cluster).await?;
    println!("\n| index | |\n|---|---|");
    println!(
        "| from a start without it to a complete answer | {:.1} s |",
        built.as_secs_f64()
    );
    println!("| on disk | {} |", mb(on_disk(&dir, &mut HashSet::new()) as f64));
    println!(
        "| memory of the node after the queries | {} |",
        mb(memory(&cluster).await?[0])
    );
    Ok(())
}

/// Returns the text of an IRC log line, without the time and the nick.
fn message_text(line: &[u8]) -> Option<String> {
    let line = String::from_utf8_lossy(line);
    let (_, text) = line.split_once("> ")?;
    (!text.is_empty()).then(|| text.to_owned())
}

/// Returns the bytes of all texts.
async fn fill(cluster: &Cluster, texts: &[String], count: usize) -> Result<usize> {
    for room in 0..ROOMS {
        cluster.create_room(1, &format!("room-{room}")).await?;
    }
    let all: Vec<&String> = texts.iter().cycle().take(count).collect();
    for (number, batch) in all.chunks(BATCH).enumerate() {
        let batch: Vec<Value> = batch.iter().map(|text| json!({ "text": text })).collect();
        let path = format!("{}/batch", messages(&format!("room-{}", number % ROOMS)));
        cluster
            .expect(1, Call::post(path, &json!({ "messages": batch })), 201)
            .await?;
    }
    Ok(all.iter().map(|text| text.len()).sum())
}

async fn complete(cluster: &Cluster) -> Result<()> {
    // Poll with a query that has no words, so that polling does not slow down indexing.
    eventually("the index is built", TIMEOUT, async || {
        search(cluster, "-", "").await.map(drop)
    })
    .await
}

/// Runs a query, and returns its latency and its number of results. Fails if the response is incomplete.
async fn search(cluster: &Cluster, query: &str, rest: &str) -> Result<(Duration, usize)> {
    let call = Call::get(format!("/v1/search?q={}{rest}", encoded(query)));
    let answer = cluster.expect(1, call, 200).await?;
    let page = answer.json()?;
    ensure!(page["complete"] == true, "the answer to {query} is not complete");
    Ok((answer.took, page["results"].as_array().map_or(0, Vec::len)))
}

async fn queries(cluster: &Cluster, texts: &[String]) -> Result<()> {
    let (mut running, mut pairs) = (Vec::new(), Vec::new());
    for text in texts {
        let words = text.split(|c: char| !c.is_alphanumeric());
        let words: Vec<String> = words
            .filter(|word| (1..100).contains(&word.len()))
            .map(str::to_lowercase)
            .collect();
        pairs.extend(words.windows(2).map(|pair| pair.join(" ")));
        running.extend(words);
    }
    let vocabulary = Vec::from_iter(BTreeSet::from_iter(running.clone()));
    let phrases: Vec<String> = pairs.iter().map(|pair| format!("\"{pair}\"")).collect();
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    println!("| query, for 50 results | p50 ms | p99 ms |\n|---|---|---|");
    for (kind, from, rest) in [
        ("a word of the vocabulary (mostly rare)", &vocabulary, ""),
        ("a word of the running text (mostly common)", &running, ""),
        ("the same, newest first", &running, "&order=newest"),
        ("the same, in one room", &running, "&room=room-0"),
        ("two words", &pairs, ""),
        ("a phrase of two words", &phrases, ""),
    ] {
        let mut times = Vec::new();
        for _ in 0..REQUESTS {
            let query = from.choose(&mut rng).context("there are no words")?;
            times.push(search(cluster, query, rest).await?.0);
        }
        print_row(kind, times);
    }
    Ok(())
}

async fn edits(cluster: &Cluster) -> Result<()> {
    let mut times = Vec::new();
    for number in 0..REQUESTS {
        let word = format!("edited{number}");
        let edit = Call::new(Method::PATCH, format!("{}/1", messages("room-0")));
        cluster.expect(1, edit.json(&json!({ "text": word })), 200).await?;
        let (took, results) = search(cluster, &word, "").await?;
        ensure!(results == 1, "{word} was found {results} times");
        times.push(took);
    }
    print_row("a word that an edit has just brought", times);
    Ok(())
}

fn print_row(kind: &str, mut times: Vec<Duration>) {
    times.sort();
    let ms = |percent: usize| times[times.len() * percent / 100].as_secs_f64() * 1000.0;
    println!("| {kind} | {:.1} | {:.1} |", ms(50), ms(99));
}
