"""What the node sends by itself while the users act: hooks, notifications and open streams."""

import threading

from marks.node import IS_LONG
from marks.writes import v1
from people import CLIENT

from local_nodes import until

# An open feed stops native notifications, so nobody has both.
SUBSCRIPTIONS = {"bob": ["open feed"], "cyd": ["open feed", "pusher"], "dan": ["notification"]}
if IS_LONG:
    SUBSCRIPTIONS |= {"bob": ["open feed", "pusher"]} | dict.fromkeys(["dan", "eve"], ("notification", "pusher"))


class Deliveries:
    def __init__(self, node, recorder):
        self.node, self.recorder = node, recorder
        # Each entry has a user, a route and bytes.
        self.received = []
        recorder.respond = self.receive

    def receive(self, request):
        if request.path.startswith("/page/"):
            return 200, f"<title>{request.path[::-1]}</title>", ("content-type", "text/html")
        if request.path.startswith("/_matrix"):
            route, user = "pusher", request.json["notification"]["devices"][0]["pushkey"]
        else:
            _, route, user = request.path.split("/")
        self.received.append((user, route, request.body))
        return 200, {"rejected": []}

    def subscribe(self, user):
        must, url = self.node.must, self.recorder.url
        must("root", "PATCH", f"/v1/users/{user}", {"bot": True})
        must(user, "PUT", f"/v1/consumers/{user}", {})
        wanted = SUBSCRIPTIONS.get(user, [])
        if "notification" in wanted:
            must(user, "PUT", "/v1/me/notifications", {"level": "all"})
            must(user, "PUT", "/v1/me/devices/phone/push", {"url": f"{url}/notification/{user}"})
        if "pusher" in wanted:
            pusher = dict.fromkeys(["app_id", "app_display_name", "device_display_name", "pushkey"], user)
            pusher |= {"kind": "http", "lang": "en", "data": {"url": f"{url}/_matrix/push/v1/notify"}}
            must(user, "POST", f"{CLIENT}/pushers/set", pusher)
        if "open feed" in wanted:
            self.listen(user, "open feed", "/v1/stream?with=deltas,signals")

    def follow_room(self, user, room):
        self.listen(user, "open stream", f"{v1(room)}/stream")

    def put_hook(self, user, room):
        """Creates a hook, or resumes one that was paused while its owner was away."""
        body = {"url": f"{self.recorder.url}/hook/{user}", "room": room.name}
        self.node.must(user, "PUT", f"/v1/hooks/{room.label}", body)

    def listen(self, user, route, path):
        def collect(lines):
            for line in lines:
                if line.startswith(b"data"):
                    self.received.append((user, route, line))

        threading.Thread(target=collect, args=[self.node.stream(user, path)], daemon=True).start()

    def wait_for(self, user, mark, routes=None):
        word, wanted = mark.word.encode(), set(routes or SUBSCRIPTIONS.get(user, []))
        until(lambda: wanted <= {route for to, route, data in self.received if to == user and word in data})

    def check(self, findings):
        while self.received:
            user, route, data = self.received.pop()
            findings.read(user, route, data, is_delivery=True)
