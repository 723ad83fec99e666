//! Tests connections, HTTP/2, TLS, CORS and the web page.

mod cors;
mod http2;
mod node_list;
mod other_protocol;
pub(crate) mod sockets;
mod tls;
mod web_page;
