//! The table of endpoints. Every other path under `/_matrix` gets 404 `M_UNRECOGNIZED`.

mod account_data;
pub(crate) mod app_services;
mod create_room;
mod devices;
mod directory;
mod ephemeral;
mod history;
mod key_backup;
mod keys;
pub(crate) mod media;
mod members;
mod passwords;
mod profiles;
mod push_rules;
mod pushers;
mod reports;
mod search;
mod send;
mod server;
pub(crate) mod sessions;
mod signatures;
mod spaces;
mod sso;
mod state;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::routing::any;
use http::Method;
use quorate_service::Service;
use quorate_service::admission::concurrency::Class;

use crate::app::App;
use crate::middleware::{self, BODY_BYTES_MAX, BULK_BYTES_MAX, Endpoint};
use crate::{delayed, leader, oauth, rtc, sync};

/// The prefixes of each group of paths. Older clients use `r0`.
const ROOT: &[&str] = &[""];
const CLIENT: &[&str] = &["/_matrix/client/v3", "/_matrix/client/r0"];
const CLIENT_V1: &[&str] = &["/_matrix/client/v1"];
const UNSTABLE: &[&str] = &["/_matrix/client/unstable"];
const LIVEKIT: &[&str] = &["/_matrix/livekit"];
const OAUTH: &[&str] = &["/_matrix/oauth"];
const MEDIA_V1: &[&str] = &["/_matrix/media/v1"];
const MEDIA: &[&str] = &["/_matrix/client/v1/media", "/_matrix/media/v3", "/_matrix/media/r0"];

/// Lists endpoints, each as its prefixes, method, paths, class of concurrency and handler. A limit for the body may
/// follow.
macro_rules! endpoints {
    ($($prefixes:ident $method:ident $($path:literal)|+ $class:ident $handler:path $(, $bytes_max:ident)?;)*) => {
        [$(($prefixes, &[$($path),+][..], Endpoint {
            method: Method::$method,
            class: Class::$class,
            handler: |call| Box::pin($handler(call)),
            body_bytes_max: [$($bytes_max,)? BODY_BYTES_MAX][0],
        })),*]
    };
}

/// Builds the routes of the Matrix API, for `quorate_api::serve_with`. They answer 404 until that API is enabled.
/// The OAuth of assistants is among them, and depends only on the setting `mcp`.
///
/// # Panics
/// Panics outside a Tokio runtime.
pub fn router(service: Arc<Service>) -> Router {
    let table = endpoints! {
        ROOT GET "/.well-known/matrix/client" Read server::well_known;
        ROOT GET "/.well-known/matrix/server" Read server::well_known_server;
        ROOT GET "/.well-known/matrix/support" Read server::support;
        ROOT GET "/_matrix/client/versions" Read server::versions;
        CLIENT GET "/capabilities" Read server::capabilities;
        CLIENT GET "/voip/turnServer" Read server::turn_server;
        CLIENT POST "/user/{user}/filter" Read server::create_filter;
        CLIENT GET "/user/{user}/filter/{filter}" Read server::get_filter;

        CLIENT_V1 GET "/rtc/transports" Read rtc::transports;
        UNSTABLE GET "/org.matrix.msc4143/rtc/transports" Read rtc::transports;
        CLIENT_V1 POST "/rtc/livekit/get_token" Wait rtc::token;
        UNSTABLE POST "/io.element.msc4195/rtc/livekit/get_token" Wait rtc::token;
        LIVEKIT POST "/get_token" Wait rtc::service_token;
        LIVEKIT POST "/sfu/get" Wait rtc::legacy_token;

        CLIENT GET "/login" Read sessions::login_flows;
        CLIENT POST "/login" Write sessions::login;
        CLIENT POST "/logout" Write sessions::logout;
        CLIENT POST "/logout/all" Write sessions::logout_all;
        CLIENT POST "/register" Write sessions::registration::register;
        CLIENT GET "/register/available" Read sessions::registration::is_available;
        CLIENT_V1 GET "/register/m.login.registration_token/validity" Read sessions::registration::is_token_valid;
        CLIENT POST "/refresh" Write sessions::tokens::refresh;
        CLIENT_V1 POST "/login/get_token" Write sessions::tokens::login_token;
        CLIENT POST "/user/{user}/openid/request_token" Read sessions::tokens::openid_token;
        ROOT GET "/_matrix/federation/v1/openid/userinfo" Read sessions::tokens::openid_user;
        CLIENT GET "/admin/whois/{user}" Read sessions::account::whois;
        CLIENT GET "/account/3pid" Read sessions::account::addresses;
        CLIENT POST "/account/3pid" | "/account/3pid/add" | "/account/3pid/bind" | "/account/3pid/delete"
            Read sessions::account::refuse_change;
        CLIENT POST "/account/3pid/unbind" Read sessions::account::unbind;
        CLIENT POST "/register/email/requestToken" | "/account/3pid/email/requestToken"
            | "/account/password/email/requestToken" Read sessions::account::refuse_mail;
        CLIENT POST "/register/msisdn/requestToken" | "/account/3pid/msisdn/requestToken"
            | "/account/password/msisdn/requestToken" Read sessions::account::refuse_phone;
        CLIENT GET "/account/whoami" Read sessions::whoami;
        CLIENT POST "/account/password" Write passwords::change;
        CLIENT POST "/account/deactivate" Write passwords::deactivate;
        CLIENT GET "/login/sso/redirect" | "/login/sso/redirect/{issuer}" Read sso::redirect;
        CLIENT GET "/login/sso/done" Read sso::signed_in;
        CLIENT GET "/auth/m.login.sso/fallback/web" Read sso::begin_confirmation;
        CLIENT GET "/auth/m.login.sso/done" Read sso::ask_confirmation;
        CLIENT POST "/auth/m.login.sso/done" Write sso::confirm;
        CLIENT_V1 POST "/appservice/{service}/ping" Wait app_services::ping;
        CLIENT GET "/thirdparty/protocols" | "/thirdparty/protocol/{protocol}" Wait app_services::networks::protocols;
        CLIENT GET "/thirdparty/user" | "/thirdparty/user/{protocol}" Wait app_services::networks::users;
        CLIENT GET "/thirdparty/location" | "/thirdparty/location/{protocol}" Wait app_services::networks::locations;
        CLIENT PUT "/directory/list/appservice/{network}/{room}" Write app_services::networks::publish;
        CLIENT DELETE "/directory/list/appservice/{network}/{room}" Write app_services::networks::publish;

        CLIENT_V1 GET "/auth_metadata" Read oauth::metadata;
        UNSTABLE GET "/org.matrix.msc2965/auth_metadata" Read oauth::metadata;
        OAUTH GET "/.well-known/openid-configuration" Read oauth::metadata;
        OAUTH GET "/keys" Read oauth::keys;
        OAUTH POST "/register" Read oauth::clients::register;
        OAUTH GET "/authorize" Read oauth::consent::open;
        OAUTH GET "/consent" Read oauth::consent::describe;
        OAUTH POST "/consent" Write oauth::consent::give;
        OAUTH POST "/device" Read oauth::device_grant::begin;
        OAUTH GET "/link" Read oauth::device_grant::open;
        OAUTH GET "/user_code" Read oauth::device_grant::entered;
        OAUTH POST "/user_code" Write oauth::device_grant::advance;
        OAUTH POST "/token" Write oauth::tokens::grant;
        OAUTH POST "/revoke" Write oauth::tokens::revoke;
        OAUTH GET "/account" Read oauth::account::open;
        OAUTH POST "/account" Write oauth::account::act;

        ROOT GET "/.well-known/oauth-protected-resource" | "/.well-known/oauth-protected-resource/mcp"
            Read oauth::assistants::resource;
        ROOT GET "/.well-known/oauth-authorization-server" Read oauth::assistants::metadata;
        ROOT POST "/oauth/register" Read oauth::assistants::clients::register;
        ROOT GET "/oauth/authorize" Read oauth::consent::open;
        ROOT GET "/oauth/consent" Wait oauth::assistants::consent::describe;
        ROOT POST "/oauth/consent" Wait oauth::assistants::consent::give;
        ROOT POST "/oauth/token" Write oauth::tokens::grant;
        ROOT POST "/oauth/revoke" Write oauth::tokens::revoke;

        CLIENT GET "/devices" | "/devices/{device}" Read devices::get;
        CLIENT PUT "/devices/{device}" Write devices::put;
        CLIENT DELETE "/devices/{device}" Write devices::delete_one;
        CLIENT POST "/delete_devices" Write devices::delete_many;
        CLIENT PUT "/sendToDevice/{type}/{transaction}" Write devices::send, BULK_BYTES_MAX;
        CLIENT POST "/keys/upload" Write keys::upload;
        CLIENT POST "/keys/query" Read keys::query;
        CLIENT POST "/keys/claim" Write keys::claim;
        CLIENT GET "/keys/changes" Read keys::changes;
        CLIENT POST "/keys/device_signing/upload" Write signatures::upload_keys;
        CLIENT POST "/keys/signatures/upload" Write signatures::upload;
        UNSTABLE POST "/keys/device_signing/upload" Write signatures::upload_keys;
        UNSTABLE POST "/keys/signatures/upload" Write signatures::upload;
        CLIENT GET "/room_keys/version" | "/room_keys/version/{version}" Read key_backup::get_version;
        CLIENT POST "/room_keys/version" Write key_backup::create_version;
        CLIENT PUT "/room_keys/version/{version}" Write key_backup::put_version;
        CLIENT DELETE "/room_keys/version/{version}" Write key_backup::delete_version;
        CLIENT GET "/room_keys/keys" | "/room_keys/keys/{room}" | "/room_keys/keys/{room}/{session}" Read key_backup::get_keys;
        CLIENT PUT "/room_keys/keys" | "/room_keys/keys/{room}" | "/room_keys/keys/{room}/{session}"
            Write key_backup::put_keys, BULK_BYTES_MAX;
        CLIENT DELETE "/room_keys/keys" | "/room_keys/keys/{room}" | "/room_keys/keys/{room}/{session}"
            Write key_backup::delete_keys;

        CLIENT GET "/pushrules/" | "/pushrules" Read push_rules::all;
        CLIENT GET "/pushrules/global/" | "/pushrules/global/{kind}/" | "/pushrules/global/{kind}/{rule}"
            | "/pushrules/global/{kind}/{rule}/{field}" Read push_rules::get;
        CLIENT PUT "/pushrules/global/{kind}/{rule}" Write push_rules::put;
        CLIENT PUT "/pushrules/global/{kind}/{rule}/{field}" Write push_rules::put_field;
        CLIENT DELETE "/pushrules/global/{kind}/{rule}" Write push_rules::delete;
        CLIENT GET "/pushers" Read pushers::list;
        CLIENT POST "/pushers/set" Write pushers::set;
        CLIENT GET "/notifications" Read pushers::notifications;

        CLIENT GET "/sync" Wait sync::sync;
        UNSTABLE POST "/org.matrix.simplified_msc3575/sync" Wait sync::sliding::sync;
        CLIENT GET "/events" Wait sync::events;
        CLIENT GET "/rooms/{room}/messages" Read history::messages;
        CLIENT GET "/rooms/{room}/event/{event}" Read history::event;
        CLIENT GET "/events/{event}" Read history::event_by_id;
        CLIENT_V1 GET "/rooms/{room}/timestamp_to_event" Read history::event_near;
        CLIENT GET "/rooms/{room}/context/{event}" Read history::context;
        CLIENT_V1 GET "/rooms/{room}/relations/{event}" | "/rooms/{room}/relations/{event}/{rel_type}"
            | "/rooms/{room}/relations/{event}/{rel_type}/{type}" Read history::relations;
        CLIENT_V1 GET "/rooms/{room}/threads" Read history::threads;
        CLIENT GET "/rooms/{room}/initialSync" Read history::preview;
        CLIENT POST "/search" Read search::search;
        CLIENT_V1 GET "/rooms/{room}/hierarchy" Read spaces::hierarchy;
        CLIENT_V1 GET "/room_summary/{room}" Read spaces::summary;
        UNSTABLE GET "/im.nheko.summary/summary/{room}" | "/im.nheko.summary/rooms/{room}/summary" Read spaces::summary;
        CLIENT GET "/rooms/{room}/state" Read state::all;
        CLIENT GET "/rooms/{room}/state/{type}" | "/rooms/{room}/state/{type}/" | "/rooms/{room}/state/{type}/{*key}"
            Read state::one;
        CLIENT GET "/rooms/{room}/members" Read state::members;
        CLIENT GET "/rooms/{room}/joined_members" Read state::joined_members;
        CLIENT GET "/joined_rooms" Read state::joined_rooms;

        CLIENT POST "/createRoom" Write create_room::create;
        CLIENT POST "/rooms/{room}/upgrade" Write create_room::upgrade;
        CLIENT PUT "/rooms/{room}/send/{type}/{transaction}" Write send::send;
        CLIENT POST "/rooms/{room}/send/{type}" Write send::send;
        CLIENT PUT "/rooms/{room}/redact/{event}/{transaction}" Write send::redact;
        CLIENT PUT "/rooms/{room}/state/{type}" | "/rooms/{room}/state/{type}/" | "/rooms/{room}/state/{type}/{*key}"
            Write send::state;
        UNSTABLE PUT "/org.matrix.msc4140/rooms/{room}/delayed_event/{type}/{transaction}" Write send::delayed::put;
        UNSTABLE GET "/org.matrix.msc4140/delayed_events" Read send::delayed::list;
        UNSTABLE GET "/org.matrix.msc4140/delayed_events/{delay}" Read send::delayed::get;
        // A restart waits for the answers of other nodes.
        UNSTABLE POST "/org.matrix.msc4140/delayed_events/{delay}" | "/org.matrix.msc4140/delayed_events/{delay}/{action}"
            Wait send::delayed::update;
        CLIENT POST "/rooms/{room}/report/{event}" Write reports::message;
        CLIENT POST "/rooms/{room}/report" Write reports::room;
        CLIENT POST "/users/{user}/report" Write reports::user;
        CLIENT POST "/join/{room}" | "/rooms/{room}/join" Write members::join;
        CLIENT POST "/knock/{room}" Write members::knock;
        CLIENT POST "/rooms/{room}/leave" Write members::leave;
        CLIENT POST "/rooms/{room}/forget" Write members::forget;
        CLIENT POST "/rooms/{room}/invite" Write members::invite;
        CLIENT POST "/rooms/{room}/kick" Write members::kick;
        CLIENT POST "/rooms/{room}/ban" Write members::ban;
        CLIENT POST "/rooms/{room}/unban" Write members::unban;

        CLIENT PUT "/rooms/{room}/typing/{user}" Read ephemeral::typing;
        // A receipt waits to share its log entry with others.
        CLIENT POST "/rooms/{room}/receipt/{type}/{event}" Wait ephemeral::receipt;
        CLIENT POST "/rooms/{room}/read_markers" Wait ephemeral::read_markers;
        CLIENT GET "/presence/{user}/status" Read ephemeral::get_presence;
        CLIENT PUT "/presence/{user}/status" Read ephemeral::put_presence;

        CLIENT GET "/profile/{user}" | "/profile/{user}/{field}" Read profiles::get;
        CLIENT PUT "/profile/{user}/{field}" Write profiles::put;
        CLIENT DELETE "/profile/{user}/{field}" Write profiles::delete;
        CLIENT POST "/user_directory/search" Read profiles::search;
        CLIENT GET "/user/{user}/account_data/{type}" | "/user/{user}/rooms/{room}/account_data/{type}" Read account_data::get;
        CLIENT PUT "/user/{user}/account_data/{type}" | "/user/{user}/rooms/{room}/account_data/{type}" Write account_data::put;
        CLIENT GET "/user/{user}/rooms/{room}/tags" Read account_data::tags;
        CLIENT PUT "/user/{user}/rooms/{room}/tags/{tag}" Write account_data::put_tag;
        CLIENT DELETE "/user/{user}/rooms/{room}/tags/{tag}" Write account_data::delete_tag;

        CLIENT GET "/directory/room/{alias}" Read directory::resolve_alias;
        CLIENT PUT "/directory/room/{alias}" Write directory::put_alias;
        CLIENT DELETE "/directory/room/{alias}" Write directory::delete_alias;
        CLIENT GET "/rooms/{room}/aliases" Read directory::aliases;
        CLIENT GET "/directory/list/room/{room}" Read directory::visibility;
        CLIENT PUT "/directory/list/room/{room}" Write directory::put_visibility;
        CLIENT GET "/publicRooms" Read directory::public_rooms;
        CLIENT POST "/publicRooms" Read directory::public_rooms;

        MEDIA GET "/config" Read media::config;
        MEDIA POST "/upload" Upload media::upload;
        MEDIA_V1 POST "/create" Write media::reservations::create;
        MEDIA PUT "/upload/{server}/{file}" Upload media::reservations::put;
        MEDIA GET "/preview_url" Wait media::previews::get;
        MEDIA GET "/download/{server}/{file}" | "/download/{server}/{file}/{name}" Read media::download;
        MEDIA GET "/thumbnail/{server}/{file}" Read media::thumbnail;
    };
    let mut routes: BTreeMap<String, Vec<Endpoint>> = BTreeMap::from([("/_matrix/{*unknown}".to_owned(), Vec::new())]);
    for (prefixes, paths, endpoint) in table {
        for path in prefixes
            .iter()
            .flat_map(|prefix| paths.iter().map(move |path| format!("{prefix}{path}")))
        {
            routes.entry(path).or_default().push(endpoint.clone());
        }
    }
    let app = Arc::new(App::new(service));
    tokio::spawn(leader::run(Arc::downgrade(&app)));
    tokio::spawn(delayed::run(Arc::downgrade(&app)));
    let gossip = app.service.replica.whispers();
    tokio::spawn(delayed::restarts::listen(Arc::downgrade(&app), gossip));
    tokio::spawn(sync::indexing::run(Arc::downgrade(&app)));
    routes.into_iter().fold(Router::new(), |router, (path, endpoints)| {
        let route = Arc::new((Arc::clone(&app), path.clone(), endpoints));
        router.route(
            &path,
            any(async move |request: Request| middleware::handle(&route.0, &route.1, &route.2, request).await),
        )
    })
}
