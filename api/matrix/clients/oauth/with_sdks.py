"""The Rust SDK and matrix-js-sdk sign in by OAuth 2.0 on the real page. checks/matrix-rust-sdk runs this file."""

import asyncio
from contextlib import closing
from pathlib import Path
from subprocess import PIPE

import pytest
from apps import JsApp, RustApp
from tls_proxy import Proxy

from integrations import PASSWORD, URLS, Nodes, Recorder, add_second_factor, refusal
from people import CLIENT, SERVER, User, ok
from rust_sdk.device import until
from test_single_sign_on import Issuer, write_config

from support import unique

pytestmark = pytest.mark.anyio

# An access token lasts half as long. The tests wait until it expires, so that the SDKs renew it by themselves.
SESSION_TTL = "60s"


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module")
def issuer():
    with Recorder("127.0.0.1") as server:
        issuer = Issuer(server.url)
        server.respond = issuer.respond
        yield issuer


@pytest.fixture(scope="module")
def nodes(tmp_path_factory, issuer):
    folder = tmp_path_factory.mktemp("oauth")
    config = write_config(folder, issuer)
    with Nodes(folder, config=config, public_url=Proxy.url, session_ttl=SESSION_TTL) as nodes:
        yield nodes


@pytest.fixture
async def proxy(nodes, tmp_path):
    proxy = Proxy(tmp_path, URLS[nodes.leader() - 1])
    with closing(await proxy.listen()):
        yield proxy


@pytest.fixture(params=[RustApp, JsApp])
async def app(request, proxy, tmp_path):
    app = request.param()
    await app.start(proxy, tmp_path)
    yield app
    await app.stop()


@pytest.fixture
def company(issuer):
    """Gives a user's name, and what that user types on the page."""
    issuer.person = unique("ada")
    issuer.claims = {"preferred_username": issuer.person}
    return issuer.person, []


@pytest.fixture
def second_factor(nodes):
    name = nodes.user("ada", password=PASSWORD).name
    session = ok(User("", None, URLS[0]).request("POST", "/v1/sessions", {"user": name, "password": PASSWORD}))
    return name, [name, PASSWORD, add_second_factor(User(name, session["token"], URLS[0]))[0]]


async def agree(*arguments):
    command = ["node", Path(__file__).with_name("person.js"), *arguments]
    person = await asyncio.create_subprocess_exec(*command, stdout=PIPE)
    callback, _ = await person.communicate()
    assert person.returncode == 0
    return callback.decode().strip()


async def sign_in(app, name, typed):
    callback = await agree(await app.link(), app.redirect_uri, *typed)
    assert await app.finish(callback) == f"@{name}:{SERVER}"


@pytest.mark.parametrize("way", ["company", "second_factor"])
async def test_an_app_signs_in_renews_without_its_leader_joins_and_signs_out(request, nodes, proxy, app, way):
    name, typed = request.getfixturevalue(way)
    await sign_in(app, name, typed)
    first = await app.token()

    await until(lambda: proxy.is_asked)
    with nodes.without(nodes.leader()):
        proxy.may_renew.set()
        await until(lambda: proxy.renewals[:1], [200])

    bob = nodes.user("bob")
    room = bob.v1.create_room()
    ok(bob.v1.set_open(room, True))
    assert await app.join(f"#{room.name}:{SERVER}") == room.id
    await app.say("Is the Longjing in?")
    bob.say(room, "Since Monday")
    await until(app.texts, ["Is the Longjing in?", "Since Monday"])
    assert await app.token() != first
    assert not await app.was_signed_out()

    ada = User(name, await app.token(), URLS[0])
    keys = keys_of(ada, bob)
    [device] = ada.get(f"{CLIENT}/devices")["devices"]
    assert device["display_name"] == "Tea"
    assert device["device_id"] in keys["device_keys"][ada.id]
    assert ada.id in keys["master_keys"]
    await app.sign_out()
    assert refusal(ada.request("GET", f"{CLIENT}/account/whoami")) == (401, "M_UNKNOWN_TOKEN")
    assert not keys_of(ada, bob)["device_keys"].get(ada.id)


def keys_of(user, reader):
    return ok(reader.request("POST", f"{CLIENT}/keys/query", {"device_keys": {user.id: []}}))


async def test_an_app_learns_that_the_company_has_signed_its_user_out(proxy, app, issuer, company):
    proxy.may_renew.set()
    await sign_in(app, *company)
    assert not await app.was_signed_out()
    assert issuer.log_out(sub=issuer.person) == 200
    await until(app.was_signed_out)


@pytest.mark.parametrize("app", [RustApp], indirect=True)
async def test_a_user_allows_new_cross_signing_keys_on_the_page(nodes, proxy, app, company):
    proxy.may_renew.set()
    await sign_in(app, *company)
    bob = nodes.user("bob")
    old = keys_of(app.device, bob)["master_keys"][app.device.id]["keys"]
    handle = await app.device.encryption.reset_identity()
    await asyncio.gather(handle.reset(None), agree(handle.auth_type().info.approval_url))
    assert keys_of(app.device, bob)["master_keys"][app.device.id]["keys"] != old


# The Rust SDK signs out only after `invalid_grant`.
@pytest.mark.parametrize("app", [JsApp], indirect=True)
async def test_an_outage_during_the_renewal_signs_nobody_out(nodes, proxy, app, company):
    await sign_in(app, *company)
    await until(lambda: proxy.is_asked)
    others = [node for node, url in enumerate(URLS) if url != proxy.node_url]
    with nodes.without(others[0]), nodes.without(others[1]):
        proxy.may_renew.set()
        await until(lambda: proxy.renewals[:1], [503])
    assert not await app.was_signed_out()
    await until(lambda: 200 in proxy.renewals)
