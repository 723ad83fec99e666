"""Writes Markdown that mdBook and GitHub show alike."""

import re
from collections.abc import Iterable, Sequence

# A code span, or a URL that should be one, or a character that Markdown could interpret.
SPECIAL = re.compile(r"(`[^`]*`)|(https?://[^\s`]*[\w/])|[\\<*\[~$]|\b_")


def prose(text: str) -> str:
    """Turns a text of the program into one line of Markdown. Only its code spans count as markup."""
    return SPECIAL.sub(lambda found: found[1] or (f"`{found[2]}`" if found[2] else f"\\{found[0]}"), " ".join(text.split()))


def sentences(*texts: str) -> str:
    """Joins the texts that are not empty, and ends each with a full stop."""
    return " ".join(text if text[-1] in ".?!" else f"{text}." for text in texts if text)


def codes(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def link(heading: str, page: str = "") -> str:
    anchor = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
    return f"[{heading}]({page}#{anchor})"


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Leaves out empty columns. Without rows, the result is empty."""
    body = list(rows)
    used = [column for column in range(len(head)) if any(row[column] for row in body)]
    lines = [head, ["---"] * len(head), *body] if body else []
    return "\n".join("| " + " | ".join(line[column].replace("|", "\\|") for column in used) + " |" for line in lines)


def fenced(text: str, language: str = "text") -> str:
    return f"```{language}\n{text}\n```"
