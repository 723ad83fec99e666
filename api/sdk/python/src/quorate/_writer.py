"""Writes a streaming message from an iterator of text."""

import asyncio
import codecs
import logging
from collections.abc import AsyncGenerator, AsyncIterable, Awaitable, Iterable, Mapping
from contextlib import suppress
from time import monotonic
from typing import Any, cast

from . import models
from ._api import Api
from ._concurrency.threads import iterate_in_thread
from ._errors import QuorateError
from ._resources import FINISH_S
from ._transport import log

Tokens = Iterable[str | None] | AsyncIterable[str | None]

TEXT_BYTES_MAX = 64 * 1024
# The shortest time between two appends. Nodes pass text on less often than this.
APPEND_INTERVAL_S = 0.1
# Without new text, the writer appends an empty one after this time. That keeps the message alive, and reports a stop.
IDLE_INTERVAL_S = 1.0


async def write_streaming(api: Api, messages: str, options: Mapping[str, Any], tokens: Tokens) -> models.Message:
    """Posts a message to the path `messages`, appends the tokens, and finishes it with the whole text."""
    resources, text, has_client_id = api.transport.resources, bytearray(), "client_id" in options
    with resources.writing():
        # A cancellation must not end this request, because nobody would finish a message that it has stored.
        start = resources.finish(api.call("POST", messages, {"text": "", "streaming": True, **options}))
        try:
            path = f"{messages}/{(await asyncio.shield(start))['seq']}"
            if has_client_id and (finished := await _finished_message(api, path)):
                return finished
            return await _write(api, path, tokens, text) or await _finish(api, path, text.decode())
        except asyncio.CancelledError:
            # The iterator also raises CancelledError if it awaits a task that was cancelled. That is a failure.
            is_cancelled = (task := asyncio.current_task()) and task.cancelling()
            # A repetition with the same `client_id` can complete the answer, but only if the message is not finished.
            if is_cancelled and not has_client_id:
                # A web framework may cancel a request again at each `await`. That ends only this wait.
                await asyncio.wait([resources.finish(_finish_cancelled(api, messages, start, text.decode()))])
            start.cancel()
            raise


async def _write(api: Api, path: str, tokens: Tokens, text: bytearray) -> models.Message | None:
    """Appends the tokens until they end or a reader asks to stop. Returns the message if it has been finished."""
    grown = asyncio.Event()
    # Separate tasks keep a silent iterator from delaying a stop, and a lost node from delaying the iterator.
    tasks = [asyncio.create_task(_read(tokens, text, grown)), asyncio.create_task(_append(api, path, text, grown))]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
    # An error leaves the message unfinished, because half an answer must not look complete.
    for task in done:
        if finished := task.result():
            return finished
    return None


async def _finish(api: Api, path: str, text: str) -> models.Message:
    try:
        return cast(models.Message, await api.call("PATCH", path, {"text": text, "streaming": False}))
    except QuorateError as error:
        if error.code == "conflict" and (finished := await _finished_message(api, path)):
            return finished
        raise


async def _finish_cancelled(api: Api, messages: str, start: Awaitable[models.Sent], text: str) -> None:
    api = api.with_kind("unlimited").within(min(FINISH_S, api.deadline_s))
    try:
        async with asyncio.timeout(FINISH_S):
            path = f"{messages}/{(await start)['seq']}"
            await _finish(api, path, text)
    except (QuorateError, TimeoutError, RuntimeError) as error:
        log.warning("failed to finish a cancelled message in %s: %r", messages, error)


async def _finished_message(api: Api, path: str) -> models.Message | None:
    """Returns the message if it was redacted, or finished by another writer with the same `client_id`."""
    message: models.Message = await api.call("GET", path)
    is_open = "redacted_at" not in message and (message.get("streaming") or message.get("interrupted"))
    return None if is_open else message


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


async def _append(api: Api, path: str, text: bytearray, grown: asyncio.Event) -> models.Message | None:
    """Sends what the node lacks of `text`, until a reader asks to stop. Returns the message if it has been finished."""
    received, appends = 0, api.with_kind("append")
    # The first append is empty, and tells whether an earlier writer has left a text. If so, all appends stay empty,
    # because readers would see a mix of both texts.
    is_first_writer: bool | None = None
    while True:
        if is_first_writer is False:
            await asyncio.sleep(IDLE_INTERVAL_S)
        elif is_first_writer and received == len(text):
            grown.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(IDLE_INTERVAL_S):
                    await grown.wait()
        body, sent_at = {"offset": received, "text": text[received:].decode() if is_first_writer else ""}, monotonic()
        try:
            answer = await appends.call("POST", f"{path}/append", body)
        except QuorateError as error:
            if error.status in (401, 403, 404):
                raise
            # A conflict may also mean that the message was interrupted. Such a message can still be finished.
            with suppress(QuorateError):
                if error.code == "conflict" and (finished := await _finished_message(api, path)):
                    return finished
            # A later append or the final text makes up for this one.
            log.log(
                logging.INFO if error.code == "conflict" else logging.WARNING, "failed to append to %s: %s", path, error
            )
            await asyncio.sleep(IDLE_INTERVAL_S)
            continue
        if answer["stop"]:
            return None
        if is_first_writer is None:
            is_first_writer = answer["received"] == 0
        elif is_first_writer:
            received = _boundary(text, answer["received"])
        # A slow append means that the client or the node is busy. Fewer and larger appends relieve both.
        await asyncio.sleep(min(max(monotonic() - sent_at, APPEND_INTERVAL_S), IDLE_INTERVAL_S))


def _boundary(text: bytearray, offset: int) -> int:
    """Returns the last offset up to `offset` that does not split a UTF-8 character."""
    offset = min(offset, len(text))
    while offset < len(text) and text[offset] & 0xC0 == 0x80:
        offset -= 1
    return offset
