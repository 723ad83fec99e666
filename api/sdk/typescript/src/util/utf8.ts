export const encoder = new TextEncoder();
/** By default, a decoder drops U+FEFF at the start, which would shift all later byte offsets. */
export const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
