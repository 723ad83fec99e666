"""Locks. Their ttl is ten minutes, and the tests move the client's clock."""

import pytest
from quorate import QuorateError, _lock, path

from local_nodes import until
from support import URLS, Clock, unique

TTL_MS = 600_000


@pytest.fixture
def clock(monkeypatch):
    clock = Clock()
    monkeypatch.setattr(_lock, "monotonic", clock)
    monkeypatch.setattr(_lock, "RENEW_AFTER", 50 / TTL_MS)
    return clock


def test_a_waiter_gets_the_lock_with_a_larger_token(ada, bob, background):
    name = unique("lock")

    def wait():
        with bob.lock(name, ttl_ms=TTL_MS, wait_ms=TTL_MS) as lock:
            return lock.token

    with pytest.raises(KeyboardInterrupt), ada.lock(name, ttl_ms=TTL_MS) as first:
        with pytest.raises(QuorateError, match="lock_held"), bob.lock(name):
            pass
        waiting = background(wait)
        until(lambda: ada.request("GET", path("/v1/locks/{lock}", lock=name))["waiters"])
        raise KeyboardInterrupt
    assert not first.held
    assert waiting.result() > first.token


def test_renewals_keep_a_lock_beyond_its_ttl(ada, network, clock):
    with ada.lock(unique("lock"), ttl_ms=TTL_MS) as lock:
        for _ in range(3):
            clock.ahead_s += TTL_MS / 2000
            # The first renewal may have begun before the clock moved. The third shows that the second has ended.
            count = len(network.answers("/renew")) + 3
            until(lambda count=count: len(network.answers("/renew")) >= count)
            assert lock.held


def test_a_lock_that_cannot_be_renewed_counts_as_lost(ada, network, clock):
    with pytest.raises(QuorateError, match="not renewed in time"), ada.lock(unique("lock"), ttl_ms=TTL_MS) as lock:
        network.reachable = []
        clock.ahead_s += TTL_MS / 1000
        assert not lock.held
        network.reachable = URLS


def test_a_broken_lock_is_noticed_and_fences_writes(ada, root, room, clock):
    name = unique("lock")
    with pytest.raises(QuorateError, match="lock_lost"), ada.lock(name, ttl_ms=TTL_MS) as lock:
        records = ada.guarded_by(lock).records(name)
        records.put("report", "in time")
        # Nodes refuse `If-Lock` on a request that they do not store.
        ada.guarded_by(lock).room(room.name).signal("progress")
        root.request("DELETE", path("/v1/locks/{lock}", lock=name), query={"force": True, "reason": "test"})
        with pytest.raises(QuorateError, match="lock_lost"):
            records.put("report", "too late")
        until(lambda: not lock.held)
    assert records.get("report")["value"] == "in time"
