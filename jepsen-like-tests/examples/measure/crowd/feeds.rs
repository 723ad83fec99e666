//! Many feeds at six nodes, of which one is killed. The people reconnect as the JavaScript client does.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use quorate_torture::cluster::Cluster;
use quorate_torture::wait::eventually;
use rand::seq::SliceRandom;
use serde::Deserialize;
use tokio::task::LocalSet;
use tokio::time::{Instant, sleep, timeout};

use super::{ROOM_SIZE, SENDS_PER_SECOND, SERVE_ARGS, cpu_of, memory_of, populate, send, user};

/// The number of people who share their HTTP/2 connections, as behind a proxy.
const PEOPLE_PER_CLIENT: usize = 250;
const KILLED: u64 = 6;
const WAIT: Duration = Duration::from_secs(120);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);

struct Crowd {
    urls: Vec<String>,
    epoch: Instant,
    online: Cell<usize>,
    /// The number of messages that came twice or after a gap.
    out_of_order: Cell<usize>,
    delays: RefCell<Vec<Duration>>,
}

#[derive(Default)]
struct Person {
    position: Option<String>,
    seq: u64,
}

#[derive(Deserialize)]
struct Message<'a> {
    seq: u64,
    text: &'a str,
}

pub(crate) async fn run(people: usize, seconds: usize) -> Result<()> {
    let cluster = Cluster::options().serve_args(&SERVE_ARGS).start().await?;
    populate(&cluster, people).await?;
    for id in 4..=KILLED {
        cluster.add_replica(id).await?;
    }
    LocalSet::new().run_until(measure(&cluster, people, seconds)).await
}

async fn measure(cluster: &Cluster, people: usize, seconds: usize) -> Result<()> {
    let crowd = Rc::new(Crowd {
        urls: cluster.ids().into_iter().map(|id| cluster.node(id).url()).collect(),
        epoch: Instant::now(),
        online: Cell::new(0),
        out_of_order: Cell::new(0),
        delays: RefCell::default(),
    });
    let all_online = async || match crowd.online.get() {
        online if online == people => Ok(()),
        online => Err(format!("{online} are")),
    };
    let term = async || anyhow::Ok(cluster.membership(1).await?["term"].clone());
    let first_term = term().await?;
    for first in (0..people).step_by(PEOPLE_PER_CLIENT) {
        let client = reqwest::Client::builder().http2_prior_knowledge().no_proxy();
        let client = client.tls_certs_only([]).build()?;
        for person in first..people.min(first + PEOPLE_PER_CLIENT) {
            tokio::task::spawn_local(follow(crowd.clone(), client.clone(), person));
        }
        while crowd.online.get() + PEOPLE_PER_CLIENT < first {
            ensure!(
                crowd.epoch.elapsed() < 2 * WAIT,
                "only {} people are online",
                crowd.online.get()
            );
            sleep(Duration::from_millis(5)).await;
        }
    }
    eventually("all people are online", WAIT, all_online).await?;
    println!(
        "- {people} feeds were open after {:.0} s.",
        crowd.epoch.elapsed().as_secs_f64()
    );

    let kill = async {
        let (half, before) = (Duration::from_secs(seconds as u64 / 2), cpu_of(cluster, KILLED)?);
        sleep(half).await;
        let load = (cpu_of(cluster, KILLED)? - before) * 100.0 / half.as_secs_f64();
        let feeds = cluster.metric(KILLED, "quorate_http_streams").await?;
        let mb = memory_of(cluster, KILLED)? / 1000.0;
        println!("- A replica with {feeds} feeds used {load:.0} % of a core and {mb:.0} MB.");
        println!(
            "- Until it was killed, {}.",
            percentiles(&mut crowd.delays.borrow_mut())
        );
        let killed = Instant::now();
        cluster.kill(KILLED).await?;
        let noticed = async || all_online().await.err().ok_or("all are still online");
        eventually("its people notice", WAIT, noticed).await?;
        eventually("all people are back", WAIT, all_online).await?;
        println!(
            "- Its people were back elsewhere after {:.1} s.",
            killed.elapsed().as_secs_f64()
        );
        Ok(())
    };
    let sends = seconds * SENDS_PER_SECOND;
    tokio::try_join!(send(cluster, 1, people / ROOM_SIZE, sends, crowd.epoch), kill)?;
    let delivered = async || match crowd.delays.borrow().len() {
        count if count >= sends * ROOM_SIZE => Ok(count),
        count => Err(format!("{count} have")),
    };
    let deliveries = eventually("all messages have arrived", WAIT, delivered).await?;
    ensure!(
        deliveries == sends * ROOM_SIZE && crowd.out_of_order.get() == 0,
        "messages were doubled or lost"
    );
    println!(
        "- Each of {deliveries} deliveries came once; {}.",
        percentiles(&mut crowd.delays.borrow_mut())
    );
    ensure!(term().await? == first_term, "there was an election");
    println!("- There was no election.");
    Ok(())
}

fn percentiles(delays: &mut [Duration]) -> String {
    delays.sort_unstable();
    let at = |percent: usize| delays.get(delays.len() * percent / 100).map_or(0, Duration::as_millis);
    format!("a delivery took {} ms at the median and {} ms at p99", at(50), at(99))
}

/// Follows a person's feed for ever, at one node after another.
async fn follow(crowd: Rc<Crowd>, client: reqwest::Client, number: usize) {
    let (mut urls, mut person) = (crowd.urls.iter().collect::<Vec<_>>(), Person::default());
    urls.shuffle(&mut rand::rng());
    for url in urls.into_iter().cycle() {
        let mut request = client
            .get(format!("{url}/v1/stream"))
            .header("x-quorate-user", user(number));
        if let Some(position) = &person.position {
            request = request.header("last-event-id", position);
        }
        if let Ok(Ok(response)) = timeout(ATTEMPT_TIMEOUT, Box::pin(request.send())).await
            && response.status() == 200
        {
            crowd.online.update(|online| online + 1);
            drop(read(&crowd, &mut person, response).await);
            crowd.online.update(|online| online - 1);
        }
        sleep(Duration::from_millis(rand::random_range(0..300))).await;
    }
}

async fn read(crowd: &Crowd, person: &mut Person, mut response: reqwest::Response) -> Result<()> {
    let mut text = String::new();
    while let Some(chunk) = response.chunk().await? {
        text.push_str(std::str::from_utf8(&chunk)?);
        while let Some((event, _)) = text.split_once("\n\n") {
            let field = |name| event.lines().find_map(|line| line.strip_prefix(name));
            if field("event: ") == Some("message") {
                let message: Message<'_> = serde_json::from_str(field("data: ").context("no data")?)?;
                let sent = crowd.epoch + Duration::from_micros(message.text.parse()?);
                crowd.delays.borrow_mut().push(sent.elapsed());
                crowd
                    .out_of_order
                    .update(|count| count + usize::from(message.seq != person.seq + 1));
                person.seq = message.seq;
            }
            person.position = field("id: ").map(str::to_owned).or(person.position.take());
            text.drain(..event.len() + 2);
        }
    }
    Ok(())
}
