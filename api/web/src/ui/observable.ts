import { Component, type ComponentChild, type FunctionComponent, h } from "preact";
import { useLayoutEffect, useReducer } from "preact/hooks";

interface Subscribable {
  readonly subscribe: (listener: () => void) => () => void;
}

/** Renders the component again whenever the store changes. */
export function useStore(store: Subscribable | undefined): void {
  const [, changed] = useReducer<number, undefined>((count) => count + 1, 0);
  useLayoutEffect(
    () =>
      store?.subscribe(() => {
        changed(undefined);
      }),
    [store],
  );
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

/**
 * Wraps a component so that it renders again only when a property has changed. This keeps a conversation with hundreds
 * of messages fast.
 */
export function memo<P extends object>(component: FunctionComponent<P>): FunctionComponent<P> {
  class Memo extends Component<P> {
    override shouldComponentUpdate(next: Readonly<P>): boolean {
      const keys = Object.keys({ ...this.props, ...next }) as (keyof P)[];
      return keys.some((key) => this.props[key] !== next[key]);
    }
    override render(): ComponentChild {
      return h(component, this.props);
    }
  }
  return Memo as unknown as FunctionComponent<P>;
}
