from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import httpx
import pytest
from quorate import Quorate, path

from support import ROOT_TOKEN, URLS, Cluster, Network, unique


@pytest.fixture(scope="session")
def root():
    with Quorate(URLS, token=ROOT_TOKEN) as client:
        yield client


@pytest.fixture
def cluster():
    cluster = Cluster()
    yield cluster
    cluster.repair()


@pytest.fixture
def background():
    with ThreadPoolExecutor(8) as pool:
        yield pool.submit


@pytest.fixture
def new_key(root):
    def create(**changes):
        user = root.request("POST", "/v1/users", {"user": unique("user")})["user"]
        if changes:
            root.request("PATCH", path("/v1/users/{user}", user=user), changes)
        return root.request("POST", path("/v1/users/{user}/keys", user=user), {"name": "test"})["token"]

    return create


@pytest.fixture
def connect(background):
    """Opens clients. They close before `background` waits for its threads, which ends the calls of a failed test."""
    with ExitStack() as clients:

        def open_client(token=None, network=None, nodes=URLS, **options):
            http = httpx.AsyncClient(transport=network or Network())
            return clients.enter_context(Quorate(nodes, token=token, http=http, **options))

        yield open_client


@pytest.fixture
def network():
    return Network()


@pytest.fixture
def ada(connect, new_key, network):
    """A service, whose requests pass `network`."""
    return connect(new_key(role="service"), network)


@pytest.fixture
def bob(connect, new_key):
    return connect(new_key())


@pytest.fixture
def room(ada, bob):
    """Ada's room, with Bob as a member."""
    room = ada.room(unique("room"))
    room.create(members=[bob.me()["user"]])
    return room
