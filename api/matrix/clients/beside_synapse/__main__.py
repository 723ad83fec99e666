"""Records each conversation on Synapse, repeats its steps on Quorate, and reports what `allowed.py` does not list."""

import argparse
import hashlib
import json
import sys
from collections import Counter, defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import asdict
from functools import cache, partial
from importlib.metadata import version
from itertools import chain
from pathlib import Path
from tempfile import TemporaryDirectory

from . import servers
from .allowed import ALLOWED
from .differences import Difference, differences
from .fixed import FIXED
from .player import USERS, Player, Step
from .seeded import Conversation
from .story import Story
from .user import User

ALL = "fixed,1-200"
EXAMPLES = 2
# The node holds some syncs back, so one conversation would leave it idle.
AT_ONCE = 4


def main() -> int:
    parser = argparse.ArgumentParser(prog="checks/matrix-synapse")
    parser.add_argument("--seeds", default=ALL)
    parser.add_argument("--cache", type=Path, required=True)
    parser.add_argument("--steps", action="store_true")
    options = parser.parse_args()
    names = conversations(options.seeds)
    with ExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory()))
        port = stack.enter_context(servers.quorate(folder))
        synapse = cache(lambda: stack.enter_context(servers.synapse(folder)))
        stories = [recorded(name, options.cache, synapse) for name in names]
        with ThreadPoolExecutor(AT_ONCE) as pool:
            answers = pool.map(partial(repeat, port=port), stories)
            found = list(chain.from_iterable(map(differences, stories, answers)))
    for story in stories if options.steps else []:
        for number, step in enumerate(story.steps):
            print(story.name, number, step, story.answers[number].get("errcode", ""))
    print(f"{len(names)} conversations")
    return 0 if report(found, is_full=options.seeds == ALL) else 1


def conversations(seeds: str) -> list[str]:
    names: list[str] = []
    for part in seeds.split(","):
        if part == "fixed" or part in FIXED:
            names += FIXED if part == "fixed" else [part]
        else:
            first, _, last = part.partition("-")
            names += map(str, range(int(first), int(last or first) + 1))
    return list(dict.fromkeys(names))


def recorded(name: str, folder: Path, synapse: Callable[[], servers.Server]) -> Story:
    """Asks Synapse only if the folder has no recording from the same version of Synapse and of this code."""
    modules = ["servers", "player", "user", "fixed" if name in FIXED else "seeded"]
    sources = version("matrix-synapse") + "".join(Path(__file__).with_stem(it).read_text() for it in modules)
    file = folder / f"{name}-{hashlib.sha256(sources.encode()).hexdigest()[:12]}.json"
    if not file.exists():
        player = Player(synapse(), name)
        users = [User(player, user) for user in USERS]
        if name in FIXED:
            FIXED[name](*users[:3])
        else:
            Conversation(int(name), users).play()
        folder.mkdir(parents=True, exist_ok=True)
        unfinished = file.with_suffix(".part")
        unfinished.write_text(json.dumps([[asdict(step) for step in player.steps], player.answers()]))
        unfinished.replace(file)
    steps, answers = json.loads(file.read_text())
    return Story(name, [Step(**step) for step in steps], answers)


def repeat(story: Story, port: int) -> list[servers.Json]:
    player = Player(servers.Quorate(port), story.name)
    for step in story.steps:
        player.play(step)
    return player.answers()


def report(found: list[Difference], is_full: bool) -> bool:
    uses: Counter[str] = Counter()
    unlisted: dict[str, dict[str, Difference]] = defaultdict(dict)
    for difference in found:
        if entry := next((entry for entry in ALLOWED if entry(difference)), None):
            uses[entry.__name__] += 1
        else:
            unlisted[difference.kind].setdefault(difference.story.name, difference)
    for name, count in uses.most_common():
        print(f"allowed {count:6} times: {name}")
    for kind, firsts in sorted(unlisted.items()):
        print(f"\nDIFFERENT: {kind}, in {len(firsts)} conversations, such as {','.join(list(firsts)[:10])}")
        print(*sorted(firsts.values(), key=lambda it: it.number)[:EXAMPLES], sep="\n")
    stale = [entry.__name__ for entry in ALLOWED if is_full and not uses[entry.__name__]]
    for name in stale:
        print(f"NO LONGER OCCURS: {name}; remove it from allowed.py")
    print(f"{len(unlisted)} kinds of unlisted differences")
    return not unlisted and not stale


if __name__ == "__main__":
    sys.exit(main())
