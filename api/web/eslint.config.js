import eslint from "@eslint/js";
import tseslint from "typescript-eslint";

/** What Node has, beside the language; and what tests use of the page. */
const known = ["process", "console", "fetch", "setTimeout", "clearTimeout", "Buffer", "URL", "Blob"];
const inPage = ["window", "document", "MutationObserver"];

export default tseslint.config(
  { ignores: ["dist/"] },
  eslint.configs.recommended,
  {
    files: ["src/**/*.{ts,tsx}"],
    extends: [tseslint.configs.strictTypeChecked, tseslint.configs.stylisticTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      // Texts and names of people reach the page as text nodes, never as markup.
      "no-restricted-syntax": [
        "error",
        { selector: "JSXAttribute[name.name='dangerouslySetInnerHTML']", message: "Show texts as text." },
        { selector: "MemberExpression[property.name=/^(inner|outer)HTML$/]", message: "Show texts as text." },
      ],
      // A number in a text is written as it is.
      "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
    },
  },
  {
    files: ["test/**/*.js", "*.js"],
    languageOptions: { globals: Object.fromEntries([...known, ...inPage].map((name) => [name, "readonly"])) },
  },
);
