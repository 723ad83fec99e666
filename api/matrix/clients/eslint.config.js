import eslint from "@eslint/js";

/** The globals that Node adds to the language. */
const names = ["console", "process", "fetch", "Buffer", "URL", "URLSearchParams"];
const globals = Object.fromEntries(names.map((name) => [name, "readonly"]));

export default [eslint.configs.recommended, { languageOptions: { globals } }];
