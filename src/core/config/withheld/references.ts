// The values that a configuration names as `withheld(<name>)`, and that are in its `withheldValuesFile`.

import type { Parsed, Problem } from "../../model/base/problem.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  type PathSegment,
  parseJson,
  textAt,
} from "../../model/object/json.ts";
import { type LocatedYaml, parseLocatedYaml } from "../parsing/locations.ts";

const WITHHELD_FILE_KEY = "withheldValuesFile";

const REFERENCE = /^withheld\((.+)\)$/s;

export function referenceTo(name: string): string {
  return `withheld(${name})`;
}

export interface WithheldFile {
  readonly path: string;
  /** The value is `undefined` if the file does not exist. */
  readonly text: Parsed<string | undefined>;
}

/** A value that has replaced its reference. */
interface WithheldValue {
  readonly path: readonly PathSegment[];
  readonly value: string | number;
}

/** The `withheldValuesFile` of a configuration, as it is written. */
export function findWithheldFile(text: string): string | undefined {
  const yaml = text.includes(WITHHELD_FILE_KEY) ? parseLocatedYaml(text, "") : undefined;
  return yaml?.ok ? textAt(yaml.value.json, WITHHELD_FILE_KEY) : undefined;
}

/** A copy of a document, in which `replace` has seen each string and number. */
export function mapScalars(
  value: Json,
  replace: (scalar: string | number, path: readonly PathSegment[]) => Json,
  path: readonly PathSegment[] = [],
): Json {
  if (typeof value === "string" || typeof value === "number") return replace(value, path);
  if (isJsonList(value)) {
    return value.map((each, index) => mapScalars(each, replace, [...path, index]));
  }
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, mapScalars(each, replace, [...path, key])]),
  );
}

/**
 * Puts each value in place of its reference, so that all else sees the same configuration as with the values inline.
 * Errors quote no value.
 * @param file Absent if the configuration names none.
 */
export function resolveWithheld(
  yaml: LocatedYaml,
  file: WithheldFile | undefined,
): Parsed<{ readonly json: Json; readonly withheld: readonly WithheldValue[] }> {
  const values: Parsed<JsonObject> = file ? parseValues(file) : { ok: true, value: {} };
  if (!values.ok) return values;
  const withheld: WithheldValue[] = [];
  const problems: Problem[] = [];
  const json = mapScalars(yaml.json, (scalar, path) => {
    const name = REFERENCE.exec(String(scalar))?.[1];
    if (name === undefined) return scalar;
    const value = values.value[name];
    if (typeof value === "string" || typeof value === "number") {
      withheld.push({ path, value });
      return value;
    }
    problems.push({
      where: yaml.valueLocation(path),
      what: `the withheld value ${JSON.stringify(name)} is missing`,
      expected: file ? `a string or a number of that name in ${file.path}` : WITHHELD_FILE_KEY,
    });
    return scalar;
  });
  return problems.length > 0 ? { ok: false, problems } : { ok: true, value: { json, withheld } };
}

/** The file is JSON, because truncated YAML is often valid, and would give half a password. */
function parseValues({ path, text }: WithheldFile): Parsed<JsonObject> {
  function refuse(fault: string): Parsed<never> {
    const what = `the ${WITHHELD_FILE_KEY} ${fault}`;
    const expected =
      "the JSON object that lockstep init wrote; the agent's credentials Secret has a copy";
    return { ok: false, problems: [{ where: path, what, expected }] };
  }
  if (!text.ok) return refuse(`cannot be read: ${text.problems[0]?.what}`);
  if (text.value === undefined) return refuse("does not exist");
  const json = parseJson(text.value);
  return isJsonObject(json) ? { ok: true, value: json } : refuse("is damaged");
}
