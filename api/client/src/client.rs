//! The `Client` type and its options: endpoints, credentials and time-outs.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use reqwest::Url;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderValue};

use crate::attempt::{Limits, RenewingSession};
use crate::endpoint::path;
use crate::error::Error;
use crate::route::Route;
use crate::route::following::Following;
use crate::route::resolver::Resolver;
use crate::secret;
use crate::tls::{HTTP1, Trust};
use crate::wire::Cluster;

/// The settings of a client. The default has no credentials, so it acts as `root` on a cluster in open mode (`--auth
/// open`).
#[derive(Clone)]
pub struct Options {
    /// The user to act as in open mode, sent as `X-Quorate-User`. `None` means `root`.
    pub user: Option<String>,
    /// A bearer token.
    pub token: Option<String>,
    /// The time limit for a whole call, including all retries and pauses. Default 30 s.
    pub deadline: Duration,
    /// The time limit for one attempt at one node, sent as `Request-Timeout-Ms` (at most 60 s). Default 5 s.
    pub attempt: Duration,
    /// The time limit for opening a connection. Default 1 s.
    pub connect: Duration,
    /// A stream's connection is considered dead after this long without data. Default 20 s, because nodes send a
    /// `bookmark` event at least every 15 s.
    pub stream_idle: Duration,
}

/// Omits the token.
impl std::fmt::Debug for Options {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Options")
            .field("user", &self.user)
            .field("token", &self.token.as_ref().map(|_| "…"))
            .field("deadline", &self.deadline)
            .field("attempt", &self.attempt)
            .field("connect", &self.connect)
            .field("stream_idle", &self.stream_idle)
            .finish()
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            user: None,
            token: None,
            deadline: Duration::from_secs(30),
            attempt: Duration::from_secs(5),
            connect: Duration::from_secs(1),
            stream_idle: Duration::from_secs(20),
        }
    }
}

/// A client that talks to a cluster through any of its nodes. It is cheap to clone, and clones share their connections
/// and their knowledge of the cluster.
#[derive(Debug, Clone)]
pub struct Client {
    pub(crate) shared: Arc<Shared>,
    pub(crate) options: Arc<Options>,
    /// The fixed headers that identify the caller. Requests use `identity_headers`, which adds those of `session`.
    pub(crate) identity: HeaderMap,
    pub(crate) session: Option<Arc<RenewingSession>>,
    /// The idempotency key for writes, if the caller chose one.
    pub(crate) key: Option<String>,
    pub(crate) limits: Limits,
    /// The minimum time-out of a health probe.
    pub(crate) probe_time_min: Duration,
}

#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) http: reqwest::Client,
    pub(crate) resolver: Arc<Resolver>,
    /// The TLS settings, also used for WebSockets. `None` if none were given and no endpoint is `https://`.
    pub(crate) trust: Option<Trust>,
    /// Locked only briefly, never across an await.
    route: Mutex<Route>,
    pub(crate) following: Following,
    /// The last time that the nodes' URLs were requested from `/v1/cluster`.
    last_discovery: Mutex<Option<Instant>>,
}

/// The minimum interval between background requests for the nodes' URLs.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(2);
/// The time-out for connecting and for probes on a slow network, where a round trip may take a second.
const SLOW_CONNECT: Duration = Duration::from_secs(5);

impl Client {
    /// Creates a client. `endpoints` are the client URLs of one or more nodes: `http://host:port`, `https://host:port`,
    /// or `host:port` for HTTP. The client starts with the first endpoint, and fails over to the others and to nodes
    /// that it learns about from the cluster. It follows nodes that join and leave. If all endpoints turn out to be
    /// proxies, it stays with them.
    ///
    /// Certificates are verified against the system's certificate authorities. To use others, see [`Client::trusting`].
    ///
    /// # Errors
    /// [`Error::Invalid`] if there is no endpoint, an endpoint, user or token is malformed, or a time-out is zero.
    pub fn new<E: AsRef<str>>(endpoints: &[E], options: Options) -> Result<Self, Error> {
        Self::build(endpoints, options, None)
    }

    /// Like `new`, but verifies certificates against `trust`, such as the cluster's own certificate authority.
    ///
    /// # Errors
    /// The same as for [`Client::new`].
    pub fn trusting<E: AsRef<str>>(endpoints: &[E], options: Options, trust: &Trust) -> Result<Self, Error> {
        Self::build(endpoints, options, Some(trust.clone()))
    }

    fn build<E: AsRef<str>>(endpoints: &[E], options: Options, trust: Option<Trust>) -> Result<Self, Error> {
        if endpoints.is_empty() {
            return Err(Error::Invalid("no endpoint was given".into()));
        }
        let mut urls = Vec::new();
        for endpoint in endpoints {
            let url = parse_endpoint(endpoint.as_ref())?;
            if !urls.contains(&url) {
                urls.push(url);
            }
        }
        for (name, time) in [
            ("deadline", options.deadline),
            ("attempt", options.attempt),
            ("connect", options.connect),
        ] {
            if time.is_zero() {
                return Err(Error::Invalid(format!("the {name} time must not be zero")));
            }
        }
        let trust = match trust {
            None if urls.iter().any(|url| url.starts_with("https://")) => Some(Trust::system()?),
            given => given,
        };
        let builder = match &trust {
            Some(trust) => reqwest::Client::builder().tls_backend_preconfigured(trust.config(HTTP1)),
            // Do not load the system's certificates. They are not needed, and loading fails if there are none.
            None => reqwest::Client::builder().tls_certs_only([]),
        };
        let resolver = Arc::new(Resolver::default());
        let http = builder
            .dns_resolver(resolver.clone())
            .connect_timeout(options.connect)
            .tcp_nodelay(true)
            // Connect directly, because a web proxy in the environment is not meant for the cluster.
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .user_agent(concat!("quorate-client/", env!("CARGO_PKG_VERSION")))
            .build()
            .map_err(|error| Error::Invalid(format!("failed to set up HTTP: {error}")))?;
        let identity = identity(options.user.as_deref(), options.token.as_deref())?;
        Ok(Self {
            shared: Arc::new(Shared {
                http,
                resolver,
                route: Mutex::new(Route::new(urls, trust.is_some())),
                following: Following::default(),
                trust,
                last_discovery: Mutex::new(None),
            }),
            options: Arc::new(options),
            identity,
            session: None,
            key: None,
            limits: Limits::default(),
            probe_time_min: Duration::ZERO,
        })
    }

    /// Returns a client that acts as `user` on a cluster in open mode. `None` means `root`.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the name is empty.
    pub fn acting_as(&self, user: Option<&str>) -> Result<Self, Error> {
        let identity = identity(user, self.options.token.as_deref())?;
        Ok(Self {
            identity,
            ..self.clone()
        })
    }

    /// Returns a client that authenticates with a session token or the root token, replacing any acting user. With
    /// `None`, the client sends no credentials.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the token is malformed.
    pub fn with_token(&self, token: Option<&str>) -> Result<Self, Error> {
        let mut client = self.without_credentials();
        client.identity = identity(None, token)?;
        Arc::make_mut(&mut client.options).token = token.map(str::to_owned);
        Ok(client)
    }

    pub(crate) fn without_credentials(&self) -> Self {
        let options = Options {
            user: None,
            token: None,
            ..(*self.options).clone()
        };
        Self {
            identity: HeaderMap::new(),
            session: None,
            options: Arc::new(options),
            ..self.clone()
        }
    }

    /// Returns a client that sends `key` as its idempotency key. Use it for one write and its retries; a different
    /// write with the same key is refused. By default, each call generates its own key.
    ///
    /// # Errors
    /// [`Error::Invalid`] unless the key has 1 to 128 visible ASCII characters.
    pub fn with_key(&self, key: &str) -> Result<Self, Error> {
        if key.is_empty() || key.len() > 128 || !key.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Error::Invalid(
                "an idempotency key must have 1 to 128 visible ASCII characters".into(),
            ));
        }
        Ok(Self {
            key: Some(key.to_owned()),
            ..self.clone()
        })
    }

    /// Returns a client for auxiliary calls such as lock renewals. It lacks the caller's idempotency key, deadline,
    /// lock condition and circuit breaker.
    pub(crate) fn without_call_options(&self) -> Self {
        Self {
            key: None,
            limits: Limits::default(),
            ..self.clone()
        }
    }

    /// Returns a client with different time limits for a call and for one attempt (see [`Options`]).
    pub fn with_times(&self, deadline: Duration, attempt: Duration) -> Self {
        let options = Options {
            deadline,
            attempt,
            ..(*self.options).clone()
        };
        Self {
            options: Arc::new(options),
            ..self.clone()
        }
    }

    /// Returns a client for a network with long round trips, or one that its own transfers saturate. It waits 5 s for a
    /// connection or a health probe, so it takes longer to notice a hung node. It has its own connections.
    ///
    /// # Errors
    /// The same as for [`Client::new`].
    pub fn for_slow_line(&self) -> Result<Self, Error> {
        let options = Options {
            connect: self.options.connect.max(SLOW_CONNECT),
            ..(*self.options).clone()
        };
        let Self { shared, options, .. } = Self::build(&self.endpoints(), options, self.shared.trust.clone())?;
        Ok(Self {
            shared,
            options,
            probe_time_min: SLOW_CONNECT,
            ..self.clone()
        })
    }

    /// Returns one client for each of the [`Client::endpoints`], which tries that node first. The clients use
    /// `options`, and trust the same certificates as this one. If `options` has no user or token, they share the
    /// session of [`Client::with_jwt_source`].
    ///
    /// # Errors
    /// The same as for [`Client::new`].
    pub fn for_each_node(&self, options: &Options) -> Result<Vec<Self>, Error> {
        let has_credentials = options.user.is_some() || options.token.is_some();
        let build = |url| {
            Ok(Self {
                session: self.session.clone().filter(|_| !has_credentials),
                ..Self::build(&[url], options.clone(), self.shared.trust.clone())?
            })
        };
        self.endpoints().into_iter().map(build).collect()
    }

    /// Returns a client for different endpoints, with the same options and trusted certificates.
    ///
    /// # Errors
    /// The same as for [`Client::new`].
    pub fn with_endpoints<E: AsRef<str>>(&self, endpoints: &[E]) -> Result<Self, Error> {
        Ok(Self {
            session: self.session.clone(),
            ..Self::build(endpoints, (*self.options).clone(), self.shared.trust.clone())?
        })
    }

    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Returns the URLs of the nodes: first the configured ones, then those learnt from the cluster. Nodes that have
    /// left the cluster are omitted.
    pub fn endpoints(&self) -> Vec<String> {
        self.shared.route().urls()
    }
}

impl Shared {
    pub(crate) fn route(&self) -> MutexGuard<'_, Route> {
        self.route.lock().expect("no holder of the route panics")
    }

    pub(crate) fn learn(&self, cluster: &Cluster) {
        self.route().learn(cluster);
        self.following.forget_tag();
    }

    /// Returns whether it is time to fetch the nodes' URLs again, and if so records the time.
    pub(crate) fn is_discovery_due(&self, now: Instant) -> bool {
        let mut learnt = self.last_discovery.lock().expect("no holder of the time panics");
        let due = learnt.is_none_or(|at| now.saturating_duration_since(at) >= DISCOVERY_INTERVAL);
        if due {
            *learnt = Some(now);
        }
        due
    }
}

fn identity(user: Option<&str>, token: Option<&str>) -> Result<HeaderMap, Error> {
    let mut headers = HeaderMap::new();
    if let Some(user) = user {
        if user.is_empty() {
            return Err(Error::Invalid("the acting user's name is empty".into()));
        }
        let value = HeaderValue::from_str(&path::encode(user)).expect("percent-encoded text is ASCII");
        headers.insert("x-quorate-user", value);
    }
    if let Some(token) = token {
        secret::check_token(token).map_err(Error::Invalid)?;
        let mut value = HeaderValue::from_str(&format!("Bearer {token}")).expect("it was checked to be ASCII");
        value.set_sensitive(true);
        headers.insert(AUTHORIZATION, value);
    }
    Ok(headers)
}

/// Normalizes an endpoint to `http://host:port` or `https://host:port`, without a trailing slash.
pub(crate) fn parse_endpoint(text: &str) -> Result<String, Error> {
    let invalid = |why: &str| Error::Invalid(format!("endpoint {text:?}: {why}"));
    let text_with_scheme = if text.contains("://") {
        text.to_owned()
    } else {
        format!("http://{text}")
    };
    let url = Url::parse(&text_with_scheme).map_err(|error| invalid(&error.to_string()))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(invalid("only http and https are supported"));
    }
    let bare = url.username().is_empty()
        && url.password().is_none()
        && url.path() == "/"
        && url.query().is_none()
        && url.fragment().is_none();
    if !bare {
        return Err(invalid(
            "expected http://host:port or https://host:port and nothing more",
        ));
    }
    Ok(url.as_str().trim_end_matches('/').to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_are_parsed_strictly() {
        for (text, url) in [
            ("http://127.0.0.1:7101", "http://127.0.0.1:7101"),
            ("http://127.0.0.1:7101/", "http://127.0.0.1:7101"),
            ("localhost:7101", "http://localhost:7101"),
            ("[::1]:7101", "http://[::1]:7101"),
            ("https://a.example:7101/", "https://a.example:7101"),
        ] {
            assert_eq!(parse_endpoint(text).unwrap(), url);
        }
        for text in [
            "",
            "https://a/b",
            "ftp://a",
            "http://",
            "http://a/b",
            "http://a?b",
            "http://u@a",
            "a:b:c",
        ] {
            assert!(matches!(parse_endpoint(text), Err(Error::Invalid(_))), "{text:?}");
        }
    }

    #[test]
    fn the_acting_user_is_percent_encoded_and_the_token_is_a_bearer() {
        let headers = identity(Some("张三"), Some("secret")).unwrap();
        assert_eq!(headers["x-quorate-user"], "%E5%BC%A0%E4%B8%89");
        assert_eq!(headers[AUTHORIZATION], "Bearer secret");
        assert!(!format!("{headers:?}").contains("secret"), "a token must not be logged");
        assert!(identity(Some(""), None).is_err());
        assert!(identity(None, Some("a\nb")).is_err());
    }

    #[test]
    fn a_token_takes_the_place_of_the_acting_user() {
        let options = Options {
            user: Some("ann".to_owned()),
            ..Options::default()
        };
        let client = Client::new(&["a:1"], options).unwrap();
        let signed_in = client.with_token(Some("secret")).unwrap();
        assert!(!signed_in.identity.contains_key("x-quorate-user"));
        assert_eq!(signed_in.identity[AUTHORIZATION], "Bearer secret");
        assert!(!format!("{signed_in:?}").contains("secret"));
        assert!(signed_in.with_token(None).unwrap().identity.is_empty());
        assert!(client.with_token(Some("a\nb")).is_err());
    }

    #[test]
    fn bad_options_and_keys_are_refused() {
        let none: [&str; 0] = [];
        assert!(Client::new(&none, Options::default()).is_err());
        let zero = Options {
            attempt: Duration::ZERO,
            ..Options::default()
        };
        assert!(Client::new(&["a:1"], zero).is_err());
        let client = Client::new(&["a:1", "http://a:1/", "b:1"], Options::default()).unwrap();
        assert_eq!(client.endpoints(), ["http://a:1", "http://b:1"]);
        for key in ["", "a b", "ä", &"x".repeat(129)] {
            assert!(client.with_key(key).is_err(), "{key:?}");
        }
        assert!(client.with_key(&"x".repeat(128)).is_ok());
    }
}
