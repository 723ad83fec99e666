import eslint from "@eslint/js";
import tseslint from "typescript-eslint";

/** The globals that Node adds to the language, and the browser globals that tests use inside the page. */
const nodeGlobals = ["process", "console", "fetch", "setTimeout", "clearTimeout", "Buffer", "URL", "Blob"];
const browserGlobals = ["window", "document", "MutationObserver"];

export default tseslint.config(
  { ignores: ["dist/"] },
  eslint.configs.recommended,
  {
    files: ["src/**/*.{ts,tsx}"],
    extends: [tseslint.configs.strictTypeChecked, tseslint.configs.stylisticTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      // User content must be inserted as text nodes, never as HTML.
      "no-restricted-syntax": [
        "error",
        { selector: "JSXAttribute[name.name='dangerouslySetInnerHTML']", message: "Show texts as text." },
        { selector: "MemberExpression[property.name=/^(inner|outer)HTML$/]", message: "Show texts as text." },
      ],
      // Numbers are allowed in template strings.
      "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
    },
  },
  {
    files: ["test/**/*.{js,mjs}", "*.js"],
    languageOptions: {
      globals: Object.fromEntries([...nodeGlobals, ...browserGlobals].map((name) => [name, "readonly"])),
    },
  },
);
