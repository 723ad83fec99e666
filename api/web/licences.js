// Collects the licence texts of the npm packages in a bundle, from the packages' own files.

import { readFile, readdir } from "node:fs/promises";
import { join } from "node:path";

/**
 * Packages that are made from other works, but lack their licences. Each names the packages that have those texts,
 * which are installed for this purpose only.
 */
const ORIGINS = new Map([["emoji-picker-element-data", ["emojibase", "cldr-core"]]]);

const LICENCE_FILE = /^((un)?licen[cs]e|copying)/i;
const NOTICE_FILE = /^(notice|copyright|third.?party)/i;
const RULE = "=".repeat(80);

/** Returns the folders of the packages from which esbuild's `outputs` have any input. */
export function packagesIn(outputs) {
  const paths = Object.values(outputs).flatMap(({ inputs }) => Object.keys(inputs));
  return [...new Set(paths.flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []))].sort();
}

/** Returns the texts of the packages in `folders`, which are relative to `root`. Throws if a package has no licence. */
export async function licencesOf(root, folders) {
  const sections = ["Quorate's page is under the Apache License 2.0. It contains the following works of others.\n"];
  for (const folder of folders) {
    const { name, version, license, text } = await readPackage(join(root, folder));
    sections.push(section(`${name} ${version}: ${license}`, text));
    for (const origin of ORIGINS.get(name) ?? []) {
      const source = await readPackage(join(root, "node_modules", origin));
      sections.push(section(`Data in ${name}, from the project of ${origin}: ${source.license}`, source.text));
    }
  }
  return sections.join("\n");
}

function section(title, text) {
  return `${RULE}\n${title}\n${RULE}\n\n${text}\n`;
}

async function readPackage(folder) {
  const { name, version, license } = JSON.parse(await readFile(join(folder, "package.json"), "utf8"));
  const licences = await readTexts(folder, LICENCE_FILE);
  if (licences.length === 0) {
    throw new Error(`the page bundles ${name} ${version}, which has no licence text in ${folder}`);
  }
  return { name, version, license, text: [...licences, ...(await readTexts(folder, NOTICE_FILE))].join("\n\n") };
}

async function readTexts(folder, pattern) {
  const names = (await readdir(folder)).filter((name) => pattern.test(name)).sort();
  const texts = await Promise.all(names.map((name) => readFile(join(folder, name), "utf8")));
  return texts.map((text) => text.replaceAll("\r\n", "\n").trim()).filter((text) => text !== "");
}
