import { z } from "zod";
import {
  canonicalText,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { Placeholders } from "./placeholders.ts";
import type { Exchange } from "./recording-client.ts";
import { compareJson, sortCauses } from "./sort-causes.ts";

/** Patterns of values that a server chooses at random, with their placeholder's category. */
const RANDOM_VALUE_PATTERNS: readonly (readonly [category: string, pattern: RegExp])[] = [
  ["uid", /[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/g],
  ["volume", /kube-api-access-[a-z0-9]{5}/g],
  ["name", /[Gg]enerated[-_][a-z0-9]{5}/g],
  ["address", /(?<=Invalid value: ")10\.0\.0\.\d+(?=")/g],
  ["port", /(?<=duplicate nodePort: \{[A-Z]+ )\d+/g],
  // The resourceVersion of an object that is quoted in a message.
  ["version", /(?<=\\?"resourceVersion\\?":\\?")\d+/g],
  ["version", /(?<=ResourceVersion in (?:the precondition|record) \()\d+/g],
  ["version", /(?<=too old resource version: \d+ \()\d+/g],
  ["version", /(?<=\(current: )\d+|(?<=resource version: )\d+/g],
];
/**
 * The age of a new object in a table. It varies, because the servers do not respond at the same
 * moment.
 */
const AGE = /^\d{1,2}s$/;
const TIME = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g;

/** A YAML error's description, which differs between the two parsers. */
const YAML_ERROR = /(yaml: line \d+: )[^()\n]+(?=$| \()/g;

/**
 * The diff of Go structs that the real server adds to the error for a forbidden update of a pod's spec.
 * The embedded cluster has no such diff.
 */
const STRUCT_DIFF = /\n@@ -\d+(?:,\d+)? \+\d+(?:,\d+)? @@(?:\n[ +@-][^\n]*|\n(?=\n[ +@-]))*\n?/g;
/** A location in the Kubernetes source, which depends on how the server was built. */
const SOURCE_LOCATION = /pkg\/[\w/]+\/scheme\.go:\d+/g;
/**
 * An object that an error message shows. It is not compared, because the real server shows its internal
 * Go structs, whose fields have other names.
 */
const INLINE_OBJECT = /(?<=Invalid value: )\{.*?\}(?=: )/g;

/**
 * An object that an error message quotes as a JSON string. The real server orders its keys as in the Go
 * struct, so they are sorted before the comparison.
 */
const QUOTED_OBJECT = /"\{(?:[^"\\]|\\.)*\}"/g;

/** The fields whose whole value is chosen by the server, with their placeholder's category. */
const SERVER_ASSIGNED_FIELDS: ReadonlyMap<string, string> = new Map([
  ["resourceVersion", "version"],
  ["continue", "token"],
  ["clusterIP", "ip"],
  ["clusterIPs", "ip"],
  ["nodePort", "port"],
  ["healthCheckNodePort", "port"],
]);
/**
 * Cluster IPs and node ports are allocated at random, so two objects may get the same value by chance.
 * Their placeholders are therefore numbered per object.
 */
const PER_OBJECT_CATEGORIES: readonly string[] = ["ip", "port"];
/** Query parameters whose values come from earlier responses, and so differ between the servers. */
const SERVER_ASSIGNED_QUERY = /\b(continue|resourceVersion)=[^&]{2,}/g;
/** Values of the server-assigned fields that are not random. */
const FIXED_VALUES: readonly string[] = ["", "None", "0"];

/**
 * Replaces uids, resource versions and times by placeholders. The first uid becomes `<uid 1>`
 * wherever it appears, so values that are equal on one server must be equal on the other. Times
 * become `<time>`. Entries of managedFields and the managers of a conflict are sorted.
 */
export function normalizeTranscript(exchanges: readonly Exchange[]): readonly Exchange[] {
  const placeholders = new Placeholders();
  return exchanges.map((each, index) => ({
    ...each,
    request: each.request.replaceAll(SERVER_ASSIGNED_QUERY, "$1=<server-assigned>"),
    body: sortCauses(
      normalize(each.body, {
        placeholders,
        field: "",
        objectUid: "",
        responseIndex: index,
        isPersisted: !each.request.includes("dryRun="),
      }),
    ),
    // Sort the warnings, because the real server orders them by the fields of its Go structs.
    warnings: each.warnings.map((text) => normalizeText(text, placeholders)).toSorted(compareJson),
  }));
}

interface NormalizeContext {
  readonly placeholders: Placeholders;
  /** The field that holds the value. */
  readonly field: string;
  /** The uid of the enclosing object. */
  readonly objectUid: string;
  /** The index of the response. */
  readonly responseIndex: number;
  /** False in a dry run, whose cluster IPs and node ports are not really allocated. */
  readonly isPersisted: boolean;
}

function normalize(value: Json, context: NormalizeContext): Json {
  const { placeholders, field } = context;
  if (isJsonList(value)) {
    const items = value.map((item) => normalize(item, context));
    // Sort `managedFields`. A server orders its entries by time, which differs between the two servers.
    return field === "managedFields" ? items.toSorted(compareJson) : items;
  }
  if (isJsonObject(value)) {
    // Sort the keys, so that the placeholders do not depend on the order of fields.
    const entries = Object.entries(withoutListVersion(value)).toSorted(([a], [b]) =>
      a < b ? -1 : 1,
    );
    const objectUid = textAt(value, "metadata", "uid") ?? context.objectUid;
    return Object.fromEntries(
      entries.map(([key, item]) => [
        normalizeText(key, placeholders),
        normalize(item, { ...context, field: key, objectUid }),
      ]),
    );
  }
  // Descriptions are not compared, because only the real server includes its API documentation.
  if (field === "description") return "<description>";
  const category = FIXED_VALUES.includes(String(value))
    ? undefined
    : SERVER_ASSIGNED_FIELDS.get(field);
  if (category !== undefined) return placeholderFor(category, String(value), context);
  return typeof value === "string" ? normalizeText(value, placeholders) : value;
}

function placeholderFor(category: string, value: string, context: NormalizeContext): string {
  const { placeholders, responseIndex, isPersisted } = context;
  if (!PER_OBJECT_CATEGORIES.includes(category)) return placeholders.forValue(category, value);
  return placeholders.forAllocatedValue(category, value, {
    objectUid: isPersisted ? context.objectUid : `dry run ${responseIndex}`,
    responseIndex,
  });
}

/**
 * Blanks the resourceVersion of a list or bookmark. It counts all writes to the server, including those
 * of concurrent tests.
 */
function withoutListVersion(value: JsonObject): JsonObject {
  const kind = value["kind"];
  const { metadata } = value;
  const isBookmark = textAt(metadata, "annotations", "k8s.io/initial-events-end") !== undefined;
  const hasListVersion =
    isBookmark || (typeof kind === "string" && (kind.endsWith("List") || kind === "Table"));
  if (!hasListVersion || !isJsonObject(metadata) || metadata["resourceVersion"] === undefined) {
    return value;
  }
  return { ...value, metadata: { ...metadata, resourceVersion: "" } };
}

function normalizeText(text: string, placeholders: Placeholders): string {
  let result = text;
  for (const [category, pattern] of RANDOM_VALUE_PATTERNS) {
    result = result.replaceAll(pattern, (match) => placeholders.forValue(category, match));
  }
  result = result.replaceAll(QUOTED_OBJECT, (quoted) =>
    normalizeQuotedObject(quoted, placeholders),
  );
  return result
    .replaceAll(STRUCT_DIFF, "")
    .replaceAll(SOURCE_LOCATION, "<scheme>")
    .replaceAll(INLINE_OBJECT, "<object>")
    .replace(AGE, "<age>")
    .replaceAll(TIME, "<time>")
    .replaceAll(YAML_ERROR, "$1<reason>");
}

function normalizeQuotedObject(quoted: string, placeholders: Placeholders): string {
  try {
    const text: unknown = JSON.parse(quoted);
    const object = z.json().parse(JSON.parse(String(text)));
    return canonicalText(
      normalize(object, {
        placeholders,
        field: "",
        objectUid: "",
        responseIndex: -1,
        isPersisted: true,
      }),
    );
  } catch {
    return quoted;
  }
}
