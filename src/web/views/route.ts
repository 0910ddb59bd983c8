import { STACK_GROUPS, type StackGroup } from "../../core/report/verdict/effects.ts";
import type { PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";

/** The page that a browser shows. */
export type Route =
  | { readonly kind: "home" }
  | { readonly kind: "stack"; readonly name: string }
  /** One page of the stacks that are in one state, such as `failing`. Pages count from 1. */
  | { readonly kind: "group"; readonly group: StackGroup; readonly page: number }
  | { readonly kind: "search"; readonly query: string };

export const HOME: Route = { kind: "home" };

/** A longer search is cut off. */
export const QUERY_LENGTH_MAX = 200;

/** Parses a URL into a route; `undefined` if it names no page. */
export function parseRoute(path: string, query: URLSearchParams): Route | undefined {
  if (path === "/") return HOME;
  if (path === "/search") {
    return { kind: "search", query: (query.get("q") ?? "").trim().slice(0, QUERY_LENGTH_MAX) };
  }
  if (path === "/stacks") {
    const group = STACK_GROUPS.find((each) => each === query.get("state"));
    const page = query.get("page") ?? "1";
    const isValidPage = /^[1-9]\d{0,5}$/.test(page);
    return group !== undefined && isValidPage
      ? { kind: "group", group, page: Number(page) }
      : undefined;
  }
  const [, name] = /^\/stacks\/([^/]+)$/.exec(path) ?? [];
  if (name === undefined) return undefined;
  try {
    return { kind: "stack", name: decodeURIComponent(name) };
  } catch {
    return undefined;
  }
}

export function stackPath(name: string): string {
  // `encodeURIComponent` throws on a lone surrogate.
  return `/stacks/${encodeURIComponent(name.replaceAll(/\p{Cs}/gu, "\uFFFD"))}`;
}

export function stackLink(name: string): PageNode {
  return html.a({ href: stackPath(name) }, name);
}

export function objectPath(stack: string, id: string): string {
  return `${stackPath(stack)}/object?${new URLSearchParams({ id }).toString()}`;
}

export function groupPath(group: StackGroup, page = 1): string {
  return `/stacks?state=${group}${page === 1 ? "" : `&page=${page}`}`;
}
