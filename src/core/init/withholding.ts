import { mustWithhold } from "../config/withheld/free-text.ts";
import { mapScalars, referenceTo } from "../config/withheld/references.ts";
import type { DisclosureRule } from "../drift/disclosure/rule.ts";
import {
  type Json,
  type JsonObject,
  objectAt,
  type PathSegment,
  textAt,
  valueAt,
} from "../model/object/json.ts";

/** Takes the values that are not known to be harmless out of the sections of a new configuration. */
export class Withholding {
  readonly #values = new Map<string, string | number>();
  readonly #rule: DisclosureRule;

  constructor(rule: DisclosureRule) {
    this.#rule = rule;
  }

  /** The content of the `withheldValuesFile`; `undefined` if it needs none. */
  get fileText(): string | undefined {
    const values = Object.fromEntries(this.#values);
    return this.#values.size === 0 ? undefined : `${JSON.stringify(values, undefined, 2)}\n`;
  }

  /** The section with a reference in place of each such value. @param prefix Starts their names. */
  apply(section: JsonObject, prefix: string): JsonObject {
    const result = mapScalars(section, (value, path) => {
      if (!mustWithhold(value, path, this.#rule)) return value;
      const stem = `${prefix}:${describePath(section, path)}`;
      let name = stem;
      for (let count = 2; this.#values.has(name); count += 1) name = `${stem}~${count}`;
      this.#values.set(name, value);
      return referenceTo(name);
    });
    return objectAt(result) ?? {};
  }
}

/**
 * Items go by their names where they have one. The agent may see a new configuration before the new values, and
 * must not give one root the password of another.
 */
function describePath(section: JsonObject, path: readonly PathSegment[]): string {
  const steps = path.map((step, index) => {
    const at = path.slice(0, index + 1);
    return (typeof step === "number" && describeItem(valueAt(section, ...at), at)) || step;
  });
  return steps.join(".").replace(/^children\.roots\./, "");
}

function describeItem(item: Json | undefined, path: readonly PathSegment[]): string {
  const keys = path.at(-2) === "roots" ? ["kind", "namespace", "name"] : ["name"];
  return keys
    .flatMap((key) => {
      const text = textAt(item, key);
      return text === undefined || mustWithhold(text, [...path, key]) ? [] : text;
    })
    .join("/");
}
