"""Sends a request to one node after another, until it succeeds, is refused or reaches its deadline."""

import asyncio
import logging
import re
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import ExitStack
from dataclasses import dataclass, field
from time import monotonic
from typing import TypeVar

import httpx

from ._errors import QuorateError, amended, error_of, is_temporary
from ._http.answers import is_from_node
from ._http.connections import NETWORK_ERRORS
from ._http.in_flight import RequestKind
from ._http.response_timer import ResponseTimer
from ._nodes import Node, Nodes, backoff_s
from ._resources import Resources

T = TypeVar("T")
log = logging.getLogger("quorate")

# The node's time-out is this much shorter than the client's, so that the node's own error arrives first.
GRACE_S = 0.5
NODE_TIMEOUT_MS_MAX = 60_000
# Nodes send these statuses before they look up the idempotency key. They say nothing about an earlier attempt.
CHECKED_BEFORE_THE_KEY = (400, 401, 405, 413, 415)
# These errors concern one node. Their `Retry-After` is ignored, because it is longer than a failover.
NODE_ERRORS = ("no_leader", "not_ready", "shutting_down")
# The time in which an upload makes progress is added to its deadline, for at most this many attempts.
UPLOADS_MAX = 5
WAITED_IN_CLIENT = "the deadline has passed while the request waited inside the client"
# httpx passes on only OpenSSL's text for a certificate that it refuses.
CERTIFICATE_REFUSED = "[SSL: CERTIFICATE_VERIFY_FAILED]"
UNKNOWN_AUTHORITY = re.compile("issuer certificate|self.signed certificate|certificate signature failure")


@dataclass
class Request:
    """One call. Every attempt sends the same data."""

    method: str
    target: str
    deadline_s: float
    attempt_s: float
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes | None = None
    upload: Callable[[], AsyncIterator[bytes]] | None = None
    """Returns a streamed body from its beginning."""
    wait_s: float = 0
    """The time for which the node may hold the request. It is added to both time limits."""
    repeatable: bool = True
    streams_response: bool = False
    """If true, the time limits end with the response's headers, and the caller closes the response."""
    kind: RequestKind = "call"
    is_log_write: bool = False
    """If true, the request writes to the log, so a follower would forward it to the leader."""

    @property
    def may_abandon(self) -> bool:
        """Only a request that is safe and cheap to repeat is given up when the leader changes."""
        return self.repeatable and self.upload is None

    @property
    def prefers_leader(self) -> bool:
        """A write costs less at the leader. One that cannot be given up avoids the risk that the leader has died."""
        return self.is_log_write and self.may_abandon


class Transport:
    def __init__(self, resources: Resources) -> None:
        self.resources = resources

    @property
    def nodes(self) -> Nodes:
        return self.resources.nodes

    async def send(self, request: Request) -> tuple[httpx.Response, Node]:
        self.resources.bind()
        deadline = monotonic() + request.deadline_s + request.wait_s
        detail = "every node has failed recently" if self.nodes.choose().not_before > monotonic() else WAITED_IN_CLIENT
        last, uncertain, attempts = QuorateError({"detail": detail}), False, 0
        untrusted_urls: set[str] = set()
        # A request that stays open for long would keep its slot from the others.
        kind: RequestKind = "unlimited" if request.wait_s or request.upload else request.kind

        def progressed(seconds: float) -> None:
            nonlocal deadline
            deadline += seconds if attempts <= UPLOADS_MAX else 0

        while (node := self.nodes.choose(request.prefers_leader)).not_before < deadline and monotonic() < deadline:
            if node.not_before > monotonic():
                await asyncio.sleep(node.not_before - monotonic())
                continue
            self.nodes.record_attempt(node)
            failures, as_leader = node.failures, request.prefers_leader and node is self.nodes.leader
            if not await node.in_flight.enter(kind, deadline - monotonic()):
                break
            try:
                # The node may have failed during the wait.
                if node.failures > failures or not node.not_before <= monotonic() < deadline:
                    continue
                attempts += 1
                result = await self._attempt(node, request, deadline - monotonic(), progressed)
            finally:
                node.in_flight.leave(kind)
            if result is None:
                uncertain |= request.method != "GET"
                break
            if isinstance(result, httpx.Response):
                self.nodes.succeeded(node, as_leader)
                if request.prefers_leader:
                    self.resources.find_leader()
                return result, node
            error, retry_after_s = result, result.retry_after_ms / 1000
            if _is_final(error):
                self.nodes.succeeded(node, as_leader)
                is_decided = "idempotency-key" in request.headers and error.status not in CHECKED_BEFORE_THE_KEY
                # A proxy's refusal, which has no request id, says nothing about an earlier attempt either.
                is_decided &= bool(error.request_id)
                raise amended(error, outcome="unknown") if uncertain and not is_decided else error
            uncertain |= request.method != "GET" and error.outcome == "unknown"
            # The error of a running node says more than a connection error.
            if error.status or not last.status:
                last = amended(error, detail=f"{node.url}: {error.detail}")
            if error.cause not in (None, "quota") or (uncertain and not request.repeatable):
                break
            if error.code == "rate_limited":
                # The limit applies to the caller, so another node would not help.
                pause_s = max(retry_after_s, backoff_s(attempts))
                if monotonic() + pause_s >= deadline:
                    break
                await asyncio.sleep(pause_s)
            else:
                node.failed(0 if error.code in NODE_ERRORS else retry_after_s)
            if error.status or not error.detail.startswith(CERTIFICATE_REFUSED):
                untrusted_urls.discard(node.url)
                continue
            untrusted_urls.add(node.url)
            # Waiting does not mend a certificate.
            if all(other.url in untrusted_urls for other in self.nodes.all):
                break
        raise amended(last, outcome="unknown" if uncertain else "not_applied")

    async def _attempt(
        self, node: Node, request: Request, left_s: float, progressed: Callable[[float], None]
    ) -> httpx.Response | QuorateError | None:
        """Returns None if the deadline has come before the node had a fair time to answer."""
        full_s = min(request.attempt_s, request.deadline_s)
        timer = ResponseTimer(full_s + request.wait_s)
        response_s = min(request.attempt_s, left_s)
        node_ms = min(round(max(response_s - GRACE_S, response_s / 2, 0.001) * 1000), NODE_TIMEOUT_MS_MAX)

        async def chunks(upload: AsyncIterator[bytes]) -> AsyncIterator[bytes]:
            began = monotonic()
            async for chunk in upload:
                yield chunk
                progressed(monotonic() - began)
                began = monotonic()
                timer.renew()
                if not timeout.expired():
                    timeout.reschedule(asyncio.get_running_loop().time() + left_s)

        http, watching = self.resources.http, ExitStack()
        if request.may_abandon and node.leader_id is not None:
            watching.enter_context(self.resources.watch(node, request.wait_s > 0).waiting())
        sent_at = monotonic()
        try:
            async with node.timeout(left_s) if request.may_abandon else asyncio.timeout(left_s) as timeout:
                timer.start(timeout)
                outgoing = http.build_request(
                    request.method,
                    node.url + request.target,
                    headers={**request.headers, "request-timeout-ms": str(node_ms)},
                    content=chunks(request.upload()) if request.upload else request.body,
                    timeout=None,
                )
                response = await http.send(outgoing, stream=request.streams_response, follow_redirects=False)
                self.nodes.record_roles(node, response.headers)
                self.resources.following.record_tag(response.headers.get("x-quorate-node-list"))
                if response.is_success or response.status_code == 304:
                    if is_from_node(request.method, request.target, response, request.streams_response):
                        return response
                    await response.aclose()
                    what = f"HTTP status {response.status_code} with {response.headers.get('content-type', 'no type')}"
                    return QuorateError({"detail": f"the answer is not from a node: {what}", "outcome": "unknown"})
                try:
                    await response.aread()
                finally:
                    await response.aclose()
                problem = error_of(response)
                # The node got only the short rest of the deadline as its time-out.
                is_rushed = problem.code == "commit_unknown" and left_s < full_s / 2
                return None if is_rushed and monotonic() - sent_at >= node_ms / 1000 else problem
        except TimeoutError:
            if not timer.is_half_spent and monotonic() - sent_at >= left_s:
                return None
            return QuorateError({"detail": "no answer in time", "outcome": "unknown"})
        except NETWORK_ERRORS as error:
            outcome = "not_applied" if isinstance(error, httpx.ConnectError) else "unknown"
            detail = str(error) or type(error).__name__
            if UNKNOWN_AUTHORITY.search(detail):
                detail += " (set ca_file to the path of the cluster's ca.crt)"
            return QuorateError({"detail": detail, "outcome": outcome})
        finally:
            timer.stop()
            watching.close()


def _is_final(error: QuorateError) -> bool:
    # A full disk (507) needs an operator.
    return (0 < error.status < 500 and error.status not in (408, 429)) or error.status == 507


async def outlasting_outages(call: Callable[[], Awaitable[T]], give_up: Callable[[], bool] = lambda: False) -> T:
    """Repeats a call until it succeeds or is refused. Endless loops use this to survive a cluster that is down."""
    failures = 0
    while True:
        try:
            return await call()
        except QuorateError as error:
            if not is_temporary(error) or give_up():
                raise
            log.warning("retrying after %s", error)
        failures += 1
        await asyncio.sleep(backoff_s(failures))
