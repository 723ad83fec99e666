"""Implements cluster-scripts/checks/reference. Its arguments are the binary, the folder of the pages, and maybe --update."""

import json
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable
from contextlib import closing, suppress
from http.client import HTTPConnection
from pathlib import Path

from commands import commands_page, read_helps
from printed import wrong_commands
from routes import routes_page
from schemas import Json, types_page

UPDATE = "cluster-scripts/checks/reference --update"
HOST = "127.0.0.1"
START_SECONDS_MAX = 60


def read_openapi(binary: str) -> Json:
    """Asks a temporary node. It gets no environment, so that the caller's settings cannot change the document."""
    with socket.create_server((HOST, 0)) as first, socket.create_server((HOST, 0)) as second:
        port = first.getsockname()[1]
        client, peer = f"{HOST}:{port}", f"{HOST}:{second.getsockname()[1]}"
    with tempfile.TemporaryDirectory() as folder, open(f"{folder}/log", "w+", encoding="utf-8") as log:
        flags = [f"--client-addr={client}", f"--peer-addr={peer}", f"--initial-cluster=1={peer}=http://{client}"]
        node = subprocess.Popen([binary, "serve", "--id=1", f"--data-dir={folder}/data", *flags], env={}, stdout=log, stderr=log)
        try:
            deadline = time.monotonic() + START_SECONDS_MAX
            while node.poll() is None and time.monotonic() < deadline:
                with suppress(OSError), closing(HTTPConnection(HOST, port, timeout=START_SECONDS_MAX)) as connection:
                    connection.request("GET", "/openapi.json")
                    if (response := connection.getresponse()).status == 200:
                        return dict(json.load(response))
                time.sleep(0.05)
        finally:
            node.kill()
            node.wait()
        log.seek(0)
        sys.exit(f"{log.read()}checks/reference: the node did not serve /openapi.json")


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
