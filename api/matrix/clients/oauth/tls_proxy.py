"""Puts https in front of a node, because the Rust SDK revokes no token without it."""

import asyncio
import ssl
import subprocess
from contextlib import closing, suppress
from urllib.parse import urlsplit

from local_nodes import free_port

PORT = free_port()
NEW_CERTIFICATE = """openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=proxy
    -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE -keyout key.pem -out certificate.pem"""


class Proxy:
    """Holds back requests that renew a token until `may_renew` is set. `renewals` has the statuses of their answers."""

    url = f"https://127.0.0.1:{PORT}"

    def __init__(self, folder, node_url):
        subprocess.run(NEW_CERTIFICATE.split(), cwd=folder, check=True, capture_output=True)
        self.certificate, self.tls = folder / "certificate.pem", ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(self.certificate, folder / "key.pem")
        self.node_url, self.is_asked, self.may_renew, self.renewals = node_url, False, asyncio.Event(), []

    async def listen(self):
        return await asyncio.start_server(self.connect, "127.0.0.1", PORT, ssl=self.tls)

    async def connect(self, from_client, to_client):
        from_node, to_node = await asyncio.open_connection("127.0.0.1", urlsplit(self.node_url).port)
        is_renewing = False

        async def copy(reader, writer):
            nonlocal is_renewing
            with closing(writer), suppress(OSError):
                while data := await reader.read(1 << 16):
                    if reader is from_client and b"grant_type=refresh_token" in data:
                        self.is_asked = is_renewing = True
                        await self.may_renew.wait()
                    elif reader is from_node and is_renewing:
                        self.renewals.append(int(data.split()[1]))
                        is_renewing = False
                    writer.write(data)
                    await writer.drain()

        with suppress(asyncio.CancelledError):
            await asyncio.gather(copy(from_client, to_node), copy(from_node, to_client))
