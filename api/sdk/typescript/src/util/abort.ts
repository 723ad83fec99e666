// The signals of React Native have no `reason`, `throwIfAborted` or `timeout`. These functions work with all signals.

const defaultReasons = new WeakMap<AbortSignal, Error>();

export function abortWith(controller: AbortController, reason: unknown): void {
  const signal: Partial<AbortSignal> = controller.signal;
  if (!signal.aborted && !("reason" in signal)) {
    Object.defineProperty(signal, "reason", { value: reason });
  }
  controller.abort(reason);
}

/** Returns `undefined` unless the signal has aborted. */
export function abortReason(signal: AbortSignal | undefined): unknown {
  if (!signal?.aborted || signal.reason !== undefined) {
    return signal?.reason;
  }
  const reason = defaultReasons.get(signal) ?? namedError("AbortError", "the call was aborted");
  defaultReasons.set(signal, reason);
  return reason;
}

export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) {
    throw abortReason(signal);
  }
}

/** Gives `work` a signal that aborts after `ms`. */
export async function withTimeLimit<T>(ms: number, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const limit = new AbortController();
  const timer = setTimeout(() => {
    limit.abort();
  }, ms);
  (timer as { unref?: () => void }).unref?.();
  try {
    return await work(limit.signal);
  } finally {
    clearTimeout(timer);
  }
}

export function namedError(name: string, message: string): Error {
  return typeof DOMException === "function"
    ? new DOMException(message, name)
    : Object.assign(new Error(message), { name });
}
