import { Chat } from "@quorate/client";
import { ChatBubble, QuorateProvider } from "@quorate/react";
import "@quorate/react/style.css";

const nodes = [7101, 7102, 7103].map((port) => `http://127.0.0.1:${port}`);
const textOf = (response) => (response.ok ? response.text() : Promise.reject(new Error(response.statusText)));
const chat = new Chat({ nodes, getJwt: () => fetch("/jwt", { method: "POST" }).then(textOf) });
const texts = { messageTo: () => "Your question" };

export const SupportChat = () => (
  <QuorateProvider chat={chat} texts={texts}>
    <ChatBubble title="Ask the tea shop" />
  </QuorateProvider>
);
