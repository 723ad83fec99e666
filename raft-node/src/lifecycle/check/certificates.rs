//! Checks each certificate's key, issuer, names and validity period.

use std::path::Path;

use quorate_api::server::tls::{EXPIRY_WARNING_S, KeyFiles, Loaded, check_host, load_client_port_certificate};
use quorate_client::secret;
use quorate_client::tls::{explain, pem, provider};
use quorate_service::address::is_encrypted;
use rustls::RootCertStore;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;

use super::Findings;
use crate::clock::wall_ms;
use crate::config::{Config, PeerFiles};
use crate::keys::authority::Authority;
use crate::keys::dir::{HTTPS_CERTIFICATE, KeyOptions, add_known_members};
use crate::keys::{chain, https};
use crate::peers::client_urls::trust;
use crate::peers::tls::check_files;

const RENEW: &str = "replace it, for example with `quorate cert --renew ID=HOST`";

pub(super) fn check(config: &Config, keys: Option<&KeyOptions>, findings: &mut Findings) {
    let authorities = config.tls.ca_file.as_deref().and_then(|file| {
        let read = secret::read(file).and_then(|bytes| pem::certificates(&bytes));
        findings.record_error("ca-file", read)
    });
    // The node issues this certificate when it starts.
    if let Some(files) = &config.tls.client
        && !keys.is_some_and(|keys| keys.issues_client_certificate(config))
    {
        client(config, files, authorities, findings);
    }
    if let Some(keys) = keys {
        let usable = add_known_members(&mut config.clone(), &keys.dir).and_then(|()| Authority::open(&keys.dir));
        findings.record_error("keys-dir", usable.map_err(|error| format!("{error:#}")));
        if let Some(Err(error)) = keys
            .acme
            .as_ref()
            .and_then(|acme| acme.ca_file.as_deref())
            .map(chain::check_file)
        {
            findings.warn(format!("acme-ca-file: {error:#}"));
        }
        // The node starts without this certificate, and fetches it from the others.
        let file = keys.dir.join(HTTPS_CERTIFICATE);
        if let Some(domain) = keys.domain.as_ref().filter(|_| file.exists())
            && let Err(error) = https::check_file(&file, domain)
        {
            findings.warn(format!("keys-dir: {}: {error:#}", file.display()));
        }
    } else if let Some(files) = &config.tls.peer {
        peer(config.id, files, findings);
    }
    if config.join.iter().any(|url| is_encrypted(url)) {
        findings.record_error("join", trust(&config.tls).map_err(|error| format!("{error:#}")));
    }
}

fn client(
    config: &Config,
    files: &KeyFiles,
    authorities: Option<Vec<CertificateDer<'static>>>,
    findings: &mut Findings,
) -> Option<()> {
    let cert = findings.record_error("tls-cert", secret::read(&files.cert));
    let key = findings.record_error("tls-key", secret::read(&files.key));
    let loaded = load_client_port_certificate(&cert?, &key?);
    let made = check_loaded("tls-cert", &files.cert, loaded, findings)?;
    let (first, others) = made.cert.split_first()?;
    let first = ParsedCertificate::try_from(first).map_err(|error| describe_error(&error));
    let first = findings.record_error("tls-cert", first)?;

    if let Err(why) = check_host(&made, &config.advertise_client_url) {
        let text = format!("tls-cert: {why}; {RENEW}");
        match is_encrypted(&config.advertise_client_url) {
            true => findings.error(text),
            false => findings.warn(text),
        }
    }
    // The issuer can be checked only against --ca-file. Clients may trust other authorities, so a mismatch is a
    // warning.
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(authorities?);
    let algorithms = provider().signature_verification_algorithms.all;
    if let Err(error) = verify_server_cert_signed_by_trust_anchor(&first, &roots, others, UnixTime::now(), algorithms) {
        findings.warn(format!(
            "tls-cert: clients that trust only --ca-file will refuse this certificate: {}",
            describe_error(&error)
        ));
    }
    Some(())
}

fn peer(id: u64, files: &PeerFiles, findings: &mut Findings) -> Option<()> {
    let cert = findings.record_error("peer-tls-cert", secret::read(&files.own.cert));
    let key = findings.record_error("peer-tls-key", secret::read(&files.own.key));
    let ca = findings.record_error("peer-tls-ca", secret::read(&files.ca));
    let loaded = check_files(&[cert?, key?, ca?], id);
    check_loaded("peer-tls-cert", &files.own.cert, loaded, findings)
}

/// Checks the result of loading certificate files, and records a load error, a flaw or an imminent expiry in
/// `findings`. Returns the loaded value, unless loading failed or clients and peers would refuse the certificate.
fn check_loaded<T>(setting: &str, file: &Path, made: Result<Loaded<T>, String>, findings: &mut Findings) -> Option<T> {
    let setting = format!("{setting}: {}", file.display());
    let made = findings.record_error(&setting, made)?;
    if let Some(flaw) = made.flaw {
        findings.error(format!("{setting}: others would refuse it: {flaw}; {RENEW}"));
        return None;
    }
    let left_s = made.expires_s - i64::try_from(wall_ms() / 1000).ok()?;
    if left_s < EXPIRY_WARNING_S {
        let days = left_s.max(0) / (24 * 3600) + 1;
        findings.warn(format!(
            "{setting}: a certificate in this file expires in less than {days} day(s); {RENEW}"
        ));
    }
    Some(made.value)
}

fn describe_error(error: &rustls::Error) -> String {
    explain(error).unwrap_or_default()
}
