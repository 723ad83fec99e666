"""Two new users for each test, at different nodes."""

import pytest

from people import User


@pytest.fixture
def ada():
    return User.create("ada", node=0)


@pytest.fixture
def bob():
    return User.create("bob", node=1)
