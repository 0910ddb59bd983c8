import { findOperators, isOperatorMark } from "../../catalogue/delivery/operators.ts";
import {
  isJsonEqual,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  valueAt,
} from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { hasPath } from "../ownership/fields/field-set.ts";
import { readEntriesOf } from "../ownership/fields/manager-entry.ts";
import { fieldPath, formatPath, metadataPath } from "../ownership/fields/path.ts";
import { isInRevertPaths, type OwnershipRules } from "../ownership/rules/allow-rules.ts";
import { controllerPath, type UnmanagedPath } from "./unmanaged-path.ts";

/**
 * By field manager, then by edited object: the live resources for which an operator edits it. An object
 * is missing if those resources cannot be listed.
 */
export type OperatorResources = ReadonlyMap<string, ReadonlyMap<ObjectKey, readonly ObjectKey[]>>;

/** The field managers of the operators that edited the object for a resource that is known to be gone. */
export function findFormerOperators(
  live: JsonObject | undefined,
  observed: { readonly operatorResources?: OperatorResources },
): readonly string[] {
  if (live === undefined) return [];
  return findOperators(live)
    .map(({ manager }) => manager)
    .filter(
      (manager) =>
        observed.operatorResources?.get(manager)?.get(objectKey(idOf(live)))?.length === 0,
    );
}

/** Whether a former operator left the workload without replicas. No autoscaler scales it up from there. */
export function isLeftAtZero(
  live: JsonObject | undefined,
  formerOperators: readonly string[],
): boolean {
  if (live === undefined || valueAt(live, "spec", "replicas") !== 0) return false;
  return readEntriesOf(live, formerOperators).some(({ fields }) =>
    hasPath(fields, fieldPath(["spec", "replicas"])),
  );
}

/**
 * The fields that an operator has replaced, and its marks. An allow rule cannot cover them, because a
 * removal has no field manager. Applies repeat the live values, so that Lockstep still owns them when it
 * restores Git's.
 */
export function findTakenOverPaths(
  { body, live }: { readonly body: JsonObject; readonly live: JsonObject | undefined },
  formerOperators: readonly string[],
  rules: OwnershipRules | undefined,
): readonly UnmanagedPath[] {
  if (live === undefined || rules === undefined) return [];
  return findOperators(live).flatMap(({ name, manager, marks = [], targets }) => {
    const ownMarks = marks.filter((key) => isOperatorMark(live, key));
    if (formerOperators.includes(manager) || (rules.isStrict === true && ownMarks.length === 0)) {
      return [];
    }
    const { takesOver = [] } = targets.get(kindKey(idOf(live))) ?? {};
    return [
      ...ownMarks.map((key) => controllerPath(formatPath(metadataPath("annotations", key)), name)),
      ...takesOver.map(
        ({ path, advice }): UnmanagedPath => ({
          ...controllerPath(formatPath(fieldPath(path)), name),
          kind: "copied",
          ...(advice === undefined || containsAll(listAt(live, ...path), listAt(body, ...path))
            ? { isExpectedInGit: true }
            : { advice }),
        }),
      ),
    ].filter(({ path }) => !isInRevertPaths(path, rules));
  });
}

function containsAll(liveItems: readonly Json[], gitItems: readonly Json[]): boolean {
  return gitItems.every((item) => {
    const fields = Object.entries(objectAt(item) ?? {});
    return liveItems.some((each) =>
      fields.every(([key, value]) => isJsonEqual(value, valueAt(each, key))),
    );
  });
}
