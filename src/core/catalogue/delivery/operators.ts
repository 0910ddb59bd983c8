import { findFieldValues } from "../../model/object/field-values.ts";
import { type JsonObject, listAt, textAt, valueAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, parseKind } from "../../model/object/object-id.ts";
import type { Operator } from "../schema/operator.ts";
import { ROLLOUTS_OPERATOR } from "./argo-rollouts.ts";
import { FLAGGER_OPERATOR } from "./flagger.ts";

export const OPERATORS: readonly Operator[] = [FLAGGER_OPERATOR, ROLLOUTS_OPERATOR];

/** The operators that own fields of a live object. */
export function findOperators(live: JsonObject): readonly Operator[] {
  const kind = kindKey(idOf(live));
  const entries = listAt(live, "metadata", "managedFields");
  return OPERATORS.filter(
    ({ manager, targets }) =>
      targets.has(kind) && entries.some((entry) => textAt(entry, "manager") === manager),
  );
}

/** Whether a resource's operator would work against a deletion in the foreground. */
export function isDeletionIgnored(id: ObjectId): boolean {
  return OPERATORS.some(({ kind, ignoresDeletion }) => ignoresDeletion && kind === kindKey(id));
}

/** The objects that the operator may edit for one of its resources. */
export function findOperatorTargets(
  { targets, suffixes = [] }: Operator,
  { id, body }: { readonly id: ObjectId; readonly body: JsonObject },
): readonly ObjectId[] {
  function namesAt(field: string): readonly string[] {
    return findFieldValues(body, field).values.flatMap(
      ({ value }) => textAt(value) || textAt(value, "name") || [],
    );
  }
  return [...targets].flatMap(([kind, { fields, defaultField, crossesNamespaces }]) => {
    const named = fields.flatMap(namesAt);
    const names = named.length === 0 && defaultField !== undefined ? namesAt(defaultField) : named;
    return names.flatMap((text) => {
      const [name = "", namespace = id.namespace] = crossesNamespaces ? text.split(".") : [text];
      return ["", ...suffixes].map((suffix) => ({
        ...parseKind(kind),
        namespace,
        name: `${name}${suffix}`,
      }));
    });
  });
}

/** Whether an operator alone set this annotation, to protect the fields that it takes over. */
export function isOperatorMark(live: JsonObject, key: string): boolean {
  const owners = listAt(live, "metadata", "managedFields").filter(
    (entry) => valueAt(entry, "fieldsV1", "f:metadata", "f:annotations", `f:${key}`) !== undefined,
  );
  const ownerKinds = listAt(live, "metadata", "ownerReferences").map((each) =>
    textAt(each, "kind"),
  );
  return findOperators(live).some(
    ({ kind, manager, marks, targets }) =>
      marks?.includes(key) === true &&
      targets.get(kindKey(idOf(live)))?.takesOver !== undefined &&
      // On an object that it created, the operator also removes the labels of others.
      !ownerKinds.includes(parseKind(kind).kind) &&
      owners.length > 0 &&
      owners.every((entry) => textAt(entry, "manager") === manager),
  );
}
