"""Says who may know which mark. A mark is a unique word in something that a user wrote or uploaded.

The model follows the manual, and sends no request. Users are their names, and times are the values of a counter.
"""

import itertools
import re
from collections import defaultdict
from dataclasses import dataclass, field
from math import inf

USERS = ["ada", "bob", "cyd", "dan", "eve"]
# They own each group that they are in. Only ada never leaves.
OWNERS = ["ada", "bob"]
LETTERS = "bcdfghjlnpqrstvwxz"
WORD = re.compile(f"mk[{LETTERS}]{{12}}".encode())
ERASED = "its author was erased"
# A redaction leaves these kinds.
LABELS = {"kind", "client_id", "event type", "report", "redaction's reason"}
EDITS = {"edit", "appended text", "preview"}
# The routes that find rooms for a user who is not in them.
LISTS = ("/publicRooms", "/v1/rooms", "/search")


@dataclass(eq=False)
class Room:
    label: str
    api: str
    kind: str = "group"
    hides_history: bool = False
    is_unlisted: bool = False
    name: str = ""
    id: str = ""
    # The position of the feeds when the room was new.
    position: str = ""
    read_only: bool = False
    # The users who must wait because of slow mode.
    waiting: set = field(default_factory=set)
    banned: set = field(default_factory=set)
    stays: dict = field(default_factory=lambda: defaultdict(list))

    def has(self, user):
        return any(end == inf for _, end in self.stays[user])

    def members(self):
        return [user for user in USERS if self.has(user)]

    def shows(self, user, first, last):
        """Returns whether the user reads any moment between the two times."""
        if self.kind == "public" and user not in self.banned:
            return True
        return any(start <= last and first <= end for start, end in self.stays[user])


@dataclass(eq=False)
class Mark:
    word: str
    kind: str
    author: str
    at: int
    room: Room | None = None
    # The message or event to which this belongs.
    parent: "Mark | None" = None
    # Those who may know it without being in its room.
    recipients: tuple = ()
    # For a room's state: its key, and when it was replaced.
    key: str | None = None
    replaced_at: float = inf
    # For an upload: its id, and the marks of the things that name it.
    file: str | None = None
    references: list = field(default_factory=list)
    seq: int | None = None
    event: str | None = None
    # Why the write must have had no effect, and why the mark must be gone.
    refused: str | None = None
    removed: str | None = None
    # The node may keep or drop it.
    optional: bool = False
    is_encrypted_edit: bool = False
    reported: bool = False
    # All who were ever allowed to know it. Deliveries are judged by this, because they arrive at any time.
    ever: set = field(default_factory=set)

    def is_alive(self):
        return not (self.refused or self.removed or self.optional)

    def is_in_report(self):
        owners = [self.parent] if self.parent else self.references
        return self.removed != ERASED and (self.reported or any(mark.is_in_report() for mark in owners))


class Model:
    def __init__(self, random):
        self.random, self.clock = random, itertools.count(1)
        self.users, self.rooms, self.marks = list(USERS), [], []
        # A block is a pair of the blocking user and the blocked one.
        self.blocks, self.suspended = set(), set()
        # Whether the blocks come from ignoring, which refuses nothing and drops only to-device messages.
        self.is_ignoring = False

    def write(self, kind, author, room=None, **fields):
        word = "mk" + "".join(self.random.choices(LETTERS, k=12))
        mark = Mark(word, kind, author, next(self.clock), room, **fields)
        mark.refused = self.why_refused(mark)
        self.marks.append(mark)
        return mark

    def why_refused(self, mark):
        room, author = mark.room, mark.author
        addressed = room.members() if room and room.kind == "direct" else mark.recipients
        if author in self.suspended:
            return "its author was suspended"
        if not mark.file and mark.kind != "report" and any((user, author) in self.blocks for user in addressed):
            if not (self.is_ignoring and room):
                return "its author was blocked"
            mark.optional = True
        if not room:
            return None
        if author in room.banned:
            return "its author was banned"
        if not room.has(author) and room.kind != "public":
            return "its author was no member"
        if author in OWNERS or mark.kind in ("reaction", "report"):
            return None
        if room.read_only:
            return "the room was read-only"
        if author in room.waiting and mark.kind not in {*EDITS, "signal"} and not mark.is_encrypted_edit:
            return "the room was in slow mode"
        return None

    def accept(self, mark):
        if mark.key and not mark.refused:
            self.replace(mark.room, mark.key, mark.at)
        self.remember([mark])

    def replace(self, room, key, now):
        for mark in self.marks:
            if (mark.room, mark.key) == (room, key) and mark.at < now:
                mark.replaced_at = min(mark.replaced_at, now)

    def remember(self, marks):
        for mark in marks:
            mark.ever |= {user for user in self.users if user not in mark.ever and not self.why_hidden(user, mark)}

    def join(self, room, user):
        now = next(self.clock)
        room.stays[user].append([now if room.hides_history else 0, inf])
        self.replace(room, user, now)
        self.remember(self.marks)

    def leave(self, room, user):
        room.stays[user][-1][1] = next(self.clock)

    def remove(self, mark, why):
        """Removes a mark with what belongs to it. No rule is given here for labels and for what others have added."""
        mark.removed = mark.removed or why
        for child in self.marks:
            if child.parent is mark and child.kind in EDITS:
                self.remove(child, why)
            elif child.parent is mark:
                child.optional = True

    def remove_all(self, room, authors, why):
        for mark in self.marks:
            if mark.room is room and mark.author in authors:
                if mark.key or mark.kind in LABELS:
                    mark.optional = True
                else:
                    self.remove(mark, why)

    def erase(self, user):
        self.users.remove(user)
        for room in self.rooms:
            if room.has(user):
                self.leave(room, user)
        for mark in self.marks:
            if mark.author == user:
                self.remove(mark, ERASED)
                mark.removed = ERASED
            elif user in mark.recipients and not mark.file:
                mark.optional = True

    def erase_disks(self):
        for mark in self.marks:
            if mark.references and all(reference.removed for reference in mark.references):
                self.remove(mark, "nothing names it any more")

    def why_hidden(self, user, mark, route=""):
        """Returns None if the user may learn the mark from this route now."""
        room = mark.room
        if mark.refused and user != mark.author:
            return mark.refused
        if mark.removed and not (route.endswith("/reports") and mark.is_in_report()):
            return mark.removed
        if user == "root" or (user == mark.author and (not room or mark.refused or route.endswith("/export"))):
            return None
        if mark.references:
            reasons = [self.why_hidden(user, reference, route) for reference in mark.references]
            return f"what names it is hidden ({reasons[-1]})" if all(reasons) else None
        if user in mark.recipients:
            return None
        if not room or (mark.kind == "report" and user not in OWNERS):
            return "it is for others"
        if room.is_unlisted and not room.has(user) and route.endswith(LISTS):
            return "the room is unlisted"
        if room.kind == "public" and mark.key and route.endswith(("/publicRooms", "/v1/rooms")):
            # The directory shows a public room to banned users too.
            return None
        keeps_stays = room.api == "matrix" and ("/_matrix" in route or "{file}" in route) and room.stays[user]
        if not (room.shows(user, inf, inf) or keeps_stays):
            return "the reader is no member"
        if mark.parent:
            is_shown = room.shows(user, mark.parent.at, mark.parent.at) and room.shows(user, mark.at, inf)
        else:
            is_shown = room.shows(user, mark.at, mark.replaced_at if mark.key else mark.at)
        return None if is_shown else "it is outside the reader's stays"

    def is_stored(self, mark):
        """Returns whether the node must still have the mark."""
        if mark.references:
            return mark.is_alive() and any(map(self.is_stored, mark.references))
        return mark.is_alive() and mark.replaced_at == inf

    def is_owed(self, user, mark):
        """Returns whether the user must be able to find the mark."""
        if not self.is_stored(mark) or self.why_hidden(user, mark):
            return False
        if mark.references:
            return user == mark.author or any(self.is_owed(user, reference) for reference in mark.references)
        if not mark.room:
            return user in mark.recipients
        return mark.room.has(user) and mark.room.shows(user, mark.at, mark.at)
