//! Moderation: bans, invitations, bulk redactions and reports.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{Message, Role, RoomKind, present, schema};

/// The duration and reason of a ban. In Rust, start from `Default::default()`, because later versions may add fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewBan {
    /// The time at which the ban ends. If absent, the ban is permanent.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::GivenTime")]
    pub until: Option<String>,
    /// The reason for the ban, which the banned user can usually read too.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Title")]
    pub reason: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Ban {
    #[schemars(with = "schema::Name")]
    pub user: String,
    /// The user who issued the ban.
    pub by: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    #[schemars(with = "schema::Time")]
    pub at: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub until: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BanList {
    pub bans: Vec<Ban>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A room to which the caller is invited.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Invitation {
    #[schemars(with = "schema::Name")]
    pub room: String,
    pub kind: RoomKind,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Title")]
    pub title: Option<String>,
    /// The user who sent the invitation.
    pub by: String,
    #[schemars(with = "schema::Time")]
    pub at: String,
    /// The role that the invitation offers, if it names one. The user gets it only if `by` may still give it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvitationList {
    pub invitations: Vec<Invitation>,
}

/// A user who is invited to a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Invited {
    #[schemars(with = "schema::Name")]
    pub user: String,
    pub by: String,
    #[schemars(with = "schema::Time")]
    pub at: String,
    /// The role that the invitation offers, if it names one. The user gets it only if `by` may still give it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvitedList {
    pub invited: Vec<Invited>,
}

/// A request to redact one user's messages in a room. Set either `sender` or `sender_id`. In Rust, start from
/// `Default::default()`, because later versions may add fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewRedactions {
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub sender: Option<String>,
    /// The sender's user id, which also works for a deleted user.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    pub sender_id: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Seq")]
    pub after: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Seq")]
    pub before: Option<u64>,
}

/// The progress of redacting one user's messages in a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Redactions {
    /// The sender's name. Absent for root, a deleted user, or one whom the policy hides from the caller.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub sender: Option<String>,
    pub sender_id: u64,
    pub by: String,
    #[schemars(with = "schema::Time")]
    pub at: String,
    /// The number of messages redacted so far.
    pub redacted: u64,
    pub done: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RedactionsList {
    pub redactions: Vec<Redactions>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewReport {
    #[schemars(with = "schema::Title")]
    pub reason: String,
}

/// A user's report about a message.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Report {
    /// The report's id.
    pub report: u64,
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::MessageSeq")]
    pub seq: u64,
    pub by: String,
    pub reason: String,
    #[schemars(with = "schema::Time")]
    pub at: String,
    /// The message in its current state. Absent if it no longer exists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<Message>,
    /// The message as it was when it was reported. If the policy has `strict_deletion`, this copy is redacted once the
    /// message is redacted or gone. Absent for reports from before cluster version 5.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copy: Option<Message>,
    /// What readers saw beside the text of `copy`, such as the preview of a link or the answers of a poll.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_texts: Vec<String>,
    /// True if a moderator has taken the report off the room's list.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dismissed: bool,
}

/// A user's report about a whole room or about a user. It has either `room_id` or `user_id`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct SubjectReport {
    /// The report's id.
    pub report: u64,
    /// The id of the reported room.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub room_id: Option<u64>,
    /// The room's present name. Absent if the room is deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub room: Option<String>,
    /// The room's present title, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The id of the reported user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user_id: Option<u64>,
    /// The user's present name. Absent if the user is deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    pub by: String,
    pub reason: String,
    #[schemars(with = "schema::Time")]
    pub at: String,
}

/// A report as a room's moderators see it. It does not name the reporter.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct RoomReport {
    /// The report's id.
    pub report: u64,
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::MessageSeq")]
    pub seq: u64,
    pub reason: String,
    #[schemars(with = "schema::Time")]
    pub at: String,
    /// The message in its current state. Absent if it no longer exists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<Message>,
    /// The message as it was when it was reported. If the policy has `strict_deletion`, this copy is redacted once the
    /// message is redacted or gone.
    pub copy: Message,
    /// What readers saw beside the text of `copy`, such as the preview of a link or the answers of a poll.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_texts: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct RoomReportList {
    /// Oldest first.
    pub reports: Vec<RoomReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReportList {
    /// The open reports about messages, oldest first.
    pub reports: Vec<Report>,
    /// The open reports about rooms and users, oldest first. Only a request with `all=true` gets them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub subject_reports: Vec<SubjectReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

crate::endpoints! {
    pub INVITE: PUT "/v1/rooms/{room}/invitations/{user}";
    pub UNINVITE: DELETE "/v1/rooms/{room}/invitations/{user}";
    pub LIST_INVITED: GET "/v1/rooms/{room}/invitations" -> InvitedList;
    pub LIST_INVITATIONS: GET "/v1/me/invitations" -> InvitationList;
    pub BAN: PUT "/v1/rooms/{room}/bans/{user}" (NewBan);
    pub UNBAN: DELETE "/v1/rooms/{room}/bans/{user}";
    pub LIST_BANS: GET "/v1/rooms/{room}/bans" -> BanList;
    pub REDACT_ALL_OF: POST "/v1/rooms/{room}/redactions" (NewRedactions);
    pub LIST_REDACTIONS: GET "/v1/rooms/{room}/redactions" -> RedactionsList;
    pub REPORT_MESSAGE: POST "/v1/rooms/{room}/messages/{seq}/reports" (NewReport);
    pub LIST_REPORTS: GET "/v1/reports" -> ReportList;
    pub CLOSE_REPORT: DELETE "/v1/reports/{report}";
    pub LIST_ROOM_REPORTS: GET "/v1/rooms/{room}/reports" -> RoomReportList;
    pub DISMISS_REPORT: DELETE "/v1/rooms/{room}/reports/{report}";
}

impl Client {
    /// Bans a user from a room. The user loses membership and can neither read nor write there.
    pub async fn ban(&self, room: &str, user: &str, ban: &NewBan) -> Result<(), Error> {
        self.call(BAN, [&room, &user])?.json(ban).await
    }

    /// Lifts a user's ban.
    pub async fn unban(&self, room: &str, user: &str) -> Result<(), Error> {
        self.call(UNBAN, [&room, &user])?.await
    }

    /// Returns one page of a room's bans. `limit` is 1 to 500.
    pub async fn bans(&self, room: &str, limit: u32, cursor: Option<&str>) -> Result<BanList, Error> {
        self.call(LIST_BANS, [&room])?.page(limit, cursor).await
    }

    /// Invites a user to a room. The user can then join with [`Client::put_member`].
    pub async fn invite(&self, room: &str, user: &str) -> Result<(), Error> {
        self.call(INVITE, [&room, &user])?.await
    }

    /// Withdraws or declines an invitation.
    pub async fn uninvite(&self, room: &str, user: &str) -> Result<(), Error> {
        self.call(UNINVITE, [&room, &user])?.await
    }

    /// Returns the users who are invited to a room.
    pub async fn invited(&self, room: &str) -> Result<InvitedList, Error> {
        self.call(LIST_INVITED, [&room])?.await
    }

    /// Returns the rooms to which the caller is invited.
    pub async fn invitations(&self) -> Result<InvitationList, Error> {
        self.call(LIST_INVITATIONS, [])?.await
    }

    /// Starts redacting one user's messages in a room, in the background.
    pub async fn redact_all_of(&self, room: &str, whose: &NewRedactions) -> Result<(), Error> {
        self.call(REDACT_ALL_OF, [&room])?.json(whose).await
    }

    /// Returns the progress of the room's bulk redactions.
    pub async fn redactions(&self, room: &str) -> Result<RedactionsList, Error> {
        self.call(LIST_REDACTIONS, [&room])?.await
    }

    /// Reports a message to the admins.
    pub async fn report(&self, room: &str, seq: u64, reason: &str) -> Result<(), Error> {
        let body = NewReport {
            reason: reason.to_owned(),
        };
        self.call(REPORT_MESSAGE, [&room, &seq])?.json(&body).await
    }

    /// Returns one page of open reports about messages, oldest first. Requires an admin. `limit` is 1 to 500.
    pub async fn reports(&self, limit: u32, cursor: Option<&str>) -> Result<ReportList, Error> {
        self.call(LIST_REPORTS, [])?.page(limit, cursor).await
    }

    /// Like [`Self::reports`], and with the reports about rooms and users. `limit` counts both kinds.
    pub async fn all_reports(&self, limit: u32, cursor: Option<&str>) -> Result<ReportList, Error> {
        let call = self.call(LIST_REPORTS, [])?;
        call.query("all", [true]).page(limit, cursor).await
    }

    /// Returns one page of a room's reports, oldest first. For its owners and moderators. `limit` is 1 to 500.
    pub async fn room_reports(&self, room: &str, limit: u32, cursor: Option<&str>) -> Result<RoomReportList, Error> {
        self.call(LIST_ROOM_REPORTS, [&room])?.page(limit, cursor).await
    }

    /// Takes a report off its room's list. It stays open for the admins.
    pub async fn dismiss_report(&self, room: &str, report: u64) -> Result<(), Error> {
        self.call(DISMISS_REPORT, [&room, &report])?.await
    }

    /// Closes a report that has been dealt with.
    pub async fn close_report(&self, report: u64) -> Result<(), Error> {
        self.call(CLOSE_REPORT, [&report])?.await
    }
}
