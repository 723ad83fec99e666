"""Bridges a room to IRC with heisenbridge and ngircd. cluster-scripts/checks/matrix-bridge runs this file."""

import json
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack, suppress

import httpx
import pytest

from integrations import URLS, Nodes, Recorder
from people import CLIENT, HTTP, Room, ok

from local_nodes import WAIT_S, Process, free_port, until

IRC_PORT, BRIDGE_PORT = free_port(), free_port()
NGIRCD = f"""[Global]
Name = irc.test
Info = Test
Listen = 127.0.0.1
Ports = {IRC_PORT}
MotdPhrase = Test
[Limits]
MaxNickLength = 20
MaxPenaltyTime = 0
PingTimeout = 600
[Options]
DNS = no
Ident = no
PAM = no
"""


class Killed(Process):
    stop_signal = signal.SIGKILL


class IrcUser:
    def __init__(self):
        def connect():
            with suppress(ConnectionRefusedError):
                return socket.create_connection(("127.0.0.1", IRC_PORT), WAIT_S)

        self.stream, self.lines = until(connect).makefile("rw", newline=""), []

    def send(self, line):
        self.stream.write(f"{line}\r\n")
        self.stream.flush()

    def receive(self, text):
        for line in self.stream:
            self.lines.append(line.strip())
            if text in line:
                return
        raise AssertionError(f"IRC has closed the connection before {text}")


class Owner:
    """The Matrix user who controls the bridge, and accepts all invitations."""

    def __init__(self, user):
        self.user, self.since, self.rooms, self.events = user, None, [], []

    def sync_until(self, condition):
        def step():
            response = self.user.sync(self.since, timeout=1000)
            self.since, rooms = response["next_batch"], response.get("rooms", {})
            for room_id in rooms.get("invite", {}):
                ok(self.user.request("POST", f"{CLIENT}/join/{room_id}", {}))
                self.rooms.append(Room("", room_id))
            for room_id, room in rooms.get("join", {}).items():
                self.events += [event | {"room_id": room_id} for event in room["timeline"]["events"]]
            return condition()

        return condition() or until(step)

    def room(self, number):
        return self.sync_until(lambda: self.rooms[number:])[0]

    def received(self, text, field="body"):
        others = [event for event in self.events if event["sender"] != self.user.id]
        return [event for event in others if text in event["content"].get(field, "")]

    def receive(self, text, field="body"):
        return self.sync_until(lambda: self.received(text, field))[0]

    def send(self, room, body):
        ok(self.user.matrix.send(room, body))


def forward(request):
    """Passes a node's request to the bridge."""
    headers = {name: request.headers[name] for name in ("authorization", "content-type")}
    url = f"http://127.0.0.1:{BRIDGE_PORT}{request.target}"
    try:
        return HTTP.request(request.method, url, content=request.body, headers=headers).status_code, {}
    except httpx.TransportError:
        return 502, {}


# The bridge pauses between its lines, as IRC servers demand.
@pytest.mark.timeout(600)
def test_heisenbridge_relays_each_message_once_and_in_order_across_a_failover(tmp_path):
    with Nodes(tmp_path) as nodes, Recorder() as relay, ExitStack() as programs:
        leader = nodes.leader()
        follower = (leader + 1) % 3
        ada, file = Owner(nodes.user("ada", follower)), tmp_path / "registration.yaml"
        bridge = [sys.executable, "-m", "heisenbridge", "--config", file]
        subprocess.run([*bridge, "--generate"], check=True)
        # Without `media_url`, the bridge would look for the nodes at https://localhost.
        generated = file.read_text().replace("http://127.0.0.1:9898", relay.url)
        assert relay.url in generated
        file.write_text(f"{generated}heisenbridge: {json.dumps({'media_url': URLS[follower]})}\n")
        assert nodes.command("matrix", "service", "add", file).returncode == 0
        nodes.catch_up()
        relay.respond = forward
        bridge += ["--listen-address", "127.0.0.1", "--listen-port", str(BRIDGE_PORT)]
        bridge += ["--owner", ada.user.id, URLS[follower]]
        (tmp_path / "ngircd.conf").write_text(NGIRCD)
        ngircd = ["ngircd", "--nodaemon", "--passive", "--config", tmp_path / "ngircd.conf"]
        programs.enter_context(Killed(ngircd, tmp_path / "ngircd.log"))
        ben = IrcUser()
        ben.send("NICK ben")
        ben.send("USER ben 0 * :Ben")
        ben.receive(" 001 ")
        ben.send("JOIN #tea")
        ben.receive(" 366 ")

        with Killed(bridge, tmp_path / "bridge.log"):
            control = ada.room(0)
            ada.send(control, "ADDNETWORK lab")
            ada.receive("Network added")
            ada.send(control, f"ADDSERVER lab 127.0.0.1 {IRC_PORT}")
            ada.receive("Server added")
            ada.send(control, "OPEN lab")
            network = ada.room(1)
            ada.send(network, "CONNECT")
            ada.receive("Welcome to the Internet Relay Network")
            ada.send(network, "JOIN #tea")
            channel = ada.room(2)
            ben.receive("JOIN")
            ada.send(channel, "hello from Matrix")
            ben.receive("hello from Matrix")
            ben.send("PRIVMSG #tea :hello from IRC")
            assert ada.receive("hello from IRC")["sender"].startswith("@irc_lab_ben:")
            ben.send("TOPIC #tea :green")
            ada.receive("green", "topic")
        ben.receive("QUIT")

        # The restarted bridge finds its settings in its account data.
        programs.enter_context(Killed(bridge, tmp_path / "bridge.log"))
        ben.receive("JOIN")
        ben.send("PRIVMSG #tea :back again")
        assert ada.receive("back again")["room_id"] == channel.id

        def exchange(numbers):
            for number in numbers:
                ben.send(f"PRIVMSG #tea :to Matrix {number}")
                ada.send(channel, f"to IRC {number}")

        exchange(range(3))
        ben.receive("to IRC 2")
        ada.receive("to Matrix 2")
        # The leader dies before it learns that the bridge has taken a transaction.
        with relay.holding_a_response(b"to IRC 3") as held:
            exchange(range(3, 6))
            unacknowledged = held()
            assert nodes.leader() == leader
            with nodes.without(leader):
                exchange(range(6, 10))
                ben.receive("to IRC 9")
                ada.receive("to Matrix 9")

    numbers = [str(number) for number in range(10)]
    assert [line.split()[-1] for line in ben.lines if "to IRC" in line] == numbers
    # The bridge puts lines that come together into one message.
    lines = [line for event in ada.received("to Matrix") for line in event["content"]["body"].splitlines()]
    assert [line.split()[-1] for line in lines] == numbers
    assert [request.path for request in relay.requests].count(unacknowledged.path) >= 2
