//! Parses a certificate and its key, and checks the certificate's validity period and host names.

use quorate_client::tls::{explain, pem, provider};
use quorate_service::address::authority;
use rustls::Error;
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;
use x509_parser::extensions::GeneralName;
use x509_parser::parse_x509_certificate;

use super::reload::{Loaded, now_s};

/// The details of a certificate that the node needs in addition to the checks of the TLS library.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateInfo {
    /// The start of the validity period. All times here are in seconds since 1970.
    pub begins_s: i64,
    pub expires_s: i64,
    /// The DNS names that the certificate is valid for, in lower case. IP addresses are not included.
    pub hosts: Vec<String>,
}

impl CertificateInfo {
    /// Returns why the certificate is not valid at `now_s`, or `None` if it is valid.
    fn validity_error(&self, now_s: i64) -> Option<String> {
        if now_s < self.begins_s {
            return Some("the certificate is not valid yet: is a clock wrong?".to_owned());
        }
        (now_s > self.expires_s).then(|| "the certificate has expired".to_owned())
    }
}

/// Extracts the validity period and host names from a certificate.
///
/// # Errors
/// Fails if the certificate cannot be parsed.
pub fn certificate_info(certificate: &CertificateDer<'_>) -> Result<CertificateInfo, String> {
    let damaged = |error: &dyn std::fmt::Display| format!("the certificate is damaged: {error}");
    let (_, parsed) = parse_x509_certificate(certificate).map_err(|error| damaged(&error))?;
    let names = parsed.subject_alternative_name().map_err(|error| damaged(&error))?;
    let names = names.iter().flat_map(|names| &names.value.general_names);
    let hosts = names.filter_map(|name| match name {
        GeneralName::DNSName(host) => Some(host.to_ascii_lowercase()),
        _ => None,
    });
    Ok(CertificateInfo {
        begins_s: parsed.validity().not_before.timestamp(),
        expires_s: parsed.validity().not_after.timestamp(),
        hosts: hosts.collect(),
    })
}

/// Returns the details of the chain's first certificate, but with the earliest expiry time in the whole chain.
///
/// # Errors
///
/// Fails like [`certificate_info`], or if the chain is empty.
pub fn chain_info(chain: &[CertificateDer<'_>]) -> Result<CertificateInfo, String> {
    let all = chain.iter().map(certificate_info).collect::<Result<Vec<_>, _>>()?;
    let expires_s = all.iter().map(|facts| facts.expires_s).min();
    let first = all.into_iter().next().ok_or("there is no certificate")?;
    Ok(CertificateInfo {
        expires_s: expires_s.unwrap_or(first.expires_s),
        ..first
    })
}

/// Builds the certificate for the client port from the contents of the certificate and key files.
///
/// # Errors
/// Fails like [`certified_key`] and [`certificate_info`].
pub fn load_client_port_certificate(cert: &[u8], key: &[u8]) -> Result<Loaded<CertifiedKey>, String> {
    let value = certified_key(cert, key)?;
    Ok(Loaded {
        expires_s: chain_info(&value.cert)?.expires_s,
        // Check only the first certificate's dates, because a client may trust it without the rest of the chain.
        flaw: certificate_info(&value.cert[0])?.validity_error(now_s()),
        value,
    })
}

/// Checks that the certificate is valid for the host in a node's client URL.
///
/// # Errors
/// Fails with a message that lists the hosts for which the certificate is valid.
pub fn check_host(certificate: &CertifiedKey, client_url: &str) -> Result<(), String> {
    let host = authority(client_url).and_then(|authority| authority.rsplit_once(':'));
    // Skip the check if the host is not a valid TLS server name, because no certificate could match it.
    let Some(host) = host.and_then(|(host, _)| ServerName::try_from(host.trim_matches(['[', ']'])).ok()) else {
        return Ok(());
    };
    let in_words = |error: Error| explain(&error).unwrap_or_default();
    let first = certificate.end_entity_cert().and_then(ParsedCertificate::try_from);
    verify_server_name(&first.map_err(in_words)?, &host)
        .map_err(|error| format!("{}, the host of this node's client URL", in_words(error)))
}

/// Parses a certificate chain and its key from the contents of their files, which may be the same file.
///
/// # Errors
/// Fails with a message that says which file is invalid and why, or that the key does not match the certificate.
pub fn certified_key(cert: &[u8], key: &[u8]) -> Result<CertifiedKey, String> {
    let chain = pem::certificates(cert).map_err(|why| format!("the certificate file: {why}"))?;
    let key = pem::private_key(key).map_err(|why| format!("the key file: {why}"))?;
    let of = |chain| CertifiedKey::from_der(chain, key.clone_key(), &provider());
    match of(chain.clone()) {
        Ok(certified) => Ok(certified),
        Err(Error::InconsistentKeys(_)) => {
            let is_later = chain.into_iter().skip(1).any(|other| of(vec![other]).is_ok());
            Err(match is_later {
                true => "the key belongs to a later certificate in the file: put the node's certificate first, then \
                         the CA's certificate"
                    .to_owned(),
                false => "the key does not belong to the certificate".to_owned(),
            })
        }
        Err(error) => Err(format!("the key or the certificate cannot be used: {error}")),
    }
}
