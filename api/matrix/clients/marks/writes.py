"""Each way to put a mark into the store. The actions try those of `Writes.all` in every situation."""

import struct
import zlib
from datetime import UTC, datetime, timedelta

from marks.model import USERS
from marks.node import matrix_id
from people import APIS, CLIENT, SERVER, related, text

from local_nodes import until

# Every text has this word, so that one search asks for all of them.
COMMON = "tea"


def picture(word):
    """Returns a PNG of 64 by 64 pixels with the word as its comment."""
    header = b"IHDR" + struct.pack(">IIB4x", 64, 64, 8)
    chunks = [header, b"tEXtComment\0" + word.encode(), b"IDAT" + zlib.compress(bytes(65 * 64)), b"IEND"]
    return b"\x89PNG\r\n\x1a\n" + b"".join((len(c) - 4).to_bytes(4) + c + zlib.crc32(c).to_bytes(4) for c in chunks)


def sentence(mark):
    return f"{COMMON} {mark.word}"


def mxc(upload):
    return f"mxc://{SERVER}/{upload.file}"


def v1(room, message=None):
    return f"/v1/rooms/{room.name}" + (f"/messages/{message.seq}" if message else "")


def matrix(room):
    return f"{CLIENT}/rooms/{room.id}"


class Writes:
    def __init__(self, node, model, findings):
        self.node, self.model, self.findings, self.random = node, model, findings, model.random
        self.with_files = [self.file, self.image, self.sticker, self.edit_with_file, self.avatar]
        self.without_files = [self.message, self.reply, self.edit, self.react, self.signal, self.title, self.topic]
        self.without_files += [self.custom_state, self.custom_event, self.encrypted, self.encrypted_relation]
        self.all = self.without_files + self.with_files

    def through_v1(self):
        return self.random.random() < 0.5

    def target(self, room, author=None):
        """Picks a message. The user who acts on it may be unable to read it."""
        messages = [mark for mark in self.model.marks if mark.room is room and mark.kind == "text" and mark.is_alive()]
        return self.random.choice([mark for mark in messages if mark.author == author] or messages)

    def request(self, marks, method, path, body=None, files=(), **query):
        """Sends a write. The node may refuse more than the model does, for example because of a role."""
        first = marks[0]
        answer = self.node.call(first.author, method, path, body, **query)
        words = ", ".join(f"{mark.kind} {mark.word}" for mark in marks)
        self.findings.log.append(f"{first.author}: {method} {path} ({words}) {'' if answer.ok else answer.body[:120]}")
        for mark in marks:
            mark.refused = mark.refused or (None if answer.ok else "the node refused it")
            self.model.accept(mark)
        for file in files:
            if not first.refused:
                file.references.append(first)
            elif answer.ok:
                # The node has dropped the write, or accepted it wrongly.
                file.optional, file.refused = True, None if file.recipients else first.refused
        self.model.remember(files)
        first.event = answer.json.get("event_id")
        self.findings.read(first.author, "the answer to a write", answer.body, but=marks)
        return answer

    def send_v1(self, mark, *labels, files=(), **fields):
        body = {"text": sentence(mark), "files": [file.file for file in files]} | fields
        body |= {label.kind: label.word for label in labels}
        mark.seq = self.request([mark, *labels], "POST", f"{v1(mark.room)}/messages", body, files).json.get("seq")
        if not mark.refused:
            page = self.node.must(mark.author, "GET", f"{matrix(mark.room)}/messages", dir="b", limit=1)
            mark.event = page.json["chunk"][0]["event_id"]
        return mark

    def send_event(self, mark, event_type, content, *labels, files=()):
        self.request([mark, *labels], "PUT", f"{matrix(mark.room)}/send/{event_type}/t{mark.at}", content, files)
        if not mark.refused and mark.kind in ("text", "caption", "sticker"):
            mark.seq = self.node.must("root", "GET", v1(mark.room)).json["last_seq"]
        return mark

    def set_state(self, kind, user, room, event_type, field, files=(), **more):
        mark = self.model.write(kind, user, room, key=event_type)
        self.request([mark], "PUT", f"{matrix(room)}/state/{event_type}", {field: mark.word} | more, files)
        return mark

    def upload(self, kind, user):
        mark = self.model.write(kind, user, file="unknown")
        if kind == "file":
            mark.file = self.request([mark], "POST", "/v1/files", picture(mark.word), name=mark.word).json.get("id")
        else:
            mark.recipients = USERS
            answer = self.request([mark], "POST", "/_matrix/media/v3/upload", picture(mark.word), filename=mark.word)
            mark.file = answer.json.get("content_uri", "").rpartition("/")[2]
        return mark

    def message(self, user, room, api=None):
        mark = self.model.write("text", user, room)
        if (api or self.random.choice(APIS)) == "matrix":
            return self.send_event(mark, "m.room.message", text(sentence(mark)))
        labels = [self.model.write(kind, user, room, parent=mark) for kind in ("kind", "client_id")]
        return self.send_v1(mark, *labels, attributes={"note": mark.word})

    def link(self, user, room, site):
        """Mentions all members, and links to a page whose title is its path backwards."""
        mark = self.model.write("link", user, room)
        preview = self.model.write("preview", user, room, parent=mark)
        self.model.accept(preview)
        self.send_v1(mark, text=f"{sentence(mark)} {site}/page/{preview.word[::-1]}", mentions=room.members())
        until(lambda: self.node.must(user, "GET", f"{v1(room, mark)}/previews").json["previews"])
        return mark

    def reply(self, user, room, target=None):
        target = target or self.target(room)
        mark = self.model.write("text", user, room)
        if self.through_v1():
            return self.send_v1(mark, thread=target.seq)
        return self.send_event(mark, "m.room.message", text(sentence(mark)) | related("m.thread", target.event))

    def file(self, user, room, file=None):
        file = file or self.upload("file", user)
        return self.send_v1(self.model.write("caption", user, room), files=[file])

    def image(self, user, room):
        files = [self.upload("image's file", user), self.upload("thumbnail's file", user)]
        mark = self.model.write("caption", user, room)
        content = {
            "msgtype": "m.image",
            "filename": "a.png",
            "url": mxc(files[0]),
            "info": {"thumbnail_url": mxc(files[1])},
        }
        return self.send_event(mark, "m.room.message", text(sentence(mark)) | content, files=files)

    def sticker(self, user, room):
        file, mark = self.upload("sticker's file", user), self.model.write("sticker", user, room)
        return self.send_event(mark, "m.sticker", {"body": sentence(mark), "url": mxc(file), "info": {}}, files=[file])

    def encrypted(self, user, room, kind="encrypted event", is_edit=False, **more):
        mark = self.model.write(kind, user, room, is_encrypted_edit=is_edit)
        content = {"algorithm": "m.megolm.v1.aes-sha2", "session_id": "s", "ciphertext": mark.word}
        return self.send_event(mark, "m.room.encrypted", content | more)

    def encrypted_relation(self, user, room):
        target, how = self.target(room, user), self.random.choice(["m.replace", "m.reference", "org.example.any"])
        is_edit = how == "m.replace" and target.author == user
        mark = self.encrypted(user, room, "encrypted relation", is_edit, **related(how, target.event))
        # It may be hidden and removed with its target.
        mark.optional = True
        return mark

    def custom_event(self, user, room):
        mark = self.model.write("custom event", user, room)
        label = self.model.write("event type", user, room, parent=mark)
        return self.send_event(mark, f"org.example.{label.word}", {"note": mark.word}, label)

    def edit(self, user, room, target=None, files=(), **more):
        target = target or self.target(room, user)
        if target.author != user:
            return None
        mark = self.model.write("edit", user, room, parent=target)
        if not files and self.through_v1():
            self.request([mark], "PATCH", v1(room, target), {"text": sentence(mark)})
            return mark
        new = text(sentence(mark)) | more
        content = new | {"m.new_content": new} | related("m.replace", target.event)
        return self.send_event(mark, "m.room.message", content, files=files)

    def edit_with_file(self, user, room, target=None):
        file = self.upload("edit's file", user)
        return self.edit(user, room, target, files=[file], msgtype="m.image", url=mxc(file))

    def react(self, user, room, target=None):
        target = target or self.target(room, user)
        mark = self.model.write("reaction", user, room, parent=target)
        if self.through_v1():
            self.request([mark], "PUT", f"{v1(room, target)}/reactions/{mark.word}")
        else:
            if not room.shows(user, target.at, target.at):
                # The node treats a message outside the user's stays as unknown, and stores an event that stands alone.
                mark.parent, mark.optional = None, True
            self.send_event(mark, "m.reaction", related("m.annotation", target.event, key=mark.word))

    def signal(self, user, room):
        mark = self.model.write("signal", user, room, optional=True)
        self.request([mark], "POST", f"{v1(room)}/signals", {"type": "note", "data": mark.word})

    def title(self, user, room):
        if self.through_v1():
            mark = self.model.write("title", user, room, key="m.room.name")
            self.request([mark], "PATCH", v1(room), {"title": mark.word})
        else:
            self.set_state("title", user, room, "m.room.name", "name")

    def topic(self, user, room):
        return self.set_state("topic", user, room, "m.room.topic", "topic")

    def custom_state(self, user, room):
        return self.set_state("custom state", user, room, "org.example.note", "note")

    def avatar(self, user, room):
        file = self.upload("room avatar's file", user)
        return self.set_state("room avatar", user, room, "m.room.avatar", "note", [file], url=mxc(file))

    def start_streaming(self, user, room):
        return self.send_v1(self.model.write("streamed text", user, room), streaming=True)

    def finish_streaming(self, start):
        mark, path = self.model.write("appended text", start.author, start.room, parent=start), v1(start.room, start)
        self.request([mark], "POST", f"{path}/append", {"offset": len(sentence(start)), "text": f" {mark.word}"})
        self.request([mark], "PATCH", path, {"text": f"{sentence(start)} {mark.word}", "streaming": False})

    def report(self, user, target):
        room, mark = target.room, self.model.write("report", user, target.room, parent=target)
        path = f"{v1(room, target)}/reports" if self.through_v1() else f"{matrix(room)}/report/{target.event}"
        target.reported |= self.request([mark], "POST", path, {"reason": mark.word}).ok

    def redact(self, user, target, with_reason=False):
        room = target.room
        if target.seq and not with_reason and self.through_v1():
            self.findings.log.append(f"{user}: DELETE {v1(room, target)}")
            answer = self.node.call(user, "DELETE", v1(room, target))
        else:
            mark = self.model.write("redaction's reason", user, room, parent=None if target.key else target)
            mark.key, mark.optional = target.key, True
            path = f"{matrix(room)}/redact/{target.event}/t{mark.at}"
            answer = self.request([mark], "PUT", path, {"reason": mark.word})
        if answer.ok:
            self.model.remove(target, "it was redacted")

    def to_device(self, user, recipient):
        mark = self.model.write("to-device message", user, recipients=[recipient])
        body = {"messages": {matrix_id(recipient): {"*": {"note": mark.word}}}}
        self.request([mark], "PUT", f"{CLIENT}/sendToDevice/org.example.note/t{mark.at}", body)

    def own_data(self, user, room):
        own, item = f"{CLIENT}/user/{matrix_id(user)}", "account_data/org.example.note"
        for path in ("/v1/me/data/note", f"{own}/{item}", f"{own}/rooms/{room.id}/{item}"):
            mark = self.model.write("private data", user)
            self.request([mark], "PUT", path, {"value": mark.word})
        mark, tomorrow = self.model.write("scheduled message", user), datetime.now(UTC) + timedelta(days=1)
        body = {"room": room.name, "send_at": tomorrow.isoformat(), "message": {"text": sentence(mark)}}
        self.request([mark], "PUT", "/v1/me/scheduled/note", body)
        mark = self.model.write("display name", user, recipients=USERS)
        self.request([mark], "PATCH", f"/v1/users/{user}", {"display_name": mark.word})
