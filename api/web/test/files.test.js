import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { IS_LONG, LONG, eventually } from "../../sdk/typescript/test/until.js";
import { PHONE, checkAppearance, hold, signIn, useFixture } from "./fixture.js";

const BYTES_MAX = 4 * 1024 * 1024;
const UPLOADS = /\/v1\/files\?/;

const fixture = useFixture({ nodes: IS_LONG ? 3 : 1, settings: ["--file-bytes-max", String(BYTES_MAX)] });

const composer = (page) => page.locator("main .qr-composer textarea");
const button = (page, name) => page.getByRole("button", { name, exact: true });
const fileOf = (name, content = name) => ({ name, mimeType: "application/octet-stream", buffer: Buffer.from(content) });
const attach = (page, ...files) => page.locator("main input[type=file]").setInputFiles(files);
const loaded = (picture) => eventually(() => picture.evaluate(({ naturalWidth }) => naturalWidth > 0), "it is loaded");

/** Creates a user and a room of the same name, and opens that room in a page. */
async function openOwnRoom(t, user, options) {
  const chat = await fixture.newUser(t, user);
  const room = await chat.join(user, { create: true });
  await room.load();
  const page = await fixture.open(t, chat, `#/room/${user}`, options);
  await composer(page).waitFor();
  const send = async (name, bytes) => room.send({ files: [await chat.files.upload(new Blob([bytes]), { name })] });
  return { chat, room, page, send };
}

/** Returns a PNG, or a short video if `isVideo` is set. */
async function paint(page, width, height, isVideo = false) {
  const bytes = await page.evaluate(
    async ([width, height, isVideo]) => {
      const canvas = Object.assign(document.createElement("canvas"), { width, height });
      const context = canvas.getContext("2d");
      const draw = () =>
        ["skyblue", "seagreen", "sienna"].forEach((colour, index) => {
          context.fillStyle = colour;
          context.fillRect(0, (index * height) / 3, width, height);
        });
      draw();
      const parts = [];
      if (isVideo) {
        const recorder = new window.MediaRecorder(canvas.captureStream());
        recorder.ondataavailable = ({ data }) => parts.push(data);
        recorder.start(100);
        while (parts.length < 5) {
          await new Promise(window.requestAnimationFrame).then(draw);
        }
        await new Promise((done) => Object.assign(recorder, { onstop: done }).stop());
      } else {
        parts.push(await new Promise((done) => canvas.toBlob(done)));
      }
      return [...new Uint8Array(await new Blob(parts).arrayBuffer())];
    },
    [width, height, isVideo],
  );
  return Buffer.from(bytes);
}

/** Returns silence as a WAV file: mono, 8 bits, 8000 samples per second. */
function silence(seconds) {
  const wav = Buffer.alloc(44 + seconds * 8000, 128);
  wav.write("RIFF....WAVEfmt ....................data");
  const fields = { 4: wav.length - 8, 16: 16, 20: 0x10001, 24: 8000, 28: 8000, 32: 0x80001, 40: wav.length - 44 };
  Object.entries(fields).forEach(([at, value]) => wav.writeUInt32LE(value, Number(at)));
  return wav;
}

test("files by button, paste and drop: the message waits for them, also in another room", LONG, async (t) => {
  const { page, room } = await openOwnRoom(t, "ann");
  const markup = "<img src=x onerror=alert(1)>.html";
  const release = await hold(page, UPLOADS);
  const choosing = page.waitForEvent("filechooser");
  const hill = fileOf("hill.png", await paint(page, 900, 600));
  await composer(page).press("Tab");
  await page.keyboard.press("Enter");
  await (await choosing).setFiles([hill, fileOf("mistake.txt")]);
  const dataTransferWith = (name) =>
    page.evaluateHandle((name) => {
      const transfer = new window.DataTransfer();
      transfer.items.add(new window.File(["<script>alert(1)</script>"], name));
      return transfer;
    }, name);
  await composer(page).evaluate(
    (field, clipboardData) => field.dispatchEvent(new window.ClipboardEvent("paste", { clipboardData, bubbles: true })),
    await dataTransferWith("pasted.html"),
  );
  const dataTransfer = await dataTransferWith(markup);
  await page.dispatchEvent("main .qr-messages", "dragover", { dataTransfer });
  await page.getByText("Drop files").waitFor();
  await page.dispatchEvent("main .qr-messages", "drop", { dataTransfer });
  await page.getByRole("progressbar", { name: "Uploading hill.png" }).waitFor();
  await button(page, "Remove mistake.txt").click();
  await page.keyboard.type("From the trip");
  await page.keyboard.press("Enter");
  await page.getByText("is sent when the files are uploaded").waitFor();
  await page.keyboard.type("half a wor");
  await checkAppearance(page, "uploading");

  await page.evaluate(() => (window.location.hash = "#/"));
  await composer(page).waitFor({ state: "detached" });
  release();
  await eventually(() => room.messages.length > 0, "it is sent");
  assert.deepEqual(
    room.messages.map(({ text, files }) => [text, ...files.map(({ name }) => name)]),
    [["From the trip", "hill.png", "pasted.html", markup]],
  );
  await page.goBack();
  assert.equal(await composer(page).inputValue(), "");
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, /^Download pasted.html/).click()]);
  assert.equal(download.suggestedFilename(), "pasted.html");
  assert.equal(await readFile(await download.path(), "utf8"), "<script>alert(1)</script>");
  await page.getByText(markup).waitFor();
  await loaded(page.locator(".qr-picture img"));
  await checkAppearance(page, "files");
  await room.redact(1);
  await page.locator(".qr-files").waitFor({ state: "detached" });
});

test("a file that cannot be attached shows why, and no attachment is left for the next user", LONG, async (t) => {
  const { page, room } = await openOwnRoom(t, "bob");
  await attach(page, fileOf("large.bin", Buffer.alloc(BYTES_MAX + 1)), fileOf("small.txt"));
  await page.getByText("larger than the server permits").waitFor();
  await composer(page).press("Enter");
  await page.getByText("Try the failed files again").waitFor();
  await checkAppearance(page, "refused");
  await button(page, "Remove large.bin").click();
  await composer(page).press("Enter");
  await page.locator(".qr-message.is-sent", { hasText: "small.txt" }).waitFor();

  await attach(page, ...Array.from({ length: 11 }, (_, index) => fileOf(`${index}.txt`)));
  await page.getByText("up to 10 files").waitFor();
  assert.equal(await page.locator(".qr-attached li").count(), 10);
  await (await fixture.newUser(t, "next")).join(room.name);
  await page.getByRole("button", { name: "Settings" }).click();
  await button(page, "Sign out").click();
  await signIn(page, "next");
  await page.locator(".sidebar .qr-room", { hasText: room.name }).click();
  await composer(page).waitFor();
  assert.equal(await page.locator(".qr-attached li").count(), 0);
});

test("a picture reserves its space before loading, is scaled down, and opens at full size", LONG, async (t) => {
  const { page, send } = await openOwnRoom(t, "cleo");
  const release = await hold(page, /\/link$/);
  await send("hill.png", await paint(page, 1200, 600));
  const picture = button(page, "hill.png");
  const box = await picture.boundingBox();
  assert.deepEqual([box.width, box.height], [320, 160]);
  release();
  await loaded(picture.locator("img"));
  assert.deepEqual(await picture.boundingBox(), box);
  assert.ok((await picture.locator("img").evaluate(({ naturalWidth }) => naturalWidth)) < 1200);

  await picture.press("Enter");
  const whole = page.getByRole("dialog").getByRole("img");
  await loaded(whole);
  assert.equal(await whole.evaluate(({ naturalWidth }) => naturalWidth), 1200);
  await checkAppearance(page, "picture");
  await page.keyboard.press("Escape");

  await send("broken.wav", silence(0).subarray(0, 20));
  await page.getByText("cannot be shown here").waitFor();
  await button(page, /^Download broken.wav/).waitFor();
});

test("on a phone: a voice message is recorded and played, and a video is played", LONG, async (t) => {
  const { page, send } = await openOwnRoom(t, "dora", { ...PHONE, permissions: ["microphone"] });
  await send("film.webm", await paint(page, 160, 120, true));
  await page.evaluate(() => {
    const { mediaDevices } = window.navigator;
    const getUserMedia = mediaDevices.getUserMedia.bind(mediaDevices);
    mediaDevices.getUserMedia = async (wanted) => (window.microphone = await getUserMedia(wanted));
  });
  for (const end of ["放弃录音", "结束录音"]) {
    await button(page, "录制语音消息").tap();
    await page.getByRole("timer").filter({ hasNotText: "0:00" }).waitFor();
    await button(page, end).tap();
    await eventually(() => page.evaluate(() => !window.microphone.active), "the microphone is off");
  }
  await page.locator(".qr-attached audio[src]").waitFor();
  await checkAppearance(page, "phone-voice");
  await button(page, "发送").tap();
  for (const player of [page.locator(".is-sent audio[src]"), page.locator(".is-sent video[src]")]) {
    await player.evaluate((media) => media.play());
    await eventually(() => player.evaluate(({ currentTime }) => currentTime > 0), "it plays");
  }
});

test("an avatar is uploaded, seen by others at once, and removed", LONG, async (t) => {
  const { page, room } = await openOwnRoom(t, "eve");
  await room.send("Hello");
  const finn = await fixture.newUser(t, "finn");
  await finn.join("eve");
  const other = await fixture.open(t, finn, "#/room/eve");
  await other.locator("article").waitFor();
  await page.getByRole("button", { name: "Settings" }).click();
  const chooser = page.locator("dialog input[type=file]");
  await chooser.setInputFiles(fileOf("no.png"));
  await page.getByText("Choose a JPEG").waitFor();
  await chooser.setInputFiles(fileOf("me.png", await paint(page, 400, 300)));
  await loaded(other.locator("article > .qr-avatar img"));
  await checkAppearance(page, "avatar");
  await button(page, "Remove the picture").click();
  await other.locator("article > .qr-avatar img").waitFor({ state: "detached" });
});

// Load the page from the node itself, to test that its Content-Security-Policy permits the other nodes.
test("when the page's node dies, uploads, pictures and players switch to another", LONG, async (t) => {
  const { page, send } = await openOwnRoom(t, "gus", { origin: fixture.cluster.urls[0] });
  // Deliver only the beginning, as if the browser had buffered part of a long recording.
  await page.route(`${fixture.cluster.urls[0]}/v1/files/*?*`, async (route) => {
    if (route.request().headers().range === "bytes=0-") {
      await route.fulfill({ response: await route.fetch({ headers: { range: "bytes=0-524287" } }) });
    } else {
      await route.abort();
    }
  });
  await send("talk.wav", silence(400));
  const player = page.locator("audio[src]");
  await player.evaluate((media) => media.play());
  const release = await hold(page, UPLOADS);
  await attach(page, fileOf("hill.png", await paint(page, 300, 200)));
  await composer(page).press("Enter");
  await fixture.cluster.kill(1);
  release();
  await loaded(page.locator(".is-sent .qr-picture img"));
  await player.evaluate((media) => (media.currentTime = 300));
  await eventually(() => player.evaluate(({ currentTime }) => currentTime > 300.2), "it plays on");
});
