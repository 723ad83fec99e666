//! Creates a Matrix room. It is a native room of the kind `group`, whose rules are its power levels and join rules.

pub(crate) mod copying;
pub(super) mod preferences;
pub(crate) mod upgrade;

use serde_json::Value;

use super::send::{self, SendEvent};
use super::timeline::Timeline;
use super::{EVENT_BYTES_MAX, content, directory, run_native, users};
use crate::access::event_ids::EventId;
use crate::access::event_kinds::{CREATE, MEMBER, POWER_LEVELS, ROOM_VERSION, ROOM_VERSION_11};
use crate::access::history::Membership;
pub(super) use crate::access::listing::NAME_PREFIX;
use crate::access::{levels, room_state};
use crate::chat::checks::strings;
use crate::chat::members;
use crate::chat::rooms::CreateRoom;
use crate::chat::rooms::listing::{self, CreateUnlistedRoom};
use crate::engine::prelude::*;
use crate::engine::version::{MATRIX, MATRIX_ROOMS, ONE_ROOM_MODEL};
use crate::entity::RoomKind;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::policy::{enforce, quota};

/// The maximum number of state events and invitations of a new room.
const FIRST_EVENTS_MAX: usize = 200;

/// Returns the versions that a new room may have.
pub(super) fn room_versions(cluster_version: u32) -> &'static [&'static str] {
    if cluster_version >= MATRIX_ROOMS {
        &[ROOM_VERSION, ROOM_VERSION_11]
    } else {
        &[ROOM_VERSION]
    }
}

/// Refuses a user's native room that would look like a Matrix room.
pub(crate) fn check_native_name<V: View>(context: &Context<'_, V>, name: &str) -> Result<(), Stop> {
    let is_reserved = name.starts_with(NAME_PREFIX) && !context.writes_own_events() && !context.caller.is_admin();
    MatrixRefusal::ReservedName.unless(!is_reserved || context.read().row(at::Matrix {})?.is_none())
}

/// Returns the id that a new room gets. An older cluster version refuses a random one.
fn next_id<V: View>(context: &Context<'_, V>, random: Since<7, Option<u64>>) -> Result<RoomId, Stop> {
    let (needed, version) = (ONE_ROOM_MODEL, context.version);
    if random.0.is_some() && version < needed {
        return Err(Refusal::VersionTooLow { needed, version }.into());
    }
    Ok(listing::next_id(context, random.0.map(RoomId::from_random))?)
}

/// Creates a room with the caller as its member. The answer is the room's create event.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct CreateMatrixRoom {
    create: String,
    power_levels: String,
    /// The state events that follow, which the power levels must allow. Their room is ignored.
    pub events: Vec<SendEvent>,
    /// The part of an alias between `#` and the server name.
    pub alias: Option<String>,
    pub is_published: bool,
    /// The room's id is made from it. Without it, the room gets the next counted id.
    #[doc(hidden)]
    pub random: Since<7, Option<u64>>,
}

impl CreateMatrixRoom {
    /// Takes the contents of the create event and of the first power levels.
    pub fn new(create: &Value, power_levels: &Value) -> Self {
        Self {
            create: create.to_string(),
            power_levels: power_levels.to_string(),
            events: Vec::new(),
            alias: None,
            is_published: false,
            random: Since(None),
        }
    }

    /// Calls `visit` for each text of the create event, and keeps its changes.
    #[doc(hidden)]
    pub fn visit_creation_texts(&mut self, visit: &mut dyn FnMut(&mut String)) {
        let Ok(before) = serde_json::from_str::<Value>(&self.create) else {
            return;
        };
        let mut content = before.clone();
        let version = content.get_mut("room_version").map(Value::take);
        strings::visit_content(&mut content, visit);
        if let Some(version) = version {
            content["room_version"] = version;
        }
        if content != before {
            self.create = content.to_string();
        }
    }
}

impl Rules for CreateMatrixRoom {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if self.events.len() > FIRST_EVENTS_MAX {
            let detail = format!("a new room may have at most {FIRST_EVENTS_MAX} state events and invitations");
            return Err(Rejection::new(Code::TooLarge, detail));
        }
        content::check(&self.create, EVENT_BYTES_MAX, false)?;
        content::check(&self.power_levels, EVENT_BYTES_MAX, false)?;
        self.alias.as_deref().map_or(Ok(()), directory::check_alias)?;
        self.events.iter_mut().try_for_each(SendEvent::check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<EventId>, Stop> {
        super::begin(context)?;
        let (user, room) = (context.caller.id, next_id(context, self.random)?);
        let (mut create, mut power_levels) = (room_state::parse(&self.create), room_state::parse(&self.power_levels));
        levels::check_form(&power_levels)?;
        super::calls::levels::complete(&context.read(), &mut power_levels)?;
        MatrixRefusal::InvalidValue.unless(self.events.iter().all(|event| event.state_key.is_some()))?;
        let invitations = self.events.iter().filter(|event| event.kind == MEMBER);
        enforce::check_lookups(&context.caller, invitations.count())?;

        quota::charge_messages(context, 0, self.create.len() + self.power_levels.len())?;

        let mut name = format!("{NAME_PREFIX}{room}");
        for number in 2.. {
            if context.read().room_named(&name)?.is_none() {
                break;
            }
            name = format!("{NAME_PREFIX}{room}:{number}");
        }
        let native = CreateRoom {
            room: name.clone(),
            kind: RoomKind::Group,
            title: None,
            members: Vec::new(),
            attributes: None,
        };
        match self.random.0 {
            Some(random) => run_native(context, CreateUnlistedRoom { create: native, random })?,
            None => run_native(context, native)?,
        };
        let (found, is_matrix) = (context.read().require(at::RoomName { name: &name })?, Since(true));
        context.put(at::RoomName { name: &name }, &RoomNameRow { is_matrix, ..found });

        let (creator, profile) = (
            room_state::id_of(&context.read(), user)?,
            users::profile(&context.read(), user)?,
        );
        let role = levels::role_of(&power_levels["users"][&creator]);
        if create["room_version"] == ROOM_VERSION_11 && context.version >= MATRIX_ROOMS {
            content::remove(&mut create, &["creator"]);
        } else {
            (create["creator"], create["room_version"]) = (creator.into(), ROOM_VERSION.into());
        }
        let mut timeline = Timeline::create(context, room);
        let point = timeline.put_state(CREATE, "", &create)?;
        timeline.put_member(user, Membership::Join, profile)?;
        timeline.put_state(POWER_LEVELS, "", &power_levels)?;
        context.next_revision();
        let caller = context.caller.name.clone();
        members::set_role(context, room, &caller, role)?;
        if let Some(alias) = &self.alias {
            directory::add_alias(context, room, alias)?;
        }
        if self.is_published {
            listing::publish(context, room, true)?;
        }
        for event in self.events {
            send::store(context, SendEvent { room, ..event }, None)?;
        }
        Ok(Applied::new(EventId::new(room, point)))
    }
}

impl Idempotent for CreateMatrixRoom {
    fn to_record(event: &EventId, _now_ms: u64) -> StoredResult {
        StoredResult::MatrixEvent(*event)
    }

    fn replay<V: View>(&self, stored: StoredResult, _now: &mut ReplayContext<'_, V>) -> Result<EventId, Stop> {
        send::replay(stored)
    }
}
