import { Explained } from "@quorate/react/internal";
import { chat } from "../chat.js";
import { t } from "./texts.js";

/** Each name is looked up in two spellings. */
const NAMES_PER_REQUEST = 25;

/** Returns the users of a typed list. `@Ben` means ben, unless Ben exists. Rejects if a name is unknown. */
export async function usersIn(text: string): Promise<string[]> {
  const names = [...new Set(text.normalize().match(/[^\s,，/@][^\s,，/]*/gu))];
  const known = new Set<string>();
  for (let from = 0; from < names.length; from += NAMES_PER_REQUEST) {
    const spellings = names.slice(from, from + NAMES_PER_REQUEST).flatMap((name) => [name, name.toLowerCase()]);
    const { users } = await chat.quorate.get("/v1/users", { query: { name: [...new Set(spellings)] } });
    users.forEach(({ user }) => known.add(user));
  }
  const userOf = (name: string) => (known.has(name) ? name : name.toLowerCase());
  const unknown = names.filter((name) => !known.has(userOf(name)));
  if (unknown.length > 0) {
    throw new Explained(t.unknownMembers(unknown.join(", ")));
  }
  return [...new Set(names.map(userOf))];
}
