import type { paths } from "../schema.js";
import type { Scope } from "./session.js";

// The types of each route, derived from the OpenAPI document. Nothing here exists at run time.

export type Method = "get" | "put" | "post" | "patch" | "delete";

/** Routes that stream without end. Use `Chat` or `Bus` for them. */
type StreamingPath = `${string}/stream` | "/v1/ws";

/** The routes that support the method, written as in docs/API.md. */
export type Path<M extends Method> = {
  [P in keyof paths]: paths[P] extends Record<M, { responses: unknown }> ? Exclude<P, StreamingPath> : never;
}[keyof paths];

type Operation<M extends Method, P extends Path<M>> = paths[P][M];

type Parameters<O, In extends "path" | "query"> = O extends { parameters: Partial<Record<In, infer T>> }
  ? NonNullable<T>
  : never;

type Body<O> = O extends { requestBody?: { content: { "application/json": infer T } } } ? T : never;

/** A field that is absent if `T` is `never`, and optional if all of `T`'s fields are optional. */
type Field<Name extends string, T> = [T] extends [never]
  ? unknown
  : Partial<T> extends T
    ? Partial<Record<Name, T>>
    : Record<Name, T>;

export interface CallOptions {
  signal?: AbortSignal | undefined;
  /** The time limit for the call, including retries. Default: the client's `deadlineMs` plus the call's `wait_ms`. */
  deadlineMs?: number;
  /** Extra request headers, such as `If-Match` or your own `Idempotency-Key`. */
  headers?: Record<string, string>;
  /** @internal Omits the `Idempotency-Key`, for a write that is safe to repeat. */
  withoutKey?: boolean;
  /** @internal A time limit for one attempt, if it must be shorter than the client's `attemptMs`. */
  attemptMaxMs?: number;
  /** @internal Receives the headers of a successful response. */
  onHeaders?: (headers: Headers) => void;
}

/** The JSON request body of a route. */
export type BodyOf<M extends Method, P extends Path<M>> = Body<Operation<M, P>>;

export type Input<M extends Method, P extends Path<M>> = Field<"path", Parameters<Operation<M, P>, "path">>
  & Field<"query", Parameters<Operation<M, P>, "query">>
  & Field<"body", Body<Operation<M, P>>>
  & CallOptions;

/** The arguments of a call. The input may be omitted if all of its fields are optional. */
export type Inputs<M extends Method, P extends Path<M>> =
  Partial<Input<M, P>> extends Input<M, P> ? [input?: Input<M, P>] : [input: Input<M, P>];

type Json<Response> = Response extends { content: { "application/json": infer T } } ? T : undefined;

type Success<Responses> = Responses[Extract<keyof Responses, 200 | 201 | 202 | 204>];

export type ResponseOf<M extends Method, P extends Path<M>> =
  Operation<M, P> extends { responses: infer Responses } ? Json<Success<Responses>> : never;

/** The input of any route, as the implementation sees it after type checking. */
export interface AnyInput extends CallOptions {
  path?: Readonly<Record<string, Value>>;
  query?: Readonly<Record<string, Value | readonly Value[] | undefined>>;
  body?: unknown;
  /** @internal */
  scope?: Scope;
}

export type Value = string | number | boolean;
