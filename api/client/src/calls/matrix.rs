//! Enabling the Matrix API, and registering its application services.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MatrixStatus {
    /// The part of a Matrix user id after the colon. It is absent until the Matrix API is enabled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server_name: Option<String>,
    /// Whether Matrix clients are served. It is false while the existing rooms are prepared.
    pub ready: bool,
    /// Whether the answering node runs with `--auth on`. Otherwise it serves no Matrix clients.
    pub auth: bool,
    /// The id of the room that is being prepared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preparing_room: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewMatrix {
    /// A domain in lower case, with an optional port from 1 to 65535. It cannot be changed later.
    #[schemars(
        regex(pattern = r"^[a-z0-9-]+(\.[a-z0-9-]+)*(:[1-9][0-9]{0,4})?$"),
        length(max = 100),
        extend("format" = "quorate-server-name"),
        example = &"example.com"
    )]
    pub server_name: String,
}

/// The fields of an application service's registration file, without its `id`.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewAppService {
    /// Where every node reaches the service. Without it, the service gets no events.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::HookUrl")]
    pub url: Option<String>,
    /// The token with which the service calls the nodes. It must not look like a token of this cluster.
    #[schemars(regex(pattern = r"^[!-~]{16,256}$"), example = &"a-long-random-text")]
    pub as_token: String,
    /// The token with which the nodes call the service.
    #[schemars(regex(pattern = r"^[!-~]{16,256}$"), example = &"another-long-random-text")]
    pub hs_token: String,
    /// The service's own user, who is created if necessary. It must not begin with `deleted/`.
    #[schemars(regex(pattern = r"^[!-9;-?A-~]{1,128}$"), example = &"bridge")]
    pub sender_localpart: String,
    /// The three lists may have at most 32 entries together.
    #[serde(default)]
    pub namespaces: Namespaces,
    /// Whether `--user-rate-limit` applies to the service's requests. The default is true.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub rate_limited: Option<bool>,
    /// Whether the service gets receipts, typing and presence. It is ignored below cluster version 6.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub receive_ephemeral: Option<bool>,
    /// The protocols about which clients can ask the service. They are ignored below cluster version 6.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 255), regex(pattern = r"^[^\u0000]*$")))]
    pub protocols: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Namespaces {
    #[schemars(length(max = 32))]
    pub users: Vec<Namespace>,
    #[schemars(length(max = 32))]
    pub aliases: Vec<Namespace>,
    #[schemars(length(max = 32))]
    pub rooms: Vec<Namespace>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Namespace {
    /// A regular expression that matches at the beginning of an id.
    #[schemars(length(max = 255), extend("format" = "quorate-regex"), example = &"@irc_.*")]
    pub regex: String,
    /// Whether only the service may create these users or aliases.
    pub exclusive: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct AppService {
    #[schemars(with = "schema::Name")]
    pub service: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    pub sender_localpart: String,
    /// True if events to the service are paused because the cluster was restored. Register the service again to resume
    /// them.
    pub paused: bool,
    /// When the leader first sent the events that the service has not accepted yet, as an RFC 3339 time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_since: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct AppServiceList {
    pub services: Vec<AppService>,
}

crate::endpoints! {
    pub PUT_APP_SERVICE: PUT "/v1/matrix/services/{service}" (NewAppService);
    pub DELETE_APP_SERVICE: DELETE "/v1/matrix/services/{service}";
    pub LIST_APP_SERVICES: GET "/v1/matrix/services" -> AppServiceList;
    pub ENABLE_MATRIX: POST "/v1/matrix" (NewMatrix);
    pub GET_MATRIX: GET "/v1/matrix" -> MatrixStatus;
}

impl Client {
    /// Enables the Matrix API. The leader then prepares the existing rooms in the background. Admins only.
    pub async fn enable_matrix(&self, server_name: &str) -> Result<(), Error> {
        let server_name = server_name.to_owned();
        self.call(ENABLE_MATRIX, [])?.json(&NewMatrix { server_name }).await
    }

    pub async fn matrix_status(&self) -> Result<MatrixStatus, Error> {
        self.call(GET_MATRIX, [])?.await
    }

    /// Registers an application service, or replaces its registration. Admins only.
    pub async fn put_app_service(&self, id: &str, service: &NewAppService) -> Result<(), Error> {
        self.call(PUT_APP_SERVICE, [&id])?.json(service).await
    }

    /// Removes an application service. Its users and rooms stay. Admins only.
    pub async fn delete_app_service(&self, id: &str) -> Result<(), Error> {
        self.call(DELETE_APP_SERVICE, [&id])?.await
    }

    /// Returns the application services. Admins only.
    pub async fn app_services(&self) -> Result<AppServiceList, Error> {
        self.call(LIST_APP_SERVICES, [])?.await
    }
}
