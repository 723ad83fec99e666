//! Creates TLS certificates for the nodes with `quorate cert`, as an operator would.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::command::run;

#[derive(Debug)]
pub(super) struct Certificates {
    binary: PathBuf,
    dir: PathBuf,
}

impl Certificates {
    /// Creates certificates for these nodes. Nodes that are added later get theirs on demand.
    pub(super) fn new(binary: &Path, folder: &Path, addresses: &[(u64, IpAddr)]) -> Result<Self> {
        let this = Self {
            binary: binary.to_owned(),
            dir: folder.join("certs"),
        };
        for (id, address) in addresses {
            this.make(*id, *address)?;
        }
        Ok(this)
    }

    fn make(&self, id: u64, address: IpAddr) -> Result<()> {
        let binary = self.binary.to_str().context("the program's path is not valid UTF-8")?;
        let dir = self.dir.to_str().context("the folder's path is not valid UTF-8")?;
        run(binary, &["cert", "--dir", dir, &format!("{id}={address}")]).map(drop)
    }

    /// Returns the path of the CA certificate that clients must trust.
    pub(super) fn ca_file(&self) -> PathBuf {
        self.dir.join("ca.crt")
    }

    /// Returns the node's TLS flags for `quorate serve`. Creates its certificate if it has none.
    pub(super) fn flags(&self, id: u64, address: IpAddr) -> Result<Vec<String>> {
        let file = |name: String| self.dir.join(name).display().to_string();
        let (cert, key) = (file(format!("node-{id}.crt")), file(format!("node-{id}.key")));
        if !Path::new(&cert).exists() {
            self.make(id, address)?;
        }
        let flags = [
            ("--tls-cert", cert.clone()),
            ("--tls-key", key.clone()),
            ("--peer-tls-cert", cert),
            ("--peer-tls-key", key),
            ("--peer-tls-ca", file("ca.crt".to_owned())),
        ];
        Ok(flags
            .into_iter()
            .flat_map(|(flag, value)| [flag.to_owned(), value])
            .collect())
    }
}
