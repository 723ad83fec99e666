//! Tests response headers, and how a node handles invalid requests and clients that waste its resources.

mod bad_input;
mod broken_connections;
mod file_descriptors;
mod hostile_clients;
mod response_headers;
