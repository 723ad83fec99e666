//! Fetches from sites that the tests start.

use std::io::Read;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::response::AppendHeaders;
use flate2::Compression;
use flate2::read::GzEncoder;
use http::{HeaderMap, StatusCode, Uri};
use tokio::net::TcpListener;

use super::*;

type Answer = (u16, Vec<(&'static str, String)>, Vec<u8>);

struct Site {
    url: String,
    paths: Arc<Mutex<Vec<String>>>,
}

impl Site {
    /// `answer` gets the path and the cookies.
    async fn start(host: &str, answer: impl Fn(&str, &str) -> Answer + Clone + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind((host, 0)).await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let paths = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&paths);
        let handler = move |uri: Uri, headers: HeaderMap| {
            seen.lock().unwrap().push(uri.path().to_owned());
            let cookies = headers.get("cookie").map_or("", |it| it.to_str().unwrap());
            let (status, headers, body) = answer(uri.path(), cookies);
            let (status, body) = (StatusCode::from_u16(status).unwrap(), axum::body::Body::from(body));
            std::future::ready((status, AppendHeaders(headers), body))
        };
        tokio::spawn(axum::serve(listener, Router::new().fallback(handler)).into_future());
        Self { url, paths }
    }

    async fn fetch(&self, fetcher: &Fetcher, path: &str) -> Result<LinkPreview, String> {
        self.paths.lock().unwrap().clear();
        Box::pin(fetcher.fetch(&format!("{}{path}", self.url))).await
    }

    fn paths(&self) -> String {
        self.paths.lock().unwrap().join(" ")
    }
}

fn fetcher() -> Fetcher {
    Fetcher::new(&["127.0.0.1/32".parse().unwrap()], None)
}

fn answer(status: u16, headers: &[(&'static str, &str)], body: impl Into<Vec<u8>>) -> Answer {
    let headers = headers.iter().map(|(name, value)| (*name, (*value).to_owned()));
    (status, headers.collect(), body.into())
}

fn page(body: impl Into<Vec<u8>>) -> Answer {
    answer(200, &[], body)
}

fn gzipped(body: impl AsRef<[u8]>) -> Answer {
    let (mut packed, mut encoder) = (Vec::new(), GzEncoder::new(body.as_ref(), Compression::fast()));
    encoder.read_to_end(&mut packed).unwrap();
    answer(200, &[("content-encoding", "GZIP")], packed)
}

fn refresh_to(address: &str) -> String {
    format!("<meta http-equiv=Refresh content='0;URL={address}'>")
}

fn oembed_at(address: &str) -> String {
    format!("<title>Shell</title><link rel=alternate type=application/json+oembed href='{address}'>")
}

fn png() -> Vec<u8> {
    let mut out = Cursor::new(Vec::new());
    RgbaImage::new(2, 2).write_to(&mut out, ImageFormat::Png).unwrap();
    out.into_inner()
}

#[tokio::test]
async fn redirects_of_all_kinds_share_one_bound_and_the_cookies_of_one_fetch() {
    let site = Site::start("127.0.0.1", |path, cookies| match (path, cookies) {
        ("/a", "") => answer(
            302,
            &[("location", "/b"), ("set-cookie", "k=1"), ("set-cookie", "l=2")],
            "",
        ),
        ("/b", _) => answer(200, &[("refresh", "0; url=/c"), ("content-type", "text/plain")], ""),
        ("/c", "k=1; l=2") => answer(200, &[("refresh", "1"), ("set-cookie", "m=3")], ""),
        ("/c", _) => page(refresh_to("d")),
        ("/d", _) => answer(307, &[("location", "/a")], ""),
        ("/a", "k=1; l=2; m=3") => page("<title>Tea</title><meta http-equiv=refresh content=5>"),
        ("/live", _) => answer(
            200,
            &[("refresh", "5"), ("set-cookie", &format!("n={cookies}."))],
            "<title>Live</title>",
        ),
        _ => page(refresh_to("/a")),
    });
    let (site, fetcher) = (site.await, fetcher());
    for _ in 0..2 {
        assert_eq!(site.fetch(&fetcher, "/a").await.unwrap().title, "Tea");
        assert_eq!(site.paths(), "/a /b /c /c /d /a");
    }
    assert_eq!(site.fetch(&fetcher, "/live").await.unwrap().title, "Live");
    assert_eq!(
        site.fetch(&fetcher, "/one-more").await.unwrap_err(),
        "too many redirects"
    );
}

#[tokio::test]
async fn a_redirect_in_a_page_never_makes_the_preview_worse() {
    // The path lists the pages that lead to each other.
    let site = Site::start("127.0.0.1", |path, _| {
        let (name, rest) = path[1..].split_once('/').unwrap_or((&path[1..], ""));
        let head = match name {
            "zip" => return answer(200, &[("content-type", "application/zip")], "PK"),
            "png" => return answer(200, &[("content-type", "image/png")], png()),
            "gone" => return answer(404, &[], ""),
            "data" => return page(r#"{"title":"data"}"#),
            "card" | "other" => format!("<meta property=og:title content={name}>"),
            "part" => "<title>part</title><meta property=og:description content=a>".to_owned(),
            "video" => oembed_at("/data"),
            "empty" => String::new(),
            _ => format!("<title>{name}</title>"),
        };
        match rest {
            "" => page(head),
            _ => page(format!("{head}<meta http-equiv=refresh content='5;url=/{rest}'>")),
        }
    });
    let (site, fetcher) = (site.await, fetcher());
    for (path, title) in [
        ("/card/login", "card"),
        ("/card/wait/login", "card"),
        ("/card/png", "card"),
        ("/card/other", "other"),
        ("/part/login", "part"),
        ("/video/login", "data"),
        ("/wait/card", "card"),
        ("/wait/tea", "tea"),
        ("/wait/png", "png"),
        ("/tea/zip", "tea"),
        ("/tea/gone", "tea"),
        ("/tea/empty", "tea"),
        ("/wait/tea/empty/zip", "tea"),
    ] {
        assert_eq!(site.fetch(&fetcher, path).await.unwrap().title, title, "{path}");
    }
}

#[tokio::test]
async fn redirects_share_the_budget_for_unpacking_and_the_picture_has_its_own() {
    // This uses up more than half of a budget.
    let costly = |body: &[u8]| {
        let (status, headers, packed) = gzipped(body);
        let empty = gzipped("").2;
        (
            status,
            headers,
            [empty.repeat((150 << 10) / empty.len()), packed].concat(),
        )
    };
    let site = Site::start("127.0.0.1", move |path, _| match path {
        "/once" => costly(b"<title>Tea</title><meta property=og:image content=p>"),
        "/p" => costly(&png()),
        _ => costly(refresh_to("/once").as_bytes()),
    });
    let (site, fetcher) = (site.await, fetcher());
    assert!(site.fetch(&fetcher, "/once").await.unwrap().jpeg.is_some());
    assert!(site.fetch(&fetcher, "/twice").await.is_err());
    assert_eq!(site.paths(), "/twice /once");
}

#[tokio::test]
async fn oembed_fills_what_the_page_has_not_written_for_previews() {
    let site = Site::start("127.0.0.1", |path, _| match path {
        "/data" => gzipped(r#"{"title":"Tea &amp; cake","provider_name":"Tube","thumbnail_url":"p","html":"<b>"}"#),
        "/post" => page(r#"{"title":7,"author_name":"Ann","html":"<title>Forged</title>"}"#),
        "/p" => gzipped(png()),
        "/shell" => page(oembed_at("data")),
        "/card" => page(oembed_at("data") + "<meta property=og:title content=Card>"),
        "/full" => page(oembed_at("data") + "<meta property=og:title content=Card><meta name=og:image content=p>"),
        "/untitled" => page(oembed_at("post").replace("Shell", "")),
        "/broken" => page(oembed_at("missing")),
        "/comment" => page(format!("<body>{}", oembed_at("data"))),
        _ => answer(404, &[], ""),
    });
    let (site, fetcher) = (site.await, fetcher());
    for (path, title, name, paths) in [
        ("/shell", "Tea & cake", Some("Tube"), "/shell /data /p"),
        ("/card", "Card", Some("Tube"), "/card /data /p"),
        ("/full", "Card", None, "/full /p"),
        ("/untitled", "Ann", None, "/untitled /post"),
        ("/broken", "Shell", None, "/broken /missing"),
        ("/comment", "Shell", None, "/comment"),
    ] {
        let preview = site.fetch(&fetcher, path).await.unwrap();
        assert_eq!(
            (&*preview.title, preview.site.as_deref(), &*site.paths()),
            (title, name, paths)
        );
        assert_eq!(
            (preview.jpeg.is_some(), preview.description),
            (paths.ends_with("/p"), None)
        );
    }
}

#[tokio::test]
async fn the_bound_on_a_page_counts_unpacked_bytes_across_redirects() {
    let head = |kib: usize, rest: &str| gzipped(format!("<script>{}</script>{rest}", "a".repeat(kib << 10)));
    let site = Site::start("127.0.0.1", move |path, _| match path {
        "/long" => head(600, "<title>Tea</title>"),
        _ => head(600, &refresh_to("/long")),
    });
    let (site, fetcher) = (site.await, fetcher());
    assert_eq!(site.fetch(&fetcher, "/long").await.unwrap().title, "Tea");
    assert_eq!(
        site.fetch(&fetcher, "/twice").await.unwrap_err(),
        "the page has no title"
    );
}

#[tokio::test]
async fn no_further_request_reaches_a_forbidden_address() {
    let forbidden = Site::start("127.0.0.2", |_, _| page("<title>Secret</title>")).await;
    let url = forbidden.url.clone();
    let site = Site::start("127.0.0.1", move |path, _| match path {
        "/header" => answer(200, &[("refresh", &format!("0;{url}"))], ""),
        "/tag" => page(refresh_to(&url)),
        "/noscript" => page(format!("<noscript>{}</noscript>", refresh_to(&url))),
        "/oembed" => page(oembed_at(&url)),
        "/thumbnail" => page(oembed_at("/data")),
        "/data" => page(format!(r#"{{"thumbnail_url":"{url}"}}"#)),
        _ => page(refresh_to(&url) + "<meta property=og:title content=Card>"),
    });
    let (site, fetcher) = (site.await, fetcher());
    for path in ["/header", "/tag", "/noscript"] {
        assert!(
            site.fetch(&fetcher, path)
                .await
                .unwrap_err()
                .contains("--preview-allow")
        );
    }
    for (path, title) in [("/oembed", "Shell"), ("/thumbnail", "Shell"), ("/card", "Card")] {
        assert_eq!(site.fetch(&fetcher, path).await.unwrap().title, title);
    }
    assert_eq!(forbidden.paths(), "");
}
