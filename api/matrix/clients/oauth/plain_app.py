"""Does with plain HTTP what an app and the chat page do for a sign-in by OAuth 2.0."""

import base64
import hashlib
from urllib.parse import parse_qsl, urlsplit

from integrations import URLS, token
from people import CLIENT, HTTP, User, ok

OAUTH = "/_matrix/oauth"
BACK = "https://app.example/back?tab=1"
ANYBODY = User("", None, URLS[1])
INVALID_GRANT = (400, "invalid_grant")
# After this many refreshes, a refresh token is old although its grace has not passed.
REFRESHES_UNTIL_OLD = 10


def encode(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def page_of(**credentials):
    session = ok(ANYBODY.request("POST", "/v1/sessions", credentials))
    return User(session["user"], session["token"], URLS[0])


def register(uri=BACK, **fields):
    client = {"client_name": "Tea", "client_uri": "https://app.example", "redirect_uris": [uri]}
    return ANYBODY.request("POST", f"{OAUTH}/register", client | fields)


def error(response):
    return response.status_code, response.json().get("error")


def is_signed_in(user):
    return user.request("GET", f"{CLIENT}/account/whoami").status_code == 200


class App:
    def __init__(self, device="PHONE", **changes):
        self.verifier = token() + token()
        self.query = {
            "client_id": ok(register())["client_id"],
            "redirect_uri": BACK,
            "response_type": "code",
            "scope": f"urn:matrix:client:api:* urn:matrix:client:device:{device}",
            "state": "a b&c",
            "code_challenge": encode(hashlib.sha256(self.verifier.encode()).digest()),
            "code_challenge_method": "S256",
        } | changes

    def ask(self, page, method="POST"):
        return page.request(method, f"{OAUTH}/consent", **self.query)

    def code(self, page):
        url = urlsplit(ok(self.ask(page))["redirect"])
        result = dict(parse_qsl(getattr(url, self.query.get("response_mode", "query"))))
        assert result["state"] == self.query["state"]
        assert url.geturl().startswith(self.query["redirect_uri"])
        return result["code"]

    def post(self, path, **form):
        return HTTP.post(f"{URLS[1]}{OAUTH}/{path}", data={"client_id": self.query["client_id"]} | form)

    def redeem(self, code, **changes):
        form = {"code": code, "redirect_uri": self.query["redirect_uri"], "code_verifier": self.verifier}
        return self.post("token", grant_type="authorization_code", **form | changes)

    def refresh(self, **changes):
        return self.post("token", grant_type="refresh_token", refresh_token=self.tokens["refresh_token"], **changes)

    def sign_in(self, page, code=None):
        self.tokens = ok(self.redeem(code or self.code(page)))
        return User(page.name, self.tokens["access_token"], URLS[2])
