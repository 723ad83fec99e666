// A device on matrix-js-sdk. It prints its user code, waits, and prints as whom it is signed in.

import { OAuth2, createClient } from "matrix-js-sdk";
// This silences the SDK's log, and adds what Node 20 lacks.
import "../js-sdk-users.js";

const [baseUrl] = process.argv.slice(2);
const metadata = await createClient({ baseUrl }).getAuthMetadata();
const app = { client_name: "Tea", client_uri: "https://app.example", application_type: "native" };
const oauth = new OAuth2(metadata, { clientId: await OAuth2.registerClient(metadata, app) });
const codes = await oauth.startDeviceAuthorizationGrant();
process.stdout.write(`${codes.user_code}\n`);
const { access_token: accessToken } = await oauth.waitForDeviceAuthorizationGrant(codes);
process.stdout.write(`${(await createClient({ baseUrl, accessToken }).whoami()).user_id}\n`);
process.exit();
