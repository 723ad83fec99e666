/*! The emoji and their names come from emoji-picker-element-data (Apache-2.0), which is made from Emojibase (MIT,
Copyright Miles Johnson) and the Unicode CLDR (Unicode License v3, Copyright Unicode, Inc.). */

export interface Emoji {
  readonly emoji: string;
  readonly annotation: string;
  readonly tags?: readonly string[];
  readonly shortcodes?: readonly string[];
  readonly group: number;
  /** The version of Unicode Emoji that added it. */
  readonly version: number;
  readonly skins?: readonly { readonly emoji: string; readonly version: number; readonly tone: unknown }[];
}

/** The group of skin tones and hair styles, which are only parts of other emoji. */
const COMPONENTS = 2;
/** All systems that run the components can draw the emoji up to this version. */
const VERSION_SAFE = 12;

/** Loads all emoji that this device can draw, with their names in Chinese or else in English. */
export async function loadEmoji(language: string): Promise<readonly Emoji[]> {
  const file: { default: unknown } = await (language.startsWith("zh")
    ? import("emoji-picker-element-data/zh/emojibase-native/data.json")
    : import("emoji-picker-element-data/en/iamcal/data.json"));
  const canvas = document.createElement("canvas").getContext("2d");
  const widthOf = (text: string) => canvas?.measureText(text).width ?? 1;
  // An emoji that the font lacks is drawn as a narrow box, or as several emoji side by side.
  const isDrawn = ({ emoji, version }: Pick<Emoji, "emoji" | "version">) =>
    version <= VERSION_SAFE || Math.abs(widthOf(emoji) / widthOf("😀") - 1) < 0.25;
  return (file.default as readonly Emoji[])
    .filter((one) => one.group !== COMPONENTS && isDrawn(one))
    .map((one) => ({ ...one, skins: one.skins?.filter(isDrawn) }));
}

/** Returns the emoji in a skin tone from 1 to 5, or 0 for none. */
export function textOf({ emoji, skins }: Emoji, tone: number): string {
  // Drop a needless variation selector, as keyboards do. With it, the emoji would count as a different reaction.
  return (skins?.find((skin) => skin.tone === tone)?.emoji ?? emoji).replace(/(?<=\p{Emoji_Presentation})\uFE0F/gu, "");
}

/** Returns the emoji whose name or tags contain all words of the query, the closest matches first. */
export function search(all: readonly Emoji[], query: string): readonly Emoji[] {
  const wanted = query.trim().toLowerCase();
  const words = wanted.split(/\s+/u);
  const ranked = all.flatMap((one) => {
    const names = [one.annotation, textOf(one, 0), ...(one.tags ?? [])].map((name) => name.toLowerCase());
    const hits = [names[0] === wanted, names[0]?.startsWith(wanted), names.includes(wanted), true];
    return words.every((word) => names.some((name) => name.includes(word))) ? { one, rank: hits.indexOf(true) } : [];
  });
  return ranked.sort((one, other) => one.rank - other.rank).map(({ one }) => one);
}
