//! The HTTP metrics that `/metrics` serves. The Raft node registers its own metrics in the same registry.

use std::time::{Duration, SystemTime};

use prometheus::{
    Encoder, GaugeVec, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts, Registry,
    TextEncoder,
};

pub struct Metrics {
    pub registry: Registry,
    requests: IntCounterVec,
    seconds: HistogramVec,
    /// Requests in progress, by class.
    pub in_flight: IntGaugeVec,
    /// Requests refused for lack of capacity, by the limit that was reached.
    pub refused: IntCounterVec,
    pub connections: IntGauge,
    /// Connections that the node rejected or closed, by reason.
    pub connections_cut: IntCounterVec,
    pub streams: IntGauge,
    pub slow_consumers: IntCounter,
    /// Room events encoded for streams. One encoded event is delivered to many readers.
    pub events_encoded: IntCounter,
    pub events_delivered: IntCounter,
    /// Bytes of encoded events that are buffered for all readers of a room.
    pub tail_bytes: IntGauge,
    /// The number of messages that had to be encoded for a page of history, because they were not served from the
    /// message cache.
    pub messages_encoded: IntCounter,
    pub messages_reused: IntCounter,
    /// Bytes in the message cache.
    pub message_cache_bytes: IntGauge,
    matrix_losses: IntCounterVec,
    logins: GaugeVec,
    livekit: GaugeVec,
    /// The changes of the setting `livekit` that this node has not tried yet.
    #[doc(hidden)]
    pub livekit_untried: IntGauge,
    renewals: GaugeVec,
    renewal_results: IntCounterVec,
}

/// Latency buckets in seconds. A write takes an fsync (about 1 ms) and a round trip. A time-out can take up to 60 s.
const BUCKETS: &[f64] = &[
    0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.024, 2.048, 4.096, 8.192, 60.0,
];

impl Metrics {
    /// # Panics
    /// If the registry already holds this crate's metrics. Each router needs its own registry.
    pub fn new(registry: Registry) -> Self {
        let requests = IntCounterVec::new(
            Opts::new(
                "quorate_http_requests_total",
                "Requests answered, by route, method and status.",
            ),
            &["route", "method", "status"],
        );
        let seconds = HistogramVec::new(
            HistogramOpts::new(
                "quorate_http_request_seconds",
                "Seconds until the response is ready (for a stream, until it starts), by route.",
            )
            .buckets(BUCKETS.to_vec()),
            &["route"],
        );
        let cut = IntCounterVec::new(
            Opts::new(
                "quorate_http_connections_cut_total",
                "Connections that the node rejected or closed, by reason.",
            ),
            &["reason"],
        );
        let in_flight = IntGaugeVec::new(
            Opts::new(
                "quorate_http_requests_in_flight",
                "Requests in progress, by class, excluding open streams.",
            ),
            &["class"],
        );
        let refused = IntCounterVec::new(
            Opts::new(
                "quorate_http_refused_total",
                "Requests refused for lack of capacity, by the limit that was reached.",
            ),
            &["bound"],
        );
        let matrix_losses = IntCounterVec::new(
            Opts::new(
                "quorate_matrix_losses_total",
                "Matrix to-device messages lost to a full inbox, and times that an application service missed events.",
            ),
            &["what"],
        );
        let logins = GaugeVec::new(
            Opts::new(
                "quorate_login_timestamp_seconds",
                "When a sign-in through an OpenID Connect issuer last worked, and when one last failed because of the \
                 issuer or its settings, in seconds since 1970.",
            ),
            &["issuer", "result"],
        );
        let renewals = GaugeVec::new(
            Opts::new(
                "quorate_login_renewal_timestamp_seconds",
                "When a renewal at an OpenID Connect issuer last worked, was refused or failed, and when a sign-in for a \
                 Matrix app last brought a refresh token or lacked one, in seconds since 1970.",
            ),
            &["issuer", "result"],
        );
        let livekit = GaugeVec::new(
            Opts::new(
                "quorate_livekit_failing",
                "1 at the leader while its requests to the LiveKit server fail.",
            ),
            &["reason"],
        );
        let renewal_results = IntCounterVec::new(
            Opts::new(
                "quorate_login_renewals_total",
                "Attempts to renew the sessions of Matrix apps at an issuer, by result: worked, refused or failed.",
            ),
            &["result"],
        );
        let gauge = |name: &str, help: &str| IntGauge::new(name, help).expect("the name and help are valid");
        let counter = |name: &str, help: &str| IntCounter::new(name, help).expect("the name and help are valid");
        let metrics = Self {
            requests: requests.expect("the names are valid"),
            seconds: seconds.expect("the names are valid"),
            in_flight: in_flight.expect("the names are valid"),
            refused: refused.expect("the names are valid"),
            connections: gauge("quorate_http_connections", "Open client connections."),
            connections_cut: cut.expect("the names are valid"),
            streams: gauge("quorate_http_streams", "Open event streams."),
            slow_consumers: counter(
                "quorate_http_slow_consumers_total",
                "Streams closed because their reader was too slow.",
            ),
            events_encoded: counter(
                "quorate_http_stream_events_encoded_total",
                "Room events encoded for streams.",
            ),
            events_delivered: counter(
                "quorate_http_stream_events_delivered_total",
                "Room events delivered to stream connections.",
            ),
            tail_bytes: gauge(
                "quorate_http_stream_tail_bytes",
                "Bytes of encoded events buffered for the subscribers of rooms.",
            ),
            messages_encoded: counter(
                "quorate_http_page_messages_written_total",
                "Messages in history pages that were read from the state and encoded.",
            ),
            messages_reused: counter(
                "quorate_http_page_messages_reused_total",
                "Messages in history pages that were served from the message cache.",
            ),
            message_cache_bytes: gauge("quorate_http_page_kept_bytes", "Bytes in the message cache."),
            matrix_losses: matrix_losses.expect("the names are valid"),
            logins: logins.expect("the names are valid"),
            livekit: livekit.expect("the names are valid"),
            livekit_untried: gauge(
                "quorate_livekit_untried_changes",
                "Changes of the setting livekit that this node has not tried yet. Only the leader tries them.",
            ),
            renewals: renewals.expect("the names are valid"),
            renewal_results: renewal_results.expect("the names are valid"),
            registry,
        };
        let collectors: [Box<dyn prometheus::core::Collector>; 20] = [
            Box::new(metrics.requests.clone()),
            Box::new(metrics.seconds.clone()),
            Box::new(metrics.in_flight.clone()),
            Box::new(metrics.refused.clone()),
            Box::new(metrics.connections.clone()),
            Box::new(metrics.connections_cut.clone()),
            Box::new(metrics.streams.clone()),
            Box::new(metrics.slow_consumers.clone()),
            Box::new(metrics.events_encoded.clone()),
            Box::new(metrics.events_delivered.clone()),
            Box::new(metrics.tail_bytes.clone()),
            Box::new(metrics.messages_encoded.clone()),
            Box::new(metrics.messages_reused.clone()),
            Box::new(metrics.message_cache_bytes.clone()),
            Box::new(metrics.matrix_losses.clone()),
            Box::new(metrics.logins.clone()),
            Box::new(metrics.livekit.clone()),
            Box::new(metrics.livekit_untried.clone()),
            Box::new(metrics.renewals.clone()),
            Box::new(metrics.renewal_results.clone()),
        ];
        // An alert sees the first failure only if the counter began at zero.
        metrics.renewal_results.with_label_values(&["failed"]).reset();
        for collector in collectors {
            metrics
                .registry
                .register(collector)
                .expect("each router has its own registry");
        }
        metrics
    }

    pub fn count_matrix_loss(&self, what: &str, count: u64) {
        self.matrix_losses.with_label_values(&[what]).inc_by(count);
    }

    /// Records whether the issuer with this name in URLs has done its part of a sign-in.
    pub(crate) fn note_login(&self, name: &str, has_worked: bool) {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let result = if has_worked { "worked" } else { "failed" };
        self.logins.with_label_values(&[name, result]).set(now.as_secs_f64());
    }

    pub(crate) fn count_renewal(&self, name: &str, result: &str) {
        self.renewal_results.with_label_values(&[result]).inc();
        self.note_renewal(name, result);
    }

    pub(crate) fn note_renewal(&self, name: &str, result: &str) {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        self.renewals.with_label_values(&[name, result]).set(now.as_secs_f64());
    }

    /// Forgets an issuer's failure, because its settings have changed or it is gone.
    pub(crate) fn forget_login_failure(&self, name: &str) {
        drop(self.logins.remove_label_values(&[name, "failed"]));
        for result in ["failed", "token_missing"] {
            drop(self.renewals.remove_label_values(&[name, result]));
        }
    }

    /// Records why the LiveKit server fails, or that it does not.
    #[doc(hidden)]
    pub fn note_livekit_failure(&self, reason: Option<&str>) {
        self.livekit.reset();
        if let Some(reason) = reason {
            self.livekit.with_label_values(&[reason]).set(1.0);
        }
    }

    pub fn record_response(&self, route: &str, method: &str, status: u16, took: Duration) {
        let mut digits = [0; 3];
        let status = three_digits(status, &mut digits);
        self.requests.with_label_values(&[route, method, status]).inc();
        self.seconds.with_label_values(&[route]).observe(took.as_secs_f64());
    }

    /// Encodes all metrics of the registry in the Prometheus text format.
    pub fn text(&self) -> Result<Vec<u8>, prometheus::Error> {
        let mut text = Vec::new();
        TextEncoder::new().encode(&self.registry.gather(), &mut text)?;
        Ok(text)
    }

    pub fn content_type() -> String {
        TextEncoder::new().format_type().to_owned()
    }
}

/// Formats a three-digit HTTP status without allocating.
fn three_digits(status: u16, digits: &mut [u8; 3]) -> &str {
    for (digit, power) in digits.iter_mut().zip([100, 10, 1]) {
        *digit = b'0' + u8::try_from(status / power % 10).expect("a digit is below 10");
    }
    std::str::from_utf8(digits).expect("digits are ASCII")
}

/// A guard that increments a gauge when it is created and decrements it when it is dropped.
pub struct GaugeGuard(IntGauge);

impl GaugeGuard {
    pub fn new(gauge: &IntGauge) -> Self {
        gauge.inc();
        Self(gauge.clone())
    }
}

impl Drop for GaugeGuard {
    fn drop(&mut self) {
        self.0.dec();
    }
}
