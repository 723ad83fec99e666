/** Reads `USER:TOKEN`, which may be percent-encoded. Both parts are empty if the link is incomplete. */
export function parseLink(link: string): { user: string; token: string } {
  const [, user = "", token = ""] = /^(.+):((?:qpt|qml)_[\da-f]{64})/.exec(decode(link)) ?? [];
  return { user, token };
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return "";
  }
}
