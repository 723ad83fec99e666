"""Three nodes with /mcp behind a balancer. Ada and Bob are in the room `tea`."""

import json
import os
from urllib.request import Request, urlopen

import pytest

from balancer import Balancer

from local_nodes import WAIT_S, Cluster, Node

ROOT_TOKEN = "root-0123456789-0123456789-0123456789"


class Team:
    password = "correct horse battery"

    def __init__(self, cluster, balancer):
        self.cluster, self.balancer, self.url = cluster, balancer, f"{balancer.url}/mcp"
        self.call("/v1/users", {"user": "ada", "display_name": "Ada Byron", "password": self.password})
        self.call("/v1/users", {"user": "bob", "display_name": "Bob Ito"})
        self.call("/v1/rooms", {"room": "tea", "kind": "group", "members": ["ada", "bob"]})
        self.bobs_key = self.call("/v1/users/bob/keys", {"name": "bot"})["token"]

    def call(self, path, body=None, token=ROOT_TOKEN):
        headers = {"authorization": f"Bearer {token}", "content-type": "application/json"}
        request = Request(self.balancer.url + path, body and json.dumps(body).encode(), headers)
        with urlopen(request, timeout=WAIT_S) as response:
            return json.load(response)


@pytest.fixture
def team(tmp_path):
    env = {"PATH": os.environ["PATH"], "QUORATE_ROOT_TOKEN": ROOT_TOKEN}
    with Balancer() as balancer:
        flags = ["--auth=on", "--mcp", f"--public-url={balancer.url}"]
        with Cluster([Node(tmp_path, *flags, id=id, env=env) for id in (1, 2, 3)]) as cluster:
            # A slow machine may need longer for an election than a request waits by default.
            balancer.nodes, balancer.added_headers = cluster.nodes, {"request-timeout-ms": "30000"}
            yield Team(cluster, balancer)
