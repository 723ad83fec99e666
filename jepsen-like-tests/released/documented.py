#!/usr/bin/env python3
"""Compares the names in the documentation of the libraries with those of the releases (docs/COMPATIBILITY.md). It fails
if a name is gone, or if a crate of the server has a new one.

    documented.py FOLDER            FOLDER has the output of `cargo doc --workspace --no-deps`, such as target/doc
    documented.py FOLDER --print    prints the names that no release has, for COMMIT/documented.txt of a new one
"""

import re
import sys
from collections import defaultdict
from pathlib import Path

# Each file has the names that its release added.
RELEASED = sorted(Path(__file__).parent.glob("*/documented.txt"))
CLIENT = "quorate_client"
SERVER = ["raft_node", "quorate_api", "quorate_bench", "quorate_matrix", "quorate_names", "quorate_search"]
SERVER += ["quorate_service", "quorate_state_machine", "quorate_storage"]

# These sections of a page describe other types and traits.
OTHER_TYPES = re.compile(r'<h2 id="(?:aliased-type|deref-methods|\w+-implementations|foreign-impls|implementors)')
MEMBER = re.compile(r' id="(?:structfield|variant|(?:ty)?method|associated(?:constant|type)|reexport)\.(\w+(?:\.field\.\w+)?)')


def documented(folder: Path) -> set[str]:
    """Returns the path of each module, item, field, variant and method that has a page or a place on one."""
    names = set()
    for crate in [CLIENT, *SERVER]:
        if not (folder / crate / "index.html").exists():
            sys.exit(f"{folder} has no documentation of {crate}: run `cargo doc --workspace --no-deps`")
        for page in (folder / crate).rglob("*.html"):
            html = page.read_text(encoding="utf-8")
            if page.name == "all.html" or 'http-equiv="refresh"' in html:
                continue
            # The page of a module is `index.html`, and that of an item is `KIND.NAME.html`.
            path = "::".join([*page.parent.relative_to(folder).parts, *page.stem.split(".")[1:]])
            members = MEMBER.findall(OTHER_TYPES.split(html)[0])
            names |= {path, *(f"{path}::{member.replace('.field.', '.')}" for member in members)}
    return names


def listed(names: set[str]) -> str:
    """Returns a line for each parent, with the names in it."""
    children = defaultdict(list)
    for parent, _, name in sorted(name.rpartition("::") for name in names if "::" in name):
        children[parent].append(name)
    return "".join(f"{parent} {' '.join(inside)}\n" for parent, inside in children.items())


def parsed(text: str) -> set[str]:
    return {f"{parent}::{name}" for parent, *inside in map(str.split, text.splitlines()) for name in inside}


def main(folder: str, *flags: str) -> None:
    now = parsed(listed(documented(Path(folder))))
    released = {name for file in RELEASED for name in parsed(file.read_text(encoding="utf-8"))}
    if flags == ("--print",):
        print(listed(now - released), end="")
        return
    problems = [f"{name} is gone: keep it, and keep it documented" for name in sorted(released - now)]
    added = sorted(name for name in now - released if not name.startswith(f"{CLIENT}::"))
    problems += [f"{name} is new: make it private, or mark it #[doc(hidden)]" for name in added]
    if problems:
        sys.exit("\n".join(problems))
    print(f"the documentation has all {len(released)} released names, and no new ones of the server")


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["--print"]):
        sys.exit(__doc__)
    main(*sys.argv[1:])
