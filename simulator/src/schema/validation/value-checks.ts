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
import { fromOpenApiSchema } from "../crd-schema.ts";
import { childPath, type Schema } from "../schema.ts";
import { checkNumber, checkString, checkType } from "./scalar-checks.ts";

/** Validates a value recursively. `path` looks like `spec.ports[0]`, and is empty at the root. */
export function checkValue(value: Json, schema: Schema, path: string): CheckResult {
  const typeErrors = checkType(value, schema, path);
  const enumErrors = checkEnum(value, schema, path);
  if (value === null) return { errors: [...typeErrors, ...enumErrors], checkCount: 1 };
  const branches = checkBranches(schema.rules, path, (branch) =>
    checkValue(value, fromOpenApiSchema(branch), path),
  );
  const contentResult = checkByType(value, schema, path);
  const typeCheckCount = schema.type === "any" ? 0 : 1;
  return {
    // The real server reports an object's errors after the enum error, and other values' before it.
    errors: [
      ...typeErrors,
      ...branches.errors,
      ...(isJsonObject(value) ? [] : contentResult.errors),
      ...enumErrors,
      ...(isJsonObject(value) ? contentResult.errors : []),
    ],
    checkCount:
      typeCheckCount +
      (typeErrors.length === 0 ? 1 : 0) +
      branches.checkCount +
      contentResult.checkCount,
  };
}

function checkEnum(value: Json, { rules }: Schema, path: string): readonly FieldError[] {
  const allowed = listAt(rules, "enum");
  if (allowed.length === 0 || allowed.some((each) => isJsonEqual(each, value))) return [];
  const supported = allowed.map((each) => (typeof each === "string" ? each : JSON.stringify(each)));
  return [notSupported(path, value, supported)];
}

function checkByType(value: Json, schema: Schema, path: string): CheckResult {
  if (typeof value === "string") return { errors: checkString(value, schema, path), checkCount: 0 };
  if (typeof value === "number") return { errors: checkNumber(value, schema, path), checkCount: 0 };
  if (isJsonList(value)) return checkList(value, schema, path);
  return isJsonObject(value) ? checkObject(value, schema, path) : { errors: [], checkCount: 0 };
}

function checkList(list: readonly Json[], { items, rules }: Schema, path: string): CheckResult {
  const itemResults = list.map((item, index) =>
    items === undefined ? NOTHING_CHECKED : checkValue(item, items, `${path}[${index}]`),
  );
  const min = numberAt(rules, "minItems") ?? 0;
  const max = numberAt(rules, "maxItems") ?? Number.POSITIVE_INFINITY;
  return mergeResults([
    ...itemResults,
    tooFewResult(list.length < min, { path, size: list.length, min, noun: "items" }),
    tooManyResult(list.length > max, { path, size: list.length, max }),
  ]);
}

function checkObject(object: JsonObject, schema: Schema, path: string): CheckResult {
  const { rules, properties } = schema;
  const size = Object.keys(object).length;
  const min = numberAt(rules, "minProperties") ?? 0;
  const max = numberAt(rules, "maxProperties") ?? Number.POSITIVE_INFINITY;
  const missingFields = schema.required.filter((name) => !Object.hasOwn(object, name));
  return mergeResults([
    tooFewResult(size < min, { path, size, min, noun: "properties" }),
    tooManyResult(size > max, { path, size, max }),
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
    { errors: missingFields.map((name) => required(childPath(path, name))), checkCount: 0 },
  ]);
}

/**
 * Validates a declared property. Only `metadata` has a built-in type (`field.go`). The decoder has
 * already checked it, so only the CRD's extra constraints on `name` and `generateName` are checked.
 */
function checkProperty(value: Json, field: Schema, path: string): CheckResult {
  if (field.go === undefined) return checkValue(value, field, path);
  if (!isJsonObject(value)) return NOTHING_CHECKED;
  return mergeResults(
    [...field.properties].map(([name, metadataSchema]) => {
      const metadataValue = value[name];
      const hasRules = Object.keys(metadataSchema.rules).length > 0;
      if (metadataValue === undefined || !hasRules) return NOTHING_CHECKED;
      return checkValue(
        metadataValue,
        { ...metadataSchema, properties: new Map() },
        childPath(path, name),
      );
    }),
  );
}

function mergeResults(parts: readonly CheckResult[]): CheckResult {
  return {
    errors: parts.flatMap((part) => part.errors),
    checkCount: parts.reduce((sum, part) => sum + part.checkCount, 0),
  };
}

function tooFewResult(
  isViolated: boolean,
  { path, size, min, noun }: { path: string; size: number; min: number; noun: string },
): CheckResult {
  const detail = `${path} in body should have at least ${min} ${noun}`;
  return isViolated ? { errors: [invalid(path, size, detail)], checkCount: 0 } : NOTHING_CHECKED;
}

function tooManyResult(
  isViolated: boolean,
  { path, size, max }: { path: string; size: number; max: number },
): CheckResult {
  const detail = `must have at most ${max} items`;
  return isViolated
    ? { errors: [{ kind: "too-many", field: path, value: size, detail }], checkCount: 0 }
    : NOTHING_CHECKED;
}

interface CheckResult {
  readonly errors: readonly FieldError[];
  /**
   * The number of checks that ran. If every branch of an `anyOf` or `oneOf` fails, the real server
   * reports the errors of the branch with the most checks.
   */
  readonly checkCount: number;
}

const NOTHING_CHECKED: CheckResult = { errors: [], checkCount: 0 };

/**
 * Checks `anyOf`, `oneOf`, `allOf` and `not`, in this order. `check` validates the value against
 * one branch.
 */
function checkBranches(
  rules: JsonObject,
  path: string,
  check: (branch: JsonObject) => CheckResult,
): CheckResult {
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
    checkCount: parts.reduce((sum, part) => sum + part.checkCount, 0),
  };
}

function branchesOf(rules: JsonObject, keyword: string): readonly JsonObject[] {
  return listAt(rules, keyword).filter(isJsonObject);
}

function checkAnyOf(branches: readonly CheckResult[], path: string): CheckResult {
  const passedBranch = branches.find(hasPassed);
  if (branches.length === 0 || passedBranch !== undefined) return passedBranch ?? NOTHING_CHECKED;
  return withBestBranch(branches, schemaError(path, "must validate at least one schema (anyOf)"));
}

function checkOneOf(branches: readonly CheckResult[], path: string): CheckResult {
  const passedBranches = branches.filter(hasPassed);
  if (branches.length === 0 || passedBranches.length === 1) {
    return passedBranches[0] ?? NOTHING_CHECKED;
  }
  const text = "must validate one and only one schema (oneOf).";
  if (passedBranches.length === 0) {
    return withBestBranch(branches, schemaError(path, `${text} Found none valid`));
  }
  const detail = `${text} Found ${passedBranches.length} valid alternatives`;
  return { errors: [schemaError(path, detail)], checkCount: 0 };
}

function checkAllOf(branches: readonly CheckResult[], path: string): CheckResult {
  const passedBranches = branches.filter(hasPassed);
  const noneSuffix = passedBranches.length === 0 ? ". None validated" : "";
  const detail = `must validate all the schemas (allOf)${noneSuffix}`;
  const allPassed = passedBranches.length === branches.length;
  return {
    errors: [
      ...branches.flatMap((branch) => branch.errors),
      ...(allPassed ? [] : [schemaError(path, detail)]),
    ],
    checkCount: branches.reduce((sum, branch) => sum + branch.checkCount, 0),
  };
}

/**
 * The result when no branch passed: `combinatorError`, followed by the errors of the branch with the
 * most checks. The earlier branch wins a tie.
 */
function withBestBranch(
  branches: readonly CheckResult[],
  combinatorError: FieldError,
): CheckResult {
  const best = branches.reduce((bestSoFar, branch) =>
    branch.checkCount > bestSoFar.checkCount ? branch : bestSoFar,
  );
  return { errors: [combinatorError, ...best.errors], checkCount: best.checkCount };
}

function hasPassed(branch: CheckResult): boolean {
  return branch.errors.length === 0;
}

/**
 * An error of `anyOf`, `oneOf`, `allOf` or `not`. The real server gives it the field `<nil>`, and puts
 * the path in the message.
 */
function schemaError(path: string, text: string): FieldError {
  return invalid("<nil>", "", `"${path}" ${text}`);
}
