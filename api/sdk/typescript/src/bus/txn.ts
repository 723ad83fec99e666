import type { ResponseOf, AnyInput, BodyOf, Input, Method, Path } from "../client/calls.js";
import { pathOf } from "../client/path.js";

export type Transaction = BodyOf<"post", "/v1/txn">;
export type TransactionResult = ResponseOf<"post", "/v1/txn">;
export type Condition = NonNullable<Transaction["if"]>[number];
export type Operation = NonNullable<Transaction["then"]>[number];

/** Builds a write operation for a transaction, with the same types and encoding as a call of `Quorate`. */
export function operation<M extends Exclude<Method, "get">, P extends Path<M>>(
  method: M,
  path: P,
  input: Omit<Input<M, P>, "signal" | "deadlineMs" | "headers">,
): Operation {
  const { path: names, query, body } = input as AnyInput;
  return { method: method.toUpperCase(), path: pathOf(path, names, query), body } as Operation;
}
