import { PROFILES, type Profile } from "../../catalogue/profiles/profiles.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Problem } from "../../model/base/problem.ts";
import { compareUtf16, pathText, quoted } from "../../model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  type PathSegment,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { CLUSTER_SCOPED_KINDS } from "../../model/object/kind-family.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { expandHooks } from "../hooks/expansion.ts";
import {
  formatLocation,
  type Manifest,
  type ManifestLocation,
  type ParsedManifest,
  type ScopeOf,
  type Warning,
} from "../manifest.ts";
import { withoutCrdCopies } from "./crd-copies.ts";
import { withoutOverridden } from "./repeated-objects.ts";

/** The most objects in one revision. */
export const OBJECTS_MAX = 100_000;
const APPLY_SET_PREFIX = "applyset.kubernetes.io/";

export interface AssembleOptions {
  /** The namespace for namespaced objects that name none. */
  readonly defaultNamespace: string;
  /**
   * The scopes from the cluster's discovery, used for kinds that are neither built-in
   * cluster-scoped kinds nor defined by a CRD in the revision. An unknown kind counts as
   * namespaced.
   */
  readonly scopeOf: ScopeOf;
  /** The objects that no manifest may define: the stack's state ConfigMap. */
  readonly ownObjects: ReadonlySet<ObjectKey>;
  /** Whose rules the stack follows. By default, Lockstep's. */
  readonly profile?: Profile | undefined;
  /** Whether an object of the chart overrides one of the stack's files, instead of the reverse. */
  readonly isChartLast?: boolean | undefined;
}

type Scopes = ReadonlyMap<string, ReturnType<ScopeOf>>;

/** The manifests of a revision, sorted by object key, keys unique. */
export interface AssembledManifests {
  /** The scopes that the revision's CRDs define, by `Kind.group`. */
  readonly definedScopes: Scopes;
  /** Objects with Argo CD's `Skip` hook, which are neither applied nor pruned. */
  readonly skipped: ReadonlySet<ObjectKey>;
  /** Set if a later definition of an object replaced an earlier one. */
  readonly hasRepeatedObjects?: true;
  readonly manifests: readonly Manifest[];
  readonly warnings: readonly Warning[];
}

/**
 * The assembled manifests, or validation errors. `readableManifests` has the first definition of
 * each object. These are used to find more errors, and never applied.
 */
export type Assembly =
  | { readonly ok: true; readonly value: AssembledManifests }
  | {
      readonly ok: false;
      readonly problems: readonly Problem[];
      readonly readableManifests: readonly Manifest[];
    };

/**
 * Combines the parsed files into a revision's desired state: fills in namespaces and finds
 * conflicts between files. The order of `parsed` does not matter.
 * @returns The manifests, or all validation errors.
 */
export function assembleManifests(
  parsed: readonly ParsedManifest[],
  options: AssembleOptions,
): Assembly {
  if (parsed.length > OBJECTS_MAX) {
    return { ok: false, problems: [tooManyObjects(".")], readableManifests: [] };
  }
  const definedScopes = findDefinedScopes(parsed);
  const scopeOf = combineScopes(definedScopes, options.scopeOf);
  const namespaceResults = parsed
    .toSorted((a, b) => compareLocations(a.location, b.location))
    .map((manifest) => withNamespace(manifest, scopeOf, options.defaultNamespace));
  const { profile = PROFILES.Lockstep } = options;
  const definitions = withoutCrdCopies(namespaceResults.map(({ manifest }) => manifest));
  const winners =
    profile.repeatedObjects === "last-wins"
      ? withoutOverridden(definitions, options.isChartLast === true)
      : { manifests: definitions, warnings: [] };
  const { manifests, skipped, ...hookIssues } = expandHooks(winners.manifests, profile);
  const problems = [
    ...hookIssues.problems,
    ...findDuplicates(manifests),
    ...manifests.flatMap((manifest) => validateManifest(manifest, options.ownObjects)),
  ];
  if (problems.length > 0) {
    return { ok: false, problems, readableManifests: uniqueByKey(manifests) };
  }
  return {
    ok: true,
    value: {
      manifests: sortedByKey(manifests),
      skipped,
      definedScopes,
      ...(winners.warnings.length > 0 && { hasRepeatedObjects: true }),
      warnings: [...namespaceResults, winners, hookIssues].flatMap(({ warnings }) => warnings),
    },
  };
}

function findDefinedScopes(parsed: readonly ParsedManifest[]): Scopes {
  return new Map(
    parsed.flatMap(({ id, body }) => {
      if (kindKey(id) !== "CustomResourceDefinition.apiextensions.k8s.io") return [];
      const group = textAt(body, "spec", "group") ?? "";
      const kind = textAt(body, "spec", "names", "kind") ?? "";
      const scope = textAt(body, "spec", "scope") === "Cluster" ? "cluster" : "namespaced";
      return [[kindKey({ group, kind }), scope] as const];
    }),
  );
}

/** Resolves a scope from the built-in kinds, then the revision's CRDs, then the cluster. */
export function combineScopes(defined: Scopes, clusterScopeOf: ScopeOf): ScopeOf {
  return (kind) =>
    CLUSTER_SCOPED_KINDS.has(kindKey(kind))
      ? "cluster"
      : (defined.get(kindKey(kind)) ?? clusterScopeOf(kind));
}

function withNamespace(
  parsed: ParsedManifest,
  scopeOf: ScopeOf,
  defaultNamespace: string,
): { readonly manifest: Manifest; readonly warnings: readonly Warning[] } {
  const { id, body } = parsed;
  const { namespace: _, ...metadata } = objectAt(body, "metadata") ?? {};
  if (scopeOf(id) === "cluster") {
    const manifest = { ...parsed, id: { ...id, namespace: "" }, body: { ...body, metadata } };
    if (id.namespace === "") return { manifest, warnings: [] };
    const topic = `is cluster-scoped; namespace ${quoted(id.namespace)} is ignored`;
    const what = `${objectKey(manifest.id)} ${topic}`;
    return { manifest, warnings: [{ where: formatLocation(parsed.location), what, topic }] };
  }
  const namespace = id.namespace === "" ? defaultNamespace : id.namespace;
  return {
    manifest: {
      ...parsed,
      id: { ...id, namespace },
      body: { ...body, metadata: { ...metadata, namespace } },
    },
    warnings: [],
  };
}

/** Reports each repeated definition of an object, with the location of the first. */
function findDuplicates(manifests: readonly Manifest[]): readonly Problem[] {
  const firstLocations = new Map<ObjectKey, ManifestLocation>();
  return manifests.flatMap(({ id, location }) => {
    const key = objectKey(id);
    const first = firstLocations.get(key);
    if (first === undefined) {
      firstLocations.set(key, location);
      return [];
    }
    return duplicateProblem({ id, location }, first);
  });
}

export function duplicateProblem(
  { id, location }: Pick<Manifest, "id" | "location">,
  first: ManifestLocation,
): Problem {
  return {
    where: formatLocation(location),
    what: `${objectKey(id)} is already defined at ${formatLocation(first)}`,
    expected: "one manifest for each object",
  };
}

function validateManifest(
  manifest: Manifest,
  ownObjects: ReadonlySet<ObjectKey>,
): readonly Problem[] {
  const { id, body, location } = manifest;
  const key = objectKey(id);
  const errors = [
    ...findDuplicateItems(id, body).map((what) => ({ what, expected: "each item once" })),
    ...findReservedKeys(manifest).map((reservedKey) => ({
      what: `${reservedKey} is reserved for Lockstep`,
      expected: "a manifest without it",
    })),
    ...(ownObjects.has(key) ? [reservedObjectError(id)] : []),
  ];
  return errors.map(({ what, expected }) => ({
    where: formatLocation(location),
    what: `${key}: ${what}`,
    expected,
  }));
}

/** Finds ownership labels and annotations, which only the agent may write. */
function findReservedKeys({ body }: Manifest): readonly string[] {
  const keys = Object.keys(objectAt(body, "metadata", "labels") ?? {});
  return [
    ...keys
      .filter((key) => key === CONTROL_KEYS.stack || key.startsWith(APPLY_SET_PREFIX))
      .map((key) => `label ${key}`),
    ...(annotationOf(body, CONTROL_KEYS.revision) === undefined
      ? []
      : [`annotation ${CONTROL_KEYS.revision}`]),
  ];
}

function reservedObjectError(id: ObjectId): { readonly what: string; readonly expected: string } {
  return {
    what: `this ${id.kind} is reserved for Lockstep's own state`,
    expected: "another name or namespace",
  };
}

/** The error for exceeding `OBJECTS_MAX`. It gives no total, because reading stops at the limit. */
export function tooManyObjects(where: string): Problem {
  return {
    where,
    what: `the revision has more than ${String(OBJECTS_MAX)} objects`,
    expected: `at most ${String(OBJECTS_MAX)} objects in a stack`,
  };
}

function uniqueByKey(manifests: readonly Manifest[]): readonly Manifest[] {
  const reversedEntries = manifests.toReversed().map((each) => [objectKey(each.id), each] as const);
  return sortedByKey([...new Map(reversedEntries).values()]);
}

/** Sorts by object key in UTF-16 order, which unlike a locale is the same on every machine. */
function sortedByKey(manifests: readonly Manifest[]): readonly Manifest[] {
  return manifests
    .map((manifest) => ({ manifest, key: objectKey(manifest.id) }))
    .toSorted((a, b) => compareUtf16(a.key, b.key))
    .map(({ manifest }) => manifest);
}

export function compareLocations(a: ManifestLocation, b: ManifestLocation): number {
  return compareUtf16(a.file, b.file) || a.line - b.line || a.column - b.column;
}

/** A list whose items the server identifies by these keys. */
interface KeyedList {
  readonly path: readonly string[];
  readonly keys: readonly string[];
}

const LISTS_OF_CONTAINERS: readonly KeyedList[] = [
  { path: ["containers"], keys: ["name"] },
  { path: ["initContainers"], keys: ["name"] },
  { path: ["ephemeralContainers"], keys: ["name"] },
];
const LISTS_IN_POD_SPEC: readonly KeyedList[] = [
  ...LISTS_OF_CONTAINERS,
  { path: ["volumes"], keys: ["name"] },
  { path: ["imagePullSecrets"], keys: ["name"] },
  { path: ["hostAliases"], keys: ["ip"] },
  { path: ["resourceClaims"], keys: ["name"] },
  { path: ["schedulingGates"], keys: ["name"] },
  { path: ["topologySpreadConstraints"], keys: ["topologyKey", "whenUnsatisfiable"] },
];
const LISTS_IN_CONTAINER: readonly KeyedList[] = [
  { path: ["env"], keys: ["name"] },
  { path: ["ports"], keys: ["containerPort", "protocol"] },
  { path: ["volumeMounts"], keys: ["mountPath"] },
  { path: ["volumeDevices"], keys: ["devicePath"] },
  { path: ["resources", "claims"], keys: ["name"] },
];
const LISTS_IN_SERVICE: readonly KeyedList[] = [
  { path: ["spec", "ports"], keys: ["port", "protocol"] },
];

/** The defaults of list keys that an item may omit. */
const KEY_DEFAULTS: ReadonlyMap<string, Json> = new Map([["protocol", "TCP"]]);

/** The path of the pod spec, by `group/Kind`. The core group is empty. */
const POD_SPEC_PATHS: ReadonlyMap<string, readonly string[]> = new Map([
  ["/Pod", ["spec"]],
  ["/PodTemplate", ["template", "spec"]],
  ["/ReplicationController", ["spec", "template", "spec"]],
  ["apps/DaemonSet", ["spec", "template", "spec"]],
  ["apps/Deployment", ["spec", "template", "spec"]],
  ["apps/ReplicaSet", ["spec", "template", "spec"]],
  ["apps/StatefulSet", ["spec", "template", "spec"]],
  ["batch/CronJob", ["spec", "jobTemplate", "spec", "template", "spec"]],
  ["batch/Job", ["spec", "template", "spec"]],
]);

/**
 * Finds list items that the server would reject as duplicates:
 * `spec.template.spec.containers[0].env: two items named "A"`. Only pods, pod templates and
 * Services are checked.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#merge-strategy (listType:
 * map)
 */
function findDuplicateItems(id: ObjectId, body: JsonObject): readonly string[] {
  const groupAndKind = `${id.group}/${id.kind}`;
  if (groupAndKind === "/Service") return duplicatesIn(body, [], LISTS_IN_SERVICE);
  const podSpecPath = POD_SPEC_PATHS.get(groupAndKind);
  if (podSpecPath === undefined) return [];
  return [
    ...duplicatesIn(body, podSpecPath, LISTS_IN_POD_SPEC),
    ...LISTS_OF_CONTAINERS.flatMap(({ path }) =>
      containerDuplicates(body, [...podSpecPath, ...path]),
    ),
  ];
}

function containerDuplicates(body: JsonObject, path: readonly PathSegment[]): readonly string[] {
  const containers = listAt(body, ...path);
  return containers.flatMap((_, index) => duplicatesIn(body, [...path, index], LISTS_IN_CONTAINER));
}

function duplicatesIn(
  body: JsonObject,
  base: readonly PathSegment[],
  lists: readonly KeyedList[],
): readonly string[] {
  return lists.flatMap(({ path, keys }) => {
    const steps = [...base, ...path];
    const items = valueAt(body, ...steps);
    if (!isJsonList(items)) return [];
    return findRepeats(items.flatMap((item) => describeItemKeys(item, keys))).map(
      (text) => `${pathText(steps)}: two items ${text}`,
    );
  });
}

/**
 * Describes a list item by its merge keys. An item without them is skipped, and left for the server
 * to validate.
 */
function describeItemKeys(item: Json, keys: readonly string[]): readonly string[] {
  if (!isJsonObject(item)) return [];
  const values = keys.map((key) => valueAt(item, key) ?? KEY_DEFAULTS.get(key));
  if (!values.every(isStringOrNumber)) return [];
  const parts = values.map(formatValue);
  if (keys.length === 1 && keys[0] === "name") return [`named ${parts.join("")}`];
  return [`with ${keys.map((key, index) => `${key} ${parts[index] ?? ""}`).join(", ")}`];
}

function isStringOrNumber(value: Json | undefined): value is string | number {
  return typeof value === "string" || typeof value === "number";
}

function formatValue(value: string | number): string {
  return typeof value === "string" ? quoted(value) : String(value);
}

function findRepeats(texts: readonly string[]): readonly string[] {
  const seenTexts = new Set<string>();
  const duplicates = new Set<string>();
  for (const text of texts) (seenTexts.has(text) ? duplicates : seenTexts).add(text);
  return [...duplicates];
}
