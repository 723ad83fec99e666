import eslint from "@eslint/js";

/** The globals that Node adds to the language. */
const globals = { console: "readonly", process: "readonly", fetch: "readonly", Buffer: "readonly" };

export default [eslint.configs.recommended, { languageOptions: { globals } }];
