"""A web app with clients that it creates at import. `wsgi` and `asgi` answer with JSON. The query names a room."""

import asyncio
import json
import os
import socket
import threading
import time
from contextlib import closing

import quorate
from quorate import AsyncQuorate, Quorate

from own_node import jwt_of

SETTINGS = {"nodes": os.environ["NODE"], "ca_file": os.environ["CA_FILE"], "get_jwt": lambda: jwt_of("app")}
client, async_client = Quorate(**SETTINGS), AsyncQuorate(**SETTINGS)
if os.environ.get("USE_AT_IMPORT"):
    client.me()


def about(_):
    # Django refuses to use its database on a thread with a running event loop.
    return {"pid": os.getpid(), "package": quorate.__file__, "has_loop": asyncio._get_running_loop() is not None}


def send(room):
    return {"pid": os.getpid(), "user": client.me()["user"], "seq": client.room(room).send("tea")["seq"]}


def send_with_new_client(room):
    return Quorate(**SETTINGS).room(room).send("tea")["seq"]


def count_files(_):
    return len(os.listdir("/dev/fd"))


def wait(room):
    """Stays open until another request has sent a message."""
    with closing(client.feed(client.position())) as feed:
        client.room(room).send("waiting")
        return next(event["data"]["text"] for event in feed if event["data"].get("text") == "tea")


def stream(room):
    """Reads the tokens from a socket that the request has opened, as the library of a language model would."""
    ours, theirs = socket.socketpair()

    def write():
        with theirs:
            for word in (b"Green ", b"tea"):
                time.sleep(0.01)
                theirs.sendall(word)

    def tokens():
        assert asyncio._get_running_loop() is None
        while chunk := ours.recv(100):
            yield chunk.decode()

    with ours:
        threading.Thread(target=write).start()
        return client.room(room).stream(tokens())["text"]


def stream_with_timeout(room):
    import gevent

    request = gevent.getcurrent()

    def tokens():
        yield "Green"
        gevent.kill(request, timeout)
        time.sleep(3600)

    with gevent.Timeout(None, False) as timeout:
        client.room(room).stream(tokens())
    return client.room(room).message(1)


def copy_file(_):
    content = os.urandom(600_000)
    with client.lock(content[:8].hex()):
        return b"".join(client.files.download(client.files.upload(content)["id"])) == content


def wsgi(environ, start_response):
    body = json.dumps(globals()[environ["PATH_INFO"][1:]](environ["QUERY_STRING"])).encode()
    start_response("200 OK", [("content-length", str(len(body)))])
    return [body]


async def asgi(scope, receive, respond):
    view, room = scope["path"][1:], scope["query_string"].decode()

    async def tokens():
        yield "Green"
        await async_client.room(room).send("written")
        await asyncio.Event().wait()

    if view == "send_async":
        result = (await async_client.room(room).send("tea"))["seq"]
    elif view == "stream_until_disconnect":
        writing = asyncio.create_task(async_client.room(room).stream(tokens()))
        while (await receive())["type"] != "http.disconnect":
            pass
        writing.cancel()
        await asyncio.wait([writing])
        return
    else:
        result = await asyncio.to_thread(globals()[view], room)
    await respond({"type": "http.response.start", "status": 200})
    await respond({"type": "http.response.body", "body": json.dumps(result).encode()})
