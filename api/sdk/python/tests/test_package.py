"""Installs the package outside the clone, and runs the README and the assistant as they are printed."""

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from local_nodes import until
from pages import blocks
from support import REPOSITORY, ROOT_TOKEN, URLS, long

PACKAGE, EXAMPLE = Path("api/sdk/python"), Path("docs/examples/assistant")
README = REPOSITORY / PACKAGE / "README.md"
FROM_GIT, FROM_WHEEL = blocks(README, "sh")
BASH = ["bash", "-euo", "pipefail", "-c"]


def with_test_nodes(text):
    for node, url in enumerate(URLS, 1):
        text = text.replace(f"http://127.0.0.1:730{node}", url)
    return text


def install(folder, commands):
    """Runs the commands in a new clone and virtual environment. Returns the arguments to run more there."""
    clone, venv, demo = folder / "clone", folder / "venv", folder / f"quorate-demo-{os.getuid()}"
    for part in (PACKAGE, EXAMPLE):
        shutil.copytree(REPOSITORY / part, clone / part)
    assistant = clone / EXAMPLE / "assistant.py"
    assistant.write_text(with_test_nodes(assistant.read_text()))
    demo.mkdir()
    (demo / "root-token").write_text(ROOT_TOKEN)
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", venv], check=True)
    # The pip of the test tools installs into the new environment, which saves the time to install another pip.
    pip = {"PIP_PYTHON": str(venv), "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": os.environ["TEST_WHEELS"]}
    git = {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_AUTHOR_NAME": "test", "GIT_COMMITTER_NAME": "test", "EMAIL": "test"}
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("GIT_", "PYTHON"))}
    own = {"PATH": f"{venv}/bin:{os.environ['PATH']}", "TMPDIR": str(folder), "QUORATE_TOKEN": ROOT_TOKEN}
    shell = {"cwd": clone, "env": inherited | pip | git | own, "text": True}
    commands = commands.replace("https://example.org/quorate.git", clone.as_uri())
    subprocess.run([*BASH, f"git init -q; git add .; git commit -qm test\n{commands}"], check=True, **shell)
    shutil.rmtree(clone / PACKAGE)
    assert list(venv.glob("lib/*/site-packages/quorate/py.typed"))
    return shell


@pytest.fixture(scope="module")
def from_git(tmp_path_factory):
    return install(tmp_path_factory.mktemp("git"), FROM_GIT)


@pytest.fixture(scope="module")
def from_wheel(tmp_path_factory):
    return install(tmp_path_factory.mktemp("wheel"), FROM_WHEEL)


def test_the_readme_runs(root, from_wheel):
    root.request("POST", "/v1/users", {"user": "ada", "password": "tea for ada"})
    script = with_test_nodes("\n".join(blocks(README, "python")))
    result = subprocess.run(["python", "-W", "error", "-c", script], check=False, capture_output=True, **from_wheel)
    assert (result.returncode, result.stderr) == (0, "")
    for line in ("ada Is the Longjing in?", "so far: Steep it at 80 °C.", "True", "One pot, please."):
        assert line in result.stdout.splitlines()
    assert (from_wheel["cwd"] / "copy.txt").read_text() == "Longjing, 80 degrees"


@pytest.mark.parametrize("installation", [pytest.param("from_git", marks=long), "from_wheel"])
def test_the_assistant_answers(bob, installation, request):
    (commands,) = blocks(REPOSITORY / EXAMPLE / "README.md", "sh")
    # Both runs use the same nodes, so each needs its own user.
    name, shell = f"oracle-{installation}", request.getfixturevalue(installation)
    command = [*BASH, with_test_nodes(commands).replace("oracle", name)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, process_group=0, **shell) as assistant:
        try:
            assert any(line.endswith("ready\n") for line in assistant.stdout)
            room = bob.direct(name)
            seq = room.send("green tea")["seq"]
            (answer,) = until(lambda: [one for one in room.history(seq) if one["streaming"] is False])
            assert (answer["text"], answer["reply_to"]) == ("You wrote 2 words. Backwards they are: tea green ", seq)
        finally:
            os.killpg(assistant.pid, signal.SIGKILL)
