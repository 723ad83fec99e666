use std::fs;
use std::time::Duration;

use quorate_api::server::tls::TlsMetrics;

use super::*;
use crate::keys::authority::{self, Authority};

const DOMAIN: &str = "chat.example";

fn open(file: &Path) -> Https {
    let public = PublicName::new(DOMAIN.to_owned(), TlsMetrics::new(&prometheus::Registry::new()));
    Https::open(public, file.to_owned(), true)
}

/// Returns a certificate, that of its new issuer, and its key.
fn issue() -> [String; 3] {
    let dir = tempfile::tempdir().unwrap();
    authority::create(dir.path()).unwrap();
    let issuer = Authority::open(dir.path()).unwrap();
    let [own, key] = issuer.issue(1, &[DOMAIN.to_owned()], Duration::from_hours(1)).unwrap();
    [own, issuer.certificate, key]
}

fn flipped(text: &str, at: usize) -> Vec<u8> {
    let mut bytes = text.as_bytes().to_vec();
    bytes[at] ^= 1;
    bytes
}

/// Changes one letter in the issuer's signature of the first certificate.
fn with_wrong_signature(text: &str) -> String {
    let at = text.find("-----END").unwrap() - 12;
    let at = at - usize::from(&text[at..=at] == "\n");
    let other = if &text[at..=at] == "a" { "b" } else { "a" };
    [&text[..at], other, &text[at + 1..]].concat()
}

#[test]
fn an_operators_file_replaces_the_certificate_and_its_deletion_changes_the_source() {
    let dir = tempfile::tempdir().unwrap();
    let open = |name| open(&dir.path().join(name));
    // All of these have the same dates.
    let [ordered, own, foreign] = ["chat.example", "chat.example", "other.example"].map(|name| {
        let made = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
        made.cert.pem() + &made.signing_key.serialize_pem()
    });
    let (node, peer) = (open("node"), open("peer"));
    let mut file = FileState::default();
    let mut spread = || {
        let is_usable = node.sync_file(&mut file).is_ok();
        let newer = node.answer(HttpsRequest::Newer(peer.current().as_ref().map(rank)));
        newer.into_iter().for_each(|bundle| peer.offer(bundle).unwrap());
        let (_, bundle) = peer.current().unwrap();
        (is_usable, bundle.parts().1 == "server", bundle.parts().2.to_owned())
    };
    node.install("server", &ordered).unwrap();
    assert_eq!(spread(), (true, true, ordered.clone()));
    std::fs::remove_file(&node.file).unwrap();
    assert_eq!(spread(), (true, false, ordered.clone()));
    std::fs::write(&node.file, foreign).unwrap();
    assert_eq!(spread(), (false, false, ordered.clone()));
    std::fs::write(&node.file, &own).unwrap();
    assert_eq!(spread(), (true, false, own.clone()));
    assert_eq!(open("node").current(), peer.current());

    // This directory makes each write fail. The renewal must not become due again and again.
    std::fs::create_dir(node.file.with_extension("new")).unwrap();
    std::fs::remove_file(&node.file).unwrap();
    assert_eq!(spread(), (false, false, own));
    node.install("server", &ordered).unwrap();
    assert_eq!(spread(), (false, true, ordered));
}

#[test]
fn no_changed_byte_of_a_stored_copy_is_used_or_shared() {
    let dir = tempfile::tempdir().unwrap();
    let (node, mut file) = (open(&dir.path().join("node")), FileState::default());
    // Without its issuer's certificate, nothing shows that a signature is wrong.
    let [own, _, key] = issue();
    node.install("server", &(own + &key)).unwrap();
    node.sync_file(&mut file).unwrap();
    let (good, (_, bundle)) = (read(&node.file).unwrap(), node.current().unwrap());
    for at in 0..good.len() {
        fs::write(&node.file, flipped(&good, at)).unwrap();
        assert_eq!(read_intact(&node.file).filter(|it| it.trim() != good.trim()), None);
        // Only damage to the checksum's own line leaves the copy usable.
        let at_start = first_bundle(&node.file);
        assert!(at_start.is_err() || at >= bundle.0.len(), "{at}");
        drop(node.load_change(&mut file.seen.clone()));
        assert_eq!(node.current().unwrap().1, bundle, "{at}");
    }

    fs::write(&node.file, with_wrong_signature(&good)).unwrap();
    node.sync_file(&mut file).unwrap();
    assert_eq!(read(&node.file).unwrap(), good);

    fs::write(&node.file, with_wrong_signature(&good)).unwrap();
    let (restarted, mut file) = (open(&node.file), FileState::default());
    let error = restarted.sync_file(&mut file).unwrap_err();
    assert!(format!("{error:#}").contains("node: the file is damaged") && restarted.current().is_none());
    restarted.offer(bundle).unwrap();
    restarted.sync_file(&mut file).unwrap();
    assert_eq!(read(&node.file).unwrap(), good);
}

#[test]
fn a_new_file_is_used_only_if_it_is_valid() {
    let dir = tempfile::tempdir().unwrap();
    let (node, mut file) = (open(&dir.path().join("node")), FileState::default());
    let (first, [own, issuer, key]) = (issue(), issue());
    node.install("server", &first.concat()).unwrap();
    node.sync_file(&mut file).unwrap();
    let (stored, before) = (read(&node.file).unwrap(), node.current());
    let mut put = |parts: [&str; 3]| {
        fs::write(&node.file, parts.concat()).unwrap();
        node.sync_file(&mut file).map_err(|error| format!("{error:#}"))
    };
    let [wrong_own, wrong_issuer] = [&own, &issuer].map(|text| with_wrong_signature(text));
    let unbegun = issuer.replace("BEGIN", "BEGIM");
    for (parts, cause) in [
        ([&wrong_own, &issuer, &key], "certificate 1 is damaged"),
        ([&own, &wrong_issuer, &key], "certificate 2 is damaged"),
        ([&own, &unbegun, &key], "no valid BEGIN line"),
        ([&own, &first[1], &key], "use the chain that came with it"),
        ([&own, &issuer, &first[2]], "does not belong"),
    ] {
        let parts = parts.map(String::as_str);
        assert!(put(parts).unwrap_err().contains(cause), "{cause}");
        assert_eq!(
            (node.current(), read(&node.file).unwrap()),
            (before.clone(), parts.concat())
        );
    }
    // The same certificate is no news, however it is saved.
    put(["\u{feff}", &first.concat().replace('\n', "\r\n"), ""]).unwrap();
    assert_eq!((node.current(), read(&node.file).unwrap()), (before, stored.clone()));
    let (head, tail) = stored.split_once(&first.concat()).unwrap();
    put([head, &[&*own, &issuer, &key].concat(), tail]).unwrap();
    assert!(node.current().unwrap().1.parts().2.starts_with(&own));

    // The same edit on a stopped node is reported, and kept.
    let edited = [head, &issue().concat(), tail].concat();
    fs::write(&node.file, &edited).unwrap();
    let error = node.sync_file(&mut FileState::default()).unwrap_err();
    assert!(format!("{error:#}").contains("If you have edited it"));
    assert_eq!(read(&node.file).unwrap(), edited);
}

#[test]
fn a_copy_from_an_earlier_release_keeps_its_time_and_gets_a_checksum() {
    let dir = tempfile::tempdir().unwrap();
    let (path, bundle) = (dir.path().join("node"), Bundle::new(7, "server", &issue().concat()));
    fs::write(&path, &bundle.0).unwrap();
    let node = open(&path);
    node.sync_file(&mut FileState::default()).unwrap();
    assert!(read_intact(&path).is_some());
    assert_eq!(open(&path).current().unwrap().1, bundle);
}

#[test]
fn damage_behind_a_link_is_reported_and_a_renewal_there_is_used() {
    let dir = tempfile::tempdir().unwrap();
    let (link, target) = (dir.path().join("node"), dir.path().join("target"));
    let [first, second] = [issue(), issue()].map(|[own, _, key]| own + &key);
    fs::write(&target, &first).unwrap();
    std::os::unix::fs::symlink(&target, &link).unwrap();
    let (node, mut file) = (open(&link), FileState::default());
    for (content, used) in [
        (&first, &first),
        (&with_wrong_signature(&first), &first),
        (&second, &second),
    ] {
        fs::write(&target, content).unwrap();
        assert_eq!(node.sync_file(&mut file).is_ok(), content == used);
        let (_, bundle) = node.current().unwrap();
        assert_eq!((bundle.parts().1, bundle.parts().2), (OPERATOR, used.as_str()));
    }
    assert!(link.is_symlink());
}
