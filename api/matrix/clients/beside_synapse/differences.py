"""Finds where the screens of one conversation differ."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from .player import Step
from .screen import screens
from .servers import Json
from .story import Story, room_in


@dataclass
class Difference:
    story: Story
    number: int
    # The keys that lead to the values.
    path: tuple[str, ...]
    # None if the server shows nothing there.
    synapse: Any
    quorate: Any
    # The text of Quorate's refusal.
    error: str = ""

    def __post_init__(self) -> None:
        self.step = self.story.steps[self.number]
        self.user = self.step.user
        # Each of these names is empty if the difference is about no such thing.
        self.room = room_in(" ".join([self.step.path, *self.path])).replace("<!none>", "")
        self.asked_for = "".join(re.findall(r"<\$\d+>", self.step.path))
        found = re.search(r"events/(<\$[^>]+>)/?(\w*)", "/".join(self.path))
        self.event, self.field = found.groups() if found else ("", "")
        self.target = self.event and self.story.target(self.event)
        # "Here" is Quorate, and "there" is Synapse.
        self.only_here = self.matches("events/*") and self.synapse is None
        self.only_there = self.matches("events/*") and self.quorate is None
        is_refused = self.matches("errcode") and not self.step.writes
        self.is_refused_here = is_refused and self.synapse is None and self.quorate[:3] in ("403", "404")
        self.is_refused_there = is_refused and self.quorate is None
        self.in_room = self.story.in_room(self.room, self.number)
        self.memberships = self.story.memberships(self.room, self.user, self.number) if self.room else [(-1, "")]
        self.membership = self.memberships[-1][1]
        self.was_member = any(membership == "join" for _, membership in self.memberships)
        self.visibility = self.room and self.story.visibility(self.room, self.number)
        self.is_upgraded = bool(self.room) and self.story.origin(self.room).kind == "upgrade"

    @property
    def origin(self) -> Step:
        return self.story.origin(self.event)

    @property
    def more_counted(self) -> list[int]:
        """How many more notifications and highlights Quorate counts."""
        return [here - there for here, there in zip(self.quorate or [0, 0], self.synapse or [0, 0], strict=True)]

    def matches(self, ending: str) -> bool:
        return f"/{self.kind}".endswith(f"/{ending}")

    def fails(self, kinds: str, synapse: str | None, quorate: str | None) -> bool:
        is_kind = self.step.kind in kinds.split("|") and self.matches("errcode")
        return is_kind and (self.synapse, self.quorate) == (synapse, quorate)

    def may_read(self, event: str) -> bool:
        return self.story.may_read(self.room, self.user, event, self.number)

    def is_redacted(self, event: str) -> bool:
        return self.story.is_redacted(event, self.number)

    def ignores(self, other: str) -> bool:
        return self.story.ignores(self.user, other, self.number)

    @cached_property
    def kind(self) -> str:
        """For example `sync/rooms/*/events/*/sender`."""
        return "/".join([self.step.kind, *(re.sub("^<.*", "*", key) for key in self.path)])

    def __str__(self) -> str:
        synapse, quorate = (json.dumps(value, ensure_ascii=False)[:300] for value in (self.synapse, self.quorate))
        place = f"{self.story.name}, step {self.number}, {self.step.user}: {' / '.join(self.path)}"
        return f"  {place}\n    Synapse: {synapse}\n    Quorate: {quorate} {self.error}"


def differences(story: Story, answers: list[Json]) -> Iterator[Difference]:
    steps = story.steps
    pairs = zip(screens(steps, story.answers), screens(steps, answers), strict=True)
    for number, (synapse, quorate) in enumerate(pairs):
        codes = synapse.get("errcode"), quorate.get("errcode")
        if codes[0] != codes[1]:
            yield Difference(story, number, ("errcode",), *codes, answers[number].get("error") or "")
            if None in codes and steps[number].writes and steps[number].kind != "leave":
                # From here on, the servers have different conversations. A needless leave changes nothing.
                return
        else:
            yield from (Difference(story, number, *found) for found in compare((), synapse, quorate))


def compare(path: tuple[str, ...], synapse: Any, quorate: Any) -> Iterator[tuple[tuple[str, ...], Any, Any]]:
    if synapse == quorate:
        return
    if isinstance(synapse, dict) and isinstance(quorate, dict):
        # Which members are loaded lazily depends on where a server has cut the timeline.
        keys = synapse.keys() & quorate.keys() if path[-1:] == ("senders",) else synapse.keys() | quorate.keys()
        for key in sorted(keys):
            yield from compare((*path, key), synapse.get(key), quorate.get(key))
    elif path[-1] == "order" and isinstance(synapse, list) and isinstance(quorate, list):
        # An event that only one server shows is a difference of its own.
        synapse, quorate = [it for it in synapse if it in quorate], [it for it in quorate if it in synapse]
        if synapse != quorate:
            start = next(index for index in range(len(synapse) + 1) if synapse[: index + 1] != quorate[: index + 1])
            yield path, synapse[start:], quorate[start:]
    else:
        yield path, synapse, quorate
