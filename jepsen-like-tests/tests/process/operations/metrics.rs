//! `--metrics-addr`: the metrics at an address of their own.

use quorate_torture::cli;
use quorate_torture::cluster::{Cluster, unused_addresses};
use quorate_torture::http::{Call, Http};

use crate::WAIT_LIMIT;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_address_for_metrics_serves_them_without_a_token() {
    let [own] = unused_addresses().unwrap();
    let options = Cluster::options().nodes(1).accounts(true).tls(true);
    let options = options.serve_args(&["--metrics-addr", &own.client.to_string()]);
    let cluster = options.start().await.unwrap();

    let prometheus = Http::new().unwrap();
    let scraped = prometheus.send(&own.url(), Call::get("/metrics")).await.unwrap();
    assert!(String::from_utf8_lossy(&scraped.body).contains("\nquorate_build_info{"));
    assert_eq!(scraped.header("Content-Type"), Some("text/plain; version=0.0.4"));
    for (call, status) in [(Call::get("/v1/cluster"), 404), (Call::delete("/metrics"), 405)] {
        assert_eq!(prometheus.send(&own.url(), call).await.unwrap().status, status);
    }

    cluster.create_user(1, "ann").await.unwrap();
    let (url, of_ann) = (cluster.node(1).url(), cluster.sign_in(1, "ann").await.unwrap());
    for (call, status) in [
        (Call::get("/metrics"), 401),
        (Call::get("/metrics").token(&of_ann), 403),
    ] {
        assert_eq!(cluster.http().send(&url, call).await.unwrap().status, status);
    }
    cluster.expect(1, Call::get("/metrics"), 200).await.unwrap();

    let bundle = cluster.folder().join("bundle.json");
    let doctor = cluster.cli(&["doctor", "--bundle", bundle.to_str().unwrap()]);
    let examined = cli::run(doctor, WAIT_LIMIT).await.unwrap();
    let bundle = std::fs::read_to_string(bundle).unwrap();
    assert!(bundle.contains("quorate_build_info"), "{examined:?}");
}
