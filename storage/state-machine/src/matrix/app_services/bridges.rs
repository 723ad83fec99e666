//! What a service needs to bridge other networks: its protocols, their directories, and ephemeral events.

use super::PutAppService;
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::content;

/// The cluster version that brings this.
pub const BRIDGES: u32 = 6;
/// The maximum number of a service's protocols, and of the rooms in its directories. Further ones are refused.
const PROTOCOLS_MAX: usize = 16;
const LISTED_MAX: usize = 1000;

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct BridgeOptions {
    /// Whether the service gets receipts, typing and presence.
    pub wants_ephemeral: bool,
    pub protocols: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct BridgeRow {
    pub(crate) options: BridgeOptions,
    /// The rooms in the service's directories, each after its network.
    pub(crate) listed: Vec<(String, RoomId)>,
}

/// Like [`PutAppService`], with further options.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutBridge {
    pub service: PutAppService,
    pub options: BridgeOptions,
}

impl Rules for PutBridge {
    const PROPERTIES: Properties = Properties::new(BRIDGES, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        self.service.audit()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let protocols = &self.options.protocols;
        if protocols.len() > PROTOCOLS_MAX {
            let detail = format!("a service may have at most {PROTOCOLS_MAX} protocols");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        protocols
            .iter()
            .try_for_each(|name| content::check_id("a protocol", name))?;
        self.service.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        self.service.apply_with(context, self.options)
    }
}

/// Stores the options of a new registration. `None` is for a removed service, whose directories go with it.
pub(super) fn store<V: View>(
    context: &mut Context<'_, V>,
    id: &str,
    options: Option<BridgeOptions>,
) -> Result<(), Fatal> {
    if context.version < BRIDGES {
        return Ok(());
    }
    let listed = context.read().row(at::Bridge { id })?.unwrap_or_default().listed;
    match options {
        Some(options) => context.put(at::Bridge { id }, &BridgeRow { options, listed }),
        None => context.delete(at::Bridge { id }),
    }
    Ok(())
}

/// Adds a room to the directory of a service's network, or takes it out. The room shows there only while anybody may
/// join it. Root only: the node proposes it for the service.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PublishBridgedRoom {
    pub service: String,
    pub network: String,
    pub room: RoomId,
    pub is_published: bool,
}

impl Rules for PublishBridgedRoom {
    const PROPERTIES: Properties = Properties::new(BRIDGES, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        content::check_id("a network", &self.network)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        MatrixRefusal::OnlyAdmins.unless(context.caller.is_root())?;
        let (read, id, room) = (context.read(), self.service.as_str(), self.room);
        MatrixRefusal::NoService.unless(read.row(at::ServiceProgress { id })?.is_some())?;
        let (mut row, entry) = (read.row(at::Bridge { id })?.unwrap_or_default(), (self.network, room));
        if row.listed.contains(&entry) != self.is_published {
            row.listed.retain(|other| *other != entry);
            if self.is_published {
                MatrixRefusal::NotInRoom.unless(read.has_room(room)?)?;
                MatrixRefusal::DirectoryFull.unless(row.listed.len() < LISTED_MAX)?;
                row.listed.push(entry);
            }
            context.put(at::Bridge { id }, &row);
            context.touch(Touched::Timeline { room });
        }
        Ok(Applied::new(Changed))
    }
}
