import { useEffect } from "preact/hooks";

const POLL_INTERVAL_MS = 1000;

/** Calls `read` while the component is mounted, with a second between the calls. `read` must not reject. */
export function usePolling(read: (signal: AbortSignal) => Promise<void>): void {
  useEffect(() => {
    const polling = new AbortController();
    let timer: ReturnType<typeof setTimeout>;
    const poll = async () => {
      await read(polling.signal);
      if (!polling.signal.aborted) {
        timer = setTimeout(() => void poll(), POLL_INTERVAL_MS);
      }
    };
    void poll();
    return () => {
      polling.abort();
      clearTimeout(timer);
    };
  }, []);
}
