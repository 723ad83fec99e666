"""Parses Server-Sent Events."""

from collections.abc import Iterator

# An event holds one message of at most 4 MiB, which JSON escapes can make longer. A longer frame is an error.
FRAME_BYTES_MAX = 32 * 1024 * 1024


class SseDecoder:
    """Splits lines only at LF and CRLF. `str.splitlines` would also split at characters that a message may contain."""

    def __init__(self) -> None:
        self._rest = b""
        self._fields: dict[str, str] = {}

    def push(self, chunk: bytes) -> Iterator[dict[str, str]]:
        """Yields the fields of each frame that the chunk completes. Nodes send `data` as one line."""
        *lines, self._rest = (self._rest + chunk).split(b"\n")
        if len(self._rest) > FRAME_BYTES_MAX:
            raise ValueError(f"an event has more than {FRAME_BYTES_MAX} bytes")
        for line in lines:
            name, colon, value = line.removesuffix(b"\r").decode().partition(":")
            if name in ("event", "id", "data"):
                self._fields[name] = value.removeprefix(" ")
            elif not name and not colon:
                fields, self._fields = self._fields, {}
                if "data" in fields:
                    yield fields
