"""Runs the scenarios of the protocol's conformance suite that apply to a server with only tools and no sessions."""

import json
import subprocess

SCENARIOS = [
    "server-initialize",
    "ping",
    "tools-list",
    "tools-call-simple-text",
    "tools-call-error",
    "dns-rebinding-protection",
]
# The suite calls tools with fixed names. Without arguments, the first of ours succeeds and the second fails.
TOOLS = {b"test_simple_text": b"list_rooms", b"test_error_handling": b"read_room"}


def test_the_server_conforms(team, tmp_path):
    # The suite cannot send a token.
    team.balancer.added_headers |= {"authorization": f"Bearer {team.bobs_key}"}
    team.balancer.replacements = TOOLS
    for scenario in SCENARIOS:
        options = ["--url", team.url, "--scenario", scenario, "--output-dir", tmp_path / scenario]
        subprocess.run(["node", "conformance.js", "server", *options], check=True)
        [report] = (tmp_path / scenario).glob("*/checks.json")
        assert {check["status"] for check in json.loads(report.read_text())} == {"SUCCESS"}, scenario
