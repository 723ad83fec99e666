//! Renders service instances as configuration for HAProxy and Prometheus. Instances choose their own name, address and
//! attributes, so all of these are validated or escaped here, even though the nodes accepted them.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use quorate_client::wire::{Instance, InstanceHealth};
use serde_json::{Value, json};

/// The first line of a generated HAProxy file. It marks the file as safe to overwrite.
pub(super) const HAPROXY_HEAD: &str = "# Written by quorate service watch. Changes are overwritten.";

/// An instance whose address has been validated as a plain host and port.
#[derive(Debug)]
pub(super) struct Target<'a> {
    instance: &'a Instance,
    address: String,
    /// Whether the host is a DNS name, which may fail to resolve.
    is_host_name: bool,
}

impl<'a> Target<'a> {
    /// Returns `None` unless the address is a plain host and port. HAProxy gives special meaning to other forms:
    /// `unix@`, `$VARIABLE`, `:+80`, and 0.0.0.0 (the client's original destination).
    pub(super) fn of(instance: &'a Instance) -> Option<Self> {
        if let Ok(socket) = instance.address.parse::<SocketAddr>() {
            let ip: IpAddr = socket.ip().to_canonical();
            let plain = !ip.is_unspecified() && socket.port() != 0 && !instance.address.contains('%');
            let address = SocketAddr::new(ip, socket.port()).to_string();
            return plain.then_some(Self {
                instance,
                address,
                is_host_name: false,
            });
        }
        let (host, digits) = instance.address.split_once(':')?;
        let port = digits
            .parse::<u16>()
            .ok()
            .filter(|port| *port != 0 && !digits.starts_with('+'))?;
        is_host_name(host).then(|| Self {
            instance,
            address: format!("{host}:{port}"),
            is_host_name: true,
        })
    }
}

fn is_host_name(host: &str) -> bool {
    let is_label = |label: &str| {
        let plain = label
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
        plain && (1..=63).contains(&label.len()) && !label.starts_with('-')
    };
    let host = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
    // Reject a numeric last label, because resolvers read names such as `0` and `0x0` as IP addresses.
    let last = host.rsplit('.').next().unwrap_or_default();
    let is_number = last.starts_with("0x") || last.bytes().all(|byte| byte.is_ascii_digit());
    host.len() <= 253 && host.split('.').all(is_label) && !is_number
}

/// The name and extra configuration lines of the HAProxy backend, as given on the command line.
#[derive(Debug)]
pub(super) struct Backend {
    name: String,
    lines: Vec<String>,
}

impl Backend {
    pub(super) fn new(name: &str, lines: &[String]) -> Result<Self, String> {
        if name.is_empty() || !name.bytes().all(|byte| byte == b'_' || is_name_byte(byte)) {
            return Err(format!(
                "{name:?} is not a valid HAProxy backend name: set --backend using only A-Z, a-z, 0-9 and - _ . :"
            ));
        }
        Ok(Self {
            name: name.to_owned(),
            lines: lines.to_vec(),
        })
    }

    pub(super) fn text(&self, targets: &[Target<'_>]) -> String {
        let mut text = format!("{HAPROXY_HEAD}\nbackend {}\n", self.name);
        for line in &self.lines {
            text.push_str(&format!("    {line}\n"));
        }
        for target in targets
            .iter()
            .filter(|target| target.instance.health != InstanceHealth::Critical)
        {
            // For a host name, add an option that tolerates a failed DNS look-up. Otherwise a single name that does not
            // resolve would keep HAProxy from starting.
            let options = if target.is_host_name {
                " init-addr libc,none"
            } else {
                ""
            };
            let name = server_name(&target.instance.instance);
            text.push_str(&format!("    server {name} {}{options}\n", target.address));
        }
        text
    }
}

fn is_name_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-.:".contains(&byte)
}

/// Escapes an instance name for HAProxy. Disallowed bytes and `_` become `_` and two hex digits. This keeps distinct
/// names distinct, because HAProxy refuses duplicate server names.
fn server_name(instance: &str) -> String {
    let written = |byte: u8| match is_name_byte(byte) {
        true => char::from(byte).to_string(),
        false => format!("_{byte:02x}"),
    };
    instance.bytes().map(written).collect()
}

/// Renders the targets for Prometheus's `file_sd_configs`. All labels begin with `__meta_`, so an instance cannot set
/// `job` or `__metrics_path__`; the operator's relabelling rules decide which are kept. Critical instances are
/// included, because their metrics matter most.
pub(super) fn prometheus(service: &str, targets: &[Target<'_>]) -> String {
    let group = |target: &Target<'_>| {
        let Instance {
            instance,
            health,
            attributes,
            ..
        } = target.instance;
        let mut labels = BTreeMap::new();
        for (name, value) in [
            ("service", service),
            ("instance", instance),
            ("health", health.as_str()),
        ] {
            labels.insert(format!("__meta_quorate_{name}"), value.to_owned());
        }
        for (name, value) in attributes.iter().flatten() {
            let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
            let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            labels.insert(format!("__meta_quorate_attribute_{name}"), value);
        }
        json!({ "targets": [target.address], "labels": labels })
    };
    format!("{:#}\n", targets.iter().map(group).collect::<Value>())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn instance(name: &str, address: &str) -> Instance {
        Instance {
            instance: name.to_owned(),
            address: address.to_owned(),
            health: InstanceHealth::Passing,
            attributes: None,
            rev: 1,
        }
    }

    #[test]
    fn only_a_plain_host_and_port_is_a_target() {
        for address in [
            "10.0.0.5:80",
            "[::1]:80",
            "a-b.example.org:65535",
            "3f2a9c_web:80",
            "example.org.:80",
        ] {
            let instance = instance("i", address);
            assert_eq!(Target::of(&instance).expect(address).address, address);
        }
        for address in [
            "",
            "a",
            "a:",
            ":80",
            "a:0",
            "a:+80",
            "a:-80",
            "a:65536",
            "a:80 backup",
            "a:80\nlisten x",
            "a\nb:80",
            "a#:80",
            "unix@a:80",
            "fd@3:80",
            "$HOST:80",
            "\"a\":80",
            "a\\:80",
            "*:80",
            "a..b:80",
            "-a:80",
            "ä:80",
            "0.0.0.0:80",
            "[::]:80",
            "[::ffff:0.0.0.0]:80",
            "0:80",
            "0X0:80",
            "0.0:80",
            "10.0.0.5:0",
            "[fe80::1%2]:80",
            "::1:80",
        ] {
            assert!(Target::of(&instance("i", address)).is_none(), "{address:?}");
        }
    }

    #[test]
    fn names_are_escaped_uniquely_and_critical_instances_are_omitted() {
        let mut instances = [
            instance("a#\n$", "10.0.0.1:80"),
            instance("a_23_0a_24", "b.example:80"),
            instance("down", "10.0.0.3:80"),
        ];
        instances[2].health = InstanceHealth::Critical;
        let targets: Vec<_> = instances.iter().filter_map(Target::of).collect();
        let backend = Backend::new("my_orders", &["balance leastconn".to_owned()]).expect("a name");
        assert_eq!(
            backend.text(&targets).lines().collect::<Vec<_>>(),
            [
                HAPROXY_HEAD,
                "backend my_orders",
                "    balance leastconn",
                "    server a_23_0a_24 10.0.0.1:80",
                "    server a_5f23_5f0a_5f24 b.example:80 init-addr libc,none",
            ]
        );
        assert!(
            ["", "a b", "订单", "a#"]
                .iter()
                .all(|name| Backend::new(name, &[]).is_err())
        );
    }

    #[test]
    fn attributes_become_meta_labels_only() {
        let mut one = instance("\"}]", "10.0.0.1:80");
        one.attributes = json!({"__address__": "b:1", "rack-no": 7}).as_object().cloned();
        let text = prometheus("orders", &[Target::of(&one).expect("a target")]);
        let labels = json!({
            "__meta_quorate_service": "orders", "__meta_quorate_instance": "\"}]", "__meta_quorate_health": "passing",
            "__meta_quorate_attribute___address__": "b:1", "__meta_quorate_attribute_rack_no": "7",
        });
        let read: Value = serde_json::from_str(&text).expect("JSON");
        assert_eq!(read, json!([{"targets": ["10.0.0.1:80"], "labels": labels}]));
        assert_eq!(prometheus("orders", &[]), "[]\n");
    }
}
