"""Implements cluster-scripts/checks/reference. Its arguments are the binary, the folder of the pages, and maybe --update."""

import json
import sys
import tempfile
from collections.abc import Iterable
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from commands import commands_page, read_helps
from local_nodes import WAIT_S, Node
from printed import wrong_commands
from routes import routes_page
from schemas import Json, types_page

UPDATE = "cluster-scripts/checks/reference --update"


def with_former_names(text: str) -> Json:
    """Parses the document, and calls `RoomInput` by its alias `NewRoom`, as our own clients do."""
    schemas = json.loads(text)["components"]["schemas"]
    names = {one["anyOf"][0]["$ref"].split("/")[-1]: name for name, one in schemas.items() if "x-internal" in one}
    for name, former in names.items():
        text = text.replace(f'/schemas/{name}"', f'/schemas/{former}"')
    document: Json = json.loads(text)
    schemas = document["components"]["schemas"]
    schemas.update({former: schemas.pop(name) for name, former in names.items()})
    return document


def read_openapi(binary: str) -> Json:
    """Asks a temporary node. It gets no environment, so that the caller's settings cannot change the document."""
    with (
        tempfile.TemporaryDirectory() as folder,
        Node(Path(folder), env={}, binary=binary) as node,
        closing(HTTPConnection(node.host, node.port, timeout=WAIT_S)) as connection,
    ):
        connection.request("GET", "/openapi.json")
        response = connection.getresponse()
        assert response.status == 200, "the node does not serve /openapi.json"
        return with_former_names(response.read().decode())


def render(blocks: Iterable[str]) -> bytes:
    notice = f"<!-- Generated from the program by `{UPDATE}`. Do not edit. -->"
    return ("\n\n".join([notice, *filter(None, blocks)]) + "\n").encode()


def main() -> None:
    binary, folder, *flags = sys.argv[1:]
    document = read_openapi(binary)
    helps = read_helps(binary)
    pages = {
        Path(folder, "api.md"): render(routes_page(document)),
        Path(folder, "types.md"): render(types_page(document)),
        Path(folder, "commands.md"): render(commands_page(helps)),
    }
    stale = [page for page, text in pages.items() if not page.exists() or page.read_bytes() != text]
    if stale and "--update" not in flags:
        sys.exit(f"checks/reference: docs/reference is stale ({', '.join(page.name for page in stale)}): run `{UPDATE}`")
    for page in stale:
        page.write_bytes(pages[page])
    if faults := list(wrong_commands(Path(__file__).parents[4], helps)):
        sys.exit("\n".join([*faults, f"checks/reference: faults of printed commands: {len(faults)}"]))
    print("docs/reference and the printed commands match the program")


if __name__ == "__main__":
    main()
