//! Generates the API reference, as an OpenAPI 3.1 document and as an HTML page. Its sources are the route declarations
//! (`operation`) and the schemas of the bodies.

mod changes;
mod document;
mod example;
mod generators;
mod page;
mod parameters;
mod schemas;

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use serde_json::Value;

use crate::http::operation::Operation;

pub(crate) use page::POLICY as DOCS_POLICY;

/// The OpenAPI document and the HTML page, each generated on first use.
#[derive(Default)]
pub(crate) struct Description {
    operations: OnceLock<Vec<Arc<Operation>>>,
    document: OnceLock<Value>,
    json: OnceLock<Bytes>,
    html: OnceLock<Bytes>,
}

impl Description {
    /// Sets the operations. Call this once, when the route table is complete. They cannot be passed to a constructor,
    /// because they include the routes that serve this description.
    pub(crate) fn set(&self, operations: Vec<Arc<Operation>>) {
        assert!(
            self.operations.set(operations).is_ok(),
            "the operations are set only once"
        );
    }

    fn document(&self) -> &Value {
        self.document.get_or_init(|| {
            document::generate(
                self.operations
                    .get()
                    .expect("the operations are set before the first request"),
            )
        })
    }

    pub(crate) fn json(&self) -> Bytes {
        let json = self.json.get_or_init(|| {
            let mut text = serde_json::to_vec_pretty(self.document()).expect("a document is plain JSON");
            text.push(b'\n');
            text.into()
        });
        json.clone()
    }

    pub(crate) fn html(&self) -> Bytes {
        self.html.get_or_init(|| page::render(self.document()).into()).clone()
    }
}

/// Resolves a `$ref`. Any other value is returned unchanged.
fn resolved<'a>(value: &'a Value, document: &'a Value) -> &'a Value {
    let pointer = value["$ref"].as_str().and_then(|reference| reference.strip_prefix('#'));
    pointer.and_then(|pointer| document.pointer(pointer)).unwrap_or(value)
}
