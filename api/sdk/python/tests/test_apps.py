"""What an app's back end needs: sessions from `get_jwt`, and the signatures of hooks and checks."""

import asyncio
import gc
import queue
import threading
import time
import weakref
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest
from quorate import (
    AsyncQuorate,
    Quorate,
    QuorateError,
    WebhookError,
    path,
    verify_check,
    verify_notification,
    verify_webhook,
)
from quorate._http.connections import Connections
from quorate._session import renewal

from local_nodes import WAIT_S, until
from own_node import jwt_of, running_node
from support import ROOT_TOKEN, TLS, unique


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as url, Quorate(url, token=ROOT_TOKEN) as client:
        yield client


@pytest.fixture(autouse=True)
def short_pauses(monkeypatch):
    monkeypatch.setattr(renewal, "PAUSE_MIN_S", 0.001)


class App:
    """A token service. It gives or raises the planned `answers`, and then tokens of `subject`."""

    def __init__(self, *answers):
        self.subject, self.answers, self.calls = unique("ann"), list(answers), 0

    def __call__(self):
        self.calls += 1
        answer = self.answers.pop(0) if self.answers else jwt_of(self.subject)
        if isinstance(answer, Exception):
            raise answer
        return answer() if callable(answer) else answer


def sessions(admin, user):
    return admin.request("GET", "/v1/sessions", query={"user": user})["sessions"]


def end_sessions(admin, user):
    for session in sessions(admin, user):
        admin.request("DELETE", f"/v1/sessions/{session['session']}", query={"user": user})


def test_threads_share_each_call_of_get_jwt(admin):
    app = App()
    with Quorate(admin.node, get_jwt=app) as client, ThreadPoolExecutor(8) as pool:
        for calls in (1, 2):
            assert set(pool.map(lambda _: client.me()["user"], range(8))) == {app.subject}
            assert app.calls == calls
            end_sessions(admin, app.subject)


def test_tasks_share_an_async_get_jwt_that_one_cancellation_does_not_end(admin):
    app = App()

    async def main():
        asked, answer = asyncio.Event(), asyncio.Event()

        async def get_jwt():
            asked.set()
            await answer.wait()
            return app()

        async with AsyncQuorate(admin.node, get_jwt=get_jwt) as client:
            first, *others = [asyncio.create_task(client.me()) for _ in range(4)]
            await asked.wait()
            first.cancel()
            answer.set()
            return {me["user"] for me in await asyncio.gather(*others)}

    assert (asyncio.run(main()), app.calls) == ({app.subject}, 1)


def test_get_jwt_is_repeated_after_an_error_a_page_and_silence(admin):
    silence = threading.Event()
    app = App(OSError("no network"), "<html>Bad gateway</html>", silence.wait)
    with Quorate(admin.node, get_jwt=app, get_jwt_ms=100) as client:
        assert client.me()["user"] == app.subject
    assert not app.answers
    silence.set()


def test_a_call_ends_at_its_deadline_with_the_error_of_get_jwt_and_pauses_are_shared(admin, monkeypatch):
    monkeypatch.setattr(renewal, "PAUSE_MIN_S", 2 * WAIT_S)
    monkeypatch.setattr(renewal, "PAUSE_MAX_S", 2 * WAIT_S)
    app = App(OSError("no network"))
    with Quorate(admin.node, get_jwt=app, deadline_ms=20) as client:

        def cause():
            with pytest.raises(QuorateError, match="jwt_unavailable") as raised:
                client.room("tea").send("lost")
            assert (raised.value.retryable, raised.value.outcome) == (True, "not_applied")
            return raised.value.__cause__

        assert isinstance(until(cause), OSError)
        assert cause() and app.calls == 1


def test_calls_of_get_jwt_that_hang_are_limited(admin, monkeypatch, caplog):
    monkeypatch.setattr(renewal, "HANGING_MAX", 1)
    silence = threading.Event()
    app = App(silence.wait)
    with ThreadPoolExecutor() as pool, Quorate(admin.node, get_jwt=app, get_jwt_ms=20) as client:
        me = pool.submit(client.me)
        until(lambda: "have not returned" in caplog.text)
        silence.set()
        assert me.result()["user"] == app.subject


@pytest.mark.parametrize("answer", [None, jwt_of("ann", seconds=-3600)], ids=["none", "expired"])
def test_a_missing_or_refused_token_ends_the_call(admin, answer):
    with Quorate(admin.node, get_jwt=App(answer)) as client, pytest.raises(QuorateError, match="unauthenticated"):
        client.me()


def test_no_request_goes_out_as_another_user(admin):
    app = App()
    ann, bob = app.subject, unique("bob")
    with Quorate(admin.node, get_jwt=app) as client:
        room = client.room(unique("room"))
        room.create("public")
        app.subject = bob
        end_sessions(admin, ann)
        with pytest.raises(QuorateError) as raised:
            room.send("from ann")
        assert (raised.value.cause, raised.value.outcome) == ("user_changed", "not_applied")
        assert not sessions(admin, bob)
        app.subject = ann
        until(lambda: time.monotonic() > client._inner._api.caller._not_before)
        room.send("again")
        assert [(message["sender"], message["text"]) for message in room.history()] == [(ann, "again")]


def test_a_user_is_known_by_id_and_not_by_name(admin):
    app, new_name = App(), unique("anna")
    with Quorate(admin.node, get_jwt=app) as client:
        admin.request("PATCH", path("/v1/users/{user}", user=client.me()["user"]), {"user": new_name})
        end_sessions(admin, new_name)
        assert client.me()["user"] == new_name
        admin.request("DELETE", path("/v1/users/{user}", user=new_name))
        app.subject = new_name
        with pytest.raises(QuorateError, match=f"token of '{new_name}', who is not"):
            client.me()


@pytest.mark.parametrize("has_get_jwt", [False, True])
def test_a_refused_request_is_not_repeated_after_a_sign_in_as_another_user(admin, has_get_jwt):
    app, bob = App(), unique("bob")

    async def main():
        async def sign_in_meanwhile(response):
            if response.status_code == 401 and response.request.method == "POST":
                await client.sign_in_with_jwt(jwt_of(bob))

        http = httpx.AsyncClient(event_hooks={"response": [sign_in_meanwhile]}, transport=Connections(TLS))
        async with AsyncQuorate(admin.node, http=http, get_jwt=app if has_get_jwt else None) as client:
            await client.sign_in_with_jwt(app())
            end_sessions(admin, app.subject)
            with pytest.raises(QuorateError, match="another user"):
                await client.room(unique("room")).create()
            assert (await client.me())["user"] == bob

    asyncio.run(main())


def test_a_feed_outlasts_its_session_but_not_its_user(admin):
    app = App()
    with Quorate(admin.node, get_jwt=app) as client:
        room, feed = client.room(unique("room")), client.feed(client.position())
        texts = (event["data"]["text"] for event in feed if event["event"] == "message")
        room.create()
        for text in ("before", "after"):
            admin.room(room.name).send(text)
            assert next(texts) == text
            end_sessions(admin, app.subject)
        client.sign_in_with_jwt(jwt_of(unique("bob")))
        with pytest.raises(QuorateError, match="another user"):
            next(texts)


@pytest.mark.parametrize("is_same_user", [False, True])
def test_a_stream_that_began_with_a_token_goes_on_only_as_its_user(admin, is_same_user):
    ann = unique("ann")
    with Quorate(admin.node) as first:
        token = first.sign_in_with_jwt(jwt_of(ann))["token"]

    def tokens():
        yield "Green"
        client.sign_in_with_jwt(jwt_of(ann if is_same_user else unique("bob")))

    with Quorate(admin.node, token=token) as client:
        room = client.room(unique("room"))
        room.create("public")
        if is_same_user:
            assert room.stream(tokens())["text"] == "Green"
        else:
            with pytest.raises(QuorateError, match="another user"):
                room.stream(tokens())


def test_an_update_does_not_write_as_another_user_than_it_has_read(admin):
    async def main():
        async def sign_in_meanwhile(response):
            if response.status_code == 404:
                await client.sign_in_with_jwt(jwt_of(unique("bob")))

        http = httpx.AsyncClient(event_hooks={"response": [sign_in_meanwhile]}, transport=Connections(TLS))
        async with AsyncQuorate(admin.node, http=http, get_jwt=App()) as client:
            admin.request("PATCH", path("/v1/users/{user}", user=(await client.me())["user"]), {"role": "service"})
            with pytest.raises(QuorateError, match="another user"):
                await client.records(unique("stock")).update("tea", lambda _: 1)

    asyncio.run(main())


def test_a_session_is_prolonged_without_a_request_and_only_for_its_user(admin, monkeypatch):
    monkeypatch.setattr(renewal, "PROLONG_AFTER", 0)
    monkeypatch.setattr(renewal, "PROLONG_PAUSE_MIN_S", 0.02)
    app = App(lambda: jwt_of(app.subject, seconds=600), OSError("no network"), jwt_of("bob"))
    with Quorate(admin.node, get_jwt=app) as client:
        me = client.me()
        until(lambda: sessions(admin, app.subject)[0]["expires_in_ms"] > 600_000)
        assert client.me() == me


def test_get_jwt_is_not_called_after_signing_out(admin):
    app = App()
    with Quorate(admin.node, get_jwt=app) as client:
        client.me()
        client.sign_out()
        with pytest.raises(QuorateError, match="unauthenticated"):
            client.me()
        assert app.calls == 1
        client.sign_in_with_jwt(jwt_of(app.subject))
        end_sessions(admin, app.subject)
        assert client.me()["user"] == app.subject


def test_the_renewal_does_not_keep_the_owner_of_get_jwt_alive(admin):
    app = App()
    app.client = Quorate(admin.node, get_jwt=app)
    app.client.me()
    reference = weakref.ref(app)
    del app
    until(lambda: gc.collect() >= 0 and reference() is None)


@pytest.fixture
def receiver():
    """The URL of a server that allows every message, and a queue with the headers and body of its requests."""
    requests = queue.SimpleQueue()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            requests.put((self.headers, self.rfile.read(int(self.headers["content-length"]))))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b'{"action": "allow"}')

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield f"http://127.0.0.1:{server.server_port}", requests
        server.shutdown()


def test_a_signed_notification_is_verified(admin, receiver):
    (url, requests), app, secret = receiver, App(), "whsec_" + "A" * 32
    with Quorate(admin.node, get_jwt=app) as client:
        room = client.room(unique("room"))
        room.create()
        client.request("PUT", "/v1/me/devices/pager/push", {"url": url, "secret": secret})
        admin.request("POST", f"/v1/rooms/{room.name}/messages", {"text": "绿茶", "mentions": [app.subject]})
        headers, body = requests.get(timeout=WAIT_S)
    assert verify_notification(secret, headers, body)["text"] == "绿茶"
    with pytest.raises(WebhookError):
        verify_notification(secret, headers, body + b" ")


@pytest.mark.parametrize("verify", [verify_webhook, verify_check])
def test_only_what_a_node_has_signed_is_accepted(admin, receiver, verify, monkeypatch):
    (url, requests), app = receiver, App()
    with Quorate(admin.node, get_jwt=app) as client:
        room = client.room(unique("room"))
        room.create()
        kind, settings = (
            ("checks", {"on_failure": "refuse"}) if verify is verify_check else ("hooks", {"events": ["message"]})
        )
        secret = admin.request("PUT", f"/v1/{kind}/{room.name}", {"url": url, "room": room.name, **settings})["secret"]
        room.send("绿茶")
    headers, body = requests.get(timeout=WAIT_S)
    payload = verify(secret, headers, body)
    if verify is verify_check:
        assert (payload["sender"], payload["messages"][0]["text"]) == (app.subject, "绿茶")
    else:
        assert (payload["type"], payload["data"]["text"]) == ("message", "绿茶")

    signature, timestamp = headers["webhook-signature"], int(headers["webhook-timestamp"])
    several = {name.title(): value for name, value in headers.items()} | {"Webhook-Signature": f"v1,AAAA {signature}"}
    assert verify(secret, several, body.decode()) == payload
    changes = {
        "webhook-id": ["", "other"],
        "webhook-timestamp": ["soon", "9" * 5000, str(timestamp + 1)],
        "webhook-signature": ["", "v1,", "v1,茶", signature.replace("v1,", "v2,")],
    }
    forged = [(secret, dict(headers) | {name: value}, body) for name in changes for value in changes[name]]
    for arguments in [*forged, (secret, {}, body), (secret, headers, body + b" "), ("whsec_AAAA", headers, body)]:
        with pytest.raises(WebhookError):
            verify(*arguments)
    for wrong in ("", "whsec_", "whsec_!"):
        with pytest.raises(ValueError, match="secret"):
            verify(wrong, headers, body)
    with pytest.raises(TypeError, match="not dict"):
        verify(secret, headers, payload)
    for seconds in (-301, 301):
        monkeypatch.setattr(time, "time", lambda seconds=seconds: timestamp + seconds)
        with pytest.raises(WebhookError, match="clock"):
            verify(secret, headers, body)
        assert verify(secret, headers, body, tolerance_ms=301_000) == payload
