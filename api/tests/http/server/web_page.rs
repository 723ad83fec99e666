//! Tests the web page that every node serves.

use crate::harness::Node;

/// The content security policy lets the page connect only to nodes, and run only scripts that the node serves.
#[tokio::test]
async fn the_page_has_a_strict_content_security_policy() {
    let node = Node::new();
    let page = node.get("/").await.expect(200);
    assert_eq!(page.header("content-type"), "text/html; charset=utf-8");
    let policy = page.header("content-security-policy").to_owned();
    let urls = "http://127.0.0.1:7101 http://127.0.0.1:7102";
    assert!(
        policy.contains("default-src 'none'") && !policy.contains("unsafe"),
        "{policy}"
    );
    assert!(policy.contains(&format!("connect-src 'self' {urls};")), "{policy}");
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
    assert_eq!(count, 3);
}
