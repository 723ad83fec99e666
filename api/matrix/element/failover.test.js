// Two users chat in Element behind HAProxy, while the leader is killed every five seconds. Element must show no error,
// and every message must arrive once and be readable. cluster-scripts/checks/element runs this test.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { eventually } from "../../sdk/typescript/test/until.js";
import { startBrowser } from "../../web/test/browser.js";
import { Element, press, serveElement } from "./element.js";

const { TEST_HOMESERVER, TEST_REPORTS, QUORATE_BIN, QUORATE_ENDPOINTS } = process.env;
const CLUSTER = fileURLToPath(new URL("../../../cluster-scripts/cluster", import.meta.url));
const NODES = QUORATE_ENDPOINTS.split(",");
const PASSWORD = "correct horse";
const KILL_INTERVAL_MS = 5000;
/** The number of kills during the last step, in which the users send without a pause. */
const KILLS_WHILE_SENDING = 12;

const cluster = async (...words) => (await promisify(execFile)(CLUSTER, words)).stdout.trim();
const quorate = (...words) => promisify(execFile)(QUORATE_BIN, words);

async function allAreReady() {
  const answers = await Promise.all(NODES.map((url) => fetch(`${url}/readyz`).catch(() => ({ ok: false }))));
  return answers.every(({ ok }) => ok);
}

/** Kills and restarts the leader until it is stopped. A kill waits for the last node to return, to keep a majority. */
function killLeaders() {
  let isStopped = false;
  const killer = { kills: 0, stop: () => ((isStopped = true), killer.done) };
  killer.done = (async () => {
    while (!isStopped) {
      const interval = sleep(KILL_INTERVAL_MS);
      const [node] = (await cluster("kill", "leader", "-9")).match(/\d+/);
      killer.kills += 1;
      await cluster("restart", node);
      await eventually(allAreReady, "all nodes are ready");
      await interval;
    }
  })();
  return killer;
}

async function signUp(username) {
  const body = JSON.stringify({ username, password: PASSWORD, auth: { type: "m.login.dummy" }, inhibit_login: true });
  const response = await fetch(`${NODES[0]}/_matrix/client/v3/register`, { method: "POST", body });
  assert.equal(response.status, 200, await response.text());
}

/** Yields the name and the function of each step. */
function* steps(ann, ben, killer) {
  yield ["two users sign in", () => Promise.all([ann.signIn("ann", PASSWORD), ben.signIn("ben", PASSWORD)])];

  const send = async (from, to, text) => {
    await from.say(text);
    await to.message(text).waitFor();
  };
  for (const room of ["Plain", "Secret"]) {
    yield [
      `${room}: create, invite, accept`,
      async () => {
        await ann.createRoom(room, room === "Secret");
        await ann.say("/invite @ben:localhost ");
        await ben.openRoom(room);
        await press(ben.page, "Accept");
        await ann.room
          .getByText(/ben.* joined/)
          .first()
          .waitFor();
      },
    ];
    yield [
      `${room}: a message each way`,
      async () => {
        await send(ann, ben, `${room} hello from Ann`);
        await send(ben, ann, `${room} hello from Ben`);
      },
    ];
  }
  yield [
    "an edit",
    async () => {
      await ann.act("hello from Ann", "Edit");
      await ann.page.keyboard.insertText(", again");
      await ann.page.keyboard.press("Enter");
      await ben.message("Ann, again").waitFor();
    },
  ];
  yield [
    "a reaction",
    async () => {
      await ben.act("Ann, again", "React");
      await ben.page.locator(".mx_EmojiPicker_quick").getByText("👍").first().click();
      await ann.room.locator(".mx_ReactionsRowButton").waitFor();
    },
  ];
  yield [
    "a thread",
    async () => {
      await ann.act("hello from Ben", "Reply in thread");
      await ann.say("In a thread", ann.page.locator(".mx_ThreadView"));
      await ben.room.locator(".mx_ThreadSummary", { hasText: "In a thread" }).waitFor();
    },
  ];
  yield [
    "a removal",
    async () => {
      await send(ben, ann, "Wrong room");
      await ben.act("Wrong room", "Options");
      await ben.page.getByRole("menuitem", { name: "Remove" }).click();
      await press(ben.page.locator(".mx_Dialog"), "Remove");
      await ann.message("Message deleted").waitFor();
    },
  ];
  yield [
    "after a reload, the history is there and new messages arrive",
    async () => {
      // Element saves its sync only every five minutes. If it started in this room, it would preview it as a foreign one.
      // Its preview drops edits and reactions, and can get a message before its key.
      await ben.page.goto(new URL("#/home", ben.page.url()).href);
      await ben.page.reload();
      await ben.openRoom("Secret");
      await ben.message("Ann, again").locator(".mx_ReactionsRowButton").waitFor();
      await send(ann, ben, "Still there?");
    },
  ];
  yield [
    "the room is deleted, undeleted, shown again and decrypted",
    async () => {
      const name = `matrix:${ann.page.url().match(/!(\d+):/)[1]}`;
      const composers = [ann, ben].map(({ room }) => room.locator(".mx_SendMessageComposer"));
      await quorate("room", "delete", name);
      await Promise.all(composers.map((composer) => composer.waitFor({ state: "detached" })));
      await quorate("room", "undelete", name);
      for (const user of [ann, ben]) {
        await user.openRoom("Secret");
        await user.message("Still there?").waitFor();
      }
      await send(ben, ann, "It is back");
    },
  ];

  const numbered = [];
  yield [
    "a conversation in which every message has a new key",
    async () => {
      const kills = killer.kills + KILLS_WHILE_SENDING;
      for (let [from, to] = [ann, ben]; killer.kills < kills; [from, to] = [to, from]) {
        numbered.push(`Message ${numbered.length + 1}.`);
        await from.say("/discardsession ");
        await send(from, to, numbered.at(-1));
      }
    },
  ];
  yield [
    "both users have every message once, in order, and can decrypt it",
    async () => {
      const plain = ["Plain hello from Ann", "Plain hello from Ben"].map((text) => ["m.room.message", text]);
      const encrypted = (text) => ["m.room.encrypted", text];
      const secret = [
        ...["Secret hello from Ann", "Secret hello from Ben", " * Secret hello from Ann, again"].map(encrypted),
        ["m.reaction", ""],
        ...["In a thread", ""].map(encrypted),
        ["m.room.redaction", ""],
        ...["Still there?", "It is back", ...numbered].map(encrypted),
      ];
      for (const user of [ann, ben]) {
        assert.deepEqual(await user.storedMessages("Plain"), plain);
        assert.deepEqual(await user.storedMessages("Secret"), secret);
        // Element keeps only the end of a long conversation on the screen.
        const shown = await user.room.locator(".mx_EventTile_body", { hasText: /^Message \d/ }).allTextContents();
        assert.deepEqual(shown, numbered.slice(-Math.max(shown.length, 1)));
      }
    },
  ];
}

test("Element works while the leader is killed every five seconds", async (t) => {
  const [site, browser] = await Promise.all([serveElement(TEST_HOMESERVER), startBrowser()]);
  t.after(() => browser.close().finally(site.close));
  const users = {};
  for (const name of ["ann", "ben"]) {
    await signUp(name);
    users[name] = await Element.open(browser, site.url);
    await users[name].page.waitForSelector(".mx_Login_submit");
  }
  const errors = () => Object.values(users).flatMap(({ errors }) => [...errors]);

  const [began, killer] = [Date.now(), killLeaders()];
  try {
    for (const [name, step] of steps(users.ann, users.ben, killer)) {
      await Promise.race([step(), killer.done]);
      assert.deepEqual(errors(), [], name);
      console.log(`${name}: passed after ${Math.round((Date.now() - began) / 1000)} s and ${killer.kills} kills`);
    }
  } catch (error) {
    console.log("errors on the screen:", errors());
    for (const [name, { page }] of Object.entries(users)) {
      await page.screenshot({ path: `${TEST_REPORTS}/${name}.png` });
    }
    throw error;
  } finally {
    await killer.stop();
  }
});
