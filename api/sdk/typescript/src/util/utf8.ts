// React Native has no `TextDecoder`, and no `TextEncoder` before version 0.74. Percent-encoding is UTF-8 too.

/** Replaces half of a surrogate pair with U+FFFD. */
export function toUtf8(text: string): Uint8Array {
  if (typeof TextEncoder === "function") {
    return new TextEncoder().encode(text);
  }
  const whole = text.replace(/[\ud800-\udbff][\udc00-\udfff]|[\ud800-\udfff]/g, (unit) => (unit[1] ? unit : "\ufffd"));
  const bytes = encodeURIComponent(whole).match(/%..|./g) ?? [];
  return Uint8Array.from(bytes, (byte) => (byte[1] ? parseInt(byte.slice(1), 16) : byte.charCodeAt(0)));
}

/** The bytes must be whole characters. */
export function fromUtf8(bytes: Uint8Array): string {
  if (typeof TextDecoder === "function") {
    // By default, a decoder drops U+FEFF at the start, which would shift all later byte offsets.
    return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  }
  return decodeURIComponent(Array.from(bytes, (byte) => `%${byte.toString(16).padStart(2, "0")}`).join(""));
}

/** Returns the last character boundary at or before this offset. */
export function boundaryAt(bytes: Uint8Array, byte: number): number {
  let offset = Math.min(byte, bytes.length);
  while (((bytes[offset] ?? 0) & 0xc0) === 0x80) {
    offset -= 1;
  }
  return offset;
}
