// The app's web page. It chats as the user who is signed in to the app.

import { Chat } from "./client.mjs";

const nodes = [7101, 7102, 7103].map((port) => `http://127.0.0.1:${port}`);
const chat = new Chat({ nodes, getJwt });
const [signIn, write] = document.forms;
const [rooms, main, title, messages] = ["nav", "main", "h1", "ol"].map((name) => document.querySelector(name));
let room;
let stop = () => undefined;

/** Fetches a JWT from the app. The client calls this at the start, and again before the session expires. */
async function getJwt() {
  const answer = await fetch("/jwt", { method: "POST" });
  if (!answer.ok) throw new Error("nobody is signed in to the app");
  return answer.text();
}

/**
 * Creates an element. It uses `textContent`, because user input inserted as HTML could run in other users' browsers.
 */
function element(name, textContent, more) {
  return Object.assign(document.createElement(name), { textContent, ...more });
}

function draw() {
  const label = ({ title, unread }) => (unread > 0 ? `${title} (${unread})` : title);
  const line = ({ sender, sender_id, text }) => `${chat.person(sender_id)?.display_name ?? sender}: ${text ?? "…"}`;
  rooms.replaceChildren(...chat.rooms.map((one) => element("button", label(one), { onclick: () => show(one) })));
  if (room) {
    title.textContent = room.title;
    messages.replaceChildren(...room.messages.map((message) => element("li", line(message))));
    room.markRead();
  }
}

async function show(next) {
  stop();
  room = next;
  stop = room.subscribe(draw);
  await room.load();
}

async function start() {
  await chat.resume();
  signIn.hidden = true;
  main.hidden = false;
  await show(await chat.join("lobby", { create: true }));
}

signIn.onsubmit = async (event) => {
  event.preventDefault();
  const answer = await fetch("/sign-in", { method: "POST", body: new URLSearchParams(new FormData(signIn)) });
  if (answer.ok) await start();
  else alert("The app does not know this user and password.");
};

write.onsubmit = (event) => {
  event.preventDefault();
  room.send(write.elements.text.value);
  write.reset();
};

chat.subscribe(draw);
// If the user is already signed in to the app, start chatting at once.
start().catch(() => undefined);
