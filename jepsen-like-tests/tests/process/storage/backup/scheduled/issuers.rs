//! A restore to an earlier moment takes the stored issuers from the end of the backups.

use super::*;

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_removed_issuer_stays_removed_and_a_later_one_is_kept() {
        let site = Site::start(Cluster::options().nodes(1).accounts(true)).await;
        site.cluster.wait_version(crate::CLUSTER_VERSION).await.unwrap();
        let add = async |name: &str| {
            let keys = json!({"issuer": name, "audience": "chat", "secret": "5a".repeat(32)});
            quorate(&site.cluster, &["setting", "set", &format!("issuer.{name}={keys}")], 0).await;
        };
        add("removed").await;
        site.schedule(&[]).await;
        let moment = site.say(1, "the restored moment").await;
        quorate(&site.cluster, &["setting", "unset", "issuer.removed"], 0).await;
        add("later").await;
        site.backed_up(1).await;

        let (restored, said) = site.restore(&moment).await;
        assert!(said.contains("has the issuer later"), "{said}");
        let listed = quorate(&restored, &["setting", "list"], 0).await.stdout;
        assert!(
            listed.contains("issuer.later") && !listed.contains("issuer.removed"),
            "{listed}"
        );
    }
}
