import type { AutoscalerEntry } from "../../catalogue/schema/integration.ts";
import type { Memos } from "../../model/base/memoize.ts";
import {
  isJsonEqual,
  isJsonList,
  isNonEmptyCollection,
  type JsonObject,
} from "../../model/object/json.ts";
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
import { shapeOf } from "../ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath } from "../ownership/fields/path.ts";
import { matchesPattern, matchesSegment } from "../ownership/fields/pattern.ts";
import { valueIn } from "../ownership/fields/resolution.ts";
import {
  canOwnManifestFields,
  type ObjectExemptions,
  type OwnershipRules,
} from "../ownership/rules/allow-rules.ts";
import { isAutomatedManager, matchesManager } from "../ownership/rules/field-managers.ts";
import { findAutoscaledPaths, type Scaler } from "./autoscalers.ts";
import { type IgnoreMarkScope, readIgnoreMarkRules } from "./ignore-mark.ts";
import { coversGitChange, resolvePointer, selectsObject } from "./ignore-scope.ts";
import { findProtectedPaths } from "./live-protections.ts";
import { findTakenOverPaths, isLeftAtZero } from "./operator-fields.ts";
import {
  type DesiredAndLive,
  findFilledPlaceholders,
  findInjectedCaPaths,
} from "./placeholders.ts";
import { type AmendedList, findPlatformEntry, findSharedList } from "./platform-objects.ts";
import { findEquivalentLists } from "./repeating-lists.ts";
import { findRaisedPaths, unlistedCause } from "./unlisted-autoscalers.ts";
import {
  controllerPath,
  describeIgnoreRule,
  findUnmanaged,
  type IgnoreRule,
  type UnmanagedPath,
} from "./unmanaged-path.ts";

/** The inputs that decide which paths are unmanaged. */
export interface UnmanagedPathInputs {
  /** The autoscalers in Git and in the cluster, by the object that they scale. */
  readonly autoscalers: ReadonlyMap<ObjectKey, readonly Scaler[]>;
  /** Those of `autoscalers` that may scale to zero. */
  readonly zeroScalers?: ReadonlyMap<ObjectKey, readonly Scaler[]>;
  /** The autoscalers that a person made outside Git. */
  readonly handMadeScalers?: ReadonlySet<string>;
  /** By namespace: the kinds of autoscaler that cannot be listed there. */
  readonly autoscalerListErrors: ReadonlyMap<string, readonly string[]>;
  readonly configuredAutoscalers?: readonly AutoscalerEntry[] | undefined;
  readonly ignore: readonly IgnoreRule[];
  readonly ignoreMarks?: IgnoreMarkScope | undefined;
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
  readonly ignoredPath: string;
  /** The atomic field's path, as `formatPath` writes it. */
  readonly ancestorPath: string;
  /**
   * The field is a list whose items can be matched by name, so the apply can repeat the live value
   * at the ignored path instead of omitting it.
   */
  readonly hasNamedItems: boolean;
}

export interface UnmanagedPaths {
  readonly paths: readonly UnmanagedPath[];
  /** The atomic fields that make an ignore rule ineffective. */
  readonly atomicAncestors: readonly AtomicAncestor[];
  /** A rule covers the whole object. Its edits are not drift, but changes in Git are applied. */
  readonly ignoresAllDrift?: true;
  /** Autoscaled paths that Lockstep reverts anyway, because `ownership.strict` is set. */
  readonly revertedInStrictMode?: readonly UnmanagedPath[];
  readonly exemptions?: ObjectExemptions;
  readonly sharedList?: AmendedList | undefined;
}

const NO_UNMANAGED_PATHS: UnmanagedPaths = { paths: [], atomicAncestors: [] };

const REPLICAS_PATH = "/spec/replicas";

/** One object as it is in Git, in the cluster, and as last applied. */
interface DesiredLiveAndApplied extends DesiredAndLive {
  readonly id: ObjectId;
  /** The manifest that was last applied, if it is known. */
  readonly appliedBody?: JsonObject | undefined;
  /** From `findFormerOperators`. */
  readonly formerOperators?: readonly string[];
}

/**
 * Finds the paths of one object that controllers or ignore rules take out of Lockstep's management.
 */
export function findUnmanagedPaths(
  object: DesiredLiveAndApplied,
  inputs: UnmanagedPathInputs,
  memos?: Memos,
): UnmanagedPaths {
  const { live, appliedBody, formerOperators = [] } = object;
  const { ownership } = inputs;
  const found = findPaths(object, inputs, memos);
  if (live === undefined || ownership === undefined) return found;
  const entry = findPlatformEntry(live, ownership);
  if (entry === undefined || (ownership.isStrict === true && entry.overridesStrict !== true)) {
    return formerOperators.length === 0 ? found : { ...found, exemptions: { formerOperators } };
  }
  const sharedList = findSharedList(entry, { live, appliedBody }, ownership);
  const isListIgnored = sharedList && findUnmanaged(found.paths, `/${sharedList.path.join("/")}`);
  const exemptions = { platform: entry.platform, formerOperators };
  return { ...found, exemptions, sharedList: isListIgnored ? undefined : sharedList };
}

function findPaths(
  object: DesiredLiveAndApplied,
  inputs: UnmanagedPathInputs,
  memos: Memos | undefined,
): UnmanagedPaths {
  const { live, formerOperators = [] } = object;
  const rules = [...inputs.ignore, ...readIgnoreMarkRules(object.body, inputs.ignoreMarks)].filter(
    (rule) =>
      inputs.nowMs < (rule.untilMs ?? Infinity) &&
      selectsObject(rule, object, memos) &&
      !(ignoresWholeObject(rule) && coversGitChange(rule, object)),
  );
  const isStrict = inputs.ownership?.isStrict === true;
  const controllerPaths = [
    ...findInjectedCaPaths(object.id, object.body),
    ...findFilledPlaceholders(object, inputs.ownership),
    ...findEquivalentLists(object.body, live),
    ...findProtectedPaths(object, inputs.ownership),
    ...findTakenOverPaths(object, formerOperators, inputs.ownership),
  ];
  const autoscaled = isLeftAtZero(live, formerOperators) ? [] : findAutoscaled(object, inputs);
  if (rules.length + autoscaled.length + controllerPaths.length === 0) return NO_UNMANAGED_PATHS;

  const ignored = findIgnored(object, rules);
  const effectiveAutoscaled = autoscaled.filter(({ path }) => !isStrict || path === REPLICAS_PATH);
  const revertedInStrictMode = autoscaled.filter(
    (each) =>
      !effectiveAutoscaled.includes(each) &&
      !ignored.paths.some(({ path }) => matchesPattern(path, each.path)),
  );
  return {
    ...ignored,
    paths: [...ignored.paths, ...effectiveAutoscaled, ...controllerPaths],
    ...(revertedInStrictMode.length > 0 && { revertedInStrictMode }),
  };
}

function findIgnored(object: DesiredLiveAndApplied, rules: readonly IgnoreRule[]): UnmanagedPaths {
  const entries = object.live === undefined ? [] : readManagerEntries(object.live).entries;
  const ignored = rules.flatMap((rule) => {
    if (rule.isPointer !== true) return pathsIgnoredBy(rule, rule.path, object, entries);
    if (ignoresWholeObject(rule)) return [];
    const shape = shapeOf(entries.map(({ fields }) => fields));
    return resolvePointer(rule.path, [object.body, object.live ?? {}], shape).flatMap((path) =>
      pathsIgnoredBy(rule, path, object, entries),
    );
  });
  const owned = entries.map((entry) => entry.fields).reduce(unionSets, EMPTY_SET);
  const allAtomicAncestors = ignored.flatMap((each) =>
    findAtomicAncestors(each, { owned, body: object.body }),
  );
  const effectiveIgnored = ignored.flatMap((each): readonly UnmanagedPath[] => {
    const atomicAncestors = allAtomicAncestors.filter(
      ({ ignoredPath }) => ignoredPath === each.path,
    );
    if (atomicAncestors.length === 0) return [each];
    return atomicAncestors.every(({ hasNamedItems }) => hasNamedItems)
      ? [{ ...each, kind: "copied" }]
      : [];
  });
  return {
    paths: effectiveIgnored,
    ...(rules.some(ignoresWholeObject) && { ignoresAllDrift: true }),
    atomicAncestors: allAtomicAncestors.filter(({ hasNamedItems }) => !hasNamedItems),
  };
}

function ignoresWholeObject({ path, manager }: IgnoreRule): boolean {
  return path === "" && manager === undefined;
}

function findAutoscaled(
  { id, body, live = {}, appliedBody }: DesiredLiveAndApplied,
  inputs: UnmanagedPathInputs,
): readonly UnmanagedPath[] {
  const { autoscalers, autoscalerListErrors, ownership, replicasPaths } = inputs;
  const scalers = autoscalers.get(objectKey(id)) ?? [];
  const unlisted = autoscalerListErrors.get(id.namespace) ?? [];
  if (scalers.length + unlisted.length === 0) return [];
  const replicasPath = replicasPaths?.get(kindKey(id));
  const scaleEntries = readManagerEntries(live).entries.filter(
    ({ subresource }) => subresource === "scale",
  );
  const [scaledPath = REPLICAS_PATH] = scaleEntries.flatMap(({ fields }) =>
    leavesOf(fields).map(formatPath),
  );
  // If the CRD is unreadable, the replicas path is known only from a `scale` entry in
  // managedFields. The server records that entry only if the field already has an owner. So
  // Lockstep stays an owner, by applying the live value (`copied`) instead of omitting it.
  const kind = replicasPath === undefined && scaledPath !== REPLICAS_PATH ? "copied" : "path";
  const replicas = { kind, path: replicasPath ?? scaledPath, by: "controller" } as const;
  if (scalers.length === 0) {
    // If autoscalers cannot be listed, a program's write to `scale` stands for one.
    const isScaled = scaleEntries.some((each) => ownership && isAutomatedManager(each, ownership));
    return [
      ...(isScaled ? [{ ...replicas, ...unlistedCause(unlisted) }] : []),
      ...findRaisedPaths({ body, live, appliedBody }, unlisted, inputs.configuredAutoscalers),
    ];
  }
  return scalers.flatMap((scaler): readonly UnmanagedPath[] =>
    typeof scaler === "string"
      ? [{ ...replicas, controllerOrRule: scaler, ...adviceOn(scaler, inputs) }]
      : findAutoscaledPaths(scaler, [body, live]).map((path) => ({
          ...controllerPath(path, scaler.key),
          ...adviceOn(scaler.key, inputs),
          kind: "copied",
        })),
  );
}

function adviceOn(scaler: string, inputs: UnmanagedPathInputs): Pick<UnmanagedPath, "advice"> {
  return inputs.handMadeScalers?.has(scaler) === true
    ? { advice: "a person made that autoscaler outside Git, so commit it or delete it" }
    : {};
}

/**
 * The paths that an ignore rule covers. A rule with a manager covers only the exact paths that the
 * manager owns. With `driftOnly`, those whose value Git has changed are left out, and so a rule that
 * covers such a change is narrowed to owned paths too.
 */
function pathsIgnoredBy(
  rule: IgnoreRule,
  path: string,
  object: DesiredLiveAndApplied,
  entries: readonly ManagerEntry[],
): readonly UnmanagedPath[] {
  const { manager } = rule;
  const ignoreCause = {
    by: "ignore",
    controllerOrRule: describeIgnoreRule(rule),
    ...(rule.driftOnly === true && { isDriftOnly: true as const }),
  } as const;
  if (manager === undefined && !coversGitChange(rule, object)) {
    const hasLiteralStar = rule.isPointer === true && path.includes("*");
    return [{ kind: hasLiteralStar ? "path" : "pattern", path, ...ignoreCause }];
  }
  return entries
    .filter(canOwnManifestFields)
    .filter((entry) => manager === undefined || matchesManager(manager, entry.manager))
    .flatMap(({ fields }) =>
      pathsOf(fields).flatMap((ownedPath): readonly UnmanagedPath[] => {
        const pointer = formatPath(ownedPath);
        if (!matchesPattern(path, pointer)) return [];
        const node = nodeAt(fields, ownedPath);
        const kind = node !== undefined && isLeaf(node) ? "path" : "node-only";
        const isChanged =
          rule.driftOnly === true && kind === "path" && isChangedInGit(ownedPath, object, rule);
        return isChanged ? [] : [{ kind, path: pointer, ...ignoreCause }];
      }),
    );
}

/** A field that Git drops stays with the manager that the rule names. */
function isChangedInGit(
  path: FieldPath,
  { body, appliedBody }: DesiredLiveAndApplied,
  { manager }: IgnoreRule,
): boolean {
  const value = valueIn(body, path);
  return (
    (value !== undefined || manager === undefined) &&
    appliedBody !== undefined &&
    !isJsonEqual(value, valueIn(appliedBody, path))
  );
}

/**
 * Finds the atomic ancestors of an ignored path. An atomic value can only be applied whole or not
 * at all.
 */
function findAtomicAncestors(
  { kind, path }: UnmanagedPath,
  object: { readonly owned: FieldSet; readonly body: JsonObject },
): readonly AtomicAncestor[] {
  const patternSegments = path.split("/");
  // A top-level path such as `/data` has no ancestor.
  if (kind !== "pattern" || patternSegments.length < 3) return [];
  return leavesOf(object.owned).flatMap((leaf) => {
    const leafPointer = formatPath(leaf);
    const isAncestor =
      leafPointer.split("/").length < patternSegments.length &&
      leafPointer
        .split("/")
        .every((segment, index) => matchesSegment(patternSegments[index] ?? "", segment));
    const value = isAncestor ? valueIn(object.body, leaf) : undefined;
    if (value === undefined || !isNonEmptyCollection(value)) return [];
    const selectsItemsByName = /^(?:\*$|\[name=)/.test(patternSegments[leaf.length + 1] ?? "");
    const hasNamedItems =
      selectsItemsByName && isJsonList(value) && itemsByName(value) !== undefined;
    return [{ ignoredPath: path, ancestorPath: leafPointer, hasNamedItems }];
  });
}
