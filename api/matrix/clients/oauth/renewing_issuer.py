"""An issuer that gives refresh tokens, and accepts each of them once."""

from collections import Counter
from urllib.parse import parse_qsl, urlencode

from integrations import token
from test_single_sign_on import SECRET, Issuer

OFFLINE = "offline_access"


class RenewingIssuer(Issuer):
    """`renewals` counts each person's accepted tokens, and `attempts` all of their requests."""

    def __init__(self, url):
        super().__init__(url)
        self.owners, self.used, self.renewals, self.attempts = {}, set(), Counter(), Counter()
        # By person: the answer in place of new tokens, the claims of the next ID token, and the error for the scope.
        # An empty error comes only with the code.
        self.errors, self.changes, self.refuses_scope = {}, {}, {}
        self.lacks_info = set()

    def respond(self, request):
        path, _, query = request.target.partition("?")
        fields = dict(parse_qsl(query or request.body.decode()))
        if path == "/authorize" and OFFLINE in fields["scope"] and (refusal := self.refuses_scope.get(self.person)):
            result = urlencode({"state": fields["state"], "error": refusal})
            return 302, {}, ("location", f"{fields['redirect_uri']}?{result}")
        if path == "/token" and fields.get("client_secret") == SECRET:
            return self.renew(fields["refresh_token"]) if "refresh_token" in fields else self.redeem(request, fields)
        if path == "/info":
            person = request.headers["authorization"].removeprefix("Bearer ")
            return (503, {}) if person in self.lacks_info else (200, {"sub": person, "staff": True})
        answer = super().respond(request)
        if path.endswith("openid-configuration"):
            answer[1]["scopes_supported"] = ["openid", "profile", OFFLINE]
        return answer

    def redeem(self, request, fields):
        asked = self.codes[fields["code"]]
        person, is_offline = asked["person"], OFFLINE in asked["scope"]
        if is_offline and person in self.refuses_scope:
            return 400, {"error": "not_allowed", "error_description": "Offline tokens not allowed for the user"}
        _, tokens = super().respond(request)
        return 200, tokens | {"access_token": person} | ({"refresh_token": self.issue(person)} if is_offline else {})

    def issue(self, person):
        self.owners[new := token()] = person
        return new

    def renew(self, shown):
        person = self.owners[shown]
        self.attempts[person] += 1
        if person in self.errors:
            status, error = self.errors[person]
            return status, {"error": error, "error_description": f"it is about {shown}"}
        if shown in self.used:
            return 400, {"error": "invalid_grant"}
        self.used.add(shown)
        tokens = {"access_token": person, "refresh_token": self.issue(person)}
        claims = self.changes.get(person, {})
        self.renewals[person] += 1
        return 200, tokens | ({} if claims is None else {"id_token": self.sign({"sub": person} | claims)})
