/** Starts the worker before any code needs it, by colouring an empty block. */
export async function startHighlighter(start: () => Worker): Promise<void> {
  const { colour } = await import("./queue.js");
  await colour(start, { code: "", language: "" }, new AbortController().signal);
}
