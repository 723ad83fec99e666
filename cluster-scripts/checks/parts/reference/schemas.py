"""Describes the JSON schemas of /openapi.json."""

import json
import re
from collections.abc import Iterator
from typing import Any

from markup import codes, fenced, link, prose, sentences, table

Json = dict[str, Any]

# Most integers have this bound, so the page states it once.
INTEGER_MAX = 2**53 - 1
# A longer pattern is too hard to read. So is one with signs outside ASCII, which are white space.
PATTERN_LENGTH_MAX = 50
BOUNDS = [
    ("minimum", "maximum", ""),
    ("minLength", "maxLength", "character"),
    ("minItems", "maxItems", "item"),
    ("minProperties", "maxProperties", "field"),
]


def literal(value: object) -> str:
    return f"`{value if value and isinstance(value, str) else json.dumps(value, ensure_ascii=False)}`"


def description(item: Json) -> str:
    return prose(item.get("description", ""))


def variants(schema: Json) -> list[Json]:
    choices = [*schema.get("anyOf", []), *schema.get("oneOf", [])]
    return [variant for choice in choices for variant in variants(choice) or [choice]]


def counts_bytes(schema: Json) -> bool:
    """JSON Schema counts characters, but most limits are in bytes. Those have one of our formats, or say so."""
    return schema.get("format", "").startswith("quorate-") or " bytes" in schema.get("description", "")


def limits(schema: Json) -> Iterator[str]:
    for lower, upper, counted in BOUNDS:
        unit = "byte" if counted == "character" and counts_bytes(schema) else counted
        low, high = schema.get(lower), schema.get(upper, INTEGER_MAX)
        if high != INTEGER_MAX:
            amount = f"at most {high:,}" if low is None else f"{low:,}" if low == high else f"{low:,} to {high:,}"
        elif low and low != -INTEGER_MAX:
            amount = f"at least {low:,}"
        else:
            continue
        yield f"{amount} {unit}{'' if amount.split()[-1] == '1' else 's'}" if unit else amount


def type_of(schema: Json, page: str = "") -> str:
    """Names the type and its limits. Named types link to `page`."""
    if "$ref" in schema:
        name = link(schema["$ref"].split("/")[-1], page)
    elif "const" in schema:
        name = literal(schema["const"])
    elif "enum" in schema:
        name = ", ".join(map(literal, schema["enum"]))
    elif variants(schema):
        name = " or ".join(type_of(variant, page) for variant in variants(schema))
    elif "items" in schema and "additionalProperties" in schema:
        name = " or ".join(schema["type"])
    elif "items" in schema:
        name = f"list of {type_of(schema['items'], page)}"
    elif isinstance(schema.get("additionalProperties"), dict):
        name = f"map of {type_of(schema['additionalProperties'], page)}"
    elif schema.get("properties"):
        name = f"object with {codes(schema['properties'])}"
    else:
        kinds = schema.get("type", "any JSON")
        name = kinds if isinstance(kinds, str) else " or ".join(kinds)
    bounds = ", ".join(limits(schema))
    # The bounds of a list follow those of its items in one pair of brackets.
    return re.sub(r"( \([^()]*)\) \(", r"\1 each, ", f"{name} ({bounds})") if bounds else name


def notes(schema: Json) -> Iterator[str]:
    if "default" in schema:
        yield f"Default: {literal(schema['default'])}"
    if 0 < len(schema.get("pattern", "")) <= PATTERN_LENGTH_MAX and schema["pattern"].isascii():
        yield f"Pattern: `{schema['pattern']}`"


def fields(schema: Json) -> list[tuple[str, str, str]]:
    """Returns a row for each field, with the required ones first."""
    properties, required = schema.get("properties", {}), schema.get("required", [])
    return [
        (f"`{name}`" if name in required else f"`{name}?`", type_of(field), sentences(description(field), *notes(field)))
        for name, field in sorted(properties.items(), key=lambda item: [*required, item[0]].index(item[0]))
    ]


def union(forms: list[Json]) -> Iterator[str]:
    shared = [row for row in fields(forms[0]) if all(row in fields(form) for form in forms)]
    yield table(["field", "type", "meaning"], shared)
    yield "The other fields have one of these forms:" if shared else "It has one of these forms:"
    rows = []
    for form in forms:
        own = [row for row in fields(form) if row not in shared]
        parts = [f"{name}: {kind}" for name, kind, _ in own]
        if "$ref" in form:
            parts.append(f"the fields of {type_of(form)}")
        rows.append(["; ".join(parts), sentences(description(form), *(f"{name}: {text}" for name, _, text in own if text))])
    yield table(["fields", "meaning"], rows)


def types_page(document: Json) -> Iterator[str]:
    yield "# All types"
    yield (
        "These are the bodies, answers and events of [the routes](api.md). A field with `?` after its name may be absent.\n"
        "Integers stay below 2^53. `/openapi.json` has the exact schemas, including the long regular expressions."
    )
    for name, schema in sorted(document["components"]["schemas"].items()):
        yield f"## {name}"
        yield description(schema)
        if any("properties" in form for form in variants(schema)):
            yield from union(variants(schema))
        elif not fields(schema):
            yield sentences(f"Type: {type_of(schema)}", *notes(schema))
        yield table(["field", "type", "meaning"], fields(schema))
        for example in schema.get("examples", [])[:1]:
            yield fenced(json.dumps(example, ensure_ascii=False), "json") if fields(schema) else f"Example: {literal(example)}."
