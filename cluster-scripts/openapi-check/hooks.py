"""Tells Schemathesis what the OpenAPI schema cannot express, so that its requests and checks are meaningful."""

import re
import tomllib
from pathlib import Path

import schemathesis
from formats import FORMATS
from schemathesis.core.failures import AcceptedNegativeData
from schemathesis.openapi.checks import RejectedPositiveData

EXCEPTIONS = tomllib.loads(Path(__file__).with_name("exceptions.toml").read_text())
# With made-up values, these headers stop a request before it reaches the route's own rules.
GUARD_HEADERS = (
    "If-Match",
    "If-None-Match",
    "If-Lock",
    "Idempotency-Key",
    "X-Quorate-User",
    "X-Quorate-Min-Position",
)
STREAM_SILENCE_SECONDS = 0.2

for name, strategy in FORMATS.items():
    schemathesis.openapi.format(name, strategy)


@schemathesis.hook
def before_load_schema(context, raw_schema):
    """Translates `x-quorate-events` into the schema of one event, which Schemathesis expects for a stream."""
    for operations in raw_schema["paths"].values():
        response = operations.get("get", {}).get("responses", {}).get("200", {})
        if stream := response.get("content", {}).get("text/event-stream"):
            events = raw_schema["components"]["schemas"][
                stream["x-quorate-events"]["$ref"].rpartition("/")[2]
            ]
            stream["schema"] = {
                "anyOf": [
                    event_schema(*event) for event in events["properties"].items()
                ]
            }


@schemathesis.hook("before_load_schema")
def inherit_exceptions(context, raw_schema):
    """An operation keeps its listed refusals when it is part of a transaction."""
    refused = EXCEPTIONS["refused"]
    for operations in raw_schema["paths"].values():
        for operation in operations.values():
            if operation.get("x-quorate-in-transactions"):
                refused["transact"] += refused.get(operation["operationId"], [])


@schemathesis.hook("before_load_schema")
def close_as_in_requests(context, raw_schema):
    """An object that may gain fields in an answer still has only its known fields in a request."""
    pending = [raw_schema["components"]["schemas"]]
    while pending:
        value = pending.pop()
        if isinstance(value, list):
            pending += value
        elif isinstance(value, dict):
            if value.get("x-quorate-closed-in-requests"):
                value["additionalProperties"] = False
            pending += value.values()


def event_schema(name, data):
    text = {
        "type": "string",
        "contentMediaType": "application/json",
        "contentSchema": data,
    }
    return {
        "type": "object",
        "required": ["event", "data"],
        "properties": {"event": {"const": name}, "data": text},
    }


@schemathesis.hook
def filter_failure(context, failure, case, response):
    """Drops the failures that exceptions.toml lists for this operation."""
    if isinstance(failure, RejectedPositiveData) and response.status_code == 400:
        table, text = "refused", response.json()["detail"]
    elif isinstance(failure, AcceptedNegativeData) and response.status_code < 300:
        table, text = "accepted", failure.message
    else:
        return True
    return not any(
        part in text for part in EXCEPTIONS[table].get(operation_id(case), [])
    )


def operation_id(case):
    return case.operation.definition.raw["operationId"]


@schemathesis.hook
def filter_case(context, case):
    """Drops the cases that add an unknown header, because HTTP allows such headers and the server ignores them."""
    return not any(
        name.lower().startswith("x-schemathesis") for name in case.headers or {}
    )


@schemathesis.hook
def before_call(context, case, kwargs):
    """Repairs requests that match the schema but break a rule that the schema cannot express."""
    headers = case.headers or {}
    # A request that times out tests nothing about the API, and a long wait only slows the run.
    if is_duration(headers.get("Request-Timeout-Ms")):
        headers["Request-Timeout-Ms"] = "5000"
    for values in (case.query, case.body):
        if isinstance(values, dict) and is_duration(values.get("wait_ms")):
            values["wait_ms"] = type(values["wait_ms"])(1)
    # Some generators lose the quotes around the entity tag.
    if headers.get("If-Match") == "":
        headers["If-Match"] = '"1"'
    # This phase sends every optional header with each request.
    if (
        case.meta.phase.name == "coverage"
        and case.meta.phase.data.parameter_location != "header"
    ):
        for name in GUARD_HEADERS:
            headers.pop(name, None)
    # A follower redirects a write before the rules have checked it.
    is_random_and_valid = (
        case.meta.phase.name == "fuzzing" and case.meta.generation.mode.is_positive
    )
    if (
        not is_random_and_valid
        and str((case.query or {}).get("redirect")).lower() == "true"
    ):
        del case.query["redirect"]
    kwargs["hooks"] = {"response": end_silent_stream}
    fix_query(case.query or {})
    if isinstance(case.body, dict):
        case.body = whole_numbers(case.body)
        # A node cannot replace itself.
        if "replaces" in case.body and case.body["replaces"] == case.body.get("id"):
            del case.body["replaces"]
    # Never remove or refill one of the three real nodes, because it would stop answering.
    if operation_id(case) in ("removeNode", "refillNode") and str(
        case.path_parameters.get("id")
    ) in ("1", "2", "3"):
        case.path_parameters["id"] = 1000


def is_duration(value):
    """Returns whether the value is a valid wait in milliseconds. Invalid ones must reach the node unchanged."""
    return bool(re.fullmatch(r"[0-9]{1,5}", str(value))) and 1 <= int(value) <= 60_000


def end_silent_stream(response, **_):
    """Stops reading an event stream when it falls silent, because it never ends."""
    if response.headers.get("Content-Type", "").startswith("text/event-stream"):
        # After `Connection: close`, no public attribute leads to the socket.
        response.raw._fp.fp.raw._sock.settimeout(STREAM_SILENCE_SECONDS)


def fix_query(query):
    # A read would wait until the cluster reaches the position of the document's example.
    if query.get("position") == "1.1.907":
        query["position"] = "1.1.3"
    # Drop a made-up cursor, because only a cursor that a list returned is valid.
    if re.fullmatch(r"[A-Za-z]([0-9A-Fa-f]{2})+", str(query.get("cursor", ""))):
        del query["cursor"]
    # A page can have only one starting point.
    places = [name for name in ("after", "before", "around", "at") if name in query]
    if all(str(query[name]).isdigit() or name == "at" for name in places):
        for name in places[1:]:
            del query[name]


def whole_numbers(value):
    """Converts 7.0 to 7. JSON Schema accepts both as integers, but Quorate accepts only 7 (see docs/API.md)."""
    if isinstance(value, float) and value.is_integer():
        return int(value)
    if isinstance(value, list):
        return [whole_numbers(one) for one in value]
    if isinstance(value, dict):
        return {key: whole_numbers(one) for key, one in value.items()}
    return value
