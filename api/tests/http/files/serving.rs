//! Tests downloads: media types, ranges, file names and signed links.

use std::io::Write;

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use quorate_api::ApiConfig;
use quorate_state_machine::Command;
use serde_json::json;

use super::{ANN, BOB, upload};
use crate::harness::Node;

#[tokio::test]
async fn media_is_served_inline_and_everything_else_as_an_attachment() {
    let node = Node::with_fixtures().await;
    let padded = |head: &[u8]| [head, &[0; 300]].concat();
    for (bytes, media_type, how) in [
        (
            b"<!DOCTYPE html><script>1</script>".to_vec(),
            "text/plain",
            "attachment",
        ),
        (
            b"<?xml version='1.0'?><svg onload='1'/>".to_vec(),
            "text/plain",
            "attachment",
        ),
        (
            padded(b"<html><script>1</script>"),
            "application/octet-stream",
            "attachment",
        ),
        (Vec::new(), "application/octet-stream", "attachment"),
        (b"%PDF-1.7\n".to_vec(), "application/pdf", "attachment"),
        (
            padded(b"\x1a\x45\xdf\xa3\x42\x82\x84webm\x86\x86A_OPUS"),
            "audio/webm",
            "inline",
        ),
        (
            padded(b"\x1a\x45\xdf\xa3\x42\x82\x84webm\x86\x86A_OPUS\x86\x85V_VP8"),
            "video/webm",
            "inline",
        ),
        (
            padded(b"\0\0\0\x1cftypiso5hdlr\0\0\0\0\0\0\0\0soun"),
            "audio/mp4",
            "inline",
        ),
        (padded(b"\0\0\0\x1cftypisom"), "video/mp4", "inline"),
        (
            padded(&[&b"OggS"[..], &[0; 24], b"OpusHead"].concat()),
            "audio/ogg",
            "inline",
        ),
    ] {
        let (path, file) = upload(&node, bytes.clone()).await;
        assert_eq!(file["type"], media_type);
        let reply = node.get(&path).await.expect(200);
        assert!(reply.header("content-type").starts_with(media_type));
        assert_eq!(reply.header("content-disposition"), how);
        assert_eq!(reply.header("x-content-type-options"), "nosniff");
        assert!(reply.header("content-security-policy").starts_with("sandbox;"));
        assert_eq!(reply.body, bytes);
    }
}

#[tokio::test]
async fn office_documents_get_their_type_whatever_the_order_of_their_parts() {
    const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
    const DOCX: &str = "application/vnd.openxmlformats-officedocument.wordprocessingml.document";
    let node = Node::with_fixtures().await;
    let zip = |entries: &[(&str, usize)]| {
        let mut zip = zip::ZipWriter::new_stream(Vec::new());
        let options = zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
        for (name, bytes) in entries {
            zip.start_file(*name, options).unwrap();
            zip.write_all(&vec![b'x'; *bytes]).unwrap();
        }
        zip.finish().unwrap().into_inner()
    };
    let compound = |stream: &str| {
        let name: Vec<u8> = stream.encode_utf16().flat_map(u16::to_le_bytes).collect();
        [b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", &[0; 632][..], &name, &[0; 400]].concat()
    };
    let sheet = zip(&[
        ("_rels/.rels", 9),
        ("docProps/app.xml", 9),
        ("docProps/core.xml", 9),
        ("xl/workbook.xml", 9),
    ]);
    let late = zip(&[("docProps/thumbnail.jpeg", 300_000), ("word/document.xml", 9)]);
    for (bytes, name, media_type) in [
        (sheet.clone(), "budget", XLSX),
        (sheet, "budget.XLSM", "application/vnd.ms-excel.sheet.macroenabled.12"),
        (
            zip(&[("[Content_Types].xml", 9), ("word/document.xml", 9)]),
            "letter.html",
            DOCX,
        ),
        (late, "letter.docx", DOCX),
        (zip(&[("word/list.txt", 9)]), "games.zip", "application/zip"),
        (zip(&[("notes/word/a.txt", 9)]), "notes.xls", "application/zip"),
        (compound("Workbook"), "budget", "application/vnd.ms-excel"),
        (compound("Workbooks"), "setup.msi", "application/x-ole-storage"),
        (compound(""), "talk.ppt", "application/vnd.ms-powerpoint"),
        (b"{\\rtf1 Dear Ann}".to_vec(), "letter", "application/rtf"),
        (b"<script>1</script>".to_vec(), "letter.docx", "text/plain"),
    ] {
        let made = node.send("POST", &format!("/v1/files?name={name}"), &[], bytes).await;
        assert_eq!(made.expect(201).json()["type"], media_type, "{name}");
    }
}

#[tokio::test]
async fn a_file_name_is_sanitized_in_the_header() {
    let node = Node::with_fixtures().await;
    let made = node
        .send("POST", "/v1/files?name=%E8%8C%B6%22;%E2%80%AEa.txt", &[], "tea")
        .await;
    assert_eq!(
        node.get(made.header("location")).await.header("content-disposition"),
        "attachment; filename=\"____a.txt\"; filename*=UTF-8''%E8%8C%B6%22%3B_a.txt"
    );
}

#[tokio::test]
async fn ranges_and_tags() {
    const ALL: &str = "0123456789";
    let node = Node::with_fixtures().await;
    let (path, file) = upload(&node, ALL).await;
    let tag = file["digest"].to_string();
    let head = node.send_empty("HEAD", &path, &[]).await.expect(200);
    assert_eq!((head.header("content-length"), head.header("etag")), ("10", &*tag));
    node.send_empty("GET", &path, &[("if-none-match", &format!("\"1\", W/{tag}"))])
        .await
        .expect(304);
    node.send_empty("GET", &path, &[BOB, ("if-none-match", &tag)])
        .await
        .expect(403);
    // `HEAD` reads one byte, to learn whether the content is lost. The other two read nothing.
    let requested = node.replica.files.requested_ranges.lock().unwrap().clone();
    assert!(matches!(&requested[..], [range] if *range == (0..1)), "{requested:?}");
    for (range, if_range, status, part, body) in [
        ("bytes=2-4", &*tag, 206, "bytes 2-4/10", "234"),
        ("bytes=8-99", &tag, 206, "bytes 8-9/10", "89"),
        ("bytes=-3", &tag, 206, "bytes 7-9/10", "789"),
        ("bytes=0-", &tag, 206, "bytes 0-9/10", ALL),
        ("bytes=2-4", "\"1\"", 200, "", ALL),
        ("bytes=0-1,4-5", &tag, 200, "", ALL),
        ("bytes=4-2", &tag, 200, "", ALL),
    ] {
        let reply = node
            .send_empty("GET", &path, &[("range", range), ("if-range", if_range)])
            .await
            .expect(status);
        assert_eq!((reply.header("content-range"), &*reply.body), (part, body.as_bytes()));
    }
    let beyond = node
        .send_empty("GET", &path, &[("range", "bytes=10-")])
        .await
        .expect(416);
    assert_eq!(beyond.header("content-range"), "bytes */10");
}

#[tokio::test]
async fn a_link_covers_one_file_until_it_expires_or_its_creator_loses_access() {
    let node = Node::with_fixtures().await;
    let (other_path, other) = upload(&node, "tea").await;
    let (path, file) = upload(&node, "tea").await;
    let Command::AddFile(added) = node.replica.writes.lock().unwrap().pop().unwrap().0.command else {
        panic!("the last write was an upload");
    };
    node.post(
        "/v1/rooms/hall/messages",
        json!({"text": "", "files": [file["id"], other["id"]]}),
    )
    .await
    .expect(201);
    let before = node.replica.state();
    let link = node
        .send_empty("POST", &format!("{path}/link"), &[BOB])
        .await
        .expect(200)
        .json();
    assert!(node.replica.state() == before);
    let url = link["url"].as_str().unwrap();

    let mut config = ApiConfig::default();
    config.accounts.enforced = true;
    let another = Node::with_replica(node.replica.clone(), config);
    another.get(&path).await.expect(401);
    assert_eq!(another.get(url).await.expect(200).body, b"tea");
    for changed in [
        url.replace(&path, &other_path),
        url.replace("=2.", "=1."),
        url.replace("=2.", "=2.1"),
    ] {
        another.get(&changed).await.expect(403);
    }
    for (signed, status) in [("2.99999999999", 200), ("2.1000000000", 403)] {
        let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &added.link_key.0), signed.as_bytes());
        another
            .get(&format!("{path}?link={signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
            .await
            .expect(status);
    }
    node.send_empty("DELETE", "/v1/rooms/hall/messages/1", &[])
        .await
        .expect(204);
    another.get(url).await.expect(403);
    node.send_empty("GET", &path, &[ANN]).await.expect(200);
}
