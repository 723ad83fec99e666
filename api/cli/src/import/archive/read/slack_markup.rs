//! Reads the formatting of a Slack message. Its rich text states the formatting exactly. Bots and old messages have
//! only a text with signs.

use quorate_names::standard_emoji;
use serde_json::Value;

use super::slack_text::{resolve, rich_text, unescape};
use crate::import::archive::json::Fields;
use crate::import::archive::model::Export;
use crate::import::archive::text::{reaction_key, with_emoji};
use crate::import::markup::signs::{self, Dialect};
use crate::import::markup::{Form, Piece};

pub(super) fn from_signs(export: &mut Export, markup: &str) -> Vec<Piece> {
    let mut pieces = signs::read(markup, Dialect::Slack, &mut |rest, is_code| {
        reference(export, rest, is_code)
    });
    for piece in pieces.iter_mut().filter(|piece| piece.style.form == Form::Words) {
        piece.text = with_emoji(&piece.text);
    }
    pieces
}

/// Reads the entity or the `<target|label>` at the start of `rest`.
fn reference(export: &mut Export, rest: &str, is_code: bool) -> Option<(usize, Piece)> {
    if let Some(entity) = ["&lt;", "&gt;", "&amp;"]
        .into_iter()
        .find(|entity| rest.starts_with(*entity))
    {
        return Some((entity.len(), Piece::words(&unescape(entity))));
    }
    let (inner, _) = rest.strip_prefix('<')?.split('<').next()?.split_once('>')?;
    let mut piece = resolve(export, inner);
    // Slack also makes links of the host names in code.
    if is_code {
        (piece.style.link, piece.channel) = (None, None);
    }
    Some((inner.len() + 2, piece))
}

/// Returns `None` unless all blocks are rich text.
pub(super) fn from_rich_text(export: &mut Export, blocks: &[Value]) -> Option<Vec<Piece>> {
    if blocks.is_empty() || blocks.iter().any(|block| block["type"] != "rich_text") {
        return None;
    }
    let (mut pieces, mut depth_max) = (Vec::new(), 0_u64);
    for part in blocks.iter().flat_map(|block| block["elements"].list()) {
        let start = pieces.len();
        if part["type"] == "rich_text_list" {
            // In Markdown, an item that skips a level is code.
            let depth = depth_max.min(part["indent"].as_u64().unwrap_or_default());
            add_list(export, &mut pieces, part, &"    ".repeat(depth as usize));
            depth_max = depth + 1;
        } else {
            add_section(export, &mut pieces, part);
            depth_max = 0;
        }
        for piece in &mut pieces[start..] {
            piece.style.is_quoted = part["type"] == "rich_text_quote" || part["border"] == 1;
        }
    }
    Some(pieces)
}

fn add_list(export: &mut Export, pieces: &mut Vec<Piece>, list: &Value, indent: &str) {
    let offset = list["offset"].as_u64().unwrap_or_default();
    for (item, number) in list["elements"].list().iter().zip(1..) {
        let marker = match list["style"].text() {
            "ordered" => format!("{indent}{}. ", offset.saturating_add(number)),
            _ => format!("{indent}- "),
        };
        pieces.push(Piece::new(&marker, Form::Markdown));
        add_section(export, pieces, item);
    }
}

/// Adds a paragraph, a quote or a code block, and ends its line.
fn add_section(export: &mut Export, pieces: &mut Vec<Piece>, section: &Value) {
    let is_block = section["type"] == "rich_text_preformatted";
    for element in section["elements"].list() {
        let has = |name: &str| !is_block && element["style"][name] == true;
        let markup = rich_text(element);
        let mut piece = match (element["type"].text(), reference(export, &markup, is_block)) {
            ("emoji", _) => {
                let name = element["name"].text();
                if let Some(emoji) = emoji_by_code_points(element["unicode"].text())
                    && standard_emoji(name).is_none()
                {
                    export.emoji_names.insert(name.to_owned(), emoji);
                }
                let tone = element["skin_tone"].id().map(|tone| format!("::skin-tone-{tone}"));
                Piece::words(&reaction_key(&format!("{name}{}", tone.unwrap_or_default())))
            }
            (_, Some((bytes, piece))) if bytes == markup.len() => piece,
            _ => Piece::words(&unescape(&markup)),
        };
        piece.style.is_bold = has("bold");
        piece.style.is_italic = has("italic") || has("underline");
        piece.style.is_struck = has("strike");
        if is_block {
            piece.style.form = Form::Block(section["language"].text().to_owned());
        } else if has("code") {
            piece.style.form = Form::Code;
        }
        pieces.push(piece);
    }
    if is_block || pieces.last().is_none_or(|last| !last.text.ends_with('\n')) {
        pieces.push(Piece::words("\n"));
    }
}

/// Returns the emoji with these code points, such as `1f1e9-1f1ea`, without its skin tone.
fn emoji_by_code_points(points: &str) -> Option<&'static emojis::Emoji> {
    let sign = |point| char::from_u32(u32::from_str_radix(point, 16).ok()?);
    let emoji = emojis::get(&points.split('-').map(sign).collect::<Option<String>>()?)?;
    Some(emoji.with_skin_tone(emojis::SkinTone::Default).unwrap_or(emoji))
}
