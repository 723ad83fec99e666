//! Tests how stored settings are checked, and combined with a node's own.

use super::*;

const LOGIN: &str = "issuer.corp.issuer=https://a.test issuer.corp.client_id=7 issuer.corp.client_secret=plum";

struct Node {
    own: OwnSettings,
    start: InForce,
    stored: Values,
}

impl Node {
    fn with(file: &str) -> Self {
        let text = format!(
            "id = 1\ndata_dir = 'd'\nclient_addr = '127.0.0.1:1'\npeer_addr = '127.0.0.1:2'\njoin = 'http://a:1'\n{file}"
        );
        let settings = parse_file(&text).expect("a good file");
        let options = settings.run_options().expect("good options");
        let mut config = settings.into_config().expect("a good configuration");
        config.accounts.enforced = true;
        Self {
            own: OwnSettings::new(&text.parse().expect("TOML"), &config, &options.service),
            start: InForce {
                config,
                service: options.service,
                erase_within: options.erase_within,
                unusable: Vec::new(),
            },
            stored: Values::default(),
        }
    }

    /// Each word is `NAME=VALUE`, or a name to unset.
    fn change(&mut self, line: &str) -> Result<(), String> {
        let words = line.split(' ').map(|word| match word.split_once('=') {
            Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
            None => (word.to_owned(), None),
        });
        let prepared = self.own.prepare(&self.stored, &Values(words.collect()), &self.start)?;
        self.stored = self.stored.clone().changed(&prepared.changes);
        Ok(())
    }

    fn in_force(&self) -> (InForce, Vec<String>) {
        let mut result = self.start.clone();
        let unused = self.own.apply(&self.stored, &mut result);
        (result, unused.0.into_keys().collect())
    }
}

#[test]
fn every_setting_changes_what_is_in_force() {
    let lines = [
        "public-url=https://a.test/",
        "sign_up=open",
        "session-ttl=12h",
        "sign-in-rate=9",
        "support-page=https://a.test/help",
        "cors-origin=https://b.test,https://c.test",
        "push-contact=mailto:ops@a.test",
        "mail-hide-text=true",
        "mcp=true",
        "user-rate-limit=5",
        "user-rate-burst=6",
        "file-bytes-max=7",
        "file-quota=8",
        "turn-url=stun:a.test",
        "turn-url=turn:a.test turn-secret=0123456789abcdef",
        "turn-only=true",
        "livekit=wss://key:0123456789abcdef0123456789abcdef@a.test",
        "erase-within=1h",
        "journal-age-max-s=9",
        "journal-changes-max=10",
    ];
    let mut node = Node::with("");
    for line in lines {
        let before = node.in_force().0;
        node.change(line).expect(line);
        let (after, unused) = node.in_force();
        let is_same = (&before.config, &before.service) == (&after.config, &after.service);
        assert!(!is_same || before.erase_within != after.erase_within, "{line}");
        assert_eq!(unused, [""; 0]);
    }
    assert_eq!(node.stored.0.len(), names::all().count());
}

#[test]
fn a_wrong_setting_is_refused_with_its_cause() {
    for (line, why) in [
        ("sign-up=yes", "sign-up must be \"open\" or \"closed\""),
        ("session-ttl=400d", "from 1s to 366d"),
        ("session-ttl=", "unset it"),
        ("file-quota=10GB", "file-quota must be a whole number"),
        ("file-bytes-max=0", "must not be zero"),
        ("user-rate-burst=5", "requires user-rate-limit"),
        ("turn-url=turn:a.test", "needs turn-secret"),
        ("turn-url=turn:a.test turn-secret=plum", "fewer than 16"),
        ("turn-secret-file=/etc/secret", "never paths"),
        ("livekit=wss://key:plum@a.test", "fewer than 32"),
        (
            "livekit=wss://key:0123456789abcdef0123456789abcdef@a.test",
            "needs the setting public-url",
        ),
        ("livekit-file=/etc/livekit", "never paths"),
        ("auth=open", "belongs to one machine"),
        ("root-token-file=x", "belongs to one machine"),
        ("outgoing-allow=10.0.0.0/8", "belongs to one machine"),
        ("sesion-ttl=1h", "did you mean session-ttl"),
        (LOGIN, "needs the setting public-url"),
        (
            "issuer.a.issuer=a issuer.a.audience=b issuer.a.jwks_file=/k",
            "never paths",
        ),
        (
            "issuer.a.issuer=a issuer.a.audience=b issuer.a.secret=plum",
            "at least 32",
        ),
        ("issuer.a.issuer=a issuer.a.audiences=b", "unknown field"),
        ("issuer.a=plum", "TOML or JSON"),
        ("issuer.a=issuer='a'\n\nsecret=plum", "invalid at line 3"),
        ("issuer.a/b={}", "letters, digits"),
        ("issuer.a", "no such issuer"),
        ("public-url=https://*.test", "wildcards"),
        ("mcp=true public-url=https://*.test", "wildcards"),
        ("cors-origin=https://a.test,https://*.a.test", "wildcards"),
        ("public-url=https://-", "not a valid name"),
        ("public-url=https://a..test", "not a valid name"),
        (&format!("support-page=https://{}.test/", "a".repeat(64)), "valid name"),
        ("public-url=https://a.test:0", "port"),
        (&format!("issuer.a.label={}", "a".repeat(201)), "200"),
        ("issuer.a.label=a\u{1b}b", "control"),
        (r#"issuer.a.admin={"claim":"c","value":["a\nb"]}"#, "control"),
    ] {
        // The node's own value must not hide a wrong one.
        let refused = Node::with("user_rate_limit = 1\nfile_bytes_max = 1").change(line);
        let refused = refused.expect_err(line);
        assert!(refused.contains(why) && !refused.contains("plum"), "{line}: {refused}");
    }
}

#[test]
fn a_nodes_own_setting_overrides_its_whole_group() {
    let mut node = Node::with("user_rate_limit = 0");
    (node.change("user-rate-limit=5 user-rate-burst=6 file-quota=7")).expect("they are valid");
    node.stored.0.insert("of-a-later-release".into(), "1".into());
    let (InForce { config, .. }, unused) = node.in_force();
    assert_eq!((config.user_rate_limit, config.user_rate_burst), (0, 0));
    assert_eq!(config.file_quota, 7);
    assert_eq!(unused, ["of-a-later-release", "user-rate-burst"]);
    assert_eq!(node.change("file-quota=8"), Ok(()));
    assert_eq!(node.change("of-a-later-release"), Ok(()));
}

#[test]
fn an_issuer_keeps_its_secret_until_its_url_changes() {
    let mut node = Node::with("");
    (node.change(&format!("public-url=https://chat.test {LOGIN}"))).expect("it is valid");
    (node.change("issuer.corp.label=Corp issuer.corp.create_users=false")).expect("it is valid");
    let (in_force, _) = node.in_force();
    let client = in_force.service.issuers["https://a.test"].client.clone();
    let client = client.expect("it has a client");
    assert_eq!([client.name, client.label, client.secret], ["corp", "Corp", "plum"]);
    assert!(in_force.service.stored_issuers.contains("https://a.test"));
    assert!(!in_force.config.accounts.issuers[0].create_users);
    for (line, why) in [
        ("issuer.corp.issuer=https://b.test", "give client_secret again"),
        (r#"issuer.corp={"issuer":"https://b.test","client_id":"7"}"#, "again"),
        ("issuer.corp.client_secret", "client_id needs client_secret"),
        ("public-url", "needs the setting public-url"),
        (&LOGIN.replace("corp", "other"), "another issuer"),
    ] {
        assert!(node.change(line).expect_err(line).contains(why), "{line}");
    }
    let moved = "issuer.corp.issuer=https://b.test issuer.corp.client_secret=pear";
    assert!(node.change(moved).expect_err(moved).contains("`aliases`"));
    assert_eq!(
        node.change(&format!("{moved} issuer.corp.aliases=https://a.test")),
        Ok(())
    );
    let again = format!(
        "{} issuer.corp.aliases=https://b.test",
        moved.replace("b.test", "c.test")
    );
    let refused = node.change(&again).expect_err("the first alias is missing");
    assert!(refused.contains(r#"["https://a.test","https://b.test"]"#), "{refused}");
}

#[test]
fn unusual_hosts_that_work_are_stored() {
    let line = "cors-origin=http://[::1]:80,http://10.0.0.1,http://my_app:3000,https://bücher.example,https://a.test.";
    assert_eq!(Node::with("").change(line), Ok(()));
}

#[test]
fn turning_the_rate_limit_off_removes_its_burst() {
    for (line, left) in [
        ("user-rate-limit=0", 1),
        ("user-rate-limit", 0),
        ("user-rate-limit=7", 2),
    ] {
        let mut node = Node::with("");
        assert_eq!(node.change("user-rate-limit=5 user-rate-burst=6"), Ok(()));
        assert_eq!(node.change(line), Ok(()));
        assert_eq!(node.stored.0.len(), left, "{line}");
    }
}

#[test]
fn a_listed_issuer_that_is_written_back_keeps_the_password_in_its_url() {
    let table = |url: &str| format!(r#"issuer.a={{"audience":"b","issuer":"a","jwks_url":"https://{url}"}}"#);
    let mut node = Node::with("");
    assert_eq!(node.change(&table("me:plum@a.test")), Ok(()));
    let stored = node.stored.clone();
    assert_eq!(node.change(&table("[redacted]@a.test")), Ok(()));
    assert_eq!(node.stored.0, stored.0);
    let refused = node.change(&table("[redacted]@b.test")).expect_err("the host is new");
    assert!(refused.contains("give it in full"), "{refused}");
}

#[test]
fn a_login_in_a_nodes_file_uses_the_stored_public_url() {
    let secret = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&secret, "plum".repeat(10)).expect("it is writable");
    let login = "auth = 'on'\n[[issuer]]\nissuer = 'https://a.test'\nclient_id = '7'";
    let path = secret.path();
    let mut node = Node::with(&format!(
        "root_token_file = {path:?}\n{login}\nclient_secret_file = {path:?}"
    ));
    let lacking = |it: InForce| without_public_url(&it.config.accounts.issuers, &it.service).count();
    assert_eq!(lacking(node.in_force().0), 1);
    assert_eq!(node.change("public-url=https://chat.test"), Ok(()));
    assert_eq!(lacking(node.in_force().0), 0);
}
