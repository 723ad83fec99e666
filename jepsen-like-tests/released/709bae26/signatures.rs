//! Only compiled: the signatures of the client's calls, and the types of the fields, that came after 1623fa55.

use quorate_client::wire::change_data::*;
use quorate_client::wire::events::*;
use quorate_client::wire::*;
use quorate_client::{Client, Error};
use serde_json::Value;

/// `Client` has these async methods, with these signatures.
macro_rules! calls {
    ($($method:ident($($argument:ident: $type:ty),*) -> $answer:ty;)*) => {
        $(async fn $method(client: &Client, $($argument: $type),*) -> Result<$answer, Error> {
            client.$method($($argument),*).await
        })*
    };
}

/// A program reads these fields. The structs may get further ones.
macro_rules! read {
    ($($name:ident { $($field:ident: $type:ty),* $(,)? })*) => {
        $(const _: fn(&$name) = |value| {
            $(let _: &$type = &value.$field;)*
        };)*
    };
}

calls! {
    accept_invite_link(token: &str) -> ();
    auth_rule() -> AuthRule;
    backup_check(node: u64, backup: &str) -> BackupCheck;
    backups() -> Backups;
    cancel_scheduled(name: &str) -> ();
    change_email(email: &str) -> ();
    confirm_email(token: &str) -> ();
    create_invite_link(link: &NewInviteLink) -> CreatedInviteLink;
    delete_mail_server() -> ();
    delete_push_app(app: &str) -> ();
    delete_user_group(group: &str) -> ();
    deletions(limit: u32, cursor: Option<&str>) -> DeletionList;
    erasure_of_name(user: &str) -> Option<Erasure>;
    filter_overview(attribute: &str, limit: u32, cursor: Option<&str>) -> Overview;
    followed_threads(only_unread: bool, limit: u32, cursor: Option<&str>) -> ThreadList;
    invite_links() -> InviteLinkList;
    invite_policy() -> InvitePolicy;
    link_previews(room: &str, seq: u64) -> LinkPreviewList;
    look_up_mentions(room: &str, names: &[String]) -> MentionLookup;
    mail_invite_link(mail: &InviteMail) -> ();
    mail_status() -> MailStatus;
    mail_support() -> MailSupport;
    mark_imported(user: &str, email: &str) -> ();
    mark_unread(room: &str, from: Option<u64>) -> ();
    mentions(only_unread: bool, limit: u32, cursor: Option<&str>) -> MentionList;
    notes() -> Room;
    own_email() -> OwnEmail;
    prefer_leaders(nodes: &[u64]) -> ();
    preview_invite_link(token: &str) -> InvitePreview;
    preview_settings() -> PreviewSettings;
    push_apps() -> PushAppList;
    put_data_if(key: &str, value: Value, condition: WriteIf) -> ();
    put_mail_server(server: &NewMailServer) -> ();
    put_push_app(app: &str, settings: &NewPushApp) -> ();
    put_room_level(room: &str, level: Option<NotificationLevel>) -> ();
    put_user_group(group: &str, members: &[String]) -> ();
    refill(id: u64, from: Option<u64>) -> ();
    remove_link_previews(room: &str, seq: u64) -> ();
    request_password_reset(email: &str) -> ();
    revoke_invite_link(id: u64) -> ();
    schedule(name: &str, room: &str, send_at: Option<&str>, message: Post) -> ();
    schedule_backups(schedule: &NewBackupSchedule) -> ();
    scheduled() -> ScheduledList;
    set_archived(room: &str, archived: bool) -> ();
    set_invite_policy(policy: &InvitePolicy) -> ();
    set_previews(enabled: bool) -> ();
    set_undo(within_ms: u64) -> ();
    sign_up_with_link(account: &InviteSignUp) -> ();
    skip(entry: u64) -> ();
    test_mail(email: &str) -> ();
    test_push_app(app: &str, token: &str) -> PushTestResult;
    undelete(deletion: u64, name: Option<&str>) -> ();
    undo() -> Undo;
    unschedule_backups() -> ();
    unsubscribe(token: &str) -> ();
    user_groups() -> UserGroupList;
    waiting_people() -> WaitingPeople;
    waive_auth(waived: bool) -> ();
    want_digests(wanted: bool) -> ();
}

read! {
    AllUnread { edit_mentions: Option<u64> }
    AppleCredentials { key: String, key_id: String, team_id: String, topic: String, sandbox: bool }
    AuthRule { required: bool, waived: bool }
    Backup { check: Option<BackupCheck> }
    BackupCheck { finished: bool, compared: bool }
    BackupProblem { node: u64, step: String, detail: String }
    BackupSchedule {
        place: String, every_ms: u64, keep_ms: u64, since: String, paused: bool, node: Option<u64>,
        restorable_until: Option<String>, restorable_age_ms: Option<u64>, base_at: Option<String>,
        proven_at: Option<String>, problems: Vec<BackupProblem>,
    }
    Backups { schedule: Option<BackupSchedule> }
    Build { version: String, commit: String }
    ClusterNode {
        preferred: bool, build_version: Option<String>, build_commit: Option<String>, version_max: Option<u32>,
        data: Option<String>,
    }
    CreatedInviteLink { id: u64, token: String }
    Deletion {
        deletion: u64, kind: String, id: u64, name: String, new_name: Option<String>, title: Option<String>,
        by: Option<String>, deleted_at: String, until: String,
    }
    DeletionList { deletions: Vec<Deletion>, next_cursor: Option<String> }
    FirebaseCredentials { service_account: String }
    ImportMark { email: String }
    InviteLink {
        id: u64, by: String, email: Option<String>, role: InviteRole, rooms: Vec<String>, created_at: String,
        expires_in_ms: u64, uses: u32, uses_max: Option<u32>,
    }
    InviteLinkList { roles: Vec<InviteRole>, links: Vec<InviteLink> }
    InviteMail { email: String, role: Option<InviteRole>, rooms: Vec<String>, ttl_ms: Option<u64> }
    InvitePolicy { all_users: bool, inviters: Vec<String>, default_rooms: Vec<String> }
    InvitePreview {
        by: Option<String>, role: InviteRole, rooms: Vec<String>, email: Option<String>, user: Option<String>,
        has_account: bool, password_chars_min: u32,
    }
    InviteSignUp { token: String, user: String, password: String, display_name: Option<String> }
    InviteToken { token: String }
    LinkPreview {
        url: String, title: String, description: Option<String>, site: Option<String>, picture: Option<String>,
    }
    LinkPreviewList { previews: Vec<LinkPreview> }
    MailRecipient { email: String }
    MailServer {
        host: String, port: u16, security: String, user: Option<String>, sender: String, base_url: String,
        digest_after_ms: u64,
    }
    MailStatus { server: Option<MailServer>, unsent: u64 }
    MailSupport { enabled: bool }
    MailToken { token: String }
    Mention { message: Message, rev: u64, unread: bool }
    MentionList { mentions: Vec<Mention>, next_cursor: Option<String> }
    MentionLookup {
        mentions: Vec<String>, mention_ids: Vec<u64>, edits_notify: bool, omitted: u64, absent: Vec<String>,
        unknown: Vec<String>,
    }
    NewAppService { receive_ephemeral: Option<bool>, protocols: Vec<String> }
    NewAuthRule { waived: bool }
    NewBackupSchedule { place: String, every_ms: u64, keep_ms: u64 }
    NewInviteLink { role: Option<InviteRole>, rooms: Vec<String>, ttl_ms: Option<u64>, uses_max: Option<u32> }
    NewMailServer {
        host: String, port: Option<u16>, security: Option<String>, user: Option<String>, password: Option<String>,
        sender: String, base_url: String, digest_after_ms: Option<u64>,
    }
    NewPreviewSettings { enabled: bool }
    NewPushApp {
        firebase: Option<FirebaseCredentials>, apple: Option<AppleCredentials>, url: Option<String>, hide_text: bool,
    }
    NewScheduled { room: String, send_at: Option<String>, message: Post }
    NewUndo { within_ms: u64 }
    NewUserGroup { members: Vec<String> }
    Notification { stop_ringing: bool }
    OwnEmail { email: Option<String>, confirmed: bool, pending: Option<String>, digests: bool }
    Phone { app: String, token: String, voip_token: Option<String> }
    Policy { strict_grants: bool, require_leader: bool, strict_deletion: bool }
    PreferredLeaders { nodes: Vec<u64> }
    PreviewSettings { enabled: bool }
    PushApp {
        app: String, service: String, url: String, account: String, key_id: String, topic: String, hide_text: bool,
    }
    PushAppList { apps: Vec<PushApp> }
    PushDevice { paused: bool, phone: Option<Phone>, signed: bool }
    PushTarget { phone: Option<Phone>, secret: Option<String> }
    PushTest { token: String }
    PushTestResult { accepted: bool, reason: Option<String> }
    ReadEvent { edit_mentions: Option<u64>, level: Option<NotificationLevel>, marked_unread: Option<u64> }
    Refill { from: Option<u64> }
    Room { hide_history: Option<bool>, archived: bool }
    RoomLevel { level: Option<NotificationLevel> }
    Scheduled { name: String, room: Option<String>, send_at: String, message: Post, failure: Option<String>, rev: u64 }
    ScheduledList { scheduled: Vec<Scheduled> }
    SearchQuery { public: bool, has_file: bool, attribute: Option<String> }
    Skip { entry: u64 }
    Summary { edit_mentions: Option<u64>, level: Option<NotificationLevel>, marked_unread: Option<u64> }
    Undeletion { name: Option<String> }
    Undo { within_ms: u64, within_ms_max: u64, running: bool }
    UnreadMark { seq: u64 }
    UserGroup { group: String, members: Vec<String>, rev: u64 }
    UserGroupList { groups: Vec<UserGroup> }
    WaitingPeople { users: Vec<User> }
}

const _: fn(&str, &str, &str, &str) -> AppleCredentials = AppleCredentials::new;
const _: fn(String) -> FirebaseCredentials = FirebaseCredentials::new;
const _: fn(&'static str, String) -> Phone = Phone::new;
const _: fn(Phone) -> PushTarget = PushTarget::phone;
const _: fn(&'static str, String) -> Build = Build::new;
const _: fn(&ClusterNode) -> Option<Build> = ClusterNode::build;
const _: fn(bool) -> BackupCheck = BackupCheck::passed;
const _: BackupCheck = BackupCheck::RUNNING;
const _: [InviteRole; 3] = [InviteRole::User, InviteRole::Admin, InviteRole::Guest];

/// A program makes these requests from their defaults.
fn requests() -> (InviteMail, InvitePolicy, InviteSignUp, NewBackupSchedule, NewInviteLink, NewMailServer, NewPushApp) {
    Default::default()
}
