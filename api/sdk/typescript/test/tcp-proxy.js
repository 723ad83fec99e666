import { connect, createServer } from "node:net";

/** Starts a TCP proxy to a node that can drop connections and responses. */
export async function startProxy(url) {
  const { hostname, port } = new URL(url);
  const sockets = new Set();
  const server = createServer((client) => {
    if (proxy.isCut) {
      client.destroy();
      return;
    }
    const node = connect(Number(port), hostname);
    client.pipe(node);
    node.on("data", (chunk) => {
      if (proxy.dropsResponses) {
        client.destroy();
      } else if (!proxy.isSilent) {
        client.write(chunk);
      }
    });
    for (const [socket, other] of [
      [client, node],
      [node, client],
    ]) {
      sockets.add(socket);
      socket.on("error", () => undefined);
      socket.on("close", () => {
        sockets.delete(socket);
        other.destroy();
      });
    }
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const proxy = {
    url: `http://127.0.0.1:${server.address().port}`,
    /** If true, new connections are closed immediately. */
    isCut: false,
    /** If true, requests reach the node, but the connection is closed instead of delivering the response. */
    dropsResponses: false,
    /** If true, requests reach the node, but responses are discarded. */
    isSilent: false,
    /** Closes all open connections. */
    cut() {
      for (const socket of sockets) {
        socket.destroy();
      }
    },
    async close() {
      proxy.cut();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  return proxy;
}
