"""Checks that the imports of raft-node go only down (docs/adr/0051-the-node-in-floors.md)."""

import re
from collections.abc import Iterator, Mapping

from imports import COMMENT, TESTS, module_of, paths_of

# The top-level modules of each floor, from the bottom up. Modules of one floor do not import each other.
FLOORS = [
    "config this_build heap versions tasks",
    "clock s3 raft",
    "metrics",
    "peers",
    "consensus",
    "audit confirmed_time integrity keys settings",
    "readiness repair skipping",
    "cluster_status enrolment files",
    "backup",
    "disk_erasure leader",
    "search",
    "node",
    "lifecycle",
]
FLOOR_OF = {name: floor for floor, names in enumerate(FLOORS) for name in names.split()}
# The program's own files, which use the library from outside.
PROGRAM = ("main", "bin", "cli")
# A released module keeps the names that have moved up, by re-exporting them.
RELEASED_NAMES = re.compile(r"^(?:pub use crate::released::.*|use crate::released::with_core);$", re.MULTILINE)
# The paths under which `released.rs` shows moved items. An import through one of them would hide its floor.
OLD_RAFT_MODULES = ["compaction", "config", "log_store", "proposer", "read_index", "snapshots", "state_machine", "watchers"]
OLD_PATHS = {("raft", name) for name in OLD_RAFT_MODULES}
OLD_PATHS |= {("peers", "network"), ("peers", "snapshot")}
# Everything else uses openraft through the handle of consensus.
USE_OPENRAFT = ("raft", "peers", "consensus", "lifecycle")


def node_floor_problems(files: Mapping[str, str]) -> Iterator[str]:
    """The keys of `files` are relative to `src`."""
    for file, text in files.items():
        module = module_of(file)
        if not module or module[0] in PROGRAM or "tests" in module:
            continue
        name = "::".join(("raft_node", *module))
        if module[0] not in FLOOR_OF:
            yield f"{name} has no floor: add it to node_floors.py"
            continue
        code = TESTS.sub("", COMMENT.sub("", text))
        if module[0] not in USE_OPENRAFT and "openraft::" in code:
            yield f"{name} uses openraft: add a method to Consensus"
        if module[0] not in ("consensus", "node") and ".internals()" in code:
            yield f"{name} uses the internals of Consensus, which are only for NodeCore: add a method"
        if module[0] != "consensus" and re.search(r"^impl\b[^{]* Consensus<", code, re.MULTILINE):
            yield f"{name} adds methods to Consensus: write a function that takes it"
        for path in sorted(set(paths_of(module, RELEASED_NAMES.sub("", text)))):
            used = "::".join(path)
            if not path or path[0] == module[0]:
                continue
            if path[0] not in FLOOR_OF or path[:2] in OLD_PATHS:
                yield f"{name} imports the alias {used}: name the module that defines it"
            elif FLOOR_OF[path[0]] >= FLOOR_OF[module[0]]:
                yield f"{name} imports {used}, which is not on a lower floor: move it down, or take a trait"
