"""Two new users for each test, at different nodes, and an application service."""

import pytest

from integrations import Recorder, Service
from people import User


@pytest.fixture
def ada():
    return User.create("ada", node=0)


@pytest.fixture
def bob():
    return User.create("bob", node=1)


@pytest.fixture
def service(nodes):
    """It is registered at the `nodes` of the test's module."""
    with Recorder() as server:
        service = Service(nodes, server)
        service.put()
        yield service
        nodes.root.request("DELETE", service.path)
