import { type ReactNode, createContext, useContext } from "react";

/** A room, optionally with its list of threads or the thread with this seq. */
export interface Destination {
  readonly room: string;
  readonly side?: "threads" | number;
}

/** How to get to a destination: by a URL, or by a function. */
export type Navigation = { hrefOf: (to: Destination) => string } | { go: (to: Destination) => void };

export const NavigationContext = createContext<Navigation | undefined>(undefined);

interface Properties {
  to: Destination;
  className: string;
  title?: string;
  tabIndex?: number;
  children: ReactNode;
}

/** A link or button that leads to a destination. It renders nothing if there is no way to get there. */
export function Link({ to, ...attributes }: Properties): ReactNode {
  const navigation = useContext(NavigationContext);
  if (!navigation) {
    return null;
  }
  return "hrefOf" in navigation ? (
    <a {...attributes} href={navigation.hrefOf(to)} />
  ) : (
    <button
      {...attributes}
      type="button"
      onClick={() => {
        navigation.go(to);
      }}
    />
  );
}
