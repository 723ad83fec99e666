import { connect, createServer } from "node:net";

/** A line to a node that can be cut. */
export async function startLine(url) {
  const { hostname, port } = new URL(url);
  const sockets = new Set();
  const server = createServer((client) => {
    if (line.isCut) {
      client.destroy();
      return;
    }
    const node = connect(Number(port), hostname);
    client.pipe(node);
    node.on("data", (chunk) => {
      if (line.losesAnswers) {
        client.destroy();
      } else if (!line.isSilent) {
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
  const line = {
    url: `http://127.0.0.1:${server.address().port}`,
    /** New connections end at once. */
    isCut: false,
    /** Requests arrive, and the connection ends instead of an answer. */
    losesAnswers: false,
    /** Requests arrive, and nothing comes back. */
    isSilent: false,
    /** Ends the connections that there are. */
    cut() {
      for (const socket of sockets) {
        socket.destroy();
      }
    },
    async close() {
      line.cut();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  return line;
}
