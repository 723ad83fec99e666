import { Quorate } from "@quorate/client";

const nodes = [7101, 7102, 7103].map((port) => `http://127.0.0.1:${port}`);
const admin = new Quorate({ nodes, token: process.env.QUORATE_ROOT_TOKEN });

/** Gives the visitor a room with the shop's staff. A visitor's first sign-in creates the guest. */
export async function createRoom(jwt) {
  const { user } = await new Quorate({ nodes }).signIn({ jwt });
  const body = { room: `help-${user}`, kind: "group", members: [user, "ada"] };
  await admin.post("/v1/rooms", { body }).catch((error) => error.code === "already_exists" || Promise.reject(error));
}
