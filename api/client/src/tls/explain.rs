//! Turns TLS errors into messages that help an operator fix the problem.

use std::error::Error as StdError;
use std::io;

use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, Error};

/// Returns a readable explanation if the error was caused by TLS, or else `None`.
pub fn explain(error: &(dyn StdError + 'static)) -> Option<String> {
    find(error).map(describe)
}

/// Returns whether the peer's certificate was rejected, which retrying will not fix.
pub(crate) fn is_untrusted(error: &(dyn StdError + 'static)) -> bool {
    matches!(find(error), Some(Error::InvalidCertificate(_)))
}

fn find<'a>(error: &'a (dyn StdError + 'static)) -> Option<&'a Error> {
    let mut next = Some(error);
    while let Some(error) = next {
        if let Some(found) = error.downcast_ref::<Error>() {
            return Some(found);
        }
        // `io::Error::source` skips the wrapped error, so use `get_ref` to reach it.
        let held = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
        next = match held {
            Some(held) => Some(held as &(dyn StdError + 'static)),
            None => error.source(),
        };
    }
    None
}

pub(super) fn describe(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(error) => certificate(error),
        Error::NoCertificatesPresented => "the other side presented no certificate".to_owned(),
        Error::AlertReceived(alert) => describe_alert(*alert),
        Error::InvalidMessage(_) | Error::InappropriateMessage { .. } => {
            "the other side does not speak TLS at this address".to_owned()
        }
        other => other.to_string(),
    }
}

fn certificate(error: &CertificateError) -> String {
    match error {
        CertificateError::Expired => "the certificate has expired".to_owned(),
        CertificateError::ExpiredContext { time, not_after } => {
            format!("the certificate expired {} ago", format_interval(*not_after, *time))
        }
        CertificateError::NotValidYet => "the certificate is not valid yet: is a clock wrong?".to_owned(),
        CertificateError::NotValidYetContext { time, not_before } => format!(
            "the certificate only becomes valid in {}: is a clock wrong?",
            format_interval(*time, *not_before)
        ),
        CertificateError::UnknownIssuer => {
            "unknown issuer: the certificate is not from a trusted authority (CA); pass the cluster's CA with --ca-file"
                .to_owned()
        }
        CertificateError::BadSignature => "the certificate was not signed by the authority that it names".to_owned(),
        CertificateError::NotValidForName => "the certificate is for another host".to_owned(),
        CertificateError::NotValidForNameContext { expected, presented } => {
            let names: Vec<&str> = presented.iter().map(|name| bare_name(name)).collect();
            format!(
                "wrong host: the certificate is for {}, not for {}",
                if names.is_empty() {
                    "no host".to_owned()
                } else {
                    names.join(", ")
                },
                expected.to_str()
            )
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "the certificate has the wrong extended key usage (nodes need serverAuth and clientAuth)".to_owned()
        }
        other => format!("the certificate is invalid: {other}"),
    }
}

/// Extracts the bare name from `DnsName("a.example")` or `IpAddress(127.0.0.1)`.
fn bare_name(name: &str) -> &str {
    let inner = name.split_once('(').and_then(|(_, rest)| rest.strip_suffix(')'));
    inner.unwrap_or(name).trim_matches('"')
}

/// Describes a TLS alert that the peer sent.
fn describe_alert(alert: AlertDescription) -> String {
    let why = match alert {
        AlertDescription::CertificateExpired => "it has expired, or is not valid yet",
        AlertDescription::UnknownCA => "the other side does not trust the authority (CA) that issued the certificate",
        AlertDescription::BadCertificate => "it is damaged, or was issued for someone else",
        AlertDescription::CertificateRevoked => "it was revoked",
        AlertDescription::UnsupportedCertificate => "it has the wrong extended key usage",
        AlertDescription::DecryptError => "it was not signed by the authority that it names",
        AlertDescription::CertificateRequired => return "the other side demands a certificate".to_owned(),
        other => return format!("the other side has ended the handshake: {other:?}"),
    };
    format!("the other side refuses this side's certificate: {why}")
}

/// Formats the time from `from` to `to` in the largest unit that fits.
fn format_interval(from: UnixTime, to: UnixTime) -> String {
    let seconds = to.as_secs().saturating_sub(from.as_secs());
    let (number, unit) = match seconds {
        0..60 => (seconds, "second"),
        60..3600 => (seconds / 60, "minute"),
        3600..86_400 => (seconds / 3600, "hour"),
        _ => (seconds / 86_400, "day"),
    };
    format!("{number} {unit}{}", if number == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_wrapped_tls_error_is_found() {
        let tls = || Error::InvalidCertificate(CertificateError::UnknownIssuer);
        let wrapped = io::Error::other(io::Error::new(io::ErrorKind::InvalidData, tls()));
        assert!(explain(&wrapped).is_some_and(|said| said.contains("unknown issuer")));
        assert!(is_untrusted(&wrapped));
        assert_eq!(explain(&io::Error::from(io::ErrorKind::ConnectionReset)), None);
        let alert = io::Error::other(Error::AlertReceived(AlertDescription::CertificateExpired));
        assert!(explain(&alert).is_some_and(|said| said.contains("refuses") && said.contains("expired")));
        assert!(!is_untrusted(&alert));
    }

    #[test]
    fn times_and_names_are_formatted_readably() {
        let at = |seconds| UnixTime::since_unix_epoch(Duration::from_secs(seconds));
        let expired = CertificateError::ExpiredContext {
            time: at(1_000_000),
            not_after: at(1_000_000 - 3 * 86_400),
        };
        assert_eq!(certificate(&expired), "the certificate expired 3 days ago");
        let early = CertificateError::NotValidYetContext {
            time: at(0),
            not_before: at(60),
        };
        assert!(certificate(&early).starts_with("the certificate only becomes valid in 1 minute:"));
        let other = CertificateError::NotValidForNameContext {
            expected: "b.example".try_into().unwrap(),
            presented: vec!["DnsName(\"a.example\")".into(), "IpAddress(10.0.0.1)".into()],
        };
        assert_eq!(
            certificate(&other),
            "wrong host: the certificate is for a.example, 10.0.0.1, not for b.example"
        );
    }
}
