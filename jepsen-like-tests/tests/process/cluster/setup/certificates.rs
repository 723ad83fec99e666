//! Both kinds of certificates are renewed under load, with Pebble as the ACME server.

mod damage;
mod order_times;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::Duration;

use futures::FutureExt;
use futures::future::LocalBoxFuture;
use nix::sys::signal::Signal;
use quorate_torture::cluster::Process;
use reqwest::{Certificate, Client};

use super::*;

const DOMAIN: &str = "chat.example.test";

fn client(authority: &str, machine: &Machine) -> Client {
    let authorities = Certificate::from_pem_bundle(authority.as_bytes()).unwrap();
    let builder = Client::builder().no_proxy().tls_certs_only(authorities);
    // Each request makes a new handshake.
    builder
        .pool_max_idle_per_host(0)
        .resolve(DOMAIN, (machine.ip, 0).into())
        .build()
        .unwrap()
}

/// Starts Pebble, and a name server that sends it to `validated`. Returns them, and the root of what Pebble issues.
async fn start_pebble(host: &Machine, validated: &Machine, lifetime_s: u64) -> ([Process; 2], String) {
    let ip = host.ip;
    host.run(&format!("cert --dir node 1={ip}")).await;
    let settings = json!({"pebble": {
        "listenAddress": format!("{ip}:7100"), "managementListenAddress": format!("{ip}:7200"),
        "certificate": host.path("node-1.crt"), "privateKey": host.path("node-1.key"),
        "tlsPort": 7100, "certificateValidityPeriod": lifetime_s,
    }});
    std::fs::write(host.path("pebble.json"), settings.to_string()).unwrap();
    let lines = [
        format!(
            "pebble-challtestsrv -dns01 {ip}:7300 -management {ip}:7301 -http01= -https01= -tlsalpn01= -defaultIPv6= -defaultIPv4 {}",
            validated.ip
        ),
        format!(
            "PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 pebble -dnsserver {ip}:7300 -config {}",
            host.path("pebble.json").display()
        ),
    ];
    let processes = lines.map(|line| {
        Process::new(
            "env".into(),
            line.split(' ').map(str::to_owned).collect(),
            host.path("log"),
        )
    });
    processes.iter().for_each(|process| process.start().unwrap());
    let client = client(&host.read("ca.crt"), host);
    let root = async || {
        client
            .get(format!("https://{ip}:7200/roots/0"))
            .send()
            .await?
            .text()
            .await
    };
    (
        processes,
        eventually("Debian's pebble is installed and runs", WAIT_LIMIT, root)
            .await
            .unwrap(),
    )
}

fn pebble_origin(host: &Machine) -> String {
    format!("https://{}:7100", host.ip)
}

/// Returns the flags of `init` for an ACME server on `host`.
fn acme_flags(host: &Machine, origin: &str) -> String {
    let authority = host.path("ca.crt");
    let authority = authority.display();
    format!("--domain {DOMAIN} --skip-dns-check --acme-directory {origin}/dir --set acme_ca_file={authority}")
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn no_request_fails_for_a_renewal_although_the_leader_dies_during_an_order() {
        let [nodes @ .., acme] = machines::<4>();
        let [one, two, three] = &nodes;
        // The third machine answers the challenges, so the first certificate comes only when it has joined.
        let ([names, pebble], root) = start_pebble(&acme, three, 45).await;
        let flags = acme_flags(&acme, &pebble_origin(&acme)) + " --set certificate_lifetime=20s";
        one.init(&flags).await;
        for machine in [two, three] {
            machine.join(&one.token("").await).await;
        }
        three.wait_roles(THREE).await;
        one.run("room create tea").await;
        let clients = nodes.each_ref().map(|machine| client(&root, machine));
        let sent = Cell::new(0);
        let send = async |index: usize| {
            let request = clients[index].post(format!("https://{DOMAIN}:7100/v1/rooms/tea/messages"));
            let request = request
                .bearer_auth(one.read("root-token").trim())
                .header("Idempotency-Key", sent.get());
            let response = request.json(&json!({"text": "hello"})).send().await?;
            let stored: Value = response.error_for_status()?.json().await?;
            sent.set(sent.get() + 1);
            assert_eq!(stored["seq"], sent.get(), "a message is lost or doubled");
            reqwest::Result::Ok(())
        };
        for index in 0..3 {
            eventually("the node has the certificate", WAIT_LIMIT, async || send(index).await)
                .await
                .unwrap();
        }

        let is_failing_over = Cell::new(false);
        let with_load = async |running: &[usize], work: LocalBoxFuture<'_, ()>| {
            let is_done = Cell::new(false);
            let load = async {
                for index in running.iter().cycle().take_while(|_| !is_done.get()) {
                    // A failover may ask the client to repeat a write. It must never break a handshake.
                    while let Err(error) = send(*index).await {
                        let is_repeatable = error
                            .status()
                            .is_some_and(|status| matches!(status.as_u16(), 503 | 504));
                        assert!(is_repeatable && is_failing_over.get(), "{error:?}");
                    }
                }
            };
            tokio::join!(load, work.map(|()| is_done.set(true)));
        };
        let renewed = |renewals: usize| async move {
            let mut seen = [BTreeSet::new(), BTreeSet::new()];
            let look = async || {
                seen[0].insert(two.read("keys/https.pem"));
                seen[1].insert(two.read("keys/node.pem"));
                seen.iter()
                    .all(|all| all.len() > renewals)
                    .then_some(())
                    .ok_or("not yet")
            };
            eventually("both are renewed", Duration::from_secs(90), look)
                .await
                .unwrap();
        };
        with_load(&[0, 1, 2], renewed(1).boxed_local()).await;

        one.run("node transfer --to 1").await;
        // Without its name server, Pebble cannot finish the next order.
        names.signal(Signal::SIGSTOP).unwrap();
        let before = pebble.log_bytes();
        let kill_during_order = async {
            let has_begun = async || {
                pebble
                    .log_since(before)
                    .contains("Starting 3 validations")
                    .then_some(())
                    .ok_or("no")
            };
            eventually("an order is being validated", Duration::from_secs(45), has_begun)
                .await
                .unwrap();
            is_failing_over.set(true);
            one.kill().await;
            names.signal(Signal::SIGCONT).unwrap();
            two.wait_roles("2 voter, 3 voter").await;
        };
        with_load(&[1, 2], kill_during_order.boxed_local()).await;
        is_failing_over.set(false);
        with_load(&[1, 2], renewed(2).boxed_local()).await;

        // Both certificates of the first node have expired by now.
        one.node.start().unwrap();
        one.wait_roles(THREE).await;
        eventually("the node has the certificate", WAIT_LIMIT, async || send(0).await)
            .await
            .unwrap();
    }
}
