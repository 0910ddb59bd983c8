import { type FieldError, forbidden, invalidObject, notSupported } from "../../base/field-error.ts";
import { parseBooleanParameter, parseInteger } from "../../requests/call/options.ts";
import { parseResourceVersion } from "../../requests/call/resource-version.ts";

export interface WatchOptions {
  /** Send changes after this resource version. 0 means from now on. */
  readonly afterRevision: number;
  /** Start with an ADDED event for each existing object. */
  readonly sendsInitialEvents: boolean;
  /** Send a bookmark after the initial events. */
  readonly sendsInitialEndBookmark: boolean;
  readonly sendsBookmarks: boolean;
  /** `undefined` leaves the timeout to the server. */
  readonly timeoutSeconds: number | undefined;
}

const MATCH_PARAMETER = "resourceVersionMatch";
const NOT_OLDER_THAN = "NotOlderThan";

/**
 * Parses the query of a watch.
 *
 * @throws {StatusError} 400, 422 or 500, matching the real server.
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes
 */
export function readWatchOptions(query: URLSearchParams): WatchOptions {
  const timeout = readInteger(query.get("timeoutSeconds"));
  // A watch ignores `limit`. It is parsed only to reject an invalid value, as the real server does.
  readInteger(query.get("limit"));
  const rawResourceVersion = query.get("resourceVersion") ?? "";
  const initialEvents = initialEventsMode(query);
  checkResourceVersionMatch(query, { match: resourceVersionMatchOf(query), initialEvents });
  const afterRevision = parseResourceVersion(rawResourceVersion);
  const sendsBookmarks = parseBooleanParameter(query.get("allowWatchBookmarks"));
  return {
    afterRevision,
    sendsInitialEvents:
      initialEvents === "enabled" || (initialEvents !== "disabled" && afterRevision === 0),
    sendsInitialEndBookmark: initialEvents === "enabled" && sendsBookmarks,
    sendsBookmarks,
    timeoutSeconds: timeout === 0 ? undefined : timeout,
  };
}

type InitialEventsMode = "enabled" | "disabled" | "unset";

/**
 * Reads `sendInitialEvents`. It defaults to true if `resourceVersion` is missing or 0, and
 * `resourceVersionMatch` is not set.
 */
function initialEventsMode(query: URLSearchParams): InitialEventsMode {
  const raw = query.get("sendInitialEvents");
  if (raw !== null) return parseBooleanParameter(raw) ? "enabled" : "disabled";
  return hasNoVersionConstraint(query) ? "enabled" : "unset";
}

function hasNoVersionConstraint(query: URLSearchParams): boolean {
  const version = query.get("resourceVersion") ?? "";
  return (query.get(MATCH_PARAMETER) ?? "") === "" && (version === "" || version === "0");
}

/** Reads `resourceVersionMatch`. It defaults to `NotOlderThan` if `sendInitialEvents` defaults to true. */
function resourceVersionMatchOf(query: URLSearchParams): string {
  const raw = query.get(MATCH_PARAMETER) ?? "";
  return query.has("sendInitialEvents") || !hasNoVersionConstraint(query) ? raw : NOT_OLDER_THAN;
}

function checkResourceVersionMatch(
  query: URLSearchParams,
  { match, initialEvents }: { readonly match: string; readonly initialEvents: InitialEventsMode },
): void {
  const hasContinueToken = (query.get("continue") ?? "") !== "";
  const isUnsupportedMatch = match !== NOT_OLDER_THAN;
  const errors = [
    ...(initialEvents === "unset" ? errorsWithoutInitialEvents(match) : []),
    ...(initialEvents !== "unset" && isUnsupportedMatch
      ? [
          forbidden(
            MATCH_PARAMETER,
            `sendInitialEvents requires setting ${MATCH_PARAMETER} to ${NOT_OLDER_THAN}`,
          ),
        ]
      : []),
    ...(match !== "" && isUnsupportedMatch
      ? [notSupported(MATCH_PARAMETER, match, [NOT_OLDER_THAN])]
      : []),
    ...(match !== "" && hasContinueToken
      ? [forbidden(MATCH_PARAMETER, `${MATCH_PARAMETER} is forbidden when continue is provided`)]
      : []),
  ];
  if (errors.length === 0) return;
  throw invalidObject({ group: "meta.k8s.io", kind: "ListOptions", name: "" }, errors);
}

function errorsWithoutInitialEvents(match: string): readonly FieldError[] {
  if (match === "") return [];
  return [
    forbidden(
      MATCH_PARAMETER,
      `${MATCH_PARAMETER} is forbidden for watch unless sendInitialEvents is provided`,
    ),
  ];
}

function readInteger(raw: string | null): number | undefined {
  return raw === null || raw === "" ? undefined : parseInteger(raw);
}
