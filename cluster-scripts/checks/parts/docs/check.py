"""Implements cluster-scripts/checks/docs. Runs in the root of the clone, and reads the output of `git ls-files -z`."""

import posixpath
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote

SUMMARY = "docs/SUMMARY.md"
GENERATED = "docs/reference/"
WORDS_MAX = 2000
# A page with this heading only points readers of an old link to the new page. It is not a chapter.
MOVED = "# Moved\n"

FENCE = re.compile(r"\s*(`{3,}(?=[^`]*$)|~{3,})")
CODE_SPAN = re.compile(r"(?<!`)(`+)(?!`)(?:(?!\n\n).)+?(?<!`)\1(?!`)", re.DOTALL)
# `[text](target)`, `[label]: target`, and `href` or `src` in HTML.
LINK = re.compile(r"""\]\(\s*(?:<([^>]*)>|([^)\s]+))|^ {0,3}\[[^\]^]+\]: +(\S+)|\b(?:href|src)="([^"]+)\"""", re.MULTILINE)
ELSEWHERE = re.compile(r"[a-z][a-z0-9+.-]*:|//", re.IGNORECASE)


def without_blocks(markdown: str) -> str:
    """Empties the lines of fenced code, so that the other lines keep their numbers."""
    lines: list[str] = []
    opened = ""
    for line in markdown.split("\n"):
        fence = FENCE.match(line)
        lines.append("" if opened or fence else line)
        if fence and not opened:
            opened = fence[1]
        elif fence and fence[1].startswith(opened) and line.strip() == fence[1]:
            opened = ""
    return "\n".join(lines)


def anchors(markdown: str) -> set[str]:
    """Returns the anchors that GitHub and mdBook generate for the headings. Duplicates get -1, -2 and so on."""
    found: set[str] = set()
    for heading in re.findall(r"^#{1,6} +(.*?) *$", without_blocks(markdown), re.MULTILINE):
        text = re.sub(r"\]\([^)]*\)", "", heading)
        anchor = first = re.sub(r"[^\w\- ]", "", text.lower()).replace(" ", "-")
        repeats = 0
        while anchor in found:
            repeats += 1
            anchor = f"{first}-{repeats}"
        found.add(anchor)
    return found


def links(page: str, markdown: str) -> Iterator[tuple[int, str, str]]:
    """Yields the line number, the path from the root and the anchor of each link that has no scheme or host."""
    prose = CODE_SPAN.sub(lambda span: "\n" * span[0].count("\n"), without_blocks(markdown))
    for link in LINK.finditer(prose):
        target = "".join(link.groups(""))
        if ELSEWHERE.match(target):
            continue
        path, _, anchor = target.partition("#")
        path = posixpath.normpath(posixpath.join(posixpath.dirname(page), unquote(path))) if path else page
        yield prose.count("\n", 0, link.start()) + 1, path, unquote(anchor)


def broken_links(pages: dict[str, str], files: set[str]) -> Iterator[str]:
    known = files | {folder.as_posix() for file in files for folder in Path(file).parents}
    headings = {page: anchors(markdown) for page, markdown in pages.items()}
    for page, markdown in pages.items():
        for line, path, anchor in links(page, markdown):
            if path not in known:
                yield f"{page}:{line}: {path} is not tracked by git"
            elif anchor and path in headings and anchor not in headings[path]:
                yield f"{page}:{line}: {path} has no heading #{anchor}"


def count_words(markdown: str) -> int:
    """Words in code count. Table borders and the lines of drawings do not."""
    return sum(1 for word in markdown.split() if re.search(r"\w", word))


def faults_of_chapters(pages: dict[str, str]) -> Iterator[str]:
    listed = [path for _, path, _ in links(SUMMARY, pages.get(SUMMARY, ""))]
    for page, markdown in pages.items():
        if not page.startswith("docs/") or page == SUMMARY or markdown.startswith(MOVED):
            continue
        if listed.count(page) != 1:
            yield f"{page}: {SUMMARY} lists it {listed.count(page)} times, not once"
        if not page.startswith(GENERATED) and (words := count_words(markdown)) > WORDS_MAX:
            yield f"{page}: {words} words are more than {WORDS_MAX}: split the chapter"


def main() -> None:
    # git also lists a file whose deletion is not staged yet.
    files = {file for file in sys.stdin.read().split("\0") if file and Path(file).exists()}
    pages = {file: Path(file).read_text(encoding="utf-8") for file in sorted(files) if file.endswith(".md")}
    if not pages:
        sys.exit("checks/docs: no Markdown file here is tracked by git")
    faults = [*broken_links(pages, files), *faults_of_chapters(pages)]
    if faults:
        sys.exit("\n".join([*faults, f"checks/docs: faults: {len(faults)}"]))
    print(f"the links of {len(pages)} pages lead somewhere, and every chapter is in the book")


if __name__ == "__main__":
    main()
