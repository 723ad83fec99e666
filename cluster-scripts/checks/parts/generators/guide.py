"""Follows docs/guides/generate.md for one language, and then reads most routes with the generated client.

Usage: guide.py go|java NODE_URL FOLDER

The programs reach the node through a proxy that imitates a later release. Debian's libraries and the generator's own
copy of Jackson replace what `go mod tidy` and Maven would download.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import threading
from contextlib import suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import openapi_generator_cli
from local_nodes import Process

HERE = Path(__file__).parent
GUIDE = HERE.parents[3] / "docs/guides/generate.md"
YEAR_MS = 365 * 24 * 60 * 60 * 1000
LATER_EVENT = {"event": "later", "position": "1.1.1", "data": {"later": 1}}

language, node_url, folder = sys.argv[1], sys.argv[2], Path(sys.argv[3])
room = f"tea-{language}"


def exchange(method: str, path: str, body: bytes | None, headers: dict[str, str]) -> tuple[int, str, bytes]:
    connection = HTTPConnection(urlsplit(node_url).netloc)
    connection.request(method, path, body, headers)
    with connection.getresponse() as answer:
        return answer.status, answer.getheader("content-type", ""), answer.read()


def call(token: str, method: str, path: str, body: object = None) -> Any:
    headers = {"authorization": f"Bearer {token}", "content-type": "application/json"}
    status, _, answer = exchange(method, path, None if body is None else json.dumps(body).encode(), headers)
    assert status < 300, (method, path, answer)
    return json.loads(answer or "null")


def extended(value: Any, schema: Any) -> Any:
    """Adds a field to every object that has named fields. Maps and the data of apps stay as they are."""
    if "$ref" in schema:
        return extended(value, document["components"]["schemas"][schema["$ref"].rpartition("/")[2]])
    for part in (part for key in ("allOf", "anyOf", "oneOf") for part in schema.get(key, [])):
        value = extended(value, part)
    if isinstance(value, list):
        return [extended(item, schema.get("items", {})) for item in value]
    if isinstance(value, dict) and "properties" in schema:
        return {key: extended(field, schema["properties"].get(key, {})) for key, field in value.items()} | {"later": [1]}
    return value


def from_later_release(method: str, path: str, status: int, value: Any) -> Any:
    if status >= 300:
        return value | {"later": [1]}
    # A route with a fixed name sorts before one with a parameter in its place.
    route = min(route for route in document["paths"] if re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", route), path))
    response = document["paths"][route][method.lower()]["responses"][str(status)]
    value = extended(value, response["content"]["application/json"]["schema"])
    if path == "/v1/sync":
        value["events"] = [LATER_EVENT, *(event | {"data": event["data"] | {"later": [1]}} for event in value["events"])]
    if path == "/v1/changes":
        value["changes"].append(LATER_EVENT)
    return value


class Proxy(BaseHTTPRequestHandler):
    def forward(self) -> None:
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        headers = {name: self.headers[name] for name in ("authorization", "content-type") if name in self.headers}
        status, media_type, answer = exchange(self.command, self.path, body or None, headers)
        if media_type.endswith("json"):
            answer = json.dumps(from_later_release(self.command, urlsplit(self.path).path, status, json.loads(answer))).encode()
        self.send_response(status)
        self.send_header("content-type", media_type)
        self.send_header("content-length", str(len(answer)))
        # The guide's program is stopped while it waits for events.
        with suppress(ConnectionError):
            self.end_headers()
            self.wfile.write(answer)

    do_GET = do_POST = do_PATCH = forward

    def log_message(self, *_: object, **__: object) -> None:
        pass


def run(*command: str | Path, **options: Any) -> str:
    done = subprocess.run(command, check=False, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)
    assert done.returncode == 0, f"{command[:3]} failed:\n{done.stdout[-6000:]}"
    return str(done.stdout)


def generate(project: Path) -> str:
    """Runs the guide's command in the folder, and returns the guide's program."""
    section = GUIDE.read_text(encoding="utf-8").split(f"\n## {language.title()}\n")[1]
    command, program, *_ = re.findall(r"^```\w+\n(.*?)^```", section, re.DOTALL | re.MULTILINE)
    project.mkdir(parents=True)
    run("bash", "-ec", command, cwd=project, env=os.environ | {"Q": node_url})
    return str(program)


def build_go() -> tuple[list[str | Path], list[str | Path]]:
    project = folder / "src/example.org/hello"
    (project / "main.go").write_text(generate(project), encoding="utf-8")
    (project / "reader").mkdir()
    shutil.copy(HERE / "reader.go", project / "reader")
    settings = {"GO111MODULE": "off", "GOPATH": f"{folder}:/usr/share/gocode", "CGO_ENABLED": "0"}
    run("go", "build", "-o", f"{folder}/", ".", "./reader", cwd=project, env=os.environ | settings)
    return [folder / "hello"], [folder / "reader"]


def build_java() -> tuple[list[str | Path], list[str | Path]]:
    (folder / "src/main/java/Hello.java").write_text(generate(folder), encoding="utf-8")
    jackson = Path(openapi_generator_cli.__file__).with_name("openapi-generator.jar")
    path = f"{folder}/classes:{jackson}:/usr/share/java/jakarta-annotation-api.jar"
    sources = [*folder.glob("src/main/**/*.java"), HERE / "Reader.java"]
    run("javac", "--release", "11", "-encoding", "UTF-8", "-proc:none", "-cp", path, "-d", folder / "classes", *sources)
    return ["java", "-cp", path, "Hello"], ["java", "-cp", path, "Reader"]


def readable_routes() -> list[str]:
    """Returns the tag, the id and the arguments of each read that needs only a room, a user or a message."""
    known, parameters = {"room": room, "user": language, "seq": "1"}, document["components"]["parameters"]
    lines = []
    for path, operations in document["paths"].items():
        read = operations.get("get", {})
        if path.startswith("/v1/") and "application/json" in read.get("responses", {}).get("200", {}).get("content", {}):
            all_parameters = [parameters[one["$ref"].rpartition("/")[2]] for one in read["parameters"]]
            required = [one["name"] if one["in"] == "path" else "" for one in all_parameters if one.get("required")]
            if set(required) <= set(known):
                tag = read["tags"][0].title().replace(" ", "")
                lines.append(" ".join([tag, read["operationId"], *(known[name] for name in required)]))
    return lines


root = os.environ["QUORATE_ROOT_TOKEN"]
document = call(root, "GET", "/openapi.json")
hello, reader = {"go": build_go, "java": build_java}[language]()

call(root, "POST", "/v1/users", {"user": language})
call(root, "PATCH", f"/v1/users/{language}", {"role": "admin"})
token = call(root, "POST", f"/v1/users/{language}/sessions", {})["token"]
start = call(token, "GET", "/v1/changes")["position"]
proxy = ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
threading.Thread(target=proxy.serve_forever, daemon=True).start()
environment = os.environ | {"Q": f"http://127.0.0.1:{proxy.server_port}", "TOKEN": token}

log = folder / "hello.log"
with Process([*hello, room], log, environment) as program:
    program.until(lambda: "Hello from" in log.read_text(), "the program prints its message")
    call(token, "POST", f"/v1/rooms/{room}/messages", {"text": "And a scone.", "mentions": "room"})
    program.until(lambda: "scone.\n" in log.read_text(), "the program follows the room")
printed = f"keeps messages for {YEAR_MS} ms\n1 {language}: Hello from {language.title()}\n2 {language}: And a scone.\n"
assert log.read_text() == printed, log.read_text()
assert call(token, "GET", f"/v1/rooms/{room}")["retention"] == {"age_ms": YEAR_MS}

call(token, "POST", f"/v1/rooms/{room}/messages", {"text": "Yes.", "thread": 1, "mentions": [language], "attributes": {"a": [1]}})
call(token, "PUT", f"/v1/rooms/{room}/messages/1/reactions/ok")
call(token, "PUT", f"/v1/rooms/{room}/messages/1/pin")
buttons = [{"id": "tea", "label": "Tea", "style": "primary"}, {"id": "cake", "label": "Cake", "options": [{"id": "a", "label": "A"}]}]
offer = call(token, "POST", f"/v1/rooms/{room}/messages", {"text": "More?", "buttons": buttons})
call(token, "POST", f"/v1/rooms/{room}/messages/{offer['seq']}/presses", {"button": "tea"})
routes = readable_routes()
*answers, changes = run(*reader, start, input="\n".join(routes) + "\n", env=environment).splitlines()
# Some routes refuse, for example because their feature is off. The client must read that answer too.
statuses = dict(answer.split() for answer in answers)
assert len(statuses) == len(routes) and list(statuses.values()).count("200") > len(routes) / 2, answers
assert statuses["listMessages"] == statuses["getRoom"] == "200", answers
expected = [f"BusChange{change['event'].title()}" for change in call(token, "GET", f"/v1/changes?position={start}")["changes"]]
assert "BusChangePin" in expected and changes.split() == [*expected, "BusChangeOther"], (changes, expected)
print(f"{language}: the guide's program works, and the client reads {len(routes)} routes")
