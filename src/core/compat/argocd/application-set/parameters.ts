import type { z } from "zod";
import { parseShortYaml } from "../../../manifests/yaml/parser.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  valueAt,
} from "../../../model/object/json.ts";

/** What a generator yields for one Application. Without Go templates, the keys are dotted paths. */
export type Parameters = JsonObject;

/** An ApplicationSet that cannot yield its Applications. The caller adds its location. */
export class GeneratorError extends Error {
  override readonly name = "GeneratorError";
  readonly expected: string;

  constructor(what: string, expected: string) {
    super(what);
    this.expected = expected;
  }
}

/** An error that is no single element's fault, such as a limit of the whole set. */
export class WholeSetError extends GeneratorError {}

/**
 * Maps elements, and leaves out those that fail.
 * @param errors Gets their errors, in the order of the elements.
 */
export async function mapSoundElements<Element, Result>(
  elements: readonly Element[],
  errors: GeneratorError[],
  map: (element: Element) => Result | Promise<Result>,
): Promise<readonly Result[]> {
  const results = await Promise.all(
    elements.map(async (each) => {
      try {
        return { value: await map(each) };
      } catch (error) {
        if (!(error instanceof GeneratorError) || error instanceof WholeSetError) throw error;
        return { error };
      }
    }),
  );
  errors.push(...results.flatMap(({ error }) => error ?? []));
  return results.flatMap((each) => (each.error === undefined ? [each.value] : []));
}

/** Validates a value against a schema, or throws a `GeneratorError` that names `path`. */
export function validateOrThrow<Value>(
  schema: z.ZodType<Value>,
  value: Json | undefined,
  path: string,
): Value {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  const field = [path, ...(issue?.path ?? [])].join(".");
  throw new GeneratorError(
    `${field} is invalid: ${issue?.message.replace("received undefined", "but it is missing")}`,
    "a value that Argo CD accepts",
  );
}

/** The first document of a text; `null` if it has none. */
export function readYaml(text: string, subject: string): Json {
  const [document] = parseShortYaml(text, 1);
  // Argo CD takes the last value of a repeated key.
  const problem = document?.problems.find(
    ({ isHarmless, repeatedKey }) => isHarmless !== true && repeatedKey === undefined,
  );
  if (problem === undefined) return document?.value ?? null;
  throw new GeneratorError(
    `${subject} is invalid in line ${problem.line}: ${problem.what}`,
    "YAML or JSON",
  );
}

/** Converts text to a valid object name, like Argo CD's `SanitizeName`. */
export function normalizeName(name: string): string {
  return name
    .toLowerCase()
    .replaceAll(/[^-a-z\d.]/gu, "-")
    .slice(0, 253)
    .replaceAll(/^[-.]+|[-.]+$/g, "");
}

/** Converts nested values to strings by dotted path: `{a: [1]}` becomes `{"a.0": "1"}`. */
export function flatten(parameters: JsonObject): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(parameters).flatMap(([key, value]) => scalarsOf(value, key)),
  );
}

function scalarsOf(value: Json, path: string): readonly (readonly [string, string])[] {
  if (!isJsonObject(value) && !isJsonList(value)) return [[path, formatScalar(value)]];
  return Object.entries(value).flatMap(([key, member]) => scalarsOf(member, `${path}.${key}`));
}

/**
 * Formats a scalar like Go's `%v`. Argo CD parses every number as a float, so large ones get an
 * exponent.
 */
function formatScalar(value: string | number | boolean | null): string {
  if (typeof value !== "number") return String(value ?? "<nil>");
  const magnitude = Math.abs(value);
  const isPlain = magnitude === 0 || (magnitude >= 1e-4 && magnitude < 1e6);
  return isPlain ? String(value) : value.toExponential().replace(/(?<=e[+-])\d$/, "0$&");
}

/**
 * Merges mappings at every depth. For each list or scalar in `override`, `choose` returns the value
 * to use, or `undefined` to drop the key.
 */
export function mergeDeeply(
  base: JsonObject,
  override: JsonObject,
  choose: (value: Json, baseValue: Json | undefined) => Json | undefined = (value) => value,
): JsonObject {
  const entries = Object.keys({ ...base, ...override }).flatMap((key) => {
    const [old, value] = [valueAt(base, key), valueAt(override, key)];
    let merged = old;
    if (isJsonObject(value)) merged = mergeDeeply(isJsonObject(old) ? old : {}, value, choose);
    else if (value !== undefined) merged = choose(value, old);
    return merged === undefined ? [] : [[key, merged] as const];
  });
  return Object.fromEntries(entries);
}
