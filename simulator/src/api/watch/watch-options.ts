import { type FieldError, forbidden, invalidObject, notSupported } from "../../base/field-error.ts";
import { isTrue, parseInteger } from "../../requests/call/options.ts";
import { readVersion } from "../../requests/call/resource-version.ts";

export interface WatchOptions {
  /** Send changes after this resource version. 0 means from now on. */
  readonly after: number;
  /** Start with an ADDED event for each existing object. */
  readonly sendsInitial: boolean;
  /** Send a bookmark after the initial events. */
  readonly marksInitialEnd: boolean;
  readonly sendsBookmarks: boolean;
  /** `undefined` leaves the timeout to the server. */
  readonly timeoutSeconds: number | undefined;
}

const MATCH = "resourceVersionMatch";
const NOT_OLDER = "NotOlderThan";

/**
 * Parses the query of a watch.
 *
 * @throws {StatusError} 400, 422 or 500, matching the real server.
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes
 */
export function readWatchOptions(query: URLSearchParams): WatchOptions {
  const timeout = readInteger(query.get("timeoutSeconds"));
  readInteger(query.get("limit"));
  const written = query.get("resourceVersion") ?? "";
  const initialEvents = sendsInitialEvents(query);
  checkMatch(query, { match: matchOf(query), sends: initialEvents });
  const after = readVersion(written);
  const sendsBookmarks = isTrue(query.get("allowWatchBookmarks"));
  return {
    after,
    sendsInitial: initialEvents === "asked" || (initialEvents !== "declined" && after === 0),
    marksInitialEnd: initialEvents === "asked" && sendsBookmarks,
    sendsBookmarks,
    timeoutSeconds: timeout === 0 ? undefined : timeout,
  };
}

type InitialEvents = "asked" | "declined" | "unsaid";

/** A legacy watch without a resource version, or from 0, implies initial events. */
function sendsInitialEvents(query: URLSearchParams): InitialEvents {
  const written = query.get("sendInitialEvents");
  if (written !== null) return isTrue(written) ? "asked" : "declined";
  return hasNoStartVersion(query) ? "asked" : "unsaid";
}

function hasNoStartVersion(query: URLSearchParams): boolean {
  const version = query.get("resourceVersion") ?? "";
  return (query.get(MATCH) ?? "") === "" && (version === "" || version === "0");
}

function matchOf(query: URLSearchParams): string {
  const written = query.get(MATCH) ?? "";
  return query.has("sendInitialEvents") || !hasNoStartVersion(query) ? written : NOT_OLDER;
}

function checkMatch(
  query: URLSearchParams,
  { match, sends: initialEvents }: { readonly match: string; readonly sends: InitialEvents },
): void {
  const isContinued = (query.get("continue") ?? "") !== "";
  const isOther = match !== NOT_OLDER;
  const errors = [
    ...(initialEvents === "unsaid" ? errorsWithoutInitialEvents(match) : []),
    ...(initialEvents !== "unsaid" && isOther
      ? [forbidden(MATCH, `sendInitialEvents requires setting ${MATCH} to ${NOT_OLDER}`)]
      : []),
    ...(match !== "" && isOther ? [notSupported(MATCH, match, [NOT_OLDER])] : []),
    ...(match !== "" && isContinued
      ? [forbidden(MATCH, `${MATCH} is forbidden when continue is provided`)]
      : []),
  ];
  if (errors.length === 0) return;
  throw invalidObject({ group: "meta.k8s.io", kind: "ListOptions", name: "" }, errors);
}

function errorsWithoutInitialEvents(match: string): readonly FieldError[] {
  if (match === "") return [];
  return [forbidden(MATCH, `${MATCH} is forbidden for watch unless sendInitialEvents is provided`)];
}

function readInteger(written: string | null): number | undefined {
  return written === null || written === "" ? undefined : parseInteger(written);
}
