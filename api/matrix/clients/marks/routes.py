"""The routes of both routers, each as its method and path."""

import re
from pathlib import Path

from support import REPOSITORY


def served(node):
    paths = node.must("root", "GET", "/openapi.json").json["paths"]
    return [f"{method.upper()} {path}" for path, methods in paths.items() for method in methods] + matrix_routes()


def matrix_routes():
    """Reads the table from which the router is built. The prefixes of an entry share a handler, so one is enough."""
    source = re.sub(r"(?m)^\s*//.*", "", (REPOSITORY / "api/matrix/src/routes.rs").read_text())
    prefixes = dict(re.findall(r'const (\w+): &\[&str\] = &\[\s*"(.*?)"', source))
    [table] = re.findall(r"(?s)endpoints! \{(.*?);\s*\};", source)
    routes = []
    for entry in table.split(";"):
        prefix, method, *_ = entry.split()
        routes += [f"{method} {prefixes[prefix]}{path}" for path in re.findall(r'"(.*?)"', entry)]
    return [route.replace("{*", "{") for route in routes]


def listed(section):
    """Returns one section of routes.txt."""
    lines = Path(__file__).with_suffix(".txt").read_text().split(f"[{section}]\n")[1].split("\n[")[0].splitlines()
    entries = [line.split() for line in lines if line and not line.startswith("#")]
    return {f"{method} {path}" for *methods, path in entries for method in methods}
