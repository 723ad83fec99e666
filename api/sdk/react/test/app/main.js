// Renders the component of the README's file that the URL's query names.

import { StrictMode, createElement } from "react";
import { createRoot } from "react-dom/client";

const { default: page } = await import(`./${window.location.search.slice(1)}.tsx`);
createRoot(document.getElementById("app")).render(createElement(StrictMode, {}, createElement(page)));
