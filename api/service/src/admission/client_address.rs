//! Determines a client's address: the connection's peer, or the address that trusted proxies report.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use http::header::FORWARDED;
use http::request::Parts;
use http::{HeaderMap, HeaderName};
use ipnet::IpNet;

const X_FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// The remote address of a request's connection, which the server adds to the request's extensions.
#[derive(Debug, Clone, Copy)]
pub struct RemoteAddr(pub SocketAddr);

/// Returns the client's address, or `None` if the request did not arrive on a connection.
pub fn of(parts: &Parts, trusted: &[IpNet]) -> Option<IpAddr> {
    let RemoteAddr(peer) = parts.extensions.get()?;
    Some(client_address(peer.ip(), &parts.headers, trusted))
}

/// Returns the address under which per-address limits count a client. For IPv6 this is the /64 network, because one
/// host can use any address in it.
pub fn network(address: Option<IpAddr>) -> IpAddr {
    match address {
        None => IpAddr::V6(Ipv6Addr::UNSPECIFIED),
        Some(IpAddr::V6(address)) => IpAddr::V6(Ipv6Addr::from(u128::from(address) >> 64 << 64)),
        Some(address) => address,
    }
}

/// Returns the last address in the proxy chain that is not a trusted proxy. The client could have forged earlier
/// entries.
fn client_address(peer: IpAddr, headers: &HeaderMap, trusted: &[IpNet]) -> IpAddr {
    let peer = peer.to_canonical();
    if !is_trusted(peer, trusted) {
        return peer;
    }
    let by = |name, read: fn(&str) -> Vec<Option<IpAddr>>| {
        let lines = headers.contains_key(&name).then(|| lines(headers, &name))?;
        Some(last_untrusted(peer, &read(&lines), trusted))
    };
    match (by(X_FORWARDED_FOR, x_forwarded_for), by(FORWARDED, forwarded)) {
        (None, None) => peer,
        (Some(client), None) | (None, Some(client)) => client,
        // Both headers are present. The proxy writes only one of them, and the client may have forged the other, so
        // trust them only if they agree.
        (Some(one), Some(other)) => {
            if one == other {
                one
            } else {
                peer
            }
        }
    }
}

#[doc(hidden)]
pub fn is_trusted(address: IpAddr, trusted: &[IpNet]) -> bool {
    trusted.iter().any(|network| network.contains(&address))
}

/// Joins all lines of a header into one list. A line that is not text becomes an invalid entry.
fn lines(headers: &HeaderMap, name: &HeaderName) -> String {
    let lines: Vec<_> = headers
        .get_all(name)
        .iter()
        .map(|line| line.to_str().unwrap_or("?"))
        .collect();
    lines.join(",")
}

/// Returns the first untrusted hop, starting from the nearest. At an invalid entry, returns the proxy that wrote it.
fn last_untrusted(peer: IpAddr, hops: &[Option<IpAddr>], trusted: &[IpNet]) -> IpAddr {
    let mut nearest = peer;
    for hop in hops.iter().rev() {
        let Some(hop) = hop else { return nearest };
        nearest = *hop;
        if !is_trusted(nearest, trusted) {
            return nearest;
        }
    }
    nearest
}

fn x_forwarded_for(list: &str) -> Vec<Option<IpAddr>> {
    list.split(',').map(|entry| address(entry.trim())).collect()
}

/// RFC 7239: `for=192.0.2.1;proto=https, for="[2001:db8::1]:4711"`.
fn forwarded(list: &str) -> Vec<Option<IpAddr>> {
    let Some(elements) = split_unquoted(list, ',') else {
        return vec![None];
    };
    let client = |element: &str| {
        let pairs = split_unquoted(element, ';')?;
        let value = pairs.iter().find_map(|pair| {
            let (name, value) = pair.split_once('=')?;
            name.trim().eq_ignore_ascii_case("for").then(|| value.trim())
        })?;
        address(value.trim_matches('"'))
    };
    elements.into_iter().map(client).collect()
}

/// Splits at separators outside quotes. Returns `None` if a quote is not closed, because the client's entries cannot be
/// told from the proxy's then.
fn split_unquoted(text: &str, separator: char) -> Option<Vec<&str>> {
    let (mut parts, mut start, mut quoted, mut escaped) = (Vec::new(), 0, false, false);
    for (at, character) in text.char_indices() {
        match character {
            _ if escaped => escaped = false,
            '\\' if quoted => escaped = true,
            '"' => quoted = !quoted,
            _ if character == separator && !quoted => {
                parts.push(&text[start..at]);
                start = at + separator.len_utf8();
            }
            _ => {}
        }
    }
    parts.push(&text[start..]);
    (!quoted).then_some(parts)
}

/// Parses an address with an optional port. An IPv6 address may be in brackets.
fn address(text: &str) -> Option<IpAddr> {
    let bare = text
        .strip_prefix('[')
        .and_then(|text| text.strip_suffix(']'))
        .unwrap_or(text);
    let address = bare.parse::<IpAddr>().ok();
    let address = address.or_else(|| text.parse::<SocketAddr>().ok().map(|address| address.ip()));
    address.map(|address| address.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the client address of a request from `peer`, with 10.0.0.0/8 and fd00::/8 trusted.
    fn client(peer: &str, headers: &[(HeaderName, &str)]) -> String {
        let headers: HeaderMap = headers
            .iter()
            .map(|(name, value)| (name.clone(), value.parse().unwrap()))
            .collect();
        let trusted = ["10.0.0.0/8", "fd00::/8"].map(|network| network.parse().unwrap());
        client_address(peer.parse().unwrap(), &headers, &trusted).to_string()
    }

    #[test]
    fn only_a_trusted_proxy_is_believed() {
        let says = [(X_FORWARDED_FOR, "192.0.2.1")];
        assert_eq!(client("10.0.0.1", &says), "192.0.2.1");
        assert_eq!(client("::ffff:10.0.0.1", &says), "192.0.2.1");
        assert_eq!(client("198.51.100.1", &says), "198.51.100.1");
        assert_eq!(client("10.0.0.1", &[]), "10.0.0.1");
    }

    #[test]
    fn the_last_untrusted_address_counts() {
        for (list, expected) in [
            ("203.0.113.9, 192.0.2.1", "192.0.2.1"),
            ("203.0.113.9, 192.0.2.1, 10.0.0.2", "192.0.2.1"),
            ("192.0.2.1:4711,10.0.0.2", "192.0.2.1"),
            ("[2001:db8::1]:4711", "2001:db8::1"),
            ("2001:db8::1, fd00::1", "2001:db8::1"),
            ("10.0.0.3, 10.0.0.2", "10.0.0.3"),
            ("192.0.2.1, unknown", "10.0.0.1"),
            ("192.0.2.1, unknown, 10.0.0.2", "10.0.0.2"),
            ("", "10.0.0.1"),
        ] {
            assert_eq!(client("10.0.0.1", &[(X_FORWARDED_FOR, list)]), expected, "{list}");
        }
        let lines = [(X_FORWARDED_FOR, "203.0.113.9"), (X_FORWARDED_FOR, "192.0.2.1")];
        assert_eq!(client("10.0.0.1", &lines), "192.0.2.1");
    }

    #[test]
    fn the_standard_header_is_read_with_its_quotations() {
        for (list, expected) in [
            ("for=192.0.2.1", "192.0.2.1"),
            (
                "for=203.0.113.9, proto=https;For=\"192.0.2.1:80\";by=10.0.0.1",
                "192.0.2.1",
            ),
            ("for=\"[2001:db8::1]:4711\", for=10.0.0.2", "2001:db8::1"),
            ("for=192.0.2.1;host=\"x, for=203.0.113.9\"", "192.0.2.1"),
            ("for=192.0.2.1;host=\"\\\", for=203.0.113.9\"", "192.0.2.1"),
            ("for=\"203.0.113.9, for=192.0.2.1", "10.0.0.1"),
            ("for=_hidden", "10.0.0.1"),
            ("proto=https", "10.0.0.1"),
        ] {
            assert_eq!(client("10.0.0.1", &[(FORWARDED, list)]), expected, "{list}");
        }
    }

    #[test]
    fn a_forged_second_header_cannot_spoof_the_address() {
        let both = |other| [(X_FORWARDED_FOR, "192.0.2.1"), (FORWARDED, other)];
        assert_eq!(client("10.0.0.1", &both("for=192.0.2.1")), "192.0.2.1");
        assert_eq!(client("10.0.0.1", &both("for=203.0.113.9")), "10.0.0.1");
    }
}
