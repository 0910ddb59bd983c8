import type { LiveView } from "../../agent/manager/live-view.ts";
import type { StackVerb } from "../../core/config/access/verbs.ts";
import type { StackScope } from "../../ports/stack-actions.ts";
import type { WebResponse } from "./response.ts";
import type { Request, StreamingResponse } from "./server.ts";

/** Something that Kubernetes RBAC may allow. An object's right is `get`. */
export type Right =
  | {
      readonly kind: "stack";
      readonly verb: StackVerb;
      readonly stack: string;
      /** The stacks that an action would put below it. */
      readonly reach?: readonly StackScope[];
    }
  | { readonly kind: "object"; readonly id: string }
  | { readonly kind: "log"; readonly namespace: string; readonly pod: string };

/** Who sent a request. `read` returns only what they may see, and is the only source of a view. */
export interface Visitor extends Pick<LiveView, "read" | "watch"> {
  /** `undefined` without a login. */
  readonly user: string | undefined;
  /** Visitors with the same key see the same pages. */
  readonly key: string;
  /** Withholds the lines that name a stack or an object that they may not see. */
  conceal(text: string): string;
  /** Leaves those stacks and objects out of any data, which may hold statuses. */
  concealData<Data>(data: Data): Data;
  /** @throws {ClusterError} if the review cannot be made. */
  may(right: Right): Promise<boolean>;
  /** Finds out which of the present stacks they may see. @throws {ClusterError} */
  refresh(): Promise<void>;
}

/** The parts of a request that say what it is about. */
export interface RouteArguments {
  /** The decoded `:name` segments of the route's path. */
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
}

export interface Visit extends RouteArguments {
  readonly request: Request;
  readonly visitor: Visitor;
  readonly nowMs: number;
}

/** A stream may name more rights, which its handler has checked. It is closed once one of them ends. */
export type Reply = WebResponse | (StreamingResponse & { readonly needs?: readonly Right[] });

/** A row of the route table. `needs` is checked before `handle`, and for as long as a stream is open. */
export interface RouteEntry {
  readonly method: "GET" | "POST";
  /** A segment such as `:stack` matches any one segment. */
  readonly path: string;
  /** A list of rights implies a login. A route that needs `nothing` gets a visitor who sees no stack. */
  readonly needs: "nothing" | "login" | ((route: RouteArguments) => readonly Right[]);
  /** Whether the page shows the buttons of actions, for which more rights are reviewed. */
  readonly hasButtons?: true;
  /** The stack that a request is about, if the path has no `:stack`. */
  readonly stackOf?: (route: RouteArguments) => string | undefined;
  /** For a form's POST: the address of that form with its entries, to which a login returns. */
  readonly formOf?: (visit: Visit) => string;
  readonly handle: (visit: Visit) => Reply | Promise<Reply>;
}

/** The rights of a route whose path has `:stack`. */
export function onStack(...verbs: readonly StackVerb[]): (route: RouteArguments) => Right[] {
  return ({ params: { stack = "" } }) => verbs.map((verb) => ({ kind: "stack", verb, stack }));
}

/** The values of a pattern's `:name` segments, or `undefined` if the path does not match. */
export function matchPath(pattern: string, path: string): RouteArguments["params"] | undefined {
  const source = pattern.replaceAll(".", "\\.").replaceAll(/:(\w+)/g, "(?<$1>[^/]+)");
  const match = new RegExp(`^${source}$`).exec(path);
  try {
    const values = Object.entries(match?.groups ?? {});
    const params = values.map(([name, value]) => [name, decodeURIComponent(value)] as const);
    return match === null ? undefined : Object.fromEntries(params);
  } catch {
    return undefined;
  }
}
