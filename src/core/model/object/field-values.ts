import { isJsonList, isJsonObject, type Json, valueAt } from "./json.ts";

/** A value with its path, such as `spec.remoteClusters[0].elasticsearchRef`. */
export interface FieldValue {
  readonly path: string;
  readonly value: Json;
}

export interface FieldValues {
  readonly values: readonly FieldValue[];
  /** The paths at which the object has another type than the field path expects. */
  readonly typeMismatches: readonly {
    readonly path: string;
    readonly expected: "a list" | "an object";
  }[];
}

/**
 * Finds all values at a dotted path, in which `name[]` steps into every item of a list. Absent and
 * null values are skipped. The last step can be a quoted key:
 * `metadata.labels["example.org/cluster"]`.
 */
export function findFieldValues(body: Json, fieldPath: string): FieldValues {
  let found: FieldValues = { values: [{ path: "", value: body }], typeMismatches: [] };
  const [dottedPath = "", quotedKey] = fieldPath.split(/\["|"\]/);
  for (const part of [...dottedPath.split("."), ...(quotedKey === undefined ? [] : [quotedKey])]) {
    const isList = part.endsWith("[]");
    const name = isList ? part.slice(0, -2) : part;
    found = applyStep(found, (from) =>
      isList ? itemsOf(stepInto(from, name)) : stepInto(from, name),
    );
  }
  return found;
}

function applyStep(before: FieldValues, step: (from: FieldValue) => FieldValues): FieldValues {
  const steps = before.values.map(step);
  return {
    values: steps.flatMap(({ values }) => values),
    typeMismatches: [
      ...before.typeMismatches,
      ...steps.flatMap(({ typeMismatches }) => typeMismatches),
    ],
  };
}

function stepInto({ path, value }: FieldValue, name: string): FieldValues {
  if (!isJsonObject(value)) {
    return { values: [], typeMismatches: [{ path, expected: "an object" }] };
  }
  const inner = valueAt(value, name);
  const innerPath = path === "" ? name : `${path}.${name}`;
  const isPresent = inner !== undefined && inner !== null;
  return { values: isPresent ? [{ path: innerPath, value: inner }] : [], typeMismatches: [] };
}

function itemsOf(list: FieldValues): FieldValues {
  return applyStep(list, ({ path, value }) => {
    if (!isJsonList(value)) return { values: [], typeMismatches: [{ path, expected: "a list" }] };
    const items = value.map((item, index) => ({ path: `${path}[${index}]`, value: item }));
    return { values: items.filter((item) => item.value !== null), typeMismatches: [] };
  });
}
