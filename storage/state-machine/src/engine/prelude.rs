//! The names that most rules use. They all belong to the ground floor or to the lists, so the other imports of a file
//! still show every subject that it depends on.

pub(crate) use bincode::{Decode, Encode};

pub(crate) use crate::engine::apply::{
    Applied, Context, Guests, Idempotent, InMatrix, Properties, ReplayContext, Rules,
};
pub(crate) use crate::engine::codec::Since;
pub(crate) use crate::engine::query::{ListPage, QueryContext, TypedQuery, check_limit, is_long, list};
pub(crate) use crate::engine::read::{AuthenticatedCaller, Reader, ResolvedUser};
pub(crate) use crate::engine::rejection::{Code, Fatal, Rejection, Stop, split_fatal};
pub(crate) use crate::engine::rows::{
    MemberRow, MessageRow, RoomNameRow, RoomRow, RoomTailRow, Row, UserRoomRow, UserRow,
};
pub(crate) use crate::engine::tag::Tag;
pub(crate) use crate::engine::view::{View, successor};
pub(crate) use crate::ids::{Revision, RoomId, Seq, SpaceId, TokenHash, UserId};
pub(crate) use crate::lists::audit::{Audit, AuditAction, AuditDetail};
pub(crate) use crate::lists::changes::Change;
pub(crate) use crate::lists::events::EventBody;
pub(crate) use crate::lists::keys::{KeyGroup, RowKey, at};
pub(crate) use crate::lists::refusals::{PrivilegedAction, Refusal};
pub(crate) use crate::lists::responses::{Changed, Deleted, StoredResult, Swept};
pub(crate) use crate::lists::touched::Touched;
