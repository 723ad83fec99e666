// Node.js loads this file first in the checks of `make test`, because NODE_OPTIONS refuses these flags of V8.
// Linters, compilers and tests end too soon to gain from V8's most costly optimisations.
require("node:v8").setFlagsFromString("--no-turbo-inlining --no-wasm-tier-up --no-wasm-dynamic-tiering");
