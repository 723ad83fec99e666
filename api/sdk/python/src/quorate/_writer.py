"""Writes a streaming message from an iterator of text."""

import asyncio
import codecs
import logging
from collections.abc import AsyncGenerator, AsyncIterable, Iterable
from contextlib import suppress
from time import monotonic
from typing import cast

from . import models
from ._api import Api
from ._errors import QuorateError
from ._threads import iterate_in_thread
from ._transport import log

Tokens = Iterable[str | None] | AsyncIterable[str | None]

TEXT_BYTES_MAX = 64 * 1024
# The shortest time between two appends. Nodes pass text on less often than this.
APPEND_INTERVAL_S = 0.1
# Without new text, the writer appends an empty one after this time. That keeps the message alive, and reports a stop.
IDLE_INTERVAL_S = 1.0


async def write_streaming(api: Api, path: str, tokens: Tokens) -> models.Message:
    """Appends the tokens to the message at `path`, and finishes it with the whole text."""
    text, grown = bytearray(), asyncio.Event()
    # Separate tasks keep a silent iterator from delaying a stop, and a lost node from delaying the iterator.
    tasks = [asyncio.create_task(_read(tokens, text, grown)), asyncio.create_task(_append(api, path, text, grown))]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
    for task in done:
        task.result()
    return cast(models.Message, await api.call("PATCH", path, {"text": text.decode(), "streaming": False}))


async def _read(tokens: Tokens, text: bytearray, grown: asyncio.Event) -> None:
    """Adds tokens to `text` until they end or the text is full."""
    iterator = aiter(tokens) if isinstance(tokens, AsyncIterable) else iterate_in_thread(tokens)
    # The decoder keeps the first half of a surrogate pair until the next token, and replaces a lone half.
    decoder = codecs.getincrementaldecoder("utf-16-le")("replace")
    try:
        async for token in iterator:
            if not isinstance(token, str | None):
                raise TypeError(f"a token must be a str or None, not {type(token).__name__}")
            if token:
                text += decoder.decode(token.encode("utf-16-le", "surrogatepass")).encode()
                grown.set()
            if len(text) >= TEXT_BYTES_MAX:
                break
            # An iterator that never waits would block the event loop.
            await asyncio.sleep(0)
        text += decoder.decode(b"", final=True).encode()
        del text[_boundary(text, TEXT_BYTES_MAX) :]
    finally:
        if isinstance(iterator, AsyncGenerator):
            await iterator.aclose()


async def _append(api: Api, path: str, text: bytearray, grown: asyncio.Event) -> None:
    """Sends what the node lacks of `text`, until a reader asks to stop."""
    received, appends = 0, api.with_kind("append")
    while True:
        if received == len(text):
            grown.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(IDLE_INTERVAL_S):
                    await grown.wait()
        body, sent_at = {"offset": received, "text": text[received:].decode()}, monotonic()
        try:
            answer = await appends.call("POST", f"{path}/append", body)
        except QuorateError as error:
            if error.status in (401, 403, 404) or await _is_redacted(api, path, error):
                raise
            # A later append or the final text makes up for this one.
            log.log(
                logging.INFO if error.code == "conflict" else logging.WARNING, "failed to append to %s: %s", path, error
            )
            await asyncio.sleep(IDLE_INTERVAL_S)
            continue
        if answer["stop"]:
            return
        received = _boundary(text, answer["received"])
        # A slow append means that the client or the node is busy. Fewer and larger appends relieve both.
        await asyncio.sleep(min(max(monotonic() - sent_at, APPEND_INTERVAL_S), IDLE_INTERVAL_S))


async def _is_redacted(api: Api, path: str, error: QuorateError) -> bool:
    # A conflict may also mean that the message was interrupted. Such a message can still be finished.
    with suppress(QuorateError):
        return error.code == "conflict" and "redacted_at" in await api.call("GET", path)
    return False


def _boundary(text: bytearray, offset: int) -> int:
    """Returns the last offset up to `offset` that does not split a UTF-8 character."""
    offset = min(offset, len(text))
    while offset < len(text) and text[offset] & 0xC0 == 0x80:
        offset -= 1
    return offset
