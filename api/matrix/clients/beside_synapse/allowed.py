"""The differences that stay. Each is chosen, or is Synapse's own. Its docstring gives the reason.

Mend a new difference if you can. Otherwise match it as narrowly as you can.
"""

import re
from collections.abc import Callable
from itertools import pairwise

from .differences import Difference
from .player import number_of
from .story import room_in

Entry = Callable[[Difference], bool]
ALLOWED: list[Entry] = []

FORBIDDEN, NOT_FOUND = "403 M_FORBIDDEN", "404 M_NOT_FOUND"


def allowed(entry: Entry) -> Entry:
    assert entry.__doc__, f"{entry.__name__} has no reason"
    ALLOWED.append(entry)
    return entry


# Chosen: moderation and privacy.


@allowed
def ignored_messages_stop_counting(it: Difference) -> bool:
    """Only what a client shows can be read. So counts go by the present list of ignored users."""
    if not it.matches("sync/rooms/*/counts/*"):
        return False
    sent = [(at, step.user) for at, step in it.in_room if step.kind in ("send", "upgrade")]
    changes = [it.story.ignores(it.user, sender, at) - it.ignores(sender) for at, sender in sent]
    return all(-changes.count(-1) <= more <= changes.count(1) for more in it.more_counted)


@allowed
def redaction_by_ignored_user(it: Difference) -> bool:
    """Without it, a client would go on showing what an ignored moderator has removed."""
    if it.quorate == "redacted":
        return any(step.kind == "redact" and it.ignores(step.user) for _, step in it.in_room)
    return it.only_here and it.origin.kind == "redact" and it.ignores(it.origin.user)


@allowed
def ignored_user_gives_no_reason(it: Difference) -> bool:
    """Otherwise an ignored user could reach the other through the reason of a knock, a join or a removal."""
    is_of_member = it.matches("senders/*/reason") or any("m.room.member" in key for key in it.path)
    if not (is_of_member and it.matches("reason") and it.quorate is None):
        return False
    return any((step.body or {}).get("reason") == it.synapse and it.ignores(step.user) for _, step in it.in_room)


@allowed
def muted_member_gives_no_reason(it: Difference) -> bool:
    """Otherwise a user who may not write could speak through reasons (ADR 40)."""
    return it.story.name == "muted_member" and it.matches("members/state/*/reason") and it.quorate is None


@allowed
def replaced_room_is_read_only(it: Difference) -> bool:
    """An upgrade closes the old room in both APIs. That holds also for types that have a low level of their own."""
    return it.story.name == "muted_member" and it.fails("send", None, FORBIDDEN)


@allowed
def nickname_outlives_profile(it: Difference) -> bool:
    """A new profile must not reveal who is behind a nickname."""
    return it.matches("nickname/displayname") and it.quorate == "Otter"


@allowed
def edit_of_foreign_message(it: Difference) -> bool:
    """An edit that changes no message gets its new text as its body, because checks have seen only that."""
    if not it.matches("events/*/content/body") or it.synapse != f"* {it.quorate}":
        return False
    at, sender = number_of(it.event), it.origin.user
    return it.story.origin(it.target).user != sender or not it.story.may_read(it.room, sender, it.target, at)


@allowed
def redaction_takes_relations(it: Difference) -> bool:
    """A message's edits and reactions go with it, as in /v1. Its edits would otherwise keep its text."""
    if not it.event or it.story.relation(it.event).get("rel_type") in (None, "m.thread"):
        return it.field == "references" and not it.quorate and it.is_redacted(it.event)
    return it.field in ("content", "redacted_by", "membership", "transaction_id") and it.is_redacted(it.target)


@allowed
def redaction_takes_transaction_id(it: Difference) -> bool:
    """A redaction deletes all that the sender has chosen, and this id is free text."""
    return it.field == "transaction_id" and it.quorate is None and it.is_redacted(it.event)


@allowed
def relation_to_hidden_event(it: Difference) -> bool:
    """What belongs to a hidden event is hidden too (ADR 39). An edit would reveal its text."""
    if not it.only_there or not it.target or it.story.relation(it.event).get("rel_type") == "m.thread":
        return False
    targets = [it.target, it.story.target(it.target) if it.origin.kind == "redact" else ""]
    return any(target and not it.may_read(target) for target in targets)


@allowed
def change_between_stays(it: Difference) -> bool:
    """A member who returns reads their messages as they are now, with the edits and reactions of the meantime."""
    is_change = it.only_here and bool(it.target) and it.story.relation(it.event).get("rel_type") != "m.thread"
    has_returned = is_change and any(it.may_read(f"<${at}>") for at, _ in it.in_room if at > number_of(it.event))
    return has_returned and it.may_read(it.story.target(it.target) or it.target) and not it.may_read(it.event)


@allowed
def replaced_state_is_hidden(it: Difference) -> bool:
    """A member gets the state that holds during their stay, but not what it has replaced before (ADR 39)."""
    return it.matches("events/*/prev_content") and it.quorate is None and not it.may_read(it.event)


@allowed
def pin_of_hidden_event(it: Difference) -> bool:
    """A pin belongs to its event, and is hidden with it (ADR 39)."""
    return it.matches("pinned") and it.quorate == [event for event in it.synapse or [] if it.may_read(event)]


@allowed
def ban_closes_open_room(it: Difference) -> bool:
    """A ban also ends reading in a room that everybody may read, as in /v1."""
    is_open = it.visibility == "world_readable" and it.membership == "ban"
    if not is_open or not it.event:
        return is_open and (it.is_refused_here or it.fails("event|context|relations|date", FORBIDDEN, NOT_FOUND))
    return it.field in ("edit", "thread", "references") or it.only_there


@allowed
def outsider_of_closed_room(it: Difference) -> bool:
    """An open invitation shows no events, and a room that is no longer open shows strangers none. So it is in /v1."""
    is_outside = it.membership not in ("", "join") and it.visibility != "world_readable"
    if is_outside and it.only_there:
        return it.story.visibility(it.room, number_of(it.event)) == "world_readable"
    return is_outside and it.is_refused_here and it.step.kind in ("event", "context") and not it.was_member


# Chosen: bounds, and repeated requests.


@allowed
def receipts_end_with_membership(it: Difference) -> bool:
    """Only members have receipts, so the size of a room bounds their number."""
    if not it.matches("receipts/*") or it.synapse is None:
        return it.story.name == "receipt_of_outsider" and it.fails("receipt", None, FORBIDDEN)
    changes = it.story.memberships(it.room, re.findall(r"@(\w+)", it.path[-1])[0], it.number)
    return any(at > number_of(it.synapse) and membership != "join" for at, membership in changes)


@allowed
def receipt_before_join(it: Difference) -> bool:
    """A sync can show state from outside the user's stays, and clients mark as read what they show."""
    return it.story.name == "receipt_before_join" and it.fails("receipt", FORBIDDEN, None)


@allowed
def repeated_leave(it: Difference) -> bool:
    """It succeeds and changes nothing, because a client may repeat it after a node has died."""
    return it.fails("leave", FORBIDDEN, None) and it.membership in ("leave", "ban")


@allowed
def repeated_state(it: Difference) -> bool:
    """State that changes nothing writes no event. Synapse has that rule only if the sender is the same."""
    return it.story.name == "repeated_state" and it.matches("event_id") and it.user == "bob"


@allowed
def no_member_vouches_for_a_join(it: Difference) -> bool:
    """The field tells other servers whose signature to check, and Quorate does not federate."""
    return it.matches("join_authorised_via_users_server") and it.quorate is None


@allowed
def invitation_shows_present_state(it: Difference) -> bool:
    """Synapse copies the state into each invitation. No redaction or erasure would reach such copies."""
    if "preview" not in it.path[:-1]:
        return False
    since, event_type = it.memberships[-1][0], it.path[3][1:].split()[0]
    kinds = {f"set {event_type}", "redact"}
    if event_type == "m.room.member":
        kinds |= {"await", "join", "leave", "kick", "ban"}
    elif event_type == "m.room.canonical_alias":
        kinds |= {"upgrade", "delete alias"}
    return any(step.kind in kinds and room_in(step.path) in (it.room, "") for step in it.story.steps[since : it.number])


@allowed
def rules_move_at_join(it: Difference) -> bool:
    """Push rules come to an upgraded room when their user joins it, so that an upgrade does no work for each member."""
    return it.matches("push_rules/*") and it.quorate is None and it.is_upgraded and not it.was_member


@allowed
def sliding_sync_lists_no_bans(it: Difference) -> bool:
    """A ban is sent once and takes no place in a list. Anybody can ban a user, and could fill their first screen."""
    return it.matches("sliding/rooms/*") and it.quorate is None and it.membership == "ban"


# The specification leaves these open.


@allowed
def order_of_copied_state(it: Difference) -> bool:
    """An upgrade copies the state in any order. That also decides which copies come before the history is hidden."""
    if not it.is_upgraded:
        return False
    if it.matches("order"):
        moved = [name for pair in zip(it.synapse, it.quorate, strict=False) if pair[0] != pair[1] for name in pair]
        return len(it.synapse) == len(it.quorate) and all(number_of(name) == number_of(it.room) for name in moved)
    is_copy = it.matches("events/*") and number_of(it.event) == number_of(it.room)
    return is_copy and it.user != it.origin.user and it.story.visibility(it.room, number_of(it.room)) != "shared"


@allowed
def hidden_state_in_timeline(it: Difference) -> bool:
    """Both servers send state from outside a stay that still holds. They differ in whether the timeline has it."""
    is_state = it.matches("sync/rooms/*/events/*") and (it.synapse or it.quorate)["state_key"] is not None
    return is_state and not it.may_read(it.event)


@allowed
def hidden_is_like_missing(it: Difference) -> bool:
    """Both refuse. Quorate's code does not tell whether a hidden event or room exists."""
    if it.fails("context|relations", FORBIDDEN, NOT_FOUND):
        return not it.may_read(it.asked_for) or it.ignores(it.story.origin(it.asked_for).user)
    return it.story.name == "bad_requests" and it.fails("context", "404 M_UNKNOWN", FORBIDDEN)


@allowed
def rights_are_checked_first(it: Difference) -> bool:
    """Both refuse. Quorate names the missing right, and Synapse the other fault of the request."""
    is_nested = it.fails("send", "400 M_UNKNOWN", FORBIDDEN) and "m.thread" in str(it.step.body)
    lacks_right = it.membership != "join" or "power level" in it.error
    return (is_nested or it.fails("invite|unban", "403 M_BAD_STATE", FORBIDDEN)) and lacks_right


# Synapse departs from the specification.


@allowed
def synapse_has_own_defaults(it: Difference) -> bool:
    """No version of the specification has the level `historical`, or a push rule for Jitsi."""
    return it.path[-1] in ("historical", ".im.vector.jitsi") and it.quorate is None


@allowed
def synapse_has_vague_errors(it: Difference) -> bool:
    """The specification has a status and a code for each of these."""
    return it.story.name == "bad_requests" and (
        it.fails("relations", "404 M_UNKNOWN", NOT_FOUND)
        or it.fails("send", "400 M_UNKNOWN", "400 M_BAD_JSON")
        or it.fails("set m.room.create", "500 M_UNKNOWN", FORBIDDEN)
        or it.fails("profile", "400 M_FORBIDDEN", FORBIDDEN)
    )


@allowed
def synapse_counts_nothing_in_sliding_sync(it: Difference) -> bool:
    """It always sends 0."""
    return it.matches("sliding/rooms/*/unread") and it.synapse == 0


@allowed
def synapse_counts_from_last_member_event(it: Difference) -> bool:
    """It takes a user's new name for their join, and so forgets what they had not read before."""
    if not it.matches("sync/rooms/*/counts/*"):
        return False
    renamed = [at for (_, before), (at, after) in pairwise(it.memberships) if before == after == "join"]
    renamed += [at for at, step in it.story.writes if (step.kind, step.user) == ("profile", it.user) and at < it.number]
    earlier = [step for at, step in it.in_room if at < max(renamed, default=0) and step.user != it.user]
    return all(0 <= more <= sum(step.kind in ("send", "upgrade") for step in earlier) for more in it.more_counted)


@allowed
def synapse_ignores_rules_for_senders(it: Difference) -> bool:
    """It compares them with a field that events do not have."""
    if not it.matches("sync/rooms/*/counts/*"):
        return False
    rules = [(at, step.path) for at, step in it.story.writes if (step.kind, step.user) == ("push rule", it.user)]
    ruled = {at for at, step in it.in_room for since, path in rules if since < at and f"/<@{step.user}>" in path}
    return all(abs(more) <= len(ruled) for more in it.more_counted)


@allowed
def synapse_loses_account_data(it: Difference) -> bool:
    """After a join, it does not send what the user had stored for the room before."""
    if not it.matches(f"rooms/*/account_data/{it.path[-1]}") or it.synapse is not None:
        return False
    own = [at for at, step in it.in_room if step.user == it.user and it.path[-1].removeprefix("m.") in str(step)]
    return it.memberships[-1][0] > max(own) if own else it.is_upgraded and it.path[-1] == "m.tag"


@allowed
def synapse_loses_receipts(it: Difference) -> bool:
    """After a join it sends no earlier receipts. It also drops a threaded one whose event has an unthreaded one."""
    if not it.matches("receipts/*") or it.quorate is None:
        return False
    own = [(at, step) for at, step in it.in_room if f"<@{step.user}>" in it.path[-1] and it.quorate in str(step)]
    own = [(at, step) for at, step in own if step.kind in ("receipt", "markers")]
    threads = {step.body.get("thread_id") for _, step in own}
    return len(threads) > 1 or any(at < it.memberships[-1][0] for at, _ in own)


@allowed
def synapse_shows_hidden_events(it: Difference) -> bool:
    """It shows `shared` history to users who have not joined since. Its summaries and dates heed no visibility."""
    if it.matches("date/event_id"):
        return not it.may_read(it.synapse)
    if it.fails("date", None, NOT_FOUND):
        return not it.may_read(it.story.answers[it.number]["event_id"])
    if it.field in ("edit", "thread", "references"):
        return any(not it.may_read(f"<${at}>") for at, step in it.in_room if it.event in str(step.body))
    if it.is_refused_here:
        return it.membership == "leave" and not it.was_member and it.visibility != "world_readable"
    return it.only_there and not it.may_read(it.event)


@allowed
def synapse_hides_readable_events(it: Difference) -> bool:
    """The history visibility decides what a former member reads. Synapse also goes by their present membership."""
    if it.membership in ("", "join"):
        return False
    if it.fails("date", FORBIDDEN, NOT_FOUND) or it.is_refused_there:
        return it.may_read(it.asked_for) if it.asked_for else it.was_member
    return it.only_here and it.may_read(it.event)


@allowed
def synapse_shows_members_to_outsiders(it: Difference) -> bool:
    """`/joined_members` is only for those in the room."""
    return it.fails("joined members", None, FORBIDDEN) and it.membership != "join"


@allowed
def synapse_keeps_redacted_state(it: Difference) -> bool:
    """Its list of members and its cached `prev_content` still have what a redaction has removed."""
    is_kept = it.matches("joined/*/display_name") or "prev_content" in it.path[:-1]
    redacted = [step for at, step in it.in_room if it.is_redacted(f"<${at}>")]
    return is_kept and it.quorate is None and any(it.synapse in step.body.values() for step in redacted)


@allowed
def synapse_misses_own_reply(it: Difference) -> bool:
    """It caches that a user takes no part in a thread, and keeps that after their reply."""
    if not (it.matches("thread/current_user_participated") or it.matches("threads/events/*")) or it.synapse:
        return False
    own = [f"<${at}>" for at, step in it.in_room if step.user == it.user and not it.is_redacted(f"<${at}>")]
    return {"rel_type": "m.thread", "event_id": it.event} in map(it.story.relation, own)


@allowed
def synapse_unbans_strangers(it: Difference) -> bool:
    """To unban a user who is not banned is `M_BAD_STATE`. It checks that only if they have had a membership."""
    if not it.fails("unban", None, "403 M_BAD_STATE"):
        return False
    return len(it.story.memberships(it.room, it.step.body["user_id"][2:-1], it.number - 1)) == 1


@allowed
def synapse_lists_threads_without_transaction_id(it: Difference) -> bool:
    """The device that has sent an event should always get its transaction id."""
    return it.matches("threads/events/*/transaction_id") and it.synapse is None and it.origin.user == it.user


@allowed
def synapse_hides_thread_of_ignored_user(it: Difference) -> bool:
    """The thread should be listed with an empty root, because others have written its replies."""
    if it.matches("threads/events/*") and it.only_here:
        return it.ignores(it.origin.user) and not it.quorate["content"]
    return it.fails("relations", FORBIDDEN, None) and it.ignores(it.story.origin(it.asked_for).user)
