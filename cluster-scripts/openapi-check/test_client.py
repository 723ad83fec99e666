"""Uses the client that `checks/generators` has generated. Arguments: a node's URL, and the file of its document."""

import json
import sys
from io import BytesIO
from pathlib import Path

import quorate_client
from quorate_client import Client, models
from quorate_client.api.changes import list_changes
from quorate_client.api.files import get_file, upload_file
from quorate_client.api.messages import send_message
from quorate_client.api.rooms import create_room, delete_room
from quorate_client.api.users import create_user, update_user
from quorate_client.types import File

url, document = sys.argv[1:]
client = Client(url, raise_on_unexpected_status=True, httpx_args={"trust_env": False})

operations = sum(len(methods) for methods in json.loads(Path(document).read_bytes())["paths"].values())
modules = list(Path(quorate_client.__file__).parent.glob("api/*/[!_]*.py"))
assert len(modules) == operations, f"{len(modules)} of {operations} operations were generated"

# A message is sent, and comes back as a typed change.
create_room.sync(client=client, body=models.NewRoom(room="hall", kind=models.RoomKind.PUBLIC))
message = models.NewMessage(text="hello", attributes=models.Attributes.from_dict({"any": [1, {"json": None}]}))
sent = send_message.sync("hall", client=client, body=message)
assert isinstance(sent, models.Sent), sent
[change] = list_changes.sync(client=client, position="start", events="message").changes
assert isinstance(change, models.BusChangeMessage), change
assert (change.data.text, change.data.attributes) == (message.text, message.attributes), change

# Errors, changes that are gone, and the events of later versions can be read.
delete_room.sync("hall", client=client)
assert isinstance(send_message.sync("hall", client=client, body=message), models.Problem)
[change] = list_changes.sync(client=client, position="start", events="message").changes
assert isinstance(change, models.BusChangeOther) and change.gone, change
later = {"id": "1-1", "attempt": 1, "position": "1.1.1", "event": "later", "data": {"a": 1}}
assert isinstance(models.Deliveries.from_dict({"deliveries": [later]}).deliveries[0], models.DeliveryOther)

# The generator gives no warning for what can break these: an enum with documented words, and a schema named `File`.
create_user.sync(client=client, body=models.NewUser(user="ada"))
user = update_user.sync("ada", client=client, body=models.UserPatch(role=models.UserRole.ADMIN, email=None))
assert user.role is models.UserRole.ADMIN, user
file = upload_file.sync(client=client, name="a.bin", body=File(BytesIO(b"\x00\xff")))
assert get_file.sync(file.id, client=client).payload.read() == b"\x00\xff"
