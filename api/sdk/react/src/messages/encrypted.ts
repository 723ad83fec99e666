/** Returns whether a Matrix client has encrypted the message. The nodes do not know its text. */
export function isEncrypted({ kind, text }: { kind?: string | undefined; text?: string | undefined }): boolean {
  return kind === "m.room.encrypted" && (text ?? "") === "";
}
