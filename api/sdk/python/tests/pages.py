"""Reads the code blocks of a page. As a program, it prints the Python blocks as one script."""

import re
import sys
from pathlib import Path


def blocks(page: Path, language: str) -> list[str]:
    found = re.findall(r"^```(\w*)\n(.*?)^```$", page.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)
    assert {name for name, _ in found} <= {"python", "sh"}, f"{page} has a block that no test runs"
    return [code for name, code in found if name == language]


if __name__ == "__main__":
    print("\n".join(blocks(Path(sys.argv[1]), "python")))
