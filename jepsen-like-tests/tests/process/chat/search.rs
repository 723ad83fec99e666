//! Search finds the same messages as a plain scan, and a node repairs its index by itself.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use quorate_torture::chat::{messages, whole_room};
use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::{Call, encoded};
use quorate_torture::wait::eventually;
use rand::SeedableRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use serde_json::{Value, json};

use crate::{WAIT_LIMIT, sample_logs};

const WORDS: usize = 200;
const IMPORT_TIMEOUT: Duration = Duration::from_secs(120);

/// Identifies a message by its room and its sequence number in that room.
type MessageRef = (String, u64);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_search_after_a_failover_is_complete() {
    let cluster = begin(3, &[]).await;
    let old = cluster.leader().await.unwrap();
    let others = cluster.others(old);
    for id in &others {
        assert_eq!(found(&cluster, *id, "tea").await.len(), 0);
    }
    let send = Call::post(messages("hall"), &json!({"text": "green tea"}));
    cluster.expect(old, send, 201).await.unwrap();
    cluster.kill(old).await.unwrap();
    cluster.leader_after(old).await.unwrap();
    for id in others {
        let answer = cluster.expect(id, Call::get("/v1/search?q=tea"), 200).await.unwrap();
        let page = answer.json().unwrap();
        assert_eq!(page["complete"], true, "{page}");
        assert_eq!(page["results"][0]["message"]["text"], "green tea", "{page}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_serves_without_its_index_and_the_command_line_says_so() {
    let cluster = begin(1, &[]).await;
    cluster.kill(1).await.unwrap();
    let dir = cluster.node(1).data().join("search");
    if dir.exists() {
        fs::remove_dir_all(&dir).unwrap();
    }
    fs::write(&dir, "a file is in the way").unwrap();
    cluster.restart(1).unwrap();
    cluster.wait_all_ready().await.unwrap();
    let send = Call::post(messages("hall"), &json!({"text": "Green tea\u{1b}[2J"}));
    cluster.expect(1, send, 201).await.unwrap();
    let search = async || {
        let command = cluster.cli(&["search", "tea", "green", "--room", "hall", "--sender", "root"]);
        cli::run(command, WAIT_LIMIT).await.unwrap()
    };
    let said = search().await;
    assert_eq!((said.code, said.stdout.as_str()), (Some(0), ""));
    assert!(said.stderr.contains("may be missing"), "{}", said.stderr);

    fs::remove_file(dir).unwrap();
    assert_eq!(found(&cluster, 1, "tea").await.len(), 1);
    let said = search().await;
    assert!(said.stdout.ends_with("<root> Green tea\\u{1b}[2J\n"), "{}", said.stdout);
    assert_eq!(said.stderr, "");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_search_off_the_index_is_removed() {
    let cluster = begin(1, &["--search", "off"]).await;
    cluster.kill(1).await.unwrap();
    let dir = cluster.node(1).data().join("search");
    fs::create_dir(&dir).unwrap();
    cluster.restart(1).unwrap();
    cluster.wait_all_ready().await.unwrap();
    let refused = cluster.expect(1, Call::get("/v1/search?q=tea"), 409).await.unwrap();
    assert!(refused.to_string().contains("--search off"), "{refused}");
    assert!(!dir.exists());
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn words_of_chat_logs_are_found_where_a_scan_finds_them() {
        let cluster = begin(1, &[]).await;
        let mut lines: Vec<(MessageRef, BTreeSet<String>)> = Vec::new();
        for (number, log) in sample_logs::logs(cluster.folder()).iter().enumerate() {
            let room = format!("log-{number}");
            let import = cluster.cli(&["import", "irc", log.to_str().unwrap(), "--room", &room]);
            assert_eq!(cli::run(import, IMPORT_TIMEOUT).await.unwrap().code, Some(0));
            let now = cluster.expect(1, Call::get(messages(&room)), 200).await.unwrap();
            for (seq, text) in whole_room(&cluster, 1, &room, &now.position().unwrap()).await.unwrap() {
                lines.push(((room.clone(), seq), plain_words(&text)));
            }
        }
        let words = lines.iter().flat_map(|(_, words)| words);
        for word in sample_words(
            words
                .filter(|word| word.is_ascii() && (1..100).contains(&word.len()))
                .cloned(),
        ) {
            let scanned = lines.iter().filter(|(_, words)| words.contains(&word));
            let scanned: BTreeSet<MessageRef> = scanned.map(|(position, _)| position.clone()).collect();
            assert_eq!(found(&cluster, 1, &word.to_uppercase()).await, scanned, "{word}");
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn chinese_is_found_where_a_scan_finds_it() {
        let cluster = begin(1, &[]).await;
        let lines = send_chinese(&cluster).await;
        // Test equally many words of one, two, three and four characters.
        for length in 1..=4 {
            let mut words = Vec::new();
            for run in lines
                .iter()
                .flat_map(|line| line.split(|c| !('一'..='龥').contains(&c)))
            {
                words.extend(Vec::from_iter(run.chars()).windows(length).map(String::from_iter));
            }
            for word in &sample_words(words)[..WORDS / 4] {
                assert_eq!(found(&cluster, 1, word).await, scan(&lines, word), "{word}");
            }
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_index_is_kept_over_a_restart_and_built_again_if_it_is_lost() {
        let cluster = begin(3, &[]).await;
        let mut lines = send_chinese(&cluster).await;
        for id in cluster.ids() {
            assert_eq!(found(&cluster, id, "龙井").await, scan(&lines, "龙井"));
        }
        let leader = cluster.leader().await.unwrap();
        let id = cluster.others(leader)[0];
        let node = cluster.node(id);
        let dir = node.data().join("search");
        for (round, mishap) in ["none", "deleted", "json", "term", "foreign"].into_iter().enumerate() {
            cluster.kill(id).await.unwrap();
            match mishap {
                "none" => {}
                "deleted" => fs::remove_dir_all(&dir).unwrap(),
                "foreign" => {
                    fs::remove_dir_all(&dir).unwrap();
                    fs::rename(cluster.node(leader).data().join("search"), &dir).unwrap();
                }
                ending => {
                    let files = fs::read_dir(&dir).unwrap().map(|file| file.unwrap().path());
                    for file in files.filter(|file| file.extension() == Some(ending.as_ref())) {
                        let mut bytes = fs::read(&file).unwrap();
                        bytes.iter_mut().skip(30).take(1).for_each(|byte| *byte ^= 1);
                        fs::write(file, bytes).unwrap();
                    }
                }
            }
            lines[round] = "改喝龙井".to_owned();
            let edit = Call::new(Method::PATCH, format!("{}/{}", messages("hall"), round + 1));
            cluster
                .expect(leader, edit.json(&json!({"text": lines[round]})), 200)
                .await
                .unwrap();
            let logged = node.process().log_bytes();
            cluster.restart(id).unwrap();
            cluster.wait_ready(&[id]).await.unwrap();
            assert_eq!(found(&cluster, id, "龙井").await, scan(&lines, "龙井"), "{mishap}");
            let reported = eventually(
                "the metric and the log show the index's state",
                WAIT_LIMIT,
                async || {
                    let count = cluster.metric(id, "quorate_search_messages").await?;
                    let log = node.process().log_since(logged);
                    let was_built = log.contains("the search index is built") || log.contains("will be rebuilt");
                    anyhow::ensure!(
                        count as usize == lines.len() && was_built == (mishap != "none"),
                        "{mishap}: {count}, {log}"
                    );
                    Ok(())
                },
            );
            reported.await.unwrap();
        }
        assert_eq!(found(&cluster, leader, "龙井").await, scan(&lines, "龙井"));
        cluster.verify().await.unwrap();
        assert!(cluster.terminate(id, WAIT_LIMIT).await.unwrap().success());
    }
}

async fn begin(nodes: u64, args: &[&str]) -> Cluster {
    let cluster = Cluster::options().nodes(nodes).serve_args(args).start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    cluster
}

/// Returns the results of all pages. Retries each page until the node marks it complete.
async fn found(cluster: &Cluster, id: u64, word: &str) -> BTreeSet<MessageRef> {
    let (mut positions, mut cursor) = (BTreeSet::new(), String::new());
    loop {
        let path = format!("/v1/search?q={}&limit=500{cursor}", encoded(word));
        let page = eventually("the answer is complete", WAIT_LIMIT, async || {
            let page = cluster.expect(id, Call::get(&path), 200).await.unwrap().json().unwrap();
            (page["complete"] == true).then_some(page).ok_or("not yet")
        });
        let page = page.await.unwrap();
        for result in page["results"].as_array().unwrap() {
            let (room, seq) = (result["room"].as_str(), result["message"]["seq"].as_u64());
            assert!(
                positions.insert((room.unwrap().to_owned(), seq.unwrap())),
                "twice: {result}"
            );
        }
        match page["next_cursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => return positions,
        }
    }
}

/// Returns up to `WORDS` distinct words, the same in each run. The generated logs may have fewer.
fn sample_words(words: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut words = Vec::from_iter(BTreeSet::from_iter(words));
    words.shuffle(&mut ChaCha8Rng::seed_from_u64(20));
    words.truncate(WORDS);
    assert!(!words.is_empty());
    words
}

/// Splits western text into lower-case words without accents. It is independent of the node's tokenizer.
fn plain_words(text: &str) -> BTreeSet<String> {
    let plain = |c: char| {
        let letters = ["aàáâãäå", "cç", "eèéêë", "iìíîï", "nñ", "oòóôõöø", "uùúûü"];
        let kin = letters.iter().find(|kin| !c.is_ascii() && kin.contains(c));
        kin.and_then(|kin| kin.chars().next()).unwrap_or(c)
    };
    let text: String = text.to_lowercase().chars().map(plain).collect();
    text.split(|c: char| !c.is_alphanumeric() || c >= '\u{3000}')
        .map(str::to_owned)
        .collect()
}

fn scan(lines: &[String], word: &str) -> BTreeSet<MessageRef> {
    let lines = (1..).zip(lines).filter(|(_, line)| line.contains(word));
    lines.map(|(seq, _)| ("hall".to_owned(), seq)).collect()
}

/// Sends generated Chinese sentences and returns them. Their words share characters, and adjoin with and without
/// punctuation.
async fn send_chinese(cluster: &Cluster) -> Vec<String> {
    let parts = [
        "今天|明天上午|昨天晚上|下个星期|天天|周末|春节以前|下班以后",
        "我们|小王|王老师|大学生|他的同学|新来的同事|张三和李四|大家",
        "在北京|在东北|在南京东路|在上海|在海上|在茶馆|在大学|在家",
        "|||、|。| |……",
        "喝龙井茶|京剧听不够|安装Ubuntu系统|学中文|看长江大桥|生活得很好|修3台服务器|买茶叶|开会|打井水",
        "。|吗?|吧!|了|,哈哈哈|,谢谢|,真的很开心",
    ];
    let parts = parts.map(|part| Vec::from_iter(part.split('|')));
    let mut rng = ChaCha8Rng::seed_from_u64(8);
    let mut line = |_| parts.iter().map(|part| *part.choose(&mut rng).unwrap()).collect();
    let lines: Vec<String> = (0..600).map(&mut line).collect();
    let batch: Vec<Value> = lines.iter().map(|text| json!({ "text": text })).collect();
    let send = Call::post(format!("{}/batch", messages("hall")), &json!({ "messages": batch }));
    cluster.expect(1, send, 201).await.unwrap();
    lines
}
