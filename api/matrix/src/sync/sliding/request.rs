//! The body of a sliding sync. No parameter is sticky: a request says all that its client wants.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::position::hash;
use crate::call::Call;
use crate::error::Error;
use crate::tokens::SyncToken;

const LISTS_MAX: usize = 16;
/// The maximum number of entries in the `required_state` of a list or a subscription.
const REQUIRED_STATE_MAX: usize = 100;

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Request {
    pub(super) lists: BTreeMap<String, List>,
    pub(super) room_subscriptions: BTreeMap<String, RoomSettings>,
    pub(super) extensions: Extensions,
}

#[derive(Serialize, Deserialize)]
pub(super) struct List {
    /// Without ranges, the list has all rooms.
    ranges: Option<Vec<(usize, usize)>>,
    #[serde(flatten)]
    pub(super) settings: RoomSettings,
    pub(super) filters: Option<Filters>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct RoomSettings {
    /// Pairs of a type and a state key.
    pub(super) required_state: Vec<(String, String)>,
    pub(super) timeline_limit: usize,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Filters {
    pub(super) is_dm: Option<bool>,
    pub(super) is_invite: Option<bool>,
    pub(super) is_encrypted: Option<bool>,
    pub(super) room_types: Option<Vec<Option<String>>>,
    pub(super) not_room_types: Option<Vec<Option<String>>>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Extensions {
    pub(super) to_device: Extension,
    pub(super) e2ee: Extension,
    pub(super) account_data: Extension,
    pub(super) receipts: Extension,
    pub(super) typing: Extension,
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Extension {
    enabled: Option<bool>,
    pub(super) limit: Option<usize>,
    #[serde(skip_serializing)]
    since: Option<String>,
}

impl Extension {
    pub(super) fn is_enabled(&self) -> bool {
        self.enabled == Some(true)
    }
}

impl List {
    /// Returns the number of rooms that the client wants. It gets all from the first one, whatever a range begins with.
    pub(super) fn window(&self) -> usize {
        let ends = |ranges: &Vec<(usize, usize)>| ranges.iter().map(|(_, last)| last.saturating_add(1)).max();
        self.ranges.as_ref().map_or(usize::MAX, |it| ends(it).unwrap_or(0))
    }
}

impl Request {
    pub(super) fn parse(call: &Call<'_>) -> Result<Self, Error> {
        let request: Self = call.json()?;
        let lists = request.lists.values().map(|list| &list.settings);
        let longest = lists
            .chain(request.room_subscriptions.values())
            .map(|it| it.required_state.len())
            .max();
        if request.lists.len() > LISTS_MAX || longest > Some(REQUIRED_STATE_MAX) {
            return Err(Error::invalid(format!(
                "a request may have at most {LISTS_MAX} lists, and `required_state` at most {REQUIRED_STATE_MAX} entries"
            )));
        }
        Ok(request)
    }

    pub(super) fn hash(&self) -> u32 {
        hash(self)
    }

    pub(super) fn wants_rooms(&self) -> bool {
        !self.lists.is_empty() || !self.room_subscriptions.is_empty()
    }

    /// Returns the token that acknowledges to-device messages. One of another server counts as none.
    pub(super) fn inbox_token(&self) -> Option<SyncToken> {
        let to_device = &self.extensions.to_device;
        to_device
            .since
            .as_ref()
            .filter(|_| to_device.is_enabled())?
            .parse()
            .ok()
    }
}
