// Keeps one user's text from changing the direction of the text around it.

/** Removes the control characters that override or embed a direction. */
export function withoutOverrides(text: string): string {
  return text.replace(/[\u202A-\u202E\u2066-\u2069]/gu, "");
}

/** Prepares a text for being joined with others. A right-to-left text would reorder its neighbours otherwise. */
export function isolated(text: string): string {
  const plain = withoutOverrides(text);
  return /[\u0590-\u08FF\u200F\uFB1D-\uFDFF\uFE70-\uFEFC]/u.test(plain) ? `\u2068${plain}\u2069` : plain;
}

/** Removes all characters that browsers do not draw. Use it only to compare, because some of them join letters. */
export function withoutInvisible(text: string): string {
  return text.replace(/\p{Default_Ignorable_Code_Point}/gu, "");
}
