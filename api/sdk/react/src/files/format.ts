// Formats file names, sizes and upload errors for display.

import { type FileInfo, QuorateError } from "@quorate/client";
import type { Locale } from "../context/ui.js";
import { wordsOf } from "../markdown/words.js";
import { isEncrypted } from "../messages/encrypted.js";
import { errorText } from "../texts/errors.js";

const PICTURES = ["image/jpeg", "image/png", "image/webp", "image/gif"];
const UNITS = ["B", "kB", "MB", "GB"];
/** One line shows fewer characters than this. */
const SUMMARY_MAX = 300;

export interface Summarized {
  kind?: string;
  text?: string;
  html?: string;
  files?: readonly FileInfo[];
  attributes?: Record<string, unknown>;
  mentions?: readonly string[] | "room";
}

export function kindOf({ type }: FileInfo): "picture" | "audio" | "video" | "other" {
  if (type.startsWith("video/")) {
    return "video";
  }
  return type.startsWith("audio/") ? "audio" : PICTURES.includes(type) ? "picture" : "other";
}

export function fileFormats(locale: Locale, nameOf: (user: string) => string) {
  /** Returns the file's name without bidirectional control characters, which can disguise a program as a picture. */
  const fileName = ({ name = locale.t.file }: { name?: string }) => name.replace(/\p{Bidi_Control}/gu, "");

  return {
    fileName,

    sizeOf: (bytes: number) => {
      const power = Math.max(
        UNITS.findLastIndex((_, index) => bytes >= 1000 ** index),
        0,
      );
      return `${(bytes / 1000 ** power).toLocaleString(locale.language, { maximumFractionDigits: 1 })} ${UNITS[power]}`;
    },

    /** Returns a short summary of a message: its text, or else the names of its files. */
    summaryOf: ({ kind, text = "", html, files = [], attributes, mentions }: Summarized, max = SUMMARY_MAX) => {
      // Nodes write the text of a call in English.
      const [, missed, medium] = (kind === "call" ? /^(missed )?(voice|video) call$/iu.exec(text) : null) ?? [];
      if (medium !== undefined) {
        const call = medium.toLowerCase() === "voice" ? locale.t.voiceCall : locale.t.videoCall;
        return missed === undefined ? call : `${call} · ${locale.t.callMissed}`;
      }
      if (isEncrypted({ kind, text })) {
        return locale.t.encrypted;
      }
      if (text !== "" || files.length === 0) {
        return wordsOf({ text, html, attributes, mentions }, max, nameOf);
      }
      const kept = files.filter(({ removed }) => !removed);
      return kept.length > 0 ? kept.map(fileName).join(", ") : locale.t.fileRemoved;
    },

    uploadErrorText: (error: unknown) => {
      const { t } = locale;
      if (error instanceof QuorateError && error.status === 413) {
        return t.fileTooLarge;
      }
      if (error instanceof QuorateError && error.code === "conflict") {
        return t.fileQuota;
      }
      return error instanceof DOMException ? t.fileUnreadable : errorText(error, locale);
    },
  };
}
