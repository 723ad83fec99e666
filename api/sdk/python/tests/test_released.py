"""Runs the programs of released clients. Their checksums in jepsen-like-tests/released/SHA256SUMS prevent edits."""

import runpy
from pathlib import Path

import pytest

from support import ROOT_TOKEN, URLS


@pytest.mark.parametrize("commit", ["1623fa55", "709bae26"])
def test_a_released_program_runs(commit):
    program = runpy.run_path(str(Path(__file__).parent / f"released/program_{commit}.py"))
    program["run"](URLS, ROOT_TOKEN)


def test_a_program_of_1623fa55_keeps_the_attributes_that_0_2_0_took(room):
    own = {"link_preview": {"price": 12}, "matrix_html": "<b>own</b>"}
    seq = room.send("https://a.example/", attributes=own)["seq"]
    assert room.message(seq)["attributes"] == own
    assert room.edit(seq, text="https://b.example/")["attributes"] == own
    room.remove_link_previews(seq)
    assert room.message(seq)["attributes"] == own


def test_a_program_of_709bae26_finds_the_nodes_data_in_the_attributes(root, room):
    message = {"text": "https://a.example/", "sent_at": "2020-01-01T00:00:00Z", "attributes": {"matrix_html": "<b>a"}}
    [seq] = root.request("POST", f"/v1/rooms/{room.name}/messages/batch", {"messages": [message]})["seqs"]
    root.room(room.name).remove_link_previews(seq)
    assert room.message(seq)["attributes"] == {"link_preview": False, "matrix_html": "<b>a</b>"}
    assert root.room(room.name).edit(seq, text="new")["attributes"] == {"link_preview": False}
