"""The official clients get only the URL. They connect by OAuth in Chromium, and use every tool in a failover."""

import json
import subprocess
import sys
from contextlib import contextmanager

import pytest

from local_nodes import free_port

PROGRAMS = {"typescript": ["node", "assistant.js"], "python": [sys.executable, "assistant.py"]}
VERSIONS = {"auto": "2026-07-28", "legacy": "2025-11-25"}
SEND = {"room": "tea", "text": "Yes, @bob", "thread": 1, "idempotency_key": "first"}
# Each call, and what its answer must contain.
CALLS = [
    ("get_unread", {}, '"unread_mentions": 1'),
    ("list_mentions", {}, "Bob Ito"),
    ("search_messages", {"query": "oolong", "since": "yesterday"}, "/#/room/tea?at=1"),
    ("list_rooms", {}, '"room": "tea"'),
    ("find_people", {"query": "ito"}, '"user": "bob"'),
    ("send_message", SEND, '"seq": 2'),
    ("react", {"room": "tea", "seq": 1, "emoji": "👍"}, '"reacted": true'),
    ("read_room", {"room": "tea"}, '"replies": 1'),
    ("read_thread", {"room": "tea", "seq": 1}, '"via_assistant": "Tea Helper"'),
    ("read_message", {"room": "tea", "seq": 1}, "Ada Byron"),
]


class Assistant:
    def __init__(self, process):
        self.process = process

    def receive(self):
        return json.loads(self.process.stdout.readline())

    def ask(self, value):
        print(json.dumps(value), file=self.process.stdin, flush=True)
        return self.receive()

    def call(self, name, arguments):
        return self.ask({"name": name, "arguments": arguments})


@contextmanager
def killing_the_leader(team, is_asked):
    """Kills the leader during the next call. If the leader is the node that is asked, its answer is lost."""
    balancer, leader, killed = team.balancer, team.cluster.leader(), []

    def kill(connection):
        if is_asked:
            connection.getresponse().read()
        killed.append(leader.stop())
        return is_asked

    usual = balancer.nodes, balancer.meanwhile
    balancer.nodes, balancer.meanwhile = [node for node in usual[0] if (node is leader) == is_asked], kill
    yield
    assert len(killed) == 1
    leader.start()
    leader.wait_ready()
    balancer.nodes, balancer.meanwhile = usual


@pytest.mark.parametrize("mode", VERSIONS)
@pytest.mark.parametrize("language", PROGRAMS)
def test_a_client_connects_and_uses_every_tool(team, language, mode):
    team.call("/v1/rooms/tea/messages", {"text": "Oolong, @ada?", "mentions": ["ada"]}, team.bobs_key)
    command = [*PROGRAMS[language], team.url, f"http://127.0.0.1:{free_port()}/back", mode]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assistant = Assistant(process)
        back = subprocess.check_output(["node", "person.js", assistant.receive(), "ada", team.password], text=True)
        server = assistant.ask(back.strip())
        assert server["version"] == VERSIONS[mode]
        assert sorted(server["tools"]) == sorted(name for name, *_ in CALLS)

        # The clients check each answer against the tool's schema.
        for name, arguments, expected in CALLS:
            with killing_the_leader(team, is_asked=False):
                result = assistant.call(name, arguments)
            assert expected in json.dumps(result.get("structuredContent")), result

        second = SEND | {"idempotency_key": "second"}
        with killing_the_leader(team, is_asked=True):
            assert "thrown" in assistant.call("send_message", second)
        assert assistant.call("send_message", second)["structuredContent"]["repeated"]
        assert team.call("/v1/rooms/tea")["last_seq"] == 3
        assert assistant.call("read_room", {"room": "coffee"})["isError"]
