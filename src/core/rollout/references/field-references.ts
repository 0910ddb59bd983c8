import { type FieldValue } from "../../model/object/field-values.ts";
import { isJsonList, isJsonObject, type JsonObject, textAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { type ObjectId } from "../../model/object/object-id.ts";

/** A Secret or ConfigMap that a field of a custom resource names. */
export interface FieldReference {
  readonly id: ObjectId & { readonly kind: "Secret" | "ConfigMap" };
  /** The field: `spec.customPolicies[0].secretRef`. */
  readonly location: string;
}

/** One field pattern that `secrets.references` lists. */
interface ReferenceField {
  /** The pattern of the field's path. */
  readonly field: string;
  /** The kind that the field names: `Secret` or `ConfigMap`. */
  readonly target: string;
  /** The namespace for references that name none. Defaults to the custom resource's. */
  readonly namespace?: string | undefined;
  /** If set, only a Secret or ConfigMap with this annotation counts. */
  readonly annotation?: string | undefined;
}

/**
 * Matches a valid object name. Any other value, such as an inline password or a template, is not a
 * reference.
 */
const OBJECT_NAME = /^[a-z0-9][a-z0-9.-]{0,252}$/;

/**
 * Finds the references in the fields that match a pattern. `*Suffix` matches the end of a field
 * name, and `**` any number of levels. Lists are searched item by item.
 *
 * A reference is a name, or a map with `name` or `secretName`. The map may also give a `namespace`,
 * and a kind in `kind` or `type`. Other values are ignored: validating them is the CRD's job.
 */
export function findFieldReferences(
  { id, body }: { readonly id: ObjectId; readonly body: JsonObject },
  { field, target, namespace: defaultNamespace = id.namespace }: ReferenceField,
): readonly FieldReference[] {
  const kind = target === "ConfigMap" ? "ConfigMap" : "Secret";
  const steps = field.replaceAll("[]", "").split(".");
  return findMatches({ path: "", value: body }, steps).flatMap(({ path, value }) => {
    const name = textAt(value) ?? textAt(value, "name") ?? textAt(value, "secretName") ?? "";
    const namespace = textAt(value, "namespace") || defaultNamespace;
    const kindInTypeField = ["Secret", "ConfigMap"].find((each) => each === textAt(value, "type"));
    const isOfKind = (textAt(value, "kind") ?? kindInTypeField ?? kind) === kind;
    return isOfKind && namespace !== "" && OBJECT_NAME.test(name)
      ? [{ id: { group: "", kind, namespace, name }, location: path.slice(1) }]
      : [];
  });
}

/** Whether a Secret or ConfigMap has the annotation that the entry requires, if any. */
export function hasRequiredAnnotation(
  { annotation }: ReferenceField,
  secretOrConfigMap: JsonObject = {},
): boolean {
  return annotation === undefined || annotationOf(secretOrConfigMap, annotation) !== undefined;
}

function findMatches(current: FieldValue, steps: readonly string[]): readonly FieldValue[] {
  const { path, value } = current;
  if (isJsonList(value)) {
    return value.flatMap((item, index) =>
      findMatches({ path: `${path}[${index}]`, value: item }, steps),
    );
  }
  const [step] = steps;
  if (step === undefined) return [current];
  if (!isJsonObject(value)) return [];
  const isAnyDepth = step === "**";
  const remainingSteps = steps.slice(1);
  const childSteps = isAnyDepth ? steps : remainingSteps;
  const childMatches = Object.entries(value)
    .filter(
      ([key]) => isAnyDepth || (step.startsWith("*") ? key.endsWith(step.slice(1)) : key === step),
    )
    .flatMap(([key, child]) => findMatches({ path: `${path}.${key}`, value: child }, childSteps));
  return isAnyDepth ? [...findMatches(current, remainingSteps), ...childMatches] : childMatches;
}
