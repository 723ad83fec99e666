// An assistant made of the official TypeScript client. assistant.py explains its input and output.
//
//   node assistant.js URL REDIRECT_URI auto|legacy

import { createInterface } from "node:readline";
import { Client, StreamableHTTPClientTransport, UnauthorizedError } from "@modelcontextprotocol/client";

const [url, redirectUrl, mode] = process.argv.slice(2);
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const say = (value) => console.log(JSON.stringify(value));
const receive = async () => JSON.parse((await lines.next()).value ?? "null");

const saved = {};
const authProvider = {
  redirectUrl,
  clientMetadata: {
    client_name: "Tea Helper",
    redirect_uris: [redirectUrl],
    grant_types: ["authorization_code", "refresh_token"],
    token_endpoint_auth_method: "none",
  },
  redirectToAuthorization: (link) => say(link.href),
};
for (const name of ["clientInformation", "tokens", "codeVerifier", "discoveryState"]) {
  authProvider[name] = () => saved[name];
  authProvider[`save${name[0].toUpperCase()}${name.slice(1)}`] = (value) => void (saved[name] = value);
}

const newTransport = () => new StreamableHTTPClientTransport(new URL(url), { authProvider });
const newClient = () => new Client({ name: "tea-helper", version: "1" }, { versionNegotiation: { mode } });

const first = newTransport();
try {
  await newClient().connect(first);
} catch (error) {
  if (!(error instanceof UnauthorizedError)) {
    throw error;
  }
  await first.finishAuth(new URL(await receive()).searchParams);
}
const client = newClient();
await client.connect(newTransport());
const { tools } = await client.listTools();
say({ version: client.getNegotiatedProtocolVersion(), tools: tools.map((tool) => tool.name) });
for (let call; (call = await receive());) {
  say(await client.callTool(call).catch((error) => ({ thrown: String(error) })));
}
await client.close();
