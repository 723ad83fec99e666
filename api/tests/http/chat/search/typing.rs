//! Tests that search finds what people type: other keyboards, signs, emoji, beginnings of words and names of files.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use quorate_api::Replica;
use serde_json::{Value, json};

use super::{NOTHING, change, found, say_all};
use crate::harness::{Node, with_timeout};

async fn find(node: &Node, query: &str) -> Vec<String> {
    let query = utf8_percent_encode(query, NON_ALPHANUMERIC);
    found(node, "root", &format!("{query}&limit=500")).await
}

/// Sends the texts without their brackets. Each query must find its own text and no other.
async fn check(hits: &[(&str, &str)], others: &[&str]) {
    let node = Node::with_fixtures().await;
    let texts = hits.iter().map(|(_, text)| text).chain(others);
    say_all(&node, "hall", texts.map(|text| text.replace(['[', ']'], ""))).await;
    for (query, text) in hits {
        assert_eq!(find(&node, query).await, [*text], "{query}");
    }
}

#[tokio::test]
async fn letters_match_whichever_keyboard_typed_them() {
    let hits = [
        ("\u{643}\u{648}\u{686}\u{643}", "[\u{6a9}\u{648}\u{686}\u{6a9}]"),
        ("\u{639}\u{644}\u{6cc}", "[\u{639}\u{644}\u{64a}]"),
        ("مستشفي", "[مستشفى]"),
        ("قهوه", "[قهوة]"),
        ("\u{634}\u{647}\u{631}", "[\u{634}\u{6c1}\u{631}]"),
        ("احمد الله", "[أحمد] [ٱلله]"),
        ("جميل", "[جمـــيل]"),
        ("45 ६७ 89", "[٤٥] [۶۷] [๘๙]"),
        ("thorsdottir gudrun", "[Guðrún] [Þórsdóttir]"),
        ("GROẞ", "[gross]"),
        ("м'ясо", "[мʼясо]"),
        ("らーめん", "[ラーメン]"),
        ("जरूर", "[ज\u{93c}रूर]"),
        ("അവന\u{d4d}\u{200d}", "[അവ\u{d7b}]"),
        ("password", "[pass\u{2060}\u{200e}word]"),
        ("ភាសាខ្មែរ", "[ភាសា\u{200b}ខ្មែរ]"),
        ("ท\u{e4d}\u{e32}งาน", "[ท\u{e33}งาน]"),
        ("نان\u{60c}پنیر", "[پنیر] و [نان]"),
        ("left", "[left]\u{200b}right"),
    ];
    check(&hits, &["حميل", "54", "らーぬん"]).await;
}

#[tokio::test]
async fn signs_and_emoji_are_words() {
    let wales = "🏴\u{e0067}\u{e0062}\u{e0077}\u{e006c}\u{e0073}\u{e007f}";
    let hits = [
        ("g++", "with [g++]-13"),
        ("C++", "学习[Ｃ＋＋]17"),
        ("j++6", "[J++6], not J 6"),
        ("notepad+++crash", "[Notepad++] had a [crash]"),
        ("f#", "in [F♯]."),
        ("b+", "blood group [B+]"),
        ("plan+z+works", "[z] [works], says the [plan]"),
        ("two++blanks+", "[blanks] [two]"),
        ("\"issue 12\"", "see [issue#12]"),
        ("vim", "[vim]++"),
        ("⌛", "wait[⌛\u{fe0f}]"),
        ("‼\u{fe0f}", "now[‼]"),
        ("ℹ", "[ℹ\u{fe0f}] note"),
        ("7\u{20e3}", "1\u{fe0f}\u{20e3}[7\u{fe0f}\u{20e3}]"),
        ("#\u{fe0f}\u{20e3}", "key[#\u{fe0f}\u{20e3}]"),
        ("🇪🇸", "🇫🇷[🇪🇸]"),
        (wales, &format!("[{wales}]")),
    ];
    check(&hits, &["g f b c notepad crash", "a b+c", "i 7", "🇩🇪🇸🇪", "🏴"]).await;
}

#[tokio::test]
async fn a_star_finds_words_by_their_beginning() {
    let hits = [
        ("INVOI*", "two [Invoices]"),
        ("cre* bru*", "[brûlée], [crème]"),
        ("\"green te*\"", "[green teapot]"),
        ("apt-g*", "[apt-get]"),
        ("οδος*", "[οδοστρωτήρας]"),
        ("שלום*", "[שלומות]"),
        ("서우*", "[서울]"),
    ];
    check(&hits, &["reinvoice", "tea green", "greenish tea", "get apt", "cream"]).await;

    let node = Node::with_fixtures().await;
    let many = (0..300).map(|n| (0..20).map(|m| format!("x{n}y{m} ")).collect());
    say_all(&node, "hall", many).await;
    assert_eq!(find(&node, "x*").await.len(), 300);
    assert_eq!(find(&node, "x29*").await.len(), 11);
    assert_eq!(find(&node, "*").await, NOTHING);
}

async fn send_files(node: &Node, text: &str, names: &[&str]) -> Vec<Value> {
    let mut files = Vec::new();
    for name in names {
        let path = format!("/v1/files?name={}", utf8_percent_encode(name, NON_ALPHANUMERIC));
        files.push(node.send("POST", &path, &[], "bytes").await.expect(201).json()["id"].clone());
    }
    change(
        node,
        "POST",
        "rooms/hall/messages",
        json!({"text": text, "files": files}),
    )
    .await;
    files
}

#[tokio::test]
async fn a_message_is_found_by_the_names_of_its_files() {
    let node = Node::with_fixtures().await;
    send_files(&node, "", &["Re\u{301}sume\u{301}_2031.docx"]).await;
    send_files(&node, "the budget", &["a.txt", "q3.xlsx"]).await;
    for (query, expected) in [
        ("résumé", "[Re\u{301}sume\u{301}]_2031.docx"),
        ("resume_2031.docx", "[Re\u{301}sume\u{301}_2031.docx]"),
        ("budget", "the [budget]"),
        ("budget xls*", "the [budget]\na.txt\nq3.[xlsx]"),
    ] {
        assert_eq!(find(&node, query).await, [expected], "{query}");
    }
}

#[tokio::test]
async fn the_names_of_deleted_and_redacted_files_leave_the_disk() {
    for is_redacted in [false, true] {
        let node = Node::with_fixtures().await;
        let files = send_files(&node, "tea", &["пароль.txt"]).await;
        let index = node.replica.index(u64::MAX, |_| ());
        let is_on_disk = || super::index::is_on_disk(index.dir(), "арол");
        assert_eq!(find(&node, "пароль").await.len(), 1);
        assert!(is_on_disk());
        let path = match is_redacted {
            true => "rooms/hall/messages/1".to_owned(),
            false => format!("files/{}", files[0].as_str().unwrap()),
        };
        change(&node, "DELETE", &path, json!({})).await;
        assert_eq!(find(&node, "пароль").await, NOTHING);
        let revision = node.replica.status().position.revision;
        with_timeout(index.search().erase_deleted(revision)).await;
        assert!(!is_on_disk());
        assert_eq!(find(&node, "tea").await.len(), usize::from(!is_redacted));
    }
}

#[tokio::test]
async fn a_form_may_encode_a_space_as_a_plus() {
    let node = Node::with_fixtures().await;
    let texts = ["plan b is for next week", "vitamin c 🍊", "tea", "C++"];
    say_all(&node, "hall", texts.map(str::to_owned)).await;
    for (query, expected) in [
        ("plan+b+%22next+week%22", texts[0]),
        ("vitamin+c+%F0%9F%8D%8A", texts[1]),
        ("tea++", texts[2]),
        ("c%2B%2B+", texts[3]),
    ] {
        let found = found(&node, "root", query).await;
        let texts = Vec::from_iter(found.iter().map(|text| text.replace(['[', ']'], "")));
        assert_eq!(texts, [expected], "{query}");
    }
}
