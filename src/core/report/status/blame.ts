import { findChangeAllowance } from "../../drift/allowed-changes.ts";
import type { Mismatch } from "../../drift/ownership/fields/atomic-values.ts";
import {
  EMPTY_SET,
  type FieldSet,
  hasPath,
  leavesOf,
  ownsPath,
  unionSets,
} from "../../drift/ownership/fields/field-set.ts";
import {
  type ManagerEntry,
  readManagerEntries,
} from "../../drift/ownership/fields/manager-entry.ts";
import { shapeOf } from "../../drift/ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath } from "../../drift/ownership/fields/path.ts";
import { setsPath, valueIn } from "../../drift/ownership/fields/resolution.ts";
import {
  describeAllowRule,
  findAllowRule,
  inferAllowance,
  type ManagerRole,
  managerRoleOf,
} from "../../drift/ownership/rules/allow-rules.ts";
import type { LiveAndManifest } from "../../drift/ownership/rules/controller-fields.ts";
import { isAttributable } from "../../drift/ownership/rules/field-managers.ts";
import {
  isPreservedPath,
  preservedPathOptionsOf,
} from "../../drift/ownership/rules/preserved-paths.ts";
import { withLiveValues } from "../../drift/unmanaged/live-values.ts";
import { replaceUnmanaged } from "../../drift/unmanaged/replacement.ts";
import {
  explainUnmanaged,
  findUnmanaged,
  findUnmanagedInside,
  type UnmanagedPath,
} from "../../drift/unmanaged/unmanaged-path.ts";
import { appliedDigestOf, isAnyDigestSensitive } from "../../manifests/inputs/render-digest.ts";
import type { SecretValues } from "../../manifests/inputs/secret-values.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { maskCredentials } from "../../model/base/masking.ts";
import { redactPath, redactValue } from "../../model/masking/redaction.ts";
import { isJsonEqual, type JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { readablePath } from "../../model/object/pointer.ts";
import { modeOf } from "../../plan/model/mode.ts";
import type { StackRules } from "../../plan/model/snapshot.ts";
import { isSetByAgent } from "../../state/status/drift-entries.ts";
import type {
  Blame,
  FieldBlame,
  OwnerBlame,
  SubresourceBlame,
  UnownedBlame,
} from "../documents/blame.ts";

/** The object as Git defines it. */
interface GitState {
  /** The last applied object, including Lockstep's labels and the unmanaged paths. */
  readonly desired: JsonObject;
  /** The commit that `desired` comes from. */
  readonly revision: string;
  readonly unmanaged: readonly UnmanagedPath[];
}

export interface BlameInput {
  readonly id: ObjectId;
  readonly live: JsonObject;
  readonly manifest: Manifest | undefined;
  /** `undefined` if the object is not in Git. */
  readonly git: GitState | undefined;
  readonly rules: StackRules;
  /**
   * Secret values to mask. Users may have pasted them into an object that holds no secret in Git.
   */
  readonly secrets?: SecretValues;
}

/**
 * Lists the owners of each field, with the time of their last write and why they may own it. Secret
 * values are masked.
 */
export function describeBlame(input: BlameInput): Blame {
  const { id, live, manifest, git, rules } = input;
  const { entries, isStripped } = readManagerEntries(live);
  const mainEntries = entries.filter((entry) => managerRoleOf(entry, rules) !== "subresource");
  const subresourceEntries = entries.filter((entry) => !mainEntries.includes(entry));
  const ownedFields = mainEntries.map(({ fields }) => fields).reduce(unionSets, EMPTY_SET);
  const applied = git === undefined ? {} : withLiveValues(git.desired, live, git.unmanaged);
  const unowned = git === undefined ? [] : findUnownedUnmanagedPaths(git, input, ownedFields);
  return {
    id: objectKey(id),
    stack: rules.name,
    inGit: manifest !== undefined,
    mode: manifest === undefined ? rules.mode : modeOf(manifest, rules).mode,
    appliedRevision: maskCredentials(annotationOf(live, CONTROL_KEYS.revision) ?? ""),
    // `judgedBy` is the JSON output's name for the commit that the object is compared with.
    ...(git === undefined ? {} : { judgedBy: maskCredentials(git.revision) }),
    fields: leavesOf(ownedFields).map((path) =>
      describeField(path, { input, entries: mainEntries, applied }),
    ),
    ...(unowned.length === 0 ? {} : { unowned }),
    subresources: subresourceEntries.map(describeSubresource),
    isStripped,
  };
}

function hasSensitiveDigest({ manifest, live }: BlameInput): boolean {
  return isAnyDigestSensitive(manifest?.digest, appliedDigestOf(live));
}

interface FieldContext {
  /** The desired object, with the live values that an apply copies. */
  readonly applied: JsonObject;
  readonly input: BlameInput;
  readonly entries: readonly ManagerEntry[];
}

function describeField(path: FieldPath, { input, entries, applied }: FieldContext): FieldBlame {
  const { id, live, git, rules } = input;
  const desired = git?.desired;
  const pathText = formatPath(path);
  const location = { id, path: pathText, isSensitive: hasSensitiveDigest(input) };
  const desiredValue = desired === undefined ? undefined : valueIn(desired, path);
  const value = valueIn(live, path);
  const owners = entries.filter(({ fields }) => hasPath(fields, path));
  const isOwnedByLockstep = owners.some((entry) => managerRoleOf(entry, rules) === "own");
  const isSetByGit = desired !== undefined && setsPath(desired, path);
  const differsFromGit =
    isSetByGit && desiredValue !== undefined && !isJsonEqual(desiredValue, value);
  const unmanaged = git?.unmanaged ?? [];
  const unmanagedPath = findUnmanaged(unmanaged, pathText);
  const object = { live, git: applied };
  const change = { path, live: value, desired: valueIn(applied, path) };
  const ownedField = {
    ...location,
    isSetByGit,
    isOwnedByLockstep,
    unmanagedPath,
    unmanaged,
    object,
    change,
  };
  const redactedPath = redactPath(input.secrets?.maskPath(pathText) ?? pathText);
  return {
    path: redactedPath,
    where: readablePath(redactedPath),
    value: redactValue(location, input.secrets?.maskPasted(value, desiredValue) ?? value),
    setByGit: isSetByGit,
    ...(differsFromGit ? { desired: redactValue(location, desiredValue) } : {}),
    owners: owners
      .toSorted((a, b) => compareOwners(a, b, rules))
      .map((entry) => describeOwner(entry, ownedField, rules)),
  };
}

function describeOwner(entry: ManagerEntry, field: OwnedField, rules: StackRules): OwnerBlame {
  return {
    ...describeEntry(entry),
    // `named`: the manager's name identifies the writer. That is not so for an entry into which the
    // API server has merged several managers.
    named: isAttributable(entry),
    ...explainOwner(entry, field, rules),
  };
}

function describeEntry(entry: ManagerEntry): Omit<SubresourceBlame, "fields"> {
  const { manager, operation, subresource, apiVersion, time = "" } = entry;
  return { manager: maskCredentials(manager), operation, subresource, apiVersion, at: time };
}

function describeSubresource(entry: ManagerEntry): SubresourceBlame {
  return { ...describeEntry(entry), fields: leavesOf(entry.fields).length };
}

function compareOwners(a: ManagerEntry, b: ManagerEntry, rules: StackRules): number {
  const lockstepFirst =
    Number(managerRoleOf(b, rules) === "own") - Number(managerRoleOf(a, rules) === "own");
  if (lockstepFirst !== 0) return lockstepFirst;
  return (b.time ?? "") < (a.time ?? "") ? -1 : 1;
}

interface OwnedField {
  readonly id: ObjectId;
  /** The path, formatted by `formatPath`. */
  readonly path: string;
  readonly isSetByGit: boolean;
  /** True if Lockstep owns the field too, so that the live value is the one from Git. */
  readonly isOwnedByLockstep: boolean;
  /** The rule or controller that makes the path unmanaged. */
  readonly unmanagedPath?: UnmanagedPath | undefined;
  readonly unmanaged: readonly UnmanagedPath[];
  readonly object: LiveAndManifest;
  readonly change: Mismatch;
}

/**
 * Explains why a manager owns a field. `standing` is the owner's category in the JSON output
 * (`ownerCategory` in documents/blame.ts), where `own` means Lockstep itself. This must use the
 * rules of drift detection, in the same order.
 */
function explainOwner(
  entry: ManagerEntry,
  field: OwnedField,
  rules: StackRules,
): Pick<OwnerBlame, "standing" | "why"> {
  const role = managerRoleOf(entry, rules);
  if (field.unmanagedPath !== undefined) return explainUnmanagedOwner(field.unmanagedPath, role);
  if (role === "own") return { standing: role, why: explainLockstepOwnership(field) };
  const allowanceReason = explainAllowance(entry, field, rules);
  const nestedUnmanagedPath = findUnmanagedInside(field.unmanaged, field.path);
  if (
    nestedUnmanagedPath !== undefined &&
    (allowanceReason !== undefined || isJsonEqual(field.change.live, field.change.desired))
  ) {
    return { standing: "released", why: `partly ${explainUnmanaged(nestedUnmanagedPath)}` };
  }
  if (allowanceReason !== undefined) {
    return { standing: "allowed", why: `allowed: ${allowanceReason}` };
  }
  if (!field.isSetByGit && isIgnoredUnlessInGit(field, rules)) {
    // `left`: Lockstep leaves the field to this manager.
    return { standing: "left", why: "ignored unless Git sets it" };
  }
  if (role === "legacy") {
    const why = "predates Lockstep: the next apply takes over the fields that Git sets";
    return { standing: role, why };
  }
  return { standing: "foreign", why: explainForeign(field) };
}

function explainAllowance(
  entry: ManagerEntry,
  field: OwnedField,
  rules: StackRules,
): string | undefined {
  const { id, path, object, change } = field;
  if (field.isSetByGit && !field.isOwnedByLockstep) {
    return findChangeAllowance(entry, change, { id, object, rules })?.why;
  }
  const rule = findAllowRule(entry, { id, path, git: object.git }, rules);
  if (rule !== undefined) return describeAllowRule(rule);
  return isIgnoredUnlessInGit(field, rules)
    ? undefined
    : inferAllowance(entry, change.path, { object, rules });
}

/**
 * Explains the owner of an unmanaged path, which any manager may own. Its category is `released`.
 * Lockstep gives up its own ownership before the next apply, unless the apply has to repeat the
 * live value (kind `copied`).
 */
function explainUnmanagedOwner(
  unmanagedPath: UnmanagedPath,
  role: ManagerRole,
): Pick<OwnerBlame, "standing" | "why"> {
  const suffix =
    role === "own" && unmanagedPath.kind !== "copied" ? "; the next sync gives up ownership" : "";
  return { standing: "released", why: `${explainUnmanaged(unmanagedPath)}${suffix}` };
}

function explainLockstepOwnership({ path, isSetByGit }: OwnedField): string {
  if (isSetByAgent(path)) return "Lockstep metadata";
  return isSetByGit ? "from Git" : "Lockstep applied it; Git does not set it";
}

function isIgnoredUnlessInGit({ id, path }: OwnedField, rules: StackRules): boolean {
  return isPreservedPath(id, path, preservedPathOptionsOf(rules));
}

function explainForeign({ isSetByGit, isOwnedByLockstep }: OwnedField): string {
  if (!isSetByGit) return "foreign: Git does not set it";
  return isOwnedByLockstep ? "foreign, with the same value as Git" : "foreign: Git sets it";
}

/**
 * Finds unmanaged paths that Git sets and no manager owns. For example, a write of `replicas`
 * through `scale` is not always recorded.
 *
 * @param ownedFields The union of all managers' fields.
 */
function findUnownedUnmanagedPaths(
  git: GitState,
  input: BlameInput,
  ownedFields: FieldSet,
): readonly UnownedBlame[] {
  const { id, live, secrets } = input;
  const options = {
    unmanaged: git.unmanaged,
    shape: shapeOf([ownedFields]),
    choose: () => undefined,
  };
  return replaceUnmanaged(git.desired, options)
    .unmanagedValues.filter(({ path }) => !ownsPath(ownedFields, path, ownedFields))
    .map(({ path, value: desiredValue, unmanagedPath }) => {
      const pathText = formatPath(path);
      const location = { id, path: pathText, isSensitive: hasSensitiveDigest(input) };
      const value = valueIn(live, path);
      return {
        path: redactPath(pathText),
        where: readablePath(redactPath(pathText)),
        value: redactValue(location, secrets?.maskPasted(value, desiredValue) ?? value),
        desired: redactValue(location, desiredValue),
        why: explainUnmanaged(unmanagedPath),
      };
    });
}
