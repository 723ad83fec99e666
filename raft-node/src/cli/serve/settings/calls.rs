//! Settings for voice and video calls, and their validation.

use std::path::{Path, PathBuf};

use quorate_client::secret;
use quorate_service::livekit::LiveKit;
use quorate_service::turn::{self, SECRET_BYTES_MIN, TurnServers};
use raft_node::config::InvalidConfig;
use serde::Deserialize;

#[derive(Debug, Default, clap::Args, Deserialize)]
#[command(next_help_heading = "Calls")]
pub(crate) struct CallSettings {
    /// URL at which browsers reach a STUN or TURN server, which helps calls pass through routers and firewalls. Without
    /// one, calls work only between devices that reach each other directly, such as those on one network. May be
    /// repeated [example: turn:turn.example.org:3478]
    #[arg(long, env = "QUORATE_TURN_URL", value_name = "URL", value_delimiter = ',')]
    pub(crate) turn_url: Option<Vec<String>>,
    /// File that holds nothing but the TURN server's shared secret (`static-auth-secret` in coturn). Required if a
    /// `--turn-url` begins with `turn:` or `turns:` [example: /etc/quorate/turn-secret]
    #[arg(long, env = "QUORATE_TURN_SECRET_FILE", value_name = "FILE")]
    pub(crate) turn_secret_file: Option<PathBuf>,
    /// The secret itself, if it is a setting of the cluster.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) turn_secret: Option<String>,
    /// Send all media through the TURN server, so that participants do not learn each other's addresses
    /// [default: false]
    #[arg(long, env = "QUORATE_TURN_ONLY", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(crate) turn_only: Option<bool>,
    /// File that names the LiveKit server for the calls of Matrix clients, in one line: `wss://KEY:SECRET@HOST`. Requires
    /// `--public-url` [example: /etc/quorate/livekit]
    #[arg(long, env = "QUORATE_LIVEKIT_FILE", value_name = "FILE")]
    pub(crate) livekit_file: Option<PathBuf>,
    /// The line itself, if it is a setting of the cluster.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) livekit: Option<String>,
}

impl CallSettings {
    pub(crate) fn livekit_server(&self) -> Result<Option<LiveKit>, InvalidConfig> {
        let from_file = self.livekit_file.as_deref().map(|path| {
            let read = || match &secret::lines(&secret::read_confidential(path)?)?[..] {
                [(_, line)] => LiveKit::parse(line),
                _ => Err("it must have exactly one line".to_owned()),
            };
            read().map_err(|why| format!("livekit-file: {why}"))
        });
        let stored =
            (self.livekit.as_deref()).map(|text| LiveKit::parse(text).map_err(|why| format!("livekit: {why}")));
        from_file.or(stored).transpose().map_err(InvalidConfig)
    }

    /// Returns whether no setting of STUN or TURN is given.
    pub(crate) fn is_empty(&self) -> bool {
        let has_secret = self.turn_secret_file.is_some() || self.turn_secret.is_some();
        self.turn_url.is_none() && self.turn_only.is_none() && !has_secret
    }

    pub(crate) fn servers(&self) -> Result<TurnServers, InvalidConfig> {
        let invalid = |text: &str| Err(InvalidConfig(text.to_owned()));
        let mut servers = TurnServers::default();
        let urls = self.turn_url.iter().flatten();
        servers.urls = urls.map(|url| url.trim().to_owned()).collect();
        servers.is_relay_only = self.turn_only.unwrap_or(false);
        if let Some(url) = servers.urls.iter().find(|url| !turn::check_url(url)) {
            // The part before `@` may be a password.
            let url = url
                .rsplit_once('@')
                .map_or(url.clone(), |(_, host)| format!("…@{host}"));
            return invalid(&format!(
                "turn-url: {url:?} is invalid: write stun:HOST, turn:HOST or turns:HOST without `//` and without a \
                 user, such as turn:turn.example.org:3478?transport=tcp. Only turn: takes ?transport=udp"
            ));
        }
        let has_turn = servers.urls.iter().any(|url| turn::is_turn(url));
        let stored = self.turn_secret.as_ref().map(|text| parse_secret(text.as_bytes()));
        match (has_turn, self.turn_secret_file.as_deref().map(read_secret).or(stored)) {
            (true, Some(secret)) => {
                let secret = secret.map_err(|why| InvalidConfig(format!("turn-secret-file: {why}")))?;
                servers.secret = Some(secret);
            }
            (true, None) => return invalid("turn-url: a TURN server needs --turn-secret-file"),
            (false, Some(_)) => {
                return invalid("turn-secret-file: this setting needs a --turn-url with turn: or turns:");
            }
            (false, None) if servers.is_relay_only => {
                return invalid("turn-only: this setting needs a --turn-url with turn: or turns:");
            }
            (false, None) => {}
        }
        Ok(servers)
    }
}

fn read_secret(path: &Path) -> Result<String, String> {
    parse_secret(&secret::read_confidential(path)?).map_err(|why| format!("{}: {why}", path.display()))
}

fn parse_secret(bytes: &[u8]) -> Result<String, String> {
    Err(match &secret::lines(bytes)?[..] {
        [] => "it is empty".to_owned(),
        [(_, line)] if line.len() < SECRET_BYTES_MIN => {
            format!("the secret has fewer than {SECRET_BYTES_MIN} characters: make one with `openssl rand -hex 32`")
        }
        // coturn would read another value from the same text.
        [(_, line)] if line.contains(['"', '\'', ' ', '\t']) => {
            "it must hold only the value of coturn's static-auth-secret, without quotes, spaces or a comment".to_owned()
        }
        [(_, line)] if !line.starts_with("static-auth-secret") => return Ok(line.clone()),
        _ => "it must hold only the value of coturn's static-auth-secret, on one line".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "0123456789abcdef";

    fn servers(url: &str, file: Option<&str>, turn_only: bool) -> Result<TurnServers, String> {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("secret");
        std::fs::write(&path, file.unwrap_or_default()).expect("it is writable");
        let settings = CallSettings {
            turn_url: Some(vec![url.to_owned()]),
            turn_secret_file: file.map(|_| path),
            turn_only: Some(turn_only),
            ..CallSettings::default()
        };
        settings.servers().map_err(|InvalidConfig(why)| why)
    }

    #[test]
    fn a_secret_is_read_as_people_save_it_and_mistakes_are_named() {
        let saved = format!("\u{feff}{SECRET} \r\n\r\n");
        let secret = |servers: Result<TurnServers, String>| servers.expect("they are valid").secret;
        assert_eq!(secret(servers("turn:a", Some(&saved), true)).as_deref(), Some(SECRET));
        assert_eq!(secret(servers("stun:a", None, false)), None);
        let whole_line = format!("static-auth-secret={SECRET}");
        for (url, file, turn_only, expected) in [
            ("turn://a", Some(SECRET), false, "without `//`"),
            ("turn:ada:0123456789abcdef@a", Some(SECRET), false, "without a user"),
            ("turn:a", None, false, "needs --turn-secret-file"),
            ("stun:a", Some(SECRET), false, "turn-secret-file: this setting needs"),
            ("stun:a", None, true, "turn-only: this setting needs"),
            ("turn:a", Some("\n"), false, "is empty"),
            ("turn:a", Some("north"), false, "fewer than 16"),
            ("turn:a", Some("\"0123456789abcdef\""), false, "without quotes"),
            ("turn:a", Some("0123456789abcdef # relay"), false, "without quotes"),
            ("turn:a", Some(whole_line.as_str()), false, "only the value"),
        ] {
            let why = servers(url, file, turn_only).expect_err(expected);
            assert!(why.contains(expected) && !why.contains(SECRET), "{why}");
        }
    }
}
