//! The attributes that say how a message's text is formatted. The rules do not parse Markdown, because a
//! library's version would then decide stored bytes.

use std::borrow::Cow;

use serde_json::json;

use super::node_data::{self, HTML, Parts, Stored};
use super::safe_html;
use crate::accounts::users::patch_attributes_within;
use crate::attributes;
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::engine::version::{APPS_ATTRIBUTES, FORMATTING};
use crate::limits::MESSAGE_ATTRIBUTES_BYTES_MAX;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub enum Dialect {
    GitHub,
    Typed,
    /// Like `Typed`, but no line is taken for a log, because the writer has put logs into code blocks.
    Composed,
}

/// Returns `None` unless the message is Markdown.
pub(crate) fn dialect_of(row: &MessageRow) -> Option<Dialect> {
    let all = row.attributes.as_deref()?;
    attributes::has_pair(all, "format:markdown").then(|| match attributes::has_pair(all, "dialect:typed") {
        true if attributes::has_pair(all, "logs:fenced") => Dialect::Composed,
        true => Dialect::Typed,
        false => Dialect::GitHub,
    })
}

/// Returns the text for a notification or a digest. Some Matrix clients put the words of a spoiler into the body.
pub(crate) fn notified_text(row: &MessageRow) -> Cow<'_, str> {
    match html_of(row).filter(|html| html.contains(safe_html::SPOILER)) {
        Some(html) => Cow::Owned(safe_html::without_spoilers(&html)),
        None => Cow::Borrowed(row.text.as_deref().unwrap_or_default()),
    }
}

/// Returns the sanitised HTML that readers see in place of the text.
pub(crate) fn html_of(row: &MessageRow) -> Option<String> {
    Stored::of(row).html()
}

pub(crate) fn has_html(row: &MessageRow, version: u32) -> bool {
    match version < APPS_ATTRIBUTES {
        true => html_in(row.attributes.as_deref()).is_some(),
        false => html_of(row).is_some(),
    }
}

/// Sets or removes sanitised HTML.
pub(crate) fn set_html(row: &mut MessageRow, html: Option<&str>, version: u32) -> Result<(), Fatal> {
    if version < APPS_ATTRIBUTES {
        row.attributes = with_html(row.attributes.take(), html)?;
        return Ok(());
    }
    let mut parts = Parts::of(row)?;
    parts.set_html(html);
    parts.store(row)
}

/// Decides what the attributes of a new message say about its HTML. Checks have read the text, so only a Matrix event or
/// an import can put HTML in its place. Only admins import, and they own the checks.
pub(super) fn admit_attributes<V: View>(
    context: &Context<'_, V>,
    row: &mut MessageRow,
    is_import: bool,
) -> Result<(), Fatal> {
    if row.attributes.is_none() || context.version < FORMATTING || context.writes_own_events() {
        return Ok(());
    }
    let all = row.attributes.take();
    let imported = decoded_html(all.as_deref().filter(|_| is_import)).map(|html| safe_html::sanitize(&html));
    let imported = imported.filter(|safe| !safe.is_empty());
    if context.version < APPS_ATTRIBUTES {
        row.attributes = with_html(all, imported.as_deref())?;
        return Ok(());
    }
    let mut parts = Parts::new(all)?;
    if imported.is_some() {
        parts.remove_attribute(HTML)?;
        parts.set_html(imported.as_deref());
    }
    parts.store(row)
}

/// Applies the patch of an edit. `row` already has the new text. A new text from `/v1` ends the HTML of the old one.
pub(crate) fn patch_attributes<V: View>(
    context: &Context<'_, V>,
    row: &mut MessageRow,
    before: &MessageRow,
    patch: Patch<String>,
) -> Result<(), Stop> {
    let (is_event, has_new_text) = (context.writes_own_events(), row.text != before.text);
    if context.version < APPS_ATTRIBUTES {
        patch_attributes_within(&mut row.attributes, patch, MESSAGE_ATTRIBUTES_BYTES_MAX)?;
        let has_new_html = html_in(row.attributes.as_deref()) != html_in(before.attributes.as_deref());
        if context.version >= FORMATTING && !is_event && (has_new_text || has_new_html) {
            row.attributes = with_html(row.attributes.take(), None)?;
        }
        return Ok(());
    }
    let (earlier, removes_all) = (Parts::of(row)?, patch == Patch::Remove);
    let mut parts = earlier.clone();
    match patch {
        Patch::Set(text) if is_event => parts.set_html(decoded_html(Some(&text)).as_deref()),
        patch => parts.patch(patch)?,
    }
    if has_new_text && !is_event {
        parts.set_html(None);
    }
    if removes_all {
        // The app expects to find no attributes afterwards.
        parts.store_within(row, 0)?;
    } else if parts != earlier || row.node_data.0.is_none() {
        parts.store(row)?;
    }
    Ok(())
}

/// Returns the attribute as JSON, also if an app has set it.
fn html_in(all: Option<&str>) -> Option<&str> {
    node_data::find(all, HTML)
}

fn decoded_html(all: Option<&str>) -> Option<String> {
    serde_json::from_str(html_in(all)?).ok()
}

/// Sets or removes the attribute with the HTML. It is left out if the attributes have no room for it.
pub(crate) fn with_html(all: Option<String>, html: Option<&str>) -> Result<Option<String>, Fatal> {
    if html.is_none() && html_in(all.as_deref()).is_none() {
        return Ok(all);
    }
    let merged = attributes::merge(all.as_deref(), &json!({ HTML: html }).to_string()).map_err(Fatal::Corrupt)?;
    match html.is_some() && merged.len() > MESSAGE_ATTRIBUTES_BYTES_MAX {
        true => with_html(all, None),
        false => Ok((merged != "{}").then_some(merged)),
    }
}

/// Returns the patch with which a Matrix edit has the effect of [`set_html`].
pub(crate) fn html_patch(row: &MessageRow, html: Option<&str>, version: u32) -> Result<Patch<String>, Fatal> {
    if version >= APPS_ATTRIBUTES {
        return Ok(Patch::Set(with_html(None, html)?.unwrap_or_else(|| "{}".to_owned())));
    }
    Ok(match with_html(row.attributes.clone(), html)? {
        same if same == row.attributes => Patch::Keep,
        None => Patch::Remove,
        all => Patch::Set(json!({ HTML: html_in(all.as_deref()).and(html) }).to_string()),
    })
}
