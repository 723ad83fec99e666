use std::time::Duration;

use clap::Parser;
use quorate_bench::{Load, Plan};

use super::*;
use crate::testing::{Cli, Command};

fn parse(line: &str) -> Result<Bench, String> {
    let cli = Cli::try_parse_from(line.split(' ')).map_err(|error| error.to_string())?;
    match cli.command {
        Command::Bench(bench) => Ok(bench),
        other => panic!("{line} is {other:?}"),
    }
}

fn plan_of(line: &str) -> Plan {
    match parse(line).expect(line) {
        Bench::Send(send) => send.common.load.plan(None, Duration::from_secs(10)).expect(line),
        other => panic!("{line} is {other:?}"),
    }
}

#[test]
fn a_rate_makes_the_loop_an_open_one() {
    assert_eq!(plan_of("quorate bench send").load, Load::Closed { clients: 64 });
    assert_eq!(
        plan_of("quorate bench send --rate 2.5").load,
        Load::Open {
            per_second: 2.5,
            in_flight: 1024
        }
    );
    let plan = plan_of("quorate bench send --clients 7 --warm-up 0 --duration 500ms --sample 3");
    assert_eq!((plan.load, plan.sample), (Load::Closed { clients: 7 }, 3));
    assert_eq!(
        (plan.warm_up, plan.duration),
        (Duration::ZERO, Duration::from_millis(500))
    );
}

#[test]
fn invalid_flags_are_rejected() {
    for line in [
        "quorate bench",
        "quorate bench send --clients 0",
        "quorate bench send --rate 0",
        "quorate bench send --rate nan",
        "quorate bench send --message-bytes 65537",
        "quorate bench send --duration 0",
        "quorate bench send --over socket",
        "quorate bench batch --size 1001",
        "quorate bench history --limit 501",
        "quorate bench read --messages 0",
        "quorate bench read --level newest",
        "quorate bench locks --owners 0",
        "quorate bench failover",
        "quorate bench failover --transfer --kill-command x",
        "quorate bench failover --transfer --restart-command x",
        "quorate bench failover --transfer --rounds 0",
    ] {
        assert!(parse(line).is_err(), "{line}");
    }
    assert!(parse("quorate bench failover --kill-command a --restart-command b").is_ok());
}

#[test]
fn the_output_includes_the_flags() {
    let Bench::Read(read) = parse("quorate bench read --level local --http 2 --warm-up 1.5").expect("a line") else {
        panic!("expected the read workload");
    };
    let flags = serde_json::to_value(&read).expect("plain JSON");
    assert_eq!(flags["level"], "local");
    assert_eq!((&flags["http"], &flags["nodes"]), (&"2".into(), &"all".into()));
    assert_eq!((&flags["warm_up"], &flags["message_bytes"]), (&1.5.into(), &256.into()));
}

#[test]
fn a_token_allows_many_users_only_with_sessions() {
    for (flags, has_token, users) in [
        ("", false, Some(8)),
        ("", true, Some(0)),
        (" --members 64", true, None),
        (" --members 64 --sessions", true, Some(64)),
        (" --sessions", true, Some(8)),
        (" --members 0 --sessions", false, None),
    ] {
        let bench = parse(&format!("quorate bench send{flags}")).expect(flags);
        let rooms = bench.shared_flags().1.expect("sends have rooms");
        assert_eq!(rooms.users(has_token).ok(), users, "{flags}, {has_token}");
    }
}

#[test]
fn a_strict_run_names_the_errors_of_the_warm_up_and_of_readers() {
    let reported = [("overloaded".to_owned(), 1), ("reader_slow_consumer".to_owned(), 1)].into();
    let checked = workload::check_no_errors(&reported, [("overloaded".to_owned(), 3)].into());
    let Err(Failure::Detected(_, _, why)) = checked else {
        panic!("{checked:?}");
    };
    assert!(why.ends_with(": overloaded 3, reader_slow_consumer 1"), "{why}");
    assert!(workload::check_no_errors(&[].into(), [].into()).is_ok());
}

#[test]
fn only_gaps_over_the_limit_are_slow() {
    let rounds = [12.0, 60.0, 60.1, 410.0].map(|gap_ms| quorate_bench::quorate::Round {
        leader_before: 1,
        leader_after: 2,
        gap_ms,
        mend_gap_ms: 100.0,
        terms: 1,
    });
    assert_eq!(failover::count_slow(&rounds, Duration::from_millis(60)), 2);
}
