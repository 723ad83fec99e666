//! Tests the Markdown that the markup of each system becomes. An empty expectation stands for a plain message.

use serde_json::{Value, json};

use super::{System, read};

fn markdown(system: System, files: &[(&str, Value)]) -> String {
    let export = read(system, files).expect("the export is valid");
    let first = export.messages(&export.channels[0]).next();
    let text = first.expect("there is a message").expect("it is readable").text;
    if text.has_markup() {
        text.markdown(|_| "kim", "")
    } else {
        String::new()
    }
}

fn slack(message: Value) -> String {
    markdown(
        System::Slack,
        &[("channels.json", json!([])), ("quay/1970-01-01.json", json!([message]))],
    )
}

#[test]
fn slack_signs() {
    for (text, expected) in [
        ("rm *.log *.tmp ~/a ~/b __init__ a_b_c 2*3*4 **x**\n# y", ""),
        ("count(*), sum(*) a[*] b[*] '*' '*' ^_^ ^_^ -_- -_-", ""),
        ("*a* _b_ ~c~ *_<@U1>_* :tea:", "**a** *b* ~~c~~ ***@kim*** 🍵"),
        (
            "run ```ls\n*a* &lt; :tea: <http://a.test|a.test>``` now",
            "run \n```\nls\n*a* < :tea: a.test\n```\nnow",
        ),
        ("&gt; said\nanswer\n# 1\n7. x", "> said\n\nanswer\n\\# 1\n7\\. x"),
        (
            "<https://a.test?b&amp;c|Map> <https://a.test/_x_/>",
            "[Map](https://a.test?b&c) <https://a.test/_x_/>",
        ),
    ] {
        assert_eq!(slack(json!({"text": text})), expected);
    }
}

#[test]
fn slack_rich_text_decides_over_signs() {
    let part = |kind: &str, text: &str| json!({"type": format!("rich_text_{kind}"), "elements": [{"type": "text", "text": text}]});
    let rich = |parts: Value| slack(json!({"text": "*a*", "blocks": [{"type": "rich_text", "elements": parts}]}));
    assert_eq!(rich(json!([part("section", "*a*")])), "");
    let mut item = part("section", "b");
    item["elements"][0]["style"] = json!({"bold": true, "code": true});
    let list = json!({"type": "rich_text_list", "style": "ordered", "indent": 2, "elements": [item]});
    assert_eq!(
        rich(json!([
            list,
            part("section", "*a*\n"),
            part("preformatted", "```"),
            part("quote", "c")
        ])),
        "1. **`b`**\n\n\\*a\\*\n````\n```\n````\n> c"
    );
}

#[test]
fn discord_signs() {
    for (text, expected) in [
        (r"a_b_c 2 * 3 ~x~ ||y|| ¯\_(ツ)_/¯ https://a.test/__x__/", ""),
        ("***a*** __b__ ~~c~~ @Jon `@Jon`", "***a*** *b* ~~c~~ @kim `@Jon`"),
        ("```py\nx = 1```\n>>> a\nb", "```py\nx = 1\n```\n> a\n> b"),
        ("# T\n- [a](<https://a.test>)\nb", "# T\n- [a](https://a.test)\n\nb"),
        (r"\*a\*", r"\*a\*"),
    ] {
        let message = json!({"content": text, "mentions": [{"id": "9", "name": "Jon"}]});
        let file = json!({"channel": {"id": "7"}, "messages": [message]});
        assert_eq!(markdown(System::Discord, &[("a.json", file)]), expected);
    }
}

#[test]
fn mattermost_keeps_its_markdown() {
    for (text, expected) in [
        ("a_b_c 2 * 3 <b>\n  C:\\tmp", ""),
        (
            "**@Jon** :tea: https://a.test/@Jon\n\n~~~\n@Jon :tea:\n\n~~~",
            "**@kim** 🍵 https://a.test/@Jon\n\n~~~\n@Jon :tea:\n\n~~~",
        ),
        ("|a|\n|-|\n|b|", "|a|\n|-|\n|b|"),
    ] {
        let lines = json!([{"type": "version"}, {"type": "post", "post": {"user": "jon", "message": text}}]);
        assert_eq!(markdown(System::Mattermost, &[("import.jsonl", lines)]), expected);
    }
}

#[test]
fn telegram_entities() {
    let entities =
        json!([{"type": "bold", "text": "注意："}, "正文 *a*", {"type": "pre", "language": "sh", "text": "ls"}]);
    for (text, expected) in [
        (json!("**a**"), ""),
        (entities, "**注意**：正文 \\*a\\*\n```sh\nls\n```"),
    ] {
        let chat = json!({"type": "private_group", "id": 7, "messages": [{"id": 1, "from_id": "user1", "text": text}]});
        assert_eq!(markdown(System::Telegram(None), &[("result.json", chat)]), expected);
    }
}
