//! Backups in a bucket of S3, or of a compatible store.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use jiff::{Span, SpanRelativeTo};
use object_store::aws::{AmazonS3, AmazonS3Builder, Checksum};
use object_store::client::{HttpError, HttpErrorKind};
use object_store::path::Path;
use object_store::{Error, ObjectStore, ObjectStoreExt, RetryConfig};

use super::transport::SilenceLimit;
use crate::cli::exit::Failure;

/// Any of them says where the right to use the bucket comes from.
const CREDENTIALS: [&str; 5] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_METADATA_ENDPOINT",
];
/// A request fails after so long without progress, unless `AWS_TIMEOUT` says otherwise.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// For a transfer that stalls or breaks off. The library repeats a request only while it is young.
const ATTEMPTS: usize = 3;

pub(super) struct Bucket {
    store: AmazonS3,
    /// Holds the credentials.
    settings: AmazonS3Builder,
    /// For uploads, once the store has asked for checksums. Object Lock requires them, and some stores refuse them.
    with_checksums: OnceLock<AmazonS3>,
    name: String,
    prefix: Path,
    /// Release c424683 wrote under this prefix instead, in which characters such as `ü` and `~` are percent-encoded.
    escaped_prefix: Path,
    /// The folders that are only there. None: not listed yet. Held for a look-up, never across an await.
    escaped_folders: Mutex<Option<BTreeSet<String>>>,
}

impl Bucket {
    /// `BUCKET/PREFIX`; the rest is in the environment, as other programs have it.
    pub(super) fn parse(text: &str) -> Result<Self, Failure> {
        let (name, prefix) = text.split_once('/').unwrap_or((text, ""));
        if name.is_empty() {
            return Err(Failure::Usage("expected s3://BUCKET/PREFIX".into()));
        }
        let set = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        // Without them the library would ask an address that only machines of Amazon's have, and wait for it.
        if !CREDENTIALS.iter().any(|name| set(name).is_some()) {
            return Err(Failure::Usage(
                "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (or, for the role of a machine at Amazon, \
                 AWS_METADATA_ENDPOINT=http://169.254.169.254)"
                    .into(),
            ));
        }
        let endpoint = set("AWS_ENDPOINT_URL_S3").or_else(|| set("AWS_ENDPOINT_URL"));
        let is_plain = endpoint.is_some_and(|url| url.starts_with("http://"));
        let prefix = Path::parse(prefix.trim_end_matches('/'))
            .map_err(|error| Failure::Usage(format!("s3://{text}: {error}")))?;
        let duration = |time: String| time.parse::<Span>()?.to_duration(SpanRelativeTo::days_are_24_hours());
        let silence_max = match set("AWS_TIMEOUT").map(duration) {
            None => SILENCE_MAX,
            Some(Ok(time)) if time.is_positive() => time.unsigned_abs(),
            Some(_) => return Err(Failure::Usage("AWS_TIMEOUT: expected a time such as 90s or 5m".into())),
        };
        let settings = AmazonS3Builder::from_env()
            .with_bucket_name(name)
            .with_allow_http(is_plain)
            // Every store has DeleteObject. Some lack DeleteObjects.
            .with_disable_bulk_delete(true)
            .with_retry(RetryConfig {
                retry_timeout: SILENCE_MAX.min(silence_max),
                ..RetryConfig::default()
            })
            .with_http_connector(SilenceLimit::new(silence_max));
        let store = settings.clone().build();
        Ok(Self {
            store: store.map_err(|error| Failure::Usage(format!("s3://{text}: {error}")))?,
            settings,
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

    /// Whether the last listing found this folder under the escaped prefix.
    pub(super) fn is_escaped(&self, folder: &str) -> bool {
        self.escaped_folders().as_ref().is_some_and(|all| all.contains(folder))
    }

    /// The key of `FOLDER` or `FOLDER/FILE`.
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
        let why = reason(error);
        Failure::Local(anyhow::anyhow!(
            "failed to {what} {path} in the bucket {}: {why}",
            self.name
        ))
    }

    pub(super) async fn put(&self, path: &str, bytes: Bytes) -> Result<(), Failure> {
        let key = self.key(path).await?;
        loop {
            let with_checksums = self.with_checksums.get();
            let store = with_checksums.unwrap_or(&self.store);
            match repeat(|| store.put(&key, bytes.clone().into())).await {
                Ok(_) => return Ok(()),
                Err(error) if with_checksums.is_none() && asks_for_checksum(&error) => {
                    let store = self.settings.clone().with_checksum_algorithm(Checksum::SHA256).build();
                    // Another upload may have been faster.
                    let _ = self.with_checksums.set(store.map_err(Failure::local)?);
                }
                Err(error) => return Err(self.failed("write", path, &error)),
            }
        }
    }

    pub(super) async fn get(&self, path: &str) -> Result<Option<Bytes>, Failure> {
        let key = self.key(path).await?;
        match repeat(|| async { self.store.get(&key).await?.bytes().await }).await {
            Ok(bytes) => Ok(Some(bytes)),
            Err(Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(self.failed("read", path, &error)),
        }
    }

    pub(super) async fn has(&self, path: &str) -> Result<bool, Failure> {
        let key = self.key(path).await?;
        match repeat(|| self.store.head(&key)).await {
            Ok(_) => Ok(true),
            Err(Error::NotFound { .. }) => Ok(false),
            Err(error) => Err(self.failed("look for", path, &error)),
        }
    }

    pub(super) async fn folders(&self) -> Result<Vec<String>, Failure> {
        let under = async |prefix: &Path| {
            let listed = repeat(|| self.store.list_with_delimiter(Some(prefix))).await?;
            Ok::<BTreeSet<_>, Error>(listed.common_prefixes.iter().filter_map(last_part).collect())
        };
        let failed = |error| self.failed("list", "the backups", &error);
        let mut folders = under(&self.prefix).await.map_err(failed)?;
        if self.prefix != self.escaped_prefix {
            let escaped = match under(&self.escaped_prefix).await {
                // Credentials that are limited to the prefix have never written anything there.
                Err(error) if reason(&error).contains("AccessDenied") => BTreeSet::new(),
                listed => &listed.map_err(failed)? - &folders,
            };
            folders.extend(escaped.iter().cloned());
            *self.escaped_folders() = Some(escaped);
        }
        Ok(folders.into_iter().collect())
    }

    pub(super) async fn files(&self, folder: &str) -> Result<Vec<String>, Failure> {
        let key = self.key(folder).await?;
        let listed = repeat(|| self.store.list_with_delimiter(Some(&key))).await;
        let listed = listed.map_err(|error| self.failed("list", folder, &error))?;
        let files = listed.objects.iter().map(|object| &object.location);
        Ok(files.filter_map(last_part).collect())
    }

    pub(super) async fn remove(&self, path: &str) -> Result<(), Failure> {
        let key = self.key(path).await?;
        match repeat(|| self.store.delete(&key)).await {
            Ok(()) | Err(Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(self.failed("remove", path, &error)),
        }
    }
}

/// All requests of this file are safe to repeat.
async fn repeat<T, F: Future<Output = Result<T, Error>>>(request: impl Fn() -> F) -> Result<T, Error> {
    let broke_off = |error: &Error| {
        let kind = causes(error).find_map(|cause| Some(cause.downcast_ref::<HttpError>()?.kind()));
        matches!(kind, Some(HttpErrorKind::Timeout | HttpErrorKind::Interrupted))
    };
    let mut attempt = 1;
    loop {
        match Box::pin(request()).await {
            Err(error) if attempt < ATTEMPTS && broke_off(&error) => attempt += 1,
            done => return done,
        }
    }
}

fn causes(error: &Error) -> impl Iterator<Item = &(dyn std::error::Error + 'static)> {
    std::iter::successors(Some(error as &dyn std::error::Error), |error| (*error).source())
}

fn asks_for_checksum(error: &Error) -> bool {
    let why = reason(error).to_lowercase();
    why.contains("md5") || why.contains("checksum")
}

/// What the store said, if it said something: the library repeats it, with the whole answer, for each of its layers.
fn reason(error: &Error) -> String {
    let text = causes(error).last().map(ToString::to_string).unwrap_or_default();
    let said = |tag: &str| {
        let (_, rest) = text.split_once(&format!("<{tag}>"))?;
        Some(rest.split_once('<')?.0.to_owned())
    };
    match said("Code").zip(said("Message")) {
        Some((code, message)) => format!("{message} ({code})"),
        None => text,
    }
}

fn last_part(path: &Path) -> Option<String> {
    path.filename().map(str::to_owned)
}
