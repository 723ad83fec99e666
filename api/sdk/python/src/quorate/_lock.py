"""Acquires, renews and releases a lock."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from time import monotonic
from typing import Any

from ._api import Api
from ._errors import QuorateError, is_temporary, refusal
from ._paths import segment
from ._transport import log

# The client treats a lock as lost this fraction of its ttl early, because clocks drift and work needs time to stop.
MARGIN = 0.1
# The client renews a lock after this fraction of its ttl.
RENEW_AFTER = 1 / 3
RENEWAL_MAX_S = 10.0
RENEWAL_PAUSE_MIN_S = 0.01
RETRY_PAUSE_S = 0.1
# The largest `wait_ms` that nodes accept. A longer wait starts again at the end of the lock's queue.
WAIT_MS_MAX = 3_600_000


class Lock:
    """A lock that was granted. Any thread may read it."""

    def __init__(self, name: str, token: int) -> None:
        self.name = name
        self.token = token
        """The fencing token. Each later grant of the lock has a larger one."""
        self._valid_until = 0.0
        self._end: str | None = None

    @property
    def held(self) -> bool:
        """Whether the lock is still held. Once false, it stays false."""
        if self._end is None and monotonic() >= self._valid_until:
            self._end = "it was not renewed in time"
        return self._end is None

    def check(self) -> None:
        """Raises `lock_lost` unless the lock is still held."""
        if not self.held:
            raise refusal("lock_lost", 412, f"the lock {self.name!r} is no longer held: {self._end}")


@asynccontextmanager
async def hold(api: Api, name: str, ttl_ms: int, wait_ms: int, fields: Mapping[str, Any]) -> AsyncIterator[Lock]:
    api = api.for_present_user()
    lock = await _acquire(api, name, ttl_ms, wait_ms, fields)
    renewals = asyncio.create_task(_keep(api, lock, ttl_ms / 1000))
    try:
        yield lock
    finally:
        renewals.cancel()
        loss = None if lock.held else lock._end
        lock._end = "it was released"
        # A web framework may cancel a request again at each `await`.
        loss = await asyncio.shield(api.transport.resources.finish(_release(api, lock, ttl_ms / 1000))) or loss
    if loss:
        lock._end = loss
        lock.check()


async def _acquire(api: Api, name: str, ttl_ms: int, wait_ms: int, fields: Mapping[str, Any]) -> Lock:
    ends_at, ttl_s = monotonic() + wait_ms / 1000, ttl_ms / 1000
    while True:
        sent_at = monotonic()
        left_ms = round(min(max(ends_at - sent_at, 0) * 1000, WAIT_MS_MAX))
        try:
            # All attempts have one idempotency key, which keeps the position in the queue across a failover.
            grant = await api.call("PUT", _path(name), {**fields, "ttl_ms": ttl_ms, "wait_ms": left_ms})
            lock = Lock(name, grant["token"])
            lock._valid_until = sent_at + grant["expires_in_ms"] / 1000 - ttl_s * MARGIN
            # The time counts from before the request, so a long wait leaves little of it.
            if lock._valid_until - monotonic() < ttl_s / 2:
                await _renew(api, lock, ttl_s)
            return lock
        except QuorateError as error:
            # When a node dies, its waiters lose their position, and any lock that they were granted meanwhile.
            if error.code not in ("lock_held", "lock_lost") or monotonic() + RETRY_PAUSE_S >= ends_at:
                raise
        await asyncio.sleep(RETRY_PAUSE_S)


async def _keep(api: Api, lock: Lock, ttl_s: float) -> None:
    """Renews the lock until it is lost."""
    while True:
        due_at = lock._valid_until - ttl_s * (1 - RENEW_AFTER - MARGIN)
        await asyncio.sleep(max(due_at - monotonic(), RENEWAL_PAUSE_MIN_S))
        if not lock.held:
            return
        try:
            await _renew(api.within(min(ttl_s / 2, RENEWAL_MAX_S)), lock, ttl_s)
        except QuorateError as error:
            if not is_temporary(error):
                lock._end = error.detail


async def _renew(api: Api, lock: Lock, ttl_s: float) -> None:
    # Renewing is safe to repeat. With an idempotency key, a retry would report the time of the first attempt.
    request = api.with_kind("unlimited").build("POST", f"{_path(lock.name)}/renew", {"token": lock.token})
    request.headers.pop("idempotency-key", None)
    sent_at = monotonic()
    try:
        response, _ = await api.send(request)
    except QuorateError as error:
        raise refusal("lock_lost", 412, error.detail) if _is_loss(error) else error from None
    lock._valid_until = sent_at + response.json()["expires_in_ms"] / 1000 - ttl_s * MARGIN


async def _release(api: Api, lock: Lock, ttl_s: float) -> str | None:
    """Returns the reason if the lock was already lost. If no node answers, the lock expires by itself."""
    api = api.with_kind("unlimited").within(min(ttl_s, api.deadline_s))
    try:
        await api.call("DELETE", _path(lock.name), query={"token": lock.token})
    except QuorateError as error:
        if _is_loss(error):
            return error.detail
        log.warning("failed to release the lock %r: %s", lock.name, error)
    return None


def _is_loss(error: QuorateError) -> bool:
    # A former holder gets `forbidden` once another user holds the lock.
    return error.code in ("lock_lost", "forbidden", "not_found") and error.cause is None


def _path(name: str) -> str:
    return f"/v1/locks/{segment(name)}"
