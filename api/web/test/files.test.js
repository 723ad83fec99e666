import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { until } from "./browser.js";
import { PHONE, checkLooks, hold, signIn, useStage } from "./stage.js";

const BYTES_MAX = 4 * 1024 * 1024;
const UPLOADS = /\/v1\/files\?/;

const stage = useStage({ nodes: 3, settings: ["--file-bytes-max", String(BYTES_MAX)] });

const writing = (page) => page.locator("main .composer textarea");
const button = (page, name) => page.getByRole("button", { name, exact: true });
const fileOf = (name, content = name) => ({ name, mimeType: "application/octet-stream", buffer: Buffer.from(content) });
const attach = (page, ...files) => page.locator("main input[type=file]").setInputFiles(files);
const loaded = (picture) => until(() => picture.evaluate(({ naturalWidth }) => naturalWidth > 0), "it is loaded");

/** Creates a user and a room of the same name, and opens that room in a page. */
async function begin(t, user, options) {
  const chat = await stage.person(t, user);
  const room = await chat.join(user, { create: true });
  await room.load();
  const page = await stage.open(t, chat, `#/room/${user}`, options);
  await writing(page).waitFor();
  const send = async (name, bytes) => room.send({ files: [await chat.files.upload(new Blob([bytes]), { name })] });
  return { chat, room, page, send };
}

/** Returns a PNG, or a short video if `isFilm` is set. */
async function paint(page, width, height, isFilm = false) {
  const bytes = await page.evaluate(
    async ([width, height, isFilm]) => {
      const canvas = Object.assign(document.createElement("canvas"), { width, height });
      const pen = canvas.getContext("2d");
      const draw = () =>
        ["skyblue", "seagreen", "sienna"].forEach((colour, index) => {
          pen.fillStyle = colour;
          pen.fillRect(0, (index * height) / 3, width, height);
        });
      draw();
      const parts = [];
      if (isFilm) {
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
    [width, height, isFilm],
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

test("files by button, paste and drop: the message waits for them, also in another room", async (t) => {
  const { page, room } = await begin(t, "ann");
  const markup = "<img src=x onerror=alert(1)>.html";
  const release = await hold(page, UPLOADS);
  const choosing = page.waitForEvent("filechooser");
  const hill = fileOf("hill.png", await paint(page, 900, 600));
  await writing(page).press("Tab");
  await page.keyboard.press("Enter");
  await (await choosing).setFiles([hill, fileOf("mistake.txt")]);
  const carry = (name) =>
    page.evaluateHandle((name) => {
      const carried = new window.DataTransfer();
      carried.items.add(new window.File(["<script>alert(1)</script>"], name));
      return carried;
    }, name);
  await writing(page).evaluate(
    (field, clipboardData) => field.dispatchEvent(new window.ClipboardEvent("paste", { clipboardData, bubbles: true })),
    await carry("pasted.html"),
  );
  const dataTransfer = await carry(markup);
  await page.dispatchEvent("main .messages", "dragover", { dataTransfer });
  await page.getByText("Drop files").waitFor();
  await page.dispatchEvent("main .messages", "drop", { dataTransfer });
  await page.getByRole("progressbar", { name: "Uploading hill.png" }).waitFor();
  await button(page, "Remove mistake.txt").click();
  await page.keyboard.type("From the trip");
  await page.keyboard.press("Enter");
  await page.getByText("is sent when the files are uploaded").waitFor();
  await page.keyboard.type("half a wor");
  await checkLooks(page, "uploading");

  await page.evaluate(() => (window.location.hash = "#/"));
  await writing(page).waitFor({ state: "detached" });
  release();
  await until(() => room.messages.length > 0, "it is sent");
  assert.deepEqual(
    room.messages.map(({ text, files }) => [text, ...files.map(({ name }) => name)]),
    [["From the trip", "hill.png", "pasted.html", markup]],
  );
  await page.goBack();
  assert.equal(await writing(page).inputValue(), "");
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, /^Download pasted.html/).click()]);
  assert.equal(download.suggestedFilename(), "pasted.html");
  assert.equal(await readFile(await download.path(), "utf8"), "<script>alert(1)</script>");
  await page.getByText(markup).waitFor();
  await loaded(page.locator(".picture img"));
  await checkLooks(page, "files");
  await room.redact(1);
  await page.locator(".files").waitFor({ state: "detached" });
});

test("what cannot be attached says why, and nothing is left for the next user", async (t) => {
  const { page, room } = await begin(t, "bob");
  await attach(page, fileOf("large.bin", Buffer.alloc(BYTES_MAX + 1)), fileOf("small.txt"));
  await page.getByText("larger than the server permits").waitFor();
  await writing(page).press("Enter");
  await page.getByText("Try the failed files again").waitFor();
  await checkLooks(page, "refused");
  await button(page, "Remove large.bin").click();
  await writing(page).press("Enter");
  await page.getByRole("navigation").getByText("You: small.txt").waitFor();

  await attach(page, ...Array.from({ length: 11 }, (_, index) => fileOf(`${index}.txt`)));
  await page.getByText("up to 10 files").waitFor();
  assert.equal(await page.locator(".attached li").count(), 10);
  await (await stage.person(t, "next")).join(room.name);
  await page.getByRole("button", { name: "Settings" }).click();
  await button(page, "Sign out").click();
  await signIn(page, "next");
  await page.getByRole("link", { name: /small.txt/ }).click();
  await writing(page).waitFor();
  assert.equal(await page.locator(".attached li").count(), 0);
});

test("a picture has its place before it is loaded, is smaller, and opens whole", async (t) => {
  const { page, send } = await begin(t, "cleo");
  const release = await hold(page, /\/link$/);
  await send("hill.png", await paint(page, 1200, 600));
  const picture = button(page, "hill.png");
  const place = await picture.boundingBox();
  assert.deepEqual([place.width, place.height], [320, 160]);
  release();
  await loaded(picture.locator("img"));
  assert.deepEqual(await picture.boundingBox(), place);
  assert.ok((await picture.locator("img").evaluate(({ naturalWidth }) => naturalWidth)) < 1200);

  await picture.press("Enter");
  const whole = page.getByRole("dialog").getByRole("img");
  await loaded(whole);
  assert.equal(await whole.evaluate(({ naturalWidth }) => naturalWidth), 1200);
  await checkLooks(page, "picture");
  await page.keyboard.press("Escape");

  await send("broken.wav", silence(0).subarray(0, 20));
  await page.getByText("cannot be shown here").waitFor();
  await button(page, /^Download broken.wav/).waitFor();
});

test("on a phone: a voice message is recorded and played, and so is a film", async (t) => {
  const { page, send } = await begin(t, "dora", { ...PHONE, permissions: ["microphone"] });
  await send("film.webm", await paint(page, 160, 120, true));
  await page.evaluate(() => {
    const { mediaDevices } = window.navigator;
    const ask = mediaDevices.getUserMedia.bind(mediaDevices);
    mediaDevices.getUserMedia = async (wanted) => (window.microphone = await ask(wanted));
  });
  for (const end of ["放弃录音", "结束录音"]) {
    await button(page, "录制语音消息").tap();
    await page.getByRole("timer").filter({ hasNotText: "0:00" }).waitFor();
    await button(page, end).tap();
    await until(() => page.evaluate(() => !window.microphone.active), "the microphone is off");
  }
  await page.locator(".attached audio[src]").waitFor();
  await checkLooks(page, "phone-voice");
  await button(page, "发送").tap();
  for (const player of [page.locator(".is-sent audio[src]"), page.locator(".is-sent video[src]")]) {
    await player.evaluate((media) => media.play());
    await until(() => player.evaluate(({ currentTime }) => currentTime > 0), "it plays");
  }
});

test("an avatar is uploaded, seen by others at once, and removed", async (t) => {
  const { page, room } = await begin(t, "eve");
  await room.send("Hello");
  const finn = await stage.person(t, "finn");
  await finn.join("eve");
  const other = await stage.open(t, finn, "#/room/eve");
  await other.locator("article").waitFor();
  await page.getByRole("button", { name: "Settings" }).click();
  const chooser = page.locator("dialog input[type=file]");
  await chooser.setInputFiles(fileOf("no.png"));
  await page.getByText("Choose a JPEG").waitFor();
  await chooser.setInputFiles(fileOf("me.png", await paint(page, 400, 300)));
  await loaded(other.locator("article > .face img"));
  await checkLooks(page, "avatar");
  await button(page, "Remove the picture").click();
  await other.locator("article > .face img").waitFor({ state: "detached" });
});

// Load the page from the node itself, to test that its Content-Security-Policy permits the other nodes.
test("when the page's node dies, uploads, pictures and players go on with another", async (t) => {
  const { page, send } = await begin(t, "gus", { origin: stage.cluster.urls[0] });
  // Deliver only the beginning, as if the browser had buffered part of a long recording.
  await page.route(`${stage.cluster.urls[0]}/v1/files/*?*`, async (route) => {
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
  await writing(page).press("Enter");
  await stage.cluster.kill(1);
  release();
  await loaded(page.locator(".is-sent .picture img"));
  await player.evaluate((media) => (media.currentTime = 300));
  await until(() => player.evaluate(({ currentTime }) => currentTime > 300.2), "it plays on");
});
