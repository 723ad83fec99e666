"""A device that uses the Matrix Rust SDK as Element X does: a sync service, a list of rooms, and timelines."""

import asyncio
import time

import matrix_sdk_python as sdk

from local_nodes import WAIT_S

PASSWORD = "correct horse"
UNREADABLE = "(unable to decrypt)"
ROOMS_MAX = 1000
# The SDK can abort the process when Python frees the last object of a client, so all devices are kept.
DEVICES = []


async def until(read, wanted=True):
    """Polls what the SDK shows until it is the wanted value."""
    deadline = time.monotonic() + WAIT_S
    while (value := await result if asyncio.iscoroutine(result := read()) else result) != wanted:
        assert time.monotonic() < deadline, f"expected {wanted!r}, but it is still {value!r}"
        await asyncio.sleep(0.05)


class Calls:
    """A listener of any kind. It keeps the arguments of each method's last call."""

    def __init__(self):
        self.last = {}

    def __getattr__(self, name):
        return lambda *arguments: self.last.update({name: arguments})


class Vector:
    """A listener that applies the SDK's changes to a list."""

    def __init__(self):
        self.items = []

    def on_update(self, changes):
        items = list(self.items)
        for change in changes:
            match type(change).__name__.rpartition(".")[2]:
                case "APPEND":
                    items += change.values
                case "RESET" | "CLEAR":
                    items = list(getattr(change, "values", []))
                case "PUSH_FRONT":
                    items.insert(0, change.value)
                case "PUSH_BACK":
                    items.append(change.value)
                case "POP_FRONT":
                    del items[0]
                case "POP_BACK":
                    del items[-1]
                case "INSERT":
                    items.insert(change.index, change.value)
                case "SET":
                    items[change.index] = change.value
                case "REMOVE":
                    del items[change.index]
                case "TRUNCATE":
                    del items[change.length :]
        self.items = items


class Chat(Vector):
    """An open room."""

    def __init__(self, room, timeline):
        super().__init__()
        self.room, self.timeline = room, timeline

    def messages(self):
        """Returns the messages that have come back from the server."""
        events = [event for item in self.items if (event := item.as_event())]
        return [event for event in events if event.is_remote and event.content.is_msg_like()]

    def texts(self):
        kinds = [event.content.content.kind for event in self.messages()]
        shown = [kind for kind in kinds if kind.is_message() or kind.is_unable_to_decrypt()]
        return [kind.content.body if kind.is_message() else UNREADABLE for kind in shown]

    async def unread(self):
        return (await self.room.room_info()).num_unread_messages

    async def say(self, text):
        await self.timeline.send(sdk.message_event_content_from_markdown(text))
        await until(lambda: text in self.texts())

    async def scroll_to_start(self):
        await until(lambda: self.timeline.paginate_backwards(10))


def builder_for(url, folder):
    builder = sdk.ClientBuilder().homeserver_url(url)
    if folder:
        builder = builder.session_paths(str(folder / "data"), str(folder / "cache"))
    else:
        builder = builder.in_memory_store()
    builder = builder.sliding_sync_version_builder(sdk.SlidingSyncVersionBuilder.DISCOVER_NATIVE)
    return builder.auto_enable_cross_signing(True).auto_enable_backups(True)


class Device:
    @classmethod
    async def sign_in(cls, url, name, folder):
        client = await builder_for(url, folder).build()
        await client.login(name, PASSWORD, "Phone", None)
        return await cls.start(client)

    @classmethod
    async def start(cls, client):
        self = cls()
        self.client = client
        DEVICES.append(self)
        self.id, self.encryption = self.client.user_id(), self.client.encryption()
        await self.encryption.wait_for_e2ee_initialization_tasks()
        self.sync = await self.client.sync_service().finish()
        self.service, self.list, self.states = self.sync.room_list_service(), Vector(), Calls()
        rooms = await self.service.all_rooms()
        entries = rooms.entries_with_dynamic_adapters(ROOMS_MAX, self.list)
        entries.controller().set_filter(sdk.RoomListEntriesDynamicFilterKind.NON_LEFT())
        # The SDK stops a listener when its handle is dropped.
        self.handles = [rooms, entries, self.sync.state(self.states)]
        await self.sync.start()
        return self

    def room_names(self):
        return [room.display_name() or "" for room in self.list.items]

    def membership(self, room_id):
        return (room := self.client.get_room(room_id)) and room.membership()

    async def open(self, room_id):
        await until(lambda: self.membership(room_id), sdk.Membership.JOINED)
        room = self.service.room(room_id)
        chat = Chat(room, await room.timeline())
        self.handles.append(await chat.timeline.add_listener(chat))
        # Subscribe last. A timeline that the SDK builds while events arrive can show them twice (its issue 4758).
        await self.service.subscribe_to_rooms([room_id])
        return chat

    async def accept(self, room_id):
        await until(lambda: self.membership(room_id), sdk.Membership.INVITED)
        await self.client.get_room(room_id).join()
        return await self.open(room_id)

    async def create_encrypted_room(self, guest):
        parameters = sdk.CreateRoomParameters(
            name=None,
            is_encrypted=True,
            is_direct=True,
            visibility=sdk.RoomVisibility.PRIVATE(),
            preset=sdk.RoomPreset.TRUSTED_PRIVATE_CHAT,
            invite=[guest.id],
        )
        return await self.client.create_room(parameters)
