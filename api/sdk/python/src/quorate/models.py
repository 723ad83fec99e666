"""The bodies of requests and answers. Every node explains their fields at /docs.

Generated from /openapi.json by `cluster-scripts/checks/python-client --generate`. Do not edit.
"""

from typing import Any, Literal, NotRequired, TypeAlias, TypedDict


class AccessSource(TypedDict):
    id: NotRequired[str]
    kind: str
    name: NotRequired[str]


class Access(TypedDict):
    by: NotRequired[str]
    can_end: bool
    created_at: NotRequired[str]
    current: bool
    id: str
    is_sign_in: bool
    kind: str
    name: NotRequired[str]
    room: NotRequired[str]
    source: AccessSource
    state: str
    used_at: NotRequired[str]


class AccessList(TypedDict):
    access: list[Access]
    next_cursor: NotRequired[str]


class AccountChange(TypedDict):
    part: str
    user_id: int


class Acknowledge(TypedDict):
    ids: list[str]


LockData: TypeAlias = bool | float | str | list[Any] | dict[str, Any]

LockModeAsked: TypeAlias = Literal["exclusive", "shared"]


class AcquireLock(TypedDict):
    data: NotRequired[LockData]
    mode: NotRequired[LockModeAsked]
    owner: str
    ttl_ms: int
    wait_ms: NotRequired[int]


class AdoptedSettings(TypedDict):
    adopted: list[str]
    left_out: dict[str, str]


class Advice(TypedDict):
    advised: Any
    caution: NotRequired[str]
    current: Any
    dismissed: bool
    name: str
    patch: dict[str, Any]
    problem: str
    remedy: str


class AllUnread(TypedDict):
    edit_mentions: NotRequired[int]
    mentions: int
    rooms: int
    thread_mentions: int
    thread_unread: int
    unread: int


class AllUsers(TypedDict):
    all: bool
    rev: int


class AppService(TypedDict):
    paused: bool
    sender_localpart: str
    service: str
    url: NotRequired[str]
    waiting_since: NotRequired[str]


class AppServiceList(TypedDict):
    services: list[AppService]


class Append(TypedDict):
    offset: int
    text: str


class Appended(TypedDict):
    committed: int
    received: int
    stop: bool


class AppleCredentials(TypedDict):
    key: str
    key_id: str
    sandbox: NotRequired[bool]
    team_id: str
    topic: str


class Assistant(TypedDict):
    address: str
    all_rooms: bool
    assistant: int
    created_at: str
    last_used_at: NotRequired[str]
    name: str
    rooms: list[str]
    write: bool


class AssistantList(TypedDict):
    assistants: list[Assistant]
    url: NotRequired[str]


Attributes: TypeAlias = dict[str, Any]


class AuthRule(TypedDict):
    required: bool
    waived: bool


class BackupCheck(TypedDict):
    compared: bool
    finished: bool


class BackupFile(TypedDict):
    bytes: int
    name: str


class Backup(TypedDict):
    backup: str
    bytes: int
    check: NotRequired[BackupCheck]
    cluster_id: str
    files: list[BackupFile]
    node: int
    piece_bytes: int
    pieces: int
    position: str
    taken_at: str
    version: int


class BackupProblem(TypedDict):
    cause: NotRequired[str]
    detail: str
    node: int
    step: str


class BackupSchedule(TypedDict):
    base_at: NotRequired[str]
    every_ms: int
    keep_ms: int
    node: NotRequired[int]
    paused: bool
    place: str
    problems: list[BackupProblem]
    proven_at: NotRequired[str]
    restorable_age_ms: NotRequired[int]
    restorable_until: NotRequired[str]
    since: str


class Backups(TypedDict):
    schedule: NotRequired[BackupSchedule]


class Ban(TypedDict):
    at: str
    by: str
    reason: NotRequired[str]
    until: NotRequired[str]
    user: str


class BanList(TypedDict):
    bans: list[Ban]
    next_cursor: NotRequired[str]


class ButtonOption(TypedDict):
    id: str
    label: str


ButtonStyle: TypeAlias = Literal["primary", "danger"]


class Button(TypedDict):
    id: str
    label: str
    options: NotRequired[list[ButtonOption]]
    style: NotRequired[ButtonStyle]


Mentions: TypeAlias = list[str] | Literal["room"]


class BatchMessage(TypedDict):
    assistant: NotRequired[str]
    attributes: NotRequired[Attributes]
    buttons: NotRequired[list[Button]]
    client_id: NotRequired[str]
    files: NotRequired[list[str]]
    html: NotRequired[str]
    interrupted: NotRequired[bool]
    kind: NotRequired[str]
    mentions: NotRequired[Mentions]
    reply_to: NotRequired[int]
    sender: NotRequired[str]
    sent_at: NotRequired[str]
    text: str
    thread: NotRequired[int]


class Batch(TypedDict):
    messages: list[BatchMessage]


class Blocked(TypedDict):
    at: str
    ignored: NotRequired[bool]
    user: str


class BlockedEvent(TypedDict):
    blocked: bool
    rev: int
    user: str


class BlockedList(TypedDict):
    blocked: list[Blocked]


class BlockedMatrixApp(TypedDict):
    app: str
    blocked_at: str


class BusChangeAccount(TypedDict):
    data: AccountChange
    event: Literal["account"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class File(TypedDict):
    bytes: int
    digest: str
    height: NotRequired[int]
    id: str
    name: NotRequired[str]
    removed: NotRequired[bool]
    type: str
    width: NotRequired[int]


class Edited(TypedDict):
    attributes: NotRequired[Attributes]
    buttons: NotRequired[list[Button]]
    edited_at: NotRequired[str]
    files: NotRequired[list[File]]
    html: NotRequired[str]
    interrupted: NotRequired[bool]
    mentions: NotRequired[Mentions]
    preview_rev: NotRequired[int]
    rev: int
    room: str
    seq: int
    streaming: NotRequired[bool]
    text: NotRequired[str]


class BusChangeEdit(TypedDict):
    data: Edited
    event: Literal["edit"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class ElectionChange(TypedDict):
    election: str


class BusChangeElection(TypedDict):
    data: ElectionChange
    event: Literal["election"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


NoData: TypeAlias = dict[str, Any]


class BusChangeFiles(TypedDict):
    data: NoData
    event: Literal["files"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class LockChange(TypedDict):
    lock: str


class BusChangeLock(TypedDict):
    data: LockChange
    event: Literal["lock"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


Role: TypeAlias = Literal["owner", "moderator", "member"]

Join: TypeAlias = Literal["open", "invite"]

RoomKind: TypeAlias = Literal["public", "group", "direct"]


class Message(TypedDict):
    assistant: NotRequired[str]
    attributes: NotRequired[Attributes]
    buttons: NotRequired[list[Button]]
    client_id: NotRequired[str]
    count: NotRequired[int]
    edited_at: NotRequired[str]
    files: NotRequired[list[File]]
    forward: NotRequired[bool]
    html: NotRequired[str]
    interrupted: NotRequired[bool]
    kind: str
    mentions: NotRequired[Mentions]
    preview_rev: NotRequired[int]
    redacted_at: NotRequired[str]
    reply_to: NotRequired[int]
    rev: int
    room: str
    sender: str
    sender_id: NotRequired[int]
    sent_at: str
    seq: int
    streaming: NotRequired[bool]
    text: NotRequired[str]
    thread: NotRequired[int]


NotificationLevel: TypeAlias = Literal["all", "mentions", "nothing"]


class MembersMay(TypedDict):
    add: NotRequired[bool]
    mention_room: NotRequired[bool]
    pin: NotRequired[bool]
    topic: NotRequired[bool]


class Retention(TypedDict):
    age_ms: NotRequired[int]
    messages: NotRequired[int]


Senders: TypeAlias = Literal["all", "members", "moderators"]


class Summary(TypedDict):
    archived: NotRequired[bool]
    attributes: NotRequired[Attributes]
    created_at: str
    created_by: str
    direct: NotRequired[bool]
    edit_mentions: NotRequired[int]
    encrypted: NotRequired[bool]
    first_seq: int
    first_unread: NotRequired[int]
    group_chat: NotRequired[bool]
    hide_history: NotRequired[bool]
    id: int
    join: NotRequired[Join]
    joined_seq: int
    kind: RoomKind
    last_message: NotRequired[Message]
    last_seq: int
    level: NotRequired[NotificationLevel]
    listed: NotRequired[bool]
    marked_unread: NotRequired[int]
    matrix_call: NotRequired[bool]
    member_count: int
    members_may: NotRequired[MembersMay]
    mentions: int
    muted: NotRequired[bool]
    read: int
    retention: NotRequired[Retention]
    rev: int
    role: Role
    room: str
    send: NotRequired[Senders]
    slow_ms: NotRequired[int]
    thread_mentions: int
    thread_unread: int
    title: NotRequired[str]
    unread: int


class MemberEvent(TypedDict):
    banned: NotRequired[bool]
    rev: int
    role: NotRequired[Role]
    room: str
    summary: NotRequired[Summary]
    user: str
    was: NotRequired[str]


class BusChangeMember(TypedDict):
    data: MemberEvent
    event: Literal["member"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class BusChangeMessage(TypedDict):
    data: Message
    event: Literal["message"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class PinEvent(TypedDict):
    pinned: bool
    rev: int
    room: str
    seq: int


class BusChangePin(TypedDict):
    data: PinEvent
    event: Literal["pin"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class ReactionEvent(TypedDict):
    count: int
    key: str
    removed: NotRequired[bool]
    rev: int
    room: str
    seq: int
    user: str


class BusChangeReaction(TypedDict):
    data: ReactionEvent
    event: Literal["reaction"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class ReceiptChange(TypedDict):
    delivered: int
    read: int
    room: str
    user: str


class BusChangeReceipt(TypedDict):
    data: ReceiptChange
    event: Literal["receipt"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class Record(TypedDict):
    collection: str
    expires_in_ms: NotRequired[int]
    key: str
    rev: int
    value: Any


class RecordDeletion(TypedDict):
    collection: str
    deleted: bool
    key: str


RecordChange: TypeAlias = Record | RecordDeletion


class BusChangeRecord(TypedDict):
    data: RecordChange
    event: Literal["record"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class Redacted(TypedDict):
    redacted_at: NotRequired[str]
    rev: int
    room: str
    sender: NotRequired[str]
    seq: int


class BusChangeRedact(TypedDict):
    data: Redacted
    event: Literal["redact"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class BusChangeReport(TypedDict):
    data: NoData
    event: Literal["report"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class Room(TypedDict):
    archived: NotRequired[bool]
    attributes: NotRequired[Attributes]
    created_at: str
    created_by: str
    encrypted: NotRequired[bool]
    first_seq: int
    group_chat: NotRequired[bool]
    hide_history: NotRequired[bool]
    id: int
    join: NotRequired[Join]
    kind: RoomKind
    last_seq: int
    listed: NotRequired[bool]
    matrix_call: NotRequired[bool]
    member_count: int
    members_may: NotRequired[MembersMay]
    retention: NotRequired[Retention]
    rev: int
    room: str
    send: NotRequired[Senders]
    slow_ms: NotRequired[int]
    title: NotRequired[str]


class RoomDeleted(TypedDict):
    deleted: bool
    rev: int
    room: str


RoomEvent: TypeAlias = Room | RoomDeleted


class BusChangeRoom(TypedDict):
    data: RoomEvent
    event: Literal["room"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class RoomDeletion(TypedDict):
    room: str
    room_id: int


class BusChangeRoomDeleted(TypedDict):
    data: RoomDeletion
    event: Literal["room_deleted"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


class ServiceChange(TypedDict):
    instance: str
    service: str


class BusChangeService(TypedDict):
    data: ServiceChange
    event: Literal["service"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


UserRole: TypeAlias = Literal["user", "service", "admin"]


class User(TypedDict):
    attributes: NotRequired[Attributes]
    avatar: NotRequired[str]
    bot: NotRequired[bool]
    created_at: str
    display_name: str
    email: NotRequired[str]
    guest: NotRequired[bool]
    id: int
    rev: int
    role: UserRole
    user: str


class UserDeletion(TypedDict):
    deleted: bool
    user_id: int


UserChange: TypeAlias = User | UserDeletion


class BusChangeUser(TypedDict):
    data: UserChange
    event: Literal["user"]
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]


BusChange: TypeAlias = (
    BusChangeAccount
    | BusChangeEdit
    | BusChangeElection
    | BusChangeFiles
    | BusChangeLock
    | BusChangeMember
    | BusChangeMessage
    | BusChangePin
    | BusChangeReaction
    | BusChangeReceipt
    | BusChangeRecord
    | BusChangeRedact
    | BusChangeReport
    | BusChangeRoom
    | BusChangeRoomDeleted
    | BusChangeService
    | BusChangeUser
)


class CallParticipant(TypedDict):
    peer: str
    user: str
    user_id: int


class Call(TypedDict):
    participants: list[CallParticipant]
    ring_ms: int
    room: str
    seq: int
    video: bool


class CallPeer(TypedDict):
    peer: str


class Candidate(TypedDict):
    data: NotRequired[LockData]
    expires_in_ms: int
    id: str


ChangeKind: TypeAlias = Literal["add", "replace", "remove"]

ChangeStep: TypeAlias = Literal["contacting", "catching_up", "promoting", "done", "failed"]


class Change(TypedDict):
    detail: str
    kind: ChangeKind
    node: int
    replaces: NotRequired[int]
    step: ChangeStep


ChangeEvents: TypeAlias = list[
    Literal[
        "message",
        "edit",
        "redact",
        "reaction",
        "pin",
        "member",
        "room",
        "room_deleted",
        "receipt",
        "user",
        "account",
        "report",
        "files",
        "record",
        "lock",
        "election",
        "service",
    ]
]


class ChangePage(TypedDict):
    changes: list[BusChange]
    more: bool
    position: str


OnFailure: TypeAlias = Literal["allow", "refuse"]


class Check(TypedDict):
    check: str
    on_failure: OnFailure
    rev: int
    room: NotRequired[str]
    secret: NotRequired[str]
    timeout_ms: int
    url: str


class CheckList(TypedDict):
    checks: list[Check]


PostType: TypeAlias = Literal["send"]


class SocketPost(TypedDict):
    attributes: NotRequired[Attributes]
    buttons: NotRequired[list[Button]]
    client_id: NotRequired[str]
    files: NotRequired[list[str]]
    id: str
    idempotency_key: NotRequired[str]
    if_lock: NotRequired[str]
    if_match: NotRequired[int]
    if_unencrypted: NotRequired[bool]
    kind: NotRequired[str]
    mentions: NotRequired[Mentions]
    reply_to: NotRequired[int]
    room: str
    streaming: NotRequired[bool]
    text: str
    thread: NotRequired[int]
    timeout_ms: NotRequired[int]
    type: PostType


PostsType: TypeAlias = Literal["send_batch"]


class SocketPosts(TypedDict):
    id: str
    idempotency_key: NotRequired[str]
    if_lock: NotRequired[str]
    if_match: NotRequired[int]
    if_unencrypted: NotRequired[bool]
    messages: list[BatchMessage]
    room: str
    timeout_ms: NotRequired[int]
    type: PostsType


FollowType: TypeAlias = Literal["follow"]


class Follow(TypedDict):
    id: str
    position: NotRequired[str]
    presence: NotRequired[list[str]]
    type: FollowType


PingType: TypeAlias = Literal["ping"]


class SocketPing(TypedDict):
    id: str
    type: PingType


SocketFrame: TypeAlias = SocketPost | SocketPosts | Follow | SocketPing

FeedExtra: TypeAlias = Literal["deltas", "signals"]

FollowWith = TypedDict(
    "FollowWith",
    {
        "id": str,
        "position": NotRequired[str],
        "presence": NotRequired[list[str]],
        "type": FollowType,
        "with": list[FeedExtra],
    },
)


class SocketAppend(TypedDict):
    id: str
    offset: int
    room: str
    seq: int
    text: str
    type: Literal["append"]


ClientFrame: TypeAlias = SocketFrame | FollowWith | SocketAppend


class ClusterNode(TypedDict):
    applied: int
    build_commit: NotRequired[str]
    build_version: NotRequired[str]
    client_url: str
    data: NotRequired[str]
    id: int
    lag: int
    last_log: int
    peer_addr: str
    preferred: NotRequired[bool]
    problem: NotRequired[str]
    replica: NotRequired[bool]
    role: str
    state: str
    version_max: NotRequired[int]


class Cluster(TypedDict):
    changes: list[Change]
    cluster_id: str
    failures_tolerated: int
    leader: NotRequired[int]
    nodes: list[ClusterNode]
    term: int
    version: int


class SettingOverride(TypedDict):
    node: int
    reason: NotRequired[str]
    value: NotRequired[str]


class ClusterSetting(TypedDict):
    default: NotRequired[str]
    name: str
    overrides: list[SettingOverride]
    value: NotRequired[str]


class ClusterSettings(TypedDict):
    settings: list[ClusterSetting]
    silent_nodes: list[int]


class CodeSession(TypedDict):
    code: str
    device: NotRequired[str]
    password: str
    user: str


class Confirmation(TypedDict):
    code: NotRequired[str]
    credential: NotRequired[dict[str, Any]]
    password: NotRequired[str]


class CreatedInviteLink(TypedDict):
    id: int
    token: str


class CreatedKey(TypedDict):
    key: int
    token: str


class Data(TypedDict):
    key: str
    rev: int
    value: Any


class DataEvent(TypedDict):
    key: str
    rev: int


class DataKey(TypedDict):
    bytes: int
    key: str
    rev: int


class DataList(TypedDict):
    keys: list[DataKey]


class DeadLetterAccount(TypedDict):
    attempts: int
    data: AccountChange
    event: Literal["account"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterEdit(TypedDict):
    attempts: int
    data: Edited
    event: Literal["edit"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterElection(TypedDict):
    attempts: int
    data: ElectionChange
    event: Literal["election"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterFiles(TypedDict):
    attempts: int
    data: NoData
    event: Literal["files"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterLock(TypedDict):
    attempts: int
    data: LockChange
    event: Literal["lock"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterMember(TypedDict):
    attempts: int
    data: MemberEvent
    event: Literal["member"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterMessage(TypedDict):
    attempts: int
    data: Message
    event: Literal["message"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterPin(TypedDict):
    attempts: int
    data: PinEvent
    event: Literal["pin"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterReaction(TypedDict):
    attempts: int
    data: ReactionEvent
    event: Literal["reaction"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterReceipt(TypedDict):
    attempts: int
    data: ReceiptChange
    event: Literal["receipt"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterRecord(TypedDict):
    attempts: int
    data: RecordChange
    event: Literal["record"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterRedact(TypedDict):
    attempts: int
    data: Redacted
    event: Literal["redact"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterReport(TypedDict):
    attempts: int
    data: NoData
    event: Literal["report"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterRoom(TypedDict):
    attempts: int
    data: RoomEvent
    event: Literal["room"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterRoomDeleted(TypedDict):
    attempts: int
    data: RoomDeletion
    event: Literal["room_deleted"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterService(TypedDict):
    attempts: int
    data: ServiceChange
    event: Literal["service"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


class DeadLetterUser(TypedDict):
    attempts: int
    data: UserChange
    event: Literal["user"]
    gone: NotRequired[bool]
    position: str
    reason: NotRequired[str]
    room: NotRequired[str]


DeadLetter: TypeAlias = (
    DeadLetterAccount
    | DeadLetterEdit
    | DeadLetterElection
    | DeadLetterFiles
    | DeadLetterLock
    | DeadLetterMember
    | DeadLetterMessage
    | DeadLetterPin
    | DeadLetterReaction
    | DeadLetterReceipt
    | DeadLetterRecord
    | DeadLetterRedact
    | DeadLetterReport
    | DeadLetterRoom
    | DeadLetterRoomDeleted
    | DeadLetterService
    | DeadLetterUser
)


class DeadList(TypedDict):
    dead: list[DeadLetter]
    next_cursor: NotRequired[str]


class Deletion(TypedDict):
    by: NotRequired[str]
    deleted_at: str
    deletion: int
    id: int
    kind: Literal["room", "user"]
    name: str
    new_name: NotRequired[str]
    title: NotRequired[str]
    until: str


class DeletionList(TypedDict):
    deletions: list[Deletion]
    next_cursor: NotRequired[str]


class DeliveryAccount(TypedDict):
    attempt: int
    data: AccountChange
    event: Literal["account"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryEdit(TypedDict):
    attempt: int
    data: Edited
    event: Literal["edit"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryElection(TypedDict):
    attempt: int
    data: ElectionChange
    event: Literal["election"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryFiles(TypedDict):
    attempt: int
    data: NoData
    event: Literal["files"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryLock(TypedDict):
    attempt: int
    data: LockChange
    event: Literal["lock"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryMember(TypedDict):
    attempt: int
    data: MemberEvent
    event: Literal["member"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryMessage(TypedDict):
    attempt: int
    data: Message
    event: Literal["message"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryPin(TypedDict):
    attempt: int
    data: PinEvent
    event: Literal["pin"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryReaction(TypedDict):
    attempt: int
    data: ReactionEvent
    event: Literal["reaction"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryReceipt(TypedDict):
    attempt: int
    data: ReceiptChange
    event: Literal["receipt"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryRecord(TypedDict):
    attempt: int
    data: RecordChange
    event: Literal["record"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryRedact(TypedDict):
    attempt: int
    data: Redacted
    event: Literal["redact"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryReport(TypedDict):
    attempt: int
    data: NoData
    event: Literal["report"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryRoom(TypedDict):
    attempt: int
    data: RoomEvent
    event: Literal["room"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryRoomDeleted(TypedDict):
    attempt: int
    data: RoomDeletion
    event: Literal["room_deleted"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryService(TypedDict):
    attempt: int
    data: ServiceChange
    event: Literal["service"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


class DeliveryUser(TypedDict):
    attempt: int
    data: UserChange
    event: Literal["user"]
    gone: NotRequired[bool]
    id: str
    position: str
    room: NotRequired[str]


Delivery: TypeAlias = (
    DeliveryAccount
    | DeliveryEdit
    | DeliveryElection
    | DeliveryFiles
    | DeliveryLock
    | DeliveryMember
    | DeliveryMessage
    | DeliveryPin
    | DeliveryReaction
    | DeliveryReceipt
    | DeliveryRecord
    | DeliveryRedact
    | DeliveryReport
    | DeliveryRoom
    | DeliveryRoomDeleted
    | DeliveryService
    | DeliveryUser
)

Lost = TypedDict("Lost", {"from": str, "to": str})


class Deliveries(TypedDict):
    deliveries: list[Delivery]
    lost: NotRequired[Lost]


class Delta(TypedDict):
    offset: int
    room: str
    seq: int
    text: str


class Dependent(TypedDict):
    can_take_over: bool
    id: str
    kind: str
    name: NotRequired[str]
    room: NotRequired[str]
    user: NotRequired[str]


class DependentList(TypedDict):
    dependents: list[Dependent]
    next_cursor: NotRequired[str]


DeviceKind: TypeAlias = Literal["web_hook", "web_push"]


class Phone(TypedDict):
    app: str
    token: str
    voip_token: NotRequired[str]


class PushDevice(TypedDict):
    all_events: NotRequired[bool]
    at_least_once: NotRequired[bool]
    created_at: str
    device: str
    exclusive: NotRequired[bool]
    kind: DeviceKind
    paused: NotRequired[bool]
    phone: NotRequired[Phone]
    rev: int
    session: NotRequired[int]
    signed: NotRequired[bool]
    url: str


class DeviceList(TypedDict):
    devices: list[PushDevice]


class DirectUsers(TypedDict):
    users: list[str]


class NodeErasure(TypedDict):
    detail: NotRequired[str]
    finished: NotRequired[int]
    id: int
    state: str


class DiskErasure(TypedDict):
    nodes: list[NodeErasure]
    requested: int


class DismissalPatch(TypedDict):
    dismiss: NotRequired[list[str]]
    restore: NotRequired[list[str]]


class ElectionLeader(TypedDict):
    data: NotRequired[LockData]
    id: str
    token: int


class Election(TypedDict):
    candidates: list[Candidate]
    election: str
    leader: NotRequired[ElectionLeader]
    rev: int


class ElectionEvents(TypedDict):
    election: Election


class Emoji(TypedDict):
    alias_of: NotRequired[str]
    created_at: str
    created_by: NotRequired[str]
    file: str
    name: str
    url: str


class EmojiList(TypedDict):
    emoji: list[Emoji]
    next_cursor: NotRequired[str]


class EndedAccess(TypedDict):
    ended: int
    more: NotRequired[bool]


class Erasure(TypedDict):
    at: str
    by: NotRequired[str]
    done_at: NotRequired[str]
    files: int
    id: int
    messages: int
    reactions: int
    rooms: int
    unmatched: NotRequired[bool]
    user: NotRequired[str]


class ErasureRequest(TypedDict):
    at: str
    declined_at: NotRequired[str]
    id: int
    reason: NotRequired[str]
    user: str


class ErasureAsked(TypedDict):
    erased: bool
    request: NotRequired[ErasureRequest]


class ErasureList(TypedDict):
    erasures: list[Erasure]
    next_cursor: NotRequired[str]


class ErasureRequestList(TypedDict):
    next_cursor: NotRequired[str]
    requests: list[ErasureRequest]


class EventBlocked(TypedDict):
    data: BlockedEvent
    event: Literal["blocked"]
    position: str


class FeedPlace(TypedDict):
    rev: int


class EventBookmark(TypedDict):
    data: FeedPlace
    event: Literal["bookmark"]
    position: str


class EventData(TypedDict):
    data: DataEvent
    event: Literal["data"]
    position: str


class EventDelta(TypedDict):
    data: Delta
    event: Literal["delta"]
    position: str


class EventEdit(TypedDict):
    data: Edited
    event: Literal["edit"]
    position: str


class FeedExpired(TypedDict):
    oldest: str
    rev: int


class EventExpired(TypedDict):
    data: FeedExpired
    event: Literal["expired"]
    position: str


class InvitationEvent(TypedDict):
    invited: bool
    rev: int
    room: str


class EventInvitation(TypedDict):
    data: InvitationEvent
    event: Literal["invitation"]
    position: str


class RoomPlace(TypedDict):
    rev: int
    room: str


class EventLeft(TypedDict):
    data: RoomPlace
    event: Literal["left"]
    position: str


class EventMember(TypedDict):
    data: MemberEvent
    event: Literal["member"]
    position: str


class EventMessage(TypedDict):
    data: Message
    event: Literal["message"]
    position: str


class EventPin(TypedDict):
    data: PinEvent
    event: Literal["pin"]
    position: str


PresenceState: TypeAlias = Literal["offline", "online", "away"]


class Presence(TypedDict):
    state: PresenceState
    status: NotRequired[str]
    user: str


class EventPresence(TypedDict):
    data: Presence
    event: Literal["presence"]
    position: str


class EventReaction(TypedDict):
    data: ReactionEvent
    event: Literal["reaction"]
    position: str


class ReadEvent(TypedDict):
    edit_mentions: NotRequired[int]
    first_unread: NotRequired[int]
    last_seq: int
    level: NotRequired[NotificationLevel]
    marked_unread: NotRequired[int]
    mentions: int
    muted: bool
    read: int
    rev: int
    room: str
    thread_mentions: int
    thread_unread: int
    unread: int


class EventRead(TypedDict):
    data: ReadEvent
    event: Literal["read"]
    position: str


class ReceiptEvent(TypedDict):
    delivered: int
    read: int
    rev: int
    room: str
    user: str


class EventReceipt(TypedDict):
    data: ReceiptEvent
    event: Literal["receipt"]
    position: str


class EventRedact(TypedDict):
    data: Redacted
    event: Literal["redact"]
    position: str


class EventRoom(TypedDict):
    data: RoomEvent
    event: Literal["room"]
    position: str


class SessionEvent(TypedDict):
    ended: bool
    rev: int
    session: int


class EventSession(TypedDict):
    data: SessionEvent
    event: Literal["session"]
    position: str


class Signal(TypedDict):
    data: NotRequired[Any]
    room: str
    sender: str
    to: NotRequired[str]
    type: str


class EventSignal(TypedDict):
    data: Signal
    event: Literal["signal"]
    position: str


class EventSlowConsumer(TypedDict):
    data: FeedPlace
    event: Literal["slow_consumer"]
    position: str


class TypingEvent(TypedDict):
    room: str
    typing: bool
    user: str


class EventTyping(TypedDict):
    data: TypingEvent
    event: Literal["typing"]
    position: str


UserEvent: TypeAlias = User | AllUsers


class EventUser(TypedDict):
    data: UserEvent
    event: Literal["user"]
    position: str


Event: TypeAlias = (
    EventBlocked
    | EventBookmark
    | EventData
    | EventDelta
    | EventEdit
    | EventExpired
    | EventInvitation
    | EventLeft
    | EventMember
    | EventMessage
    | EventPin
    | EventPresence
    | EventReaction
    | EventRead
    | EventReceipt
    | EventRedact
    | EventRoom
    | EventSession
    | EventSignal
    | EventSlowConsumer
    | EventTyping
    | EventUser
)


class ExcerptPart(TypedDict):
    match: bool
    text: str


class ExtendDeliveries(TypedDict):
    ids: list[str]
    visibility_ms: int


class Extended(TypedDict):
    late: list[str]


class Passkey(TypedDict):
    created_at: str
    id: int
    name: str
    used_at: NotRequired[str]


class Factors(TypedDict):
    may_add: bool
    passkeys: list[Passkey]
    password: bool
    recovery_codes: int
    required: bool
    totp: bool


class FeedEvent(TypedDict):
    data: Any
    event: str
    position: str


class FeedEvents(TypedDict):
    blocked: BlockedEvent
    bookmark: FeedPlace
    data: DataEvent
    delta: Delta
    edit: Edited
    expired: FeedExpired
    invitation: InvitationEvent
    left: RoomPlace
    member: MemberEvent
    message: Message
    pin: PinEvent
    presence: Presence
    reaction: ReactionEvent
    read: ReadEvent
    receipt: ReceiptEvent
    redact: Redacted
    room: RoomEvent
    session: SessionEvent
    signal: Signal
    slow_consumer: FeedPlace
    typing: TypingEvent
    user: UserEvent


class FileLink(TypedDict):
    expires_at: str
    url: str


class FileStore(TypedDict):
    detail: NotRequired[str]
    moving: bool
    store: str


class Finding(TypedDict):
    advice: str
    kind: str
    node: NotRequired[int]
    problem: str


class Findings(TypedDict):
    findings: list[Finding]


class FirebaseCredentials(TypedDict):
    service_account: str


class ForwardedMessage(TypedDict):
    assistant: NotRequired[str]
    attributes: NotRequired[Attributes]
    files: NotRequired[list[File]]
    room: NotRequired[str]
    sender: str
    sender_id: int
    sent_at: str
    seq: NotRequired[int]
    text: str
    thread: NotRequired[int]


class Forwarded(TypedDict):
    gone: bool
    messages: list[ForwardedMessage]


class Group(TypedDict):
    acked: int
    attempts_max: int
    behind: int
    dead: int
    delivered: int
    dropped: int
    events: NotRequired[list[str]]
    group: str
    lost: NotRequired[Lost]
    pending: int
    position: str
    redelivered: int
    rev: int
    room: NotRequired[str]
    visibility_ms: int


class GroupList(TypedDict):
    consumers: list[Group]
    next_cursor: NotRequired[str]


class HandOverTicket(TypedDict):
    ticket: str


LockMode: TypeAlias = Literal["exclusive", "shared"]


class HeldLock(TypedDict):
    expires_in_ms: int
    lock: str
    mode: LockMode
    owner: str
    token: int


class Hello(TypedDict):
    frame_bytes_max: int
    in_flight_max: int
    leader: NotRequired[int]
    node: int
    ping_interval_ms: int
    term: int


class Hook(TypedDict):
    acked: int
    behind: int
    dead: int
    delivered: int
    dropped: int
    events: NotRequired[list[str]]
    hook: str
    lost: NotRequired[Lost]
    paused: NotRequired[str]
    pending: int
    position: str
    redelivered: int
    rev: int
    room: NotRequired[str]
    url: str


HookDeliveryState: TypeAlias = Literal["pending", "failed", "delivered"]


class HookDelivery(TypedDict):
    attempts: int
    event: str
    id: str
    reason: NotRequired[str]
    state: HookDeliveryState


class HookDeliveryList(TypedDict):
    deliveries: list[HookDelivery]
    next_cursor: NotRequired[str]


class HookEventAccount(TypedDict):
    data: AccountChange
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["account"]


class HookEventEdit(TypedDict):
    data: Edited
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["edit"]


class HookEventElection(TypedDict):
    data: ElectionChange
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["election"]


class HookEventFiles(TypedDict):
    data: NoData
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["files"]


class HookEventLock(TypedDict):
    data: LockChange
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["lock"]


class HookEventMember(TypedDict):
    data: MemberEvent
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["member"]


class HookEventMessage(TypedDict):
    data: Message
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["message"]


class HookEventPin(TypedDict):
    data: PinEvent
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["pin"]


class HookEventReaction(TypedDict):
    data: ReactionEvent
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["reaction"]


class HookEventReceipt(TypedDict):
    data: ReceiptChange
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["receipt"]


class HookEventRecord(TypedDict):
    data: RecordChange
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["record"]


class HookEventRedact(TypedDict):
    data: Redacted
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["redact"]


class HookEventReport(TypedDict):
    data: NoData
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["report"]


class HookEventRoom(TypedDict):
    data: RoomEvent
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["room"]


class HookEventRoomDeleted(TypedDict):
    data: RoomDeletion
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["room_deleted"]


class HookEventService(TypedDict):
    data: ServiceChange
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["service"]


class HookEventUser(TypedDict):
    data: UserChange
    gone: NotRequired[bool]
    position: str
    room: NotRequired[str]
    timestamp: str
    type: Literal["user"]


HookEvent: TypeAlias = (
    HookEventAccount
    | HookEventEdit
    | HookEventElection
    | HookEventFiles
    | HookEventLock
    | HookEventMember
    | HookEventMessage
    | HookEventPin
    | HookEventReaction
    | HookEventReceipt
    | HookEventRecord
    | HookEventRedact
    | HookEventReport
    | HookEventRoom
    | HookEventRoomDeleted
    | HookEventService
    | HookEventUser
)


class HookList(TypedDict):
    hooks: list[Hook]
    next_cursor: NotRequired[str]


class HookWithSecret(TypedDict):
    acked: int
    behind: int
    dead: int
    delivered: int
    dropped: int
    events: NotRequired[list[str]]
    hook: str
    lost: NotRequired[Lost]
    paused: NotRequired[str]
    pending: int
    position: str
    redelivered: int
    rev: int
    room: NotRequired[str]
    secret: str
    url: str


class IceServer(TypedDict):
    credential: NotRequired[str]
    urls: list[str]
    username: NotRequired[str]


class Ice(TypedDict):
    ice_servers: list[IceServer]
    relay_only: bool


class Identity(TypedDict):
    issuer: str
    subject: str


class IdentityList(TypedDict):
    identities: list[Identity]


class IdentityProof(TypedDict):
    jwt: str


class ImportMark(TypedDict):
    email: str


class Incoming(TypedDict):
    name: str
    sender: NotRequired[str]


class IncomingList(TypedDict):
    incoming: list[Incoming]


class IncomingWithUrl(TypedDict):
    name: str
    sender: str
    url: str


InstanceHealth: TypeAlias = Literal["passing", "warning", "critical"]


class Instance(TypedDict):
    address: str
    attributes: NotRequired[Attributes]
    health: InstanceHealth
    instance: str
    rev: int


class Invitation(TypedDict):
    at: str
    by: str
    kind: RoomKind
    role: NotRequired[Role]
    room: str
    title: NotRequired[str]


class InvitationList(TypedDict):
    invitations: list[Invitation]


class MailOutcome(TypedDict):
    at: str
    paused: NotRequired[str]
    reason: NotRequired[str]
    retry_at: NotRequired[str]
    state: str


InviteRole: TypeAlias = Literal["user", "guest", "admin"]


class InviteLink(TypedDict):
    by: str
    created_at: str
    email: NotRequired[str]
    expires_in_ms: int
    id: int
    mail: NotRequired[MailOutcome]
    role: InviteRole
    rooms: list[str]
    uses: int
    uses_max: NotRequired[int]


class InviteLinkList(TypedDict):
    links: list[InviteLink]
    roles: list[InviteRole]


class InviteMail(TypedDict):
    email: str
    role: NotRequired[InviteRole]
    rooms: NotRequired[list[str]]
    ttl_ms: NotRequired[int]


class InvitePolicy(TypedDict):
    all_users: bool
    default_rooms: list[str]
    inviters: list[str]


class InvitePreview(TypedDict):
    by: NotRequired[str]
    email: NotRequired[str]
    has_account: bool
    password_chars_min: int
    role: InviteRole
    rooms: list[str]
    user: NotRequired[str]


class InviteSignUp(TypedDict):
    display_name: NotRequired[str]
    password: str
    token: str
    user: str


class InviteToken(TypedDict):
    token: str


class Invited(TypedDict):
    at: str
    by: str
    role: NotRequired[Role]
    user: str


class InvitedList(TypedDict):
    invited: list[Invited]


class JwtSession(TypedDict):
    device: NotRequired[str]
    jwt: str


class KeyInfo(TypedDict):
    created_at: str
    expires_in_ms: NotRequired[int]
    key: int
    name: str
    used_at: NotRequired[str]


class KeyList(TypedDict):
    keys: list[KeyInfo]


class LinkPreview(TypedDict):
    description: NotRequired[str]
    picture: NotRequired[str]
    site: NotRequired[str]
    title: str
    url: str


class LinkPreviewList(TypedDict):
    previews: list[LinkPreview]


class ListedNode(TypedDict):
    id: int
    joining: bool
    url: str


class LockBroken(TypedDict):
    at: str
    by: str
    reason: str


class LockHolder(TypedDict):
    data: NotRequired[LockData]
    expires_in_ms: int
    owner: str
    token: int


class LockWaiter(TypedDict):
    mode: LockMode
    owner: str
    waiting_ms: int


class Lock(TypedDict):
    broken: NotRequired[LockBroken]
    holder_count: int
    holders: list[LockHolder]
    last_token: int
    lock: str
    mode: LockMode
    queue: list[LockWaiter]
    rev: int
    waiters: int


class LockEvents(TypedDict):
    lock: Lock


class LockList(TypedDict):
    locks: list[Lock]
    next_cursor: NotRequired[str]


class MailOauth(TypedDict):
    client_id: str
    grant: str
    scope: NotRequired[str]
    token_url: str


class MailPause(TypedDict):
    reason: str
    retry_at: str
    since: str
    subject: str


class MailRecipient(TypedDict):
    email: str


class MailServer(TypedDict):
    base_url: str
    certificate: NotRequired[str]
    digest_after_ms: int
    host: str
    oauth: NotRequired[MailOauth]
    port: int
    security: str
    sender: str
    user: NotRequired[str]


class MailStatus(TypedDict):
    paced: NotRequired[bool]
    pause: NotRequired[MailPause]
    server: NotRequired[MailServer]
    unsent: int


class MailSupport(TypedDict):
    enabled: bool


class MailToken(TypedDict):
    token: str


class MatrixAppSession(TypedDict):
    app: str
    last_used_at: str
    name: NotRequired[str]
    session: int
    user: str


class MatrixAppList(TypedDict):
    blocked: list[BlockedMatrixApp]
    next_cursor: NotRequired[str]
    sessions: list[MatrixAppSession]


class MatrixStatus(TypedDict):
    auth: bool
    preparing_room: NotRequired[int]
    ready: bool
    server_name: NotRequired[str]


class Me(TypedDict):
    guest: NotRequired[bool]
    id: int
    role: UserRole
    session: NotRequired[int]
    user: str


class Member(TypedDict):
    invited: NotRequired[bool]
    joined_at: str
    joined_seq: int
    rev: int
    role: Role
    user: str


class MemberList(TypedDict):
    members: list[Member]
    next_cursor: NotRequired[str]


class MemberReceipt(TypedDict):
    delivered: int
    read: int
    user: str


class MembersMayPatch(TypedDict):
    add: NotRequired[bool | None]
    mention_room: NotRequired[bool | None]
    pin: NotRequired[bool | None]
    topic: NotRequired[bool | None]


class Mention(TypedDict):
    message: Message
    rev: int
    unread: bool


class MentionList(TypedDict):
    mentions: list[Mention]
    next_cursor: NotRequired[str]


class MentionLookup(TypedDict):
    absent: list[str]
    edits_notify: bool
    mention_ids: list[int]
    mentions: list[str]
    omitted: int
    unknown: list[str]


class MessageConcern(TypedDict):
    concern: NotRequired[str]
    notifies: bool
    rev: NotRequired[int]


class MessageEdit(TypedDict):
    attributes: NotRequired[Attributes | None]
    buttons: NotRequired[list[Button]]
    files: NotRequired[list[str]]
    mentions: NotRequired[Mentions]
    streaming: NotRequired[Literal[False]]
    text: NotRequired[str]


class MessagePage(TypedDict):
    first_seq: int
    last_seq: int
    messages: list[Message]
    more_after: bool
    more_before: bool


class MessagePlace(TypedDict):
    room: str
    seq: int


class MessageRevision(TypedDict):
    at: str
    rev: int
    text: str


class MessageStatus(TypedDict):
    delivered: int
    members: int
    read: int
    status: str


class Nack(TypedDict):
    delay_ms: NotRequired[int]
    ids: list[str]
    reason: NotRequired[str]


class Namespace(TypedDict):
    exclusive: bool
    regex: str


class Namespaces(TypedDict):
    aliases: NotRequired[list[Namespace]]
    rooms: NotRequired[list[Namespace]]
    users: NotRequired[list[Namespace]]


class NewAppService(TypedDict):
    as_token: str
    hs_token: str
    namespaces: NotRequired[Namespaces]
    protocols: NotRequired[list[str]]
    rate_limited: NotRequired[bool]
    receive_ephemeral: NotRequired[bool]
    sender_localpart: str
    url: NotRequired[str]


class NewAuthRule(TypedDict):
    waived: bool


class NewBackupSchedule(TypedDict):
    every_ms: int
    keep_ms: int
    place: str


class NewBan(TypedDict):
    reason: NotRequired[str]
    until: NotRequired[str]


class NewCall(TypedDict):
    peer: str
    video: NotRequired[bool]


class NewCheck(TypedDict):
    on_failure: OnFailure
    room: NotRequired[str]
    timeout_ms: NotRequired[int]
    url: str


class NewData(TypedDict):
    value: Any


class NewEmoji(TypedDict):
    alias_of: NotRequired[str]
    file: NotRequired[str]


class NewFileStore(TypedDict):
    store: str


class NewMessage(TypedDict):
    attributes: NotRequired[Attributes]
    buttons: NotRequired[list[Button]]
    client_id: NotRequired[str]
    files: NotRequired[list[str]]
    kind: NotRequired[str]
    mentions: NotRequired[Mentions]
    reply_to: NotRequired[int]
    streaming: NotRequired[bool]
    text: str
    thread: NotRequired[int]


class NewForward(TypedDict):
    comment: NotRequired[NewMessage]
    original: MessagePlace


class NewHandOver(TypedDict):
    content: str


NewIdentity: TypeAlias = Identity | IdentityProof


class NewIncoming(TypedDict):
    name: str
    sender: NotRequired[str]


class NewInviteLink(TypedDict):
    role: NotRequired[InviteRole]
    rooms: NotRequired[list[str]]
    ttl_ms: NotRequired[int]
    uses_max: NotRequired[int]


class NewInvitePolicy(TypedDict):
    all_users: bool
    default_rooms: list[str]
    inviters: list[str]


class NewKey(TypedDict):
    name: str
    ttl_ms: NotRequired[int]


class NewLeader(TypedDict):
    leader: int


class NewMailOauth(TypedDict):
    client_id: NotRequired[str]
    client_secret: NotRequired[str]
    refresh_token: NotRequired[str]
    scope: NotRequired[str]
    service_account: NotRequired[str]
    token_url: NotRequired[str]


class NewMailServer(TypedDict):
    base_url: str
    certificate: NotRequired[str]
    digest_after_ms: NotRequired[int]
    host: str
    oauth: NotRequired[NewMailOauth]
    password: NotRequired[str]
    port: NotRequired[int]
    security: NotRequired[str]
    sender: str
    user: NotRequired[str]


class NewMatrix(TypedDict):
    server_name: str


class NewNode(TypedDict):
    client_url: str
    id: int
    peer_addr: str
    replaces: NotRequired[int]


class NewPasskey(TypedDict):
    credential: dict[str, Any]
    name: str


class NewPassword(TypedDict):
    password: str
    token: str


class NewPresence(TypedDict):
    state: PresenceState
    status: NotRequired[str]


class NewPress(TypedDict):
    button: str
    option: NotRequired[str]


class NewPreviewSettings(TypedDict):
    enabled: bool


class NewPushApp(TypedDict):
    apple: NotRequired[AppleCredentials]
    firebase: NotRequired[FirebaseCredentials]
    hide_text: NotRequired[bool]
    url: NotRequired[str]


class NewRedactions(TypedDict):
    after: NotRequired[int]
    before: NotRequired[int]
    sender: NotRequired[str]
    sender_id: NotRequired[int]


class NewReminder(TypedDict):
    about: NotRequired[MessagePlace]
    remind_at: str
    text: NotRequired[str]


class NewRemoval(TypedDict):
    owner: NotRequired[str]
    take_over: NotRequired[bool]
    user_id: NotRequired[int]


class NewReport(TypedDict):
    reason: str


class NewRoom(TypedDict):
    attributes: NotRequired[Attributes]
    kind: RoomKind
    listed: NotRequired[bool]
    members: NotRequired[list[str]]
    members_may: NotRequired[MembersMay]
    room: str
    title: NotRequired[str]


class NewScheduled(TypedDict):
    message: NewMessage
    room: str
    send_at: NotRequired[str]


class NewSession(TypedDict):
    device: NotRequired[str]
    password: str
    user: str


class NewSignal(TypedDict):
    data: NotRequired[Any]
    to: NotRequired[str]
    type: str


class NewSuspension(TypedDict):
    reason: str
    until: NotRequired[str]


class NewTotp(TypedDict):
    code: str
    secret: str


class NewUndo(TypedDict):
    within_ms: int


class NewUser(TypedDict):
    attributes: NotRequired[Attributes]
    display_name: NotRequired[str]
    email: NotRequired[str]
    password: NotRequired[str]
    user: str


class NewUserGroup(TypedDict):
    members: list[str]


class Next(TypedDict):
    max: NotRequired[int]
    wait_ms: NotRequired[int]


class SocketAnswer1(TypedDict):
    frame_bytes_max: int
    in_flight_max: int
    leader: NotRequired[int]
    node: int
    ping_interval_ms: int
    term: int
    type: Literal["hello"]


class SocketAnswer2(TypedDict):
    id: str
    position: str
    replayed: NotRequired[bool]
    rev: int
    room: str
    sender: str
    sent_at: str
    seq: int
    status: str
    type: Literal["sent"]


class SocketAnswer3(TypedDict):
    first_seq: int
    id: str
    last_seq: int
    position: str
    replayed: NotRequired[bool]
    rev: int
    room: str
    seqs: list[int]
    type: Literal["sent_batch"]


class SocketAnswer4(TypedDict):
    id: str
    type: Literal["pong"]


class SocketProblem(TypedDict):
    cause: NotRequired[str]
    code: str
    detail: str
    outcome: str
    request_id: str
    retry_after_ms: NotRequired[int]
    retryable: bool
    status: int
    title: str
    type: str


class SocketAnswer5(TypedDict):
    id: NotRequired[str]
    position: NotRequired[str]
    problem: SocketProblem
    replayed: NotRequired[bool]
    type: Literal["error"]


SocketAnswer: TypeAlias = SocketAnswer1 | SocketAnswer2 | SocketAnswer3 | SocketAnswer4 | SocketAnswer5


class SocketFeed1(TypedDict):
    id: str
    position: str
    type: Literal["following"]


class SocketFeed2(TypedDict):
    data: Any
    event: str
    position: str
    type: Literal["event"]


SocketFeed: TypeAlias = SocketFeed1 | SocketFeed2

SocketNews: TypeAlias = SocketAnswer | SocketFeed


class SocketAppended(TypedDict):
    committed: int
    id: str
    received: int
    stop: bool
    type: Literal["appended"]


NodeFrame: TypeAlias = SocketNews | SocketAppended


class NodeHash(TypedDict):
    differs: bool
    error: NotRequired[str]
    hash: NotRequired[str]
    id: int


class NodeList(TypedDict):
    cluster_id: str
    current: bool
    nodes: list[ListedNode]
    proxied: bool
    tag: str


Nothing: TypeAlias = dict[str, Any]


class NotificationPreferences(TypedDict):
    keywords: list[str]
    language: NotRequired[str]
    mail_has_text: bool
    paused_until: NotRequired[str]


class NotificationPreferencesPatch(TypedDict):
    keywords: NotRequired[list[str]]
    language: NotRequired[str | None]
    mail_has_text: NotRequired[bool]
    paused_until: NotRequired[str | None]


QuietHours = TypedDict("QuietHours", {"from": str, "time_zone": str, "to": str})


class NotificationSettings(TypedDict):
    level: NotificationLevel
    quiet_hours: NotRequired[QuietHours]


class OpenSession(TypedDict):
    device: NotRequired[str]
    ttl_ms: NotRequired[int]


class Overview(TypedDict):
    invitations: NotRequired[list[Invitation]]
    next_cursor: NotRequired[str]
    position: str
    rooms: list[Summary]


class OwnEmail(TypedDict):
    confirmation: NotRequired[MailOutcome]
    confirmed: bool
    digests: bool
    email: NotRequired[str]
    pending: NotRequired[str]
    undeliverable: NotRequired[str]
    vouched_by: NotRequired[str]


SelfErasure: TypeAlias = Literal["off", "ask_admin", "allowed"]


class OwnErasure(TypedDict):
    policy: SelfErasure
    request: NotRequired[ErasureRequest]


class PasskeyList(TypedDict):
    passkeys: list[Passkey]


class PasskeyOptions(TypedDict):
    public_key: dict[str, Any]


class PasskeySession(TypedDict):
    credential: dict[str, Any]
    device: NotRequired[str]


class PasskeyStart(TypedDict):
    password: NotRequired[str]
    user: NotRequired[str]


class PasswordChange(TypedDict):
    old_password: str
    password: str


class PasswordToken(TypedDict):
    expires_at: str
    token: str
    user: str


class Pin(TypedDict):
    message: Message
    pinned_at: str
    pinned_by: str


class PinList(TypedDict):
    pins: list[Pin]


UserSearch: TypeAlias = Literal["all", "by_name", "shared_rooms"]


class Rights(TypedDict):
    add_members: bool
    bytes_per_day: NotRequired[int]
    delete_direct_rooms: bool
    direct_rooms_per_day: NotRequired[int]
    find_users: UserSearch
    invitations_per_day: NotRequired[int]
    locks: bool
    look_alike_names: bool
    messages_per_minute: NotRequired[int]
    passwords: bool
    photo_locations: bool
    profile: bool
    public_rooms: bool
    rooms_per_day: NotRequired[int]
    system_messages: bool


Preset: TypeAlias = Literal["team", "community"]


class Policy(TypedDict):
    admin_second_factor: bool
    confirm_password: bool
    guest_issuers: list[str]
    guests: Rights
    issuer_passwords: bool
    login_vouches_s: NotRequired[int]
    password_chars_min: int
    preset: NotRequired[Preset]
    refuse_clear_text: NotRequired[bool]
    require_leader: NotRequired[bool]
    rev: int
    self_erasure: NotRequired[SelfErasure]
    strict_deletion: NotRequired[bool]
    strict_grants: NotRequired[bool]
    users: Rights


class PolicyAdvice(TypedDict):
    advice: list[Advice]
    patch: dict[str, Any]
    rev: int


class RightsPatch(TypedDict):
    add_members: NotRequired[bool]
    bytes_per_day: NotRequired[int | None]
    delete_direct_rooms: NotRequired[bool]
    direct_rooms_per_day: NotRequired[int | None]
    find_users: NotRequired[UserSearch]
    invitations_per_day: NotRequired[int | None]
    locks: NotRequired[bool]
    look_alike_names: NotRequired[bool]
    messages_per_minute: NotRequired[int | None]
    passwords: NotRequired[bool]
    photo_locations: NotRequired[bool]
    profile: NotRequired[bool]
    public_rooms: NotRequired[bool]
    rooms_per_day: NotRequired[int | None]
    system_messages: NotRequired[bool]


class PolicyPatch(TypedDict):
    admin_second_factor: NotRequired[bool]
    confirm_password: NotRequired[bool]
    guest_issuers: NotRequired[list[str]]
    guests: NotRequired[RightsPatch]
    issuer_passwords: NotRequired[bool]
    login_vouches_s: NotRequired[int | None]
    password_chars_min: NotRequired[int]
    preset: NotRequired[Preset]
    refuse_clear_text: NotRequired[bool]
    require_leader: NotRequired[bool]
    self_erasure: NotRequired[SelfErasure]
    strict_deletion: NotRequired[bool]
    strict_grants: NotRequired[bool]
    users: NotRequired[RightsPatch]


class PreferredLeaders(TypedDict):
    nodes: list[int]


class PresenceList(TypedDict):
    presence: list[Presence]


class Press(TypedDict):
    button: str
    message_rev: int
    option: NotRequired[str]
    pressed_at: str
    rev: int
    room: str
    seq: int
    user: str
    user_id: int


class PreviewSettings(TypedDict):
    enabled: bool


class SearchProblem(TypedDict):
    choices: NotRequired[list[str]]
    operator: str
    reason: str
    value: str


class Problem(TypedDict):
    cause: NotRequired[str]
    code: Literal[
        "already_exists",
        "bad_request",
        "banned",
        "commit_unknown",
        "conflict",
        "disk_full",
        "forbidden",
        "idempotency_mismatch",
        "internal",
        "invalid",
        "lock_held",
        "lock_lost",
        "method_not_allowed",
        "no_leader",
        "not_a_member",
        "not_found",
        "not_ready",
        "overloaded",
        "position_expired",
        "precondition_failed",
        "range_not_satisfiable",
        "rate_limited",
        "shutting_down",
        "too_large",
        "unauthenticated",
        "unsupported_media_type",
    ]
    detail: str
    holders: NotRequired[list[LockHolder]]
    oldest: NotRequired[str]
    outcome: str
    queue: NotRequired[list[LockWaiter]]
    request_id: str
    retryable: bool
    search: NotRequired[SearchProblem]
    status: int
    title: str
    type: str


class Promotion(TypedDict):
    replaces: NotRequired[int]


class PushApp(TypedDict):
    account: str
    app: str
    hide_text: bool
    key_id: str
    service: str
    topic: str
    url: str


class PushAppList(TypedDict):
    apps: list[PushApp]


class PushKey(TypedDict):
    public_key: str


class WebPushKeys(TypedDict):
    auth: str
    p256dh: str


class WebPush(TypedDict):
    endpoint: str
    keys: WebPushKeys


class PushTarget(TypedDict):
    all_events: NotRequired[bool]
    at_least_once: NotRequired[bool]
    exclusive: NotRequired[bool]
    phone: NotRequired[Phone]
    secret: NotRequired[str]
    url: NotRequired[str]
    web_push: NotRequired[WebPush]


class PushTest(TypedDict):
    token: str


class PushTestResult(TypedDict):
    accepted: bool
    reason: NotRequired[str]


class PutCandidate(TypedDict):
    data: NotRequired[LockData]
    ttl_ms: int


class PutGroup(TypedDict):
    attempts_max: NotRequired[int]
    events: NotRequired[ChangeEvents]
    position: NotRequired[str]
    room: NotRequired[str]
    visibility_ms: NotRequired[int]


class PutHook(TypedDict):
    events: NotRequired[ChangeEvents]
    room: NotRequired[str]
    url: str


class PutInstance(TypedDict):
    address: str
    attributes: NotRequired[Attributes]
    health: NotRequired[InstanceHealth]
    ttl_ms: int


class PutMember(TypedDict):
    role: NotRequired[Role]


class PutRecord(TypedDict):
    ttl_ms: NotRequired[int]
    value: Any


class Reaction(TypedDict):
    count: int
    key: str
    mine: bool


class Reactor(TypedDict):
    keys: list[str]
    user: str
    user_id: NotRequired[int]


class ReactionList(TypedDict):
    next_cursor: NotRequired[str]
    reactions: list[Reaction]
    users: list[Reactor]


class Receipt(TypedDict):
    delivered: NotRequired[int]
    read: NotRequired[int]


class ReceiptList(TypedDict):
    next_cursor: NotRequired[str]
    receipts: list[MemberReceipt]


class Receipts(TypedDict):
    rooms: dict[str, Receipt]


class RecentMail(TypedDict):
    email: NotRequired[str]
    id: int
    outcome: MailOutcome
    purpose: str
    queued_at: str
    user: str


class RecentMailList(TypedDict):
    mails: list[RecentMail]
    next_cursor: NotRequired[str]


class RecipientEntry(TypedDict):
    email: NotRequired[str]
    line: int
    name: str
    problem: NotRequired[str]
    text: str


class RecipientList(TypedDict):
    columns: list[str]
    entries: list[RecipientEntry]


class RecipientText(TypedDict):
    column: NotRequired[str]
    text: str


class RecordList(TypedDict):
    next_cursor: NotRequired[str]
    records: list[Record]


class RecoveryCodes(TypedDict):
    recovery_codes: list[str]


class Redactions(TypedDict):
    at: str
    by: str
    done: bool
    redacted: int
    sender: NotRequired[str]
    sender_id: int


class RedactionsList(TypedDict):
    redactions: list[Redactions]


Refill = TypedDict("Refill", {"from": NotRequired[int]})


class Reminder(TypedDict):
    about: NotRequired[MessagePlace]
    failure: NotRequired[str]
    name: str
    remind_at: str
    rev: int
    text: str


class ReminderList(TypedDict):
    reminders: list[Reminder]


class Removal(TypedDict):
    deleted: bool
    left: list[Access]
    more: NotRequired[bool]
    user_id: int


class RenewLock(TypedDict):
    token: int
    ttl_ms: NotRequired[int]


class Report(TypedDict):
    at: str
    by: str
    copy: NotRequired[Message]
    dismissed: NotRequired[bool]
    further_texts: NotRequired[list[str]]
    message: NotRequired[Message]
    reason: str
    report: int
    room: str
    seq: int


class SubjectReport(TypedDict):
    at: str
    by: str
    reason: str
    report: int
    room: NotRequired[str]
    room_id: NotRequired[int]
    title: NotRequired[str]
    user: NotRequired[str]
    user_id: NotRequired[int]


class ReportList(TypedDict):
    next_cursor: NotRequired[str]
    reports: list[Report]
    subject_reports: NotRequired[list[SubjectReport]]


class Requeue(TypedDict):
    positions: NotRequired[list[str]]


class Requeued(TypedDict):
    left: int
    requeued: int


class ResetRecipient(TypedDict):
    email: str


class RestoredForward(TypedDict):
    known: list[str]
    original: NotRequired[MessagePlace]
    text_rev: NotRequired[int]


class RetentionPatch(TypedDict):
    age_ms: NotRequired[int | None]
    messages: NotRequired[int | None]


class RevisionList(TypedDict):
    next_cursor: NotRequired[str]
    revisions: list[MessageRevision]


class RoomAccessList(TypedDict):
    access: list[Access]
    next_cursor: NotRequired[str]
    readers_of_all_rooms: int


class RoomExpired(TypedDict):
    oldest: str
    rev: int
    room: str


class RoomEvents(TypedDict):
    bookmark: RoomPlace
    edit: Edited
    expired: RoomExpired
    member: MemberEvent
    message: Message
    pin: PinEvent
    reaction: ReactionEvent
    redact: Redacted
    room: RoomEvent
    slow_consumer: RoomPlace


class RoomLevel(TypedDict):
    level: NotRequired[NotificationLevel]


class RoomList(TypedDict):
    next_cursor: NotRequired[str]
    rooms: list[Room]


class RoomPatch(TypedDict):
    attributes: NotRequired[Attributes | None]
    hide_history: NotRequired[bool | None]
    join: NotRequired[Join | None]
    listed: NotRequired[bool | None]
    members_may: NotRequired[MembersMayPatch | None]
    retention: NotRequired[RetentionPatch | None]
    send: NotRequired[Senders | None]
    slow_ms: NotRequired[int | None]
    title: NotRequired[str | None]


class RoomReport(TypedDict):
    at: str
    copy: Message
    further_texts: NotRequired[list[str]]
    message: NotRequired[Message]
    reason: str
    report: int
    room: str
    seq: int


class RoomReportList(TypedDict):
    next_cursor: NotRequired[str]
    reports: list[RoomReport]


class RoomSettings(TypedDict):
    muted: bool


class Scheduled(TypedDict):
    failure: NotRequired[str]
    message: NewMessage
    name: str
    rev: int
    room: NotRequired[str]
    send_at: str


class ScheduledList(TypedDict):
    scheduled: list[Scheduled]


class SearchResult(TypedDict):
    excerpt: list[ExcerptPart]
    message: Message
    room: str


class SearchPage(TypedDict):
    complete: bool
    next_cursor: NotRequired[str]
    results: list[SearchResult]


class Sent(TypedDict):
    rev: int
    room: str
    sender: str
    sent_at: str
    seq: int
    status: str


class SentBatch(TypedDict):
    first_seq: int
    last_seq: int
    rev: int
    room: str
    seqs: list[int]


class Service(TypedDict):
    instances: list[Instance]
    position: str
    service: str


class ServiceSummary(TypedDict):
    healthy: int
    instances: int
    service: str


class ServiceList(TypedDict):
    next_cursor: NotRequired[str]
    services: list[ServiceSummary]


class Session(TypedDict):
    expires_at: str
    session: NotRequired[int]
    token: str
    user: str


class SessionInfo(TypedDict):
    created_at: str
    current: bool
    device: NotRequired[str]
    expires_in_ms: int
    session: int


class SessionList(TypedDict):
    sessions: list[SessionInfo]


class SettingChanges(TypedDict):
    set: NotRequired[dict[str, str]]
    unset: NotRequired[list[str]]


class TicketSession(TypedDict):
    device: NotRequired[str]
    invite: NotRequired[str]
    ticket: str
    verifier: NotRequired[str]


SignIn: TypeAlias = NewSession | JwtSession | CodeSession | TicketSession


class SignInIssuer(TypedDict):
    label: str
    name: str
    url: str


class SignInMethods(TypedDict):
    issuers: list[SignInIssuer]
    passkey_domain: NotRequired[str]
    public_url: NotRequired[str]
    sign_up: bool


class SignInTest(TypedDict):
    ticket: str
    verifier: NotRequired[str]


class Skip(TypedDict):
    entry: int


class Suspension(TypedDict):
    at: str
    by: NotRequired[str]
    reason: str
    until: NotRequired[str]
    user: str


class SuspensionList(TypedDict):
    next_cursor: NotRequired[str]
    suspensions: list[Suspension]


class Sync(TypedDict):
    events: list[FeedEvent]
    more: bool
    position: str


class TakenHandOver(TypedDict):
    content: NotRequired[str]
    origin: NotRequired[str]
    user: NotRequired[str]


class Team(TypedDict):
    logo: NotRequired[str]
    logo_url: NotRequired[str]
    name: NotRequired[str]


class TeamPatch(TypedDict):
    logo: NotRequired[str | None]
    name: NotRequired[str | None]


class TestedSignIn(TypedDict):
    admin: NotRequired[bool]
    display_name: NotRequired[str]
    issuer: str
    user: str


class Thread(TypedDict):
    following: bool
    last_seq: int
    mentions: int
    message: Message
    read: int
    replies: int
    unread: int


class ThreadList(TypedDict):
    next_cursor: NotRequired[str]
    threads: list[Thread]


class ThreadPage(TypedDict):
    following: bool
    last_seq: int
    mentions: int
    message: Message
    messages: list[Message]
    next_cursor: NotRequired[str]
    read: int
    replies: int
    unread: int


class ThreadRead(TypedDict):
    seq: int


class TotpSetup(TypedDict):
    secret: str
    url: str


class Transfer(TypedDict):
    to: NotRequired[int]


TxnMethod: TypeAlias = Literal["POST", "PUT", "PATCH", "DELETE"]


class TxnOperation(TypedDict):
    body: NotRequired[Any]
    method: TxnMethod
    path: str


class TxnCondition(TypedDict):
    absent: NotRequired[bool]
    path: str
    rev: NotRequired[int]


Txn = TypedDict(
    "Txn", {"else": NotRequired[list[TxnOperation]], "if": NotRequired[list[TxnCondition]], "then": list[TxnOperation]}
)


class TxnResult(TypedDict):
    body: NotRequired[Any]
    status: int


class TxnOutcome(TypedDict):
    results: list[TxnResult]
    rev: int
    succeeded: bool


class Typing(TypedDict):
    typing: bool


class Undeletion(TypedDict):
    name: NotRequired[str]


class Undo(TypedDict):
    running: bool
    within_ms: int
    within_ms_max: int


class UnreadMark(TypedDict):
    seq: int


class UserGroup(TypedDict):
    group: str
    members: list[str]
    rev: int


class UserGroupList(TypedDict):
    groups: list[UserGroup]


class UserList(TypedDict):
    next_cursor: NotRequired[str]
    users: list[User]


class UserPatch(TypedDict):
    attributes: NotRequired[Attributes | None]
    avatar: NotRequired[str | None]
    bot: NotRequired[bool | None]
    display_name: NotRequired[str | None]
    email: NotRequired[str | None]
    guest: NotRequired[bool | None]
    password: NotRequired[str | None]
    role: NotRequired[UserRole | None]
    user: NotRequired[str]


class Verification(TypedDict):
    agree: bool
    index: int
    nodes: list[NodeHash]
    revision: int


class WaitingPeople(TypedDict):
    users: list[User]
