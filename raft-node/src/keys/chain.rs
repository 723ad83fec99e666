//! Checks of a certificate chain that need no trusted root. The TLS library checks only that the key fits.

use std::path::Path;

use anyhow::{Context, anyhow, ensure};
use instant_acme::CertificateIdentifier;
use quorate_client::tls::pem;
use rustls::pki_types::{CertificateDer, Der};
use x509_parser::certificate::X509Certificate;
use x509_parser::error::X509Error;
use x509_parser::extensions::ParsedExtension;
use x509_parser::parse_x509_certificate;

use super::authority::read;

/// The library knows only some of this algorithm's parameters, and calls other signatures wrong.
const RSA_PSS: &str = "1.2.840.113549.1.1.10";

/// Checks the signature of each certificate whose issuer is in the chain.
pub(super) fn check_signatures(chain: &[CertificateDer<'_>]) -> anyhow::Result<()> {
    let chain = parse(chain)?;
    for (certificate, number) in chain.iter().zip(1..) {
        let mut issuers = chain.iter().filter(|it| names_issuer(certificate, it)).peekable();
        let is_well_formed = certificate.signature_algorithm == certificate.tbs_certificate.signature
            && certificate.signature_value.unused_bits == 0;
        ensure!(
            is_well_formed && (issuers.peek().is_none() || issuers.any(|it| verify(certificate, it) != Some(false))),
            "certificate {number} is damaged: its issuer's signature is wrong"
        );
    }
    Ok(())
}

/// Checks a file of authorities.
pub(crate) fn check_file(file: &Path) -> anyhow::Result<()> {
    let certificates = pem::certificates(read(file)?.as_bytes()).map_err(anyhow::Error::msg);
    let checked = certificates.and_then(|certificates| check_signatures(&certificates));
    checked.with_context(|| file.display().to_string())
}

/// Checks for the mistakes that people make when they put a chain together.
pub(super) fn check_for_clients(text: &str) -> anyhow::Result<()> {
    let certificates = pem::certificates(text.as_bytes()).map_err(anyhow::Error::msg)?;
    ensure!(
        text.matches("-----END CERTIFICATE-----").count() <= certificates.len(),
        "the file is damaged: a certificate has no valid BEGIN line"
    );
    let chain = parse(&certificates)?;
    let own = &chain[0];
    ensure!(
        chain.len() == 1 || (chain.iter()).any(|it| names_issuer(own, it) || verify(own, it) == Some(true)),
        "none of the other certificates has issued the first: use the chain that came with it"
    );
    let usage = own.extended_key_usage()?;
    ensure!(
        usage.is_none_or(|usage| usage.value.server_auth || usage.value.any),
        "the certificate is not for servers: it lacks the key usage serverAuth"
    );
    Ok(())
}

/// Returns whether the certificate's subject and issuer differ, although one of them begins with `prefix`.
pub(super) fn has_unequal_names(certificate: &CertificateDer<'_>, prefix: &str) -> bool {
    parse_x509_certificate(certificate).is_ok_and(|(_, parsed)| {
        let names = [parsed.subject(), parsed.issuer()];
        names[0].as_raw() != names[1].as_raw() && names.iter().any(|name| name.to_string().starts_with(prefix))
    })
}

/// How the certificates in a file differ from known ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    /// They are the same, in the same order.
    None,
    /// One shares neither its content nor its signature with a known one. Damage cannot cause that.
    New,
    /// One shares only its content or only its signature with a known one. No issuer makes such a pair.
    Altered,
    /// Some are missing, moved or unreadable.
    Other,
}

/// Compares two texts in PEM.
pub(super) fn change(known: &str, found: &str) -> Change {
    let [known, found] = [known, found].map(|text| pem::certificates(text.as_bytes()).unwrap_or_default());
    let (Ok(known), Ok(found)) = (parse(&known), parse(&found)) else {
        return Change::Other;
    };
    let is_related = |one: &X509Certificate<'_>| {
        known.iter().any(|other| {
            one.tbs_certificate.as_ref() == other.tbs_certificate.as_ref()
                || one.signature_value.data == other.signature_value.data
        })
    };
    let is_known = |one: &X509Certificate<'_>| known.iter().any(|other| other.as_raw() == one.as_raw());
    if !found.iter().all(is_related) {
        Change::New
    } else if !found.iter().all(is_known) {
        Change::Altered
    } else if (found.iter().map(X509Certificate::as_raw)).eq(known.iter().map(X509Certificate::as_raw)) {
        Change::None
    } else {
        Change::Other
    }
}

/// Returns the name by which an ACME server knows the first certificate (RFC 9773, section 4.1).
pub(super) fn acme_id(text: &str) -> Option<CertificateIdentifier<'static>> {
    let chain = pem::certificates(text.as_bytes()).ok()?;
    let (_, own) = parse_x509_certificate(&chain[0]).ok()?;
    let (key, serial) = (Der::from_slice(issuer_key_id(&own)?), Der::from_slice(own.raw_serial()));
    Some(CertificateIdentifier::new(key, serial).into_owned())
}

fn parse<'a>(chain: &'a [CertificateDer<'_>]) -> anyhow::Result<Vec<X509Certificate<'a>>> {
    let parse = |(der, number): (&'a CertificateDer<'_>, u32)| match parse_x509_certificate(der) {
        Ok(([], certificate)) => Ok(certificate),
        _ => Err(anyhow!("certificate {number} is damaged: it cannot be parsed")),
    };
    chain.iter().zip(1..).map(parse).collect()
}

/// Returns `None` if the algorithm is unknown.
fn verify(certificate: &X509Certificate<'_>, issuer: &X509Certificate<'_>) -> Option<bool> {
    match certificate.verify_signature(Some(issuer.public_key())) {
        Err(X509Error::SignatureUnsupportedAlgorithm) => None,
        Err(_) if certificate.signature_algorithm.algorithm.to_id_string() == RSA_PSS => None,
        verified => Some(verified.is_ok()),
    }
}

/// Two authorities can have the same name. The ids of their keys then tell them apart.
fn names_issuer(certificate: &X509Certificate<'_>, issuer: &X509Certificate<'_>) -> bool {
    let key_id = issuer.iter_extensions().find_map(|it| match it.parsed_extension() {
        ParsedExtension::SubjectKeyIdentifier(id) => Some(id.0),
        _ => None,
    });
    let ids = issuer_key_id(certificate).zip(key_id);
    certificate.issuer().as_raw() == issuer.subject().as_raw() && ids.is_none_or(|(wanted, id)| wanted == id)
}

fn issuer_key_id<'a>(certificate: &'a X509Certificate<'_>) -> Option<&'a [u8]> {
    let mut extensions = certificate.iter_extensions();
    extensions.find_map(|it| match it.parsed_extension() {
        ParsedExtension::AuthorityKeyIdentifier(id) => Some(id.key_identifier.as_ref()?.0),
        _ => None,
    })
}
