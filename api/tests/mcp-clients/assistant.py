"""An assistant made of the official Python client: python assistant.py URL REDIRECT_URI auto|legacy

Each line of its input and output is JSON. It prints the link for the person, and reads the URL that led back.
Then it prints the protocol's version and the tools, and answers each call that it reads.
"""

import asyncio
import json
import sys
from urllib.parse import parse_qsl, urlsplit

import httpx2
from mcp import Client, MCPError
from mcp.client.auth import OAuthClientProvider
from mcp.client.streamable_http import streamable_http_client
from mcp.shared.auth import AuthorizationCodeResult, OAuthClientMetadata


class Storage:
    tokens = client_info = None

    async def get_tokens(self):
        return self.tokens

    async def set_tokens(self, tokens):
        self.tokens = tokens

    async def get_client_info(self):
        return self.client_info

    async def set_client_info(self, client_info):
        self.client_info = client_info


async def say(value):
    print(json.dumps(value), flush=True)


async def receive():
    return json.loads(await asyncio.to_thread(sys.stdin.readline) or "null")


async def come_back():
    return AuthorizationCodeResult(**dict(parse_qsl(urlsplit(await receive()).query)))


async def main(url, redirect_uri, mode):
    metadata = OAuthClientMetadata(client_name="Tea Helper", redirect_uris=[redirect_uri])
    oauth = OAuthClientProvider(url, metadata, Storage(), say, come_back)
    async with (
        httpx2.AsyncClient(auth=oauth, timeout=None) as http,
        Client(streamable_http_client(url, http_client=http), mode=mode) as client,
    ):
        tools = (await client.list_tools()).tools
        await say({"version": client.protocol_version, "tools": [tool.name for tool in tools]})
        while call := await receive():
            try:
                await say((await client.call_tool(**call)).model_dump(mode="json", by_alias=True))
            except MCPError as error:
                await say({"thrown": str(error)})


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
