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
  const values: FieldValue[] = [{ path: "", value: body }];
  const typeMismatches: FieldValues["typeMismatches"][number][] = [];
  const [dottedPath = "", quotedKey] = fieldPath.split(/\["|"\]/);
  for (const part of [...dottedPath.split("."), ...(quotedKey === undefined ? [] : [quotedKey])]) {
    const name = part.replace(/\[\]$/, "");
    for (const { path, value } of values.splice(0)) {
      const innerPath = path === "" ? name : `${path}.${name}`;
      const inner = valueAt(value, name) ?? null;
      if (!isJsonObject(value)) typeMismatches.push({ path, expected: "an object" });
      else if (inner === null) continue;
      else if (name === part) values.push({ path: innerPath, value: inner });
      else if (!isJsonList(inner)) typeMismatches.push({ path: innerPath, expected: "a list" });
      else {
        for (const [index, item] of inner.entries()) {
          if (item !== null) values.push({ path: `${innerPath}[${index}]`, value: item });
        }
      }
    }
  }
  return { values, typeMismatches };
}
