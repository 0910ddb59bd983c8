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

/** One field of an entry of `secrets.references`. */
interface ReferenceField {
  readonly field: string;
  readonly target: string;
  readonly namespace?: string | undefined;
  readonly annotation?: string | undefined;
}

/**
 * Matches a valid object name. Any other value, such as an inline password or a template, is not a
 * reference.
 */
const OBJECT_NAME = /^[a-z0-9][a-z0-9.-]{0,252}$/;

/**
 * The objects named by the fields that match a pattern. `*Suffix` matches the end of a field name and `**` any number
 * of levels; lists are searched item by item. A field holds a name, or an object with `name` or `secretName`, and
 * optionally `namespace` and `kind` or `type`. Other values are ignored, because validating them is the CRD's job.
 */
export function findFieldReferences(
  { id, body }: { readonly id: ObjectId; readonly body: JsonObject },
  { field, target, namespace: defaultNamespace = id.namespace }: ReferenceField,
): readonly FieldReference[] {
  const kind = target === "ConfigMap" ? "ConfigMap" : "Secret";
  const steps = field.replaceAll("[]", "").split(".");
  return findMatches({ path: "", value: body }, steps).flatMap(({ path, value }) => {
    const name = textAt(value) ?? textAt(value, "name") ?? textAt(value, "secretName") ?? "";
    const explicitNamespace = textAt(value, "namespace") ?? "";
    const namespace = explicitNamespace === "" ? defaultNamespace : explicitNamespace;
    const type = ["Secret", "ConfigMap"].find((each) => each === textAt(value, "type"));
    const isOfKind = (textAt(value, "kind") ?? type ?? kind) === kind;
    return isOfKind && namespace !== "" && OBJECT_NAME.test(name)
      ? [{ id: { group: "", kind, namespace, name }, location: path.slice(1) }]
      : [];
  });
}

/** Whether a Secret or ConfigMap has the annotation that the entry requires, if any. */
export function acceptsTarget({ annotation }: ReferenceField, target: JsonObject = {}): boolean {
  return annotation === undefined || annotationOf(target, annotation) !== undefined;
}

function findMatches(from: FieldValue, steps: readonly string[]): readonly FieldValue[] {
  const { path, value } = from;
  if (isJsonList(value)) {
    return value.flatMap((item, index) =>
      findMatches({ path: `${path}[${index}]`, value: item }, steps),
    );
  }
  const [step] = steps;
  if (step === undefined) return [from];
  if (!isJsonObject(value)) return [];
  const isAnyDepth = step === "**";
  const remainingSteps = steps.slice(1);
  const childMatches = Object.entries(value)
    .filter(
      ([key]) => isAnyDepth || (step.startsWith("*") ? key.endsWith(step.slice(1)) : key === step),
    )
    .flatMap(([key, member]) =>
      findMatches({ path: `${path}.${key}`, value: member }, isAnyDepth ? steps : remainingSteps),
    );
  return isAnyDepth ? [...findMatches(from, remainingSteps), ...childMatches] : childMatches;
}
