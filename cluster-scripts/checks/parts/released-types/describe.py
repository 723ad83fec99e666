"""Prints the public types of Python packages as JSON, in the format that compare.py explains.

Usage: describe.py FOLDER PACKAGE…

It imports the packages, because the methods of the blocking client exist only at run time.
"""

import ast
import importlib
import inspect
import json
import sys
import textwrap
from collections import abc
from types import ModuleType, NoneType, UnionType
from typing import (
    Any,
    Literal,
    Union,
    Unpack,
    get_args,
    get_origin,
    get_type_hints,
    is_typeddict,
)

from compare import Json, Type

SCALARS: dict[object, str] = {
    str: "string",
    int: "integer",
    float: "number",
    bool: "boolean",
    NoneType: "null",
    None: "null",
    object: "unknown",
    Any: "any",
    inspect.Parameter.empty: "any",
}


class Describer:
    """Describes one package, and adds its classes and typed dictionaries to `types`."""

    def __init__(self, package: ModuleType, types: dict[str, Type]) -> None:
        self.package = package
        self.types = types
        self.names: dict[type, str] = {}
        self.exports = dict(exports_of(package))

    def describe_package(self) -> Json:
        description: Json = {"values": {}, "types": {}}
        for name, value in self.exports.items():
            if inspect.isfunction(value):
                description["values"][name] = {"calls": [self.signature(value)]}
            elif isinstance(value, type) or get_origin(value):
                description["types"][name] = self.describe(value)
                if self.has_constructor(value):
                    description["values"][name] = {"new": [self.constructor(value)]}
            else:
                description["values"][name] = self.describe(type(value))
        return description

    def has_constructor(self, value: Any) -> bool:
        """Programs cannot call a constructor that needs an instance of a class that is not exported."""
        if not self.is_own(value) or is_typeddict(value):
            return False
        hints = get_type_hints(value.__init__).values()
        return not any(
            self.is_own(hint) and not is_typeddict(hint) and hint not in self.exports.values() for hint in hints
        )

    def constructor(self, cls: Any) -> Json:
        has_own = inspect.isfunction(cls.__init__)
        return self.signature(cls.__init__, is_method=True) if has_own else {"parameters": [], "returns": "null"}

    def is_own(self, value: Any) -> bool:
        return isinstance(value, type) and value.__module__.partition(".")[0] == self.package.__name__

    def describe(self, hint: Any) -> Type:
        origin, arguments = get_origin(hint), get_args(hint)
        if origin in (Union, UnionType):
            return [self.describe(choice) for choice in arguments]
        if origin is Literal:
            return [f"'{value}'" if isinstance(value, str) else json.dumps(value) for value in arguments]
        if origin is abc.Callable and isinstance(arguments[0], list):
            parameters = [{"type": self.describe(parameter)} for parameter in arguments[0]]
            return {"calls": [{"parameters": parameters, "returns": self.describe(arguments[1]), "exact": True}]}
        if origin:
            return {"generic": origin.__name__, "of": [self.describe(argument) for argument in arguments]}
        if not self.is_own(hint):
            return SCALARS.get(hint) or str(getattr(hint, "__name__", hint))
        if hint not in self.names:
            name = f"models.{hint.__name__}" if hint.__module__.endswith(".models") else hint.__name__
            self.names[hint] = name = f"{name}~{len(self.types)}" if name in self.types else name
            self.types[name] = {}
            self.types[name] = {"fields": self.keys(hint)} if is_typeddict(hint) else self.instance(hint)
        return f"#{self.names[hint]}"

    def keys(self, dictionary: Any) -> Json:
        return {
            key if key in dictionary.__required_keys__ else f"{key}?": self.describe(hint)
            for key, hint in get_type_hints(dictionary).items()
        }

    def instance(self, cls: type) -> Json:
        fields: Json = {}
        readonly = []
        for owner in filter(self.is_own, reversed(cls.__mro__)):
            fields |= {name: self.describe(hint) for name, hint in attributes_of(owner) if is_public(name)}
            for name, member in vars(owner).items():
                if is_public(name) and isinstance(member, property):
                    fields[name] = self.describe(get_type_hints(member.fget)["return"])
                    readonly += [] if member.fset else [name]
                elif is_public(name) and inspect.isroutine(member):
                    is_method = inspect.isfunction(member)
                    fields[name] = {"calls": [self.signature(getattr(owner, name), is_method=is_method)]}
        bases = [base.__name__ for base in cls.__mro__ if not self.is_own(base) and base.__module__ != "typing"]
        return {"class": True, "bases": bases, "fields": fields, "readonly": readonly}

    def signature(self, function: Any, *, is_method: bool = False) -> Json:
        hints = get_type_hints(function)
        parameters: list[Json] = []
        for parameter in list(inspect.signature(function).parameters.values())[is_method:]:
            hint = hints.get(parameter.name, Any)
            if get_origin(hint) is Unpack:
                for key, type_ in self.keys(get_args(hint)[0]).items():
                    optional = {"optional": True} if key.endswith("?") else {}
                    parameters.append({"type": type_, "name": key.rstrip("?"), "keyword": True, **optional})
            else:
                parameters.append({"type": self.describe(hint), **traits_of(parameter)})
        returns = self.describe(hints.get("return", Any))
        if inspect.iscoroutinefunction(function):
            returns = {"generic": "Coroutine", "of": [returns]}
        elif hasattr(function, "__wrapped__") and is_async(returns):
            # A blocking method has the annotations of its asyncio counterpart. Only this marks the difference.
            returns = {"generic": "blocking", "of": [returns]}
        return {"parameters": parameters, "returns": returns}


def exports_of(module: ModuleType, prefix: str = "") -> abc.Iterator[tuple[str, Any]]:
    """Yields what `__all__` lists, or else what the module defines."""
    source = ast.parse(inspect.getsource(module))
    imported = {node.asname or node.name for node in ast.walk(source) if isinstance(node, ast.alias)}
    defined = [name for name in vars(module) if not name.startswith("_") and name not in imported]
    for name in getattr(module, "__all__", defined):
        value = getattr(module, name)
        if isinstance(value, ModuleType):
            yield from exports_of(value, f"{prefix}{name}.")
        else:
            yield prefix + name, value


def attributes_of(cls: Any) -> abc.Iterator[tuple[str, Any]]:
    """Yields the annotated attributes of a class, and those that its constructor sets."""
    if "__init__" in vars(cls):
        parameters = get_type_hints(cls.__init__)
        for node in ast.walk(ast.parse(textwrap.dedent(inspect.getsource(cls.__init__)))):
            match node:
                case ast.AnnAssign(target=ast.Attribute(ast.Name("self"), name)) if is_public(name):
                    yield name, eval(ast.unparse(node.annotation), vars(sys.modules[cls.__module__]))
                case ast.Assign(targets=[ast.Attribute(ast.Name("self"), name)]):
                    yield name, parameters.get(ast.unparse(node.value), Any)
    yield from get_type_hints(cls).items()


def traits_of(parameter: inspect.Parameter) -> Json:
    traits: Json = {}
    if parameter.kind in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY):
        traits["name"] = parameter.name
    if parameter.kind in (parameter.KEYWORD_ONLY, parameter.VAR_KEYWORD):
        traits["keyword"] = True
    if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
        traits |= {"optional": True, "rest": True}
    if parameter.default is not parameter.empty:
        traits |= {"optional": True, "default": repr(parameter.default)}
    return traits


def is_async(type_: Type) -> bool:
    return isinstance(type_, dict) and "Async" in type_.get("generic", "")


def is_public(name: str) -> bool:
    return not name.startswith("_") or (name.endswith("__") and not hasattr(object, name))


if __name__ == "__main__":
    sys.path.insert(0, sys.argv[1])
    named: dict[str, Type] = {}
    packages = {name: Describer(importlib.import_module(name), named).describe_package() for name in sys.argv[2:]}
    print(json.dumps({"packages": packages, "types": named}))
