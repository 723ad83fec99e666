import { QuorateError } from "@quorate/client";
import { useState } from "preact/hooks";
import { errorText } from "../chat.js";

/** The texts for refusals, by status. */
export type Refusals = Record<number, string | ((detail: string) => string)>;

export function refusalText(error: unknown, refusals: Refusals): string | undefined {
  if (!(error instanceof QuorateError) || error.cause === "confirmation") {
    return undefined;
  }
  const text = refusals[error.status];
  return typeof text === "function" ? text(error.detail) : text;
}

interface Request {
  step: "form" | "busy" | "done";
  problem: string;
  run: (work: () => Promise<unknown>) => void;
}

/** Runs the request of a form, one at a time. */
export function useRequest(refusals: Refusals): Request {
  const [state, setState] = useState<Omit<Request, "run">>({ step: "form", problem: "" });
  const run: Request["run"] = (work) => {
    if (state.step !== "busy") {
      setState({ step: "busy", problem: "" });
      work().then(
        () => {
          setState({ step: "done", problem: "" });
        },
        (error: unknown) => {
          setState({ step: "form", problem: refusalText(error, refusals) ?? errorText(error) });
        },
      );
    }
  };
  return { ...state, run };
}
