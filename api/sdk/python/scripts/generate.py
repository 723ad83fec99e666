"""Writes models.py and _routes.py from an OpenAPI document. `checks/python-client --generate` runs and formats it.

Usage: generate.py OPENAPI_JSON FOLDER
"""

import json
import keyword
import re
import sys
from pathlib import Path
from typing import Any

Schema = dict[str, Any]

NOTE = "Generated from /openapi.json by `cluster-scripts/checks/python-client --generate`. Do not edit."
SCALARS = {"string": "str", "integer": "int", "number": "float", "boolean": "bool", "null": "None"}


def pascal_case(words: str) -> str:
    return "".join(word[:1].upper() + word[1:] for word in re.split(r"[\W_]+", words))


class Models:
    """Collects definitions, each after those that it uses."""

    def __init__(self, schemas: dict[str, Schema]) -> None:
        self.schemas = schemas
        self.definitions: dict[str, str] = {}
        self.references: dict[str, str] = {}

    def reference(self, name: str) -> str:
        """Defines a named schema, and returns its annotation. Plain scalars get no name."""
        if name not in self.references:
            # Only JSON values refer to themselves.
            self.references[name] = "Any"
            annotation = self.annotation(self.schemas[name], name)
            if annotation not in (name, "Any", *SCALARS.values()):
                annotation = self.define(name, f"{name}: TypeAlias = {annotation}")
            self.references[name] = annotation
        return self.references[name]

    def annotation(self, schema: Schema, name: str) -> str:
        """Returns the type of a schema. An object in it is defined as `name`."""
        kind = schema.get("type")
        if "$ref" in schema and "properties" not in schema:
            return self.reference(schema["$ref"].rpartition("/")[2])
        if "const" in schema or "enum" in schema:
            return f"Literal[{', '.join(map(repr, schema.get('enum') or [schema['const']]))}]"
        if "properties" not in schema and (choices := schema.get("anyOf") or schema.get("oneOf")):
            # The choice for unknown events is left out. With it, mypy cannot narrow a change by its `event`.
            choices = [choice for choice in choices if not choice.get("title", "").endswith(" other")]
            names = [pascal_case(choice.get("title", f"{name} {index}")) for index, choice in enumerate(choices, 1)]
            return union(list(map(self.annotation, choices, names)))
        if isinstance(kind, list):
            return union([self.annotation({**schema, "type": one}, name) for one in kind])
        if kind == "array":
            return f"list[{self.annotation(schema.get('items', {}), f'{name}Item')}]"
        if schema.get("properties"):
            return self.typed_dict(schema, name)
        if kind == "object":
            values = schema.get("additionalProperties")
            return f"dict[str, {self.annotation(values, f'{name}Value') if isinstance(values, dict) else 'Any'}]"
        return SCALARS[kind] if kind else "Any"

    def typed_dict(self, schema: Schema, name: str) -> str:
        base = self.schemas[schema["$ref"].rpartition("/")[2]] if "$ref" in schema else {}
        required = base.get("required", []) + schema.get("required", [])
        fields = {}
        for key, value in sorted((base.get("properties", {}) | schema["properties"]).items()):
            annotation = self.annotation(value, name + pascal_case(key))
            fields[key] = annotation if key in required else f"NotRequired[{annotation}]"
        if all(key.isidentifier() and not keyword.iskeyword(key) for key in fields):
            lines = "".join(f"\n    {key}: {annotation}" for key, annotation in fields.items())
            return self.define(name, f"class {name}(TypedDict):{lines}")
        items = ", ".join(f"{key!r}: {annotation}" for key, annotation in fields.items())
        return self.define(name, f"{name} = TypedDict({name!r}, {{{items}}})")

    def define(self, name: str, source: str) -> str:
        if self.definitions.setdefault(name, source) != source:
            sys.exit(f"two different types are named {name}")
        return name


def union(annotations: list[str]) -> str:
    return "Any" if "Any" in annotations else " | ".join(sorted(dict.fromkeys(annotations), key="None".__eq__))


def with_former_names(text: str) -> Schema:
    """Parses the document, and calls `RoomInput` by its alias `NewRoom`, as the released models do."""
    schemas = json.loads(text)["components"]["schemas"]
    names = {one["anyOf"][0]["$ref"].split("/")[-1]: name for name, one in schemas.items() if "x-internal" in one}
    for name, former in names.items():
        text = text.replace(f'/schemas/{name}"', f'/schemas/{former}"')
    document: Schema = json.loads(text)
    schemas = document["components"]["schemas"]
    schemas.update({former: schemas.pop(name) for name, former in names.items()})
    return document


def without_presses(schemas: dict[str, Schema]) -> None:
    """Keeps the event `press` out of released types, which may not grow. Programs read it with `press_of`."""
    schemas["ChangeEvents"]["items"]["enum"].remove("press")
    del schemas["FeedEvents"]["properties"]["press"]
    for name in ("BusChange", "Delivery", "DeadLetter", "HookEvent"):
        choices = schemas[name]["anyOf"][0]["oneOf"]
        choices[:] = [choice for choice in choices if not choice["title"].endswith(" press")]


def feed_event(schemas: dict[str, Schema]) -> Schema:
    """Returns the schema of what `feed()` yields, with one choice for each event."""
    choices = []
    for event, data in schemas["FeedEvents"]["properties"].items():
        fields = {"event": {"const": event}, "position": {"type": "string"}, "data": data}
        choices.append({"title": f"Event {event}", "properties": fields, "required": list(fields)})
    return {"anyOf": choices}


def models_source(document: Schema) -> str:
    schemas = document["components"]["schemas"]
    without_presses(schemas)
    models = Models({**schemas, "Event": feed_event(schemas)})
    for name in sorted(models.schemas):
        models.reference(name)
    header = f'"""The bodies of requests and answers. Every node explains their fields at /docs.\n\n{NOTE}\n"""'
    imports = "from typing import Any, Literal, NotRequired, TypeAlias, TypedDict"
    return "\n\n".join([header, imports, *models.definitions.values()]) + "\n"


def writes_without(document: Schema, header: str) -> tuple[str, ...]:
    return tuple(
        f"{method.upper()} {path}"
        for path, operations in sorted(document["paths"].items())
        for method, operation in sorted(operations.items())
        if method not in ("get", "head") and f"header-{header}" not in json.dumps(operation["parameters"])
    )


def form_of(document: Schema, status: str, response: Schema) -> str:
    schema = response.get("content", {}).get("application/json", {}).get("schema", {})
    if "$ref" in schema:
        schema = document["components"]["schemas"][schema["$ref"].rpartition("/")[2]]
    return "204" if status == "204" else " ".join(sorted(schema.get("required", [])))


def answers(document: Schema) -> dict[str, str]:
    """Returns the routes whose successful answers all have the same form."""
    routes = {}
    # A route with a fixed name sorts before one with a parameter in its place.
    for path, operations in sorted(document["paths"].items()):
        for method, operation in sorted(operations.items()):
            forms = {form_of(document, *item) for item in operation["responses"].items() if item[0].startswith("2")}
            if len(forms) == 1 and all(forms):
                routes[f"{method.upper()} {path}"] = forms.pop()
    return routes


def routes_source(document: Schema) -> str:
    return (
        f'"""The writes that take no `Idempotency-Key` or no `If-Lock`, and the form of answers.\n\n{NOTE}\n"""\n\n'
        "# ruff: noqa: E501\n\n"
        f"WITHOUT_KEY = {writes_without(document, 'Idempotency-Key')!r}\n\n"
        f"WITHOUT_LOCK = {writes_without(document, 'If-Lock')!r}\n\n"
        "# The required fields of successful answers. `204` stands for that status.\n"
        f"ANSWERS = {answers(document)!r}\n"
    )


if __name__ == "__main__":
    document, folder = with_former_names(Path(sys.argv[1]).read_text(encoding="utf-8")), Path(sys.argv[2])
    (folder / "models.py").write_text(models_source(document), encoding="utf-8")
    (folder / "_routes.py").write_text(routes_source(document), encoding="utf-8")
