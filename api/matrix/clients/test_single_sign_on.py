"""Single sign-on through an issuer on loopback. The tests do what a browser and the scripts of the pages would do."""

import base64
import hashlib
import html
import json
import re
import time
from urllib.parse import parse_qsl, urlencode

import httpx
import pytest
from Crypto.PublicKey import ECC
from Crypto.Signature import eddsa

from devices import CrossSigning
from integrations import PASSWORD, URLS, Nodes, Recorder, add_second_factor, refusal, token
from oauth.plain_app import INVALID_GRANT, REFRESHES_UNTIL_OLD, App, encode, error, is_signed_in, page_of, register
from people import CLIENT, HTTP, User, ok

from local_nodes import WAIT_S, until
from support import TLS, unique

APP = "https://app.example/?tab=1&theme=dark#/home"
REDIRECT = f"{CLIENT}/login/sso/redirect"
SECRET = "needs+encoding/=="
LOGOUT = {"http://schemas.openid.net/event/backchannel-logout": {}}
SETTINGS = """
link_imported = "corp.example"
drop_domain = true
admin = { claim = "roles", value = "admin" }
rooms.payroll = { claim = "groups", value = "hr" }
"""
FORBIDDEN = (403, "M_FORBIDDEN")
ANYBODY = User("", None, URLS[1])


class Issuer:
    """Signs in `person` without a form, and refuses if there is none."""

    def __init__(self, url):
        self.url, self.key, self.codes, self.person = url, ECC.generate(curve="Ed25519"), {}, None
        self.claims, self.info, self.takes_basic, self.is_throttled = {}, {}, False, False

    def respond(self, request):
        path, _, query = request.target.partition("?")
        fields = dict(parse_qsl(query or request.body.decode()))
        if path == "/authorize":
            code = token()
            self.codes[code] = fields | {"person": self.person}
            result = {"state": fields["state"]} | ({"code": code} if self.person else {"error": "access_denied"})
            return 302, {}, ("location", f"{fields['redirect_uri']}?{urlencode(result)}")
        if path == "/info":
            return (429, {}) if self.is_throttled else (200, {"sub": self.person} | self.info)
        if path == "/token":
            basic = base64.b64decode(request.headers.get("authorization", "")[6:]).decode().removeprefix("chat:")
            if (basic if self.takes_basic else fields.get("client_secret")) != SECRET:
                return 401, {"error": "invalid_client"}
            asked = self.codes.pop(fields["code"])
            assert encode(hashlib.sha256(fields["code_verifier"].encode()).digest()) == asked["code_challenge"]
            return 200, {"access_token": token(), "expires_in": "3599", "id_token": self.id_token(asked)}
        if path == "/keys":
            public = encode(self.key.public_key().export_key(format="raw"))
            return 200, {"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "1", "x": public}]}
        endpoints = {"authorization_endpoint": "/authorize", "token_endpoint": "/token", "jwks_uri": "/keys"}
        endpoints["userinfo_endpoint"] = "/info"
        return 200, {"issuer": self.url} | {name: self.url + path for name, path in endpoints.items()}

    def id_token(self, asked):
        return self.sign({"sub": asked["person"], "nonce": asked["nonce"]} | self.claims)

    def log_out(self, **claims):
        form = {"logout_token": self.sign({"jti": token(), "events": LOGOUT} | claims)}
        return HTTP.post(f"{URLS[1]}/v1/sign-in/corp/logout", data=form).status_code

    def sign(self, claims):
        claims = {"iss": self.url, "aud": "chat", "iat": int(time.time()), "exp": int(time.time()) + 600} | claims
        signed = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "EdDSA", "kid": "1"}, claims))
        return f"{signed}.{encode(eddsa.new(self.key, 'rfc8032').sign(signed.encode()))}"

    def browse(self, person, path, **params):
        """Follows the redirects from a path at a node, and returns the last page."""
        self.person = person
        with httpx.Client(verify=TLS, timeout=WAIT_S, trust_env=False, follow_redirects=True) as browser:
            return browser.get(URLS[2] + path, params=params).raise_for_status()

    def login_token(self, person, info=None, **claims):
        self.claims, self.info = claims, info or {}
        return ticket(self.browse(person, REDIRECT, redirectUrl=APP))

    def page(self, person):
        """Signs in as the chat page does."""
        self.claims, self.info = {}, {}
        return page_of(ticket=ticket(self.browse(person, "/v1/sign-in/corp", return_to=f"{URLS[0]}/")))

    def sign_in(self, person, **claims):
        session = ok(log_in(self.login_token(person, **claims)))
        return User(person, session["access_token"], URLS[2])

    def confirm(self, person, session):
        page = self.browse(person, f"{CLIENT}/auth/m.login.sso/fallback/web", session=session)
        return press_confirm(page)


def ticket(page):
    return dict(parse_qsl(page.url.fragment))["quorate_ticket"]


def press_confirm(page):
    return ANYBODY.request("POST", page.url.raw_path.decode(), {"ticket": ticket(page)})


def log_in(login_token, at=ANYBODY, **fields):
    return at.request("POST", f"{CLIENT}/login", {"type": "m.login.token", "token": login_token} | fields)


def is_refused_as_app(response):
    return response.status_code == 403 and "an app may not" in response.text


def delete_devices(user, devices=(), **auth):
    return user.request("POST", f"{CLIENT}/delete_devices", {"devices": devices} | ({"auth": auth} if auth else {}))


def write_config(folder, issuer, more=""):
    """Writes a node's file that names the issuer, with `more` lines in its table. Returns the path."""
    (folder / "secret").write_text(SECRET)
    settings = {"issuer": issuer.url, "client_id": "chat", "client_secret_file": folder / "secret"}
    settings |= {"name": "corp", "label": "Example Corp"}
    lines = "".join(f'{key} = "{it}"\n' for key, it in settings.items())
    (folder / "node.toml").write_text(f"[[issuer]]\n{lines}{more}")
    return folder / "node.toml"


@pytest.fixture(scope="module")
def issuer():
    with Recorder() as server:
        issuer = Issuer(server.url)
        server.respond = issuer.respond
        yield issuer


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("sso")


@pytest.fixture(scope="module", autouse=True)
def nodes(folder, issuer):
    with Nodes(folder, config=write_config(folder, issuer, SETTINGS), public_url=URLS[0], audit="-") as nodes:
        yield nodes


def test_an_app_signs_in_by_oauth_renews_and_signs_out(issuer):
    assert ANYBODY.get("/_matrix/client/v1/auth_metadata")["issuer"].startswith(URLS[0])
    page, app = issuer.page(unique("ada")), App()
    code = app.code(page)
    assert error(app.redeem(code, code_verifier=token())) == INVALID_GRANT
    assert App("OTHER").ask(app.sign_in(page, code)).status_code == 403
    renewed = ok(app.refresh())
    phone = User(page.name, renewed["access_token"], URLS[1])
    assert is_signed_in(phone)
    ok(app.post("revoke", token=renewed["refresh_token"]))
    assert not is_signed_in(phone)


def test_an_app_chats_and_does_nothing_else(issuer):
    page = issuer.page(unique("ada"))
    own, by_oauth = f"/v1/users/{page.name}", App().sign_in(page)
    # An app gains nothing by taking its login token to `/v1`.
    for app in (by_oauth, issuer.sign_in(page.name), page_of(ticket=issuer.login_token(page.name))):
        room = f"/v1/rooms/{ok(app.request('POST', '/v1/rooms', {'room': unique('den'), 'kind': 'group'}))['room']}"
        ok(app.request("POST", f"{room}/messages", {"text": "Tea"}))
        assert app.get(f"{CLIENT}/sync")["rooms"]["join"]
        for request in [
            ("POST", f"{room}/incoming", {"name": "in"}),
            ("POST", "/v1/invite-links", {}),
            ("POST", f"{own}/keys", {"name": "bot"}),
            ("POST", "/v1/me/totp/begin", {}),
            ("GET", "/v1/hooks"),
            ("GET", "/v1/sessions"),
            ("GET", f"{own}/export"),
            ("DELETE", own),
            ("POST", f"{CLIENT}/account/deactivate", {"erase": True}),
        ]:
            assert is_refused_as_app(app.request(*request)), request
        assert app.request("POST", f"{CLIENT}/logout/all", {}).status_code == (403 if app is by_oauth else 401)
    assert is_signed_in(page) and is_signed_in(by_oauth)


def with_confirmation(issuer, user, path, body):
    """Sends a request that asks for the person, and sends it again after they have signed in at the issuer."""
    challenge = user.request("POST", CLIENT + path, body)
    assert (challenge.status_code, challenge.json()["flows"]) == (401, [{"stages": ["m.login.sso"]}])
    session = challenge.json()["session"]
    ok(issuer.confirm(user.name, session))
    ok(user.request("POST", CLIENT + path, body | {"auth": {"session": session}}))


def test_a_person_with_only_a_company_login_confirms_sensitive_changes_in_the_app(issuer):
    page = issuer.page(unique("ada"))
    first, second, third = (issuer.sign_in(page.name) for _ in range(3))
    ok(first.request("POST", f"{CLIENT}/keys/device_signing/upload", CrossSigning(first).body))
    with_confirmation(issuer, second, "/keys/device_signing/upload", CrossSigning(second).body)
    with_confirmation(issuer, third, "/logout/all", {})
    assert not any(map(is_signed_in, (page, first, second, third)))
    last = issuer.sign_in(page.name)
    with_confirmation(issuer, last, "/account/deactivate", {})
    assert not is_signed_in(last)


def test_the_checks_see_what_an_app_writes(nodes, issuer):
    app = issuer.sign_in(unique("ada"))
    with Recorder() as check:
        check.respond = lambda request: (200, {"action": "refuse" if b"forbidden" in request.body else "allow"})
        settings = {"url": check.url, "timeout_ms": 3000, "on_failure": "refuse"}
        ok(nodes.root.request("PUT", "/v1/checks/words", settings))
        try:
            nodes.catch_up()
            name = f"{CLIENT}/profile/{app.id}/displayname"
            ok(app.request("PUT", name, {"displayname": "Ada"}))
            refused = app.request("PUT", name, {"displayname": "forbidden"})
            assert (refused.status_code, is_refused_as_app(refused)) == (403, False)
        finally:
            ok(nodes.root.request("DELETE", "/v1/checks/words"))
    nodes.catch_up()


def test_a_login_token_confirms_nothing(issuer):
    ada = issuer.sign_in(unique("ada"))
    number = delete_devices(ada).json()["session"].split(".")[0]
    body = {"ticket": issuer.login_token(ada.name)}
    assert refusal(ANYBODY.request("POST", f"{CLIENT}/auth/m.login.sso/done", body, session=number)) == FORBIDDEN


def test_a_block_holds_for_both_ways_to_sign_in(nodes, issuer):
    page, app = issuer.page(unique("ada")), App()
    sessions, code = [App("DESK").sign_in(page), issuer.sign_in(page.name)], app.code(page)
    listed = [it for it in nodes.root.get("/v1/matrix/apps", limit=500)["sessions"] if it["user"] == page.name]
    assert [(it["app"], it.get("name")) for it in listed] == [("app.example", "Tea"), ("app.example", None)]
    assert re.search(rf"app\.example +Tea +{page.name} ", nodes.command("matrix", "app", "list").stdout)
    assert nodes.command("matrix", "app", "block", "app.example").stdout == "blocked the app app.example\n"
    try:
        assert [it["app"] for it in nodes.root.get("/v1/matrix/apps")["blocked"]] == ["app.example"]
        assert not any(map(is_signed_in, sessions))
        assert error(app.redeem(code)) == INVALID_GRANT
        assert "blocked" in log_in(issuer.login_token(page.name)).json()["error"]
        back = "https://beta.app.example/"
        again = App(client_id=ok(register(back, client_name="Other"))["client_id"], redirect_uri=back)
        until(lambda: ok(again.ask(ANYBODY, "GET"))["problem"] == "an admin has blocked this app")
    finally:
        assert nodes.command("matrix", "app", "unblock", "app.example").returncode == 0
    assert not any(map(is_signed_in, sessions))
    assert is_signed_in(app.sign_in(page, code))
    nodes.catch_up()


@pytest.mark.parametrize("is_revoked", [False, True])
def test_an_old_refresh_token_ends_the_session_of_an_app(issuer, is_revoked):
    app = App()
    app.sign_in(issuer.page(unique("ada")))
    old = app.tokens
    for _ in range(REFRESHES_UNTIL_OLD):
        app.tokens = ok(app.refresh())
    access = app.tokens["access_token"]
    phone = User("", access, URLS[2])
    # Anybody who has seen an access token knows the end of a refresh token.
    for tokens, stays in [({"refresh_token": f"qrt_{access[4:]}"}, True), (old, False)]:
        app.tokens = tokens
        if is_revoked:
            ok(app.post("revoke", token=app.tokens["refresh_token"]))
        else:
            assert error(app.refresh()) == INVALID_GRANT
        assert is_signed_in(phone) == stays


def test_the_issuer_is_offered():
    flows = {flow["type"]: flow for flow in ANYBODY.get(f"{CLIENT}/login")["flows"]}
    assert flows["m.login.sso"]["identity_providers"] == [{"id": "corp", "name": "Example Corp"}]
    assert "m.login.token" in flows
    assert refusal(ANYBODY.request("GET", f"{REDIRECT}/other", redirectUrl=APP)) == (404, "M_NOT_FOUND")


@pytest.mark.parametrize(
    ("path", "app", "named"),
    [
        (REDIRECT, APP, "https://app.example"),
        (f"{REDIRECT}/corp", "org.example.app:/callback", "org.example.app:"),
        (REDIRECT, "https://app.example@other.example/", "https://other.example"),
    ],
)
def test_the_browser_ends_at_a_page_that_names_the_app(issuer, path, app, named):
    page = issuer.browse(unique("ada"), path, redirectUrl=app)
    assert page.history[0].status_code == 302
    assert str(page.url).startswith(URLS[0])
    assert named in re.search("<strong>(.*?)</strong>", page.text)[1]
    assert html.unescape(re.search('data-url="(.*?)"', page.text)[1]) == app
    assert "frame-ancestors 'none'" in page.headers["content-security-policy"]
    assert page.headers["referrer-policy"] == "no-referrer"


@pytest.mark.parametrize("path", [REDIRECT, f"{CLIENT}/login/sso/done"])
def test_the_app_must_have_a_url_that_runs_no_code(path):
    assert refusal(ANYBODY.request("GET", path)) == (400, "M_MISSING_PARAM")
    for url in ("javascript:alert(1)", " JavaScript:alert(1)", "data:text/html,x", "/relative"):
        assert refusal(ANYBODY.request("GET", path, redirectUrl=url)) == (400, "M_INVALID_PARAM")


def test_the_page_names_a_host_behind_the_scheme_of_a_browser():
    for url in ("googlechromes://other.example/", "firefox://open-url?url=https://other.example/"):
        assert f"{url}</strong>" in ANYBODY.request("GET", f"{CLIENT}/login/sso/done", redirectUrl=url).text


def test_a_login_token_signs_in_once_in_the_whole_cluster(issuer):
    person = unique("ada")
    login_token = issuer.login_token(person)
    assert refusal(log_in(login_token[:-8])) == FORBIDDEN
    session = ok(log_in(login_token, device_id="PHONE", initial_device_display_name="Phone"))
    ada = User(person, session["access_token"], URLS[2])
    assert session["user_id"] == ada.id
    assert ada.get(f"{CLIENT}/devices/PHONE")["display_name"] == "Phone"
    for url in URLS:
        assert refusal(log_in(login_token, User("", None, url))) == FORBIDDEN
    assert ANYBODY.request("POST", "/v1/sessions", {"ticket": login_token}).status_code == 401
    assert issuer.sign_in(person).get(f"{CLIENT}/account/whoami")["user_id"] == ada.id


def test_the_app_learns_why_the_issuer_refused(issuer):
    response = log_in(issuer.login_token(None))
    assert refusal(response) == FORBIDDEN
    assert "access_denied" in response.json()["error"]


def test_the_fallback_page_confirms_one_session_of_the_same_person(issuer):
    ada, eve = issuer.sign_in(unique("ada")), issuer.sign_in(unique("eve"))
    phone = issuer.sign_in(ada.name)
    devices = [phone.get(f"{CLIENT}/account/whoami")["device_id"]]
    challenge = delete_devices(ada, devices)
    assert (challenge.status_code, challenge.json()["flows"]) == (401, [{"stages": ["m.login.sso"]}])
    session = challenge.json()["session"]

    assert issuer.confirm(eve.name, session).status_code == 403
    page = issuer.browse(ada.name, f"{CLIENT}/auth/m.login.sso/fallback/web", session=session)
    assert delete_devices(ada, devices, session=session, type="m.login.sso").status_code == 401
    ok(press_confirm(page))
    assert refusal(press_confirm(page)) == FORBIDDEN
    assert refusal(log_in(ticket(page))) == FORBIDDEN

    assert delete_devices(phone, session=session).status_code == 403
    assert delete_devices(phone, session=delete_devices(phone).json()["session"]).status_code == 401
    ok(delete_devices(ada, devices, session=session))
    assert phone.request("GET", f"{CLIENT}/account/whoami").status_code == 401


def test_the_audit_records_a_confirmation_at_the_issuer(folder, issuer):
    ada = issuer.sign_in(unique("ada"))
    ok(issuer.confirm(ada.name, delete_devices(ada).json()["session"]))
    ada.matrix.create_room()
    # The records are in order, so the confirmation is written before the sign-out.
    ok(ada.request("POST", f"{CLIENT}/logout", {}))

    def records():
        *lines, _ = (folder / "node-1.log").read_text().split("\n")
        found = [json.loads(line) for line in lines if line.startswith('{"time"') and ada.name in line]
        return "user.sign_out" in [record["event"] for record in found] and found

    [record] = [record for record in until(records) if record["event"] == "session.confirm"]
    assert (record["outcome"], record["issuer"], record["subject"]) == ("done", issuer.url, ada.name)
    assert [record["address"] for record in records() if record["event"] == "room.create"] == ["127.0.0.1"]


def test_the_issuer_does_not_stand_in_for_a_second_factor(nodes, issuer):
    person = unique("ada")
    add_second_factor(issuer.page(person))
    ada, page = issuer.sign_in(person), issuer.page(person)
    # This gives the page's session a device. It is no app, so only the missing factor can refuse it.
    ok(page.request("POST", f"{CLIENT}/keys/upload", {}))
    for user in (ada, page):
        ok(issuer.confirm(person, delete_devices(user).json()["session"]))
    for method, path, body in [
        ("DELETE", "/v1/me/totp", None),
        ("POST", "/v1/me/recovery-codes", {}),
        ("POST", f"/v1/users/{person}/keys", {"name": "lasting"}),
    ]:
        assert is_refused_as_app(ada.request(method, path, body))
        response = page.request(method, path, body)
        assert (response.status_code, response.json()["cause"]) == (403, "confirmation")

    ok(nodes.root.request("PATCH", f"/v1/users/{person}", {"password": PASSWORD}))
    ada = issuer.sign_in(person)
    challenge = delete_devices(ada).json()
    assert challenge["flows"] == [{"stages": ["m.login.password"]}]
    issuer.confirm(person, challenge["session"])
    assert delete_devices(ada, session=challenge["session"], type="m.login.sso").status_code == 401


def test_a_password_alone_neither_signs_in_nor_confirms_a_user_with_a_second_factor(nodes):
    ada = nodes.user("ada", password=PASSWORD)
    first, second, *_ = add_second_factor(ada)
    nodes.catch_up()

    def sign_in(password):
        login = {"type": "m.login.password", "user": ada.name, "password": password}
        return ANYBODY.request("POST", f"{CLIENT}/login", login)

    assert refusal(sign_in(PASSWORD)) == FORBIDDEN
    ok(sign_in(f"{PASSWORD} {first.replace('-', ' ')}"))
    assert refusal(sign_in(f"{PASSWORD} {first}")) == FORBIDDEN
    session = delete_devices(ada).json()["session"]
    for auth in (
        {"type": "m.login.password", "password": PASSWORD},
        {"type": "m.login.sso"},
        {"type": "m.login.dummy"},
    ):
        assert delete_devices(ada, session=session, **auth).status_code == 401
    ok(delete_devices(ada, session=session, type="m.login.password", password=f"{PASSWORD} {second}"))


def name_of(user):
    """Returns None if the session has ended."""
    return user.request("GET", "/v1/me").json().get("user")


def test_an_issuer_need_not_decode_the_secret(issuer, monkeypatch):
    monkeypatch.setattr(issuer, "takes_basic", True)
    assert name_of(issuer.sign_in(unique("ada")))


def imported(nodes, **fields):
    """Returns the name of a marked account, and the claims of its person."""
    email = f"{unique('ada')}@corp.example"
    name = nodes.user("ada", email=email).name
    ok(nodes.root.request("PUT", f"/v1/users/{name}/imported", {"email": email}))
    ok(nodes.root.request("PATCH", f"/v1/users/{name}", fields))
    return name, {"email": email, "email_verified": True}


def test_a_verified_address_links_once_and_a_name_never(nodes, issuer, monkeypatch):
    name, claims = imported(nodes)
    assert name_of(issuer.sign_in(token(), preferred_username=f"{name}@corp.example")).startswith(f"{name}-")
    assert name_of(issuer.sign_in(token(), **claims | {"email_verified": False})) != name
    assert name_of(issuer.sign_in(token(), email="ada@other.example"))
    person = token()
    for info in ({}, claims | {"email": "eve@corp.example"}):
        assert "xms_edov" in log_in(issuer.login_token(person, email=claims["email"], info=info)).json()["error"]
    with monkeypatch.context() as patch:
        patch.setattr(issuer, "is_throttled", True)
        assert "try again" in log_in(issuer.login_token(person)).json()["error"]
    linked = issuer.sign_in(person, email=claims["email"].upper(), info=claims)
    assert name_of(linked) == name
    assert [it["address"].lower() for it in linked.get(f"{CLIENT}/account/3pid")["threepids"]] == [claims["email"]]
    assert "belongs to an account" in log_in(issuer.login_token(token(), **claims)).json()["error"]


@pytest.mark.parametrize("fields", [{"bot": True}, {"role": "service"}])
def test_only_the_account_of_a_person_links(nodes, issuer, fields):
    name, claims = imported(nodes, **fields)
    assert name_of(issuer.sign_in(token(), **claims)) != name


@pytest.mark.parametrize("fields", [{"password": PASSWORD}, {"password": None}])
def test_a_used_account_neither_links_nor_gets_a_twin(nodes, issuer, fields):
    _, claims = imported(nodes, **fields)
    assert "belongs to an account" in log_in(issuer.login_token(token(), **claims)).json()["error"]


def test_a_group_gives_a_room_and_takes_it_away(nodes, issuer, monkeypatch):
    room = {"room": "payroll", "kind": "group"}
    assert nodes.user("eve").request("POST", "/v1/rooms", room).status_code == 403
    ok(nodes.root.request("POST", "/v1/rooms", room))
    person = unique("ada")

    def has_room(**claims):
        return bool(issuer.sign_in(person, **claims).get(f"{CLIENT}/joined_rooms")["joined_rooms"])

    assert not has_room(groups=["staff"])
    assert has_room(info={"groups": ["staff", "hr"]})
    assert has_room(_claim_names={"groups": "src1"})
    with monkeypatch.context() as patch:
        patch.setattr(issuer, "is_throttled", True)
        assert has_room()
    assert not has_room()


def test_signing_out_at_the_issuer_ends_the_named_sessions(issuer):
    person, first, second, jti = unique("ada"), token(), token(), token()
    sessions = [issuer.sign_in(person, sid=sid) for sid in (first, second, None, token())]
    sessions.append(issuer.sign_in(unique("ben")))
    for claims, ended in [({"sid": first}, 1), ({"sub": person, "sid": second}, 3), ({"sub": person, "jti": jti}, 4)]:
        assert issuer.log_out(**claims) == 200
        assert [name_of(session) is None for session in sessions] == [index < ended for index in range(5)]
    assert refusal(sessions[0].request("GET", f"{CLIENT}/sync")) == (401, "M_UNKNOWN_TOKEN")
    assert issuer.log_out(sub="unknown") == 200

    later = issuer.sign_in(person)
    wrong = {"jti": jti, "aud": "other", "iss": "other", "nonce": "n", "events": {}, "iat": 1, "exp": 1, "sub": None}
    for claim, value in wrong.items():
        assert issuer.log_out(**{"sub": person, claim: value}) == 400, claim
    assert Issuer(issuer.url).log_out(sub=person) == 400
    assert name_of(later) == person
