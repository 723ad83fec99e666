//! Tests the layers of settings and their validation.

use std::collections::BTreeSet;
use std::path::Path;

use clap::{CommandFactory, Parser};
use raft_node::audit::Target;

use super::settings::parse_file;
use super::validation::parse_ttl;
use super::*;

/// Wraps the settings, so that they can be parsed as a command line.
#[derive(Debug, Parser)]
struct Line {
    #[command(flatten)]
    settings: Settings,
}

const CLUSTER: &str = "1=127.0.0.1:7201=http://127.0.0.1:7101";

/// Returns the minimal settings that a node needs, parsed from TOML.
fn file() -> Settings {
    let text = format!(
        "id = 1\ndata_dir = \"file\"\nclient_addr = \"127.0.0.1:7101\"\npeer_addr = \"127.0.0.1:7201\"\n\
         initial_cluster = \"{CLUSTER}\"\n"
    );
    parse_file(&text).expect("a good file")
}

fn line(flags: &[&str]) -> Settings {
    Line::try_parse_from([&["serve"], flags].concat())
        .expect("a good line")
        .settings
}

#[test]
fn flags_override_the_file_and_the_file_overrides_defaults() {
    let config = file().into_config().expect("a good configuration");
    assert_eq!(config.data_dir, Path::new("file"));
    assert_eq!(
        (config.heartbeat_interval_ms, config.election_timeout_max_ms),
        (50, 600)
    );
    assert_eq!(config.advertise_client_url, "http://127.0.0.1:7101");
    assert_eq!(config.advertise_peer_addr, "127.0.0.1:7201");
    assert!(!config.insecure_listen);

    let flags = [
        "--data-dir",
        "line",
        "--advertise-peer-addr",
        "127.0.0.1:7201",
        "--insecure-listen",
    ];
    let config = line(&flags).or(file()).into_config().expect("a good configuration");
    assert_eq!(config.data_dir, Path::new("line"));
    assert!(config.insecure_listen);

    let open = Settings {
        insecure_listen: Some(true),
        ..file()
    };
    let closed = line(&["--insecure-listen=false"])
        .or(open)
        .into_config()
        .expect("a good configuration");
    assert!(
        !closed.insecure_listen,
        "a flag can turn off a setting that the file turns on"
    );
}

#[test]
fn each_setting_is_a_flag_a_variable_and_a_key_under_one_name() {
    for [flag, variable, key] in settings(|_| true) {
        assert_eq!(key, flag.replace('-', "_"));
        assert_eq!(variable, format!("QUORATE_{}", key.to_uppercase()));
        // Use a value of the wrong type. Any error other than "unknown field" shows that the key exists.
        let error = parse_file(&format!("{key} = [[1]]")).expect_err("no setting is a list of lists");
        assert!(!error.contains("unknown field"), "{key}: {error}");
    }
}

/// Returns the flag, variable and key of each setting that `of_kind` selects.
fn settings(of_kind: fn(&clap::Arg) -> bool) -> BTreeSet<[String; 3]> {
    Line::command()
        .get_arguments()
        .filter(|argument| of_kind(argument))
        .map(|argument| {
            let flag = argument.get_long().expect("every setting has a flag");
            let variable = argument
                .get_env()
                .and_then(|name| name.to_str())
                .expect("every setting has a variable");
            [flag, variable, argument.get_id().as_str()].map(str::to_owned)
        })
        .collect()
}

#[test]
fn the_documentation_lists_exactly_the_existing_settings() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/CLI.md");
    let text = std::fs::read_to_string(path).expect("docs/CLI.md is readable");
    let (_, section) = text.split_once("## Settings of a node").expect("the section");
    let section = section.split("\n## ").next().expect("the section");
    let documented: BTreeSet<[String; 3]> = section
        .lines()
        .filter_map(|line| {
            let mut cells = line.strip_prefix("| `--")?.split("` | `");
            let [flag, variable, key] = [cells.next()?, cells.next()?, cells.next()?];
            // Strip the value placeholder after the flag, and the default column after the key.
            let flag = flag.split([' ', '[']).next()?;
            let key = key.split('`').next()?;
            Some([flag, variable, key].map(str::to_owned))
        })
        .collect();
    assert_eq!(documented, settings(|argument| !argument.is_hide_set()));
}

#[test]
fn the_layers_lose_no_setting() {
    let text = format!(
        "id = 1\ndata_dir = \"d\"\nclient_addr = \"127.0.0.1:1\"\npeer_addr = \"127.0.0.1:2\"\n\
         initial_cluster = \"{CLUSTER}\"\nadvertise_client_url = \"u\"\nadvertise_peer_addr = \"p\"\n\
         heartbeat_interval_ms = 1\nelection_timeout_min_ms = 2\nelection_timeout_max_ms = 3\n\
         user_rate_limit = 4\nuser_rate_burst = 5\nfile_bytes_max = 6\nfile_quota = 7\n\
         search = \"off\"\n\
         cluster_version_max = 1\ninsecure_listen = true\nreplace_if_empty = true\nlog_format = \"json\"\nauth = \"on\"\n\
         root_token_file = \"t\"\nsession_ttl = \"1d\"\nlog_filter = \"debug\"\nworker_threads = 6\n\
         block_cache_bytes = 7\njoin = \"j\"\nlog_bytes_max = 8\nlog_age_max_s = 9\ndisk_free_min = 10\n\
         verify_interval_s = 11\njournal_age_max_s = 12\njournal_changes_max = 13\ntrusted_proxy = [\"p\"]\n\
         cors_origin = [\"o\"]\noutgoing_allow = [\"n\"]\npush_contact = \"c\"\n\
         round_trip_ms = 14\nsign_up = \"open\"\ntls_cert = \"c\"\ntls_key = \"k\"\npeer_tls_cert = \"pc\"\n\
         peer_tls_key = \"pk\"\npeer_tls_ca = \"pa\"\ntls_optional = true\naudit = \"a\"\n"
    );
    assert_eq!(text.lines().count(), settings(|_| true).len());
    let full = parse_file(&text).expect("every key");
    assert_eq!(Settings::default().or(full.clone()), full);
    assert_eq!(full.clone().or(Settings::default()), full);
    assert_eq!(full.clone().or(file()), full);
}

#[test]
fn cors_origins_and_issuers_require_auth() {
    let origin = line(&["--cors-origin", "https://app.example.org/"]).or(file());
    let error = origin.into_config().expect_err("cors-origin requires --auth on");
    assert!(error.to_string().contains("--auth on"), "{error}");
    let error = line(&["--auth", "on", "--cors-origin", "*"]).or(file()).into_config();
    assert!(error.expect_err("no origin").to_string().contains("cors-origin"));
    let text = "[[issuer]]\nissuer = \"i\"\naudience = \"a\"\njwks_url = \"https://a/k\"\n";
    let settings = parse_file(text).expect("a good file").or(file());
    let error = settings.into_config().expect_err("an issuer requires --auth on");
    assert!(error.to_string().starts_with("issuer: "), "{error}");
}

#[test]
fn tls_needs_all_its_files_and_names_the_one_that_is_missing() {
    for (flags, missing) in [
        (["--tls-cert", "c"], "tls-key is missing"),
        (["--tls-key", "k"], "tls-cert is missing"),
        (["--peer-tls-cert", "c"], "peer-tls-key is missing"),
        (["--peer-tls-ca", "a"], "peer-tls-cert is missing"),
    ] {
        let said = line(&flags).or(file()).into_config().expect_err(missing).to_string();
        assert!(said.starts_with(missing), "{said}");
    }
    let alone = [
        "--tls-cert",
        "c",
        "--tls-key",
        "k",
        "--join",
        "https://127.0.0.1:7109",
        "--id",
        "4",
    ];
    let joining = Settings {
        initial_cluster: None,
        ..file()
    };
    let config = line(&alone).or(joining).into_config().expect("a good configuration");
    assert_eq!(config.advertise_client_url, "https://127.0.0.1:7101");
}

#[test]
fn threads_are_a_number_from_1_to_255() {
    for good in ["1", "255"] {
        let set = line(&["--worker-threads", good]).worker_threads.expect("a number");
        assert_eq!(set.to_string(), good);
    }
    for bad in ["0", "256", "-1"] {
        assert!(
            Line::try_parse_from(["serve", "--worker-threads", bad]).is_err(),
            "{bad}"
        );
        assert!(parse_file(&format!("worker_threads = {bad}")).is_err(), "{bad}");
    }
    assert!(worker_threads_default() >= 1);
}

#[test]
fn accounts_are_enforced_with_a_root_token_from_a_file() {
    let config = file().into_config().expect("a good configuration");
    assert!(!config.accounts.enforced && config.accounts.root_token.is_none());
    assert_eq!(config.accounts.session_ttl_ms, 30 * 24 * 3600 * 1000);

    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join("token");
    std::fs::write(&path, "0123456789abcdef0123456789abcdef\n").expect("a file");
    let flags = [
        "--auth",
        "on",
        "--session-ttl",
        "12h",
        "--root-token-file",
        path.to_str().expect("UTF-8"),
    ];
    let config = line(&flags).or(file()).into_config().expect("a good configuration");
    assert!(config.accounts.enforced);
    assert_eq!(config.accounts.session_ttl_ms, 12 * 3600 * 1000);
    assert_eq!(
        config.accounts.root_token.expect("it was read").text(),
        "0123456789abcdef0123456789abcdef"
    );
    let without = line(&["--auth", "on"]).or(file()).into_config();
    assert!(without.expect_err("no token").to_string().contains("root-token-file"));
}

#[test]
fn an_open_node_has_no_sign_up() {
    let refused = line(&["--sign-up", "open"]).or(file()).into_config();
    let said = refused.expect_err("open sign-up requires --auth on").to_string();
    assert!(said.contains("--auth on"), "{said}");
    assert!(line(&["--sign-up", "closed"]).or(file()).into_config().is_ok());
}

#[test]
fn a_sessions_time_has_a_unit_and_bounds() {
    for (text, ms) in [
        ("1s", 1000),
        ("90s", 90_000),
        ("15m", 900_000),
        ("1h", 3_600_000),
        ("2d", 172_800_000),
    ] {
        assert_eq!(parse_ttl(text), Ok(ms));
    }
    for text in [
        "",
        "1",
        "s",
        "-1s",
        "1.5h",
        "1w",
        "1 d",
        "99999999999999999999d",
        "999999999999999999d",
    ] {
        assert!(parse_ttl(text).is_err(), "{text:?}");
    }
    let said = |ttl: &str| {
        line(&["--session-ttl", ttl])
            .or(file())
            .into_config()
            .expect_err(ttl)
            .to_string()
    };
    assert!(said("0s").contains("session-ttl") && said("400d").contains("session-ttl"));
}

#[test]
fn a_round_trip_sets_all_timers_that_are_not_set_themselves() {
    let timers = |flags: &[&str]| {
        let config = line(flags).or(file()).into_config().expect("a good configuration");
        let (min, max) = (config.election_timeout_min_ms, config.election_timeout_max_ms);
        (config.heartbeat_interval_ms, min, max)
    };
    assert_eq!(timers(&["--round-trip-ms", "100"]), (300, 900, 1800));
    assert_eq!(timers(&["--round-trip-ms", "20"]), (60, 300, 600));
    let set = ["--round-trip-ms", "100", "--election-timeout-max-ms", "5000"];
    assert_eq!(timers(&set), (300, 900, 5000));
    let refused = line(&["--round-trip-ms", "401"]).or(file()).into_config();
    assert!(
        refused
            .expect_err("too far")
            .to_string()
            .starts_with("round-trip-ms: 401")
    );
}

#[test]
fn trusted_proxies_are_networks_or_addresses() {
    let flags = ["--trusted-proxy", "10.0.0.0/8", "--trusted-proxy", "192.0.2.1,fd00::/8"];
    let config = line(&flags).or(file()).into_config().expect("a good configuration");
    let networks = config.accounts.trusted_proxies.iter().map(ToString::to_string);
    assert_eq!(networks.collect::<Vec<_>>(), ["10.0.0.0/8", "192.0.2.1/32", "fd00::/8"]);
    for bad in ["", "10.0.0.0/33", "proxy.example", "10.0.0.1:80"] {
        let refused = line(&["--trusted-proxy", bad]).or(file()).into_config();
        let said = refused.expect_err("no network").to_string();
        assert!(said.starts_with("trusted-proxy: "), "{said}");
    }
}

#[test]
fn the_audit_goes_to_a_file_or_to_standard_output() {
    let target = |text: &str| {
        line(&["--audit", text])
            .or(file())
            .into_config()
            .map(|config| config.audit)
    };
    assert_eq!(target("-"), Ok(Some(Target::StandardOutput)));
    assert_eq!(target("./-"), Ok(Some(Target::File("./-".into()))));
    let empty = parse_file("audit = \"\"")
        .expect("a good file")
        .or(file())
        .into_config();
    assert!(empty.expect_err("no file").to_string().starts_with("audit: "));
}

#[test]
fn slips_are_named() {
    let said = |settings: Settings| settings.into_config().expect_err("an invalid setting").to_string();
    assert_eq!(
        said(Settings {
            data_dir: None,
            ..file()
        }),
        "data-dir is missing: give --data-dir, QUORATE_DATA_DIR, or data_dir in the file"
    );
    assert!(said(Settings { id: Some(2), ..file() }).contains("this node's id, 2"));
    assert!(
        said(Settings {
            heartbeat_interval_ms: Some(200),
            ..file()
        })
        .contains("3 times")
    );
    assert!(
        said(Settings {
            initial_cluster: Some("1=a".into()),
            ..file()
        })
        .contains("ID=PEER=URL")
    );

    let error = parse_file("id = 1\n\ndata-dir = \"x\"\n").expect_err("an unknown key");
    assert!(error.starts_with("line 3: unknown field `data-dir`"), "{error}");
    assert!(parse_file("id = 1\nid = 2\n").is_err());
    assert!(parse_file("id = \"one\"\n").is_err());
    assert!(parse_file("log_format = \"xml\"\n").is_err());
}
