// An app on matrix-js-sdk, which apps.py controls. Each line of its input is a call, and gets one line as its answer.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { createInterface } from "node:readline";
import { OAuth2, createClient } from "matrix-js-sdk";
// This silences the SDK's log, and adds what Node 20 lacks.
import "../js-sdk-users.js";

const [baseUrl, redirectUri] = process.argv.slice(2);
const state = randomUUID();
let oauth, client, roomId;
let wasSignedOut = false;

const calls = {
  async link() {
    const metadata = await createClient({ baseUrl }).getAuthMetadata();
    const app = { client_name: "Tea", client_uri: redirectUri, redirect_uris: [redirectUri], application_type: "web" };
    oauth = new OAuth2(metadata, { clientId: await OAuth2.registerClient(metadata, app) });
    return oauth.generateAuthorizationCodeGrantUrl(state, redirectUri);
  },

  async finish(callback) {
    const result = new URLSearchParams(new URL(callback).hash.slice(1));
    assert.equal(result.get("state"), state);
    const tokens = await oauth.completeAuthorizationCodeGrant(result.get("code"), redirectUri);
    const session = { baseUrl, accessToken: tokens.access_token };
    const { user_id: userId, device_id: deviceId } = await createClient(session).whoami();
    assert.equal(deviceId, oauth.context.deviceId);
    const renewal = { refreshToken: tokens.refresh_token, oauthClientId: oauth.context.clientId, onTokenRefresh() {} };
    client = createClient({ ...session, ...renewal, userId, deviceId });
    client.on("Session.logged_out", () => (wasSignedOut = true));
    await client.initRustCrypto({ useIndexedDB: false });
    await client.getCrypto().bootstrapCrossSigning({ authUploadDeviceSigningKeys: (upload) => upload(null) });
    await client.startClient();
    return userId;
  },

  join: async (address) => (roomId = (await client.joinRoom(address)).roomId),
  say: (text) => client.sendTextMessage(roomId, text),
  texts: () => client.getRoom(roomId)?.timeline.flatMap((event) => event.getContent().body ?? []),
  token: () => client.getAccessToken(),
  was_signed_out: () => wasSignedOut,
  sign_out: () => client.logout(true),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...values] = JSON.parse(line);
  process.stdout.write(`${JSON.stringify((await calls[name](...values)) ?? null)}\n`);
}
process.exit();
