"""Runs the commands that are written in the manifests against real nodes: the health check of the image, and what a pod does
before it stops. Needs PyYAML.

    manifests.py BINARY FOLDER PORT PORT PORT
"""

import json
import os
import pathlib
import re
import subprocess
import sys

import proxies
import web
import yaml


def run(command, port, folder):
    """Runs it where a node listens on `port`. In containers that is 7101."""
    assert any("127.0.0.1/7101" in word for word in command), command
    command = [word.replace("127.0.0.1/7101", f"127.0.0.1/{port}").replace("sleep 5", "") for word in command]
    environment = os.environ | {"PATH": f"{folder}:{os.environ['PATH']}", "QUORATE_ENDPOINTS": f"http://127.0.0.1:{port}"}
    return subprocess.run(command, env=environment, stderr=subprocess.DEVNULL, check=False).returncode


def leader(ports):
    leads = []
    web.wait_for("somebody leads", lambda: leads.extend(p for p in ports if web.Client(p).ask("GET", "/leader")[0] == 200) or leads)
    return leads[0]


def main(binary, folder, *ports):
    folder, ports = pathlib.Path(folder), [int(port) for port in ports]
    (folder / "quorate").symlink_to(binary)

    image = (proxies.DEPLOY / "Dockerfile").read_text().replace("\\\n", "")
    health = json.loads(re.search(r"^HEALTHCHECK .*? CMD (.*)$", image, re.MULTILINE)[1])
    assert run(health, ports[0], folder) == 0, "a living node is called dead"
    assert run(health, web.free_port(), folder) != 0, "a dead node is called alive"

    parts = yaml.safe_load_all((proxies.DEPLOY / "kubernetes.yaml").read_text())
    pod = next(part for part in parts if part["kind"] == "StatefulSet")["spec"]["template"]["spec"]
    before_stop = pod["containers"][0]["lifecycle"]["preStop"]["exec"]["command"]
    first = leader(ports)
    assert run(before_stop, first, folder) == 0
    second = leader(ports)
    assert second != first, "a pod stops as the leader"
    follower = next(port for port in ports if port != second)
    run(before_stop, follower, folder)
    assert leader(ports) == second, "a follower that stops changes the leader"
    print("the health check of the image and the pre-stop of the pods do what they should")


if __name__ == "__main__":
    main(*sys.argv[1:])
