//! Converts the text of a Telegram message, and what it holds besides text and files. Each recursion is bounded,
//! because the JSON parser limits the nesting.

use serde_json::Value;

use crate::import::archive::json::Fields;
use crate::import::archive::model::Export;
use crate::import::archive::text::{Text, forwarded, join};
use crate::import::markup::{Form, can_link};

/// The fields of a block that hold text for the reader, in the order in which they are shown.
const TEXTS: [&str; 9] = [
    "title",
    "author",
    "text",
    "description",
    "formula",
    "url",
    "blocks",
    "items",
    "credit",
];

pub(super) fn convert(export: &mut Export, message: &Value) -> Text {
    let mut lines = Vec::new();
    add_details(export, &mut lines, message);
    lines.push(inline(export, &message["text"]));
    add_block(export, &mut lines, &message["rich_message"]);
    for button in message["inline_bot_buttons"].list().iter().flat_map(Fields::list) {
        let url = if button["type"] == "url" {
            button["data"].text()
        } else {
            ""
        };
        lines.push(Text::from(&*format!("[{}]", join(&[button["text"].text(), url], " "))));
    }
    // The origin is null if its account was deleted.
    let label = message.get("forwarded_from").map(|origin| forwarded(origin.text()));
    Text::join([Text::from(&*label.unwrap_or_default()), Text::join(lines, "\n")], " ")
}

/// Converts a string, an entity, or a list of those. The entities of a rich message contain others.
fn inline(export: &mut Export, value: &Value) -> Text {
    let mut text = Text::from(value.text());
    for part in value.list() {
        text.append(inline(export, part));
    }
    if value.is_object() {
        let inner = inline(export, value.get("text").unwrap_or(&value["source"]));
        let words = || inner.render(|_| "");
        let urls = [
            &value["href"],
            &value["button"]["url"],
            &value["email"],
            &value["phone"],
        ];
        match (value["user_id"].id(), urls.into_iter().find_map(Value::as_str)) {
            (Some(id), _) => text.mention(export.person(&format!("user{id}"), &words(), &words())),
            (_, Some(url)) if url != words() => {
                text.append(linked(inner, url));
            }
            _ => text.append(styled(inner, value)),
        }
    }
    text
}

fn linked(mut label: Text, url: &str) -> Text {
    let is_link = can_link(url) && !label.is_blank();
    let mut pieces = label.pieces();
    for piece in &mut pieces {
        piece.style.link = Some(url.to_owned());
    }
    label.push(&format!(" ({url})"));
    if is_link { label.with_pieces(pieces) } else { label }
}

fn styled(text: Text, entity: &Value) -> Text {
    match entity["type"].text() {
        "bold" => text.styled(|style| style.is_bold = true),
        "italic" | "underline" => text.styled(|style| style.is_italic = true),
        "strikethrough" => text.styled(|style| style.is_struck = true),
        "blockquote" => text.styled(|style| style.is_quoted = true),
        "code" => text.styled(|style| style.form = Form::Code),
        "pre" => text.styled(|style| style.form = Form::Block(entity["language"].text().to_owned())),
        _ => text,
    }
}

/// Adds the texts and URLs of a block of any type, and of all that it contains.
fn add_block(export: &mut Export, lines: &mut Vec<Text>, block: &Value) {
    for child in block.list() {
        add_block(export, lines, child);
    }
    for (name, value) in block.ordered(&TEXTS) {
        match name {
            "cells" => {
                let cells = value.list().iter().map(|cell| inline(export, cell));
                let mut row = Text::default();
                for (index, cell) in cells.enumerate() {
                    row.push(if index == 0 { "" } else { " | " });
                    row.append(cell);
                }
                lines.push(row);
            }
            "geo" => lines.push(geo_uri(value)),
            "blocks" | "items" => add_block(export, lines, value),
            // The caption of a quote is an entity. Other captions have a text and a credit.
            _ if TEXTS.contains(&name) || name == "caption" && value["type"].is_string() => {
                lines.push(inline(export, value));
            }
            _ => add_block(export, lines, value),
        }
    }
}

/// Describes an event, a poll, a checklist, an invoice, a place, a contact or a game.
fn add_details(export: &mut Export, lines: &mut Vec<Text>, message: &Value) {
    if let Some(action) = message["action"].as_str() {
        let mut objects = vec![message["title"].text(), message["new_title"].text()];
        objects.extend(message["members"].list().iter().map(Fields::text));
        lines.push(Text::from(&*join(
            &[action.replace('_', " "), join(&objects, ", ")],
            ": ",
        )));
    }
    let (poll, checklist) = (&message["poll"], &message["todo_list"]);
    lines.extend([&poll["question"], &checklist["title"]].map(|title| inline(export, title)));
    // An event that adds tasks to a checklist has `items`.
    for answer in [&poll["answers"], &checklist["answers"], &message["items"]]
        .into_iter()
        .flat_map(Fields::list)
    {
        let mut line = Text::from("- ");
        line.append(inline(export, &answer["text"]));
        line.push(
            &answer["voters"]
                .id()
                .map(|votes| format!(" ({votes})"))
                .unwrap_or_default(),
        );
        lines.push(line);
    }
    // Some versions write the invoice as a string that contains JSON.
    let invoice = &message["invoice_information"];
    let parsed: Option<Value> = serde_json::from_str(invoice.text()).ok();
    add_block(export, lines, parsed.as_ref().unwrap_or(invoice));
    lines.push(geo_uri(&message["location_information"]));
    let contact = ["first_name", "last_name", "phone_number"].map(|field| message["contact_information"][field].text());
    lines.push(Text::from(&*join(&contact, " ")));
    let fields = ["place_name", "address", "game_title", "game_description", "game_link"];
    lines.extend(fields.map(|field| inline(export, &message[field])));
}

fn geo_uri(point: &Value) -> Text {
    match (point["latitude"].id(), point["longitude"].id()) {
        (Some(latitude), Some(longitude)) => Text::from(&*format!("geo:{latitude},{longitude}")),
        _ => Text::default(),
    }
}
