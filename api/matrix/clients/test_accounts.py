"""Devices, interactive authentication, changing the password, deactivation, and the expiry of a session."""

import base64
import hmac
import time

from devices import FORBIDDEN, NOT_FOUND, PASSWORD, CrossSigning, Device, error_of, one_time_keys
from people import CLIENT, ROOT, User, ok

from local_nodes import until
from support import URLS

WRONG = (401, "M_FORBIDDEN")


def sensitive_requests(device, other):
    """Returns the requests that need interactive authentication. Each is a function of the field `auth`."""
    ok(device.post("/keys/device_signing/upload", CrossSigning(device).body))
    requests = [
        ("DELETE", f"/devices/{other.device_id}", {}),
        ("POST", "/delete_devices", {"devices": [other.device_id]}),
        ("POST", "/keys/device_signing/upload", CrossSigning(device).body),
        ("POST", "/account/password", {"new_password": "battery staple horse"}),
        ("POST", "/account/deactivate", {}),
    ]

    def bind(method, path, body):
        return lambda auth: device.request(method, CLIENT + path, body | ({"auth": auth} if auth else {}))

    return [bind(*request) for request in requests]


def add_second_factor(user):
    """Returns a valid code of the authenticator app, and the recovery codes."""
    secret = ok(user.request("POST", "/v1/me/totp/begin"))["secret"]

    def code(step):
        digest = hmac.digest(base64.b32decode(secret), step.to_bytes(8), "sha1")
        return f"{(int.from_bytes(digest[digest[-1] & 15 :][:4]) & 0x7FFFFFFF) % 10**6:06}"

    step = int(time.time()) // 30
    added = ok(user.request("PUT", "/v1/me/totp", {"secret": secret, "code": code(step)}))
    return code(step + 1), added["recovery_codes"]


def test_a_user_sees_renames_and_deletes_only_their_own_devices():
    ada, eve = (Device.of_new_user(name, password=PASSWORD) for name in ("ada", "eve"))
    desk = ada.sign_in(initial_device_display_name="Desk")
    path = f"{CLIENT}/devices/{desk.device_id}"
    assert ada.device_ids() == {"PHONE", desk.device_id}
    assert f"Matrix {desk.device_id}" in [session["device"] for session in ada.get("/v1/sessions")["sessions"]]

    assert error_of(eve.request("GET", path)) == NOT_FOUND
    assert error_of(eve.request("PUT", path, {"display_name": "Mine"})) == NOT_FOUND
    ok(eve.request("DELETE", path, {"auth": eve.auth()}))
    assert (desk.status(), ada.get(path)["display_name"]) == ("signed in", "Desk")

    ok(ada.request("PUT", path, {"display_name": "Office"}))
    assert ada.get(path)["display_name"] == "Office"
    session = ada.request("DELETE", path).json()["session"]
    # Another node takes the second request.
    ada.url = URLS[1]
    ok(ada.request("DELETE", path, {"auth": ada.auth() | {"session": session}}))
    assert (desk.status(), ada.device_ids()) == ("signed out", {"PHONE"})


def test_ending_a_session_through_either_api_deletes_its_device_with_its_keys():
    ada, bob = Device.of_new_user("ada"), Device.of_new_user("bob")
    for path, method in [(f"{CLIENT}/logout", "POST"), ("/v1/sessions/current", "DELETE")]:
        desk = ada.another("DESK")
        assert (desk.key_count(), desk.inbox()) == (0, [])
        desk.upload_identity()
        ok(desk.upload(one_time_keys=one_time_keys("a")))
        bob.send_note(desk, {"n": 1})
        ok(desk.request(method, path))
        assert (desk.status(), ada.device_ids()) == ("signed out", {"PHONE"})
        assert (bob.keys_of(ada), bob.claim(desk)) == ({"device_keys": {}}, None)
    desk = ada.another("DESK")
    ok(ada.post("/logout/all", {}))
    assert [ada.status(), desk.status(), ada.another("NEW").device_ids()] == ["signed out", "signed out", {"NEW"}]


def test_a_session_alone_passes_no_interactive_authentication():
    ada, eve = (Device.of_new_user(name, URLS[1], password=f"{name} {PASSWORD}") for name in ("ada", "eve"))
    desk, sessions = ada.another("DESK"), []
    requests, keys = sensitive_requests(ada, desk), ada.keys_of(ada)
    # A confirmation through /v1 is not enough either.
    ok(ada.request("POST", "/v1/me/confirmation", {"password": f"ada {PASSWORD}"}))
    for request in requests:
        challenge = request(None)
        assert (challenge.status_code, challenge.json()["flows"]) == (401, [{"stages": ["m.login.password"]}])
        assert request(7).json() == challenge.json()
        session = {"session": challenge.json()["session"]}
        for stage in ({}, {"type": "m.login.dummy"}, {"type": "m.login.sso"}):
            assert request(stage | session).json() == challenge.json()
        wrong = request(ada.auth("wrong") | session)
        assert (error_of(wrong), wrong.json()["session"]) == (WRONG, session["session"])
        assert error_of(request(eve.auth(f"eve {PASSWORD}") | session)) == FORBIDDEN
        for earlier in sessions:
            assert error_of(request(ada.auth(f"ada {PASSWORD}") | earlier)) == FORBIDDEN
        sessions.append(session)
    assert (desk.status(), ada.keys_of(ada)) == ("signed in", keys)


def test_a_user_without_a_password_passes_no_interactive_authentication():
    ada = Device.of_new_user("ada")
    assert not ada.get(f"{CLIENT}/capabilities")["capabilities"]["m.change_password"]["enabled"]
    for request in sensitive_requests(ada, ada.another("DESK")):
        assert [error_of(request(auth)) for auth in (None, ada.auth(""))] == [FORBIDDEN, FORBIDDEN]


def test_a_second_factor_cannot_be_avoided():
    ada = Device.of_new_user("ada", URLS[2], password=PASSWORD)
    code, recovery = add_second_factor(ada)
    refused = ada.login()
    assert error_of(refused) == FORBIDDEN
    assert "a space, and the code" in refused.json()["error"]
    for typed in (code, f"wrong {code}", f"{PASSWORD} {(int(code) + 1) % 10**6:06}"):
        assert error_of(ada.login(typed)) == FORBIDDEN
    desk = ada.sign_in(f"{PASSWORD} {code}")
    assert error_of(ada.login(f"{PASSWORD} {code}")) == FORBIDDEN

    # The password alone does not pass, even just after the user has shown the factor.
    ok(ada.request("POST", "/v1/me/confirmation", {"code": recovery[0]}))
    requests = sensitive_requests(ada, desk)
    assert [error_of(request(ada.auth())) for request in requests] == [WRONG] * len(requests)
    delete = requests[0]
    for typed in (f"{PASSWORD} {recovery[0]}", f"wrong {recovery[1]}"):
        assert error_of(delete(ada.auth(typed))) == WRONG
    assert desk.status() == "signed in"
    ok(delete(ada.auth(f"{PASSWORD} {recovery[1]}")))
    assert desk.status() == "signed out"


def test_a_new_password_ends_the_other_sessions_unless_their_devices_shall_stay():
    ada = Device.of_new_user("ada", password=PASSWORD)
    desk, native = ada.another("DESK"), ok(ROOT.request("POST", f"/v1/users/{ada.name}/sessions", {}))["token"]
    ok(ada.post("/account/password", {"new_password": "another horse", "logout_devices": False, "auth": ada.auth()}))
    assert desk.status() == "signed in"
    assert User(ada.name, native).request("GET", "/v1/me").status_code == 401
    ok(ada.post("/account/password", {"new_password": "staple 123456", "auth": ada.auth("another horse")}))
    assert (desk.status(), ada.device_ids()) == ("signed out", {"PHONE"})
    assert error_of(ada.login()) == FORBIDDEN
    # Without a second factor, digits at the end are a part of the password.
    assert ada.sign_in("staple 123456").status() == "signed in"


def test_deactivation_ends_the_account_and_keeps_its_messages_and_its_id():
    ada, bob = Device.of_new_user("ada", URLS[1], password=PASSWORD), Device.of_new_user("bob")
    room, desk = bob.matrix.create_room(), ada.another("DESK")
    bob.add(room, ada)
    ada.upload_identity()
    ok(ada.post("/keys/device_signing/upload", CrossSigning(ada).body))
    message, since = ada.say(room, "Goodbye"), bob.sync()["next_batch"]
    assert error_of(ada.post("/account/deactivate", {"erase": True, "auth": ada.auth()})) == FORBIDDEN
    assert ada.post("/account/deactivate", {"erase": "true"}).status_code == 400
    ok(ada.post("/account/deactivate", {"auth": ada.auth()}))

    assert (ada.status(), desk.status(), error_of(ada.login())) == ("signed out", "signed out", FORBIDDEN)
    assert bob.state(room)["m.room.member", ada.id]["membership"] == "leave"
    assert bob.event(message)["content"]["body"] == "Goodbye"
    assert bob.keys_of(ada) == {"device_keys": {}}
    lists = bob.sync(since)["device_lists"]
    assert ada.id in lists["changed"] + lists["left"]
    assert error_of(bob.request("GET", f"{CLIENT}/register/available", username=ada.name)) == (400, "M_USER_IN_USE")


def test_deactivation_with_erase_follows_the_policy():
    ada, bob = Device.of_new_user("ada", URLS[1], password=PASSWORD), Device.of_new_user("bob")
    room = bob.matrix.create_room()
    bob.add(room, ada)
    message = ada.say(room, "Goodbye")
    try:
        ok(ROOT.request("PATCH", "/v1/policy", {"self_erasure": "ask_admin"}))
        assert ada.post("/account/deactivate", {"erase": True}).status_code == 401
        waits = ada.post("/account/deactivate", {"erase": True, "auth": ada.auth()})
        assert error_of(waits) == FORBIDDEN and "waits for an admin" in waits.json()["error"]
        assert ada.name in [request["user"] for request in ok(ROOT.request("GET", "/v1/erasure-requests"))["requests"]]
        assert ada.status() == "signed in"

        ok(ROOT.request("PATCH", "/v1/policy", {"self_erasure": "allowed"}))
        ok(ROOT.request("PUT", f"/v1/users/{ada.name}/suspension", {"reason": "spam"}))
        waits = ada.post("/account/deactivate", {"erase": True, "auth": ada.auth()})
        assert error_of(waits) == FORBIDDEN and "waits for an admin" in waits.json()["error"]
        ok(ROOT.request("DELETE", f"/v1/users/{ada.name}/suspension"))
        ok(bob.post(f"/users/{ada.id}/report", {"reason": "spam"}))
        waits = ada.post("/account/deactivate", {"erase": True, "auth": ada.auth()})
        assert error_of(waits) == FORBIDDEN and "waits for an admin" in waits.json()["error"]
        report = ROOT.get("/v1/reports", all="true", limit=500)["subject_reports"][-1]
        ok(ROOT.request("DELETE", f"/v1/reports/{report['report']}"))
        ok(ada.post("/account/deactivate", {"erase": True, "auth": ada.auth()}))
    finally:
        ok(ROOT.request("PATCH", "/v1/policy", {"self_erasure": "off"}))
    assert ada.status() == "signed out"
    until(lambda: bob.event(message)["content"] == {})


def test_an_expired_session_keeps_its_device_for_the_next_sign_in():
    ada, bob = Device.of_new_user("ada", URLS[2], password=PASSWORD), Device.of_new_user("bob")
    identity = ada.upload_identity()
    ok(ada.upload(one_time_keys=one_time_keys("a", "b")))
    brief = ada.another("PHONE", ttl_ms=1000)
    assert ada.status() == "signed out"
    until(lambda: brief.status() == "soft logout")
    assert brief.request("GET", f"{CLIENT}/sync").json()["soft_logout"]

    bob.send_note(ada, {"n": 1})
    assert bob.claim(ada) == "a"
    again = ada.sign_in(device_id="PHONE")
    assert (again.inbox(), again.key_count()) == ([{"n": 1}], 1)
    assert bob.keys_of(ada)["device_keys"]["PHONE"]["keys"] == identity["keys"]
    assert brief.status() == "signed out"


def test_the_key_of_a_bot_gets_a_device_when_it_uploads_keys():
    ada = Device.of_new_user("ada")
    bot = Device(ada.name, ok(ada.request("POST", f"/v1/users/{ada.name}/keys", {"name": "bot"}))["token"], ada.url, "")
    bot.device_id = bot.get(f"{CLIENT}/account/whoami")["device_id"]
    assert ada.device_ids() == {"PHONE"}
    bot.upload_identity()
    ada.send_note(bot, {"n": 1})
    assert (ada.device_ids(), bot.inbox()) == ({"PHONE", bot.device_id}, [{"n": 1}])
