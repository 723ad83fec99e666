"""Starts HAProxy, nginx and Caddy with the configurations of this folder. Only names, ports and certificates are replaced."""

import contextlib
import functools
import pathlib
import re
import subprocess

import web
from local_nodes import Process, free_port

DEPLOY = pathlib.Path(__file__).resolve().parent.parent
NODES = [f"10.0.0.{n}:7101" for n in (1, 2, 3)]


class Proxy:
    """One proxy in front of three nodes, which are given by their ports."""

    # The write methods that the proxy retries on another node if the request has an Idempotency-Key.
    repeats_with_key = ()
    # Whether the proxy retries a Matrix request that has a body.
    repeats_body = True
    # Whether it also retries a Matrix POST that is safe to repeat.
    repeats_matrix_post = True
    # Whether it gives Matrix's createRoom a key, and retries it.
    repeats_new_room = False

    @contextlib.contextmanager
    def run(self, folder, certificate, nodes, replica=None, authority=None, statuses=(200,)):
        """Yields the port once /livez has one of `statuses`. `authority` is the ca.crt of nodes that use TLS."""
        folder.mkdir()
        port = free_port()
        text = (DEPLOY / self.file).read_text()
        for pattern, new in self.replaced(port, certificate).items():
            text, count = re.subn(pattern, lambda _, new=new: new, text, flags=re.MULTILINE)
            assert count, f"{self.file} has no {pattern}"
        for address, node in zip(NODES, nodes, strict=True):
            assert address in text, f"{self.file} has no {address}"
            text = text.replace(address, f"127.0.0.1:{node}")
        if authority:
            text = re.sub(r"/etc/\w+/quorate-ca\.crt", str(authority), text.replace("#tls ", ""))
        if replica:
            text = re.sub(r"# (.*)10\.0\.0\.4:7101", rf"\g<1>127.0.0.1:{replica}", text)
        (folder / self.file).write_text(self.around(folder, text))
        # Caddy tries for 5 s before it reports a failure.
        timeout = 1 if 200 in statuses else 15
        with Process(self.command(folder), folder / "log", self.environment(folder)) as process:
            process.until(lambda: self.status(port, certificate, timeout) in statuses, f"{self.name} answers", web.TIMEOUT_S)
            yield port

    def status(self, port, certificate, timeout):
        with contextlib.suppress(OSError):
            return web.Client(port, certificate, timeout=timeout).ask("GET", "/livez")[0]

    def around(self, folder, text):
        return text

    def environment(self, folder):
        return {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(folder)}


class HAProxy(Proxy):
    name, file = "HAProxy", "haproxy.cfg"
    repeats_with_key = ("POST", "PUT", "PATCH", "DELETE")
    repeats_new_room = True

    def command(self, folder):
        return ["haproxy", "-db", "-f", self.file]

    def replaced(self, port, certificate):
        return {r"^ *bind :80$": "", r":443 ssl crt \S+": f"127.0.0.1:{port} ssl crt {certificate}"}

    def around(self, folder, text):
        return f"global\n    log stdout format raw local0\n{text}"


class Nginx(Proxy):
    name, file = "nginx", "nginx.conf"
    repeats_with_key = ("PUT", "DELETE")

    def command(self, folder):
        return ["nginx", "-p", str(folder), "-e", "stderr", "-c", self.file]

    def replaced(self, port, certificate):
        return {
            r"listen 80;": f"listen 127.0.0.1:{free_port()};",
            r"listen 443": f"listen 127.0.0.1:{port}",
            r"/etc/nginx/quorate\.\w+": str(certificate),
            r"/var/log/nginx/access\.log": "log",
        }

    def around(self, folder, text):
        places = "".join(f"{kind}_temp_path {folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        http = f"access_log log; {places}\n{text}"
        return f"daemon off; pid {folder}/pid; error_log stderr;\nevents {{}}\nhttp {{ {http} }}\n"


class Caddy(Proxy):
    name, file = "Caddy", "Caddyfile"
    repeats_matrix_post = False

    @functools.cached_property
    def repeats_body(self):
        version = subprocess.check_output(["caddy", "version"], env=self.environment("/"), text=True)
        return tuple(map(int, re.findall(r"\d+", version)[:2])) >= (2, 11)

    def command(self, folder):
        return ["caddy", "run", "--config", self.file, "--adapter", "caddyfile"]

    def replaced(self, port, certificate):
        # Give Caddy a certificate, so that it does not request one from a certificate authority.
        return {r"^chat\.example\.org \{": f"https://127.0.0.1:{port} {{\n\ttls {certificate} {certificate}"}

    def around(self, folder, text):
        if self.repeats_body:
            text = re.sub(r"\t# @transaction .*?\n\n", lambda block: block[0].replace("# ", ""), text, flags=re.DOTALL)
        return text.replace("\n{\n", "\n{\n\tadmin off\n\tauto_https off\n", 1)


ALL = [HAProxy(), Nginx(), Caddy()]
