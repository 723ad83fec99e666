// Generates src/schema.ts from an OpenAPI document, or checks that the file is up to date.
//
//   npm run generate -- openapi.json       (a file, or the URL of a node's /openapi.json)
//   npm run check -- openapi.json          (without a document only the code is checked)

import { readFile, writeFile } from "node:fs/promises";
import openapiTS, { astToString } from "openapi-typescript";

const [task, document] = process.argv.slice(2);
const target = new URL("../src/schema.ts", import.meta.url);

/** Undoes what the document does for other generators, and would change this package's released types. */
function parse(text) {
  const aliases = Object.entries(JSON.parse(text).components.schemas).filter(([, schema]) => schema["x-internal"]);
  const formerNames = new Map(aliases.map(([name, { anyOf }]) => [anyOf[0].$ref, `#/components/schemas/${name}`]));
  const document = JSON.parse(text, (key, value) => {
    // With an index signature, a misspelt field would be no error.
    if (value?.properties && value.additionalProperties === true) {
      delete value.additionalProperties;
    }
    return key === "$ref" ? (formerNames.get(value) ?? value) : value;
  });
  const { schemas } = document.components;
  for (const [path, former] of formerNames) {
    const name = path.split("/").at(-1);
    schemas[former.split("/").at(-1)] = { ...schemas[name], title: undefined };
    delete schemas[name];
  }
  // A field with a default is required in the generated type.
  schemas.NewAppService.properties.namespaces.default = { aliases: [], rooms: [], users: [] };
  return document;
}

/**
 * Reads the document and removes the parts that the client does not use, which would make the types ten times as long.
 */
async function read(from) {
  const document = parse(/^https?:/.test(from) ? await (await fetch(from)).text() : await readFile(from, "utf8"));
  delete document.components.responses;
  delete document.components.headers;
  delete document.webhooks;
  const { schemas } = document.components;
  // `ChangeData` maps each event to its data. `Change`, `Delivery` and `Webhook` in src/bus are built from it.
  // They and `ChangeEvents` are released, so they cannot get the event `press`. Programs read it with `pressOf`.
  const choices = schemas.BusChange.anyOf[0].oneOf.map(({ properties: { event, data } }) => [event.const, data]);
  const events = choices.filter(([name]) => name !== "press");
  schemas.ChangeEvents.items.enum = schemas.ChangeEvents.items.enum.filter((name) => name !== "press");
  schemas.ChangeData = {
    type: "object",
    properties: Object.fromEntries(events),
    required: events.map(([name]) => name),
  };
  // These keep their released types, with any `event` and unknown `data`.
  for (const name of ["BusChange", "Delivery", "DeadLetter", "HookEvent"]) {
    const { properties, required } = schemas[name].anyOf.at(-1);
    schemas[name] = { type: "object", properties: { ...properties, data: {} }, required };
  }
  for (const [path, operations] of Object.entries(document.paths)) {
    if (!path.startsWith("/v1/")) {
      delete document.paths[path];
    }
    for (const { responses, parameters = [] } of Object.values(operations)) {
      for (const [status, response] of Object.entries(responses)) {
        delete response.headers;
        if (!status.startsWith("2")) {
          delete responses[status];
        }
      }
      const isHeader = ({ $ref = "" }) => $ref.startsWith("#/components/parameters/header-");
      parameters.splice(0, Infinity, ...parameters.filter((parameter) => !isHeader(parameter)));
    }
  }
  return document;
}

if (document === undefined) {
  if (task === "write") {
    console.error("usage: npm run generate -- DOCUMENT");
    process.exitCode = 2;
  }
} else {
  const types = astToString(await openapiTS(await read(document)));
  const text = `// Generated from /openapi.json by \`npm run generate\`. Do not edit.\n\n${types}`;
  if (task === "write") {
    await writeFile(target, text);
  } else if ((await readFile(target, "utf8")) !== text) {
    console.error("src/schema.ts is stale: run `npm run generate -- DOCUMENT` and commit the result");
    process.exitCode = 1;
  }
}
