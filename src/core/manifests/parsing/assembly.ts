import { PROFILES, type Profile } from "../../catalogue/profiles/profiles.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Problem } from "../../model/base/problem.ts";
import { compareUtf16, quoted } from "../../model/base/text.ts";
import { objectAt, textAt } from "../../model/object/json.ts";
import { CLUSTER_SCOPED_KINDS, isCrd } from "../../model/object/kind-family.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { expandHooks } from "../hooks/expansion.ts";
import {
  formatLocation,
  type Manifest,
  type ManifestLocation,
  type ManifestResult,
  type ParsedManifest,
  type ScopeOf,
  type Warning,
} from "../manifest.ts";
import { withoutCrdCopies } from "./crd-copies.ts";
import { findDuplicateItems, withoutRepeatedItems } from "./repeated-items.ts";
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
  /** See `DesiredState.deleteHooks`. */
  readonly deleteHooks?: readonly Manifest[];
  /** Set if a later definition of an object replaced an earlier one. */
  readonly hasRepeatedObjects?: true;
  readonly manifests: readonly Manifest[];
  readonly warnings: readonly Warning[];
}

/**
 * The assembled manifests, or validation errors. `readableManifests` has the first definition of
 * each object. These are used to find more errors, and never applied.
 */
export type Assembly = ManifestResult<AssembledManifests, Manifest>;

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
  const itemResults = winners.manifests.map(withoutRepeatedItems);
  const { manifests, skipped, deleteHooks, ...hookIssues } = expandHooks(
    itemResults.map(({ manifest }) => manifest),
    profile,
  );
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
      ...(deleteHooks.length > 0 && { deleteHooks }),
      definedScopes,
      ...(winners.warnings.length > 0 && { hasRepeatedObjects: true }),
      warnings: [...namespaceResults, winners, ...itemResults, hookIssues].flatMap(
        ({ warnings }) => warnings,
      ),
    },
  };
}

function findDefinedScopes(parsed: readonly ParsedManifest[]): Scopes {
  return new Map(
    parsed
      .filter(({ id }) => isCrd(id))
      .map(({ body }) => {
        const group = textAt(body, "spec", "group") ?? "";
        const kind = kindKey({ group, kind: textAt(body, "spec", "names", "kind") ?? "" });
        return [kind, textAt(body, "spec", "scope") === "Cluster" ? "cluster" : "namespaced"];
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
  const namespacedBody = { ...body, metadata: { ...metadata, namespace } };
  return { manifest: { ...parsed, id: { ...id, namespace }, body: namespacedBody }, warnings: [] };
}

/** Reports each repeated definition of an object, with the location of the first. */
function findDuplicates(manifests: readonly Manifest[]): readonly Problem[] {
  const firstLocations = new Map<ObjectKey, ManifestLocation>();
  return manifests.flatMap(({ id, location }) => {
    const key = objectKey(id);
    const first = firstLocations.get(key);
    if (first === undefined) firstLocations.set(key, location);
    return first === undefined ? [] : duplicateProblem({ id, location }, first);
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
  const { id, location } = manifest;
  const key = objectKey(id);
  const reservedText = `this ${id.kind} is reserved for Lockstep's own state`;
  const errors = [
    ...findDuplicateItems(manifest).map((what) => ({ what, expected: "each item once" })),
    ...findReservedKeys(manifest).map((reservedKey) => ({
      what: `${reservedKey} is reserved for Lockstep`,
      expected: "a manifest without it",
    })),
    ...(ownObjects.has(key) ? [{ what: reservedText, expected: "another name or namespace" }] : []),
  ];
  const where = formatLocation(location);
  return errors.map(({ what, expected }) => ({ where, what: `${key}: ${what}`, expected }));
}

/** Finds ownership labels and annotations, which only the agent may write. */
function findReservedKeys({ body }: Manifest): readonly string[] {
  const labels = Object.keys(objectAt(body, "metadata", "labels") ?? {})
    .filter((key) => key === CONTROL_KEYS.stack || key.startsWith(APPLY_SET_PREFIX))
    .map((key) => `label ${key}`);
  const hasRevision = annotationOf(body, CONTROL_KEYS.revision) !== undefined;
  return hasRevision ? [...labels, `annotation ${CONTROL_KEYS.revision}`] : labels;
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
  return sortedByKey(uniqueBy(manifests.toReversed(), ({ id }) => objectKey(id)));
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
