//! What the nodes add to a message: the HTML of a Matrix client, and the state of its preview.
//!
//! Programs of 0.2.0 read both from the attributes, and that release stored them there. So each value is stored under
//! its attribute while the app leaves that name and the space free. Otherwise the row's `node_data` has it. That is a
//! JSON object with the same names, in which null says that the nodes have no value and the attribute is the app's.
//! It also says whether a moderator has removed the preview. No patch reaches that mark.

use serde_json::Value;

use super::safe_html;
use crate::accounts::users::patch_attributes_within;
use crate::attributes::{merge, value_of};
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::entity::MessageRef;
use crate::limits::MESSAGE_ATTRIBUTES_BYTES_MAX;

/// The HTML that a Matrix client has sent for the present text.
pub(crate) const HTML: &str = "matrix_html";
/// The revision of the message's preview, or `false` if the message must get none.
pub(crate) const PREVIEW: &str = "link_preview";
const PREVIEW_FORBIDDEN: &str = "preview_forbidden";
const NULL: &str = "null";

/// The fields of a message that may hold the nodes' values.
#[derive(Clone, Copy)]
pub(crate) struct Stored<'a> {
    attributes: Option<&'a str>,
    node_data: Option<&'a str>,
    has_edited_extras: bool,
}

impl<'a> Stored<'a> {
    pub(crate) fn of(row: &'a MessageRow) -> Self {
        Self {
            attributes: row.attributes.as_deref(),
            node_data: row.node_data.0.as_deref(),
            has_edited_extras: row.has_edited_extras.0,
        }
    }

    pub(crate) fn html(self) -> Option<String> {
        serde_json::from_str(self.value(HTML)?).ok()
    }

    pub(crate) fn preview_rev(self) -> Option<Revision> {
        self.value(PREVIEW)?.parse().ok().map(Revision)
    }

    pub(crate) fn refuses_preview(self) -> bool {
        let is_false = |all| find(all, PREVIEW) == Some("false");
        is_false(self.attributes) || is_false(self.node_data) || self.is_preview_forbidden()
    }

    /// Returns whether somebody other than the sender has removed the preview.
    pub(crate) fn is_preview_forbidden(self) -> bool {
        find(self.node_data, PREVIEW_FORBIDDEN).is_some()
    }

    /// Returns the nodes' value as JSON.
    fn value(self, name: &str) -> Option<&'a str> {
        match find(self.node_data, name) {
            Some(value) => Some(value).filter(|value| *value != NULL),
            // An app may have set the attribute before version 7. The nodes only ever wrote such values as these.
            None => find(self.attributes, name).filter(|value| match name {
                HTML => value.starts_with('"') && value.len() > 2 && is_safe(value),
                _ => self.has_edited_extras && value.parse::<u64>().is_ok(),
            }),
        }
    }
}

#[doc(hidden)]
impl MessageRef<'_> {
    fn stored(&self) -> Stored<'_> {
        Stored {
            attributes: self.attributes,
            node_data: self.node_data,
            has_edited_extras: self.has_edited_extras,
        }
    }

    /// Returns the sanitised HTML. It is empty if only an app has set the attribute, so that an import of the message
    /// does not take that attribute for formatting.
    pub fn html(&self) -> Option<String> {
        let is_apps = || find(self.node_data, HTML).map(|_| String::new());
        self.stored().html().or_else(is_apps)
    }

    pub fn preview_rev(&self) -> Option<Revision> {
        self.stored().preview_rev()
    }
}

/// A message's attributes as the app has set them, and the nodes' values. All are JSON. Only from version 7 on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Parts {
    attributes: Option<String>,
    html: Option<String>,
    preview: Option<String>,
    is_preview_forbidden: bool,
}

impl Parts {
    /// Takes the attributes that an app has sent.
    pub(super) fn new(attributes: Option<String>) -> Result<Self, Fatal> {
        let mut parts = Self {
            attributes,
            ..Self::default()
        };
        parts.drop_unsafe_html()?;
        Ok(parts)
    }

    pub(crate) fn of(row: &MessageRow) -> Result<Self, Fatal> {
        let stored = Stored::of(row);
        let mut parts = Self {
            attributes: row.attributes.clone(),
            html: stored.value(HTML).map(str::to_owned),
            preview: stored.value(PREVIEW).map(str::to_owned),
            is_preview_forbidden: stored.is_preview_forbidden(),
        };
        for (name, is_set) in [(HTML, parts.html.is_some()), (PREVIEW, parts.preview.is_some())] {
            if is_set && find(stored.node_data, name).is_none() {
                parts.remove_attribute(name)?;
            }
        }
        Ok(parts)
    }

    /// Takes sanitised HTML. It is left out if it is longer than attributes may be.
    pub(super) fn set_html(&mut self, html: Option<&str>) {
        let json = html
            .filter(|html| !html.is_empty())
            .map(|html| Value::from(html).to_string());
        self.html = json.filter(|json| json.len() <= MESSAGE_ATTRIBUTES_BYTES_MAX);
    }

    pub(crate) fn set_preview(&mut self, value: &Value) {
        self.preview = (!value.is_null()).then(|| value.to_string());
    }

    pub(crate) fn forbid_preview(&mut self) {
        self.is_preview_forbidden = true;
    }

    /// Applies an app's patch. Under a name that the app has not used, null removes the nodes' value as in 0.2.0. The
    /// nodes' own value changes nothing, because apps send back the attributes that they have read.
    pub(super) fn patch(&mut self, patch: Patch<String>) -> Result<(), Stop> {
        let Patch::Set(text) = &patch else {
            return patch_attributes_within(&mut self.attributes, patch, MESSAGE_ATTRIBUTES_BYTES_MAX);
        };
        let sets_html = find(Some(text), HTML).is_some();
        let mut echoed = Vec::new();
        for (name, own) in [(HTML, &mut self.html), (PREVIEW, &mut self.preview)] {
            match find(Some(text), name).filter(|_| find(self.attributes.as_deref(), name).is_none()) {
                Some(NULL) => *own = None,
                Some(value) if own.as_deref() == Some(value) => echoed.push(name),
                _ => {}
            }
        }
        patch_attributes_within(&mut self.attributes, patch, MESSAGE_ATTRIBUTES_BYTES_MAX)?;
        for name in echoed {
            self.remove_attribute(name)?;
        }
        if sets_html {
            self.drop_unsafe_html()?;
        }
        Ok(())
    }

    /// Writes the parts into the row.
    pub(crate) fn store(self, row: &mut MessageRow) -> Result<(), Fatal> {
        self.store_within(row, MESSAGE_ATTRIBUTES_BYTES_MAX)
    }

    /// Puts a value of the nodes into the attributes only if these then have at most `bytes_max` bytes.
    pub(super) fn store_within(self, row: &mut MessageRow, bytes_max: usize) -> Result<(), Fatal> {
        let (mut attributes, mut fields) = (self.attributes, Vec::new());
        for (name, value) in [(PREVIEW, self.preview), (HTML, self.html)] {
            let apart = match (find(attributes.as_deref(), name), value) {
                (None, Some(value)) => {
                    let all = with(attributes.as_deref(), name, &value)?;
                    if all.len() > bytes_max {
                        value
                    } else {
                        attributes = Some(all);
                        continue;
                    }
                }
                (Some(_), Some(value)) => value,
                (Some(apps), None) if name == HTML && apps.starts_with('"') => NULL.to_owned(),
                (Some(apps), None) if name == PREVIEW && apps.parse::<u64>().is_ok() => NULL.to_owned(),
                (_, None) => continue,
            };
            // A merge would leave out null. The names are in the canonical order.
            fields.push(format!("\"{name}\":{apart}"));
        }
        fields.extend(
            self.is_preview_forbidden
                .then(|| format!("\"{PREVIEW_FORBIDDEN}\":true")),
        );
        row.attributes = attributes;
        row.node_data.0 = (!fields.is_empty()).then(|| format!("{{{}}}", fields.join(",")));
        Ok(())
    }

    pub(super) fn remove_attribute(&mut self, name: &str) -> Result<(), Fatal> {
        if find(self.attributes.as_deref(), name).is_some() {
            self.attributes = Some(with(self.attributes.as_deref(), name, NULL)?).filter(|all| all != "{}");
        }
        Ok(())
    }

    /// Programs of 0.2.0 render this attribute, and were promised that it is sanitised.
    fn drop_unsafe_html(&mut self) -> Result<(), Fatal> {
        match find(self.attributes.as_deref(), HTML).is_none_or(is_safe) {
            true => Ok(()),
            false => self.remove_attribute(HTML),
        }
    }
}

/// Returns the JSON of a key's value. Most messages have neither name, so their attributes are not parsed.
pub(super) fn find<'a>(all: Option<&'a str>, name: &str) -> Option<&'a str> {
    value_of(all.filter(|all| all.contains(name))?, name)
}

fn with(all: Option<&str>, name: &str, value: &str) -> Result<String, Fatal> {
    merge(all, &format!("{{\"{name}\":{value}}}")).map_err(Fatal::Corrupt)
}

/// Returns whether the sanitiser would change no string in a JSON value. A program may turn a list into a text.
fn is_safe(mut json: &str) -> bool {
    while let Some(start) = json.find('"') {
        let mut strings = serde_json::Deserializer::from_str(&json[start..]).into_iter::<String>();
        match strings.next() {
            Some(Ok(html)) if safe_html::sanitize(&html) == html => json = &json[start + strings.byte_offset()..],
            _ => return false,
        }
    }
    true
}
