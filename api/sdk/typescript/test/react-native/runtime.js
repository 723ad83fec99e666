// Loads the client into a context that has only what React Native has. `fetch` and `AbortController` are the packages
// that React Native uses. Its native parts are imitated.

import { readFileSync } from "node:fs";
import { request as httpRequest } from "node:http";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { createContext, runInContext } from "node:vm";
import ts from "typescript";
import { WebSocket } from "ws";

const require = createRequire(import.meta.url);

/** It has no `arrayBuffer`, `text` or `stream`. */
class NativeBlob {
  constructor(parts = []) {
    this.content = Buffer.concat(parts.map((part) => part.content ?? Buffer.from(part)));
    this.size = this.content.length;
    this.type = "";
  }

  slice(start, end) {
    return new NativeBlob([this.content.subarray(start, end)]);
  }
}

class NativeFileReader {
  readAsText(blob) {
    this.result = blob.content.toString();
    setTimeout(() => this.onload());
  }
}

class NativeRequest {
  readyState = 0;
  status = 0;
  responseType = "";
  upload = {};
  #headers = {};
  #chunks = [];
  #target;
  #request;
  #response;

  open(method, url) {
    this.#target = { method, url };
  }

  setRequestHeader(name, value) {
    this.#headers[name] = value;
  }

  getAllResponseHeaders() {
    const lines = Object.entries(this.#response.headers).map(([name, value]) => `${name}: ${value}\r\n`);
    return lines.join("");
  }

  get responseText() {
    return new globalThis.TextDecoder().decode(Buffer.concat(this.#chunks), { stream: true });
  }

  get response() {
    return this.responseType === "blob" ? new NativeBlob(this.#chunks) : this.responseText;
  }

  send(body) {
    const { method, url } = this.#target;
    this.#request = httpRequest(url, { method, headers: this.#headers, agent: false }, (response) => {
      this.#response = response;
      this.status = response.statusCode;
      this.readyState = 2;
      this.onreadystatechange?.();
      response.on("data", (chunk) => {
        this.#chunks.push(chunk);
        this.onprogress?.({ loaded: this.response.size, total: Number(response.headers["content-length"] ?? -1) });
      });
      response.on("end", () => this.#end("onload")).on("error", () => this.#end("onerror"));
    });
    this.#request.on("error", () => this.#end("onerror")).end(body?.content ?? body ?? undefined);
  }

  abort() {
    this.#request?.destroy();
    this.#end("onabort");
  }

  #end(handler) {
    if (this.readyState !== 4) {
      this.readyState = 4;
      this.onreadystatechange?.();
      this[handler]?.();
      this.onloadend?.();
    }
  }
}

/** Returns the client's exports, and the context's globals. */
export function loadClient({ hasSockets }) {
  const { AbortController, AbortSignal } = require("abort-controller");
  const { setInterval, clearInterval, queueMicrotask, performance } = globalThis;
  const globals = {
    ...{ console, setTimeout, clearTimeout, setInterval, clearInterval, queueMicrotask, performance },
    ...{ AbortController, AbortSignal, Blob: NativeBlob, FileReader: NativeFileReader, XMLHttpRequest: NativeRequest },
    navigator: { product: "ReactNative" },
    // Its getters throw.
    URL: class {},
    ...(hasSockets && { WebSocket }),
  };
  const context = createContext(globals);
  runInContext(readFileSync(require.resolve("whatwg-fetch"), "utf8"), context);
  const missing = ["with", "toSorted", "toReversed", "toSpliced"].map((name) => `Array.prototype.${name}`);
  for (const name of [...missing, "Promise.withResolvers", "Object.groupBy", "Array.fromAsync", "globalThis.WeakRef"]) {
    runInContext(`delete ${name}`, context);
  }

  const modules = new Map();
  function load(file) {
    if (!modules.has(file)) {
      modules.set(file, {});
      const compilerOptions = { module: "commonjs", target: "es2022" };
      const { outputText } = ts.transpileModule(readFileSync(file, "utf8"), { compilerOptions });
      const run = runInContext(`(function (exports, require) {${outputText}\n})`, context, file);
      run(modules.get(file), (name) => load(join(dirname(file), name)));
    }
    return modules.get(file);
  }
  return { ...load(fileURLToPath(new URL("../../dist/index.js", import.meta.url))), globals };
}
