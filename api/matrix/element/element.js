// Serves the bundle of build.js, and operates Element as a user would.

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname } from "node:path";

/** A generous limit, exceeded only if something is broken. */
const WAIT_MS_MAX = 120_000;
const TYPES = {
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
  ".wasm": "application/wasm",
  ".html": "text/html",
};
/** How Element shows that something went wrong. */
const ERRORS = [
  ".mx_ErrorDialog",
  ".mx_ErrorBoundary",
  ".mx_Login_error",
  ".mx_LoginSplashView_syncError",
  ".mx_RoomStatusBar_connectionLostBar",
  ".mx_RoomStatusBar_unsentMessages",
  ".mx_DecryptionFailureBody",
  ".mx_EventTile_tileError",
  ".mx_NonUrgentEchoFailureToast",
].join();

/** Serves Element for one homeserver. */
export async function serveElement(homeserver) {
  const server = createServer(async (request, response) => {
    const path = new URL(request.url, "http://127.0.0.1").pathname.replace(/^\/$/, "/index.html");
    const body =
      path === "/config.json"
        ? JSON.stringify({ homeserver })
        : await readFile(new URL(`site${path}`, import.meta.url)).catch(() => undefined);
    const type = TYPES[extname(path)] ?? "application/octet-stream";
    response.writeHead(body ? 200 : 404, { "content-type": type, "cache-control": "max-age=3600" });
    response.end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { url: `http://127.0.0.1:${server.address().port}`, close: () => server.close() };
}

export const press = (within, name) => within.getByRole("button", { name, exact: true }).first().click();

/** One user's window. */
export class Element {
  /** Every error that was on the screen, however briefly. */
  errors = new Set();

  static async open(browser, url, options = {}) {
    const context = await browser.newContext({
      viewport: { width: 1200, height: 760 },
      locale: "en-US",
      reducedMotion: "reduce",
      // The proxy's certificate is self-signed.
      ignoreHTTPSErrors: true,
      ...options,
    });
    context.setDefaultTimeout(WAIT_MS_MAX);
    const element = new Element();
    await context.exposeFunction("reportShownError", (text) => void element.errors.add(text));
    await context.addInitScript((selector) => {
      const report = () =>
        document
          .querySelectorAll(selector)
          .forEach(({ className, textContent }) => window.reportShownError(`${className}: ${textContent}`));
      new MutationObserver(report).observe(document, { subtree: true, childList: true, attributeFilter: ["class"] });
    }, ERRORS);
    element.page = await context.newPage();
    element.room = element.page.locator(".mx_RoomView_body");
    await element.page.goto(`${url}/#/login`);
    return element;
  }

  async signIn(user, password) {
    await this.page.fill("#mx_LoginForm_username", user);
    await this.page.fill("#mx_LoginForm_password", password);
    await this.page.click(".mx_Login_submit");
    await this.page.waitForSelector(".mx_LeftPanel");
  }

  async createRoom(name, isEncrypted) {
    await press(this.page, "Add room");
    await this.page.getByRole("menuitem", { name: "New room" }).click();
    const dialog = this.page.locator(".mx_CreateRoomDialog");
    const encryption = dialog.locator(".mx_CreateRoomDialog_e2eSwitch [role=switch]:not([aria-disabled=true])");
    await dialog.getByLabel("Name").fill(name);
    await encryption.setChecked(isEncrypted);
    await press(dialog, "Create room");
    await this.page.locator(".mx_RoomHeader").getByText(name).waitFor();
  }

  openRoom(name) {
    return this.page.locator(".mx_RoomTile", { hasText: name }).click();
  }

  async say(text, within = this.room) {
    const composer = within.locator(".mx_SendMessageComposer [contenteditable]");
    await composer.click();
    await this.page.keyboard.insertText(text);
    await this.page.keyboard.press("Enter");
    // Element empties the composer only after it has run a command, which would also remove the next text.
    await composer.filter({ hasNotText: /\S/ }).waitFor();
  }

  message(text) {
    return this.room.locator(".mx_EventTile", { hasText: text }).last();
  }

  /** Presses a button of the bar that appears over a message. */
  async act(text, name) {
    await this.message(text).locator(".mx_EventTile_line").first().hover();
    await press(this.message(text), name);
  }

  /** Fetches the whole history of a room from the server, and returns the type and text of each message. */
  storedMessages(name) {
    return this.page.evaluate(async (name) => {
      const client = window.mxMatrixClientPeg.get();
      const { roomId } = client.getRooms().find((room) => room.name === name);
      const messages = [];
      let from = null;
      do {
        const { chunk, end } = await client.createMessagesRequest(roomId, from, 100, "b");
        for (const event of chunk.filter((event) => !("state_key" in event)).map(client.getEventMapper())) {
          await client.decryptEventIfNeeded(event);
          messages.unshift([event.getWireType(), event.getOriginalContent().body ?? ""]);
        }
        from = end;
      } while (from);
      return messages;
    }, name);
  }
}
