/**
 * Returns 128 random bits in hexadecimal. `crypto.randomUUID` is not available on pages without https. React Native has
 * no `crypto`, so there the id is unique, but no secret.
 */
export function randomId(): string {
  const runtime: { crypto?: Partial<Crypto> } = globalThis;
  const bytes = runtime.crypto?.getRandomValues?.(new Uint8Array(16)) ?? uniqueBytes();
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** Begins with the time, because `Math.random` may start with the same seed twice. */
function uniqueBytes(): Uint8Array {
  const now = Date.now();
  return Uint8Array.from({ length: 16 }, (_, index) => (index < 5 ? now / 256 ** index : Math.random() * 256));
}
