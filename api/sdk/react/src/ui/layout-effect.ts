import { useEffect, useLayoutEffect as useInBrowser } from "react";

/** React's `useLayoutEffect`, except on a server. No effect runs there, but React 18 warns of this one. */
export const useLayoutEffect = typeof document === "undefined" ? useEffect : useInBrowser;
