//! A value that is loaded from files and reloaded when they change.
//!
//! The files are polled and their contents compared. So it does not matter how a tool replaces them: by overwriting, by
//! renaming another file over them, or by swapping a symbolic link somewhere on their path.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, RwLock};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use quorate_client::secret;
use xxhash_rust::xxh3::Xxh3;

use super::TlsMetrics;

/// The polling interval. A poll is cheap, because it reads at most three small files, usually from the page cache.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The number of polls that must see the same unusable files before a warning is logged. Tools replace a certificate
/// and its key one after the other, so a single bad poll is normal.
const POLLS_BEFORE_WARNING: u32 = 2;
/// A certificate that expires within this many seconds causes a daily warning.
pub const EXPIRY_WARNING_S: i64 = 14 * DAY_S;
const DAY_S: i64 = 24 * 3600;
const WARNING_INTERVAL: Duration = Duration::from_secs(24 * 3600);

/// A value that was built from the contents of files.
pub struct Loaded<T> {
    pub value: T,
    /// The expiry time, in seconds since 1970.
    pub expires_s: i64,
    /// The reason why clients or peers would currently reject the value, for example an expired certificate. A node may
    /// start with such a value, but a reload never switches to one.
    pub flaw: Option<String>,
}

type Load<T> = dyn Fn(&[Vec<u8>]) -> Result<Loaded<T>, String> + Send + Sync;

type OnChange<T> = dyn Fn(&T) + Send + Sync;

pub struct Reloading<T> {
    /// The port label for logs and metrics.
    port: &'static str,
    files: Vec<PathBuf>,
    load: Box<Load<T>>,
    /// The value in use. The lock is held only to clone or replace it, never across an await.
    current: RwLock<Arc<T>>,
    /// The state of the polling thread.
    poll_state: Mutex<PollState>,
    metrics: TlsMetrics,
    on_change: OnceLock<Box<OnChange<T>>>,
}

struct PollState {
    /// The hash of the file contents in use. A hash avoids keeping a second copy of the key.
    current_hash: u128,
    /// The hash of the last unusable contents, and the number of polls that saw them.
    unusable: Option<(u128, u32)>,
    expires_s: i64,
    warned_at: Option<Instant>,
}

impl<T> std::fmt::Debug for Reloading<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Live")
            .field("files", &self.files)
            .finish_non_exhaustive()
    }
}

impl<T: Send + Sync + 'static> Reloading<T> {
    /// Reads the files and builds the first value. `make` receives the contents in the order of `files`.
    ///
    /// # Errors
    /// Fails if the files cannot be read, or if `make` fails.
    pub fn open(
        port: &'static str,
        files: Vec<PathBuf>,
        metrics: TlsMetrics,
        make: impl Fn(&[Vec<u8>]) -> Result<Loaded<T>, String> + Send + Sync + 'static,
    ) -> Result<Arc<Self>, String> {
        let contents = read(&files)?;
        let Loaded { value, expires_s, flaw } = make(&contents).map_err(|why| format!("{}: {why}", listed(&files)))?;
        if let Some(why) = flaw {
            tracing::error!(
                port,
                files = listed(&files),
                why,
                "clients or peers will refuse this certificate: replace its files; no restart is needed"
            );
        }
        metrics.expires.with_label_values(&[port]).set(expires_s);
        metrics.warning.with_label_values(&[port]).set(EXPIRY_WARNING_S);
        metrics.rejected.with_label_values(&[port]).set(0);
        Ok(Arc::new(Self {
            port,
            load: Box::new(make),
            current: RwLock::new(Arc::new(value)),
            poll_state: Mutex::new(PollState {
                current_hash: hash(&Ok(contents)),
                unusable: None,
                expires_s,
                warned_at: None,
            }),
            files,
            metrics,
            on_change: OnceLock::new(),
        }))
    }

    /// Calls `show` with the current value, and again after each reload. Call this once, before
    /// [`Reloading::keep_current`].
    pub fn observe(&self, show: impl Fn(&T) + Send + Sync + 'static) {
        self.on_change.get_or_init(|| Box::new(show))(&self.get());
    }

    pub fn get(&self) -> Arc<T> {
        Arc::clone(&self.current.read().expect("nothing panics while it holds the lock"))
    }

    /// Starts polling the files until this value is dropped.
    ///
    /// Polling uses a detached thread, because the files may be on a disk that hangs. A blocked task on the runtime
    /// would prevent the runtime from shutting down.
    ///
    /// # Errors
    /// Fails if the thread cannot be started.
    pub fn keep_current(self: &Arc<Self>) -> Result<(), String> {
        let this = Arc::downgrade(self);
        let work = move || {
            while let Some(live) = this.upgrade() {
                live.poll();
                drop(live);
                std::thread::sleep(POLL_INTERVAL);
            }
        };
        let thread = std::thread::Builder::new().name("tls-files".to_owned()).spawn(work);
        thread
            .map(drop)
            .map_err(|error| format!("failed to start a thread: {error}"))
    }

    /// Builds a value from the new contents. Fails if it must not replace the value in use.
    fn renewal(&self, contents: &[Vec<u8>]) -> Result<Loaded<T>, String> {
        let made = (self.load)(contents)?;
        match made.flaw {
            Some(why) => Err(why),
            None => Ok(made),
        }
    }

    fn poll(&self) {
        let mut seen = self.poll_state.lock().expect("nothing panics while it holds the lock");
        let contents = read(&self.files);
        let hash = hash(&contents);
        if hash == seen.current_hash {
            if seen.unusable.take().is_some() {
                self.set_rejected(0);
            }
        } else {
            // Retry at every poll, even with the same contents, because a certificate that is not valid yet may become
            // valid.
            match contents.and_then(|contents| self.renewal(&contents)) {
                Ok(made) => {
                    *self.current.write().expect("nothing panics while it holds the lock") = Arc::new(made.value);
                    *seen = PollState {
                        current_hash: hash,
                        unusable: None,
                        expires_s: made.expires_s,
                        warned_at: None,
                    };
                    self.metrics.expires.with_label_values(&[self.port]).set(made.expires_s);
                    self.set_rejected(0);
                    if let Some(show) = self.on_change.get() {
                        show(&self.get());
                    }
                    tracing::info!(
                        port = self.port,
                        days = days_left(made.expires_s),
                        "the certificate files have changed: new connections use the new certificate"
                    );
                }
                Err(why) => {
                    let looks = match seen.unusable {
                        Some((doubted, looks)) if doubted == hash => looks.saturating_add(1),
                        _ => 1,
                    };
                    seen.unusable = Some((hash, looks));
                    if looks == POLLS_BEFORE_WARNING {
                        self.set_rejected(1);
                        tracing::warn!(
                            port = self.port,
                            files = listed(&self.files),
                            why,
                            "the certificate files have changed but are unusable: the node keeps the old certificate"
                        );
                    }
                }
            }
        }
        let ends_soon = seen.expires_s - now_s() < self.metrics.warning.with_label_values(&[self.port]).get();
        if ends_soon && seen.warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            seen.warned_at = Some(Instant::now());
            tracing::warn!(
                port = self.port,
                files = listed(&self.files),
                days = days_left(seen.expires_s),
                "the certificate expires soon, or has expired: replace its files; no restart is needed"
            );
        }
    }

    fn set_rejected(&self, rejected: i64) {
        self.metrics.rejected.with_label_values(&[self.port]).set(rejected);
    }
}

pub(super) fn now_s() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_secs()).unwrap_or(i64::MAX)
}

fn days_left(expires_s: i64) -> i64 {
    (expires_s - now_s()).div_euclid(DAY_S)
}

fn listed(files: &[PathBuf]) -> String {
    let files: Vec<String> = files.iter().map(|file| file.display().to_string()).collect();
    files.join(", ")
}

fn read(files: &[PathBuf]) -> Result<Vec<Vec<u8>>, String> {
    files.iter().map(|file| secret::read(file)).collect()
}

fn hash(contents: &Result<Vec<Vec<u8>>, String>) -> u128 {
    let mut hash = Xxh3::new();
    match contents {
        Ok(contents) => {
            for content in contents {
                hash.update(&content.len().to_le_bytes());
                hash.update(content);
            }
        }
        Err(why) => hash.update(why.as_bytes()),
    }
    hash.digest128()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use prometheus::Registry;

    use super::*;

    struct Fixture {
        dir: tempfile::TempDir,
        live: Arc<Reloading<String>>,
        is_noon: Arc<AtomicBool>,
    }

    /// Watches a file `a`, which must hold an expiry time and a value. The value `late` is valid only once `is_noon` is
    /// set.
    fn fixture() -> Fixture {
        let dir = tempfile::tempdir().unwrap();
        let is_noon = Arc::new(AtomicBool::new(false));
        let clock = Arc::clone(&is_noon);
        std::fs::write(dir.path().join("a"), "9000000000 one").unwrap();
        let live = Reloading::open(
            "client",
            vec![dir.path().join("a")],
            TlsMetrics::new(&Registry::new()),
            move |files| {
                let text = String::from_utf8_lossy(&files[0]).into_owned();
                let (expires, value) = text.split_once(' ').ok_or("half-written")?;
                Ok(Loaded {
                    value: value.to_owned(),
                    expires_s: expires.parse().map_err(|_| "no number")?,
                    flaw: (value == "late" && !clock.load(Ordering::Relaxed)).then(|| "it is too early".to_owned()),
                })
            },
        );
        Fixture {
            dir,
            live: live.unwrap(),
            is_noon,
        }
    }

    impl Fixture {
        fn state(&self) -> (String, i64, i64) {
            let of = |gauge: &prometheus::IntGaugeVec| gauge.with_label_values(&["client"]).get();
            let metrics = &self.live.metrics;
            (self.live.get().to_string(), of(&metrics.expires), of(&metrics.rejected))
        }
    }

    #[test]
    fn overwriting_renaming_and_relinking_all_reload() {
        let bench = fixture();
        let (a, b) = (bench.dir.path().join("a"), bench.dir.path().join("b"));
        std::fs::write(&a, "9000000001 two").unwrap();
        bench.live.poll();
        assert_eq!(bench.state(), ("two".to_owned(), 9_000_000_001, 0));
        std::fs::write(&b, "9000000002 three").unwrap();
        std::fs::rename(&b, &a).unwrap();
        bench.live.poll();
        assert_eq!(bench.state().0, "three");
        std::fs::write(&b, "9000000003 four").unwrap();
        std::fs::remove_file(&a).unwrap();
        std::os::unix::fs::symlink(&b, &a).unwrap();
        bench.live.poll();
        assert_eq!(bench.state().0, "four");
    }

    #[test]
    fn unusable_files_are_ignored_and_reported_if_they_persist() {
        let bench = fixture();
        let a = bench.dir.path().join("a");
        std::fs::write(&a, "half").unwrap();
        bench.live.poll();
        assert_eq!(
            bench.state(),
            ("one".to_owned(), 9_000_000_000, 0),
            "one bad poll is tolerated, because the file may be half-written"
        );
        bench.live.poll();
        assert_eq!(bench.state(), ("one".to_owned(), 9_000_000_000, 1));
        std::fs::remove_file(&a).unwrap();
        bench.live.poll();
        bench.live.poll();
        assert_eq!(bench.state().2, 1);
        std::fs::write(&a, "9000000000 one").unwrap();
        bench.live.poll();
        assert_eq!(
            bench.state(),
            ("one".to_owned(), 9_000_000_000, 0),
            "the file is restored"
        );
    }

    #[test]
    fn a_certificate_is_loaded_only_once_it_is_valid() {
        let bench = fixture();
        std::fs::write(bench.dir.path().join("a"), "9000000001 late").unwrap();
        for _ in 0..2 * POLLS_BEFORE_WARNING {
            bench.live.poll();
        }
        assert_eq!(bench.state(), ("one".to_owned(), 9_000_000_000, 1));
        bench.is_noon.store(true, Ordering::Relaxed);
        bench.live.poll();
        assert_eq!(bench.state(), ("late".to_owned(), 9_000_000_001, 0));
    }

    #[test]
    fn an_unreadable_file_is_refused_at_startup() {
        let metrics = TlsMetrics::new(&Registry::new());
        let open = |path: &str| {
            let opened = Reloading::<()>::open("client", vec![path.into()], metrics.clone(), |_| Err("unused".into()));
            opened.expect_err(path)
        };
        assert!(open("/nowhere/cert.pem").contains("/nowhere/cert.pem"));
        assert!(open("/dev/zero").contains("too large"));
    }
}
