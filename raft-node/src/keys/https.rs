//! This node's copy of the certificate for the cluster's public name. Of all valid copies, the one installed last
//! wins.
//!
//! The node stores its copy with a first line "Installed …" and a checksum. A file that has neither is from an operator.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use anyhow::{Context, anyhow, bail, ensure};
use quorate_api::server::tls::{PublicName, certificate_info, certified_key, check_host};
use quorate_client::tls::provider;
use rcgen::{CertificateParams, CustomExtension, KeyPair};
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::CertifiedKey;

use super::authority::{KEY_MODE, read, write};
use super::chain::{self, Change};
use super::checksum::{self, Checked};
use super::digests;
use crate::clock::wall_ms;
use crate::peers::https::{Bundle, HttpsRequest, Rank};

const OPERATOR: &str = "by the operator";
/// How far the issuer's clock may be ahead of this node's.
const CLOCK_AHEAD_S_MAX: i64 = 3600;

/// The start and the end of a certificate's validity, in seconds since 1970.
pub(crate) type Validity = (i64, i64);

#[derive(Default)]
pub(super) struct FileState {
    /// The last usable content of the file. Each change of it is installed once, also if the file cannot be written.
    seen: Option<String>,
    /// The last certificate that this node has had in the file.
    stored: Option<Bundle>,
}

#[derive(Debug, thiserror::Error)]
#[error(
    "the file is damaged: it has changed since the node wrote it. If you have edited it, remove the lines that begin \
     with Installed and Checksum"
)]
struct Damaged;

pub(crate) struct Https {
    pub(crate) public: Arc<PublicName>,
    file: PathBuf,
    /// The lock is never held across an await or a disk access.
    current: Mutex<Option<(Validity, Bundle)>>,
}

impl Https {
    /// Loads the file if it is usable. If `is_needed`, the metrics report a missing certificate.
    pub(crate) fn open(public: PublicName, file: PathBuf, is_needed: bool) -> Self {
        if is_needed {
            public.set_certificate(None);
        }
        let https = Self {
            public: Arc::new(public),
            file,
            current: Mutex::default(),
        };
        // The next regular look at the file reports a failure.
        drop(first_bundle(&https.file).and_then(|bundle| https.offer(bundle)));
        https
    }

    pub(super) fn current(&self) -> Option<(Validity, Bundle)> {
        self.lock().clone()
    }

    /// Uses a certificate, unless the present one is newer.
    pub(super) fn offer(&self, bundle: Bundle) -> anyhow::Result<()> {
        let domain = &self.public.domain;
        let (certificate, validity) = usable(&bundle.0, domain)?;
        let mut current = self.lock();
        if Some(rank(&(validity, bundle.clone()))) > current.as_ref().map(rank) {
            digests::set(digests::PUBLIC_CERTIFICATE, digests::of(&certificate.cert[0]));
            self.public.set_certificate(Some((certificate, validity)));
            *current = Some((validity, bundle));
            let expires_s = validity.1;
            tracing::info!(domain, expires_s, "using a certificate for the public name");
        }
        Ok(())
    }

    /// Checks a new certificate, and makes it the newest of the cluster.
    pub(super) fn install(&self, source: &str, pem: &str) -> anyhow::Result<()> {
        usable(pem, &self.public.domain)?;
        chain::check_for_clients(pem)?;
        self.make_newest(source, pem)
    }

    fn make_newest(&self, source: &str, pem: &str) -> anyhow::Result<()> {
        let after_present = self.current().map_or(0, |(_, bundle)| bundle.parts().0 + 1);
        let bundle = Bundle::new(wall_ms().max(after_present), source, pem);
        self.offer(bundle.clone())?;
        let current = self.current();
        let is_used = current.is_some_and(|current| current.1 == bundle && rank(&current).0);
        ensure!(is_used, "the certificate has expired by this machine's clock");
        Ok(())
    }

    /// Installs what an operator has put into the file, and stores the present certificate there. A deleted file gives the
    /// certificate another source, which makes a renewal due.
    pub(super) fn sync_file(&self, file: &mut FileState) -> anyhow::Result<()> {
        let mut loaded = self.load_change(&mut file.seen);
        // A symbolic link leads to a file that the operator keeps.
        if let Some(((begins_s, _), bundle)) = self.current().filter(|_| !self.file.is_symlink()) {
            let text = checksum::add(&bundle.0);
            let is_damaged = loaded.as_ref().is_err_and(anyhow::Error::is::<Damaged>);
            if is_damaged && self.file_is_newer(&bundle, begins_s) {
                return loaded.with_context(|| self.file.display().to_string());
            }
            let is_outdated = match &loaded {
                Ok(()) => file.seen.as_ref() != Some(&text),
                // An operator's invalid file stays, and is reported, until there is a newer certificate to store.
                Err(_) => is_damaged || file.stored.as_ref() != Some(&bundle),
            };
            if is_outdated {
                write(&self.file, &text, KEY_MODE)?;
                file.seen = Some(text);
            }
            file.stored = Some(bundle);
            if is_damaged {
                tracing::warn!(file = %self.file.display(), "replaced a damaged file with the cluster's certificate");
                loaded = Ok(());
            }
        }
        loaded.with_context(|| self.file.display().to_string())
    }

    /// An operator may have pasted a certificate between the node's lines while the node was stopped. It must not be
    /// overwritten.
    fn file_is_newer(&self, present: &Bundle, begins_s: i64) -> bool {
        read(&self.file).is_ok_and(|text| {
            chain::change(&present.0, &text) == Change::New
                && usable(&text, &self.public.domain).is_ok_and(|(_, validity)| validity.0 >= begins_s)
        })
    }

    fn load_change(&self, seen: &mut Option<String>) -> anyhow::Result<()> {
        let found = match self.file.try_exists()? {
            true => Some(read(&self.file)?),
            false => None,
        };
        match (&found, self.current()) {
            _ if found == *seen => return Ok(()),
            (Some(text), _) => self.load(text, seen.as_deref())?,
            (None, Some((_, bundle))) => self.make_newest(OPERATOR, bundle.parts().2)?,
            (None, None) => {}
        }
        *seen = found;
        Ok(())
    }

    /// Uses the file's new content. `seen` is what it has held before.
    fn load(&self, text: &str, seen: Option<&str>) -> anyhow::Result<()> {
        let (bundle, origin) = parse(text);
        match (origin, seen) {
            (Origin::Operator, _) | (Origin::Node, Some(_)) => {}
            // The node was stopped, so its copy may be outdated. It keeps its time.
            (Origin::Node | Origin::NodeUnchecked, None) => return self.offer(bundle),
            // An operator has pasted a certificate between the node's own lines.
            (_, Some(seen)) if chain::change(seen, text) == Change::New => {}
            _ => bail!(Damaged),
        }
        let pem = bundle.parts().2;
        let shared = self.current().filter(|(_, shared)| shared.parts().0 > 0);
        match shared.map(|(_, shared)| chain::change(&shared.0, pem)) {
            Some(Change::None) => usable(pem, &self.public.domain).map(drop),
            // The file behind a link has no checksum.
            Some(Change::Altered) if self.file.is_symlink() => {
                bail!("the file is a damaged copy of the cluster's certificate. If it is right, replace the link by it")
            }
            _ => self.install(OPERATOR, pem),
        }
    }

    pub(crate) fn answer(&self, request: HttpsRequest) -> Option<Bundle> {
        match request {
            HttpsRequest::Newer(than) => Some(self.current().filter(|current| Some(rank(current)) > than)?.1),
            HttpsRequest::Challenge(digest) => {
                if let Err(error) = self.set_challenge(digest) {
                    tracing::warn!(%error, "failed to prepare the answer to an ACME challenge");
                }
                None
            }
        }
    }

    fn set_challenge(&self, digest: [u8; 32]) -> anyhow::Result<()> {
        let mut params = CertificateParams::new([self.public.domain.clone()])?;
        let key = KeyPair::generate()?;
        params.custom_extensions = vec![CustomExtension::new_acme_identifier(&digest)];
        let chain = vec![params.self_signed(&key)?.der().clone()];
        let der = PrivateKeyDer::Pkcs8(key.serialize_der().into());
        let key = provider().key_provider.load_private_key(der)?;
        Ok(self.public.set_challenge(CertifiedKey::new(chain, key))?)
    }

    fn lock(&self) -> MutexGuard<'_, Option<(Validity, Bundle)>> {
        self.current.lock().expect("no panic while the lock is held")
    }
}

/// Who has written a file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    Operator,
    Node,
    /// A node of a release that wrote no checksums.
    NodeUnchecked,
    /// A node, and the file has changed since.
    NodeChanged,
}

fn parse(text: &str) -> (Bundle, Origin) {
    let whole = Bundle(text.to_owned());
    match checksum::check(text) {
        Checked::Intact(body) => (Bundle(body.to_owned()), Origin::Node),
        Checked::Wrong => (whole, Origin::NodeChanged),
        Checked::Absent if whole.parts().0 > 0 => (whole, Origin::NodeUnchecked),
        Checked::Absent => (whole, Origin::Operator),
    }
}

/// Returns the certificate with which a node starts.
fn first_bundle(file: &Path) -> anyhow::Result<Bundle> {
    let (bundle, origin) = parse(&read(file)?);
    match origin {
        Origin::NodeChanged => bail!(Damaged),
        Origin::Operator if !file.is_symlink() => chain::check_for_clients(&bundle.0)?,
        _ => {}
    }
    Ok(bundle)
}

/// Checks the file as a starting node does.
pub(crate) fn check_file(file: &Path, domain: &str) -> anyhow::Result<()> {
    let (_, (_, expires_s)) = usable(&first_bundle(file)?.0, domain)?;
    ensure!(expires_s > now_s(), "the certificate has expired");
    Ok(())
}

/// Returns the file's content if a node has written it and it has not changed since.
pub(crate) fn read_intact(file: &Path) -> Option<String> {
    read(file).ok().filter(|text| parse(text).1 == Origin::Node)
}

/// Checks the key, the name, the start and the signatures.
fn usable(text: &str, domain: &str) -> anyhow::Result<(CertifiedKey, Validity)> {
    let certificate = certified_key(text.as_bytes(), text.as_bytes()).map_err(anyhow::Error::msg)?;
    chain::check_signatures(&certificate.cert)?;
    check_host(&certificate, &format!("https://{domain}:443"))
        .map_err(|_| anyhow!("the certificate is not for {domain}"))?;
    let info = certificate_info(&certificate.cert[0]).map_err(anyhow::Error::msg)?;
    ensure!(
        info.begins_s <= now_s() + CLOCK_AHEAD_S_MAX,
        "the certificate is not valid yet: is this machine's clock wrong?"
    );
    Ok((certificate, (info.begins_s, info.expires_s)))
}

pub(super) fn rank(((_, expires_s), bundle): &(Validity, Bundle)) -> Rank {
    (*expires_s > now_s(), bundle.parts().0)
}

pub(super) fn now_s() -> i64 {
    (wall_ms() / 1000).cast_signed()
}

#[cfg(test)]
mod tests;
