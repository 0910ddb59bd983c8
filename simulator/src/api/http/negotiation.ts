import { StatusError, unsupportedMediaType } from "../../base/status-error.ts";
import { patchTypesOf, unsupportedPatchType } from "../../requests/call/patch-types.ts";
import type { Verb } from "./verb.ts";

/** The media types in which objects are read and written. */
const OBJECT_MEDIA_TYPES = ["application/json", "application/yaml"];

/**
 * The protobuf media type. It is accepted in requests for built-in kinds, and never sent. Error
 * messages list it for all kinds, as the real server's do.
 */
export const PROTOBUF_MEDIA_TYPE = "application/vnd.kubernetes.protobuf";

/** The `Accept` values that allow JSON. */
export const JSON_MEDIA_RANGES = ["*/*", "application/*", "application/json"];

export interface ResponseFormat {
  readonly syntax: "json" | "yaml";
  readonly shape: "object" | "table" | "metadata" | "metadata-list";
  /**
   * The `meta.k8s.io` version of the Table or PartialObjectMetadata wrapper. Unused if `shape` is
   * `object`.
   */
  readonly version: "v1" | "v1beta1";
}

export interface NegotiationInput {
  readonly isCustom: boolean;
  /**
   * True for a response that is not an API object, such as discovery. It cannot be requested as a table
   * or as metadata only.
   */
  readonly isDocument?: boolean;
  readonly verb: string;
}

interface AcceptEntry {
  readonly type: string;
  readonly params: ReadonlyMap<string, string>;
  readonly weight: number;
}

/** Entries of an `Accept` header beyond this number are ignored. */
const ACCEPT_ENTRIES_MAX = 50;

/**
 * The media types that a 406 lists. They match the real server's, although responses here are never
 * protobuf.
 */
const MEDIA_TYPES = [...OBJECT_MEDIA_TYPES, PROTOBUF_MEDIA_TYPE];
const WATCH_MEDIA_TYPES = ["application/json;stream=watch", `${PROTOBUF_MEDIA_TYPE};stream=watch`];

const SHAPES: ReadonlyMap<string, ResponseFormat["shape"]> = new Map([
  ["Table", "table"],
  ["PartialObjectMetadata", "metadata"],
  ["PartialObjectMetadataList", "metadata-list"],
]);

/**
 * Chooses the response format from the `Accept` header. A client that accepts only protobuf is
 * rejected.
 *
 * @throws {StatusError} 406 if no supported format is acceptable.
 */
export function negotiateFormat(accept: string, input: NegotiationInput): ResponseFormat {
  const entries = parseAccept(accept);
  if (!input.isCustom) checkBareMediaTypes(entries, input);
  for (const entry of entries) {
    const syntax = syntaxOf(entry, input);
    const format = syntax === undefined ? undefined : formatOf(entry, syntax);
    const isAllowedShape = format?.shape === "object" || input.isDocument !== true;
    if (format !== undefined && isAllowedShape) return format;
  }
  const supported = input.verb === "watch" ? WATCH_MEDIA_TYPES : MEDIA_TYPES;
  throw new StatusError(406, {
    reason: "NotAcceptable",
    message: `only the following media types are accepted: ${supported.join(", ")}`,
  });
}

/**
 * Chooses JSON or YAML for an error response. If the client accepts neither, the error is sent as JSON.
 */
export function chooseSyntax(accept: string): ResponseFormat["syntax"] {
  const syntaxes = parseAccept(accept).map((entry) => syntaxOf(entry, { verb: "get" }));
  return syntaxes.find((each) => each !== undefined) ?? "json";
}

/**
 * Checks the media types without their parameters. The real server does this first for built-in
 * kinds, with a different error message.
 */
function checkBareMediaTypes(entries: readonly AcceptEntry[], { verb }: NegotiationInput): void {
  const isListOrWatch = verb === "list" || verb === "watch";
  const isSupported = entries.some(
    ({ type }) => type === "*/*" || OBJECT_MEDIA_TYPES.includes(type),
  );
  if (isSupported) return;
  const supported = isListOrWatch ? [...MEDIA_TYPES, ...WATCH_MEDIA_TYPES] : MEDIA_TYPES;
  throw new StatusError(406, {
    reason: "NotAcceptable",
    message: `406: Not Acceptable\n\nAvailable representations: ${supported.join(", ")}`,
    details: {},
  });
}

function syntaxOf(
  { type }: AcceptEntry,
  { verb }: Pick<NegotiationInput, "verb">,
): ResponseFormat["syntax"] | undefined {
  if (JSON_MEDIA_RANGES.includes(type)) return "json";
  return type === "application/yaml" && verb !== "watch" ? "yaml" : undefined;
}

/**
 * The response format that one `Accept` entry asks for with its `as`, `g` and `v` parameters, or
 * `undefined` if that format is not supported.
 */
function formatOf(
  { params }: AcceptEntry,
  syntax: ResponseFormat["syntax"],
): ResponseFormat | undefined {
  const requestedKind = params.get("as");
  if (requestedKind === undefined) {
    const hasNoGroupVersion = !params.has("g") && !params.has("v");
    return hasNoGroupVersion ? { syntax, shape: "object", version: "v1" } : undefined;
  }
  const shape = SHAPES.get(requestedKind);
  const version = params.get("v");
  const isMetaGroup = params.get("g") === "meta.k8s.io";
  if (shape === undefined || !isMetaGroup) return undefined;
  return version === "v1" || version === "v1beta1" ? { syntax, shape, version } : undefined;
}

/**
 * The entries of an `Accept` header, most preferred first. Unlike in the HTTP standard, `q=0` does not
 * exclude an entry. An empty header accepts anything.
 */
export function parseAccept(accept: string): readonly AcceptEntry[] {
  const raw = accept.trim() === "" ? "*/*" : accept;
  return raw
    .split(",")
    .slice(0, ACCEPT_ENTRIES_MAX)
    .map(parseEntry)
    .toSorted((a, b) => b.weight - a.weight);
}

function parseEntry(text: string): AcceptEntry {
  const [type = "", ...rawParams] = text.split(";").map((part) => part.trim());
  const params = new Map(
    rawParams.map((param) => {
      const index = param.indexOf("=");
      return [
        param.slice(0, index).toLowerCase(),
        param.slice(index + 1).replaceAll('"', ""),
      ] as const;
    }),
  );
  const weight = Number(params.get("q") ?? "1");
  return { type: type.toLowerCase(), params, weight: Number.isNaN(weight) ? 1 : weight };
}

interface RequestBody {
  readonly verb: Verb;
  readonly isCustom: boolean;
  /** The media type in lower case, without parameters. */
  readonly contentType: string;
  readonly hasBody: boolean;
}

/** @throws {StatusError} 415 if the verb does not accept this content type. */
export function checkContentType({ verb, isCustom, contentType, hasBody }: RequestBody): void {
  if (verb === "patch") {
    if (patchTypesOf({ isCustom }).includes(contentType)) return;
    throw unsupportedPatchType({ isCustom });
  }
  const readsBody = verb === "create" || verb === "update" || hasBody;
  const isProtobuf = contentType === PROTOBUF_MEDIA_TYPE && !isCustom;
  const isAccepted = contentType === "" || OBJECT_MEDIA_TYPES.includes(contentType) || isProtobuf;
  if (readsBody && !isAccepted) {
    throw unsupportedMediaType([...OBJECT_MEDIA_TYPES, PROTOBUF_MEDIA_TYPE]);
  }
}
