import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { useStore } from "../ui/observable.js";
import { PersonButton } from "./person-button.js";

interface Properties {
  user: string;
  /** The mention as it was written. */
  children: ReactNode;
}

/** Shows a mention, with the person's name if the provider has `shownNames`. */
export function Mention(properties: Properties): ReactNode {
  // With a direction of its own, a name does not decide that of the sentence.
  return useUi().shownNames ? <Named {...properties} /> : <mark dir="auto">{properties.children}</mark>;
}

/** The mention stays as written if it is a group's, or if the user cannot see that profile. */
function Named({ user, children }: Properties): ReactNode {
  const { chat, personOf, clearNameOf } = useUi();
  useStore(chat);
  const person = personOf(user);
  return (
    <PersonButton user={user}>
      <mark dir="auto" title={`@${person?.user ?? user}`}>
        {person ? `@${clearNameOf(user, user)}` : children}
      </mark>
    </PersonButton>
  );
}
