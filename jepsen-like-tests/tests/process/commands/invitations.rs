//! `quorate invite mail` with lists of people.

use quorate_torture::cluster::Cluster;

use crate::storage::backup::{path_str, quorate};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_is_shown_before_it_is_sent_and_a_refused_address_stops_no_other() {
    let cluster = Cluster::options().nodes(1).accounts(true).start().await.unwrap();
    cluster.wait_version(quorate_torture::CLUSTER_VERSION).await.unwrap();
    let run = async |line: &str, code| quorate(&cluster, &line.split(' ').collect::<Vec<_>>(), code).await;
    let server = "127.0.0.1 --port 1 --security none --sender chat@a.test --base-url https://chat.a.test";
    run(&format!("mail set {server}"), 0).await;
    // An invitation opens no admin's account, so it is refused.
    run("user create ben --email ben@a.test", 0).await;
    run("user update ben --role admin", 0).await;
    let file = cluster.folder().join("staff.csv");
    std::fs::write(&file, "Name;Mail\r\nBen;ben@a.test\r\nAnn;\r\nCy;cy@a.test\r\n").unwrap();
    let command = format!("invite mail --file {}", path_str(&file));

    let asked = run(&command, 2).await;
    assert!(asked.stdout.contains("cy@a.test"), "{}", asked.stdout);
    assert!(asked.stderr.contains("sends 2 invitations"), "{}", asked.stderr);
    assert!(!run("invite list", 0).await.stdout.contains("cy@"));

    let sent = run(&format!("{command} --yes"), 1).await;
    for line in ["not invited: ben@a.test: ", "not invited: Ann: ", "1 of 3 were invited"] {
        assert!(sent.stderr.contains(line), "{}", sent.stderr);
    }
    assert!(run("invite list", 0).await.stdout.contains("cy@a.test"));
}
