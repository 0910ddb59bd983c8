import type { Profile } from "../../catalogue/profiles/profiles.ts";
import { findMarkWarnings } from "../../catalogue/protections/warnings.ts";
import { CONTROL_KEYS, CONTROL_PREFIXES } from "../../model/base/control-keys.ts";
import { base64Of } from "../../model/base/encoding.ts";
import { suggestKey } from "../../model/base/spelling.ts";
import { pathText, quoted } from "../../model/base/text.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  type PathSegment,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { isSecret, workloadFamilyOf } from "../../model/object/kind-family.ts";

/** A manifest without server-set fields, and the warnings and errors from stripping it. */
interface StrippedManifest {
  readonly body: JsonObject;
  readonly warnings: readonly PathWarning[];
  readonly problems: readonly PathProblem[];
}

interface PathWarning {
  readonly path: readonly PathSegment[];
  readonly what: string;
}

/** A validation error at a path of a manifest. */
export interface PathProblem extends PathWarning {
  readonly expected: string;
}

/**
 * The fields that the API server sets.
 * @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/object-meta/
 */
const SERVER_FIELDS: readonly (readonly string[])[] = [
  ["status"],
  ["metadata", "creationTimestamp"],
  ["metadata", "resourceVersion"],
  ["metadata", "uid"],
  ["metadata", "generation"],
  ["metadata", "managedFields"],
  ["metadata", "selfLink"],
];

/**
 * Labels and annotations that users set on a live object to request an action. If they came from
 * Git, every apply would repeat the request.
 */
const LIVE_ONLY_KEYS: readonly (readonly ["labels" | "annotations", string])[] = [
  ["labels", CONTROL_KEYS.skip],
  ["annotations", CONTROL_KEYS.skipUntil],
  ["annotations", CONTROL_KEYS.revert],
  ["annotations", CONTROL_KEYS.hotfix],
];

/** Exported objects carry these annotations. Their controllers rewrite them, so applying them would start a fight. */
export const CONTROLLER_ANNOTATIONS: readonly string[] = [
  "deployment.kubernetes.io/revision",
  "deployment.kubernetes.io/desired-replicas",
  "deployment.kubernetes.io/max-replicas",
  "deprecated.daemonset.template.generation",
  "autoscaling.alpha.kubernetes.io/conditions",
  "autoscaling.alpha.kubernetes.io/current-metrics",
  "endpoints.kubernetes.io/last-change-trigger-time",
  "control-plane.alpha.kubernetes.io/leader",
];

/** Prefixes of the labels and annotations to strip. */
const STRIPPED_PREFIXES: readonly {
  readonly field: readonly string[];
  readonly prefix: string;
  readonly why: string;
}[] = [
  // Bookkeeping of kustomize and kpt.
  {
    field: ["metadata", "annotations"],
    prefix: "internal.config.kubernetes.io/",
    why: "belongs to a build tool",
  },
  ...CONTROLLER_ANNOTATIONS.map((prefix) => ({
    field: ["metadata", "annotations"],
    prefix,
    why: "is set by Kubernetes",
  })),
  ...[
    { field: ["metadata", "annotations"], prefix: CONTROL_PREFIXES.seen },
    { field: ["metadata", "annotations"], prefix: CONTROL_KEYS.rendered },
    { field: ["metadata", "annotations"], prefix: CONTROL_KEYS.sourcePath },
    { field: ["metadata", "annotations"], prefix: CONTROL_KEYS.filledBy },
    { field: ["metadata", "annotations"], prefix: CONTROL_KEYS.lastEdit },
    { field: ["metadata", "labels"], prefix: CONTROL_PREFIXES.source },
  ].map((each) => ({ ...each, why: "is reserved for Lockstep" })),
];

/**
 * Removes what is never sent: server-set fields, build tools' annotations and Lockstep's reserved
 * keys. A Secret's `stringData` is merged into `data`, because the server would keep keys that a
 * later commit removes from `stringData`. Messages never quote a value.
 */
export function stripManifest(body: JsonObject, profile?: Profile): StrippedManifest {
  const serverPaths = SERVER_FIELDS.filter((path) => valueAt(body, ...path) !== undefined);
  const strippedKeys = findStrippedKeys(body);
  const stripped = [
    ...Map.groupBy(strippedKeys, ({ field }) => JSON.stringify(field)).values(),
  ].reduce(withoutKeys, serverPaths.reduce(withoutPath, body));
  const warnings = [
    ...serverPaths
      .filter((path) => !isZeroValue(valueAt(body, ...path) ?? null))
      .map((path) => ({ path, what: `${pathText(path)} is set by the server and is ignored` })),
    ...strippedKeys.map(({ field, key, why }) => ({
      path: [...field, key],
      what: `${field.at(-1) === "labels" ? "label" : "annotation"} ${quoted(key)} ${why} and is ignored`,
    })),
    ...findIneffectiveKeys(stripped),
    ...findMarkWarnings(stripped, profile),
  ];
  if (!isSecret(stripped) || stripped["stringData"] === undefined) {
    return { body: stripped, warnings, problems: [] };
  }
  const secret = withMergedStringData(stripped);
  return { ...secret, warnings: [...warnings, ...secret.warnings] };
}

/**
 * Whether the value is what Go generators print for an unset field: `creationTimestamp: null`,
 * `status: {loadBalancer: {}}`.
 */
function isZeroValue(value: Json): boolean {
  if (typeof value === "object") return value === null || Object.values(value).every(isZeroValue);
  return value === "" || value === 0 || value === false || value === "null";
}

/** A copy without the member at `path`, which exists. */
function withoutPath(body: JsonObject, path: readonly string[]): JsonObject {
  return withoutMembers(body, path.slice(0, -1), new Set(path.slice(-1)));
}

/** A copy without these keys in the map at `path`. */
function withoutMembers(
  body: JsonObject,
  path: readonly string[],
  keys: ReadonlySet<string>,
): JsonObject {
  const [key, ...remainder] = path;
  if (key === undefined) {
    return Object.fromEntries(Object.entries(body).filter(([name]) => !keys.has(name)));
  }
  const child = body[key];
  return isJsonObject(child) ? { ...body, [key]: withoutMembers(child, remainder, keys) } : body;
}

/** A label or annotation to strip. */
interface StrippedKey {
  /** The path of the map that contains it. */
  readonly field: readonly string[];
  readonly key: string;
  readonly why: string;
}

/**
 * Finds the annotations of embedded templates at any depth, because the setting `secrets.templates`
 * can put Lockstep's restart annotations at any path.
 */
function findTemplateAnnotationPaths(body: JsonObject): readonly (readonly string[])[] {
  const found: (readonly string[])[] = [];
  // This visits every map of a document, so it copies a path only for a match.
  const path: string[] = [];
  function search(map: JsonObject): void {
    for (const name of Object.keys(map)) {
      const member = map[name];
      if (!isJsonObject(member)) continue;
      const isMetadataAnnotations = name === "annotations" && path.at(-1) === "metadata";
      path.push(name);
      if (!isMetadataAnnotations) search(member);
      else if (path.length > 2) found.push([...path]);
      path.pop();
    }
  }
  search(body);
  return found;
}

function findStrippedKeys(body: JsonObject): readonly StrippedKey[] {
  const templatePrefixes = findTemplateAnnotationPaths(body).map((field) => ({
    field,
    prefix: CONTROL_PREFIXES.content,
    why: "is reserved for Lockstep",
  }));
  const keysByMap = new Map<JsonObject, readonly string[]>();
  const byPrefix = [...STRIPPED_PREFIXES, ...templatePrefixes].flatMap(({ field, prefix, why }) => {
    const map = objectAt(body, ...field) ?? {};
    // Listing the keys of a large map is slow, and most prefixes share one.
    const keys = keysByMap.get(map) ?? Object.keys(map);
    keysByMap.set(map, keys);
    return keys
      .filter((key) => key.startsWith(prefix))
      .map((key): StrippedKey => ({ field, key, why }));
  });
  const liveOnly = LIVE_ONLY_KEYS.filter(
    ([field, key]) => valueAt(body, "metadata", field, key) !== undefined,
  ).map(
    ([field, key]): StrippedKey => ({
      field: ["metadata", field],
      key,
      why: "only has an effect on the live object",
    }),
  );
  return [...byPrefix, ...liveOnly];
}

/**
 * Removes keys of one map, and the map if it becomes empty, because Lockstep would own an empty map
 * as a field.
 */
function withoutKeys(body: JsonObject, stripped: readonly StrippedKey[]): JsonObject {
  const field = stripped[0]?.field ?? [];
  const keys = new Set(stripped.map(({ key }) => key));
  const hasOtherKeys = Object.keys(objectAt(body, ...field) ?? {}).some((each) => !keys.has(each));
  return hasOtherKeys ? withoutMembers(body, field, keys) : withoutPath(body, field);
}

/**
 * Merges `stringData` into `data`. `stringData` wins for a key that is in both.
 *
 * @see https://kubernetes.io/docs/concepts/configuration/secret/#restriction-names-data
 */
function withMergedStringData(secret: JsonObject): StrippedManifest {
  const stringData = secret["stringData"] ?? {};
  const data = secret["data"] ?? {};
  const stripped = withoutPath(secret, ["stringData"]);
  if (!isJsonObject(data) || !isJsonObject(stringData)) {
    const problems = Object.entries({ data, stringData })
      .filter(([, value]) => !isJsonObject(value))
      .map(([key]) => ({ path: [key], what: `${key} is not a map`, expected: "a map of strings" }));
    return { body: stripped, warnings: [], problems };
  }
  const problems = Object.entries(stringData)
    .filter(([, value]) => value !== null && typeof value !== "string")
    .map(([key]) => ({
      path: ["stringData", key],
      what: `${pathText(["stringData", key])} is not a string`,
      expected: "quotes around the value",
    }));
  const warnings = Object.keys(stringData)
    .filter((key) => Object.hasOwn(data, key))
    .map((key) => ({
      path: ["stringData", key],
      what: `key ${quoted(key)} is in data and in stringData: stringData wins`,
    }));
  // The server treats a null value as the empty string.
  const encoded = Object.fromEntries(
    Object.entries(stringData).map(([key, value]) => [key, base64Of(textAt(value) ?? "")]),
  );
  return { body: { ...stripped, data: { ...data, ...encoded } }, warnings, problems };
}

const PREFIX = "lockstep.dev/";

const { after, version, mode, recreate, takeOver, restart, prune } = CONTROL_KEYS;
const { cleanExit, harmless, stableFor } = CONTROL_KEYS;

/** A label or annotation map, its name in messages, and the Lockstep keys that are valid in it. */
interface KeyLocation {
  readonly field: readonly string[];
  readonly name: string;
  readonly keys: readonly string[];
}

const OBJECT_LOCATIONS: readonly KeyLocation[] = [
  {
    field: ["metadata", "annotations"],
    name: "annotation",
    keys: [after, mode, recreate, takeOver, restart, prune, stableFor, cleanExit, harmless],
  },
  { field: ["metadata", "labels"], name: "label", keys: [CONTROL_KEYS.watchedBy] },
];

/**
 * The valid keys on a pod template. `after` is listed only to avoid a second warning: the graph
 * builder already warns about it.
 */
const TEMPLATE_LOCATIONS: readonly KeyLocation[] = [
  {
    field: ["spec", "template", "metadata", "annotations"],
    name: "annotation of the pod template",
    keys: [version, after],
  },
  {
    field: ["spec", "template", "metadata", "labels"],
    name: "label of the pod template",
    keys: [],
  },
];

const LOCATIONS = [...OBJECT_LOCATIONS, ...TEMPLATE_LOCATIONS];

/** The most unknown keys of one map that get a warning. Suggesting a spelling is slow. */
const CHECKED_KEYS_MAX = 100;

/** `assembleManifests` reports these keys as errors, so they need no warning. */
const RESERVED_KEYS: readonly string[] = [CONTROL_KEYS.stack, CONTROL_KEYS.revision];

/**
 * Warns about `lockstep.dev/` labels and annotations that are misspelt or misplaced, and so have no
 * effect.
 */
export function findIneffectiveKeys(body: JsonObject): readonly PathWarning[] {
  const workloadFamily = workloadFamilyOf(body);
  // A Pod is its own template, so its keys are not checked. In other non-workload kinds,
  // `spec.template` may not be a pod.
  if (workloadFamily === "Pod") return [];
  const locations = workloadFamily === undefined ? OBJECT_LOCATIONS : LOCATIONS;
  /** kustomize copies common labels and annotations to the pod template, which does no harm. */
  function isCopyOfValidKey(key: string, { field }: KeyLocation): boolean {
    const value = valueAt(body, ...field, key);
    return locations.some(
      (each) => each.keys.includes(key) && valueAt(body, ...each.field, key) === value,
    );
  }
  return locations.flatMap((location) =>
    Object.keys(objectAt(body, ...location.field) ?? {})
      .filter((key) => key.startsWith(PREFIX) && !location.keys.includes(key))
      .slice(0, CHECKED_KEYS_MAX)
      .filter((key) => !RESERVED_KEYS.includes(key) && !isCopyOfValidKey(key, location))
      .map((key) => ({
        path: [...location.field, key],
        what: `${location.name} ${quoted(key)} has no effect here${adviceFor(key, location)}`,
      })),
  );
}

function adviceFor(key: string, { keys }: KeyLocation): string {
  const validLocation = LOCATIONS.find((each) => each.keys.includes(key));
  if (validLocation !== undefined) return `; it is expected as ${validLocation.name}`;
  const names = keys.map((each) => each.slice(PREFIX.length));
  const suggestion = suggestKey(key.slice(PREFIX.length), names);
  return suggestion === undefined ? "" : `; did you mean ${PREFIX}${suggestion}?`;
}
