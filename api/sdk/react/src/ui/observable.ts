import { useState } from "react";
import { useLayoutEffect } from "./layout-effect.js";

interface Subscribable {
  readonly subscribe: (listener: () => void) => () => void;
}

/** Renders the component again whenever the store changes. */
export function useStore(store: Subscribable | undefined): void {
  const [, setVersion] = useState(0);
  useLayoutEffect(() => {
    const changed = () => {
      setVersion((version) => version + 1);
    };
    // The store may have changed since the render, because React can pause before it commits.
    changed();
    return store?.subscribe(changed);
  }, [store]);
}

/** An observable value that components can subscribe to. */
export class Observable<T> {
  #value: T;
  readonly #listeners = new Set<() => void>();

  constructor(value: T) {
    this.#value = value;
  }

  get value(): T {
    return this.#value;
  }

  set value(value: T) {
    this.#value = value;
    for (const listener of [...this.#listeners]) {
      listener();
    }
  }

  get isWatched(): boolean {
    return this.#listeners.size > 0;
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  };
}
