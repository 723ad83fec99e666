"""Refresh, login, OpenID and registration tokens, and what keeps a session alive."""

from devices import FORBIDDEN, OWN_URL, PASSWORD, Device, enable_matrix, error_of, own_node
from oauth.plain_app import REFRESHES_UNTIL_OLD
from people import CLIENT, CLIENT_V1, HTTP, ROOT, User, ok, text

from local_nodes import until
from support import ROOT_TOKEN, URLS, long, unique

UNKNOWN = (401, "M_UNKNOWN_TOKEN")
TOKEN_STAGE = "m.login.registration_token"
NOBODY = User("nobody", None, URLS[1])


def refresh(pair, url=URLS[1]):
    return User("nobody", None, url).request("POST", f"{CLIENT}/refresh", {"refresh_token": pair["refresh_token"]})


def holder(user, answer):
    return Device(user.name, answer["access_token"], user.url, answer.get("device_id"))


def test_a_refresh_keeps_the_session_and_survives_a_lost_answer():
    ada = Device.of_new_user("ada", password=PASSWORD)
    first = ok(ada.login(refresh_token=True))
    send = ("PUT", f"{ada.matrix.create_room().matrix}/send/m.room.message/once", text("Tea"))
    sent = ok(holder(ada, first).request(*send))
    _, second = ok(refresh(first)), ok(refresh(first, URLS[2]))
    third = ok(refresh(second))
    assert error_of(refresh({"refresh_token": third["access_token"]})) == UNKNOWN
    assert User(ada.name, third["refresh_token"]).request("GET", "/v1/me").status_code == 401

    desk = holder(ada, third)
    assert desk.get("/v1/me")["user"] == ada.name
    assert desk.get(f"{CLIENT}/account/whoami")["device_id"] == first["device_id"]
    assert ok(desk.request(*send)) == sent
    ok(desk.post("/logout", {}))
    assert (desk.status(), refresh(third).json()["soft_logout"]) == ("signed out", False)


def test_an_old_refresh_token_ends_the_session_and_keeps_the_device():
    ada = Device.of_new_user("ada", password=PASSWORD)
    first = last = ok(ada.login(refresh_token=True))
    for _ in range(REFRESHES_UNTIL_OLD):
        last = ok(refresh(last))
    assert error_of(refresh(first)) == UNKNOWN
    assert (error_of(refresh(last)), refresh(last).json()["soft_logout"]) == (UNKNOWN, True)


def test_using_an_access_token_makes_the_earlier_refresh_token_old():
    ada = Device.of_new_user("ada", password=PASSWORD)
    first = ok(ada.login(refresh_token=True))
    # The use is recorded in the background. Until the token is old, each attempt gets a pair and uses it.
    until(lambda: (again := refresh(first)).status_code == 401 or not holder(ada, ok(again)).get("/v1/me"))
    assert error_of(refresh(first)) == UNKNOWN


def test_a_refresh_token_is_still_served_just_after_its_successor_was_used():
    ada = Device.of_new_user("ada", password=PASSWORD)
    first = ok(ada.login(refresh_token=True))
    third = ok(refresh(ok(refresh(first))))
    for pair in (ok(refresh(first, URLS[2])), third):
        assert holder(ada, pair).get("/v1/me")["user"] == ada.name


def test_a_client_that_refreshed_twice_at_once_may_keep_either_answer():
    ada = Device.of_new_user("ada", password=PASSWORD)
    for order in (list, reversed):
        first = ok(ada.login(refresh_token=True))
        for answer in order([ok(refresh(first)), ok(refresh(first))]):
            assert holder(ada, ok(refresh(answer))).get("/v1/me")["user"] == ada.name


def test_a_login_token_needs_the_password_and_works_once():
    ada = Device.of_new_user("ada", URLS[2], password=PASSWORD)
    assert ada.request("POST", f"{CLIENT_V1}/login/get_token", {}).status_code == 401
    token = ok(ada.request("POST", f"{CLIENT_V1}/login/get_token", {"auth": ada.auth()}))["login_token"]
    login = ("POST", f"{CLIENT}/login", {"type": "m.login.token", "token": token})
    assert holder(ada, ok(NOBODY.request(*login))).get("/v1/me")["user"] == ada.name
    assert error_of(NOBODY.request(*login)) == FORBIDDEN


def test_an_openid_token_only_names_its_user_and_ends_with_the_session(ada, bob):
    ask, userinfo = f"{CLIENT}/user/{ada.id}/openid/request_token", "/_matrix/federation/v1/openid/userinfo"
    assert error_of(bob.request("POST", ask, {})) == FORBIDDEN
    token = ok(ada.request("POST", ask, {}))["access_token"]
    assert NOBODY.get(userinfo, access_token=token) == {"sub": ada.id}
    for path in ("/v1/me", f"{CLIENT}/account/whoami"):
        assert User(ada.name, token).request("GET", path).status_code == 401
    login = {"type": "m.login.token", "token": f"login.{token}"}
    assert error_of(NOBODY.request("POST", f"{CLIENT}/login", login)) == FORBIDDEN
    ok(ada.request("POST", f"{CLIENT}/logout", {}))
    assert error_of(NOBODY.request("GET", userinfo, access_token=token)) == UNKNOWN


@long
def test_the_stored_data_is_not_enough_to_make_a_login_token_or_an_openid_token(tmp_path):
    nobody, file, other = User("nobody", None, OWN_URL), tmp_path / "root-token", "another-root-token-" * 2

    def node_with(*root_tokens):
        file.touch(0o600)
        file.write_text("\n".join(root_tokens))
        return own_node(tmp_path, "--root-token-file", str(file))

    def new_tokens():
        login = ok(ada.request("POST", f"{CLIENT_V1}/login/get_token", {"auth": ada.auth()}))["login_token"]
        return login, ok(ada.request("POST", f"{CLIENT}/user/{ada.id}/openid/request_token", {}))["access_token"]

    def statuses(login, openid):
        signed_in = nobody.request("POST", f"{CLIENT}/login", {"type": "m.login.token", "token": login})
        checked = nobody.request("GET", "/_matrix/federation/v1/openid/userinfo", access_token=openid)
        return signed_in.status_code, checked.status_code

    with node_with(ROOT_TOKEN) as root:
        enable_matrix(root)
        ada = Device.of_new_user("ada", OWN_URL, password=PASSWORD)
        first, second = new_tokens(), new_tokens()
    with node_with(other, ROOT_TOKEN):
        assert statuses(*first) == (200, 200)
    with node_with(other):
        assert statuses(*second) == (403, 401)
        assert statuses(*new_tokens()) == (200, 200)


def test_whois_is_for_the_user_and_admins_and_an_unconfirmed_address_is_not_listed(bob):
    ada = Device.of_new_user("ada", email="unconfirmed@example.org")
    whois = f"{CLIENT}/admin/whois/{ada.id}"
    assert error_of(bob.request("GET", whois)) == FORBIDDEN
    ok(ROOT.request("PATCH", f"/v1/users/{bob.name}", {"role": "admin"}))
    assert list(ada.get(whois)["devices"]) == list(bob.get(whois)["devices"]) == ["PHONE"]
    assert ada.get(f"{CLIENT}/account/3pid") == {"threepids": []}


def test_a_registration_uses_up_its_invite_link():
    token = ok(ROOT.request("POST", "/v1/invite-links", {"uses_max": 1}))["token"]
    nobody, validity = User("nobody", None), f"{CLIENT_V1}/register/{TOKEN_STAGE}/validity"
    assert nobody.get(validity, token=token)["valid"]
    body = {"username": unique("ada"), "password": PASSWORD, "auth": {"type": TOKEN_STAGE, "token": token}}
    ok(nobody.request("POST", f"{CLIENT}/register", body))
    assert not nobody.get(validity, token=token)["valid"]


@long
def test_an_invite_link_opens_a_closed_sign_up_and_only_a_session_in_use_lasts(tmp_path):
    page = "https://example.org/help"
    with own_node(tmp_path, "--sign-up", "closed", "--session-ttl", "20s", "--support-page", page) as root:
        enable_matrix(root)
        nobody = User("nobody", None, OWN_URL)
        assert nobody.get("/.well-known/matrix/support") == {"support_page": page}
        check_registration(root, nobody)
        watcher = Device("ada", None, OWN_URL, None).another("WATCHER", ttl_ms=600_000)
        room, pair = watcher.matrix.create_room(), ok(watcher.login(refresh_token=True))
        script = watcher.sign_in(device_id="SCRIPT")
    # The sessions keep their lifetime, but new access tokens last only a second.
    with own_node(tmp_path, "--session-ttl", "2s"):
        phone = until(lambda: after_expiry(watcher, pair, room))
        assert (phone.status(), phone.request("GET", "/v1/me").status_code) == ("soft logout", 401)
        ok(refresh(pair, OWN_URL))
        before_ms = lead_ms(watcher)
        until(lambda: ok(script.matrix.send(room, "Up")) and lead_ms(watcher) < before_ms)
    with own_node(tmp_path, "--user-rate-limit", "1"):
        until(lambda: User("", "made-up", OWN_URL).request("GET", f"{CLIENT}/devices").status_code == 429)
        assert [phone.status(), phone.status()] == ["soft logout"] * 2


def check_registration(root, nobody):
    def register(**auth):
        body = {"username": "ada", "password": PASSWORD, "auth": auth, "inhibit_login": True}
        return nobody.request("POST", f"{CLIENT}/register", body)

    def is_valid(token):
        return nobody.get(f"{CLIENT_V1}/register/{TOKEN_STAGE}/validity", token=token)["valid"]

    assert error_of(register()) == FORBIDDEN
    token = ok(root.request("POST", "/v1/invite-links", {"uses_max": 1}))["token"]
    assert register(type="m.login.dummy").json()["flows"] == [{"stages": [TOKEN_STAGE]}]
    assert error_of(register(type=TOKEN_STAGE, token="wrong")) == (401, "M_FORBIDDEN")
    assert all(map(is_valid, (token, token[4:], f"{OWN_URL}/#invite={token}")))
    ok(register(type=TOKEN_STAGE, token=token))
    assert not is_valid(token)


def after_expiry(user, pair, room):
    """Refreshes, and reads a stream until the access token's expiry ends it. Fails if it expired before the stream."""
    pair.update(ok(refresh(pair, OWN_URL)))
    phone = holder(user, pair)
    return HTTP.get(f"{OWN_URL}{room.v1}/stream", headers=phone.headers).is_success and phone


def lead_ms(watcher):
    """Returns by how much the watcher's session outlasts the script's."""
    left_ms = {session["device"]: session["expires_in_ms"] for session in watcher.get("/v1/sessions")["sessions"]}
    return left_ms["Matrix WATCHER"] - left_ms["Matrix SCRIPT"]


@long
def test_a_service_learns_the_port_at_which_to_check_openid_tokens(tmp_path):
    for url, address in [("https://chat.example.org", "chat.example.org:443"), ("https://[::1]:8443", "[::1]:8443")]:
        with own_node(tmp_path, "--public-url", url) as root:
            enable_matrix(root)
            assert User("nobody", None, OWN_URL).get("/.well-known/matrix/server") == {"m.server": address}
