"""The Rust SDK keeps its keys while the company's login vouches for its user. checks/matrix-rust-sdk runs this file."""

import pytest
from apps import RustApp
from renewing_issuer import RenewingIssuer
from tls_proxy import Proxy
from with_sdks import anyio_backend, app, company, proxy, sign_in  # noqa: F401

from integrations import URLS, Nodes, Recorder
from rust_sdk.device import PASSWORD, Device, until
from test_single_sign_on import write_config

pytestmark = pytest.mark.anyio

# It stands for the 24 hours of a single sign-on. The script issuer_renewals.txt of the rules has the real times.
DAY_S = 20


@pytest.fixture(scope="module")
def issuer():
    with Recorder("127.0.0.1") as server:
        issuer = RenewingIssuer(server.url)
        server.respond = issuer.respond
        yield issuer


@pytest.fixture(scope="module")
def nodes(tmp_path_factory, issuer):
    folder = tmp_path_factory.mktemp("renewal")
    config = write_config(folder, issuer, f'session_ttl = "{DAY_S}s"\nrenew = true')
    with Nodes(folder, config=config, public_url=Proxy.url) as nodes:
        yield nodes


@pytest.mark.parametrize("app", [RustApp], indirect=True)
async def test_encrypted_messages_are_readable_after_three_days(nodes, issuer, proxy, app, company):  # noqa: F811
    proxy.may_renew.set()
    await sign_in(app, *company)
    ada, person = app.device, issuer.person
    bob = await Device.sign_in(URLS[0], nodes.user("bob", password=PASSWORD).name, None)
    room = await bob.create_encrypted_room(ada)
    hers, his = await ada.accept(room), await bob.open(room)
    await hers.say("Monday")
    await until(his.texts, ["Monday"])

    # The phone is off, and the login is asked twice a day.
    await ada.sync.stop()
    await his.say("Tuesday")
    before = issuer.renewals[person]
    for count in range(1, 8):
        await until(lambda count=count: issuer.renewals[person] >= before + count)
    await his.say("Thursday")
    await ada.sync.start()
    await until(hers.texts, ["Monday", "Tuesday", "Thursday"])
    await hers.say("Friday")
    await until(his.texts, ["Monday", "Tuesday", "Thursday", "Friday"])
    assert not await app.was_signed_out()

    issuer.errors[person] = (400, "invalid_grant")
    await until(app.was_signed_out)
    await bob.sync.stop()
