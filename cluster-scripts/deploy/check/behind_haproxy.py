"""Runs a command while HAProxy stands in front of three nodes. The command finds the proxy's URL in TEST_HOMESERVER.

    behind_haproxy.py FOLDER CERTIFICATE PORT PORT PORT COMMAND…
"""

import os
import pathlib
import subprocess
import sys

import proxies


def main(folder, certificate, *words):
    nodes, command = words[:3], words[3:]
    with proxies.HAProxy().run(pathlib.Path(folder), certificate, nodes) as port:
        return subprocess.call(command, env=os.environ | {"TEST_HOMESERVER": f"https://127.0.0.1:{port}"})


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
