"""Sign-in by OAuth 2.0. The tests do what an app and the chat page would do, each at another node."""

import base64
import json

import pytest

from devices import CrossSigning
from integrations import PASSWORD, URLS, Nodes, Recorder, add_second_factor, refusal, token
from oauth.plain_app import ANYBODY, BACK, INVALID_GRANT, OAUTH, App, encode, error, is_signed_in, page_of, register
from people import CLIENT, CLIENT_V1, HTTP, User, ok
from test_single_sign_on import Issuer, write_config

from support import long, unique

# These tests start their own nodes. The quick case is in test_single_sign_on.py.
pytestmark = long


@pytest.fixture(scope="module")
def issuer():
    with Recorder() as server:
        issuer = Issuer(server.url)
        server.respond = issuer.respond
        yield issuer


@pytest.fixture(scope="module", autouse=True)
def nodes(tmp_path_factory, issuer):
    folder = tmp_path_factory.mktemp("oauth")
    config = write_config(folder, issuer, 'session_ttl = "10m"')
    with Nodes(folder, config=config, public_url=URLS[0]) as nodes:
        yield nodes


@pytest.fixture
def page(nodes):
    return nodes.user("ada", password=PASSWORD)


def test_discovery_leads_to_the_page():
    found = ANYBODY.get(f"{CLIENT_V1}/auth_metadata")
    assert ANYBODY.get("/_matrix/client/unstable/org.matrix.msc2965/auth_metadata") == found
    assert ok(HTTP.get(f"{found['issuer']}.well-known/openid-configuration")) == found
    assert ok(HTTP.get(found["jwks_uri"])) == {"keys": []}
    for field, view in [("authorization_endpoint", "authorize"), ("account_management_uri", "account")]:
        assert HTTP.get(f"{found[field]}?a=b").headers["location"] == f"{URLS[0]}/#{view}=a=b"


def test_nodes_without_an_address_leave_clients_to_login(ada):
    assert refusal(ada.request("GET", f"{CLIENT_V1}/auth_metadata")) == (404, "M_UNRECOGNIZED")


def test_a_client_registers_only_its_own_addresses():
    for uri in ("example.app:/back", "example.app.beta:back", "http://127.0.0.1/back", "http://[::1]/"):
        assert register(uri, application_type="native").status_code == 201, uri
        assert error(register(uri)) == (400, "invalid_redirect_uri"), uri
    foreign = ["https://myapp.example/", "https://a@app.example/", "http://app.example/", f"{BACK}#x"]
    for uri in [*foreign, "example.apple:/", "example.app://host/", "http://localhost:1/"]:
        assert error(register(uri, application_type="native")) == (400, "invalid_redirect_uri"), uri
    assert register("javascript:x", application_type="native", client_uri="https://javascript").status_code == 400
    for fields in ({"tos_uri": "javascript:x"}, {"client_uri": None}, {"redirect_uris": [BACK] * 100}):
        assert error(register(**fields)) == (400, "invalid_client_metadata"), fields


def test_consent_names_the_host_and_refuses_bad_requests(page):
    shown = ok(App().ask(ANYBODY, "GET"))
    assert (shown["host"], shown["problem"], shown["only_chat"]) == ("app.example", None, True)
    assert App().ask(ANYBODY).status_code == 401
    made_up = encode(json.dumps({"client_uri": "https://other.example", "redirect_uris": [BACK]}).encode())
    for app, code in [
        (App(redirect_uri=f"{BACK}1"), "invalid_request"),
        (App(client_id=made_up), "invalid_redirect_uri"),
        (App(code_challenge_method="plain"), "invalid_request"),
        (App(response_type="token"), "unsupported_response_type"),
        (App(prompt="none"), "consent_required"),
        (App(scope="urn:matrix:client:device:A"), "invalid_scope"),
        (App("A urn:matrix:client:device:B"), "invalid_scope"),
    ]:
        assert error(app.ask(page)) == (400, code), app.query


def test_older_clients_get_unstable_scopes_and_an_id_token(page):
    scope = "openid urn:matrix:org.matrix.msc2967.client:api:* urn:matrix:org.matrix.msc2967.client:device:a+b"
    client_id = ok(register("http://127.0.0.1/", application_type="native"))["client_id"]
    app = App(scope=f"{scope} admin", nonce="n", client_id=client_id, redirect_uri="http://127.0.0.1:99/")
    [device] = app.sign_in(page).get(f"{CLIENT}/devices")["devices"]
    assert (device["device_id"], device["display_name"], app.tokens["scope"]) == ("a+b", "Tea", scope)
    claims = json.loads(base64.urlsafe_b64decode(app.tokens["id_token"].split(".")[1] + "=="))
    assert claims.items() >= {"iss": f"{URLS[0]}{OAUTH}/", "aud": client_id, "sub": page.id, "nonce": "n"}.items()


def test_a_code_works_only_for_its_client_and_a_second_use_revokes(page):
    app = App(response_mode="fragment")
    code, other = app.code(page), ok(register(client_name="Other"))["client_id"]
    for changes in ({"code_verifier": token()}, {"redirect_uri": f"{BACK}1"}, {"client_id": other}):
        assert error(app.redeem(code, **changes)) == INVALID_GRANT
    app.sign_in(page, code)
    assert error(app.refresh(client_id=other)) == INVALID_GRANT
    renewed = User(page.name, ok(app.refresh())["access_token"], URLS[2])
    # Newer codes push out an unused code, but not a used one.
    oldest, *_ = [app.code(page) for _ in range(9)]
    assert error(app.redeem(oldest)) == INVALID_GRANT
    assert is_signed_in(renewed)
    assert error(app.redeem(code)) == INVALID_GRANT
    assert not is_signed_in(renewed)


@pytest.mark.parametrize("kind", ["access_token", "refresh_token"])
def test_revoking_either_token_ends_both(page, kind):
    app = App()
    phone, late = app.sign_in(page), app.code(page)
    ok(page.request("DELETE", "/v1/sessions/current"))
    assert error(app.redeem(late)) == INVALID_GRANT
    assert is_signed_in(phone)
    for _ in range(2):
        ok(app.post("revoke", token=app.tokens[kind]))
    assert not is_signed_in(phone)
    assert error(app.refresh()) == INVALID_GRANT


def test_an_app_is_no_admin_and_gets_no_other_credential(nodes, page):
    own = f"/v1/users/{page.name}"
    ok(nodes.root.request("PATCH", own, {"role": "admin"}))
    phone = App().sign_in(page)
    auth = {"auth": {"type": "m.login.password", "password": PASSWORD}}
    for request in [
        ("POST", "/v1/me/confirmation", {"password": PASSWORD}),
        ("PUT", "/v1/me/password", {"old_password": PASSWORD, "password": "another long password"}),
        ("POST", "/v1/users", {"user": unique("eve")}),
        ("POST", f"{own}/sessions", {}),
        ("POST", f"{own}/keys", {"name": "bot"}),
        ("PATCH", own, {"password": "another long password"}),
        ("PATCH", own, {"email": "eve@example.org"}),
        ("PATCH", own, {"user": unique("eve")}),
        ("POST", "/v1/me/totp/begin", {}),
        ("DELETE", own),
        ("POST", f"{CLIENT_V1}/login/get_token", auth),
        ("POST", f"{OAUTH}/account?action=org.matrix.cross_signing_reset"),
    ]:
        assert phone.request(*request).status_code == 403, request
    assert not phone.get(f"{CLIENT}/capabilities")["capabilities"]["m.get_login_token"]["enabled"]
    key = ok(page.request("POST", f"{own}/keys", {"name": "bot"}))["token"]
    lent = ok(page.request("POST", f"/v1/users/{nodes.user('bob').name}/sessions", {}))["token"]
    for caller in (phone, User("", key, URLS[0]), User("", lent, URLS[0])):
        assert App("OTHER").ask(caller).status_code == 403


def test_a_session_that_showed_no_second_factor_must_confirm(page):
    earlier = page_of(user=page.name, password=PASSWORD)
    code, *_ = add_second_factor(page)
    assert App().ask(earlier).json()["cause"] == "confirmation"
    ok(earlier.request("POST", "/v1/me/confirmation", {"code": code}))
    assert is_signed_in(App().sign_in(earlier))


def test_the_account_page_allows_a_reset_and_deletes_a_device(page):
    phone, desk = App().sign_in(page), App("DESK").sign_in(page)

    def upload(device):
        return device.request("POST", f"{CLIENT}/keys/device_signing/upload", CrossSigning(page).body)

    ok(upload(phone))
    ok(page.request("POST", upload(phone).json()["params"]["m.oauth"]["url"].removeprefix(URLS[0])))
    assert (upload(phone).status_code, upload(desk).status_code) == (200, 401)
    assert phone.request("DELETE", f"{CLIENT}/devices/DESK", {}).status_code == 403
    ok(page.request("POST", f"{OAUTH}/account", action="org.matrix.device_delete", device_id="DESK"))
    assert (is_signed_in(phone), is_signed_in(desk)) == (True, False)


def test_tokens_end_with_the_session_at_the_issuer(nodes, issuer):
    person, app = unique("ada"), App()
    name = issuer.page(person).name
    ok(nodes.root.request("PATCH", f"/v1/users/{name}", {"password": PASSWORD}))
    phone = app.sign_in(issuer.page(person))
    page = page_of(user=name, password=PASSWORD)
    desk = App("DESK").sign_in(page)
    assert max(app.tokens["expires_in"], ok(app.refresh())["expires_in"]) <= 601
    issued, of_phone, own, of_desk = (it["expires_in_ms"] for it in page.get("/v1/sessions")["sessions"])
    assert issued == of_phone < own < of_desk
    assert issuer.log_out(sub=person) == 200
    assert (is_signed_in(phone), is_signed_in(desk)) == (False, True)
    assert error(app.refresh()) == INVALID_GRANT
