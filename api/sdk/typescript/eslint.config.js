import eslint from "@eslint/js";
import tseslint from "typescript-eslint";

/** The globals that Node adds to the language. */
const nodeGlobals =
  "process console fetch setTimeout clearTimeout Buffer URL Blob File Headers Response AbortController AbortSignal".split(
    " ",
  );

export default tseslint.config(
  { ignores: ["dist/", "src/schema.ts", "test/readme/blocks/", "test/readme/scope.d.ts", "test/released/"] },
  eslint.configs.recommended,
  {
    files: ["**/*.ts"],
    extends: [tseslint.configs.strictTypeChecked, tseslint.configs.stylisticTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      "@typescript-eslint/no-unused-vars": ["error", { varsIgnorePattern: "^_$" }],
      // Numbers are allowed in template strings.
      "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
    },
  },
  {
    files: ["test/**/*.js", "scripts/**/*.js", "*.js"],
    languageOptions: {
      globals: Object.fromEntries(nodeGlobals.map((name) => [name, "readonly"])),
    },
  },
);
