"""Reports about rooms and users reach the admins, and change nothing for programs that know only those of messages."""

import json
import os
import subprocess
from io import BytesIO
from zipfile import ZipFile

from people import CLIENT, ROOT, SERVER, User, ok

from local_nodes import program, until
from support import ROOT_TOKEN, URLS, long


def report_room(user, room, reason="spam"):
    return user.request("POST", f"{room.matrix}/report", {"reason": reason})


def report_user(user, user_id, reason="spam"):
    return user.request("POST", f"{CLIENT}/users/{user_id}/report", {"reason": reason})


def reports_by(user):
    reports = ROOT.get("/v1/reports", all="true", limit=500).get("subject_reports", [])
    return [report for report in reports if report["by"] == user.name]


def test_admins_get_a_report_about_a_room_or_a_user(ada, bob):
    room = ada.matrix.create_room()
    ok(ada.matrix.set_title(room, "Cheap watches"))
    # A stranger does not learn that the room exists.
    hidden, missing = report_room(bob, room), bob.request("POST", f"{CLIENT}/rooms/!99999999:{SERVER}/report", {})
    assert (hidden.status_code, hidden.json()) == (404, missing.json())
    assert report_user(bob, f"@nobody:{SERVER}").status_code == 404

    # Element X declines the invitation first.
    ok(ada.matrix.invite(room, bob))
    ok(bob.matrix.leave(room))
    for _ in range(2):
        ok(report_room(bob, room, "spam\nagain"))
        ok(report_user(bob, ada.id, ""))
    of_room, of_user = reports_by(bob)
    assert (of_room["room"], of_room["title"], of_room["reason"]) == (room.name, "Cheap watches", "spam again")
    assert (of_user["user"], of_user["user_id"]) == (ada.name, ada.get("/v1/me")["id"])

    assert bob.name not in str(ROOT.get("/v1/reports", limit=500))
    assert ada.get(f"{room.v1}/reports")["reports"] == []
    assert ada.request("DELETE", f"{room.v1}/reports/{of_room['report']}").status_code == 404
    ok(ROOT.request("DELETE", f"/v1/reports/{of_room['report']}"))
    assert reports_by(bob) == [of_user]


@long
def test_the_command_lists_them_and_an_export_has_them(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    ok(report_room(bob, room))
    ok(report_user(bob, ada.id))
    env = os.environ | {"QUORATE_TOKEN": ROOT_TOKEN, "QUORATE_ENDPOINTS": ",".join(URLS)}
    command = [program(), "moderate", "reports", "--output"]
    table = subprocess.check_output([*command, "table"], env=env, text=True)
    of_room, of_user = (line for line in table.splitlines() if bob.name in line)
    assert room.name in of_room
    assert f"(the user {ada.name})" in of_user
    assert json.loads(subprocess.check_output([*command, "json"], env=env))["subject_reports"][-2:] == reports_by(bob)
    exported = ZipFile(BytesIO(ROOT.get(f"/v1/users/{bob.name}/export"))).read("reports.jsonl")
    # The reporter must not learn what the room or user is called later.
    unnamed = [{key: it[key] for key in it.keys() - {"room", "title", "user"}} for it in reports_by(bob)]
    assert [json.loads(line) for line in exported.splitlines()] == unnamed


@long
def test_a_user_fills_only_their_own_share(ada, bob):
    for number in range(50):
        ok(report_user(bob, ada.id, str(number)))
    assert report_user(bob, ada.id).status_code == 403
    ok(report_user(User.create("cy"), ada.id))
    first, *others = reports_by(bob)
    ok(ROOT.request("DELETE", f"/v1/reports/{first['report']}"))
    ok(report_user(bob, ada.id, first["reason"]))
    for report in others:
        ok(ROOT.request("DELETE", f"/v1/reports/{report['report']}"))


@long
def test_a_report_loses_the_name_of_its_subject_and_goes_with_its_reporter(ada, bob):
    def erase(user):
        number = user.get("/v1/me")["id"]
        ok(ROOT.request("DELETE", f"/v1/users/{user.name}", erase="true"))
        until(lambda: "done_at" in ROOT.get("/v1/erasures", id=number)["erasures"][0])

    room = ada.matrix.create_room()
    ada.add(room, bob)
    ok(report_room(bob, room))
    ok(report_user(bob, ada.id))
    ok(ROOT.request("DELETE", room.v1))
    erase(ada)
    common = {"report", "by", "reason", "at"}
    assert [report.keys() - common for report in reports_by(bob)] == [{"room_id"}, {"user_id"}]
    erase(bob)
    assert reports_by(bob) == []
