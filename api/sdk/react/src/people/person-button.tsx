import { type ReactNode, createContext, useContext } from "react";
import { useUi } from "../context/ui.js";

/** The function that gets the id of a person whose name was clicked. */
export const SelectPersonContext = createContext<((id: number) => void) | undefined>(undefined);

interface Properties {
  user: number | string | undefined;
  isTabStop?: boolean;
  children: ReactNode;
}

/** Makes a name a button, if the app handles the click and the user can see that person's profile. */
export function PersonButton({ user, isTabStop = true, children }: Properties): ReactNode {
  const person = useUi().personOf(user);
  const select = useContext(SelectPersonContext);
  if (!select || !person) {
    return children;
  }
  return (
    <button
      className="qr-person"
      type="button"
      tabIndex={isTabStop ? 0 : -1}
      onClick={() => {
        select(person.id);
      }}
    >
      {children}
    </button>
  );
}
