"""Two apps with the same methods. Each leaves all of OAuth to its SDK."""

import asyncio
import json
import os
import ssl
from contextlib import suppress
from pathlib import Path
from subprocess import PIPE

import matrix_sdk_python as sdk

from rust_sdk.device import Calls, Device, builder_for


class RustApp:
    redirect_uri = "example.app.phone:/"

    async def start(self, proxy, folder):
        sdk._ffi.uniffi_set_event_loop(asyncio.get_running_loop())
        certificate = ssl.PEM_cert_to_DER_cert(proxy.certificate.read_text())
        self.client = await builder_for(proxy.url, folder).add_root_certificates([certificate]).build()
        self.device, self.delegate = None, Calls()
        self.handle = self.client.set_delegate(self.delegate)

    async def stop(self):
        if self.device:
            await self.device.sync.stop()

    async def link(self):
        assert (await self.client.homeserver_login_details()).supports_oauth_login()
        uris = {f"{name}_uri": f"https://app.example/{name}" for name in ("client", "logo", "tos", "policy")}
        app = sdk.OAuthConfiguration(client_name="Tea", redirect_uri=self.redirect_uri, static_registrations={}, **uris)
        return (await self.client.url_for_oauth(app, sdk.OAuthPrompt.CONSENT(), None, None, None)).login_url()

    async def finish(self, callback):
        await self.client.login_with_oauth_callback(callback)
        self.device = await Device.start(self.client)
        return self.device.id

    async def join(self, address):
        room_id = (await self.client.join_room_by_id_or_alias(address, [])).id()
        assert (await self.client.resolve_room_alias(address)).room_id == room_id
        self.chat = await self.device.open(room_id)
        return room_id

    async def say(self, text):
        await self.chat.say(text)

    async def texts(self):
        return self.chat.texts()

    async def token(self):
        return self.client.session().access_token

    async def was_signed_out(self):
        return "did_receive_auth_error" in self.delegate.last

    async def sign_out(self):
        await self.stop()
        await self.client.logout()


class JsApp:
    redirect_uri = "https://app.example/"

    async def start(self, proxy, _folder):
        command = ["node", Path(__file__).with_name("js-app.js"), proxy.url, self.redirect_uri]
        env = os.environ | {"NODE_EXTRA_CA_CERTS": str(proxy.certificate)}
        self.process = await asyncio.create_subprocess_exec(*command, stdin=PIPE, stdout=PIPE, env=env)

    async def stop(self):
        with suppress(ProcessLookupError):
            self.process.kill()
        await self.process.wait()

    def __getattr__(self, name):
        async def call(*values):
            self.process.stdin.write(json.dumps([name, *values]).encode() + b"\n")
            answer = await self.process.stdout.readline()
            assert answer, f"js-app.js has exited in `{name}`"
            return json.loads(answer)

        return call
