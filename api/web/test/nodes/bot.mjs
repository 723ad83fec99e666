// Answers each ping in the room `general`. Its arguments are the client's file, a node's URL and a key.

const [client, node, token] = process.argv.slice(2);
const { Chat } = await import(client);

const chat = new Chat({ nodes: [node], token });
await chat.resume();
const room = await chat.open("general");
chat.on("message", ({ text }) => text.startsWith("ping") && room.send(`javascript: ${text}`));
console.log("following");
