"""Runs the programs of released clients. Their checksums in jepsen-like-tests/released/SHA256SUMS prevent edits."""

import runpy
from pathlib import Path

import pytest

from support import ROOT_TOKEN, URLS


@pytest.mark.parametrize("commit", ["1623fa55", "709bae26"])
def test_a_released_program_runs(commit):
    program = runpy.run_path(str(Path(__file__).parent / f"released/program_{commit}.py"))
    program["run"](URLS, ROOT_TOKEN)
