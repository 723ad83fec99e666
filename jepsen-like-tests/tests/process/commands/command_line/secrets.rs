//! When a secret is misplaced or its file is damaged, the error names the cause and reveals no part of the secret.

use std::fs;

use quorate_torture::cli::{command, run};
use quorate_torture::cluster::built_binary;

use crate::WAIT_LIMIT;

const TOKEN: &str = "Hq7Lm2Xv9Rt4Wb6Nc1Zd8Kf3Pj5Gs0Ya+Ue/Ti7Ow2B";
const PASSWORD: &str = "plumtree";
const NODE: &str = "serve --id 1 --data-dir data --client-addr 127.0.0.1:0 --peer-addr 127.0.0.1:0 \
                    --initial-cluster 1=127.0.0.1:1=https://127.0.0.1:2";

/// Returns whether `text` contains eight consecutive bytes of the secret, as text or as a list of numbers.
fn leaks(text: &str, secret: &str) -> bool {
    let mut parts = secret
        .lines()
        .filter(|line| !line.starts_with("-----"))
        .flat_map(|line| line.as_bytes().windows(8));
    parts.any(|part| {
        text.contains(str::from_utf8(part).unwrap()) || text.contains(format!("{part:?}").trim_matches(['[', ']']))
    })
}

#[tokio::test]
async fn no_error_and_no_help_shows_a_secret() {
    let (binary, dir) = (built_binary().unwrap(), tempfile::tempdir().unwrap());
    let quorate = |words: &[&str]| {
        let mut command = command(&binary, words);
        // The endpoint is invalid, so that a command that wrongly continues cannot reach any node.
        command.current_dir(dir.path()).env("QUORATE_ENDPOINTS", "no-scheme://");
        command
    };
    assert_eq!(
        run(quorate(&["cert", "1=127.0.0.1"]), WAIT_LIMIT).await.unwrap().code,
        Some(0)
    );
    let key = fs::read_to_string(dir.path().join("certs/node-1.key")).unwrap();
    for (name, content) in [
        ("joined", key.replace('\n', "")),
        ("json", format!("{key:?}")),
        ("cut", key[..150].to_owned()),
        ("first-line", key.replacen("-----\n", "", 1)),
        ("two-words", format!("{TOKEN} {TOKEN}")),
        ("value.toml", format!("id = \"{PASSWORD}\"")),
        ("variant.toml", format!("auth = \"{TOKEN}\"")),
        ("key.toml", format!("\"{TOKEN}\" = 1")),
    ] {
        fs::write(dir.path().join(name), content).unwrap();
    }
    let tls = format!("{NODE} --tls-cert certs/node-1.crt --tls-key");
    let url = format!("https://ada:{PASSWORD}@127.0.0.1:2");
    let subscription = format!("{{\"endpoint\": \"e\", \"keys\": \"{PASSWORD}\"}}");
    for (line, last, cause) in [
        (&*tls, "joined", "lost its line ends"),
        (&tls, "json", "lost its line ends"),
        (&tls, "cut", "END line is missing"),
        (&tls, "first-line", "five dashes"),
        (&tls, &key, "unexpected argument"),
        (
            &format!("{NODE} --tls-cert certs/node-1.crt"),
            &format!("--tls-key={key}"),
            "not its content",
        ),
        (
            &format!("{NODE} --tls-key certs/node-1.crt --tls-cert"),
            "certs/node-1.key",
            "swapped",
        ),
        (&format!("{NODE} --root-token-file"), TOKEN, "not its content"),
        (&format!("{NODE} --root-token-file"), "two-words", "line 1"),
        (&format!("{NODE} --root-token-file"), "certs/node-1.key", "not a token"),
        (&format!("{NODE} --join"), &url, "http://HOST:PORT"),
        (&format!("{NODE} --session-ttl"), TOKEN, "expected a time"),
        ("serve --auth", TOKEN, "possible values"),
        ("serve --config", "value.toml", "line 1: id must be a whole number"),
        ("serve --config", "variant.toml", "auth must be"),
        ("serve --config", "key.toml", "unknown key"),
        ("serve --config", "certs/node-1.key", "line 1"),
        ("status --ca-file", "joined", "lost its line ends"),
        ("status --endpoints", &url, "must not contain a user or password"),
        ("login ada", PASSWORD, "unexpected argument"),
        (
            "user create ada",
            &format!("--password-stdin={PASSWORD}"),
            "unexpected value",
        ),
        ("--output json", TOKEN, "unrecognized subcommand"),
        ("notify add phone --web-push", &subscription, "expected JSON"),
    ] {
        let words: Vec<&str> = line.split_whitespace().chain([last]).collect();
        let done = run(quorate(&words), WAIT_LIMIT).await.unwrap();
        let said = done.stdout + &done.stderr;
        assert!(done.code != Some(0) && said.contains(cause), "{words:?}: {said}");
        assert!(
            ![&key, TOKEN, PASSWORD].iter().any(|secret| leaks(&said, secret)),
            "{words:?}: {said}"
        );
    }
    let mut command = quorate(&["serve", "--help"]);
    command.env("QUORATE_TLS_KEY", &key).env("QUORATE_ENDPOINTS", &url);
    let help = run(command, WAIT_LIMIT).await.unwrap().stdout;
    assert!(help.contains("QUORATE_TLS_KEY"), "{help}");
    assert!(!leaks(&help, &key) && !leaks(&help, PASSWORD), "{help}");
}
