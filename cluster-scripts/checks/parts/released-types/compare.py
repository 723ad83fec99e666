"""Finds the changes of public types that break a program of a release. See cluster-scripts/checks/released-types.

Usage: compare.py RELEASED_JSON_GZ <PRESENT_JSON

describe.py and api/sdk/typescript/scripts/describe.js write the descriptions. One has `packages`, each with its
exported `values` and `types`, and the named `types`. A type is one of these:

    "string", "'online'", "1"            a simple type, a type of another package, or a literal
    "#Name"                              a named type. A suffix such as "~7" only makes its name unique
    [TYPE…]                              a union
    {"generic": "Promise", "of": […]}    a generic type of another package
    {"fields": {…}, "calls": […], …}     an object or function. The name of an optional field ends with "?"

Assignability alone would miss too much: it allows a removed optional field, and a narrowed parameter of a method.
"""

import gzip
import json
import re
import sys
from collections.abc import Iterator
from enum import Enum
from pathlib import Path
from typing import Any

Json = dict[str, Any]
Type = str | list[Any] | Json

# Programs look types up in these, and never build them. So they may get required fields, such as routes and events.
TABLE = re.compile(r"(paths|components|ChangeData|schemas\.FeedEvents)\b")
# For a generic type, those that accept it.
SUPERTYPES = {
    "Array": ("ReadonlyArray", "Iterable"),
    "ReadonlyArray": ("Iterable",),
    "Map": ("ReadonlyMap",),
    "Set": ("ReadonlySet", "Iterable"),
    "list": ("Sequence", "Collection", "Iterable"),
    "Sequence": ("Collection", "Iterable"),
    "dict": ("Mapping",),
}


class Use(Enum):
    """What a program does with a value. A type that it reads must not widen. One that it builds must not narrow."""

    READS = "output"
    BUILDS = "input"

    def opposite(self) -> "Use":
        return Use.BUILDS if self is Use.READS else Use.READS


def breaks(released: Json, present: Json) -> list[str]:
    """Compares two descriptions. A program may both read and build each exported type that is not a class."""
    comparison, found = Comparison(released["types"], present["types"]), set()
    for package, exports in released["packages"].items():
        for kind, uses in (("values", [Use.READS]), ("types", list(Use))):
            for name, old in exports[kind].items():
                new = present["packages"].get(package, {}).get(kind, {}).get(name)
                if new is None:
                    found.add(f"{name}: {package} no longer exports it")
                else:
                    found.update(*(comparison.compare(old, new, use, name) for use in uses))
    return sorted(found)


class Comparison:
    def __init__(self, old_types: Json, new_types: Json) -> None:
        self.old_types = old_types
        self.new_types = new_types
        self.results: dict[tuple[str, str, Use], list[str]] = {}

    def compare(self, old: Type, new: Type, use: Use, path: str) -> list[str]:
        """Returns the breaks. Those in a named type are found once, and their path starts with that name."""
        if not is_named(old):
            return list(self.compare_unions(old, new, use, path))
        key = (str(old), str(new), use)
        if key not in self.results:
            # A type may contain itself.
            self.results[key] = []
            self.results[key] = list(self.compare_unions(self.old_types[key[0][1:]], new, use, label(old)))
        return self.results[key]

    def compare_unions(self, old: Type, new: Type, use: Use, path: str) -> Iterator[str]:
        olds, news = choices(old, self.old_types), choices(new, self.new_types)
        if len(olds) == len(news) == 1:
            yield from self.compare_choices(olds[0], news[0], use, path)
            return
        # Each value that the program can get must be one that it expects, and the other way round for an input.
        for source in news if use is Use.READS else olds:
            pairs = [(one, source) for one in olds] if use is Use.READS else [(source, one) for one in news]
            related = [pair for pair in pairs if self.are_related(*pair, use)]
            tried = [self.compare(*pair, use, path) for pair in related]
            is_clear = len(related) == 1 or any(label(one) == label(other) for one, other in related)
            if tried and (is_clear or [] in tried):
                yield from min(tried, key=len)
            else:
                yield f"{path}: {'can now be' if use is Use.READS else 'no longer accepts'} {self.show(source, use)}"
        if use is Use.READS and "string" not in news:
            # A comparison with a string that is not in the union does not compile.
            yield from (f"{path}: is never {one} now" for one in olds if is_text(one) and one not in news)

    def are_related(self, old: Type, new: Type, use: Use) -> bool:
        """Returns whether two choices of unions are of the same kind, and have the same tags."""
        is_same_name = is_named(old) and label(old) == label(new)
        old, new = resolve(old, self.old_types), resolve(new, self.new_types)
        if is_same_name or not is_object(old) or not is_object(new):
            return is_same_name or (accepts(old, new) if use is Use.READS else accepts(new, old))
        assert isinstance(old, dict) and isinstance(new, dict)
        old_tags, new_tags = tags_of(old), tags_of(new)
        old_keys, new_keys = (set(fields_of(one)) for one in (old, new))
        is_alike = (bool(old_keys & new_keys) or not old_keys) and ("calls" in old) == ("calls" in new)
        return is_alike and all(new_tags.get(name, tag) == tag for name, tag in old_tags.items())

    def compare_choices(self, old: Type, new: Type, use: Use, path: str) -> Iterator[str]:
        if is_named(old):
            yield from self.compare(old, new, use, path)
            return
        shown, new = label(new), resolve(new, self.new_types)
        loses_any = use is Use.READS and old == "any" and new != "any"
        if loses_any or not (accepts(old, new) if use is Use.READS else accepts(new, old)):
            yield f"{path}: was {label(old)}, is now {shown}"
        elif isinstance(old, dict) and isinstance(new, dict):
            if "generic" in old:
                for one, other in zip(old["of"], new["of"], strict=True):
                    yield from self.compare(one, other, use, path)
            else:
                # Programs get the instances of a class from the package, even those that they pass back.
                yield from self.compare_objects(old, new, Use.READS if "class" in old else use, path)

    def compare_objects(self, old: Json, new: Json, use: Use, path: str) -> Iterator[str]:
        old_fields, new_fields = fields_of(old), fields_of(new)
        for name, (type_, was_optional) in old_fields.items():
            inner = path + ("" if name.startswith("<") else ".") + name
            if name not in new_fields:
                yield f"{inner}: removed"
                continue
            new_type, is_optional = new_fields[name]
            if use is Use.READS and is_optional and not was_optional:
                yield f"{inner}: is now optional"
            if use is Use.BUILDS and was_optional and not is_optional and not TABLE.match(path):
                yield f"{inner}: is now required"
            if name in new.get("readonly", ()) and name not in old.get("readonly", ()):
                yield f"{inner}: is now read-only"
            before, now = old.get("defaults", {}).get(name), new.get("defaults", {}).get(name)
            if before and now and not set(before) <= set(now):
                yield f"{inner}: the default was {' or '.join(before)}, is now {' or '.join(now)}"
            yield from self.compare(*with_undefined(type_, new_type, was_optional or is_optional), use, inner)
        if use is Use.BUILDS and not TABLE.match(path):
            added = (
                name for name, (_, is_optional) in new_fields.items() if not is_optional and name not in old_fields
            )
            yield from (f"{path}.{name}: new required field" for name in added)
        yield from (
            f"{path}: no longer extends {base}" for base in old.get("bases", ()) if base not in new.get("bases", ())
        )
        if "index" in old:
            yield from self.compare(old["index"], new.get("index", "absent"), use, f"{path}[]")
        for kind in ("calls", "new"):
            for signature in old.get(kind, ()):
                tried = [list(self.compare_signatures(signature, one, use, path)) for one in new.get(kind, ())]
                yield from min(tried, key=len, default=[f"{path}: can no longer be called"])

    def compare_signatures(self, old: Json, new: Json, use: Use, path: str) -> Iterator[str]:
        """With READS, the program calls the function. With BUILDS, it writes the function, and the package calls it."""
        unmatched = list(new["parameters"])
        for index, parameter in enumerate(old["parameters"]):
            inner = f"{path}({parameter.get('name', f'parameter {index + 1}')})"
            match = counterpart(parameter, index, new["parameters"])
            if match is None:
                yield f"{inner}: removed, renamed or moved"
                continue
            unmatched = [one for one in unmatched if one is not match]
            was_optional, is_optional = "optional" in parameter, "optional" in match
            if was_optional != is_optional and was_optional == (use is Use.READS):
                yield f"{inner}: is now {'optional' if is_optional else 'required'}"
            elif "default" in parameter and "default" in match and parameter["default"] != match["default"]:
                yield f"{inner}: the default was {parameter['default']}, is now {match['default']}"
            types = with_undefined(parameter["type"], match["type"], was_optional or is_optional)
            yield from self.compare(*types, use.opposite(), inner)
        # JavaScript drops the arguments that a callback does not take. Python does not.
        if (use is Use.READS or "exact" in old) and any("optional" not in one for one in unmatched):
            yield f"{path}: new required parameter"
        if use is Use.READS or new["returns"] != "void":
            yield from self.compare(old["returns"], new["returns"], use, f"{path}()")

    def show(self, choice: Type, use: Use) -> str:
        value = resolve(choice, self.new_types if use is Use.READS else self.old_types)
        if is_named(choice) or not isinstance(value, dict) or "fields" not in value:
            return label(choice)
        return "{" + ", ".join([f"{name}: {tag}" for name, tag in tags_of(value).items()] or value["fields"]) + "}"


def counterpart(parameter: Json, index: int, candidates: list[Json]) -> Json | None:
    """Returns the parameter that takes the same arguments, by position and by name."""
    for position, one in enumerate(candidates):
        has_name = "name" not in parameter or parameter["name"] == one.get("name")
        has_position = "keyword" in parameter or (position == index and "keyword" not in one)
        has_rest = "rest" not in parameter or ("rest" in one and ("keyword" in one) == ("keyword" in parameter))
        if has_name and has_position and has_rest:
            return one
    return None


def accepts(target: Type, source: Type) -> bool:
    """Returns whether a value of one type fits another, without a look at fields and type arguments."""
    if target in ("any", "unknown") or source == "never":
        return True
    if isinstance(target, dict) and isinstance(source, dict):
        kind = source.get("generic", "")
        fits = target.get("generic", "") in (kind, *SUPERTYPES.get(kind, ()))
        return fits and len(target.get("of", ())) == len(source.get("of", ()))
    if not isinstance(source, str) or target == source:
        return target == source
    if is_text(source):
        return target == "string"
    is_integer = source == "integer" or source.lstrip("-").isdigit()
    return (is_integer and target in ("integer", "number")) or (source in ("true", "false") and target == "boolean")


def choices(type_: Type, types: Json) -> list[Type]:
    value = resolve(type_, types)
    return [choice for one in value for choice in choices(one, types)] if isinstance(value, list) else [type_]


def with_undefined(old: Type, new: Type, is_optional: bool) -> tuple[Type, Type]:
    """Descriptions leave out the `undefined` of what is optional, so it must not count as a difference."""
    needs_it = is_optional and any("undefined" in (one if isinstance(one, list) else [one]) for one in (old, new))
    return ([old, "undefined"], [new, "undefined"]) if needs_it else (old, new)


def fields_of(value: Json) -> dict[str, tuple[Type, bool]]:
    return {name.removesuffix("?"): (type_, name.endswith("?")) for name, type_ in value.get("fields", {}).items()}


def tags_of(value: Json) -> Json:
    """Returns the fields with only one possible value, such as `event: "message"`."""
    return {name: type_ for name, type_ in value.get("fields", {}).items() if is_text(type_) or type_ == "true"}


def resolve(type_: Type, types: Json) -> Type:
    return types[str(type_)[1:]] if is_named(type_) else type_


def label(type_: Type) -> str:
    if isinstance(type_, str):
        return re.sub(r"^#|~\d+$", "", type_)
    return " | ".join(map(label, type_)) if isinstance(type_, list) else type_.get("generic", "an object")


def is_named(type_: Type) -> bool:
    return isinstance(type_, str) and type_.startswith("#")


def is_text(type_: Type) -> bool:
    return isinstance(type_, str) and type_.startswith("'")


def is_object(type_: Type) -> bool:
    return isinstance(type_, dict) and "generic" not in type_


if __name__ == "__main__":
    for line in breaks(json.loads(gzip.decompress(Path(sys.argv[1]).read_bytes())), json.load(sys.stdin)):
        print(line)
