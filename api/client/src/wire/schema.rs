//! JSON Schemas for the API's basic value types. `#[schemars(with = "schema::Name")]` gives a field such a schema.
//! These types are never instantiated; the fields themselves are plain strings and numbers.
//!
//! A pattern can restrict the characters, but not the length in bytes or the normalization form. The `quorate-…`
//! formats stand for those rules, which the descriptions spell out.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

/// Declares a marker type for each schema, with its doc comment as the description.
macro_rules! words {
    ($($(#[doc = $doc:literal])+ $name:ident $schema:tt)+) => {
        $(
            $(#[doc = $doc])+
            #[derive(Debug)]
            pub enum $name {}

            impl schemars::JsonSchema for $name {
                fn schema_name() -> std::borrow::Cow<'static, str> {
                    stringify!($name).into()
                }

                fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                    let mut schema = schemars::json_schema!($schema);
                    let description = [$($doc),+].map(str::trim).join(" ");
                    schema.insert("description".to_owned(), description.into());
                    schema
                }
            }
        )+
    };
}

pub(crate) use words;

/// The maximum number of users that one message can mention.
pub const MENTIONS_MAX: usize = 50;

/// Matches text without white space, control characters or `/`.
pub(crate) const NAME_PATTERN: &str =
    r"^[^\u0000-\u0020\u007f-\u00a0/\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]+$";
/// Matches text without control characters.
#[doc(hidden)]
pub const LABEL_PATTERN: &str = r"^[^\u0000-\u001f\u007f-\u009f]*$";
/// Matches a position. The format `quorate-position` stands for the limits of its numbers.
#[doc(hidden)]
pub const POSITION_PATTERN: &str = r"^[0-9]+\.[0-9]+\.[0-9]+(\.[0-9]+)?$";
/// The largest number in the API. Integers below 2^53 are exact in every programming language.
pub const NUMBER_MAX: u64 = (1 << 53) - 1;

words! {
    /// A name: 1 to 128 bytes of UTF-8 in normalization form C, without white space, control characters or `/`.
    Name {
        "type": "string", "minLength": 1, "maxLength": 128, "pattern": NAME_PATTERN,
        "format": "quorate-name", "examples": ["alice"]
    }
    /// A kind of message: a name of at most 64 bytes. Usual ones are `text`, `action`, `system`
    /// and `notice`.
    Kind {
        "type": "string", "minLength": 1, "maxLength": 64, "pattern": NAME_PATTERN,
        "format": "quorate-kind", "examples": ["text"]
    }
    /// An id that identifies a device in a call. Choose a new random id each time you start or join a call.
    Peer {"type": "string", "pattern": "^[A-Za-z0-9_-]{1,64}$", "examples": ["k3J9xQ2m"]}
    /// The text of a message: up to 64 KiB of UTF-8.
    Text { "type": "string", "maxLength": 65536, "format": "quorate-text", "examples": ["hello, everyone"] }
    /// An id that the sender chooses for a message, 1 to 128 bytes. It makes sending safe to repeat.
    ClientId {
        "type": "string", "minLength": 1, "maxLength": 128, "format": "quorate-client-id", "examples": ["c-17"]
    }
    /// An id that the client chooses for a frame, 1 to 128 visible ASCII characters. The response has the same id.
    FrameId {
        "type": "string", "minLength": 1, "maxLength": 128, "pattern": "^[!-~]+$", "examples": ["17"]
    }
    /// An idempotency key, as in the `Idempotency-Key` header: 1 to 128 visible ASCII characters.
    FrameKey {
        "type": "string", "minLength": 1, "maxLength": 128, "pattern": "^[!-~]+$", "examples": ["order-17"]
    }
    /// Text for display: up to 256 bytes without control characters.
    DisplayName {
        "type": "string", "minLength": 1, "maxLength": 256, "pattern": LABEL_PATTERN,
        "format": "quorate-display-name", "examples": ["Alice L."]
    }
    /// An email address: up to 254 bytes, with text on both sides of an `@` and no white space.
    Email {
        "type": "string", "minLength": 3, "maxLength": 254, "pattern": "^[^\\s]+@[^\\s@]+$",
        "format": "quorate-email", "examples": ["alice@example.org"]
    }
    /// The `id` of an uploaded file.
    FileId { "type": "string", "pattern": "^[0-9a-f]{32}$", "examples": ["3f2a9c0b7d4e41f68a5b6c7d8e9f0a1b"] }
    /// The name of a custom emoji, without colons: 1 to 62 bytes of lower-case letters, digits and the signs `_+-'`.
    EmojiName {
        "type": "string", "minLength": 1, "maxLength": 62, "format": "quorate-emoji-name", "examples": ["partyparrot"]
    }
    /// The team's name: 1 to 128 bytes without control characters.
    TeamName {
        "type": "string", "minLength": 1, "maxLength": 128, "pattern": LABEL_PATTERN, "format": "quorate-team-name",
        "examples": ["Acme"]
    }
    /// A picture: an `https://` URL, or the id of an uploaded file.
    Avatar {
        "type": "string", "maxLength": 2048, "pattern": "^(https://[!-~]+|[0-9a-f]{32})$",
        "examples": ["https://example.org/alice.png"]
    }
    /// A password of 1 to 1024 bytes. It is hashed before it is stored, and is never returned.
    Password {
        "type": "string", "minLength": 1, "maxLength": 1024, "format": "quorate-password",
        "examples": ["correct horse battery staple"]
    }
    /// A line of text: up to 1024 bytes without control characters.
    Title {
        "type": "string", "maxLength": 1024, "pattern": LABEL_PATTERN, "format": "quorate-title",
        "examples": ["The lobby"]
    }
    /// A time in RFC 3339 format, in UTC with milliseconds.
    Time { "type": "string", "format": "date-time", "examples": ["2026-01-31T12:00:00.000Z"] }
    /// A time in RFC 3339 format, with any offset, not before 1970. The seconds may have up to 9 decimal places.
    GivenTime {
        "type": "string", "format": "quorate-time", "examples": ["2026-01-31T12:00:00Z"],
        "pattern":
            r"^[0-9]{4}-[0-9]{2}-[0-9]{2}[Tt][0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]{1,9})?([Zz]|[+-][0-9]{2}:[0-9]{2})$"
    }
    /// A message's sequence number in its room: 1, 2, 3 … without gaps. 0 means no message.
    Seq { "type": "integer", "minimum": 0, "maximum": NUMBER_MAX, "examples": [17] }
    /// The sequence number of a message in its room, starting at 1.
    MessageSeq { "type": "integer", "minimum": 1, "maximum": NUMBER_MAX, "examples": [3] }
    /// A revision: the number of a change, counted over the whole store.
    Rev { "type": "integer", "minimum": 0, "maximum": NUMBER_MAX, "examples": [42] }
    /// A JSON Web Token (RFC 7519) from an issuer that the nodes are configured to trust.
    Jwt {
        "type": "string", "minLength": 1, "maxLength": 16384, "format": "quorate-jwt",
        "examples": ["eyJhbGciOiJIUzI1NiJ9.e30.c2ln"]
    }
    /// A system that signs users in, as named by the `iss` claim of its tokens: 1 to 512 bytes.
    Issuer {
        "type": "string", "minLength": 1, "maxLength": 512, "pattern": LABEL_PATTERN, "format": "quorate-issuer",
        "examples": ["https://login.example.org"]
    }
    /// A user's id at an issuer, as given by the `sub` claim of its tokens: 1 to 255 bytes.
    Subject {
        "type": "string", "minLength": 1, "maxLength": 255, "pattern": LABEL_PATTERN, "format": "quorate-subject",
        "examples": ["248289761001"]
    }
    /// A label for a session, such as a device name: 1 to 128 bytes without control characters.
    Device {
        "type": "string", "minLength": 1, "maxLength": 128, "pattern": LABEL_PATTERN, "format": "quorate-device",
        "examples": ["phone"]
    }
    /// The six digits that an authenticator app shows, or a recovery code. Blanks and hyphens are ignored.
    FactorCode { "type": "string", "minLength": 1, "maxLength": 256, "format": "quorate-code", "examples": ["123456"] }
    /// The lifetime of a session in milliseconds, from one second to 366 days.
    SessionTtl { "type": "integer", "minimum": 1000, "maximum": 31_622_400_000_u64, "examples": [3_600_000] }
    /// A human-readable label for a lock's holder: 1 to 128 bytes without control characters.
    LockOwner {
        "type": "string", "minLength": 1, "maxLength": 128, "pattern": LABEL_PATTERN, "format": "quorate-owner",
        "examples": ["worker-7"]
    }
    /// Milliseconds for which a lock is held without a renewal, counted from the grant.
    LockTtl { "type": "integer", "minimum": 100, "maximum": 3_600_000, "examples": [10_000] }
    /// Milliseconds to wait for a lock. With 0, the request does not wait.
    LockWait { "type": "integer", "minimum": 0, "maximum": 3_600_000, "default": 0, "examples": [30_000] }
    /// A fencing token: a number that increases each time a lock is acquired, and is never reset.
    Token { "type": "integer", "minimum": 0, "maximum": NUMBER_MAX, "examples": [17_592_186_044_458_u64] }
    /// The mode in which to acquire a lock: alone, or together with other shared holders.
    LockModeAsked { "type": "string", "enum": ["exclusive", "shared"], "default": "exclusive" }
    /// An opaque marker for a point in the store's history of changes. A client passes it back to resume a stream or
    /// feed from that point.
    Position { "type": "string", "pattern": POSITION_PATTERN, "format": "quorate-position", "examples": ["1.1.907"] }
    /// A node's id.
    NodeId { "type": "integer", "minimum": 1, "maximum": NUMBER_MAX, "examples": [4] }
    /// A node's URL for clients: `http://host:port`, or `https://host:port` from cluster version 4 on.
    ClientUrl {
        "type": "string", "pattern": "^https?://[^/]+:[0-9]{1,5}$", "format": "quorate-client-url",
        "examples": ["http://127.0.0.1:7104"]
    }
    /// A node's address for other nodes: `host:port`.
    PeerAddr {
        "type": "string", "pattern": "^[^/]+:[0-9]{1,5}$", "format": "quorate-peer-addr",
        "examples": ["127.0.0.1:7204"]
    }
}

// The value types of signing in, mail and notifications.
words! {
    /// A user's name or email address. White space around it is ignored.
    SignInName { "type": "string", "minLength": 1, "format": "quorate-name", "examples": ["alice"] }
    /// An email address to which the nodes can send: plain ASCII before the `@`, without quotes or a display name.
    /// White space around it is ignored, and an international domain becomes Punycode.
    MailAddress {
        "type": "string", "maxLength": 254, "format": "quorate-email",
        "pattern": r"^\s*[A-Za-z0-9#$&'*+/=^_~-]+(\.[A-Za-z0-9#$&'*+/=^_~-]+)*@[^\s@]+\s*$",
        "examples": ["alice@example.org"]
    }
    /// The token in the unsubscribe link of a mail.
    UnsubscribeToken { "type": "string", "pattern": "^[A-Za-z0-9_]{1,128}$", "examples": ["3f2a9c0b"] }
    /// The token by which Firebase or Apple knows an app on a phone.
    PhoneToken {
        "type": "string", "minLength": 1, "maxLength": 1024, "pattern": r"^\.*[A-Za-z0-9_:-][A-Za-z0-9_:.-]*$",
        "examples": ["3f2a9c0b"]
    }
    /// An HTTP or HTTPS URL of up to 2048 bytes, without white space, a user or a password. Its host must be public,
    /// or allowed by the nodes' settings.
    PushUrl { "type": "string", "maxLength": 2048, "format": "quorate-push-url", "examples": ["https://example.org/push"] }
    /// A time of day, from `00:00` to `23:59`.
    TimeOfDay { "type": "string", "pattern": "^([01][0-9]|2[0-3]):[0-5][0-9]$", "examples": ["22:00"] }
}

// The value types of the change feed and the other features for backend services (docs/BUS.md).
words! {
    /// Where to begin: `now`, `start` (the oldest change that is kept), or the position from an earlier response.
    StartPosition {
        "type": "string", "pattern": "^(now|start|[0-9]+\\.[0-9]+\\.[0-9]+(\\.[0-9]+)?)$", "format": "quorate-start",
        "examples": ["start"]
    }
    /// The kinds of change to include.
    ChangeEvents {
        "type": "array", "minItems": 1, "items": {"type": "string", "enum": super::CHANGE_KINDS},
        "examples": [["message", "record"]]
    }
    /// Milliseconds after which a delivery that was not acknowledged is delivered again.
    Visibility { "type": "integer", "minimum": 100, "maximum": 3_600_000, "default": 30_000, "examples": [30_000] }
    /// The number of failed deliveries after which a change is moved to the list of dead letters.
    AttemptsMax { "type": "integer", "minimum": 1, "maximum": 1000, "default": 10, "examples": [10] }
    /// The maximum number of deliveries in one response.
    DeliveriesMax { "type": "integer", "minimum": 1, "maximum": 1000, "default": 100, "examples": [100] }
    /// Milliseconds to wait if no change is available yet.
    PollWait { "type": "integer", "minimum": 0, "maximum": 60_000, "default": 0, "examples": [0] }
    /// The `id` of a delivery.
    DeliveryId { "type": "string", "pattern": "^[0-9]+-[0-9]+$", "format": "quorate-delivery", "examples": ["12-1"] }
    /// Milliseconds to wait after a `nack` (negative acknowledgement) before the changes of the same room are delivered
    /// again.
    NackDelay { "type": "integer", "minimum": 0, "maximum": 3_600_000, "default": 0, "examples": [1000] }
    /// A human-readable reason: up to 1024 bytes without control characters.
    BusReason {
        "type": "string", "maxLength": 1024, "pattern": LABEL_PATTERN, "format": "quorate-title",
        "examples": ["the mail server is down"]
    }
    /// An `http://` or `https://` URL without a user or password. Its host must be public, or allowed by the nodes'
    /// settings.
    HookUrl {
        "type": "string", "maxLength": 2048, "pattern": "^https?://[!-~]+$", "format": "quorate-hook-url",
        "examples": ["https://crm.example.com/chat"]
    }
    /// Milliseconds after which an election candidate or a service instance is removed, unless the request is repeated
    /// as a heartbeat.
    HeartbeatTtl { "type": "integer", "minimum": 100, "maximum": 3_600_000, "examples": [10_000] }
    /// The address of a service instance: `host:port`, with a port from 1 to 65535. An IPv6 address is in brackets.
    InstanceAddress {
        "type": "string", "pattern": r"^([A-Za-z0-9._-]{1,253}|\[[0-9A-Fa-f:.]+\]):0{0,4}[1-9][0-9]{0,4}$",
        "format": "quorate-peer-addr", "examples": ["10.0.0.5:8080"]
    }
    /// The key of a record: any text of 1 to 256 bytes.
    RecordKey {
        "type": "string", "minLength": 1, "maxLength": 256, "format": "quorate-record-key", "examples": ["longjing"]
    }
    /// Milliseconds after which a record is deleted: up to a year.
    RecordTtl { "type": "integer", "minimum": 100, "maximum": 31_622_400_000_u64, "examples": [60_000] }
    /// The path of one operation in a transaction. It is percent-encoded as if the operation were sent as a separate
    /// request.
    TxnPath {
        "type": "string", "pattern": "^/(v1/|api/users)", "format": "quorate-txn-path",
        "examples": ["/v1/records/stock/longjing"]
    }
}

/// Any JSON value whose numbers are between -2^53 and 2^53.
#[derive(Debug)]
pub enum AnyValue {}

impl JsonSchema for AnyValue {
    fn schema_name() -> Cow<'static, str> {
        "AnyValue".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let inner = generator.subschema_for::<Self>();
        // Generators of clients fail on a recursive type. They ignore these keywords, and validators do not.
        json_schema!({
            "description": "Any JSON value whose numbers are between -2^53 and 2^53.",
            "minimum": -(NUMBER_MAX as i64),
            "maximum": NUMBER_MAX,
            "unevaluatedItems": inner,
            "unevaluatedProperties": inner,
        })
    }
}

/// Data that a lock holder or an election candidate publishes about itself.
#[derive(Debug)]
pub enum LockData {}

impl JsonSchema for LockData {
    fn schema_name() -> Cow<'static, str> {
        "LockData".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "Any JSON value except null, at most 4 KiB as compact JSON and 64 levels deep. In an \
                            election, its numbers must be between -2^53 and 2^53.",
            "type": ["boolean", "number", "string", "array", "object"],
            "items": {},
            "additionalProperties": {},
            "examples": [{"host": "a.example.org"}],
        })
    }
}

/// A JSON object with application-defined content.
#[derive(Debug)]
pub enum Attributes {}

impl JsonSchema for Attributes {
    fn schema_name() -> Cow<'static, str> {
        "Attributes".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let inner = generator.subschema_for::<AnyValue>();
        json_schema!({
            "description": "An application-defined object: at most 16 KiB as compact JSON (64 KiB on a message) and 64 levels deep.",
            "type": "object",
            "additionalProperties": inner,
            "examples": [{"topic": "greetings"}],
        })
    }
}

/// Adds an optional boolean to the schema of a struct that programs fill in, and that therefore cannot get the field.
pub(crate) fn add_flag(schema: &mut Schema, name: &str, description: &str) {
    if let Some(serde_json::Value::Object(properties)) = schema.get_mut("properties") {
        let flag = serde_json::json!({ "type": "boolean", "description": description });
        properties.insert(name.to_owned(), flag);
    }
}
