import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { EMPTY_SET, type FieldSet, filterSet } from "../ownership/fields/field-set.ts";
import { type FieldPath, fieldPath, formatPath } from "../ownership/fields/path.ts";
import { isPathPrefixOf, matchesPattern } from "../ownership/fields/pattern.ts";
import { formatManagerPattern } from "../ownership/rules/allow-rules.ts";
import type { ManagerPattern } from "../ownership/rules/field-managers.ts";

/**
 * A path that Lockstep does not manage on one object. It never counts as drift. Git's value is sent
 * only on create, unless the kind is `node-only`.
 */
export interface UnmanagedPath {
  /**
   * - `pattern`: a pattern for `matchesPattern`.
   * - `path`: an exact path from `formatPath`, with everything below it.
   * - `node-only`: an exact path without its children. It is not drift, but is still applied.
   * - `copied`: a pattern that an apply cannot omit, so the apply repeats its live value.
   */
  readonly kind: "pattern" | "path" | "node-only" | "copied";
  readonly path: string;
  /**
   * Whether a controller sets the path, or an `ignore` rule covers it. Only ignored paths have
   * their differences reported.
   */
  readonly by: "controller" | "ignore";
  /**
   * The controller's description, the autoscaler's id, or the rule's name from `describeIgnoreRule`.
   */
  readonly controllerOrRule: string;
  /** Git's value is needed once the controller is gone, so it causes no warning. */
  readonly isExpectedInGit?: true;
  /** Git sets only an empty value, which the API server may require, so no warning is shown. */
  readonly isPlaceholder?: true;
  /** The ignore rule is `driftOnly`: a change in Git is still applied, so no warning is shown. */
  readonly isDriftOnly?: true;
  /** A label or annotation of the live object that only protects it from deletion, and pauses nothing. */
  readonly isDeletionGuard?: boolean;
  /** The advice to show if Git sets the path. The default is to remove it from the manifest. */
  readonly advice?: string;
}

/** An exact path that a controller sets. */
export function controllerPath(path: string, controller: string): UnmanagedPath {
  return { kind: "path", path, by: "controller", controllerOrRule: controller };
}

/** The unmanaged path that covers a path from `formatPath`, if any. */
export function findUnmanaged(
  unmanaged: readonly UnmanagedPath[],
  pointer: string,
): UnmanagedPath | undefined {
  if (CONTROL_PATHS.has(pointer)) return undefined;
  return unmanaged.find((each) => covers(each, pointer));
}

/** Finds a `copied` path inside the atomic list at `pointer`. */
export function findUnmanagedInside(
  unmanaged: readonly UnmanagedPath[],
  pointer: string,
): UnmanagedPath | undefined {
  const depth = pointer.split("/").length;
  return unmanaged.find(
    ({ kind, path }) =>
      kind === "copied" && matchesPattern(path.split("/", depth).join("/"), pointer),
  );
}

/**
 * The labels and annotations by which Lockstep identifies its objects. They can never be unmanaged.
 */
const CONTROL_PATHS: ReadonlySet<string> = new Set(
  ["labels", "annotations"].flatMap((field) =>
    Object.values(CONTROL_KEYS).map((key) => formatPath(fieldPath(["metadata", field, key]))),
  ),
);

function covers({ kind, path }: UnmanagedPath, pointer: string): boolean {
  if (kind === "pattern" || kind === "copied") return matchesPattern(path, pointer);
  return kind === "path" ? isPathPrefixOf(path, pointer) : pointer === path;
}

/**
 * Explains why a path is unmanaged, such as `released by a rule (ignore /data/*)`. In this text,
 * "released" means that Lockstep leaves this field to others. It is unrelated to the command
 * `lockstep release`.
 */
export function explainUnmanaged({ by, controllerOrRule }: UnmanagedPath): string {
  return by === "ignore"
    ? `unmanaged because of a rule (${controllerOrRule})`
    : `unmanaged: ${controllerOrRule} sets it`;
}

/**
 * Narrows `set` to the unmanaged paths that an apply omits. A managed list item's merge keys are
 * never omitted.
 */
export function filterUnmanaged(set: FieldSet, unmanaged: readonly UnmanagedPath[]): FieldSet {
  const omittedFromApply = unmanaged.filter(
    ({ kind }) => kind !== "node-only" && kind !== "copied",
  );
  if (omittedFromApply.length === 0) return EMPTY_SET;
  return filterSet(set, (path) => isOmitted(path, omittedFromApply));
}

function isOmitted(path: FieldPath, unmanaged: readonly UnmanagedPath[]): boolean {
  const isUnmanaged = findUnmanaged(unmanaged, formatPath(path)) !== undefined;
  return isUnmanaged && (!isMergeKeyField(path) || isOmitted(path.slice(0, -1), unmanaged));
}

function isMergeKeyField(path: FieldPath): boolean {
  const [item, field] = path.slice(-2);
  return item?.kind === "key" && field?.kind === "field" && item.keys.has(field.name);
}

type TargetField =
  "group" | "version" | "kind" | "name" | "namespace" | "labelSelector" | "annotationSelector";

/** A configured rule that lets others set a path, regardless of Git. */
export interface IgnoreRule {
  /** Kinds such as `Deployment.apps`. Empty means every kind. */
  readonly kinds: readonly string[];
  /** Object names, with `*` as a wildcard. Empty means every name. */
  readonly names: readonly string[];
  /** Namespaces, with `*` as a wildcard. */
  readonly namespaces?: readonly string[] | undefined;
  /**
   * Selects objects as a kustomize patch `target` does: a label and an annotation selector, and regular
   * expressions for the other fields.
   */
  readonly target?: { readonly [Field in TargetField]?: string | undefined } | undefined;
  /** A pattern for `matchesPattern`, or a JSON pointer if `isPointer` is set. */
  readonly path: string;
  readonly isPointer?: true;
  /**
   * Ignore only drift: if Git changes a value that the rule covers, the change is applied, as in the
   * upgrade of a Flux HelmRelease.
   */
  readonly driftOnly?: boolean | undefined;
  /**
   * Limits the rule to the paths that this manager currently owns. `undefined` means any manager.
   */
  readonly manager: ManagerPattern | undefined;
  /** When the rule expires, in epoch milliseconds. `undefined` means never. */
  readonly untilMs: number | undefined;
}

/**
 * Describes a rule for messages, such as `ignore /data/*` or `ignore /metadata/annotations/* of
 * tuner*`.
 */
export function describeIgnoreRule({ path, manager }: IgnoreRule): string {
  return `ignore ${path === "" ? "every field" : path}${manager === undefined ? "" : ` of ${formatManagerPattern(manager)}`}`;
}
