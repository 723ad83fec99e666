//! The configuration of the service and of the client protocols that are built on it. Each limit is documented with its
//! reason.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use prometheus::Registry;

use crate::auth::accounts::Accounts;
use crate::auth::issuers::IssuerOptions;
use crate::auth::throttle::SignInRate;
use crate::outgoing::Proxy;
use crate::turn::TurnServers;

/// The configuration of a node's HTTP API.
#[derive(Debug, Clone, Default)]
pub struct ApiConfig {
    pub limits: Limits,
    pub accounts: Accounts,
    /// The registry that `/metrics` exposes. The caller may register its own metrics in it (clones share their
    /// content). Names that begin with `quorate_http_` belong to this crate, so each router needs its own registry.
    pub registry: Registry,
}

/// The settings of the service that are not part of [`ApiConfig`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServiceOptions {
    /// The proxy for notifications, hooks and checks.
    pub outgoing_proxy: Option<Proxy>,
    /// The origin at which people reach the cluster. OpenID Connect and passkeys need it.
    pub public_url: Option<String>,
    /// The web page on which users find help.
    #[doc(hidden)]
    pub support_page: Option<String>,
    /// Whether mails leave out the text of messages, whatever users prefer.
    #[doc(hidden)]
    pub mail_hides_text: bool,
    /// Whether assistants and bots may use `/mcp`.
    #[doc(hidden)]
    pub mcp: bool,
    /// The attempts to sign in that one address may make per second.
    pub sign_in_rate: SignInRate,
    /// Further settings of issuers, by their `iss`.
    pub issuers: BTreeMap<String, IssuerOptions>,
    /// The issuers, by their `iss`, that are settings of the cluster. They obey [`Accounts::outgoing_allowed`].
    #[doc(hidden)]
    pub stored_issuers: BTreeSet<String>,
    pub turn: TurnServers,
    #[doc(hidden)]
    pub livekit: Option<crate::livekit::LiveKit>,
    /// Whether the page uses only its own origin, because browsers do not trust the certificates at the nodes' URLs.
    #[doc(hidden)]
    pub hides_node_urls: bool,
    /// Whether `/metrics` is only for admins, because monitoring has an address of its own.
    #[doc(hidden)]
    pub guards_metrics: bool,
    /// The private networks from which previews of links may be fetched.
    #[doc(hidden)]
    pub preview_allowed: Vec<ipnet::IpNet>,
}

/// Limits on time, memory and concurrency.
#[derive(Debug, Clone)]
pub struct Limits {
    /// Maximum open connections. The address with the most gives way, or else a request gets a bare 503, so that a
    /// client with several endpoints tries the next one immediately. Pausing `accept` would leave it hanging.
    pub connections_max: usize,
    /// Maximum concurrent reads. It is below the replica's own limit on linearizable reads that wait together. Beyond
    /// this limit and each of the next five, requests get 429 `overloaded`.
    pub reads_max: usize,
    /// Maximum concurrent writes. It equals the number of writes that the leader can queue.
    pub writes_max: usize,
    /// Maximum concurrent requests to the cluster administration routes, which have few callers.
    pub admin_max: usize,
    /// Maximum long polls, which wait for a lock or for new events. Each takes a few KiB.
    pub waits_max: usize,
    /// Maximum open event streams. It may exceed the connection limit, because HTTP/2 carries many streams on one
    /// connection.
    pub streams_max: usize,
    /// Maximum open WebSockets; further ones get 429 `overloaded`. Equal to the connection limit, as each is a
    /// connection.
    pub sockets_max: usize,
    /// Maximum concurrent requests on one WebSocket. At the limit, the node stops reading the socket until a request is
    /// answered, so TCP slows down only this client. Four sockets at this limit can fill a log entry.
    pub socket_in_flight_max: usize,
    /// Maximum requests whose bodies are still arriving. Equal to the connection limit, because any legitimate
    /// connection over a slow link may have one.
    pub bodies_max: usize,
    /// Maximum bytes of request bodies that this node holds, from their arrival until the response. A body that does
    /// not fit gets 429 `overloaded`. A body above 32 KiB counts three times, because it is copied. Such bodies get
    /// three quarters of the limit together, and those of one caller a quarter.
    pub bodies_bytes_max: usize,
    /// Maximum bytes of responses that this node holds until they are written, which a slow client can delay. A read
    /// whose response does not fit gets 429 `overloaded`. The rows of a large page count while they are read.
    ///
    /// Large responses together get three quarters of the limit, and those of one caller a quarter. Up to two responses
    /// at a time may be larger than a quarter, and each counts as only a quarter. Streams that are catching up wait for
    /// space; together they get a half. A further eighth is reserved for callers who hold little.
    pub answers_bytes_max: usize,
    /// Maximum concurrent uploads; one user may have a quarter of them. Further ones get 429 `overloaded`.
    pub uploads_max: usize,
    /// Maximum concurrent downloads, limited like uploads. Each holds a piece of its file in memory.
    pub downloads_max: usize,
    /// Maximum bytes of one upload; a larger one gets 413.
    pub file_bytes_max: u64,
    /// Maximum bytes of all files of one user, or 0 for no limit. An upload that does not fit gets 409. root is not
    /// limited.
    pub file_quota_bytes: u64,
    /// The sustained requests per second allowed for each user, or 0 for no limit. Further requests get 429
    /// `rate_limited`. root is not limited.
    pub user_requests_per_s: u32,
    /// The number of requests that a user may make in a burst. If 0, it equals `user_requests_per_s`.
    pub user_requests_burst: u32,
    /// Maximum bytes of a request's head; a larger one gets a bare 431. hyper needs at least 8 KiB.
    pub header_bytes_max: usize,
    /// Maximum header lines of a request; more get a bare 431.
    pub header_count_max: usize,
    /// Maximum bytes of a request body; a larger one gets 413.
    pub body_bytes_max: usize,
    /// The time after which a connection is closed if it is new and silent, or has not completed a request head.
    pub header_read_timeout: Duration,
    /// The time after which an idle connection is closed. It should match the idle time-out of clients' connection
    /// pools: a longer time gains nothing, and a shorter one makes clients reconnect.
    pub keep_alive_timeout: Duration,
    /// The time within which the whole body must arrive; otherwise the request gets 408.
    pub body_read_timeout: Duration,
    /// In each time window of this length, `body_window_bytes_min` bytes or the rest of the body must arrive; otherwise
    /// the request gets 408. So a client that sends almost nothing is refused after one window, while a merely slow one
    /// can continue.
    pub body_window: Duration,
    pub body_window_bytes_min: usize,
    /// The time after which a client is disconnected if it has read less than [`WRITTEN_BYTES_MIN`] of its pending
    /// data. Longer than `slow_consumer_after`, so that a slow reader can still be notified.
    pub write_stall_timeout: Duration,
    /// The time for which a stream's buffer may stay full before the stream ends with `slow_consumer`.
    pub slow_consumer_after: Duration,
    /// The silence after which a WebSocket is pinged. It is closed after another such interval without a reply. Proxies
    /// commonly close connections that are silent for a minute.
    pub socket_ping_interval: Duration,
    /// The maximum time between two bookmarks of a stream. A bookmark is an event that carries only the current
    /// position. The API promises one at least every 15 s.
    pub bookmark_interval: Duration,
    /// The time that running requests have to finish at shutdown before they are aborted.
    pub shutdown_grace: Duration,
    /// The default for requests without `Request-Timeout-Ms`.
    pub request_timeout: Duration,
}

impl Limits {
    /// Returns the default limits for a node that takes this many connections.
    pub fn for_connections(connections_max: usize) -> Self {
        Self {
            connections_max,
            waits_max: connections_max * 5 / 8,
            streams_max: connections_max * 7 / 8,
            sockets_max: connections_max,
            bodies_max: connections_max,
            ..Self::default()
        }
    }

    /// Returns the maximum number of outgoing connections for notifications and hooks, including idle ones. It scales
    /// with the limit on client connections, because both use file descriptors. The upper bound is the number of
    /// notifications and hooks that are sent at once. Further requests wait.
    pub fn outgoing_max(&self) -> usize {
        (self.connections_max / 8).clamp(8, 1024)
    }
}

/// The bytes of a pending response that a client must read within [`Limits::write_stall_timeout`]: 1 KiB a second by
/// default. Otherwise a client that reads an occasional byte could hold a response in memory forever.
pub const WRITTEN_BYTES_MIN: usize = 30 << 10;

/// The largest time-out that a request may ask for.
pub const REQUEST_TIMEOUT_MAX_MS: u64 = 60_000;

/// The default of [`Limits::connections_max`].
pub const CONNECTIONS_MAX: usize = 16_000;
/// The default of [`Limits::file_bytes_max`].
pub const FILE_BYTES_MAX: u64 = 100 << 20;
/// The default of [`Limits::file_quota_bytes`].
pub const FILE_QUOTA_BYTES: u64 = 10 << 30;

impl Default for Limits {
    fn default() -> Self {
        Self {
            connections_max: CONNECTIONS_MAX,
            reads_max: 4096,
            writes_max: 4096,
            admin_max: 64,
            waits_max: 10_000,
            streams_max: 14_000,
            sockets_max: 16_000,
            socket_in_flight_max: 256,
            bodies_max: 16_000,
            bodies_bytes_max: 256 << 20,
            answers_bytes_max: 256 << 20,
            uploads_max: 128,
            downloads_max: 1024,
            file_bytes_max: FILE_BYTES_MAX,
            file_quota_bytes: FILE_QUOTA_BYTES,
            user_requests_per_s: 0,
            user_requests_burst: 0,
            header_bytes_max: 32 << 10,
            header_count_max: 100,
            body_bytes_max: quorate_state_machine::limits::BODY_BYTES_MAX,
            header_read_timeout: Duration::from_secs(10),
            keep_alive_timeout: Duration::from_secs(75),
            body_read_timeout: Duration::from_secs(20),
            body_window: Duration::from_secs(5),
            body_window_bytes_min: 5 << 10,
            write_stall_timeout: Duration::from_secs(30),
            slow_consumer_after: Duration::from_secs(10),
            socket_ping_interval: Duration::from_secs(15),
            bookmark_interval: Duration::from_secs(10),
            shutdown_grace: Duration::from_secs(10),
            request_timeout: Duration::from_millis(5000),
        }
    }
}
