// The notification of an incoming call, which both the page and the worker show.

import { wordsFor } from "./catalogue.js";

/** The tag differs from that of the room's messages, so that the next message does not replace the call. */
export const callTagOf = (room: string): string => `call/${room}`;

export function callOptions(room: string, isVideo: boolean, language: string): NotificationOptions {
  const body = wordsFor(isVideo ? "incomingVideoCall" : "incomingVoiceCall", language);
  return { body, tag: callTagOf(room), requireInteraction: true };
}
