"""The device authorization grant. The device and the chat page ask different nodes."""

import subprocess
from pathlib import Path

import pytest

from integrations import PASSWORD, URLS, Nodes, refusal
from oauth.plain_app import ANYBODY, INVALID_GRANT, OAUTH, App, error, is_signed_in, register
from people import CLIENT, CLIENT_V1, HTTP, User, ok

from local_nodes import WAIT_S, until
from support import long

pytestmark = long

GRANT = "urn:ietf:params:oauth:grant-type:device_code"
WAITING = [(400, "authorization_pending"), (400, "slow_down")]
DENIED, NOT_FOUND = (400, "access_denied"), (404, "M_NOT_FOUND")


class Terminal:
    def __init__(self, home="https://app.example", device="TV"):
        client = {"client_name": "Tea", "client_uri": home, "grant_types": [GRANT, "refresh_token"]}
        self.client_id = ok(ANYBODY.request("POST", f"{OAUTH}/register", client))["client_id"]
        self.url, self.scope = URLS[1], f"urn:matrix:client:api:* urn:matrix:client:device:{device}"
        self.codes = ok(self.post("device", scope=self.scope))
        self.code = self.codes["user_code"]

    def post(self, path, **form):
        return HTTP.post(f"{self.url}{OAUTH}/{path}", data={"client_id": self.client_id} | form)

    def poll(self, **changes):
        return self.post("token", **{"grant_type": GRANT, "device_code": self.codes["device_code"]} | changes)

    def ask(self, page):
        ok(advance(page, self.code, "enter"))
        assert error(self.poll()) in WAITING


def advance(page, code, step):
    return page.request("POST", f"{OAUTH}/user_code", code=code, step=step)


def look(page, code):
    return page.request("GET", f"{OAUTH}/user_code", code=code)


@pytest.fixture(scope="module", autouse=True)
def nodes(tmp_path_factory):
    with Nodes(tmp_path_factory.mktemp("device-grant"), public_url=URLS[0]) as nodes:
        yield nodes


@pytest.fixture
def page(nodes):
    return nodes.user("ada", password=PASSWORD)


def test_a_device_gets_an_app_session_once(page):
    assert ANYBODY.get(f"{CLIENT_V1}/auth_metadata")["device_authorization_endpoint"] == f"{URLS[0]}{OAUTH}/device"
    terminal = Terminal()
    link = HTTP.get(terminal.codes["verification_uri_complete"]).headers["location"]
    assert link == f"{URLS[0]}/#link-device=code={terminal.code}"
    assert error(terminal.poll()) == WAITING[0]
    until(lambda: error(terminal.poll()) == WAITING[1])
    assert refusal(look(page, terminal.code)) == NOT_FOUND
    ok(advance(page, terminal.code, "enter"))
    assert ok(look(page, terminal.code)) == {"request": None}
    terminal.ask(page)
    shown = {"code": terminal.code, "device": "TV", "name": "Tea", "host": "app.example"}
    assert ok(look(page, terminal.code.lower())) == {"request": shown}
    ok(advance(page, terminal.code, "allow"))
    assert error(terminal.poll(client_id=ok(register())["client_id"])) == INVALID_GRANT

    tokens = ok(terminal.poll())
    assert tokens["scope"] == terminal.scope
    tokens = ok(terminal.post("token", grant_type="refresh_token", refresh_token=tokens["refresh_token"]))
    app = User(page.name, tokens["access_token"], URLS[2])
    assert app.get(f"{CLIENT}/account/whoami")["device_id"] == "TV"
    assert app.get(f"{CLIENT}/devices/TV")["display_name"] == "Tea"
    assert refusal(advance(app, Terminal().code, "enter")) == (403, "M_FORBIDDEN")
    assert error(terminal.poll()) == (400, "expired_token")
    assert not is_signed_in(app)


def test_a_denial_is_final(page):
    terminal = Terminal()
    terminal.ask(page)
    ok(advance(page, terminal.code, "deny"))
    assert refusal(advance(page, terminal.code, "allow")) == NOT_FOUND
    assert error(terminal.poll()) == DENIED


def test_bad_requests_are_refused(page):
    terminal = Terminal()
    assert error(register(redirect_uris=[])) == (400, "invalid_redirect_uri")
    assert error(terminal.post("device", scope="openid")) == (400, "invalid_scope")
    assert error(terminal.post("device", scope=terminal.scope, client_id="x")) == (400, "invalid_client")
    assert error(terminal.poll(device_code=terminal.code)) == INVALID_GRANT
    assert error(App(client_id=terminal.client_id).ask(page)) == (400, "invalid_request")
    assert refusal(advance(page, terminal.code[1:], "enter")) == (400, "M_INVALID_PARAM")
    assert refusal(advance(ANYBODY, terminal.code, "enter")) == (401, "M_MISSING_TOKEN")


def test_guesses_are_limited_for_each_user_at_all_nodes_and_strangers_store_nothing(nodes, page):
    def position():
        return nodes.root.request("GET", "/v1/matrix").headers["x-quorate-position"]

    Terminal()
    before, terminals = position(), [Terminal() for _ in range(11)]
    assert all(error(it.poll()) in WAITING for it in terminals)
    assert position() == before
    entered = []
    for number, terminal in enumerate(terminals):
        page.url = URLS[number % 3]
        entered.append(advance(page, terminal.code, "enter").status_code)
    assert entered == [200] * 10 + [429]
    terminals[0].ask(page)
    terminals[10].ask(nodes.user("bob"))


def test_a_device_cannot_replace_that_of_the_app_whose_name_it_claims(page):
    phone, terminal = App().sign_in(page), Terminal(device="PHONE")
    terminal.ask(page)
    ok(advance(page, terminal.code, "allow"))
    assert error(terminal.poll()) == DENIED
    assert is_signed_in(phone)


@pytest.mark.parametrize("address", ["bad.example", "by-code.localhost"])
def test_a_block_covers_the_claimed_host_or_all_devices_with_codes(nodes, page, address):
    terminal = Terminal("https://app.bad.example")
    terminal.ask(page)
    ok(advance(page, terminal.code, "allow"))
    assert nodes.command("matrix", "app", "block", address).returncode == 0
    nodes.catch_up()
    assert error(terminal.poll()) == error(terminal.post("device", scope=terminal.scope)) == DENIED
    assert is_signed_in(App().sign_in(page))
    assert nodes.command("matrix", "app", "unblock", address).returncode == 0
    nodes.catch_up()


def test_matrix_js_sdk_signs_in(page):
    command = ["node", Path(__file__).with_name("js-device.js"), URLS[2]]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as device:
        try:
            code = device.stdout.readline().strip()
            ok(advance(page, code, "enter"))
            until(lambda: ok(look(page, code))["request"])
            ok(advance(page, code, "allow"))
            assert device.communicate(timeout=WAIT_S)[0].strip() == page.id
        finally:
            device.kill()


def test_a_request_outlives_the_leader(nodes, page):
    terminal, leader = Terminal(), nodes.leader()
    terminal.ask(page)
    terminal.url, page.url = URLS[leader - 1], URLS[leader - 2]
    with nodes.without(leader):
        assert error(terminal.poll()) in WAITING
        ok(advance(page, terminal.code, "allow"))
        assert is_signed_in(User(page.name, ok(terminal.poll())["access_token"], page.url))
