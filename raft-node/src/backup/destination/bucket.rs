//! Stores backups in a bucket of S3 or an S3-compatible store.

use std::collections::BTreeSet;
use std::future::ready;
use std::sync::{Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use crate::s3::{Settings, is_transient, reason};
use bytes::Bytes;
use futures::TryStreamExt;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::path::Path;
use object_store::signer::Signer;
use object_store::{Error, ListResult, ObjectMeta, ObjectStore, ObjectStoreExt};
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use reqwest::Method;

use super::retry::with_retries;

/// The attempts of a node at one request. It repeats the whole step later.
const NODE_ATTEMPTS: u32 = 3;

pub struct Bucket {
    store: AmazonS3,
    /// The settings from which `store` was built, kept to build further clients. They contain the credentials.
    settings: AmazonS3Builder,
    /// The client used for uploads once the store has asked for checksums. Checksums are not sent by default: Object
    /// Lock requires them, but some stores reject them.
    with_checksums: OnceLock<AmazonS3>,
    attempts: u32,
    /// Where pauses are announced. A node has none.
    output: Option<Output>,
    name: String,
    prefix: Path,
    /// `prefix` with characters such as `ü` and `~` percent-encoded. The release at commit c424683 wrote its backups
    /// under this prefix, so it is searched too.
    escaped_prefix: Path,
    /// The folders that exist only under `escaped_prefix`, or `None` before the first listing. The lock is held only
    /// for a lookup, never across an await.
    escaped_folders: Mutex<Option<BTreeSet<String>>>,
}

impl Bucket {
    /// Parses `BUCKET/PREFIX`. All other settings come from the standard `AWS_*` environment variables.
    pub(super) fn parse(text: &str, output: Option<&Output>) -> Result<Self, Failure> {
        let (name, prefix) = text.split_once('/').unwrap_or((text, ""));
        let settings = Settings::of_process(name).map_err(|invalid| Failure::Usage(invalid.0))?;
        let prefix = Path::parse(prefix.trim_end_matches('/'))
            .map_err(|error| Failure::Usage(format!("s3://{text}: {error}")))?;
        Ok(Self {
            store: settings.store,
            settings: settings.builder,
            attempts: output.map_or(NODE_ATTEMPTS, |_| settings.attempts),
            output: output.map(|output| Output::new(output.format())),
            with_checksums: OnceLock::new(),
            name: name.to_owned(),
            escaped_prefix: Path::from(prefix.as_ref()),
            prefix,
            escaped_folders: Mutex::new(None),
        })
    }

    fn escaped_folders(&self) -> MutexGuard<'_, Option<BTreeSet<String>>> {
        self.escaped_folders.lock().expect("no panic while the lock is held")
    }

    /// Returns whether the last listing found this folder under the escaped prefix.
    pub(super) fn is_escaped(&self, folder: &str) -> bool {
        self.escaped_folders().as_ref().is_some_and(|all| all.contains(folder))
    }

    /// Returns the object key for `FOLDER` or `FOLDER/FILE`.
    async fn key(&self, path: &str) -> Result<Path, Failure> {
        if self.prefix != self.escaped_prefix && self.escaped_folders().is_none() {
            self.folders().await?;
        }
        let prefix = match self.is_escaped(path.split('/').next().unwrap_or(path)) {
            true => &self.escaped_prefix,
            false => &self.prefix,
        };
        let key = Path::parse(format!("{prefix}/{path}"));
        key.map_err(|error| Failure::Usage(format!("{path} is not the name of a backup: {error}")))
    }

    fn failed(&self, what: &str, path: &str, error: &Error) -> Failure {
        let why = format!("failed to {what} {path} in the bucket {}: {}", self.name, reason(error));
        match is_transient(error) {
            true => Failure::unavailable(why),
            false => Failure::Local(anyhow::anyhow!(why)),
        }
    }

    async fn with_retries<T, F: Future<Output = Result<T, Error>>>(&self, request: impl Fn() -> F) -> Result<T, Error> {
        with_retries(self.attempts, self.output.as_ref(), request).await
    }

    pub(super) async fn put(&self, path: &str, bytes: Bytes) -> Result<(), Failure> {
        let key = self.key(path).await?;
        loop {
            let with_checksums = self.with_checksums.get();
            let store = with_checksums.unwrap_or(&self.store);
            match self.with_retries(|| store.put(&key, bytes.clone().into())).await {
                Ok(_) => return Ok(()),
                Err(error) if with_checksums.is_none() && asks_for_checksum(&error) => {
                    let store = self.settings.clone().with_checksum_algorithm(Checksum::SHA256).build();
                    // A concurrent upload may have set it already.
                    let _ = self.with_checksums.set(store.map_err(Failure::local)?);
                }
                Err(error) => return Err(self.failed("write", path, &error)),
            }
        }
    }

    pub(super) async fn get(&self, path: &str) -> Result<Option<Bytes>, Failure> {
        let key = self.key(path).await?;
        let read = || async { self.store.get(&key).await?.bytes().await };
        match self.with_retries(read).await {
            Ok(bytes) => Ok(Some(bytes)),
            Err(Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(self.failed("read", path, &error)),
        }
    }

    pub(super) async fn has(&self, path: &str) -> Result<bool, Failure> {
        let key = self.key(path).await?;
        match self.with_retries(|| self.store.head(&key)).await {
            Ok(_) => Ok(true),
            Err(Error::NotFound { .. }) => Ok(false),
            Err(error) => Err(self.failed("look for", path, &error)),
        }
    }

    pub(super) async fn folders(&self) -> Result<Vec<String>, Failure> {
        let under = async |prefix: &Path| {
            let list = || self.store.list_with_delimiter(Some(prefix));
            let listed = self.with_retries(list).await?;
            Ok::<BTreeSet<_>, Error>(listed.common_prefixes.iter().filter_map(last_part).collect())
        };
        let failed = |error| self.failed("list", "the backups", &error);
        let mut folders = under(&self.prefix).await.map_err(failed)?;
        if self.prefix != self.escaped_prefix {
            let escaped = match under(&self.escaped_prefix).await {
                // Treat "access denied" as an empty listing. Credentials that are limited to `prefix` cannot have
                // written backups under the escaped prefix.
                Err(error) if reason(&error).contains("AccessDenied") => BTreeSet::new(),
                listed => &listed.map_err(failed)? - &folders,
            };
            folders.extend(escaped.iter().cloned());
            *self.escaped_folders() = Some(escaped);
        }
        Ok(folders.into_iter().collect())
    }

    async fn list(&self, folder: &str, key: &Path) -> Result<ListResult, Failure> {
        let listed = self.with_retries(|| self.store.list_with_delimiter(Some(key))).await;
        listed.map_err(|error| self.failed("list", folder, &error))
    }

    pub(super) async fn files(&self, folder: &str) -> Result<Vec<String>, Failure> {
        let key = self.key(folder).await?;
        let listed = self.list(folder, &key).await?;
        let files = listed.objects.iter().map(|object| &object.location);
        // `object_store` lists the folder marker `FOLDER/` as `FOLDER`.
        Ok(files.filter(|file| **file != key).filter_map(last_part).collect())
    }

    /// Lists the files of a folder without subfolders whose names sort after `start`.
    pub(super) async fn files_after(&self, folder: &str, start: &str) -> Result<Vec<String>, Failure> {
        let (key, offset) = (&self.key(folder).await?, self.key(&format!("{folder}/{start}")).await?);
        let list = || {
            let objects = self.store.list_with_offset(Some(key), &offset);
            let name =
                move |object: ObjectMeta| ready(Ok(last_part(&object.location).filter(|_| object.location != *key)));
            objects.try_filter_map(name).try_collect()
        };
        let listed = self.with_retries(list).await;
        listed.map_err(|error| self.failed("list", folder, &error))
    }

    /// Removes the folder marker: the empty object `FOLDER/`, which web consoles and copy tools create.
    pub(super) async fn remove_marker(&self, folder: &str) -> Result<(), Failure> {
        let key = self.key(folder).await?;
        let listed = self.list(folder, &key).await?;
        if !listed.objects.iter().any(|object| object.location == key) {
            return Ok(());
        }
        // In `object_store`, only the root path of a store ends in a slash. So build a temporary store whose root is
        // the folder, and delete that root.
        let remove = || async {
            let signed = self.store.signed_url(Method::DELETE, &key, Duration::from_secs(1));
            let mut url = signed.await?;
            url.set_query(None);
            let settings = self.settings.clone().with_config(AmazonS3ConfigKey::S3Endpoint, url);
            let settings = settings.with_credentials(self.store.credentials().clone());
            let store = settings.with_virtual_hosted_style_request(true).build()?;
            store.delete(&Path::ROOT).await
        };
        match self.with_retries(remove).await {
            Ok(()) | Err(Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(self.failed("remove", &format!("{folder}/"), &error)),
        }
    }

    pub(super) async fn remove(&self, path: &str) -> Result<(), Failure> {
        let key = self.key(path).await?;
        match self.with_retries(|| self.store.delete(&key)).await {
            Ok(()) | Err(Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(self.failed("remove", path, &error)),
        }
    }
}

fn asks_for_checksum(error: &Error) -> bool {
    let why = reason(error).to_lowercase();
    why.contains("md5") || why.contains("checksum")
}

fn last_part(path: &Path) -> Option<String> {
    path.filename().map(str::to_owned)
}
