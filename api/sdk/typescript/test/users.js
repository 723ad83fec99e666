import { Chat } from "../dist/index.js";

let people = 0;

/** Signs up a new user, whose client tries the first of these nodes first and is closed after the test. */
export async function newUser(t, nodes, options = {}) {
  const chat = new Chat({ nodes, random: () => 0, ...options });
  t.after(() => chat.close());
  await chat.signUp({ user: `person-${(people += 1)}`, password: "correct horse" });
  return chat;
}
