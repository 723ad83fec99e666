// Prints what a server renders. It exits with an error if the chat tries to connect.

import { Chat } from "@quorate/client";
import { ChatBubble, Conversation, QuorateProvider, RoomList } from "@quorate/react";
import { createElement } from "react";
import { renderToString } from "react-dom/server";

const chat = new Chat({ nodes: ["http://127.0.0.1:7101"], getJwt: () => process.exit(1) });
const parts = [ChatBubble, RoomList, Conversation].map((part) => createElement(part, { room: "help" }));
console.log(renderToString(createElement(QuorateProvider, { chat }, ...parts)));
