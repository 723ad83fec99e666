"""Runs the commands in the manifests against real nodes: the image's health check and the pod's preStop hook.
Needs PyYAML.

    manifests.py BINARY FOLDER PORT PORT PORT
"""

import json
import os
import pathlib
import re
import subprocess
import sys

import encrypted
import proxies
import web
import yaml
from local_nodes import free_port, until


def run(command, port, folder):
    """Runs the command with `port` in place of 7101, the port in containers. Returns its exit code."""
    assert any("127.0.0.1/7101" in word for word in command), command
    command = [word.replace("127.0.0.1/7101", f"127.0.0.1/{port}").replace("sleep 5", "") for word in command]
    environment = os.environ | {"PATH": f"{folder}:{os.environ['PATH']}", "QUORATE_ENDPOINTS": f"http://127.0.0.1:{port}"}
    return subprocess.run(command, env=environment, stderr=subprocess.DEVNULL, check=False).returncode


def leader(ports):
    return until(lambda: next((port for port in ports if web.Client(port).ask("GET", "/leader")[0] == 200), None), "a node leads", web.TIMEOUT_S)


def main(binary, folder, *ports):
    folder, ports = pathlib.Path(folder), [int(port) for port in ports]
    (folder / "quorate").symlink_to(binary)

    image = (proxies.DEPLOY / "Dockerfile").read_text().replace("\\\n", "")
    health = json.loads(re.search(r"^HEALTHCHECK .*? CMD (.*)$", image, re.MULTILINE)[1])
    assert run(health, ports[0], folder) == 0, "the health check fails for a running node"
    assert run(health, free_port(), folder) != 0, "the health check passes for a dead node"
    with encrypted.Node(folder / "tls", "init", "--domain=chat.example.test", "--behind-proxy=127.0.0.1") as node:
        assert run(health, node.port, folder) == 0, "the health check fails for a node that requires TLS"

    parts = yaml.safe_load_all((proxies.DEPLOY / "kubernetes.yaml").read_text())
    pod = next(part for part in parts if part["kind"] == "StatefulSet")["spec"]["template"]["spec"]
    before_stop = pod["containers"][0]["lifecycle"]["preStop"]["exec"]["command"]
    first = leader(ports)
    assert run(before_stop, first, folder) == 0
    second = leader(ports)
    assert second != first, "the preStop hook did not transfer leadership"
    follower = next(port for port in ports if port != second)
    run(before_stop, follower, folder)
    assert leader(ports) == second, "a follower's preStop hook changed the leader"
    print("the health check of the image and the pre-stop of the pods do what they should")


if __name__ == "__main__":
    main(*sys.argv[1:])
