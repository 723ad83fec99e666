"""Describes the routes of /openapi.json. What most routes share is stated once, and a route lists only how it differs."""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TypeVar

from markup import codes, link, prose, sentences, table
from schemas import Json, description, notes, type_of

T = TypeVar("T")

TYPES = "types.md"
METHODS = ["get", "head", "post", "put", "patch", "delete"]
# A parameter that this many routes take is described only once.
COMMON_ROUTES_MIN = 15
PARAMETER_HEAD = ["parameter", "in", "type", "meaning"]


@dataclass
class Route:
    title: str
    operation: Json
    kind: str
    parameters: dict[str, Json]
    """The keys are names of components, because parameters with the same name can differ."""
    errors: set[str]
    answers: dict[str, Json]


@dataclass
class Usual:
    """What most routes of one kind have."""

    parameters: set[str]
    errors: set[str]
    headers: set[str]


def read_route(components: Json, method: str, path: str, operation: Json) -> Route:
    kind = "public routes" if "security" not in operation else "reads" if method == "get" else "writes"
    keys = [parameter["$ref"].split("/")[-1] for parameter in operation["parameters"]]
    route = Route(f"{method.upper()} {path}", operation, kind, {key: components["parameters"][key] for key in keys}, set(), {})
    for status, response in operation["responses"].items():
        if "$ref" in response:
            problem = components["responses"][response["$ref"].split("/")[-1]]["content"]["application/problem+json"]
            route.errors |= {f"{status} `{code}`" for code in problem["schema"]["properties"]["code"]["enum"]}
        # The parameter `redirect` explains 307.
        elif status != "307":
            route.answers[status] = response
    return route


def in_most(groups: list[Iterable[T]]) -> set[T]:
    return {item for item, count in Counter(item for group in groups for item in group).items() if 2 * count > len(groups)}


def usual_of(routes: list[Route]) -> Usual:
    return Usual(
        in_most([[key for key, parameter in route.parameters.items() if parameter["in"] != "path"] for route in routes]),
        in_most([route.errors for route in routes]),
        in_most([answer["headers"] for route in routes for answer in route.answers.values()]),
    )


def parameter_row(parameter: Json) -> list[str]:
    schema = parameter["schema"]
    required = "Required" if parameter.get("required") and parameter["in"] != "path" else ""
    meaning = sentences(required, description(parameter), *notes(schema))
    return [f"`{parameter['name']}`", parameter["in"], type_of(schema, TYPES), meaning]


def content_of(message: Json) -> str:
    """Names the body of a request or a response."""
    forms = []
    for media_type, content in message.get("content", {}).items():
        if "x-quorate-events" in content:
            forms.append(f"`{media_type}` of {type_of(content['x-quorate-events'], TYPES)}")
        else:
            forms.append(type_of(content["schema"], TYPES) if media_type.endswith("json") else f"`{media_type}`")
    return " or ".join(dict.fromkeys(forms))


def facts(route: Route, usual: Usual, common: Json) -> Iterator[str]:
    if body := route.operation.get("requestBody"):
        yield f"{'Body' if body.get('required') else 'Optional body'}: {sentences(content_of(body), description(body))}"
    for status, answer in route.answers.items():
        headers = codes(sorted(answer["headers"].keys() - usual.headers))
        meaning = description(answer).removeprefix("Success.")
        yield f"{status}: {sentences(content_of(answer), meaning, headers and f'Headers: {headers}') or 'No body.'}"
        for side, schema in answer.get("x-quorate-frames", {}).items():
            yield f"Frames ({side}): {type_of(schema, TYPES)}."
    takes_key = any(parameter["name"] == "Idempotency-Key" for parameter in route.parameters.values())
    stores_result = any("idempotency_mismatch" in error for error in route.errors)
    explains_key = "Idempotency-Key" in description(route.operation)
    if takes_key and not stores_result and not explains_key:
        yield "Ignores `Idempotency-Key`: a repeated request runs again."
    taken = {key for key in route.parameters if key in common and common[key]["in"] != "path"}
    for label, keys in [("Also takes", taken - usual.parameters), ("Does not take", usual.parameters - taken)]:
        if keys:
            yield f"{label} the common parameter{'s' * (len(keys) > 1)} {codes(common[key]['name'] for key in sorted(keys))}."
    if errors := route.errors - usual.errors:
        yield f"Errors besides the usual ones: {', '.join(sorted(errors))}."
    if route.operation.get("x-quorate-in-transactions"):
        yield "Can be part of a transaction (`POST /v1/txn`)."
    if "security" not in route.operation:
        yield "A public route."
    yield f"Operation: `{route.operation['operationId']}`."


def shared_section(usual: dict[str, Usual], common: Json, headers: Json) -> Iterator[str]:
    yield "## What routes share"
    yield (
        "There are three kinds of routes. *Public routes* take no session token, and are marked as public.\n"
        "All other routes are *reads* if they use GET, and *writes* if they do not.\n"
        "The table lists the common parameters and the usual errors of each kind.\n"
        "A route may return only some of the usual errors and headers.\n"
        f"The body of an error is a {link('Problem', TYPES)}."
    )
    rows = [
        [kind, codes(common[key]["name"] for key in sorted(its.parameters)), ", ".join(sorted(its.errors))]
        for kind, its in usual.items()
    ]
    yield table(["kind", "parameters", "usual errors"], rows)
    yield table(PARAMETER_HEAD, map(parameter_row, common.values()))
    rows = [
        [f"`{name}`", ", ".join(kind for kind, its in usual.items() if name in its.headers), description(header)]
        for name, header in headers.items()
    ]
    yield table(["response header", "usual for", "meaning"], rows)


def routes_page(document: Json) -> Iterator[str]:
    components = document["components"]
    routes = [
        read_route(components, method, path, item[method])
        for path, item in sorted(document["paths"].items())
        for method in sorted(item, key=METHODS.index)
    ]
    usual = {kind: usual_of([route for route in routes if route.kind == kind]) for kind in ("reads", "writes", "public routes")}
    uses = Counter(key for route in routes for key in route.parameters)
    common = {key: components["parameters"][key] for key in sorted(uses) if uses[key] >= COMMON_ROUTES_MIN}
    topics = [tag["name"] for tag in document["tags"]]

    yield "# All routes"
    yield (
        f"This page lists the routes in a node's `/openapi.json`. [All types]({TYPES}) lists the fields of their bodies.\n"
        "[HTTP API](../API.md) and [The bus](../BUS.md) explain how to use the routes."
    )
    yield description(document["info"])
    yield (
        "*Root* is the built-in administrator. A *service* is a user with the role `service`, which is for trusted programs.\n"
        "A *seq* is a message's number in its room. A user's *feed* is the stream of events from all their rooms."
    )
    yield " ·\n".join(map(link, topics))
    yield from shared_section(usual, common, components["headers"])
    for topic in topics:
        yield f"## {topic}"
        for route in (route for route in routes if topic in route.operation["tags"]):
            yield f"### `{route.title}`"
            yield sentences(prose(route.operation["summary"]), description(route.operation))
            yield table(PARAMETER_HEAD, (parameter_row(own) for key, own in route.parameters.items() if key not in common))
            yield "\n".join(f"- {fact}" for fact in facts(route, usual[route.kind], common))
    yield "## Requests that a node sends"
    for hook in document["webhooks"].values():
        answers = (f"Response {status}: {description(answer)}" for status, answer in hook["post"]["responses"].items())
        yield sentences(f"{prose(hook['post']['summary'])}: {content_of(hook['post']['requestBody'])}", *answers)
