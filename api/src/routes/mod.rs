//! The routing table, which maps each path to its handler. Paths, names and codes follow docs/API.md and docs/BUS.md.

mod accounts;
mod bus;
mod chat;
pub(crate) mod cluster;
mod description;
mod undo;
mod web_page;

use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use axum::routing::{MethodFilter, any, on};
use http::Request;
use quorate_service::Service;
use quorate_service::admission::concurrency::Class;
use quorate_service::config::ApiConfig;
use quorate_service::error::Kind;
use quorate_service::replica::SharedReplica;

pub(crate) use self::chat::THREAD_REPLIES;
use crate::app::App;
use crate::http::cursor::{self, List};
use crate::http::operation::Operation;
use crate::http::params::Params;
use crate::http::problem::Problem;
use crate::http::reply::ResponseExt;
use crate::http::request::{Call, Handler};
use crate::http::{middleware, percent, txn_step};
use crate::openapi::Description;
use crate::server::cors;

/// Builds the router for the whole HTTP API of a node.
///
/// # Panics
/// Panics if `config.registry` already holds HTTP metrics. Each router needs its own registry.
pub fn router(replica: SharedReplica, config: ApiConfig) -> Router {
    router_of(Service::start(replica, config))
}

/// Like [`router`], for a service that has been started with options.
#[doc(hidden)]
pub fn router_of(service: Arc<Service>) -> Router {
    build(App::new(service))
}

/// Starts the task that runs hooks, and adds the routes of every module, in the order of the OpenAPI document.
pub(crate) fn build(app: Arc<App>) -> Router {
    // The task needs a Tokio runtime, so a router that is built outside one runs no hooks.
    if let Ok(runtime) = tokio::runtime::Handle::try_current() {
        runtime.spawn(crate::bus::run(Arc::downgrade(&app)));
    }
    let mut table = Table::new(app);
    table = accounts::routes(table);
    table = chat::routes(table);
    table = undo::routes(table);
    table = bus::routes(table);
    table = cluster::routes(table);
    table = description::routes(table);
    table = web_page::routes(table);
    table.finish()
}

/// The routes added so far. Each route is added together with its `Operation`, so that `/openapi.json` describes every
/// route.
struct Table {
    router: Router,
    app: Arc<App>,
    tag: &'static str,
    description: Arc<Description>,
    routes: Vec<(Arc<Operation>, Handler)>,
    /// The routes that may be used in a transaction.
    steps: Vec<txn_step::Route>,
}

impl Table {
    fn new(app: Arc<App>) -> Self {
        Self {
            router: Router::new(),
            app,
            tag: "",
            description: Arc::default(),
            routes: Vec::new(),
            steps: Vec::new(),
        }
    }

    /// Sets the OpenAPI section (tag) of the routes that are added next.
    fn section(mut self, tag: &'static str) -> Self {
        self.tag = tag;
        self
    }

    fn add<F, Fut>(self, operation: Operation, handler: F) -> Self
    where
        F: Fn(Call) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<Response, Problem>> + Send + 'static,
    {
        self.add_boxed(operation, boxed(handler))
    }

    fn add_boxed(mut self, operation: Operation, handler: Handler) -> Self {
        let operation = Arc::new(operation.finish(self.tag));
        assert_eq!(
            operation.class == Some(Class::Admin),
            ["/v1/cluster", "/v1/backup", "/v1/settings"]
                .iter()
                .any(|start| operation.path.starts_with(start)),
            "exactly the routes for the cluster, its backups and its settings are administrative: {}",
            operation.path
        );
        let method = MethodFilter::try_from(operation.method.clone()).expect("operations use standard HTTP methods");
        if operation.allowed_in_transactions {
            self.steps
                .push(txn_step::Route::new(Arc::clone(&operation), Arc::clone(&handler)));
        }
        self.router = self.router.route(
            operation.path,
            on(
                method,
                endpoint(&self.app, Arc::clone(&operation), Arc::clone(&handler)),
            ),
        );
        self.routes.push((operation, handler));
        self
    }

    /// Finishes the router. An unknown path gets 404, and a known path with an unsupported method gets 405.
    fn finish(self) -> Router {
        let no_route = |_: Call| async { Err(Problem::new(Kind::NoRoute, "there is no such path")) };
        // axum adds the `Allow` header to this 405 response.
        let no_method = |call: Call| async move {
            Err(Problem::new(
                Kind::MethodNotAllowed,
                format!("the method {} is not allowed for this path", call.parts.method),
            ))
        };
        let fallback = |label| Arc::new(Operation::unmatched(label));
        let operations = self.routes.iter().map(|(operation, _)| Arc::clone(operation));
        self.description.set(operations.collect());
        // The OpenAPI document leaves this endpoint out, because its protocol describes it.
        let (mcp, answer) = crate::mcp::endpoint(&self.app, self.routes);
        let mcp = any(endpoint(&self.app, Arc::new(mcp), answer));
        let add_mcp = |router: Router, path| router.route(path, mcp.clone());
        let router = (crate::mcp::PATHS.into_iter().fold(self.router, add_mcp))
            .method_not_allowed_fallback(endpoint(&self.app, fallback("(method not allowed)"), boxed(no_method)))
            .fallback(endpoint(&self.app, fallback("(no route)"), boxed(no_route)));
        match cors::layer(&self.app.service) {
            Some(layer) => router.layer(layer),
            None => router,
        }
    }
}

fn boxed<F, Fut>(handler: F) -> Handler
where
    F: Fn(Call) -> Fut + Send + Sync + 'static,
    Fut: Future<Output = Result<Response, Problem>> + Send + 'static,
{
    Arc::new(move |call| Box::pin(handler(call)))
}

/// Wraps a handler in the middleware and returns it in the form that axum expects.
fn endpoint(
    app: &Arc<App>,
    operation: Arc<Operation>,
    handler: Handler,
) -> impl Fn(Request<axum::body::Body>) -> futures::future::BoxFuture<'static, Response> + Clone + Send + Sync + 'static
{
    let app = Arc::clone(app);
    move |request| {
        Box::pin(middleware::handle(
            Arc::clone(&app),
            Arc::clone(&operation),
            Arc::clone(&handler),
            request,
        ))
    }
}

/// Parses the `cursor` and `limit` parameters of a list request.
fn page_params(params: &Params, list: List) -> Result<(Option<String>, u32), Problem> {
    let limit = params.limit()?;
    let after = params
        .get("cursor")
        .map(|cursor| cursor::decode(list, cursor))
        .transpose()?;
    Ok((after, limit))
}

/// Adds a `Link: <…>; rel="next"` header, which repeats the request's parameters with the next cursor.
fn with_next_link(response: Response, call: &Call, params: &Params, next: Option<&str>) -> Response {
    let Some(next) = next else { return response };
    let mut query: String = params
        .pairs()
        .filter(|(name, _)| *name != "cursor")
        .map(|(name, value)| format!("{name}={}&", percent::encode(value)))
        .collect();
    query.push_str("cursor=");
    query.push_str(next);
    match http::HeaderValue::try_from(format!("<{}?{query}>; rel=\"next\"", call.parts.uri.path())) {
        Ok(link) => response.with(http::header::LINK, link),
        Err(_) => response,
    }
}
