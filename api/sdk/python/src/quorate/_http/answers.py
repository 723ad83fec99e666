"""Tells a node's answer from that of another server, such as a proxy's maintenance page."""

import re

import httpx

from .._routes import ANSWERS


def is_from_node(method: str, target: str, response: httpx.Response, is_streamed: bool) -> bool:
    """Judges a successful response. Nodes mark theirs with a header, but a proxy may remove it."""
    headers, path = response.headers, target.partition("?")[0]
    kind = headers.get("content-type", "")
    is_page = kind.startswith("text/html")
    if response.status_code == 304:
        return method in ("GET", "HEAD")
    if not path.startswith(("/v1/", "/api/", "/in/")):
        return True
    if "x-quorate-node" in headers:
        return not is_page
    if is_streamed or (method == "GET" and "content-disposition" in headers):
        return "content-disposition" in headers or kind.startswith("text/event-stream")
    # A transport that builds its responses, such as `httpx.MockTransport`, need not know the fields of each route.
    fields = _fields(f"{method} {path}") if "network_stream" in response.extensions else None
    if fields is None:
        return not is_page
    if response.status_code == 204:
        return fields == {"204"}
    try:
        body = response.json()
    except ValueError:
        return False
    # An older node may lack a field, and another server may have one by chance, such as `status`.
    return isinstance(body, dict) and len(body.keys() & fields) > len(fields) / 2


def _fields(route: str) -> set[str] | None:
    for template, fields in ANSWERS.items():
        if re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", template), route):
            return set(fields.split())
    return None
