//! A restored cluster and its predecessor at one place.

use super::*;

mod long {
    use super::*;

    fn erased_at(site: &Site) -> usize {
        let files = files_below(site.place.as_ref()).into_iter();
        files.filter(|it| it.parent().unwrap().ends_with("erased")).count()
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_copy_takes_over_only_while_its_predecessor_is_silent_or_with_the_flag() {
        let site = Site::start(Cluster::options().nodes(1)).await;
        let (first, schedule) = (&site.cluster, ["backup", "schedule", &site.place]);
        first.create_user(1, "bob").await.unwrap();
        site.schedule(&[]).await;
        let (copy, _) = site.restore("latest").await;
        let refused = quorate(&copy, &schedule, 1).await;
        assert!(refused.stderr.contains("still writes to the place"), "{refused:?}");
        assert_eq!(std::fs::read_dir(&site.place).unwrap().count(), 1);

        // A cluster that is no copy may share the place.
        let unrelated = Cluster::options().nodes(1).backup_key().start().await.unwrap();
        quorate(&unrelated, &schedule, 0).await;

        first.kill(1).await.unwrap();
        let scheduled = cli::run(copy.cli(&schedule), 2 * RUN_TIMEOUT).await.unwrap();
        assert_eq!(scheduled.code, Some(0), "{scheduled:?}");
        let listed = quorate(&copy, &["backup", "list", &site.place], 0).await.stdout;
        assert_eq!(listed.matches("took over from cluster").count(), 1, "{listed}");

        first.restart(1).unwrap();
        first.wait_all_ready().await.unwrap();
        site.backed_up(1).await;
        let erase = Call::delete("/v1/users/bob?erase=true");
        copy.expect(1, erase, 202).await.unwrap();
        let is_noticed = async || match quorate(&copy, &["backup", "status"], 0).await.stdout {
            said if said.contains("writes to the place again") => Ok(()),
            said => Err(said),
        };
        eventually("the copy notices", WAIT_LIMIT, is_noticed).await.unwrap();
        assert_eq!(erased_at(&site), 0);
        let verify = ["backup", "verify", &site.place, "--key-file", &site.key];
        let undecided = quorate(&copy, &verify, 2).await;
        assert!(undecided.stderr.contains("took over the place at"), "{undecided:?}");

        quorate(&copy, &[&schedule[..], &["--take-over"]].concat(), 0).await;
        let is_listed = async || (erased_at(&site) == 1).then_some(()).ok_or("not yet");
        eventually("bob is listed", WAIT_LIMIT, is_listed).await.unwrap();
    }
}
