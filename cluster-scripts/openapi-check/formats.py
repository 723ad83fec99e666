"""Generates valid strings for the formats that the OpenAPI document names."""

from datetime import datetime

from hypothesis import strategies as st

# Only a few names, so that requests often refer to things that earlier requests created.
NAMES = ["ann", "bob", "hall", "[Nick]|away", "room-7", "张三", "é", "%41"]


def text(bytes_max, least=0):
    """Generates text of at most `bytes_max` bytes of UTF-8. It stays short, because other tests cover the limits."""
    any_character = st.characters(exclude_categories=("Cs",))
    return st.text(
        any_character,
        min_size=least,
        max_size=bytes_max // 4 if bytes_max < 200 else 40,
    )


def label(bytes_max, least=0):
    visible = st.characters(exclude_categories=("Cs", "Cc"))
    return st.text(visible, min_size=least, max_size=min(bytes_max // 4, 40))


def encoded(name):
    return "".join(f"%{byte:02X}" for byte in name.encode())


times = st.datetimes(
    min_value=datetime(1970, 1, 1),
    max_value=datetime(9999, 1, 1),
).map(lambda time: time.isoformat(timespec="milliseconds") + "Z")

ports = st.integers(1, 65535)

FORMATS = {
    "quorate-name": st.sampled_from(NAMES),
    "quorate-kind": st.sampled_from(["text", "action", "system", "notice", "张"]),
    "quorate-text": text(1024),
    "quorate-client-id": text(128, least=1),
    "quorate-display-name": label(256, least=1),
    "quorate-title": label(1024),
    "quorate-button-label": st.sampled_from(["Approve", "批 准"]),
    "quorate-team-name": st.sampled_from(["Acme", "茶 馆"]),
    "quorate-emoji-name": st.sampled_from(["polly", "+2", "赞"]),
    "quorate-password": text(128, least=1),
    "quorate-owner": label(128, least=1),
    "quorate-device": label(128, least=1),
    "quorate-file-name": st.sampled_from(["a.txt", "茶 1.png"]),
    "quorate-link": st.just("1.1.AAAA"),
    "quorate-email": st.sampled_from(["ann@example.org", "a@b", "a+b@c.d"]),
    "quorate-time": times,
    "quorate-client-url": ports.map(lambda port: f"http://127.0.0.1:{port}"),
    "quorate-peer-addr": ports.map(lambda port: f"127.0.0.2:{port}"),
    "quorate-encoded-name": st.sampled_from(NAMES).map(encoded),
    "quorate-position": st.integers(0, 20).map(lambda rev: f"1.1.{rev}"),
    "quorate-if-lock": st.tuples(
        st.sampled_from(NAMES).map(encoded), st.integers(0, 100)
    ).map(lambda lock: f"{lock[0]};token={lock[1]}"),
    "quorate-backup-place": st.just("/backups"),
    "quorate-base-url": st.sampled_from(
        ["https://example.org", "http://127.0.0.1:8080/chat/"]
    ),
    "quorate-code": st.sampled_from(["123456", "abcd-efgh"]),
    "quorate-host": st.sampled_from(["127.0.0.1"]),
    "quorate-issuer": st.sampled_from(["https://example.org", "茶"]),
    "quorate-jwt": st.sampled_from(["eyJhbGciOiJIUzI1NiJ9.e30.c2ln"]),
    "quorate-mail-login": st.sampled_from(["ann", "茶 1"]),
    "quorate-mailbox": st.sampled_from(["chat@example.org", "Chat <chat@example.org>"]),
    "quorate-p256-point": st.sampled_from(
        [
            "BGsX0fLhLEJH-Lzm5WOkQPJ3A32BLeszoPShOUXYmMKWT-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"
        ]
    ),
    "quorate-push-secret": st.sampled_from(["whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"]),
    "quorate-push-url": st.sampled_from(["https://example.org/push"]),
    "quorate-subject": st.sampled_from(["248289761001", "张三"]),
    "quorate-suspension-reason": st.sampled_from(["spam", "茶"]),
    "quorate-time-zone": st.sampled_from(["Europe/Berlin", "UTC"]),
    "quorate-totp-secret": st.sampled_from(["AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"]),
    "quorate-start": st.sampled_from(["now", "start", "1.1.0", "1.1.3"]),
    "quorate-delivery": st.sampled_from(["12-1", "0-0", "3-2"]),
    "quorate-hook-url": st.sampled_from(
        ["https://example.org/hook", "http://example.org:8080/a?b=c"]
    ),
    "quorate-record-key": st.sampled_from(["longjing", "茶 1", "a:b", "%41"]),
    "quorate-txn-path": st.sampled_from(
        [
            "/v1/records/stock/longjing",
            "/v1/users/ann",
            "/api/users/bob",
            "/v1/rooms/hall",
            "/v1/rooms/hall/messages/1",
            "/v1/locks/hall",
        ]
    ),
    "quorate-server-name": st.sampled_from(["example.org", "example.org:8448"]),
    "quorate-regex": st.sampled_from(["@irc_.*", "#irc_[a-z]+"]),
    "quorate-lock-reason": st.sampled_from(["the holder hangs", "茶"]),
    # A cursor encodes a list and a name in it. These are made up, so `fix_query` drops them.
    "quorate-cursor": st.sampled_from(["u616e6e", "r68616c6c", "m616e6e"]),
}
