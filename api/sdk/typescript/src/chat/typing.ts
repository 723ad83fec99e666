/** A typing indicator expires after this time unless it is repeated. */
const EXPIRES_AFTER_MS = 6000;
const REPORT_INTERVAL_MS = 3000;

/** Tracks which other users are typing in a room. */
export class TypingUsers {
  readonly #changed: () => void;
  readonly #timers = new Map<string, ReturnType<typeof setTimeout>>();
  names: readonly string[] = [];

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  set(user: string, isTyping: boolean): void {
    const wasTyping = this.#timers.has(user);
    clearTimeout(this.#timers.get(user));
    this.#timers.delete(user);
    if (isTyping) {
      const expire = () => {
        this.set(user, false);
      };
      this.#timers.set(user, setTimeout(expire, EXPIRES_AFTER_MS));
    }
    if (isTyping !== wasTyping) {
      this.names = [...this.#timers.keys()];
      this.#changed();
    }
  }

  clear(): void {
    for (const user of this.names) {
      this.set(user, false);
    }
  }
}

type Report = (isTyping: boolean, deadlineMs: number) => Promise<unknown>;

/** Reports that the user is typing, just often enough to keep the indicator from expiring. */
export class TypingReporter {
  readonly #report: Report;
  /** When typing was last reported. `undefined` if the user is not shown as typing. */
  #reportedAt: number | undefined;

  constructor(report: Report) {
    this.#report = report;
  }

  set(isTyping: boolean): void {
    const now = performance.now();
    const isDue = isTyping
      ? now - (this.#reportedAt ?? -Infinity) >= REPORT_INTERVAL_MS
      : this.#reportedAt !== undefined;
    if (isDue) {
      this.#reportedAt = isTyping ? now : undefined;
      // Give up soon and ignore the failure, because a late typing indicator is useless.
      this.#report(isTyping, REPORT_INTERVAL_MS).catch(() => undefined);
    }
  }

  /** Resets the state without a request, because sending a message clears the indicator. */
  sent(): void {
    this.#reportedAt = undefined;
  }
}
