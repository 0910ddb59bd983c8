import { isJsonList, isJsonObject, type Json, type JsonObject } from "../../model/object/json.ts";
import { kindKey, type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { itemsByName } from "../ownership/fields/atomic-values.ts";
import {
  EMPTY_SET,
  type FieldSet,
  isLeaf,
  leavesOf,
  nodeAt,
  pathsOf,
  unionSets,
} from "../ownership/fields/field-set.ts";
import { type ManagerEntry, readManagerEntries } from "../ownership/fields/manager-entry.ts";
import { formatPath } from "../ownership/fields/path.ts";
import { matchesPattern, matchesSegment } from "../ownership/fields/pattern.ts";
import { resolvePath } from "../ownership/fields/resolution.ts";
import { isOfMainResource, type OwnershipRules } from "../ownership/rules/allow-rules.ts";
import { matchesManager } from "../ownership/rules/field-managers.ts";
import { findAutoscaledPaths, type Scaler } from "./autoscalers.ts";
import { findReplacedPorts } from "./flagger-ports.ts";
import { findProtectedPaths } from "./live-protections.ts";
import {
  findFilledPlaceholders,
  findInjectedPaths,
  type PlaceholderSubject,
} from "./placeholders.ts";
import { type IgnoreRule, nameIgnoreRule, type UnmanagedPath } from "./unmanaged-path.ts";

/** The inputs that decide which paths are unmanaged. */
export interface UnmanagedPathInputs {
  /** The autoscalers in Git and in the cluster, by target. See `indexAutoscalers`. */
  readonly autoscalers: ReadonlyMap<ObjectKey, readonly Scaler[]>;
  /** Namespaces in which live autoscalers cannot be listed, with the reason. */
  readonly listFailed: ReadonlyMap<string, string>;
  readonly ignore: readonly IgnoreRule[];
  readonly nowMs: number;
  /** The `specReplicasPath` of each CRD's scale subresource, as a pointer, by `Kind.group`. */
  readonly replicasPaths?: ReadonlyMap<string, string> | undefined;
  readonly ownership?: OwnershipRules;
}

/**
 * An atomic field that contains the path of an ignore rule, so that the path cannot be omitted from
 * an apply.
 */
interface AtomicAncestor {
  readonly rule: string;
  /** The atomic field's path, as `formatPath` writes it. */
  readonly location: string;
  /**
   * The field is a list whose items can be matched by name, so the live value can be copied
   * instead.
   */
  readonly hasNamedItems: boolean;
}

export interface UnmanagedPaths {
  readonly paths: readonly UnmanagedPath[];
  readonly atomic: readonly AtomicAncestor[];
  /** Autoscaled paths that are reverted anyway because of `ownership.strict`. */
  readonly overruled?: readonly UnmanagedPath[];
}

const NO_UNMANAGED_PATHS: UnmanagedPaths = { paths: [], atomic: [] };

const REPLICAS = "/spec/replicas";

/** The field manager of the HorizontalPodAutoscaler controller. */
const HPA_MANAGER = "kube-controller-manager";

interface UnmanagedSubject extends PlaceholderSubject {
  readonly id: ObjectId;
}

/** The inputs that apply to one object. */
interface Causes {
  readonly rules: readonly IgnoreRule[];
  readonly scalers: readonly Scaler[];
  readonly injected: readonly UnmanagedPath[];
  readonly isUnlisted: boolean;
  readonly isStrict: boolean;
  readonly replicasPath: string | undefined;
}

/**
 * Finds the paths of one object that controllers or ignore rules take out of Lockstep's management.
 */
export function findUnmanagedPaths(
  object: UnmanagedSubject,
  inputs: UnmanagedPathInputs,
): UnmanagedPaths {
  const rules = inputs.ignore.filter((rule) => appliesTo(rule, object.id, inputs.nowMs));
  const scalers = inputs.autoscalers.get(objectKey(object.id)) ?? [];
  const isUnlisted = inputs.listFailed.has(object.id.namespace);
  const injected = [
    ...findInjectedPaths(object.id, object.body),
    ...findFilledPlaceholders(object, inputs.ownership),
    ...findProtectedPaths(object, inputs.ownership),
    ...(inputs.ownership?.isStrict === true ? [] : findReplacedPorts(object.id, object)),
  ];
  const hasNoCause = [rules, scalers, injected].every((each) => each.length === 0);
  if (hasNoCause && !isUnlisted) return NO_UNMANAGED_PATHS;
  const replicasPath = inputs.replicasPaths?.get(kindKey(object.id));
  const isStrict = inputs.ownership?.isStrict === true;
  const causes = { rules, scalers, injected, isUnlisted, isStrict, replicasPath };
  return unmanagedPathsOf(object, causes);
}

function unmanagedPathsOf(object: UnmanagedSubject, causes: Causes): UnmanagedPaths {
  const { rules, injected } = causes;
  const entries = object.live === undefined ? [] : readManagerEntries(object.live).entries;
  const ignored = rules.flatMap((rule) => ignoredBy(rule, entries));
  const owned = entries.map((entry) => entry.fields).reduce(unionSets, EMPTY_SET);
  const atomic = ignored.flatMap((each) => findAtomic(each, { owned, body: object.body }));
  const usable = ignored.flatMap((each): readonly UnmanagedPath[] => {
    const above = atomic.filter(({ rule }) => rule === each.path);
    if (above.length === 0) return [each];
    return above.every(({ hasNamedItems }) => hasNamedItems) ? [{ ...each, kind: "copied" }] : [];
  });
  const scaled = findScaled(object, causes, entries);
  const kept = causes.isStrict ? scaled.filter(({ path }) => path === REPLICAS) : scaled;
  const overruled = scaled.filter(
    (each) => !kept.includes(each) && !usable.some(({ path }) => matchesPattern(path, each.path)),
  );
  return {
    paths: [...usable, ...kept, ...injected],
    ...(overruled.length > 0 && { overruled }),
    atomic: atomic.filter(({ hasNamedItems }) => !hasNamedItems),
  };
}

function appliesTo({ kinds, names, untilMs }: IgnoreRule, id: ObjectId, nowMs: number): boolean {
  return (
    (kinds.length === 0 || kinds.includes(kindKey(id))) &&
    (names.length === 0 || names.some((name) => matchesSegment(name, id.name))) &&
    (untilMs === undefined || nowMs < untilMs)
  );
}

function findScaled(
  { body, live = {} }: UnmanagedSubject,
  { scalers, isUnlisted, replicasPath }: Causes,
  entries: readonly ManagerEntry[],
): readonly UnmanagedPath[] {
  const scales = entries.filter(({ subresource }) => subresource === "scale");
  const [written = REPLICAS] = scales.flatMap(({ fields }) => leavesOf(fields).map(formatPath));
  // If the CRD is unreadable, only a scale entry shows the path. The server records none for a field without an owner.
  const kind = replicasPath === undefined && written !== REPLICAS ? "copied" : "path";
  const replicas = { kind, path: replicasPath ?? written, by: "controller" } as const;
  // If autoscalers cannot be listed, a write by their controller shows that there is one.
  if (isUnlisted && scalers.length === 0 && scales.some(({ manager }) => manager === HPA_MANAGER)) {
    return [{ ...replicas, holder: "an autoscaler" }];
  }
  return scalers.flatMap((scaler): readonly UnmanagedPath[] =>
    typeof scaler === "string"
      ? [{ ...replicas, holder: scaler }]
      : findAutoscaledPaths(scaler, [body, live]).map((path) => ({
          kind: "copied",
          path,
          by: "controller",
          holder: scaler.key,
        })),
  );
}

/**
 * The paths that an ignore rule covers. A rule with a manager covers only the exact paths that the
 * manager owns.
 */
function ignoredBy(rule: IgnoreRule, entries: readonly ManagerEntry[]): readonly UnmanagedPath[] {
  const { path, manager } = rule;
  const ignoreCause = { by: "ignore", holder: nameIgnoreRule(rule) } as const;
  if (manager === undefined) return [{ kind: "pattern", path, ...ignoreCause }];
  return entries
    .filter(isOfMainResource)
    .filter((entry) => matchesManager(manager, entry.manager))
    .flatMap(({ fields }) =>
      pathsOf(fields).flatMap((each): readonly UnmanagedPath[] => {
        const text = formatPath(each);
        if (!matchesPattern(path, text)) return [];
        const node = nodeAt(fields, each);
        const kind = node !== undefined && isLeaf(node) ? "path" : "member";
        return [{ kind, path: text, ...ignoreCause }];
      }),
    );
}

/**
 * Finds the atomic ancestors of an ignored path. An atomic value can only be applied whole or not
 * at all.
 */
function findAtomic(
  { kind, path }: UnmanagedPath,
  at: { readonly owned: FieldSet; readonly body: JsonObject },
): readonly AtomicAncestor[] {
  const wanted = path.split("/");
  // A top-level path such as `/data` has no ancestor.
  if (kind !== "pattern" || wanted.length < 3) return [];
  return leavesOf(at.owned).flatMap((leaf) => {
    const place = formatPath(leaf);
    const isAbove =
      place.split("/").length < wanted.length &&
      place.split("/").every((segment, index) => matchesSegment(wanted[index] ?? "", segment));
    const found = isAbove ? resolvePath(at.body, leaf) : undefined;
    if (found?.kind !== "found" || !isNonEmptyContainer(found.value)) return [];
    const isByName = /^(?:\*$|\[name=)/.test(wanted[leaf.length + 1] ?? "");
    const hasNamedItems =
      isByName && isJsonList(found.value) && itemsByName(found.value) !== undefined;
    return [{ rule: path, location: place, hasNamedItems }];
  });
}

function isNonEmptyContainer(value: Json): boolean {
  return isJsonList(value)
    ? value.length > 0
    : isJsonObject(value) && Object.keys(value).length > 0;
}
