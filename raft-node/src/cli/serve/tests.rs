//! Tests the layers of settings and their validation.

use std::path::Path;

use clap::Parser;
use raft_node::audit::Target;
use raft_node::config::Config;

use super::settings::{Settings, definition, parse_file};
use super::validation::parse_ttl;
use super::*;

/// Wraps the settings, so that they can be parsed as a command line.
#[derive(Debug, Parser)]
struct Line {
    #[command(flatten)]
    settings: Overrides,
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

pub(super) fn line(flags: &[&str]) -> Overrides {
    let line = Line::try_parse_from([&["serve"], flags].concat());
    line.expect("a good line").settings
}

fn words(text: &str) -> Vec<&str> {
    text.split(' ').collect()
}

fn config_with(flags: &[&str]) -> Result<Config, InvalidConfig> {
    line(flags).or(file()).into_config()
}

#[test]
fn a_joined_node_keeps_its_clusters_scheme_when_it_adopts_the_keys() {
    for scheme in ["http", "https"] {
        let text = format!(
            "id = 4\ndata_dir = 'd'\nclient_addr = '127.0.0.4:7101'\npeer_addr = '127.0.0.4:7201'\n\
             join = '{scheme}://127.0.0.1:7101'\nkeys_dir = 'k'"
        );
        let config = parse_file(&text).expect("a good file").into_config();
        let config = config.expect("a good configuration");
        assert_eq!(config.advertise_client_url, format!("{scheme}://127.0.0.4:7101"));
    }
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

    let flags = words("--data-dir line --advertise-peer-addr 127.0.0.1:7201 --insecure-listen");
    let config = config_with(&flags).expect("a good configuration");
    assert_eq!(config.data_dir, Path::new("line"));
    assert!(config.insecure_listen);

    let mut open = file();
    open.accounts.insecure_listen = Some(true);
    let closed = line(&["--insecure-listen=false"]).or(open).into_config();
    let closed = closed.expect("a good configuration");
    assert!(
        !closed.insecure_listen,
        "a flag can turn off a setting that the file turns on"
    );

    let proxies = || parse_file("trusted_proxy = [\"file\"]").expect("a good file");
    assert_eq!(line(&[]).or(proxies()).web.trusted_proxy, Some(vec!["file".into()]));
    let replaced = line(&["--trusted-proxy", "line"]).or(proxies());
    assert_eq!(replaced.web.trusted_proxy, Some(vec!["line".into()]));
}

#[test]
fn each_setting_is_a_flag_a_variable_and_a_key_under_one_name() {
    for setting in definition().get_arguments() {
        let key = setting.get_id().as_str();
        assert_eq!(setting.get_long(), Some(key.replace('_', "-").as_str()));
        let variable = format!("QUORATE_{}", key.to_uppercase());
        assert_eq!(setting.get_env(), Some(variable.as_ref()));
        // Clap's own default would override the file.
        assert!(setting.get_default_values().is_empty(), "{key}");
        // Use a value of the wrong type. The error shows that a topic reads the key.
        let error = parse_file(&format!("{key} = [[1]]")).expect_err("no setting is a list of lists");
        assert!(error.starts_with(&format!("line 1: {key} must be ")), "{error}");
    }
}

#[test]
fn cors_origins_and_issuers_require_auth() {
    let origin = line(&["--cors-origin", "https://app.example.org/"]).or(file());
    let error = origin.into_config().expect_err("cors-origin requires --auth on");
    assert!(error.to_string().contains("--auth on"), "{error}");
    let error = config_with(&["--auth", "on", "--cors-origin", "*"]);
    assert!(error.expect_err("no origin").to_string().contains("cors-origin"));
    let text = "[[issuer]]\nissuer = \"i\"\naudience = \"a\"\njwks_url = \"https://a/k\"\n";
    let mut settings = file();
    settings.accounts = parse_file(text).expect("a good file").accounts;
    let settings = line(&[]).or(settings);
    let error = settings.into_config().expect_err("an issuer requires --auth on");
    assert!(error.to_string().starts_with("issuer: "), "{error}");
}

#[test]
fn a_secret_in_place_of_its_file_is_not_shown() {
    let login = "[[issuer]]\nissuer = 'https://a.test'\nclient_id = 'a'\nclient_secret_file";
    let jwt = "[[issuer]]\nissuer = 'a'\naudience = 'a'\nsecret_file";
    for key in [login, jwt, "root_token_file"] {
        let error = |value: &str| {
            let checked = parse_file(&format!("auth = 'on'\n{key} = {value}")).and_then(|given| {
                let mut settings = file();
                settings.accounts = given.accounts;
                settings.into_config().map_err(|error| error.to_string())
            });
            checked.expect_err("there is no such file")
        };
        for value in ["'plum-4711'", "4711"] {
            let why = error(value);
            assert!(!why.contains("4711") && why.contains("file"), "{why}");
        }
        assert!(error("'/ect/quorate/secret'").contains("/ect/quorate/secret"), "{key}");
    }
}

#[test]
fn tls_needs_all_its_files_and_names_the_one_that_is_missing() {
    for (flags, missing) in [
        (["--tls-cert", "c"], "tls-key is missing"),
        (["--tls-key", "k"], "tls-cert is missing"),
        (["--peer-tls-cert", "c"], "peer-tls-key is missing"),
        (["--peer-tls-ca", "a"], "peer-tls-cert is missing"),
    ] {
        let said = config_with(&flags).expect_err(missing).to_string();
        assert!(said.starts_with(missing), "{said}");
    }
    let alone = words("--tls-cert c --tls-key k --join https://127.0.0.1:7109 --id 4");
    let mut joining = file();
    joining.node.initial_cluster = None;
    let config = line(&alone).or(joining).into_config().expect("a good configuration");
    assert_eq!(config.advertise_client_url, "https://127.0.0.1:7101");
}

#[test]
fn threads_are_a_number_from_1_to_255() {
    for good in ["1", "255"] {
        let set = line(&["--worker-threads", good]).or(file()).node.worker_threads;
        assert_eq!(set.expect("a number").to_string(), good);
    }
    for bad in ["0", "256", "-1"] {
        assert!(
            Line::try_parse_from(["serve", "--worker-threads", bad]).is_err(),
            "{bad}"
        );
        assert!(parse_file(&format!("worker_threads = {bad}")).is_err(), "{bad}");
    }
    assert!(process::worker_threads_default() >= 1);
}

#[test]
fn accounts_are_enforced_with_a_root_token_from_a_file() {
    let config = file().into_config().expect("a good configuration");
    assert!(!config.accounts.enforced && config.accounts.root_token.is_none());
    assert_eq!(config.accounts.session_ttl_ms, 30 * 24 * 3600 * 1000);

    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join("token");
    std::fs::write(&path, "0123456789abcdef0123456789abcdef\n").expect("a file");
    let path = path.to_str().expect("UTF-8");
    let flags = ["--auth", "on", "--session-ttl", "12h", "--root-token-file", path];
    let config = config_with(&flags).expect("a good configuration");
    assert!(config.accounts.enforced);
    assert_eq!(config.accounts.session_ttl_ms, 12 * 3600 * 1000);
    assert_eq!(
        config.accounts.root_token.expect("it was read").text(),
        "0123456789abcdef0123456789abcdef"
    );
    let without = config_with(&["--auth", "on"]);
    assert!(without.expect_err("no token").to_string().contains("root-token-file"));
}

#[test]
fn an_open_node_has_no_sign_up() {
    let refused = config_with(&["--sign-up", "open"]);
    let said = refused.expect_err("open sign-up requires --auth on").to_string();
    assert!(said.contains("--auth on"), "{said}");
    assert!(config_with(&["--sign-up", "closed"]).is_ok());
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
        assert_eq!(parse_ttl("session-ttl", text), Ok(ms));
    }
    let said = |ttl: &str| config_with(&["--session-ttl", ttl]).expect_err(ttl).to_string();
    assert!(said("0s").contains("session-ttl") && said("400d").contains("session-ttl"));
}

#[test]
fn a_round_trip_sets_all_timers_that_are_not_set_themselves() {
    let timers = |flags: &[&str]| {
        let config = config_with(flags).expect("a good configuration");
        let (min, max) = (config.election_timeout_min_ms, config.election_timeout_max_ms);
        (config.heartbeat_interval_ms, min, max)
    };
    assert_eq!(timers(&["--round-trip-ms", "100"]), (300, 900, 1800));
    assert_eq!(timers(&["--round-trip-ms", "20"]), (60, 300, 600));
    let set = ["--round-trip-ms", "100", "--election-timeout-max-ms", "5000"];
    assert_eq!(timers(&set), (300, 900, 5000));
    let refused = config_with(&["--round-trip-ms", "401"]);
    let said = refused.expect_err("too far").to_string();
    assert!(said.starts_with("round-trip-ms: 401"), "{said}");
}

#[test]
fn trusted_proxies_are_networks_or_addresses() {
    let flags = ["--trusted-proxy", "10.0.0.0/8", "--trusted-proxy", "192.0.2.1,fd00::/8"];
    let config = config_with(&flags).expect("a good configuration");
    let networks = config.accounts.trusted_proxies.iter().map(ToString::to_string);
    assert_eq!(networks.collect::<Vec<_>>(), ["10.0.0.0/8", "192.0.2.1/32", "fd00::/8"]);
    for bad in ["", "10.0.0.0/33", "proxy.example", "10.0.0.1:80"] {
        let refused = config_with(&["--trusted-proxy", bad]);
        let said = refused.expect_err("no network").to_string();
        assert!(said.starts_with("trusted-proxy: "), "{said}");
    }
}

#[test]
fn the_settings_of_the_outgoing_proxy_need_the_proxy() {
    let options = |flags: &str| line(&words(flags)).or(file()).run_options();
    let all = "--outgoing-proxy http://a:3128 --outgoing-proxy-resolves --outgoing-no-proxy .b.example,10.0.0.0/8";
    let proxy = options(all).expect("good settings").service.outgoing_proxy;
    let proxy = proxy.expect("a proxy");
    assert!(proxy.resolves_names && proxy.exceptions == [".b.example", "10.0.0.0/8"]);
    for (flags, start) in [
        ("--outgoing-proxy a:3128", "outgoing-proxy: "),
        ("--outgoing-proxy-resolves", "outgoing-proxy is missing"),
        ("--outgoing-no-proxy b", "outgoing-proxy is missing"),
        (
            "--outgoing-proxy http://a --outgoing-no-proxy b:80",
            "outgoing-no-proxy: ",
        ),
    ] {
        let said = options(flags).expect_err("bad settings").to_string();
        assert!(said.starts_with(start), "{said}");
    }
}

#[test]
fn the_audit_goes_to_a_file_or_to_standard_output() {
    let target = |text: &str| config_with(&["--audit", text]).map(|config| config.audit);
    assert_eq!(target("-"), Ok(Some(Target::StandardOutput)));
    assert_eq!(target("./-"), Ok(Some(Target::File("./-".into()))));
    let logs = parse_file("audit = \"\"").expect("a good file").logs;
    let empty = Settings { logs, ..file() }.into_config();
    assert!(empty.expect_err("no file").to_string().starts_with("audit: "));
}

#[test]
fn slips_are_named() {
    let said = |settings: Settings| settings.into_config().expect_err("an invalid setting").to_string();
    let mut without_directory = file();
    without_directory.node.data_dir = None;
    assert_eq!(
        said(without_directory),
        "data-dir is missing: give --data-dir, QUORATE_DATA_DIR, or data_dir in the configuration file"
    );
    assert!(said(line(&["--id", "2"]).or(file())).contains("this node's id, 2"));
    assert!(said(line(&["--heartbeat-interval-ms", "200"]).or(file())).contains("3 times"));
    assert!(said(line(&["--initial-cluster", "1=a"]).or(file())).contains("ID=PEER=URL"));
}

#[test]
fn an_error_in_the_file_names_the_key_and_what_is_expected() {
    for (line, expected) in [
        ("datadir = 'x'", "unknown key `datadir`: did you mean data_dir?"),
        ("colour = 1", "unknown key `colour`: `quorate serve --help`"),
        ("id = 2", "duplicate key"),
        ("file_quota = '1G'", "file_quota must be a whole number"),
        ("log_format = 'xml'", r#"log_format must be "json" or "text""#),
        ("tls_optional = 'yes'", "tls_optional must be true or false"),
        ("cors_origin = 'x'", "cors_origin must be a list"),
        ("peer_addr = 10.0.0.1:1", "peer_addr must be a quoted string"),
        (r#"data_dir = "C:\data""#, "missing escaped value"),
    ] {
        let error = parse_file(&format!("id = 1\n{line}\n")).expect_err(line);
        assert!(error.starts_with(&format!("line 2: {expected}")), "{error}");
    }
}
