"""A single node that trusts the JSON Web Tokens of an app, and may send requests to this machine."""

import base64
import hmac
import json
import os
import socket
import subprocess
import time
from contextlib import contextmanager

SECRET = "a secret that the app shares with the node"


def jwt_of(subject, seconds=3600):
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    claims = {"iss": "app", "aud": "chat", "sub": subject, "exp": int(time.time()) + seconds}
    content = b".".join(encode(json.dumps(part).encode()) for part in ({"alg": "HS256"}, claims))
    return (content + b"." + encode(hmac.digest(SECRET.encode(), content, "sha256"))).decode()


@contextmanager
def running_node(folder, tls=False):
    """Yields the node's URL, perhaps before it is ready. With TLS, its certificate authority is `folder/ca.crt`."""
    program = os.environ["QUORATE_BIN"]
    (folder / "node.toml").write_text('[[issuer]]\nissuer = "app"\naudience = "chat"\nsecret_file = "secret"\n')
    (folder / "secret").touch(0o600)
    (folder / "secret").write_text(SECRET)
    with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as other:
        port, peer = one.getsockname()[1], f"127.0.0.1:{other.getsockname()[1]}"
    url = f"https://localhost:{port}" if tls else f"http://127.0.0.1:{port}"
    flags = f"--id 1 --data-dir data --client-addr 127.0.0.1:{port} --peer-addr {peer} --initial-cluster 1={peer}={url}"
    flags += " --config node.toml --auth on --outgoing-allow 127.0.0.1/32 --log-filter error"
    if tls:
        subprocess.run([program, "cert", "--dir", folder, "1=localhost"], check=True)
        flags += " --tls-cert node-1.crt --tls-key node-1.key"
    with subprocess.Popen([program, "serve", *flags.split()], cwd=folder) as node:
        try:
            yield url
        finally:
            node.kill()
