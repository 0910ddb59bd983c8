import type { Json } from "../model/object/json.ts";
import { isBuiltInKind } from "../model/object/kind-family.ts";
import type { ObjectId } from "../model/object/object-id.ts";
import { parseQuantity } from "../model/object/quantity.ts";
import type { AtomicEdit } from "./atomic-edits.ts";
import { findMismatches, type Mismatch } from "./ownership/fields/atomic-values.ts";
import { EMPTY_SET } from "./ownership/fields/field-set.ts";
import type { ManagerEntry } from "./ownership/fields/manager-entry.ts";
import { formatPath } from "./ownership/fields/path.ts";
import {
  type AllowRule,
  describeAllowRule,
  findAllowRule,
  inferAllowance,
  mayInferAllowance,
  type OwnershipRules,
} from "./ownership/rules/allow-rules.ts";
import {
  findControllerRole,
  isDeeplyEmpty,
  type LiveAndManifest,
} from "./ownership/rules/controller-fields.ts";

/** The reason why a field manager may keep a value that differs from Git. */
export interface Allowance {
  readonly why: string;
  /**
   * What allows the value: a user's or built-in `rule`, a catalogue entry (`integration`), or the
   * manager being the object's `controller`. `serialization` means that a client only wrote Git's
   * value in another form, so there is nothing to report.
   */
  readonly by: "rule" | "integration" | "controller" | "serialization";
}

interface AllowanceContext {
  readonly id: ObjectId;
  readonly object: LiveAndManifest;
  readonly rules: OwnershipRules;
}

const SERIALIZATION_ALLOWANCE: Allowance = {
  why: "Git's value, as a whole-object update serializes it",
  by: "serialization",
};

/**
 * Why the manager of a `managedFields` entry may keep a changed value, or `undefined` if it may
 * not. Adding one field inside an atomic list makes a manager own the whole list, so the list is
 * allowed if every difference inside it is.
 */
export function findChangeAllowance(
  entry: ManagerEntry,
  change: Mismatch,
  context: AllowanceContext,
): Allowance | undefined {
  const { id, object, rules } = context;
  const target = { id, path: formatPath(change.path), isSetByGit: true, git: object.git };
  const rule = findAllowRule(entry, target, rules);
  if (rule !== undefined) return allowanceOfRule(rule);
  if (change.live === undefined || change.desired === undefined) return undefined;
  const nestedAllowances = findMismatches(change).map((each) =>
    findMismatchAllowance(entry, each, context),
  );
  if (nestedAllowances.includes(undefined)) return undefined;
  return nestedAllowances.find((each) => each !== SERIALIZATION_ALLOWANCE) ?? nestedAllowances[0];
}

/**
 * The managers that made disallowed additions to an atomic list or map, if those additions remain.
 * `managedFields` names only the latest writer of such a value.
 */
export function findEarlierForeignWriters(
  change: Mismatch,
  edits: readonly AtomicEdit[],
  context: AllowanceContext,
): readonly ManagerEntry[] {
  const editsOfValue = edits.filter(({ path }) => path === formatPath(change.path));
  if (editsOfValue.length === 0) return [];
  const added = findMismatches(change).filter(({ desired }) => desired === undefined);
  return editsOfValue.flatMap(({ writer, members }) => {
    const entry = { ...writer, raw: {}, apiVersion: "", subresource: "", fields: EMPTY_SET };
    const writtenPrefixes = members.map((each) => `${formatPath(each)}/`);
    const hasDisallowedAddition = added.some(
      (each) =>
        writtenPrefixes.some((member) => member.startsWith(`${formatPath(each.path)}/`)) &&
        findMismatchAllowance(entry, each, context) === undefined,
    );
    return hasDisallowedAddition && findChangeAllowance(entry, change, context) === undefined
      ? [entry]
      : [];
  });
}

function allowanceOfRule(rule: AllowRule): Allowance {
  return {
    why: describeAllowRule(rule),
    by: rule.integration === undefined ? "rule" : "integration",
  };
}

function findMismatchAllowance(
  entry: ManagerEntry,
  mismatch: Mismatch,
  context: AllowanceContext,
): Allowance | undefined {
  const { id, object, rules } = context;
  const { path, live = null, desired } = mismatch;
  const isSetByGit = desired !== undefined;
  const target = { id, path: formatPath(path), isSetByGit, git: object.git };
  const rule = findAllowRule(entry, target, rules);
  // Inside a value that Git sets, only a rule that names paths counts.
  if (rule !== undefined && rule.paths.length > 0) return allowanceOfRule(rule);
  if (isBuiltInKind(object.live) || !mayInferAllowance(entry, target.path, rules)) return undefined;
  if (isSetByGit) {
    return isReserialized(entry, mismatch, object) ? SERIALIZATION_ALLOWANCE : undefined;
  }
  // An added list item changes a list that Git sets, so only a rule can allow it.
  if (path.at(-1)?.kind !== "field") return undefined;
  const why = inferAllowance(entry, path, context);
  if (why === undefined) return undefined;
  return isGoZeroValue(live) ? SERIALIZATION_ALLOWANCE : { why, by: "controller" };
}

/**
 * Whether a difference comes only from a Go client's serialization: a canonical form, or a zero
 * value dropped by `omitempty`.
 */
function isReserialized(entry: ManagerEntry, mismatch: Mismatch, object: LiveAndManifest): boolean {
  if (mismatch.live !== undefined) return isEquivalentForm(mismatch);
  return isGoZeroValue(mismatch.desired ?? null) && findControllerRole(entry, object) !== undefined;
}

function isGoZeroValue(value: Json): boolean {
  return value === 0 || value === false || isDeeplyEmpty(value);
}

/**
 * Only these fields are compared as quantities. Elsewhere, `1.10` and `1.1` may be different
 * versions.
 */
const QUANTITY_FIELD = /\/(?:(?:requests|limits)\/[^/]+|cpu|memory|storage|size|sizeLimit)$/;

/**
 * Matches a Go duration in hours, minutes and seconds.
 *
 * @see https://pkg.go.dev/time#ParseDuration
 */
const DURATION = /^(?=\d)(?:([\d.]+)h)?(?:([\d.]+)m)?(?:([\d.]+)s)?$/;

/** Whether the live value is Git's in another notation: `500m` for `0.5`, or `1h0m0s` for `1h`. */
function isEquivalentForm({ path, live, desired }: Mismatch): boolean {
  const parse = QUANTITY_FIELD.test(formatPath(path)) ? parseQuantity : parseSeconds;
  const value = parse(live);
  return value !== undefined && value === parse(desired);
}

function parseSeconds(value: Json | undefined): number | undefined {
  const match = typeof value === "string" ? DURATION.exec(value) : null;
  if (match === null) return undefined;
  const [, hours = 0, minutes = 0, seconds = 0] = match;
  return Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
}
