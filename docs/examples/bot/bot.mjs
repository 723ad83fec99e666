// Answers each question in a room exactly once, even if the bot is restarted, nodes die, or several copies run.

import { Chat } from "./client.mjs";

const nodes = [7301, 7302, 7303].map((port) => `http://127.0.0.1:${port}`);

/** Your bot's logic goes here, and may take as long as it needs. Returns undefined if there is no answer. */
async function answerTo(text = "") {
  const [, a, b] = /(\d+) *\+ *(\d+) *\?/.exec(text) ?? [];
  // Include the process id, so that you can see which copy answered.
  return a && `${Number(a) + Number(b)}. (${process.pid})`;
}

const chat = new Chat({ nodes });
await chat.signIn({ user: "adder", password: process.env.BOT_PASSWORD });
const me = chat.me.id;
const room = await chat.join("sums", { create: true });
const path = { room: room.name };
console.log(`ask in the room ${room.name}`);

let wake = () => undefined;
chat.subscribe(() => wake());

// Quorate stores how far the bot has read, so a new process continues from there.
let { read } = room.summary;
for (;;) {
  const news = new Promise((resolve) => (wake = resolve));
  const { messages } = await chat.quorate.get("/v1/rooms/{room}/messages", { path, query: { after: read } });
  for (const { seq, sender_id, text, thread = seq } of messages) {
    const answer = sender_id === me ? undefined : await answerTo(text);
    if (answer !== undefined) {
      // Derive the client id from the question, so that Quorate stores only one answer, however many are sent.
      const body = { text: answer, thread, client_id: `answer to ${seq}` };
      await chat.quorate.post("/v1/rooms/{room}/messages", { path, body }).catch((error) => {
        // 422 means that another copy has already answered with a different text.
        if (error.status !== 422) throw error;
      });
    }
    read = seq;
  }
  room.markRead(read);
  if (messages.length === 0) await news;
}
