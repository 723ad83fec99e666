"""The writes that take no `Idempotency-Key`, and those that take no `If-Lock`.

Generated from /openapi.json by `cluster-scripts/check-python-client --generate`. Do not edit.
"""

WITHOUT_KEY = (
    "POST /v1/consumers/{group}/ack",
    "POST /v1/consumers/{group}/extend",
    "POST /v1/consumers/{group}/nack",
    "POST /v1/files/{file}/link",
    "POST /v1/me/confirmation",
    "POST /v1/me/confirmation/begin",
    "POST /v1/me/passkeys/begin",
    "POST /v1/me/passkeys/finish",
    "PUT /v1/me/password",
    "POST /v1/me/recovery-codes",
    "PUT /v1/me/totp",
    "POST /v1/me/totp/begin",
    "PUT /v1/presence",
    "POST /v1/rooms/{room}/incoming",
    "POST /v1/rooms/{room}/messages/{seq}/append",
    "POST /v1/rooms/{room}/signals",
    "PUT /v1/rooms/{room}/typing",
    "POST /v1/sessions",
    "DELETE /v1/sessions/current",
    "POST /v1/sessions/passkey/begin",
    "POST /v1/sessions/passkey/finish",
    "POST /v1/users/{user}/keys",
    "PUT /v1/users/{user}/password",
    "POST /v1/users/{user}/password-reset",
    "POST /v1/users/{user}/sessions",
)

WITHOUT_LOCK = (
    "POST /in/{token}",
    "PUT /v1/cluster/files",
    "POST /v1/cluster/nodes",
    "DELETE /v1/cluster/nodes/{id}",
    "POST /v1/cluster/nodes/{id}/promote",
    "POST /v1/cluster/replicas",
    "POST /v1/cluster/snapshot",
    "POST /v1/cluster/transfer",
    "POST /v1/files",
    "POST /v1/files/{file}/link",
    "POST /v1/me/confirmation/begin",
    "POST /v1/me/passkeys/begin",
    "POST /v1/me/totp/begin",
    "PUT /v1/presence",
    "POST /v1/rooms/{room}/messages/{seq}/append",
    "POST /v1/rooms/{room}/signals",
    "PUT /v1/rooms/{room}/typing",
    "POST /v1/sessions/passkey/begin",
)
