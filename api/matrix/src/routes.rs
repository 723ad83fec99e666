//! The table of endpoints. Every other path under `/_matrix` gets 404 `M_UNRECOGNIZED`.

mod account_data;
mod create_room;
mod directory;
mod ephemeral;
mod history;
mod media;
mod members;
mod profiles;
mod send;
mod server;
mod sessions;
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
use crate::middleware::{self, Endpoint};
use crate::sync;

/// The prefixes of each group of paths. Older clients use `r0`.
const ROOT: &[&str] = &[""];
const CLIENT: &[&str] = &["/_matrix/client/v3", "/_matrix/client/r0"];
const CLIENT_V1: &[&str] = &["/_matrix/client/v1"];
const MEDIA: &[&str] = &["/_matrix/client/v1/media", "/_matrix/media/v3", "/_matrix/media/r0"];

/// Lists endpoints, each as its prefixes, method, paths, class of concurrency and handler.
macro_rules! endpoints {
    ($($prefixes:ident $method:ident $($path:literal)|+ $class:ident $handler:path;)*) => {
        [$(($prefixes, &[$($path),+][..], Endpoint {
            method: Method::$method,
            class: Class::$class,
            handler: |call| Box::pin($handler(call)),
        })),*]
    };
}

/// Builds the routes of the Matrix API, for `quorate_api::serve_with`. They answer 404 until that API is enabled.
pub fn router(service: Arc<Service>) -> Router {
    let table = endpoints! {
        ROOT GET "/.well-known/matrix/client" Read server::well_known;
        ROOT GET "/_matrix/client/versions" Read server::versions;
        CLIENT GET "/capabilities" Read server::capabilities;
        CLIENT GET "/pushrules/" | "/pushrules" Read server::push_rules;
        CLIENT POST "/user/{user}/filter" Read server::create_filter;
        CLIENT GET "/user/{user}/filter/{filter}" Read server::get_filter;

        CLIENT GET "/login" Read sessions::login_flows;
        CLIENT POST "/login" Write sessions::login;
        CLIENT POST "/logout" Write sessions::logout;
        CLIENT POST "/logout/all" Write sessions::logout_all;
        CLIENT POST "/register" Write sessions::register;
        CLIENT GET "/register/available" Read sessions::is_available;
        CLIENT GET "/account/whoami" Read sessions::whoami;

        CLIENT GET "/sync" Wait sync::sync;
        CLIENT GET "/events" Wait sync::events;
        CLIENT GET "/rooms/{room}/messages" Read history::messages;
        CLIENT GET "/rooms/{room}/event/{event}" Read history::event;
        CLIENT GET "/rooms/{room}/context/{event}" Read history::context;
        CLIENT_V1 GET "/rooms/{room}/relations/{event}" | "/rooms/{room}/relations/{event}/{rel_type}"
            | "/rooms/{room}/relations/{event}/{rel_type}/{type}" Read history::relations;
        CLIENT_V1 GET "/rooms/{room}/threads" Read history::threads;
        CLIENT GET "/rooms/{room}/state" Read state::all;
        CLIENT GET "/rooms/{room}/state/{type}" | "/rooms/{room}/state/{type}/" | "/rooms/{room}/state/{type}/{*key}"
            Read state::one;
        CLIENT GET "/rooms/{room}/members" Read state::members;
        CLIENT GET "/rooms/{room}/joined_members" Read state::joined_members;
        CLIENT GET "/joined_rooms" Read state::joined_rooms;

        CLIENT POST "/createRoom" Write create_room::create;
        CLIENT PUT "/rooms/{room}/send/{type}/{transaction}" Write send::send;
        CLIENT POST "/rooms/{room}/send/{type}" Write send::send;
        CLIENT PUT "/rooms/{room}/redact/{event}/{transaction}" Write send::redact;
        CLIENT PUT "/rooms/{room}/state/{type}" | "/rooms/{room}/state/{type}/" | "/rooms/{room}/state/{type}/{*key}"
            Write send::state;
        CLIENT POST "/join/{room}" | "/rooms/{room}/join" Write members::join;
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
    routes.into_iter().fold(Router::new(), |router, (path, endpoints)| {
        let route = Arc::new((Arc::clone(&app), path.clone(), endpoints));
        router.route(
            &path,
            any(async move |request: Request| middleware::handle(&route.0, &route.1, &route.2, request).await),
        )
    })
}
