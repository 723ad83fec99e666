//! Decides whether the SMTP server's certificate is trusted.
//!
//! The usual check refuses a certificate that is marked as an authority, and `openssl req -x509` marks each one. So a
//! certificate also counts if exactly that one is trusted.

use quorate_client::tls::{self, pem};
use rustls::client::danger::ServerCertVerifier;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error};
use rustls_platform_verifier::Verifier;

const UNTRUSTED: &str = "the server's certificate is not trusted: give it, or its authority's, with the mail setting \
    (--certificate)";

/// Checks the chain of a server that has proven to own its first certificate. `given` is the PEM of the setting. It
/// reads the system's certificates from the disk.
pub(super) fn check(chain: Vec<Vec<u8>>, host: &str, given: Option<&str>) -> Result<(), String> {
    let chain: Vec<CertificateDer<'static>> = chain.into_iter().map(Into::into).collect();
    let (own, others) = chain.split_first().ok_or("the server has shown no certificate")?;
    let given = given.map_or(Ok(Vec::new()), |given| pem::certificates(given.as_bytes()))?;
    // The admin has named this certificate for this server, so its names do not matter.
    if given.contains(own) {
        return check_alone(own, None);
    }
    let name = ServerName::try_from(host).map_err(|error| error.to_string())?;
    let verified = Verifier::new_with_extra_roots(given, tls::provider())
        .and_then(|verifier| verifier.verify_server_cert(own, others, &name, &[], UnixTime::now()));
    match verified {
        Ok(_) => Ok(()),
        Err(_) if rustls_native_certs::load_native_certs().certs.contains(own) => check_alone(own, Some(&name)),
        Err(
            Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::Other(_)) | Error::General(_),
        ) => Err(UNTRUSTED.to_owned()),
        Err(error) => Err(tls::explain(&error).unwrap_or_else(|| UNTRUSTED.to_owned())),
    }
}

/// Checks the time and the name of a certificate that is trusted as it is.
fn check_alone(der: &CertificateDer<'_>, name: Option<&ServerName<'_>>) -> Result<(), String> {
    let (_, certificate) = x509_parser::parse_x509_certificate(der).map_err(|_| "the certificate is malformed")?;
    if !certificate.validity().is_valid() {
        return Err("the server's certificate has expired, or is not valid yet".to_owned());
    }
    let Some(name) = name else {
        return Ok(());
    };
    let has_name = match certificate.subject_alternative_name() {
        // As with OpenSSL, the common name counts only if there are no other names.
        Ok(None) => (certificate.subject().iter_common_name())
            .any(|common| common.as_str().is_ok_and(|it| it.eq_ignore_ascii_case(&name.to_str()))),
        _ => ParsedCertificate::try_from(der).is_ok_and(|it| rustls::client::verify_server_name(&it, name).is_ok()),
    };
    match has_name {
        true => Ok(()),
        false => Err(format!("the server's certificate is not for {}", name.to_str())),
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, Certificate, CertificateParams, IsCa, Issuer, KeyPair, date_time_ymd};

    use super::*;

    fn params(until: i32) -> CertificateParams {
        let mut params = CertificateParams::new(["mail.test".to_owned()]).unwrap();
        (params.is_ca, params.not_after) = (IsCa::Ca(BasicConstraints::Unconstrained), date_time_ymd(until, 1, 1));
        params
    }

    fn check_with(shown: &Certificate, host: &str, given: &Certificate) -> Result<(), String> {
        check(vec![shown.der().to_vec()], host, Some(&given.pem()))
    }

    #[test]
    fn only_a_given_certificate_and_those_that_it_has_signed_are_trusted() {
        let keys = [(); 2].map(|()| KeyPair::generate().unwrap());
        let [own, other] = keys.each_ref().map(|key| params(3000).self_signed(key).unwrap());
        assert_eq!(check_with(&own, "10.0.0.1", &own), Ok(()));
        assert_eq!(check_with(&other, "mail.test", &own), Err(UNTRUSTED.to_owned()));
        let old = params(2020).self_signed(&keys[0]).unwrap();
        assert!(check_with(&old, "mail.test", &old).unwrap_err().contains("expired"));

        let leaf = CertificateParams::new(["mail.test".to_owned()]).unwrap();
        let signed = leaf.signed_by(&keys[1], &Issuer::new(params(3000), &keys[0])).unwrap();
        assert_eq!(check_with(&signed, "mail.test", &own), Ok(()));
        assert!(check_with(&signed, "other.test", &own).is_err());
        assert!(check_with(&signed, "mail.test", &other).is_err());
    }

    #[test]
    fn a_certificate_that_the_system_trusts_counts_only_for_its_names() {
        let own = params(3000).self_signed(&KeyPair::generate().unwrap()).unwrap();
        let is_for = |host: &str| check_alone(own.der(), Some(&ServerName::try_from(host).unwrap())).is_ok();
        assert!(is_for("mail.test") && !is_for("other.test"));
    }
}
