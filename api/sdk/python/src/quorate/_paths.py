"""Encodes names and parameters for URLs."""

from collections.abc import Mapping, Sequence
from urllib.parse import quote, urlencode

Query = Mapping[str, str | int | Sequence[str | int] | None]


def path(template: str, /, **names: str | int) -> str:
    """Fills a template such as `/v1/rooms/{room}`. The names may contain any characters."""
    return template.format_map({key: segment(name) for key, name in names.items()})


def segment(name: str | int) -> str:
    # HTTP libraries and proxies remove these segments, so the request would go to another resource.
    if name in ("", ".", ".."):
        raise ValueError(f"{name!r} cannot be used as a name")
    return quote(str(name), safe="")


def with_query(path: str, query: Query) -> str:
    """Appends the parameters that are not None. A list repeats its parameter."""
    pairs = [
        (key, str(item).lower() if isinstance(item, bool) else item)
        for key, value in query.items()
        if value is not None
        for item in ([value] if isinstance(value, str | int) else value)
    ]
    return path + ("&" if "?" in path else "?") + urlencode(pairs, quote_via=quote) if pairs else path
