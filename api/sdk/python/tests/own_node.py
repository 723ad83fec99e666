"""A single node that trusts the JSON Web Tokens of an app, and may send requests to this machine."""

import base64
import hmac
import json
import subprocess
import time
from contextlib import contextmanager

from local_nodes import Node, program

SECRET = "a secret that the app shares with the node"


def jwt_of(subject, seconds=3600, **claims):
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    claims |= {"iss": "app", "aud": "chat", "sub": subject, "exp": int(time.time()) + seconds}
    content = b".".join(encode(json.dumps(part).encode()) for part in ({"alg": "HS256"}, claims))
    return (content + b"." + encode(hmac.digest(SECRET.encode(), content, "sha256"))).decode()


@contextmanager
def running_node(folder, tls_host=None):
    """Yields the node's URL. With `tls_host`, it uses TLS, and its certificate authority is `folder/ca.crt`."""
    (folder / "node.toml").write_text('[[issuer]]\nissuer = "app"\naudience = "chat"\nsecret_file = "secret"\n')
    (folder / "secret").touch(0o600)
    (folder / "secret").write_text(SECRET)
    flags = ["--config=node.toml", "--auth=on", "--outgoing-allow=127.0.0.1/32"]
    if tls_host:
        subprocess.run([program(), "cert", "--dir", folder, f"1={tls_host}"], check=True)
        flags += ["--tls-cert=node-1.crt", "--tls-key=node-1.key"]
    with Node(folder, *flags, authority=tls_host and folder / "ca.crt", tls_host=tls_host) as node:
        yield f"https://{tls_host}:{node.port}" if tls_host else node.url
