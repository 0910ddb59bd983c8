import { CATALOGUE } from "../../../catalogue/catalogue.ts";
import { kindPatternsOf } from "../../../catalogue/schema/entries.ts";
import type { AssociationEntry, ReferenceEntry } from "../../../catalogue/schema/integration.ts";
import { once } from "../../../model/base/memoize.ts";
import { parseKind } from "../../../model/object/object-id.ts";
import type { Edge } from "../model/edge.ts";

/**
 * The format of a reference field. Its configuration key is `selector`. `any` is a name or an
 * object with a name, and `labels` is a label selector. `source` marks a Secret or ConfigMap
 * reference from `secrets.references`.
 */
export type ReferenceFormatName = NonNullable<AssociationEntry["selector"]> | "source";

/** A field that refers to another object, from the catalogue or the configuration. */
export interface Association
  extends Pick<ReferenceEntry, "namespace" | "annotation">,
    Pick<Edge, "compare" | "informational" | "unknownVersion" | "trust"> {
  /** The dependent's `Kind.group`, or a pattern: `Kibana.kibana.k8s.elastic.co`. */
  readonly kind: string;
  /** Path of the reference with `[]` after lists: `spec.remoteClusters[].elasticsearchRef`. */
  readonly field: string;
  /** The target's `Kind.group`, unless the reference has a `kind` of its own. */
  readonly target: string;
  /** `lockstep`, `rolled-out`, `ready`, `exists`, or a semver range. */
  readonly gate: string;
  readonly enabled: boolean;
  /**
   * If true, the association creates edges only to objects of the same stack, and invalid
   * references are ignored.
   */
  readonly optional?: boolean | undefined;
  readonly selector?: ReferenceFormatName | undefined;
  /**
   * For Secret and ConfigMap references: whether the dependent gets a label with the target's uid.
   */
  readonly uidLabel?: boolean;
}

/** An association whose `selector` (the format of its reference field) has its default filled in. */
export interface ResolvedAssociation extends Association {
  readonly selector: ReferenceFormatName;
}

/** The enabled associations, by the dependent's `Kind.group`. */
export interface AssociationIndex {
  get(kind: string): readonly ResolvedAssociation[];
  has(kind: string): boolean;
}

const DEFAULTS = {
  gate: "lockstep",
  compare: "full",
  informational: false,
  unknownVersion: "hold",
  trust: "status",
  enabled: true,
  selector: "any",
} as const;

const indexBuiltIn = once(() => {
  const builtIn = CATALOGUE.flatMap(({ associations = [], secrets }): ResolvedAssociation[] => [
    ...associations.map((entry) => ({ ...DEFAULTS, ...entry })),
    ...(secrets?.references ?? []).flatMap(expandReference),
  ]);
  return Map.groupBy(builtIn, ({ kind }) => kind);
});

/**
 * Indexes the catalogue's associations and the configured ones. A configured entry replaces the
 * built-in ones of the same kind and field, and `enabled: false` removes them. Each kind is
 * resolved on first use.
 */
export function indexAssociations(configured: readonly Association[]): AssociationIndex {
  const resolvedByKind = new Map<string, readonly ResolvedAssociation[]>();
  function get(kind: string): readonly ResolvedAssociation[] {
    const entries = resolvedByKind.get(kind) ?? resolve(kind, configured);
    resolvedByKind.set(kind, entries);
    return entries;
  }
  return { get, has: (kind) => get(kind).length > 0 };
}

function resolve(kind: string, entries: readonly Association[]): readonly ResolvedAssociation[] {
  const keys = [kind, ...kindPatternsOf(kind)];
  const builtIn = keys.flatMap((key) => indexBuiltIn().get(key) ?? []);
  const configured = keys.flatMap((key) => entries.filter((each) => each.kind === key));
  const builtInFormats = new Map(builtIn.map((entry) => [overrideKeyOf(entry), entry.selector]));
  const replacedKeys = new Set(configured.map(overrideKeyOf));
  return [
    ...builtIn.filter((entry) => !replacedKeys.has(overrideKeyOf(entry))),
    ...configured
      .filter((entry) => entry.enabled)
      .map((entry) => ({
        ...entry,
        selector: entry.selector ?? builtInFormats.get(overrideKeyOf(entry)) ?? "any",
      })),
  ];
}

function overrideKeyOf({ field, selector }: Association): string {
  return `${selector === "source" ? "source" : "association"} ${field}`;
}

/** Expands an entry of `secrets.references` to one association for each kind and field. */
export function expandReference(entry: ReferenceEntry): readonly ResolvedAssociation[] {
  const { kinds, secrets = [], configMaps = [], uidLabel = true, enabled = true } = entry;
  const common = {
    ...DEFAULTS,
    gate: "exists",
    selector: "source",
    optional: true,
    namespace: entry.namespace,
    annotation: entry.annotation,
    uidLabel,
    enabled,
  } as const;
  return kinds.flatMap((kind) => [
    ...secrets.map((field) => ({ ...common, kind, field, target: "Secret" })),
    ...configMaps.map((field) => ({ ...common, kind, field, target: "ConfigMap" })),
  ]);
}

/** The catalogue's kinds that have an association with a `lockstep` gate. */
const listVersionGatedKinds = once(() =>
  [...indexBuiltIn()].flatMap(([kind, entries]) =>
    entries.some(({ gate }) => gate === "lockstep") ? kind : [],
  ),
);

/**
 * The kinds (`Kind.group`) whose associations can have a `lockstep` edge to the kind `target`,
 * sorted.
 */
export function findLockstepDependentKinds(
  target: string,
  configured: readonly Association[],
): readonly string[] {
  const associationIndex = indexAssociations(configured);
  const kinds = [...listVersionGatedKinds(), ...configured.map(({ kind }) => kind)]
    .flatMap((kind) => associationIndex.get(kind))
    .filter((each) => each.gate === "lockstep" && !each.informational && mayReferTo(each, target))
    .map(({ kind }) => kind);
  return [...new Set(kinds)].toSorted();
}

/**
 * Whether an association can point to this kind. A reference of the format `any` can override the
 * kind, so every kind in the target's group counts. Kinds in other groups do not.
 */
function mayReferTo({ target, selector }: ResolvedAssociation, kind: string): boolean {
  return (
    target === kind || (selector === "any" && parseKind(target).group === parseKind(kind).group)
  );
}
