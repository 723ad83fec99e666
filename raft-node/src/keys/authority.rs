//! Creates, uses and replaces the certificate authority in a certificate directory.
//!
//! `ca.crt` holds all trusted authorities, and `ca.key` holds the key of the one that issues certificates. While the
//! authority is being replaced, the previous files are kept as `ca-old.crt` and `ca-old.key`.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, anyhow, bail, ensure};
use quorate_api::server::tls::{certificate_info, certified_key};
use quorate_client::secret;
use quorate_client::tls::{pem, provider};
use quorate_names::duration::DAY;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    date_time_ymd,
};
use rustls::RootCertStore;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::UnixTime;
use rustls::server::ParsedCertificate;

use super::chain;
use crate::peers::tls::host_of;

/// The hosts added to every node certificate, for probes, proxies and people on the node's own machine.
const LOCAL_HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
/// The validity of an authority in days, chosen to outlast the machines.
pub const CA_DAYS: u32 = 3650;
/// The file mode of certificates, which anyone may read.
pub const CERT_MODE: u32 = 0o644;
/// The file mode of private keys.
pub const KEY_MODE: u32 = 0o600;
/// How far a certificate's start is backdated. A machine's clock may be off by as much as a day plus a time zone.
const BACKDATE_BY: Duration = Duration::from_secs(48 * 3600);

/// The name of a new authority begins with this.
const NAME: &str = "Quorate CA";
const END: &str = "-----END CERTIFICATE-----";

pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    /// The authority's own certificate, in PEM.
    pub(crate) certificate: String,
    pub(super) expires_s: i64,
}

pub fn exists(dir: &Path) -> bool {
    dir.join("ca.crt").exists() || dir.join("ca.key").exists()
}

pub fn create(dir: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(dir).with_context(|| format!("failed to make {}", dir.display()))?;
    let (certificate, key) = new_authority()?;
    write(&dir.join("ca.key"), &key, KEY_MODE)?;
    write(&dir.join("ca.crt"), &certificate, CERT_MODE)
}

/// Creates a new authority, which issues all further certificates. The old authority stays trusted. This works even if
/// the old key is lost.
pub fn add(dir: &Path) -> anyhow::Result<()> {
    ensure!(
        !dir.join("ca-old.crt").exists(),
        "the certificate authority in {} is already being replaced: continue with --renew, then \
         --retire-authority",
        dir.display()
    );
    let old = read(&dir.join("ca.crt"))?;
    pem::certificates(old.as_bytes()).map_err(|why| anyhow!("{}: {why}", dir.join("ca.crt").display()))?;
    let (certificate, key) = new_authority()?;
    // With this order of writes, an interruption leaves the old authority working, and `retire` undoes the partial
    // change.
    if dir.join("ca.key").exists() {
        write(&dir.join("ca-old.key"), &read(&dir.join("ca.key"))?, KEY_MODE)?;
    }
    write(&dir.join("ca-old.crt"), &old, CERT_MODE)?;
    write(&dir.join("ca.crt"), &(certificate + &old), CERT_MODE)?;
    write(&dir.join("ca.key"), &key, KEY_MODE)
}

/// Removes all authorities except the issuing one. Fails unless it has issued all node certificates in the directory.
pub fn retire(dir: &Path) -> anyhow::Result<()> {
    ensure!(
        dir.join("ca-old.crt").exists(),
        "there is no old authority (CA) to retire in {}: run --add-authority first",
        dir.display()
    );
    let authority = Authority::open(dir)?;
    let mut behind = Vec::new();
    for file in node_certificates(dir).with_context(|| format!("failed to list {}", dir.display()))? {
        if !authority.has_issued(&read(&file)?) {
            behind.push(file.display().to_string());
        }
    }
    ensure!(
        behind.is_empty(),
        "these certificates are not valid under the new authority: {}. Renew them with --renew and copy them to \
         their nodes; delete those of removed nodes",
        behind.join(", ")
    );
    write(&dir.join("ca.crt"), &authority.certificate, CERT_MODE)?;
    for old in ["ca-old.key", "ca-old.crt"].map(|name| dir.join(name)) {
        if old.exists() {
            fs::remove_file(&old).with_context(|| format!("failed to remove {}", old.display()))?;
        }
    }
    Ok(())
}

pub fn node_certificates(dir: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if name.starts_with("node-") && name.ends_with(".crt") {
            files.push(dir.join(name));
        }
    }
    files.sort();
    Ok(files)
}

pub(crate) fn read(file: &Path) -> anyhow::Result<String> {
    let bytes = secret::read(file).map_err(anyhow::Error::msg)?;
    Ok(String::from_utf8_lossy(&secret::decoded(&bytes)).into_owned())
}

impl Authority {
    /// Opens the authority in `ca.crt` that matches `ca.key`.
    pub fn open(dir: &Path) -> anyhow::Result<Self> {
        let (cert_file, key_file) = (dir.join("ca.crt"), dir.join("ca.key"));
        let (all, key) = (read(&cert_file)?, read(&key_file)?);
        pem::certificates(all.as_bytes()).map_err(|why| anyhow!("{}: {why}", cert_file.display()))?;
        let der = pem::private_key(key.as_bytes()).map_err(|why| anyhow!("{}: {why}", key_file.display()))?;
        let with_key = |text| Some((text, certified_key(str::as_bytes(text), key.as_bytes()).ok()?));
        let Some((text, own)) = all.split_inclusive(END).find_map(with_key) else {
            let (key_file, cert_file) = (key_file.display(), cert_file.display());
            bail!("{key_file} does not match any certificate in {cert_file}");
        };
        // Only the key and the name of an authority are used, so other damage would go unnoticed and reach new nodes.
        chain::check_signatures(&own.cert).with_context(|| cert_file.display().to_string())?;
        ensure!(
            !chain::has_unequal_names(&own.cert[0], &format!("CN={NAME} ")),
            "{} is damaged: the certificate's subject and issuer differ",
            cert_file.display()
        );
        let key = KeyPair::try_from(&der)
            .map_err(|_| anyhow!("{}: this key cannot sign certificates", key_file.display()))?;
        let issuer = Issuer::from_ca_cert_der(&own.cert[0], key);
        Ok(Self {
            issuer: issuer.with_context(|| format!("{} is not a CA certificate", cert_file.display()))?,
            certificate: format!("{}\n", text.trim()),
            expires_s: certificate_info(&own.cert[0]).map_err(anyhow::Error::msg)?.expires_s,
        })
    }

    /// Returns whether the certificate in this PEM text is currently valid and signed by this authority.
    pub(super) fn has_issued(&self, text: &str) -> bool {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(pem::certificates(self.certificate.as_bytes()).unwrap_or_default());
        let algorithms = provider().signature_verification_algorithms.all;
        let chain = pem::certificates(text.as_bytes()).unwrap_or_default();
        let first = chain.first().and_then(|first| ParsedCertificate::try_from(first).ok());
        first.is_some_and(|first| {
            verify_server_cert_signed_by_trust_anchor(&first, &roots, &[], UnixTime::now(), algorithms).is_ok()
        })
    }

    /// Issues a certificate for a node. Returns the certificate and its key, in PEM.
    pub fn issue(&self, id: u64, hosts: &[String], lifetime: Duration) -> anyhow::Result<[String; 2]> {
        let mut names = vec![host_of(id)];
        for host in hosts.iter().map(String::as_str).chain(LOCAL_HOSTS) {
            if !names.iter().any(|name| name == host) {
                names.push(host.to_owned());
            }
        }
        let mut params = CertificateParams::new(names)?;
        name(&mut params, &format!("Quorate node {id}"));
        valid_for(&mut params, lifetime);
        let end = date_time_ymd(1970, 1, 1) + Duration::from_secs(u64::try_from(self.expires_s).unwrap_or(0));
        params.not_after = params.not_after.min(end);
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        // A node acts as both a TLS server and a TLS client towards other nodes.
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let key = KeyPair::generate()?;
        let certificate = params.signed_by(&key, &self.issuer)?;
        Ok([certificate.pem(), key.serialize_pem()])
    }
}

/// Generates a self-signed authority. Returns its certificate and its key, in PEM.
fn new_authority() -> anyhow::Result<(String, String)> {
    let mut params = CertificateParams::new([])?;
    // Use a unique name. Verifiers confuse authorities that share a name, and then report misleading signature errors.
    name(&mut params, &format!("{NAME} {:08x}", rand::random::<u32>()));
    valid_for(&mut params, DAY * CA_DAYS);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let key = KeyPair::generate()?;
    Ok((params.self_signed(&key)?.pem(), key.serialize_pem()))
}

fn name(params: &mut CertificateParams, name: &str) {
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
}

fn valid_for(params: &mut CertificateParams, lifetime: Duration) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let epoch = date_time_ymd(1970, 1, 1);
    params.not_before = epoch + now.saturating_sub(BACKDATE_BY);
    params.not_after = epoch + now + lifetime;
}

/// Returns the existing file at this path, unless anybody could have put it there.
fn replaced_by(file: &Path) -> Option<fs::Metadata> {
    const WORLD_WRITABLE: u32 = 0o002;
    let dir = fs::metadata(std::path::absolute(file).ok()?.parent()?).ok()?;
    let old = fs::symlink_metadata(file).ok()?;
    (old.is_file() && dir.mode() & WORLD_WRITABLE == 0).then_some(old)
}

/// Writes a file atomically, replacing any existing one.
pub fn write(file: &Path, content: impl AsRef<[u8]>, mode: u32) -> anyhow::Result<()> {
    write_for_group(file, content.as_ref(), mode, None)
}

/// Like [`write()`], and lets `group` read the file, whatever the umask is.
pub fn write_for_group(file: &Path, content: &[u8], mode: u32, group: Option<u32>) -> anyhow::Result<()> {
    let new = file.with_extension("new");
    let written = || {
        // An interrupted run may have left this file, and its mode may let others read it.
        if new.exists() {
            fs::remove_file(&new)?;
        }
        let mut options = OpenOptions::new();
        let mut file_new = options.write(true).create_new(true).mode(mode).open(&new)?;
        if group.is_some() {
            fchown(&file_new, None, group)?;
            file_new.set_permissions(fs::Permissions::from_mode(mode | 0o040))?;
        } else if let Some(old) = replaced_by(file) {
            // The node must still be able to read a key that root has renewed. Only root may give a file away.
            let _ = fchown(&file_new, Some(old.uid()), Some(old.gid()));
        }
        file_new.write_all(content)?;
        file_new.sync_all()?;
        fs::rename(&new, file)?;
        fs::File::open(std::path::absolute(file)?.with_file_name(""))?.sync_all()
    };
    written().with_context(|| format!("failed to write {}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_byte_in_an_authority_is_harmless_or_its_file_is_named() {
        let dir = tempfile::tempdir().unwrap();
        create(dir.path()).unwrap();
        let good = Authority::open(dir.path()).unwrap();
        let der = |authority: &Authority| pem::certificates(authority.certificate.as_bytes()).unwrap();
        for name in ["ca.crt", "ca.key"] {
            let file = dir.path().join(name);
            let content = fs::read(&file).unwrap();
            for at in 0..content.len() {
                let mut changed = content.clone();
                changed[at] ^= 1;
                fs::write(&file, changed).unwrap();
                match Authority::open(dir.path()) {
                    Ok(opened) => {
                        let [issued, _] = opened.issue(1, &[], DAY).unwrap();
                        assert!(der(&opened) == der(&good) && good.has_issued(&issued), "{name} at {at}");
                    }
                    Err(error) => assert!(format!("{error:#}").contains(name), "{name} at {at}: {error:#}"),
                }
            }
            fs::write(&file, content).unwrap();
        }
    }
}
