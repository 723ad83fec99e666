"""Checks the `quorate …` commands that the pages print, in blocks and inline, against the program's --help."""

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from commands import Help

# These pages also describe older programs.
HISTORY = [":!CHANGELOG.md", ":!docs/adr"]
CODE = re.compile(r"^ *```(?P<language>\w*)\n(?P<block>.*?)^ *```|`(?P<inline>[^`]+)`", re.MULTILINE | re.DOTALL)
SHELL = ("", "sh", "text")
# `quorate` where a command begins. Elsewhere it names a user, a service or a crate.
COMMAND = re.compile(r"(?:^|[|&;(:]| --|\b[A-Z_]+(?:=\S*)?|@\S+) *(?<![\w/])quorate ([^|&;)#`\n]*)")
# An argument in quotes, or the output of another program.
VALUE = re.compile(r"""\$\((?!quorate )[^)]*\)|'[^']*'|"[^"]*\"""")
FLAG = re.compile(r"(?<!\S)--?[a-zA-Z][\w-]*")


def printed(markdown: str) -> Iterator[str]:
    """Yields the arguments of each command."""
    for code in CODE.finditer(markdown):
        if code["inline"] or code["language"] in SHELL:
            text = re.sub(r"\s+", " ", code["inline"]) if code["inline"] else re.sub(r" *\\\n *", " ", code["block"])
            for line in text.splitlines():
                yield from (arguments.strip() for arguments in COMMAND.findall(VALUE.sub("VALUE", line)))


def faults(arguments: str, helps: dict[str, Help]) -> Iterator[str]:
    if re.search(r"  (?!VALUE)\w", arguments):
        yield "a remark needs a # before it"
    arguments = arguments.partition(" -- ")[0]
    its = helps["quorate"]
    for word in arguments.split():
        if not its.subcommands or not word[0].islower():
            break
        if f"{its.command} {word}" not in helps:
            yield f"{its.command} has no command {word}"
            return
        its = helps[f"{its.command} {word}"]
    options = [name for one in (helps["quorate"], its) for group in one.options.values() for name in group]
    known = {"-h", "--help", *FLAG.findall(" ".join(options))}
    yield from (f"{its.command} has no option {flag}" for flag in FLAG.findall(arguments) if flag not in known)


def wrong_commands(repository: Path, helps: dict[str, Help]) -> Iterator[str]:
    pages = subprocess.check_output(["git", "ls-files", "*.md", *HISTORY], cwd=repository, encoding="utf-8")
    for page in pages.splitlines():
        # git also lists a file whose deletion is not staged yet.
        if (repository / page).exists():
            for arguments in printed((repository / page).read_text(encoding="utf-8")):
                yield from (f"{page}: quorate {arguments}: {fault}" for fault in faults(arguments, helps))
