"""Follows a user's feed and the store's changes, across lost connections and nodes."""

import asyncio
import json
from collections.abc import AsyncGenerator, Iterator
from contextlib import aclosing, contextmanager
from functools import partial
from typing import cast

import httpx

from . import models
from ._api import Api
from ._errors import refusal
from ._http.connections import NETWORK_ERRORS
from ._nodes import Node, backoff_s
from ._paths import Query
from ._sse import SseDecoder
from ._transport import log, outlasting_outages

# Nodes send a frame at least every 15 s, so a connection that is silent for this long is dead.
SILENCE_MAX_S = 20.0
# The duration of one long poll.
POLL_MS = 10_000
# Each open feed of a user or of changes holds a connection. A further one raises an error, because none may ever end.
FEEDS_MAX = 100


async def read_body(response: httpx.Response, node: Node) -> AsyncGenerator[bytes, None]:
    """Yields a streamed body until it ends, breaks or is silent, and closes the response."""
    chunks = response.aiter_bytes()
    try:
        while True:
            async with node.timeout(SILENCE_MAX_S):
                chunk = await anext(chunks, None)
            if chunk is None:
                return
            yield chunk
    except (TimeoutError, *NETWORK_ERRORS) as error:
        log.info("lost a stream from %s: %r", node.url, error)
    finally:
        await response.aclose()


async def follow_feed(api: Api, position: str | None, query: Query) -> AsyncGenerator[models.Event, None]:
    api = api.for_present_user()
    with _counted(api):
        if position is None:
            position = (await api.call("GET", "/v1/overview", query={"limit": 1}))["position"]
        failures = 0
        while True:
            request = api.build("GET", "/v1/stream", query={**query, "position": position})
            request.streams_response = True
            response, node = await outlasting_outages(partial(api.send, request))
            decoder = SseDecoder()
            async with aclosing(read_body(response, node)) as chunks:
                async for chunk in chunks:
                    for frame in decoder.push(chunk):
                        event = frame.get("event", "message")
                        if event == "expired":
                            raise refusal("position_expired", 410, f"the position {position} is no longer kept")
                        position, failures = frame.get("id") or position, 0
                        data = json.loads(frame["data"])
                        yield cast(models.Event, {"event": event, "position": position, "data": data})
            node.failed()
            failures += 1
            await asyncio.sleep(backoff_s(failures))


async def follow_changes(api: Api, position: str, query: Query) -> AsyncGenerator[models.BusChange, None]:
    api = api.for_present_user()
    with _counted(api):
        while True:
            # A poll from `now` must not wait. Its retry would start from a later `now`, and miss changes.
            poll = {**query, "position": position, "wait_ms": 0 if position == "now" else POLL_MS}
            page = await outlasting_outages(partial(api.call, "GET", "/v1/changes", query=poll))
            for change in page["changes"]:
                yield change
            position = page["position"]


@contextmanager
def _counted(api: Api) -> Iterator[None]:
    resources = api.transport.resources
    resources.bind()
    if resources.open_feeds >= FEEDS_MAX:
        raise RuntimeError(f"this client has {FEEDS_MAX} open feeds: close one, or share one among its readers")
    resources.open_feeds += 1
    try:
        yield
    finally:
        resources.open_feeds -= 1
