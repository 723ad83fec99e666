// Formats file names, sizes and upload errors for display.

import { type FileInfo, QuorateError } from "@quorate/client";
import { errorText } from "../chat.js";
import { language, t } from "../texts.js";

const PICTURES = ["image/jpeg", "image/png", "image/webp", "image/gif"];
const UNITS = ["B", "kB", "MB", "GB"];

export function kindOf({ type }: FileInfo): "picture" | "audio" | "video" | "other" {
  if (type.startsWith("video/")) {
    return "video";
  }
  return type.startsWith("audio/") ? "audio" : PICTURES.includes(type) ? "picture" : "other";
}

/** Returns the file's name without bidirectional control characters, which can disguise a program as a picture. */
export function fileName({ name = t.file }: { name?: string }): string {
  return name.replace(/\p{Bidi_Control}/gu, "");
}

export function sizeOf(bytes: number): string {
  const power = Math.max(
    UNITS.findLastIndex((_, index) => bytes >= 1000 ** index),
    0,
  );
  return `${(bytes / 1000 ** power).toLocaleString(language.value, { maximumFractionDigits: 1 })} ${UNITS[power]}`;
}

/** Returns a short summary of a message: its text, or else the names of its files. */
export function summaryOf({ text = "", files = [] }: { text?: string; files?: readonly FileInfo[] }): string {
  if (text !== "" || files.length === 0) {
    return text;
  }
  const kept = files.filter(({ removed }) => !removed);
  return kept.length > 0 ? kept.map(fileName).join(", ") : t.fileRemoved;
}

export function uploadErrorText(error: unknown): string {
  if (error instanceof QuorateError && error.status === 413) {
    return t.fileTooLarge;
  }
  if (error instanceof QuorateError && error.code === "conflict") {
    return t.fileQuota;
  }
  return error instanceof DOMException ? t.fileUnreadable : errorText(error);
}
