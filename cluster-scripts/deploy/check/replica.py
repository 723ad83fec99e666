"""Adds a read replica to the cluster and to each proxy, as the configurations say, and checks that it gets streams.

    replica.py BINARY FOLDER CERTIFICATE PORT PORT PORT
"""

import pathlib
import sys

import proxies
import web
from local_nodes import Node

ID = 4
STREAMS = 12


def main(binary, folder, certificate, *nodes):
    folder, nodes = pathlib.Path(folder), [int(node) for node in nodes]
    web.Client(nodes[0]).must("POST", "/v1/rooms", {"room": "replica", "kind": "public"})
    flags = ["--replica", "--join", f"http://127.0.0.1:{nodes[0]}"]
    with Node(folder, *flags, id=ID, ready_s=web.TIMEOUT_S, binary=binary) as replica:
        for proxy in proxies.ALL:
            with proxy.run(folder / proxy.name, certificate, nodes, replica=replica.port) as front:
                clients = [web.Client(front, certificate) for _ in range(STREAMS)]
                streams = [client.open("GET", "/v1/rooms/replica/stream") for client in clients]
                held = [stream.getheader("X-Quorate-Node") for stream in streams].count(str(ID))
                # A proxy that is asked to stop waits for its open streams.
                for client, stream in zip(clients, streams, strict=True):
                    stream.close()
                    client.connection.close()
            assert held, f"{proxy.name} sends no stream to the replica"
            print(f"{proxy.name} sends {held} of {STREAMS} streams to the replica")
        web.Client(nodes[0]).must("DELETE", f"/v1/cluster/nodes/{ID}")


if __name__ == "__main__":
    main(*sys.argv[1:])
