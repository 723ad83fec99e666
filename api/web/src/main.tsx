// The entry point of the chat page that every node serves. Start reading at `App`.
//
// The page uses Preact, which is small and well maintained. Preact updates only the changed parts of a conversation,
// which preserves focus, selection and scroll position, and it inserts user content only as text nodes. It also matches
// the React examples in the client's documentation.

import { render } from "preact";
import { App } from "./app.js";

render(<App />, document.body);
