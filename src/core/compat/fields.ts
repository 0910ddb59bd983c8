import { inConfiguration, type Problem } from "../model/base/problem.ts";
import { suggestKey } from "../model/base/spelling.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  type PathSegment,
} from "../model/object/json.ts";
import type { ObjectId } from "../model/object/object-id.ts";

/** What Lockstep does with a field of a Flux or Argo CD object. */
export interface FieldRule {
  /**
   * - `honoured`: it has the effect that it has in the tool.
   * - `no-effect`: it cannot change the result here.
   * - `warns`: it is ignored with a warning.
   * - `unsupported`: it is an error for the child, unless `children.accept` lists the field.
   */
  readonly status: "honoured" | "no-effect" | "warns" | "unsupported";
  /** For the manual and messages: the stack key that the field maps to, or why there is none. */
  readonly note?: string;
  /** The accepted values. Any other is unsupported, or only warns if `status` is `warns`. */
  readonly values?: readonly Json[];
  /** For an honoured field: whether it is supported, given the rest of `spec`. */
  readonly isSupportedIn?: (spec: JsonObject) => boolean;
  /** For an unsupported field: whether this `spec` needs only a warning. */
  readonly onlyWarnsIn?: (spec: JsonObject) => boolean;
  /** Set if the tool's current CRD does not have the field, but an older API version does. */
  readonly isOnlyInOlderVersions?: true;
  /** Set if only a release candidate of the tool has the field. */
  readonly isUnreleased?: true;
  /** Set if even an empty mapping, such as `verify: {}`, switches the feature on in the tool. */
  readonly countsWhenEmpty?: true;
}

/**
 * The rules for one kind, by dotted path without list indexes, such as `spec.chart.spec.verify`. A
 * rule covers everything below its path, unless there are rules for longer paths.
 */
export type FieldTable = Readonly<Record<string, FieldRule>>;

export function honoured(note?: string): FieldRule {
  return { status: "honoured", ...(note !== undefined && { note }) };
}

export function unsupported(note: string): FieldRule {
  return { status: "unsupported", note };
}

export function warns(note: string): FieldRule {
  return { status: "warns", note };
}

export function noEffect(note: string): FieldRule {
  return { status: "no-effect", note };
}

export const NO_EFFECT: FieldRule = { status: "no-effect" };

/**
 * The same rule for each of the space-separated `fields` below `path`. Other keys below `path` are
 * then reported as unknown, whereas one rule for `path` would cover them too.
 */
export function sameRuleFor(path: string, fields: string, rule = honoured()): FieldTable {
  return Object.fromEntries(fields.split(" ").map((field) => [`${path}.${field}`, rule]));
}

/** A field that is set, and that Lockstep does not honour. */
export interface FieldFinding {
  /** As in `children.accept`: `HelmRelease.spec.chart.spec.verify`. */
  readonly field: string;
  readonly steps: readonly PathSegment[];
  readonly status: "warns" | "unsupported" | "unknown";
  readonly note: string | undefined;
  /** The field's own file and line, if they are known. */
  readonly where?: string;
}

export function describeFinding({ field, status, note }: FieldFinding, id: ObjectId): string {
  const path = field.slice(field.indexOf(".") + 1);
  const verdict = { warns: "is ignored", unsupported: "is not supported", unknown: "is unknown" };
  const reason = note === undefined ? "" : `: ${note}`;
  return `${path} of ${id.kind} ${id.namespace}/${id.name} ${verdict[status]}${reason}`;
}

/** The error for a finding that `children.accept` does not list. */
export function problemOfFinding(finding: FieldFinding, id: ObjectId, where: string): Problem {
  return {
    where: finding.where ?? where,
    what: describeFinding(finding, id),
    ...inConfiguration(`the field to be removed, or ${finding.field} in children.accept`),
  };
}

/** Checks an object's `spec` against the table of its kind. */
export function checkFields(
  kind: string,
  body: JsonObject,
  table: FieldTable,
): readonly FieldFinding[] {
  const paths = Object.keys(table);
  const spec = objectAt(body, "spec") ?? {};
  function visit(
    value: Json,
    path: string,
    steps: readonly PathSegment[],
  ): readonly FieldFinding[] {
    const rule = Object.hasOwn(table, path) ? table[path] : undefined;
    const field = `${kind}.${path}`;
    if (paths.some((each) => each.startsWith(`${path}.`)) && !mustBeReported(value, rule, spec)) {
      if (isJsonList(value)) {
        return value.flatMap((item, index) => visit(item, path, [...steps, index]));
      }
      if (isJsonObject(value)) {
        return Object.entries(value).flatMap(([key, member]) =>
          visit(member, `${path}.${key}`, [...steps, key]),
        );
      }
    }
    if (rule === undefined) {
      const verdict = judgeUnlisted(value, path, paths);
      return verdict === undefined ? [] : [{ field, steps, ...verdict }];
    }
    if (!mustBeReported(value, rule, spec)) return [];
    const status =
      rule.status === "warns" || rule.onlyWarnsIn?.(spec) === true ? "warns" : "unsupported";
    return [{ field, steps, status, note: rule.note }];
  }
  return visit(body["spec"] ?? null, "spec", ["spec"]);
}

/** `false` and `{}` usually mean unset, so they hold nothing. But a new field may default to `true`. */
function judgeUnlisted(
  value: Json,
  path: string,
  paths: readonly string[],
): Pick<FieldFinding, "status" | "note"> | undefined {
  if (!isUnset(value)) return { status: "unknown", note: suggestField(path, paths) };
  const isSection = paths.some((each) => each.startsWith(`${path}.`));
  const mayBeSet = value === false || isJsonObject(value);
  return mayBeSet && !isSection
    ? { status: "warns", note: "Lockstep does not know it" }
    : undefined;
}

function suggestField(path: string, paths: readonly string[]): string | undefined {
  const prefix = path.slice(0, path.lastIndexOf(".") + 1);
  const siblings = paths.flatMap((each) =>
    each.startsWith(prefix) ? each.slice(prefix.length).split(".", 1) : [],
  );
  const suggestion = suggestKey(path.slice(prefix.length), siblings);
  return suggestion && `it resembles ${prefix}${suggestion}`;
}

function mustBeReported(value: Json, rule: FieldRule | undefined, spec: JsonObject): boolean {
  if (rule === undefined || rule.status === "no-effect") return false;
  if (isUnset(value) && !(rule.countsWhenEmpty === true && isJsonObject(value))) return false;
  const { values } = rule;
  if (values !== undefined) return ![value].flat().every((each) => values.includes(each));
  return rule.status !== "honoured" || rule.isSupportedIn?.(spec) === false;
}

/** Whether the value is null, false or empty, which the tools' Go types read as unset. */
function isUnset(value: Json): boolean {
  if (isJsonObject(value) || isJsonList(value)) return Object.keys(value).length === 0;
  return value === null || value === false || value === "";
}
