"""A bridge makes and uses devices with its own token, and never signs in."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import CrossSigning, Device, one_time_keys
from integrations import LOGIN, PASSWORD, URLS, Nodes, refusal
from people import CLIENT, ok
from test_app_services import FORBIDDEN

from local_nodes import until
from support import long

pytestmark = long

WHOAMI, UNKNOWN_DEVICE = f"{CLIENT}/account/whoami", (400, "M_UNKNOWN_DEVICE")
SIGNING_KEYS = f"{CLIENT}/keys/device_signing/upload"


class ServiceDevice(Device):
    def __init__(self, user, device_id, parameter="device_id"):
        super().__init__(user.name, None, URLS[2], device_id)
        self.headers, self.parameter = user.headers, parameter

    def request(self, method, path, body=None, **params):
        return super().request(method, path, body, user_id=self.id, **{self.parameter: self.device_id}, **params)


def put(user, device_id, **body):
    return user.request("PUT", f"{CLIENT}/devices/{device_id}", body)


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with Nodes(tmp_path_factory.mktemp("devices")) as nodes:
        yield nodes


@pytest.mark.parametrize("parameter", ["device_id", "org.matrix.msc3202.device_id"])
def test_a_device_of_a_bridge_has_keys_and_an_inbox(service, parameter):
    ben, ada = service.user("ben"), Device.of_new_user("ada", URLS[0])
    device = ServiceDevice(ben, "BRIDGE", parameter)
    assert refusal(device.request("GET", WHOAMI)) == UNKNOWN_DEVICE
    assert [put(ben, "BRIDGE", display_name=name).status_code for name in ("Old", "Tea")] == [201, 200]
    assert ben.get(f"{CLIENT}/devices/BRIDGE")["display_name"] == "Tea"
    assert (device.get(WHOAMI)["device_id"], ben.get(WHOAMI).get("device_id")) == ("BRIDGE", None)
    assert refusal(ServiceDevice(service.bot, "BRIDGE").request("GET", WHOAMI)) == UNKNOWN_DEVICE

    identity = device.upload_identity()
    ok(device.upload(one_time_keys=one_time_keys("a", "b")))
    assert ada.keys_of(ben)["device_keys"]["BRIDGE"]["keys"] == identity["keys"]
    assert (ada.claim(device), device.key_count()) == ("a", 1)
    ada.send_note(device, {"key": 1})
    assert device.inbox() == [{"key": 1}]
    device.sync(device.sync()["next_batch"])
    until(lambda: device.inbox() == [])


def test_a_bridge_replaces_signing_keys_and_deletes_devices_without_authentication(service):
    ben = service.user("ben")
    for name in "ABC":
        ok(put(ben, name))
    for caller in (ben, ben, ServiceDevice(ben, "A")):
        keys = CrossSigning(ben)
        ok(caller.request("POST", SIGNING_KEYS, keys.body))
        assert ServiceDevice(ben, "A").keys_of(ben)["master_keys"]["keys"] == keys.body["master_key"]["keys"]
    ok(ServiceDevice(ben, "A").request("DELETE", f"{CLIENT}/devices/A"))
    ok(ben.request("POST", f"{CLIENT}/delete_devices", {"devices": ["B"]}))
    assert ServiceDevice(ben, "C").device_ids() == {"C"}
    assert refusal(ServiceDevice(ben, "A").request("GET", WHOAMI)) == UNKNOWN_DEVICE
    assert put(ben, "A").status_code == 201


def test_only_a_bridge_makes_devices_and_only_with_valid_ids_and_names(nodes, service):
    ben = service.user("ben")
    assert refusal(put(nodes.user("ada"), "NEW")) == (404, "M_NOT_FOUND")
    for response in (put(ben, "*"), put(ben, "x" * 1000), put(ben, "A", display_name="x" * 5000)):
        assert response.status_code == 400
    assert ben.get(f"{CLIENT}/devices")["devices"] == []


def test_a_bridge_cannot_touch_the_devices_and_keys_of_a_person(service):
    person = Device.of_new_user("staff", URLS[0], password=PASSWORD)
    ok(person.request("POST", SIGNING_KEYS, CrossSigning(person).body))
    service.put(users="@staff-.*")
    puppet = service.acting_as(person.name)
    assert refusal(put(puppet, "NEW")) == (404, "M_NOT_FOUND")
    for response in (
        ServiceDevice(puppet, "PHONE").request("GET", f"{CLIENT}/sync"),
        puppet.request("DELETE", f"{CLIENT}/devices/PHONE"),
        puppet.request("POST", SIGNING_KEYS, CrossSigning(person).body),
    ):
        assert refusal(response) == FORBIDDEN
    assert person.device_ids() == {"PHONE"}


def test_a_device_keeps_its_keys_when_its_session_has_expired(service):
    ben = service.user("ben")
    signed_in = Device(ben.name, None, URLS[0], None).another("OLD", ttl_ms=3000)
    identity = signed_in.upload_identity()
    until(lambda: signed_in.status() == "soft logout")
    device = ServiceDevice(ben, "OLD")
    with ThreadPoolExecutor(8) as pool:
        assert set(pool.map(lambda _: device.get(WHOAMI)["device_id"], range(8))) == {"OLD"}
    assert device.keys_of(ben)["device_keys"]["OLD"]["keys"] == identity["keys"]


def test_the_devices_outlive_a_leader_and_end_with_the_bridge(nodes, service):
    ben = service.user("ben")
    ok(put(ben, "MADE"))
    login = {"type": LOGIN, "identifier": {"type": "m.id.user", "user": ben.id}, "device_id": "SIGNED"}
    ok(service.bot.request("POST", f"{CLIENT}/login", login))
    leader = nodes.leader()
    with nodes.without(leader):
        for name in ("MADE", "SIGNED"):
            device = ServiceDevice(ben, name)
            device.url = URLS[leader - 1]
            device.upload_identity()
    ok(nodes.root.request("DELETE", service.path))
    service.put()
    assert ben.get(f"{CLIENT}/devices")["devices"] == []
