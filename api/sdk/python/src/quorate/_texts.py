"""Assembles the texts of streaming messages from the events of a feed."""

from . import models

# Beyond this number of messages that grow at once, the oldest is dropped. Its next `edit` brings it back.
MESSAGES_MAX = 1000


class StreamingTexts:
    """Tracks the messages that are streaming. Pass it every event of a feed with `deltas=True`."""

    def __init__(self) -> None:
        # The texts are bytes, because the offsets of deltas count bytes.
        self._texts: dict[tuple[str, int], bytes] = {}

    def apply(self, event: models.Event) -> str | None:
        """Returns the whole text if the event starts, extends or ends a streaming message, and otherwise None."""
        if event["event"] == "delta":
            delta = event["data"]
            key = delta["room"], delta["seq"]
            known = self._texts.get(key)
            if known is None or len(known) < delta["offset"]:
                return None
            return self._grow(key, known[: delta["offset"]] + delta["text"].encode())
        if event["event"] == "message" or event["event"] == "edit":
            message = event["data"]
            key = message["room"], message["seq"]
            if message.get("streaming"):
                return self._grow(key, message.get("text", "").encode())
            if self._texts.pop(key, None) is not None or "streaming" in message:
                return message.get("text", "")
        if event["event"] == "redact":
            return None if self._texts.pop((event["data"]["room"], event["data"]["seq"]), None) is None else ""
        return None

    def _grow(self, key: tuple[str, int], text: bytes) -> str | None:
        if key in self._texts and len(text) <= len(self._texts[key]):
            return None
        self._texts[key] = text
        if len(self._texts) > MESSAGES_MAX:
            del self._texts[next(iter(self._texts))]
        # A writer that restarts with another text can leave half a character, until the message ends.
        return text.decode(errors="replace")
