import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, notSupported, required } from "../../base/field-error.ts";
import { schemaOfValue } from "../crd-schema.ts";
import { childPath, type Schema } from "../schema.ts";
import { checkNumber, checkText, checkType } from "./scalar-checks.ts";

/** Validates a value recursively. `path` looks like `spec.ports[0]`, and is empty at the root. */
export function checkValue(value: Json, schema: Schema, path: string): Checked {
  const type = checkType(value, schema, path);
  const choice = checkEnum(value, schema, path);
  if (value === null) return { errors: [...type, ...choice], matches: 1 };
  const branches = checkBranches(schema.rules, path, (branch) =>
    checkValue(value, schemaOfValue(branch), path),
  );
  const inner = checkInner(value, schema, path);
  const hasType = schema.type === "any" ? 0 : 1;
  return {
    errors: [
      ...type,
      ...branches.errors,
      ...(isJsonObject(value) ? [] : inner.errors),
      ...choice,
      ...(isJsonObject(value) ? inner.errors : []),
    ],
    matches: hasType + (type.length === 0 ? 1 : 0) + branches.matches + inner.matches,
  };
}

function checkEnum(value: Json, { rules }: Schema, path: string): readonly FieldError[] {
  const allowed = listAt(rules, "enum");
  if (allowed.length === 0 || allowed.some((each) => isJsonEqual(each, value))) return [];
  const supported = allowed.map((each) => (typeof each === "string" ? each : JSON.stringify(each)));
  return [notSupported(path, value, supported)];
}

function checkInner(value: Json, schema: Schema, path: string): Checked {
  if (typeof value === "string") return { errors: checkText(value, schema, path), matches: 0 };
  if (typeof value === "number") return { errors: checkNumber(value, schema, path), matches: 0 };
  if (isJsonList(value)) return checkList(value, schema, path);
  return isJsonObject(value) ? checkObject(value, schema, path) : { errors: [], matches: 0 };
}

function checkList(list: readonly Json[], { items, rules }: Schema, path: string): Checked {
  const checked = list.map((item, index) =>
    items === undefined ? NOTHING_CHECKED : checkValue(item, items, `${path}[${index}]`),
  );
  const min = numberAt(rules, "minItems") ?? 0;
  const max = numberAt(rules, "maxItems") ?? Number.POSITIVE_INFINITY;
  return joined([
    ...checked,
    tooFew(list.length < min, { path, size: list.length, least: min, of: "items" }),
    tooMany(list.length > max, { path, size: list.length, most: max }),
  ]);
}

function checkObject(object: JsonObject, schema: Schema, path: string): Checked {
  const { rules, properties } = schema;
  const size = Object.keys(object).length;
  const min = numberAt(rules, "minProperties") ?? 0;
  const max = numberAt(rules, "maxProperties") ?? Number.POSITIVE_INFINITY;
  const missing = schema.required.filter((name) => !Object.hasOwn(object, name));
  return joined([
    tooFew(size < min, { path, size, least: min, of: "properties" }),
    tooMany(size > max, { path, size, most: max }),
    ...Object.entries(object).map(([name, value]) =>
      properties.has(name) || schema.values === undefined
        ? NOTHING_CHECKED
        : checkValue(value, schema.values, childPath(path, name)),
    ),
    ...[...properties].map(([name, field]) => {
      const value = Object.hasOwn(object, name) ? object[name] : undefined;
      return value === undefined
        ? NOTHING_CHECKED
        : checkProperty(value, field, childPath(path, name));
    }),
    { errors: missing.map((name) => required(childPath(path, name))), matches: 0 },
  ]);
}

/**
 * Validates a declared property. Metadata was decoded as a built-in type, so only the CRD's extra
 * constraints on names apply to it.
 */
function checkProperty(value: Json, field: Schema, path: string): Checked {
  if (field.go === undefined) return checkValue(value, field, path);
  if (!isJsonObject(value)) return NOTHING_CHECKED;
  return joined(
    [...field.properties].map(([name, inner]) => {
      const own = value[name];
      const hasRules = Object.keys(inner.rules).length > 0;
      if (own === undefined || !hasRules) return NOTHING_CHECKED;
      return checkValue(own, { ...inner, properties: new Map() }, childPath(path, name));
    }),
  );
}

function joined(parts: readonly Checked[]): Checked {
  return {
    errors: parts.flatMap((part) => part.errors),
    matches: parts.reduce((sum, part) => sum + part.matches, 0),
  };
}

function tooFew(
  applies: boolean,
  { path, size, least: min, of }: { path: string; size: number; least: number; of: string },
): Checked {
  const detail = `${path} in body should have at least ${min} ${of}`;
  return applies ? { errors: [invalid(path, size, detail)], matches: 0 } : NOTHING_CHECKED;
}

function tooMany(
  applies: boolean,
  { path, size, most: max }: { path: string; size: number; most: number },
): Checked {
  const detail = `must have at most ${max} items`;
  return applies
    ? { errors: [{ kind: "too-many", field: path, value: size, detail }], matches: 0 }
    : NOTHING_CHECKED;
}

interface Checked {
  readonly errors: readonly FieldError[];
  /**
   * The number of checks that ran. If all branches fail, the real server reports the branch with
   * the most.
   */
  readonly matches: number;
}

const NOTHING_CHECKED: Checked = { errors: [], matches: 0 };

/**
 * Checks `anyOf`, `oneOf`, `allOf` and `not`, in this order. `check` validates the value against
 * one branch.
 */
function checkBranches(
  rules: JsonObject,
  path: string,
  check: (branch: JsonObject) => Checked,
): Checked {
  const parts = [
    checkAnyOf(branchesOf(rules, "anyOf").map(check), path),
    checkOneOf(branchesOf(rules, "oneOf").map(check), path),
    checkAllOf(branchesOf(rules, "allOf").map(check), path),
  ];
  const not = objectAt(rules, "not");
  const violatesNot = not !== undefined && check(not).errors.length === 0;
  return {
    errors: [
      ...parts.flatMap((part) => part.errors),
      ...(violatesNot ? [schemaError(path, "must not validate the schema (not)")] : []),
    ],
    matches: parts.reduce((sum, part) => sum + part.matches, 0),
  };
}

function branchesOf(rules: JsonObject, keyword: string): readonly JsonObject[] {
  return listAt(rules, keyword).filter(isJsonObject);
}

function checkAnyOf(branches: readonly Checked[], path: string): Checked {
  const passed = branches.find(isPassed);
  if (branches.length === 0 || passed !== undefined) return passed ?? NOTHING_CHECKED;
  return withBest(branches, schemaError(path, "must validate at least one schema (anyOf)"));
}

function checkOneOf(branches: readonly Checked[], path: string): Checked {
  const passed = branches.filter(isPassed);
  if (branches.length === 0 || passed.length === 1) return passed[0] ?? NOTHING_CHECKED;
  const text = "must validate one and only one schema (oneOf).";
  if (passed.length === 0) return withBest(branches, schemaError(path, `${text} Found none valid`));
  const detail = `${text} Found ${passed.length} valid alternatives`;
  return { errors: [schemaError(path, detail)], matches: 0 };
}

function checkAllOf(branches: readonly Checked[], path: string): Checked {
  const passed = branches.filter(isPassed);
  const none = passed.length === 0 ? ". None validated" : "";
  const detail = `must validate all the schemas (allOf)${none}`;
  const isWhole = passed.length === branches.length;
  return {
    errors: [
      ...branches.flatMap((branch) => branch.errors),
      ...(isWhole ? [] : [schemaError(path, detail)]),
    ],
    matches: branches.reduce((sum, branch) => sum + branch.matches, 0),
  };
}

/** Adds the errors of the branch with the most checks. The first wins a tie. */
function withBest(branches: readonly Checked[], own: FieldError): Checked {
  const best = branches.reduce((found, branch) =>
    branch.matches > found.matches ? branch : found,
  );
  return { errors: [own, ...best.errors], matches: best.matches };
}

function isPassed(branch: Checked): boolean {
  return branch.errors.length === 0;
}

/** An error of `anyOf`, `oneOf`, `allOf` or `not`, which has its path only in the message. */
function schemaError(path: string, text: string): FieldError {
  return invalid("<nil>", "", `"${path}" ${text}`);
}
