import { type Json, numberAt, textAt } from "../../../src/core/model/object/json.ts";
import { badRequest, StatusError } from "../base/status-error.ts";

/** The version of the token format. */
const TOKEN_VERSION = "meta.k8s.io/v1";

/**
 * The revision in a token that continues from the latest state, which gives up consistency between
 * pages.
 */
const LATEST_REVISION = -1;

/** Where the next page of a list begins. */
export interface ListPosition {
  /**
   * The resourceVersion at which the first page was listed. Later pages are listed at the same one.
   * `undefined` continues from the latest state.
   */
  readonly revision: number | undefined;
  /**
   * The lowest `/name` or `/namespace/name` key that the page may contain. The namespace is included
   * only in a list across namespaces.
   */
  readonly start: string;
}

/** Identifies an object within a list. */
interface ListItem {
  /** The namespace of the list. It is empty for all namespaces, and for cluster-scoped kinds. */
  readonly listNamespace: string;
  /** The namespace of the object. It is empty for a cluster-scoped one. */
  readonly namespace: string;
  readonly name: string;
}

/** The position just after an object. Appending `\0` gives the smallest key after its own. */
export function positionAfter(revision: number | undefined, last: ListItem): ListPosition {
  return { revision, start: `${itemKey(last)}\0` };
}

/** Whether an object sorts at or after `start`, in the store's key order. */
export function isAtOrAfter({ start }: ListPosition, item: ListItem): boolean {
  return Buffer.compare(Buffer.from(itemKey(item)), Buffer.from(start)) >= 0;
}

/** The query parameter `continue` for a position: unpadded base64url, as the API server writes it. */
export function encodeContinueToken({ revision = LATEST_REVISION, start }: ListPosition): string {
  const text = JSON.stringify({ v: TOKEN_VERSION, rv: revision, start });
  return Buffer.from(text, "utf8").toString("base64url");
}

/** @throws {StatusError} 400 with the API server's message. */
export function decodeContinueToken(token: string): ListPosition {
  const value = parseToken(token);
  const version = textAt(value, "v") ?? "";
  if (version !== TOKEN_VERSION) {
    throw invalidTokenError(`server does not recognize this encoded version ${version}`);
  }
  const revision = numberAt(value, "rv") ?? 0;
  const start = textAt(value, "start") ?? "";
  if (revision === 0) {
    throw invalidTokenError(`incorrect encoded start resourceVersion (version ${version})`);
  }
  if (start === "") throw invalidTokenError(`encoded start key empty (version ${version})`);
  if (!isCleanPath(start)) throw invalidTokenError(start);
  return {
    revision: revision < 0 ? undefined : revision,
    start: start.startsWith("/") ? start : `/${start}`,
  };
}

/**
 * The 410 for a token whose revision is no longer in the store's history. It includes a new token with
 * which the client can continue from the latest state.
 */
export function expiredTokenError({ start }: ListPosition): StatusError {
  return new StatusError(410, {
    reason: "Expired",
    message:
      "The provided continue parameter is too old to display a consistent list result. You can start a new list without the continue parameter, or use the continue token in this response to retrieve the remainder of the results. Continuing with the provided token results in an inconsistent list - objects that were created, modified, or deleted between the time the first chunk was returned and now may show up in the list.",
    metadata: { continue: encodeContinueToken({ revision: undefined, start }) },
  });
}

function itemKey({ listNamespace, namespace, name }: ListItem): string {
  return listNamespace !== "" || namespace === "" ? `/${name}` : `/${namespace}/${name}`;
}

function parseToken(token: string): Json {
  const invalidOffset = token.search(/[^A-Za-z0-9_-]/);
  if (invalidOffset !== -1) {
    throw invalidTokenError(`illegal base64 data at input byte ${String(invalidOffset)}`);
  }
  const bytes = Buffer.from(token, "base64url");
  try {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- JSON text gives JSON
    return JSON.parse(bytes.toString("utf8")) as Json;
  } catch {
    // The token does not contain JSON. Imitate Go's error message for the common case of text that is
    // not JSON at all.
    const firstCharacter = bytes.toString("latin1").trimStart().slice(0, 1);
    if (firstCharacter === "" || firstCharacter === "{") {
      throw invalidTokenError("unexpected end of JSON input");
    }
    throw invalidTokenError(
      `invalid character '${goEscape(firstCharacter)}' looking for beginning of value`,
    );
  }
}

/** Escapes an unprintable character as Go's error messages do. */
function goEscape(character: string): string {
  const code = character.charCodeAt(0);
  const isPrintable = (code >= 0x20 && code < 0x7f) || code > 0xa0;
  return isPrintable ? character : `\\u${code.toString(16).padStart(4, "0")}`;
}

/** Rejects segments such as `..`, which would escape the list's key range. */
function isCleanPath(start: string): boolean {
  const parts = start.replace(/^\//, "").split("/");
  return parts.every((part) => part !== "" && part !== "." && part !== "..");
}

function invalidTokenError(detail: string): StatusError {
  return badRequest(`invalid continue token: continue key is not valid: ${detail}`);
}
