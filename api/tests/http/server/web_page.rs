//! Tests the web page that every node serves.

use std::io::Read;

use flate2::read::GzDecoder;

use crate::harness::Node;

/// The content security policy lets the page connect only to nodes, and run only scripts that the node serves.
#[tokio::test]
async fn the_page_has_a_strict_content_security_policy() {
    let node = Node::new();
    let page = node.get("/?utm_source=mail").await.expect(200);
    assert_eq!(page.header("content-type"), "text/html; charset=utf-8");
    let policy = page.header("content-security-policy").to_owned();
    let urls = "http://127.0.0.1:7101 http://127.0.0.1:7102";
    assert!(
        policy.contains("default-src 'none'") && !policy.contains("unsafe"),
        "{policy}"
    );
    let connect = format!("connect-src 'self' {urls} ws://127.0.0.1:7101 ws://127.0.0.1:7102;");
    assert!(policy.contains(&connect), "{policy}");
    let html = String::from_utf8(page.body).unwrap();
    assert!(
        html.contains(&format!(r#"name="quorate-nodes" content="{urls}""#)),
        "{html}"
    );
    // The node also serves every asset that the page refers to.
    let parts = html.split(['"']).filter(|text| text.starts_with("page/"));
    let mut count = 0;
    for part in parts {
        node.get(&format!("/{part}")).await.expect(200);
        count += 1;
    }
    assert_eq!(count, 5);
}

#[tokio::test]
async fn the_licences_of_the_page_are_served_as_text() {
    let node = Node::new();
    let licences = node.get("/page/licences.txt").await.expect(200);
    assert_eq!(licences.header("content-type"), "text/plain; charset=utf-8");
    assert_eq!(licences.body, include_bytes!("../../../web/dist/licences.txt"));
}

#[tokio::test]
async fn a_file_is_compressed_on_request_and_sent_only_once() {
    let node = Node::new();
    let get = async |headers: &[(&str, &str)]| node.send_empty("GET", "/page/worker.js", headers).await;
    let plain = get(&[("accept-encoding", "gzip;q=0")]).await.expect(200);
    assert_eq!(plain.header("service-worker-allowed"), "../");
    let packed = get(&[("accept-encoding", "br, gzip")]).await.expect(200);
    assert_eq!(packed.header("content-encoding"), "gzip");
    let mut unpacked = Vec::new();
    GzDecoder::new(&packed.body[..]).read_to_end(&mut unpacked).unwrap();
    assert_eq!(unpacked, plain.body);
    get(&[("if-none-match", packed.header("etag"))]).await.expect(304);
    let other = node.get("/page/app.js").await.expect(200);
    get(&[("if-none-match", other.header("etag"))]).await.expect(200);
}
