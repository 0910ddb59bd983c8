import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { type FieldError, forbidden, invalidObject, notSupported } from "../../base/field-error.ts";
import { badRequest, StatusError } from "../../base/status-error.ts";
import type { ClusterContext, Resource } from "../../kinds/model/resource.ts";
import {
  decodeContinueToken,
  encodeContinueToken,
  expiredTokenError,
  isAtOrAfter,
  type ListPosition,
  positionAfter,
} from "../../store/continue-token.ts";
import type { Listing } from "../../store/object-store.ts";
import { matchesFields, parseFieldSelector } from "../../store/selectors/field-selector.ts";
import { matchesLabels, parseLabelSelector } from "../../store/selectors/label-selector.ts";
import { convertToVersion, requireLive } from "../call/identity.ts";
import type { CallResult, ObjectCall } from "../call/object-call.ts";
import { parseInteger } from "../call/options.ts";
import { checkNotInFuture, resourceVersionError } from "../call/resource-version.ts";

/**
 * Handles a `GET` of one object. @throws {StatusError} 404, or 504 for a future resourceVersion.
 */
export function readObject(call: ObjectCall, context: ClusterContext): CallResult {
  checkNotInFuture(call.query.get("resourceVersion") ?? "", context);
  return { code: 200, body: requireLive(call, context), warnings: [] };
}

/** A list response, and its items with apiVersion and kind. */
interface ObjectList {
  readonly result: CallResult;
  readonly items: readonly JsonObject[];
}

/**
 * Lists a collection, in pages if `limit` is set.
 *
 * @throws {StatusError} 400 for an invalid selector or token, 410 for an expired version.
 */
export function listObjects(call: ObjectCall, context: ClusterContext): ObjectList {
  const { resource } = call;
  const listNamespace = resource.isNamespaced ? call.namespace : "";
  const options = readListOptions(call, context);
  const matchesSelectors = parseSelectors(call.query, resource);
  const { revision, items } = listingOf(call, { context, options });
  const selectedItems = items
    .filter(
      (item) =>
        options.continueFrom === undefined ||
        isAtOrAfter(options.continueFrom, locationIn(item, listNamespace)),
    )
    .filter(matchesSelectors);
  const page = options.limit === 0 ? selectedItems : selectedItems.slice(0, options.limit);
  const lastItem = page.at(-1);
  const remainingCount = selectedItems.length - page.length;
  const hasSelector = ["labelSelector", "fieldSelector"].some(
    (each) => (call.query.get(each) ?? "") !== "",
  );
  const pagination: JsonObject =
    remainingCount === 0 || lastItem === undefined
      ? {}
      : {
          continue: encodeContinueToken(
            positionAfter(revision, locationIn(lastItem, listNamespace)),
          ),
          ...(hasSelector ? {} : { remainingItemCount: remainingCount }),
        };
  const convertedItems = page.map((item) => convertToVersion(item, resource));
  return {
    items: convertedItems,
    result: {
      code: 200,
      body: listBody(convertedItems, { resource, revision, pagination }),
      warnings: [],
    },
  };
}

function listingOf(
  { resource, namespace }: ObjectCall,
  { context, options }: { context: ClusterContext; options: ListOptions },
): Listing {
  const { store } = context;
  const { group, plural, isNamespaced } = resource;
  const listNamespace = isNamespaced ? namespace : "";
  const revision = options.continueFrom?.revision ?? options.exactRevision;
  if (revision === undefined || revision === store.revision) {
    return store.list({ group, plural }, listNamespace === "" ? undefined : listNamespace);
  }
  const listing = store.listAt({ group, plural }, { namespace: listNamespace, revision });
  if (listing !== undefined) return listing;
  throw options.continueFrom === undefined
    ? options.expiredError
    : expiredTokenError(options.continueFrom);
}

function locationIn(
  object: JsonObject,
  listNamespace: string,
): { listNamespace: string; namespace: string; name: string } {
  const namespace = textAt(object, "metadata", "namespace") ?? "";
  return { listNamespace, namespace, name: textAt(object, "metadata", "name") ?? "" };
}

/**
 * The body of a list response. Items of built-in kinds omit apiVersion and kind. Custom resources keep
 * them, and their list always has `metadata.continue`, which is "" on the last page.
 */
function listBody(
  items: readonly JsonObject[],
  {
    resource,
    revision,
    pagination,
  }: { resource: Resource; revision: number; pagination: JsonObject },
): JsonObject {
  const baseMetadata = resource.isCustom ? { continue: "" } : {};
  return {
    kind: resource.listKind,
    apiVersion: apiVersionOf(resource),
    metadata: { ...baseMetadata, resourceVersion: String(revision), ...pagination },
    items: resource.isCustom ? items : items.map(withoutTypeMeta),
  };
}

function withoutTypeMeta(object: JsonObject): JsonObject {
  const { kind: _kind, apiVersion: _version, ...otherFields } = object;
  return otherFields;
}

/**
 * Parses a query's `labelSelector` and `fieldSelector` into a predicate. @throws {StatusError} 400.
 */
export function parseSelectors(
  query: URLSearchParams,
  resource: Resource,
): (object: JsonObject) => boolean {
  const labelSelector = parseLabelSelector(query.get("labelSelector") ?? "");
  const fieldSelector = parseFieldSelector(query.get("fieldSelector") ?? "", resource);
  return (object) => matchesLabels(labelSelector, object) && matchesFields(fieldSelector, object);
}

interface ListOptions {
  /** 0 means no limit. */
  readonly limit: number;
  /** Where the page begins; `undefined` for the first page. */
  readonly continueFrom: ListPosition | undefined;
  /** The revision to list at, or `undefined` for the current one. */
  readonly exactRevision: number | undefined;
  /** The error to throw if `exactRevision` has been compacted. */
  readonly expiredError: StatusError;
}

const RESOURCE_VERSION_MATCH_VALUES = ["Exact", "NotOlderThan", ""];

/**
 * The options of a list, from its query.
 *
 * @throws {StatusError} 400, 422, or 504 for a future resourceVersion.
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#resource-versions
 */
function readListOptions({ query }: ObjectCall, context: ClusterContext): ListOptions {
  const limit = Math.max(0, parseInteger(query.get("limit") ?? "0"));
  // A list ignores `timeoutSeconds`. It is parsed only to reject an invalid value, as the real server
  // does.
  parseInteger(query.get("timeoutSeconds") ?? "0");
  const errors = validateOptions(query);
  if (errors.length > 0) {
    throw invalidObject({ group: "meta.k8s.io", kind: "ListOptions", name: "" }, errors);
  }
  const version = query.get("resourceVersion") ?? "";
  const continueFrom = continuePositionOf(query.get("continue") ?? "", version);
  checkResourceVersionSyntax(version);
  checkNotInFuture(version, context);
  return {
    // The real server answers `resourceVersion=0` from its watch cache, which ignores `limit`.
    limit: version === "0" ? 0 : limit,
    continueFrom,
    exactRevision: requiresExactRevision(query, limit) ? Number(version) : undefined,
    expiredError: new StatusError(410, {
      reason: "Expired",
      message: "The resourceVersion for the provided list is too old.",
    }),
  };
}

function continuePositionOf(token: string, version: string): ListPosition | undefined {
  if (token === "") return undefined;
  const position = decodeContinueToken(token);
  if (version === "" || version === "0") return position;
  throw badRequest("specifying resource version is not allowed when using continue");
}

function checkResourceVersionSyntax(version: string): void {
  const error = resourceVersionError(version);
  if (error === undefined) return;
  throw badRequest(
    `invalid resource version: resourceVersion: Invalid value: "${version}": ${error}`,
  );
}

/**
 * Whether to list at exactly the requested resourceVersion. A paged list does so by default, so
 * that its pages are consistent.
 */
function requiresExactRevision(query: URLSearchParams, limit: number): boolean {
  const version = query.get("resourceVersion") ?? "";
  const match = query.get("resourceVersionMatch") ?? "";
  return match === "Exact" || (match === "" && limit > 0 && version !== "" && version !== "0");
}

function validateOptions(query: URLSearchParams): readonly FieldError[] {
  if (query.has("sendInitialEvents")) {
    const field = "sendInitialEvents";
    return [forbidden(field, "sendInitialEvents is forbidden for list")];
  }
  const match = query.get("resourceVersionMatch") ?? "";
  return match === "" ? [] : resourceVersionMatchErrors(match, query);
}

function resourceVersionMatchErrors(match: string, query: URLSearchParams): readonly FieldError[] {
  const field = "resourceVersionMatch";
  const version = query.get("resourceVersion") ?? "";
  const hasContinueToken = (query.get("continue") ?? "") !== "";
  const rules = [
    [version === "", "resourceVersionMatch is forbidden unless resourceVersion is provided"],
    [hasContinueToken, "resourceVersionMatch is forbidden when continue is provided"],
  ] as const;
  const errors = rules.flatMap(([applies, detail]): FieldError[] =>
    applies ? [forbidden(field, detail)] : [],
  );
  if (!RESOURCE_VERSION_MATCH_VALUES.includes(match)) {
    return [...errors, notSupported(field, match, RESOURCE_VERSION_MATCH_VALUES)];
  }
  if (match !== "Exact" || version !== "0") return errors;
  const detail = 'resourceVersionMatch "exact" is forbidden for resourceVersion "0"';
  return [...errors, forbidden(field, detail)];
}
