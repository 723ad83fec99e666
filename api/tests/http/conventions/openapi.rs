//! Tests that the OpenAPI document matches the routes, the error codes, docs/api and the reference. The module `contract`
//! checks the responses of all tests against the document.

use std::collections::BTreeSet;

use boon::{Compiler, Draft, Schemas};
use quorate_state_machine::feeds::changes::ChangeKind;
use serde_json::Value;

use crate::contract;
use crate::harness::Node;

const REFERENCE: &str = include_str!("../../../../docs/reference/api.md");

/// Returns docs/API.md and all its chapters. It lists the folder, so that new chapters are included automatically.
fn api_chapters() -> String {
    let docs = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
    let entries = std::fs::read_dir(docs.join("api")).unwrap();
    entries
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "md"))
        .chain([docs.join("API.md")])
        .map(|path| std::fs::read_to_string(path).unwrap())
        .collect::<Vec<_>>()
        .join("\n")
}

/// Returns the method, path and description of each operation in the document.
pub(crate) fn operations(document: &Value) -> Vec<(String, &str, &Value)> {
    let paths = document["paths"].as_object().unwrap();
    let all = paths.iter().flat_map(|(path, item)| {
        let methods = item.as_object().unwrap().iter();
        methods.map(move |(method, operation)| (method.to_ascii_uppercase(), path.as_str(), operation))
    });
    all.collect()
}

/// Returns a path that matches the route. The entities that it names need not exist.
fn some_path(route: &str) -> String {
    route.replace("{seq}", "1").replace("{id}", "2").replace(['{', '}'], "")
}

#[tokio::test]
async fn it_is_an_openapi_document() {
    let document = contract::document().await;
    let schema: Value = serde_json::from_str(include_str!("openapi-3.1/schema.json")).unwrap();
    let mut compiler = Compiler::new();
    compiler.set_default_draft(Draft::V2020_12);
    compiler.add_resource("http://quorate/schema.json", schema).unwrap();
    let mut schemas = Schemas::new();
    let index = compiler.compile("http://quorate/schema.json", &mut schemas).unwrap();
    if let Err(error) = schemas.validate(document, index) {
        panic!("{error:#}");
    }
    // The OpenAPI schema does not validate the schemas inside a document. Compiling them does.
    compiler
        .add_resource("http://quorate/openapi.json", document.clone())
        .unwrap();
    for name in document["components"]["schemas"].as_object().unwrap().keys() {
        compiler
            .compile(
                &format!("http://quorate/openapi.json#/components/schemas/{name}"),
                &mut schemas,
            )
            .unwrap();
    }
}

#[tokio::test]
async fn references_lead_somewhere_and_components_are_used() {
    fn references(value: &Value, found: &mut BTreeSet<String>) {
        match value {
            Value::Object(fields) => {
                if let Some(Value::String(reference)) = fields.get("$ref") {
                    found.insert(reference.clone());
                }
                fields.values().for_each(|value| references(value, found));
            }
            Value::Array(values) => values.iter().for_each(|value| references(value, found)),
            _ => {}
        }
    }
    let document = contract::document().await;
    let mut found = BTreeSet::new();
    references(document, &mut found);
    for reference in &found {
        let pointer = reference.strip_prefix('#').unwrap();
        assert!(document.pointer(pointer).is_some(), "{reference} leads nowhere");
    }
    for (kind, components) in document["components"].as_object().unwrap() {
        for (name, component) in components.as_object().unwrap() {
            // Only generated clients use the former name of a schema.
            let is_unused = kind == "securitySchemes" || component["x-internal"] == true;
            let reference = format!("#/components/{kind}/{name}");
            assert_eq!(found.contains(&reference), !is_unused, "references to {reference}");
        }
    }
}

#[tokio::test]
async fn every_operation_is_fully_described() {
    let document = contract::document().await;
    let mut ids = BTreeSet::new();
    for (method, path, operation) in operations(document) {
        let what = format!("{method} {path}");
        let id = operation["operationId"].as_str().unwrap();
        assert!(
            !id.is_empty() && ids.insert(id),
            "{what}: {id:?} is empty or a duplicate"
        );
        assert!(!operation["summary"].as_str().unwrap().is_empty(), "{what}");
        let tag = &operation["tags"][0];
        let tags = document["tags"].as_array().unwrap();
        assert!(tags.iter().any(|one| one["name"] == *tag), "{what}: {tag}");
        let responses = operation["responses"].as_object().unwrap();
        assert!(
            responses
                .keys()
                .any(|status| status.starts_with('2') || ["101", "303"].contains(&status.as_str())),
            "{what}"
        );
        assert!(responses.contains_key("400") && responses.contains_key("500"), "{what}");
        // Every segment in braces is a parameter.
        let parameters = operation["parameters"].as_array().unwrap();
        let in_path = parameters.iter().filter(|one| {
            one["$ref"]
                .as_str()
                .unwrap()
                .starts_with("#/components/parameters/path-")
        });
        assert_eq!(in_path.count(), path.matches('{').count(), "{what}");
    }
}

/// `Table::add` is the only way to add a route, and it also documents the route. This test asks the router which
/// methods each path really has.
#[tokio::test]
async fn the_routes_are_those_of_the_document() {
    let node = Node::with_fixtures().await;
    let document = contract::document().await;
    for (path, item) in document["paths"].as_object().unwrap() {
        let reply = node.send_empty("FROB", &some_path(path), &[]).await;
        let allowed: BTreeSet<String> = reply.header("allow").split(',').map(str::to_owned).collect();
        let mut described: BTreeSet<String> = item.as_object().unwrap().keys().map(|key| key.to_uppercase()).collect();
        if described.contains("GET") {
            described.insert("HEAD".to_owned());
        }
        assert_eq!(allowed, described, "{path}");
        reply.problem(405, "method_not_allowed");
    }
    // The document leaves out only `/mcp`, which its own protocol describes.
    let source = include_str!("../../../src/routes/mod.rs").replacen("router.route(path, mcp.clone())", "", 1);
    let route_calls = source.matches(".route(").count();
    assert_eq!(route_calls, 1, "a route that bypasses Table::add is not documented");
}

#[tokio::test]
async fn the_docs_have_the_same_routes() {
    let document = contract::document().await;
    let headings = REFERENCE
        .lines()
        .filter_map(|line| line.strip_prefix("### `")?.strip_suffix('`'));
    let listed: BTreeSet<String> = headings.map(str::to_owned).collect();
    let routes = operations(document).into_iter();
    let described: BTreeSet<String> = routes.map(|(method, path, _)| format!("{method} {path}")).collect();
    let different: Vec<_> = described.symmetric_difference(&listed).collect();
    assert!(
        different.is_empty(),
        "run `cluster-scripts/checks/reference --update`: {different:?}"
    );
    assert!(api_chapters().contains("`/api/users`"));
}

#[tokio::test]
async fn the_codes_of_errors_are_the_same_everywhere() {
    // Rows such as `(S::NOT_FOUND, "not_found", "Not found", false)`.
    let source = include_str!("../../../src/http/problem.rs");
    let in_code: BTreeSet<&str> = source
        .split("S::")
        .skip(1)
        .filter_map(|row| {
            row.split('"')
                .nth(1)
                .filter(|_| row.split('"').next().unwrap().trim_end().ends_with(','))
        })
        .collect();
    assert!(in_code.len() > 20, "{in_code:?}");
    let document = contract::document().await;
    let described = document["components"]["schemas"]["Problem"]["properties"]["code"]["enum"].as_array();
    let described: BTreeSet<&str> = described.unwrap().iter().map(|code| code.as_str().unwrap()).collect();
    assert_eq!(described, in_code);
    let tables: String = api_chapters().lines().filter(|line| line.starts_with('|')).collect();
    for code in in_code {
        assert!(
            tables.contains(&format!("`{code}`")),
            "{code} is in no table of docs/api"
        );
    }
}

#[tokio::test]
async fn the_data_of_every_kind_of_change_is_typed() {
    let document = contract::document().await;
    let choices = document["components"]["schemas"]["BusChange"]["anyOf"][0]["oneOf"]
        .as_array()
        .unwrap();
    let typed: BTreeSet<&str> = choices
        .iter()
        .filter_map(|choice| choice["properties"]["event"]["const"].as_str())
        .collect();
    let all: BTreeSet<&str> = ChangeKind::ALL.iter().map(|kind| kind.name()).collect();
    assert_eq!(typed, all);
}

#[tokio::test]
async fn the_page_shows_everything_and_fetches_nothing() {
    let node = Node::new();
    let page = node.get("/docs").await.expect(200);
    assert_eq!(page.header("content-type"), "text/html; charset=utf-8");
    assert!(page.header("content-security-policy").starts_with("default-src 'none'"));
    let html = String::from_utf8(page.body.clone()).unwrap();
    let values = |after: &str| -> BTreeSet<&str> {
        html.split(after)
            .skip(1)
            .map(|rest| rest.split('"').next().unwrap())
            .collect()
    };
    let (articles, ids) = (values("<article id=\""), values("id=\""));
    let document = contract::document().await;
    for (method, path, operation) in operations(document) {
        let id = operation["operationId"].as_str().unwrap();
        assert!(articles.contains(id), "{id}");
        assert!(
            html.contains(&format!("<b>{method}</b> <code>{path}</code>")),
            "{method} {path}"
        );
    }
    for name in document["components"]["schemas"].as_object().unwrap().keys() {
        assert!(ids.contains(format!("schema-{name}").as_str()), "{name}");
    }
    for target in values("href=\"") {
        let inside = target.strip_prefix('#').is_some_and(|id| ids.contains(id));
        assert!(inside || target == "/openapi.json", "{target}");
    }
    for word in ["<script", "src=", "@import", "url("] {
        assert!(!html.contains(word), "{word}");
    }
}
