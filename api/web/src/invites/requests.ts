import { InviteLinks, QuorateError } from "@quorate/client";
import { chat, errorText } from "../chat.js";
import { inviteTexts } from "./texts.js";

export const links = new InviteLinks(chat.quorate);

/** Returns the code of a refusal that has no more specific cause. */
export function codeOf(error: unknown): string {
  return error instanceof QuorateError && error.cause === undefined ? error.code : "";
}

/** Returns why a list of people could not be read. */
export function listProblemOf(error: unknown): string {
  return error instanceof QuorateError && ["invalid", "too_large"].includes(error.code)
    ? inviteTexts().unreadList(error.detail)
    : errorText(error);
}

/** Returns why a link was not made or sent. */
export function refusalOf(error: unknown): string {
  const texts = inviteTexts();
  switch (codeOf(error)) {
    case "already_exists":
      return texts.addressTaken;
    case "bad_request":
      return texts.badAddress;
    case "conflict":
      return texts.tooMany;
    case "forbidden":
    case "not_a_member":
    case "not_found":
      return texts.notAllowed;
    default:
      return errorText(error);
  }
}
