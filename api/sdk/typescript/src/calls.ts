import type { paths } from "./schema.js";

/** What the compiler knows of each route, from the OpenAPI document. Nothing here exists at run time. */

export type Method = "get" | "put" | "post" | "patch" | "delete";

/** These answer without an end: `Chat` and `Bus` follow them. */
type Endless = `${string}/stream` | "/v1/ws";

/** The routes that have the method, as docs/API.md writes them. */
export type Path<M extends Method> = {
  [P in keyof paths]: paths[P] extends Record<M, { responses: unknown }> ? Exclude<P, Endless> : never;
}[keyof paths];

type Operation<M extends Method, P extends Path<M>> = paths[P][M];

type Parameters<O, In extends "path" | "query"> = O extends { parameters: Partial<Record<In, infer T>> }
  ? NonNullable<T>
  : never;

type Body<O> = O extends { requestBody?: { content: { "application/json": infer T } } } ? T : never;

/** Absent where there is nothing to say, optional where nothing has to be said. */
type Field<Name extends string, T> = [T] extends [never]
  ? unknown
  : Partial<T> extends T
    ? Partial<Record<Name, T>>
    : Record<Name, T>;

export interface CallOptions {
  signal?: AbortSignal | undefined;
  /** Bounds the call with all its attempts. Default: the client's, plus the call's `wait_ms`. */
  deadlineMs?: number;
  /** For example `If-Match`, or an `Idempotency-Key` of your own. */
  headers?: Record<string, string>;
  /** @internal Repeating the write changes nothing, so it gets no `Idempotency-Key`. */
  withoutKey?: boolean;
  /** @internal Ends an attempt sooner than the client's `attemptMs` would. */
  attemptMaxMs?: number;
}

/** The JSON that a route takes. */
export type BodyOf<M extends Method, P extends Path<M>> = Body<Operation<M, P>>;

export type Input<M extends Method, P extends Path<M>> = Field<"path", Parameters<Operation<M, P>, "path">>
  & Field<"query", Parameters<Operation<M, P>, "query">>
  & Field<"body", Body<Operation<M, P>>>
  & CallOptions;

/** The input may be left out where all of it is optional. */
export type Inputs<M extends Method, P extends Path<M>> =
  Partial<Input<M, P>> extends Input<M, P> ? [input?: Input<M, P>] : [input: Input<M, P>];

type Json<Response> = Response extends { content: { "application/json": infer T } } ? T : undefined;

type Success<Responses> = Responses[Extract<keyof Responses, 200 | 201 | 202 | 204>];

export type Answer<M extends Method, P extends Path<M>> =
  Operation<M, P> extends { responses: infer Responses } ? Json<Success<Responses>> : never;

/** As the methods take it once the compiler has checked it. */
export interface AnyInput extends CallOptions {
  path?: Readonly<Record<string, Value>>;
  query?: Readonly<Record<string, Value | readonly Value[] | undefined>>;
  body?: unknown;
}

export type Value = string | number | boolean;
