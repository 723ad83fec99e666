//! What was made of files, and is made again when they change.
//!
//! The files are read again and again and compared. So it does not matter how a tool replaces them: by writing, by
//! renaming another file over them, or by swapping a symbolic link somewhere on their path.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, RwLock};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use quorate_client::secret;
use xxhash_rust::xxh3::Xxh3;

use super::TlsMetrics;

/// Three small files, most of the time out of memory.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// Tools replace a certificate and its key one after the other: what is wrong only at one look is not said.
const LOOKS_BEFORE_WARNING: u32 = 2;
/// So long before its end, a certificate is spoken of each day.
pub const ENDS_SOON_S: i64 = 14 * DAY_S;
const DAY_S: i64 = 24 * 3600;
const SAY_AGAIN: Duration = Duration::from_secs(24 * 3600);

/// Something that was made of files.
pub struct Made<T> {
    pub value: T,
    /// Until when it is good, in seconds since 1970.
    pub expires_s: i64,
    /// Why others refuse it at present. A node starts with it all the same, but it never replaces an earlier one.
    pub flaw: Option<String>,
}

type Make<T> = dyn Fn(&[Vec<u8>]) -> Result<Made<T>, String> + Send + Sync;

type OnChange<T> = dyn Fn(&T) + Send + Sync;

pub struct Live<T> {
    /// For logs and metrics.
    port: &'static str,
    files: Vec<PathBuf>,
    make: Box<Make<T>>,
    /// Held for a clone, never across an await.
    current: RwLock<Arc<T>>,
    /// Of the one who looks.
    seen: Mutex<Seen>,
    metrics: TlsMetrics,
    on_change: OnceLock<Box<OnChange<T>>>,
}

struct Seen {
    /// Hash of what is in use. The key itself is not kept twice.
    used: u128,
    /// What could not be used, and how often it was seen.
    doubted: Option<(u128, u32)>,
    expires_s: i64,
    warned: Option<Instant>,
}

impl<T> std::fmt::Debug for Live<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Live")
            .field("files", &self.files)
            .finish_non_exhaustive()
    }
}

impl<T: Send + Sync + 'static> Live<T> {
    /// `make` gets the contents in the order of the files.
    ///
    /// # Errors
    /// Says what is wrong with them.
    pub fn open(
        port: &'static str,
        files: Vec<PathBuf>,
        metrics: TlsMetrics,
        make: impl Fn(&[Vec<u8>]) -> Result<Made<T>, String> + Send + Sync + 'static,
    ) -> Result<Arc<Self>, String> {
        let contents = read(&files)?;
        let Made { value, expires_s, flaw } = make(&contents).map_err(|why| format!("{}: {why}", listed(&files)))?;
        if let Some(why) = flaw {
            tracing::error!(
                port,
                files = listed(&files),
                why,
                "others will refuse this certificate: replace its files; no restart is needed"
            );
        }
        metrics.expires.with_label_values(&[port]).set(expires_s);
        metrics.rejected.with_label_values(&[port]).set(0);
        Ok(Arc::new(Self {
            port,
            make: Box::new(make),
            current: RwLock::new(Arc::new(value)),
            seen: Mutex::new(Seen {
                used: hash(&Ok(contents)),
                doubted: None,
                expires_s,
                warned: None,
            }),
            files,
            metrics,
            on_change: OnceLock::new(),
        }))
    }

    /// Shows what is in use now, and each replacement once it is in use. Call it once, before [`Live::keep_current`].
    pub fn observe(&self, show: impl Fn(&T) + Send + Sync + 'static) {
        self.on_change.get_or_init(|| Box::new(show))(&self.get());
    }

    pub fn get(&self) -> Arc<T> {
        Arc::clone(&self.current.read().expect("nothing panics while it holds the lock"))
    }

    /// Looks at the files for as long as somebody has this.
    ///
    /// It does so in a thread of its own, for which nobody waits: the files may lie on a disk that hangs, and a runtime
    /// ends only when all that it was given to do has ended.
    ///
    /// # Errors
    /// When the system has no thread for it.
    pub fn keep_current(self: &Arc<Self>) -> Result<(), String> {
        let this = Arc::downgrade(self);
        let work = move || {
            while let Some(live) = this.upgrade() {
                live.look();
                drop(live);
                std::thread::sleep(LOOK_EVERY);
            }
        };
        let thread = std::thread::Builder::new().name("tls-files".to_owned()).spawn(work);
        thread
            .map(drop)
            .map_err(|error| format!("failed to start a thread: {error}"))
    }

    /// What the files hold now, if it may replace what is in use.
    fn renewal(&self, contents: &[Vec<u8>]) -> Result<Made<T>, String> {
        let made = (self.make)(contents)?;
        match made.flaw {
            Some(why) => Err(why),
            None => Ok(made),
        }
    }

    fn look(&self) {
        let mut seen = self.seen.lock().expect("nothing panics while it holds the lock");
        let contents = read(&self.files);
        let hash = hash(&contents);
        if hash == seen.used {
            if seen.doubted.take().is_some() {
                self.reject(0);
            }
        } else {
            // At each look, even if the files are the same: a certificate that is not valid yet will be.
            match contents.and_then(|contents| self.renewal(&contents)) {
                Ok(made) => {
                    *self.current.write().expect("nothing panics while it holds the lock") = Arc::new(made.value);
                    *seen = Seen {
                        used: hash,
                        doubted: None,
                        expires_s: made.expires_s,
                        warned: None,
                    };
                    self.metrics.expires.with_label_values(&[self.port]).set(made.expires_s);
                    self.reject(0);
                    if let Some(show) = self.on_change.get() {
                        show(&self.get());
                    }
                    tracing::info!(
                        port = self.port,
                        days = days_left(made.expires_s),
                        "the certificate's files have changed: new connections use the new ones"
                    );
                }
                Err(why) => {
                    let looks = match seen.doubted {
                        Some((doubted, looks)) if doubted == hash => looks.saturating_add(1),
                        _ => 1,
                    };
                    seen.doubted = Some((hash, looks));
                    if looks == LOOKS_BEFORE_WARNING {
                        self.reject(1);
                        tracing::warn!(
                            port = self.port,
                            files = listed(&self.files),
                            why,
                            "the certificate's files have changed and cannot be used: the node goes on with the earlier one"
                        );
                    }
                }
            }
        }
        let ends_soon = seen.expires_s - now_s() < ENDS_SOON_S;
        if ends_soon && seen.warned.is_none_or(|at| at.elapsed() >= SAY_AGAIN) {
            seen.warned = Some(Instant::now());
            tracing::warn!(
                port = self.port,
                files = listed(&self.files),
                days = days_left(seen.expires_s),
                "the certificate expires soon, or has expired: replace its files; no restart is needed"
            );
        }
    }

    fn reject(&self, rejected: i64) {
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

    struct Bench {
        dir: tempfile::TempDir,
        live: Arc<Live<String>>,
        is_noon: Arc<AtomicBool>,
    }

    /// Of a file `a` whose first word is when it expires, and that must have two words. `late` is good from noon on.
    fn bench() -> Bench {
        let dir = tempfile::tempdir().unwrap();
        let is_noon = Arc::new(AtomicBool::new(false));
        let clock = Arc::clone(&is_noon);
        std::fs::write(dir.path().join("a"), "9000000000 one").unwrap();
        let live = Live::open(
            "client",
            vec![dir.path().join("a")],
            TlsMetrics::new(&Registry::new()),
            move |files| {
                let text = String::from_utf8_lossy(&files[0]).into_owned();
                let (expires, value) = text.split_once(' ').ok_or("half-written")?;
                Ok(Made {
                    value: value.to_owned(),
                    expires_s: expires.parse().map_err(|_| "no number")?,
                    flaw: (value == "late" && !clock.load(Ordering::Relaxed)).then(|| "it is too early".to_owned()),
                })
            },
        );
        Bench {
            dir,
            live: live.unwrap(),
            is_noon,
        }
    }

    impl Bench {
        fn state(&self) -> (String, i64, i64) {
            let of = |gauge: &prometheus::IntGaugeVec| gauge.with_label_values(&["client"]).get();
            let metrics = &self.live.metrics;
            (self.live.get().to_string(), of(&metrics.expires), of(&metrics.rejected))
        }
    }

    #[test]
    fn a_file_may_be_written_renamed_or_linked_anew() {
        let bench = bench();
        let (a, b) = (bench.dir.path().join("a"), bench.dir.path().join("b"));
        std::fs::write(&a, "9000000001 two").unwrap();
        bench.live.look();
        assert_eq!(bench.state(), ("two".to_owned(), 9_000_000_001, 0));
        std::fs::write(&b, "9000000002 three").unwrap();
        std::fs::rename(&b, &a).unwrap();
        bench.live.look();
        assert_eq!(bench.state().0, "three");
        std::fs::write(&b, "9000000003 four").unwrap();
        std::fs::remove_file(&a).unwrap();
        std::os::unix::fs::symlink(&b, &a).unwrap();
        bench.live.look();
        assert_eq!(bench.state().0, "four");
    }

    #[test]
    fn what_cannot_be_used_changes_nothing_and_is_shown_if_it_stays() {
        let bench = bench();
        let a = bench.dir.path().join("a");
        std::fs::write(&a, "half").unwrap();
        bench.live.look();
        assert_eq!(
            bench.state(),
            ("one".to_owned(), 9_000_000_000, 0),
            "it may be written just now"
        );
        bench.live.look();
        assert_eq!(bench.state(), ("one".to_owned(), 9_000_000_000, 1));
        std::fs::remove_file(&a).unwrap();
        bench.live.look();
        bench.live.look();
        assert_eq!(bench.state().2, 1);
        std::fs::write(&a, "9000000000 one").unwrap();
        bench.live.look();
        assert_eq!(bench.state(), ("one".to_owned(), 9_000_000_000, 0), "it is what it was");
    }

    #[test]
    fn what_others_refuse_replaces_nothing_until_they_would_take_it() {
        let bench = bench();
        std::fs::write(bench.dir.path().join("a"), "9000000001 late").unwrap();
        for _ in 0..2 * LOOKS_BEFORE_WARNING {
            bench.live.look();
        }
        assert_eq!(bench.state(), ("one".to_owned(), 9_000_000_000, 1));
        bench.is_noon.store(true, Ordering::Relaxed);
        bench.live.look();
        assert_eq!(bench.state(), ("late".to_owned(), 9_000_000_001, 0));
    }

    #[test]
    fn a_file_that_is_none_is_refused_at_the_start() {
        let metrics = TlsMetrics::new(&Registry::new());
        let open = |path: &str| {
            let opened = Live::<()>::open("client", vec![path.into()], metrics.clone(), |_| Err("unused".into()));
            opened.expect_err(path)
        };
        assert!(open("/nowhere/cert.pem").contains("/nowhere/cert.pem"));
        assert!(open("/dev/zero").contains("too large"));
    }
}
