// Stands in for a LiveKit server, without media. LiveKit's own library checks each token and parses each request.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import * as protocol from "@livekit/protocol";
import { TokenVerifier } from "livekit-server-sdk";

export const KEY = "APItest";
export const SECRET = "a/secret+of:more@than-32-characters=";

export class LiveKit {
  /** The participants of each room, by identity. */
  rooms = new Map();
  /** The claims of each WebSocket that a client has opened. */
  connections = [];
  removed = [];
  /** The number of times that the rooms were listed. */
  rounds = 0;
  secret = SECRET;
  /** The creation of a room waits for this function, which gets its name. */
  beforeCreation = async () => {};

  static async start() {
    const livekit = new LiveKit();
    const server = createServer((request, response) => livekit.#answer(request, response));
    server.on("upgrade", async (request, socket) => {
      socket.on("error", () => {});
      const token = new URL(request.url, livekit.url).searchParams.get("access_token");
      livekit.connections.push(await livekit.connect(token).catch((error) => ({ error })));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    livekit.url = `ws://127.0.0.1:${server.address().port}`;
    return livekit;
  }

  get setting() {
    return this.url.replace("://", `://${KEY}:${SECRET}@`);
  }

  verify(token) {
    return new TokenVerifier(KEY, this.secret).verify(token);
  }

  /** Admits the holder of a token. As with `auto_create: false`, the room must exist. */
  async connect(token) {
    const claims = await this.verify(token);
    assert.ok(claims.video.roomJoin);
    this.rooms.get(claims.video.room).set(claims.sub, { identity: claims.sub, metadata: claims.metadata });
    return claims;
  }

  has(claims) {
    return this.rooms.get(claims.video.room).has(claims.sub);
  }

  async #answer(request, response) {
    const method = request.url.replace("/twirp/livekit.RoomService/", "");
    const claims = await this.verify(request.headers.authorization?.replace("Bearer ", "")).catch(() => undefined);
    const body = await json(request);
    if (method === "CreateRoom") {
      await this.beforeCreation(body.name);
    }
    const answer = claims && this.#run(method, claims.video, body);
    response.writeHead(answer ? 200 : 401, { "content-type": "application/json" });
    response.end(answer?.toJsonString({ useProtoFieldName: true, emitDefaultValues: true }));
  }

  /** Returns nothing if the token lacks the grant that LiveKit asks for. */
  #run(method, grant, body) {
    const isAdmin = grant.roomAdmin && grant.room === body.room;
    if (method === "CreateRoom" && grant.roomCreate) {
      const { name } = protocol.CreateRoomRequest.fromJson(body);
      this.rooms.set(name, this.rooms.get(name) ?? new Map());
      return new protocol.Room({ name });
    }
    if (method === "ListRooms" && grant.roomList) {
      this.rounds += 1;
      const rooms = [...this.rooms].map(([name, { size }]) => ({ name, numParticipants: size }));
      return new protocol.ListRoomsResponse({ rooms });
    }
    if (method === "ListParticipants" && isAdmin) {
      const { room } = protocol.ListParticipantsRequest.fromJson(body);
      return new protocol.ListParticipantsResponse({ participants: [...this.rooms.get(room).values()] });
    }
    if (method === "RemoveParticipant" && isAdmin) {
      const { room, identity } = protocol.RoomParticipantIdentity.fromJson(body);
      this.rooms.get(room).delete(identity);
      this.removed.push(identity);
      return new protocol.RemoveParticipantResponse();
    }
  }
}
