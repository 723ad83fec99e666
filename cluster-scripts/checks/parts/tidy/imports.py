"""Finds the imports between the files of a Rust crate, and their cycles. It reads paths as text and does not follow re-exports."""

import re
from collections.abc import Iterator, Mapping

Module = tuple[str, ...]

COMMENT = re.compile(r"//.*")
TESTS = re.compile(r"^#\[cfg\(test\)\]\n(?:pub\(\w+\) )?mod \w+ \{.*", re.MULTILINE | re.DOTALL)
PATH_START = re.compile(r"\b(?:crate|super)::")
TOKEN = re.compile(r"\s*(?:as \w+\s*)?(\w+|::|\S)")


def module_of(file: str) -> Module:
    """Returns the module of a file that is given relative to `src`."""
    parts = file.removesuffix(".rs").split("/")
    return tuple(parts[:-1] if parts[-1] in ("mod", "lib") else parts)


def paths_at(code: str, at: int) -> Iterator[Module]:
    """Yields the paths of the import that begins at `at`. `a::{b, c}` has two."""
    groups: list[Module] = []
    path: Module = ()
    previous = "::"
    while match := TOKEN.match(code, at):
        token, at = match[1], match.end()
        if token == "{" and previous == "::":
            groups.append(path)
        elif token in ",}" and groups:
            yield path
            path = groups[-1] if token == "," else groups.pop()
        elif token.isidentifier() and previous in ("::", "{", ","):
            path += (token,)
        elif token not in ("::", "*"):
            break
        previous = token
    yield path


def paths_of(module: Module, code: str) -> Iterator[Module]:
    """Yields the full paths of what this module uses from its crate, outside its tests."""
    code = COMMENT.sub("", TESTS.sub("", code))
    for start in PATH_START.finditer(code):
        if code[start.start() - 1] == ":":
            continue
        for path in paths_at(code, start.start()):
            used = module
            for name in path:
                used = () if name == "crate" else used[:-1] if name == "super" else (*used, name)
            yield used


def imports_of(module: Module, code: str, modules: set[Module]) -> Iterator[Module]:
    """Yields the modules that this one uses outside its tests, except its ancestors and descendants."""
    for used in paths_of(module, code):
        while used and used not in modules:
            used = used[:-1]
        if used[: len(module)] != module and module[: len(used)] != used:
            yield used


def cycles(files: Mapping[str, str]) -> set[frozenset[Module]]:
    """Returns the largest sets of modules that all reach each other. The keys of `files` are relative to `src`."""
    code = {module_of(file): text for file, text in files.items() if "tests" not in module_of(file)}
    reached = {module: set(imports_of(module, text, set(code))) for module, text in code.items()}
    for via in code:
        for targets in reached.values():
            if via in targets:
                targets |= reached[via]
    return {frozenset(other for other in reached[module] if module in reached[other]) for module in code}
