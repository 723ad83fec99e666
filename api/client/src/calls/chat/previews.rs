//! Previews of links.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;

/// The title, description and picture of a linked web page. Display its texts as plain text, never as HTML.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct LinkPreview {
    /// The address to which the link leads.
    pub url: String,
    pub title: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The name that the site gives itself. Show the link's host too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// A JPEG of at most 240 by 240 pixels, as a `data:` URL.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub picture: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct LinkPreviewList {
    /// Only a message's first link gets a preview.
    pub previews: Vec<LinkPreview>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct PreviewSettings {
    /// Whether the links of new messages get previews.
    pub enabled: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewPreviewSettings {
    /// With `false`, existing previews stay.
    pub enabled: bool,
}

crate::endpoints! {
    pub GET_PREVIEW_SETTINGS: GET "/v1/previews" -> PreviewSettings;
    pub SET_PREVIEW_SETTINGS: PUT "/v1/previews" (NewPreviewSettings);
    pub LIST_LINK_PREVIEWS: GET "/v1/rooms/{room}/messages/{seq}/previews" -> LinkPreviewList;
    pub REMOVE_LINK_PREVIEWS: DELETE "/v1/rooms/{room}/messages/{seq}/previews";
}

impl Client {
    /// Returns whether links get previews. Admins only.
    pub async fn preview_settings(&self) -> Result<PreviewSettings, Error> {
        self.call(GET_PREVIEW_SETTINGS, [])?.await
    }

    /// Turns previews of links on or off. Admins only.
    pub async fn set_previews(&self, enabled: bool) -> Result<(), Error> {
        self.call(SET_PREVIEW_SETTINGS, [])?
            .json(&NewPreviewSettings { enabled })
            .await
    }

    /// Returns the previews of a message. Ask only if it has a `preview_rev`.
    pub async fn link_previews(&self, room: &str, seq: u64) -> Result<LinkPreviewList, Error> {
        self.call(LIST_LINK_PREVIEWS, [&room, &seq])?.await
    }

    /// Removes the previews of a message. Editing the text does not bring the previews back.
    pub async fn remove_link_previews(&self, room: &str, seq: u64) -> Result<(), Error> {
        self.call(REMOVE_LINK_PREVIEWS, [&room, &seq])?.await
    }
}
