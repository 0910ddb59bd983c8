import { CATALOGUE } from "../catalogue/catalogue.ts";
import type { Expression } from "../catalogue/expression/expression.ts";
import { compileExpression, kindPatternsOf } from "../catalogue/schema/entries.ts";
import type { HealthEntry } from "../catalogue/schema/integration.ts";
import { once } from "../model/base/memoize.ts";
import type { JsonObject } from "../model/object/json.ts";
import { isBuiltInKind } from "../model/object/kind-family.ts";
import { idOf } from "../model/object/live-object.ts";
import { kindKey } from "../model/object/object-id.ts";

/** Flux's health check expressions. */
export interface CelRule {
  readonly current: string;
  readonly inProgress?: string | undefined;
  readonly failed?: string | undefined;
}

/** The health rule of one kind, from the configuration or the catalogue. */
export interface HealthRule {
  /**
   * Must be true for the object to be ready. A custom kind without a configured `ready` or `cel`
   * uses the catalogue's `ready`, or else the status conventions.
   */
  readonly ready?: Expression | undefined;
  /** While true, the object is not ready, regardless of `ready`. */
  readonly progressing?: Expression | undefined;
  /** If true, the object counts as stalled immediately. */
  readonly failed?: Expression | undefined;
  /**
   * CEL expressions. Like `ready`, they replace the catalogue's rule and the status conventions.
   */
  readonly cel?: CelRule | undefined;
  /** A script as Argo CD runs it. It replaces all other checks of the status, even for a built-in kind. */
  readonly lua?: string | undefined;
  /**
   * How `status.observedGeneration` is checked. By default it is required if the CRD declares the
   * field and the rule has no `cel` or `lua`.
   */
  readonly observedGeneration?: HealthEntry["observedGeneration"] | undefined;
  /** Whether a custom resource's own workloads and pods must be rolled out too (the default). */
  readonly workloads?: "required" | "ignored" | undefined;
}

/** The parts of a rule that the agent runs before it plans. */
export type Scripts = Pick<HealthRule, "cel" | "lua">;

export function hasScripts(rule: HealthRule | undefined): boolean {
  return (rule?.cel ?? rule?.lua) !== undefined;
}

/** Whether a rule says when an object is ready, and does not only add to what Lockstep knows. */
export function decidesReadiness(rule: HealthRule | undefined): boolean {
  return (rule?.ready ?? rule?.cel ?? rule?.lua) !== undefined;
}

/** Finds the rule for a `Kind.group`. */
export type HealthRules = Pick<ReadonlyMap<string, HealthRule>, "get" | "size">;

/**
 * Indexes the entries by kind. Entries without a health setting, such as one that only sets
 * `version`, are left out. In a lookup, the most specific kind pattern wins.
 */
export function indexHealthRules<
  Entry extends HealthEntry | (HealthRule & { readonly kind: string }),
>(entries: readonly Entry[]): Pick<ReadonlyMap<string, Entry>, "get" | "size"> {
  const index = new Map(
    entries
      .filter(
        (each) =>
          "workloads" in each ||
          "cel" in each ||
          "lua" in each ||
          (each.ready ?? each.progressing ?? each.failed ?? each.observedGeneration) !== undefined,
      )
      .map((each) => [each.kind, each]),
  );
  return {
    size: index.size,
    get: (key) =>
      index.get(key) ?? index.get(kindPatternsOf(key).find((each) => index.has(each)) ?? ""),
  };
}

/** The catalogue's health rules. Each is compiled on first use, to keep start-up fast. */
const CATALOGUE_RULES = indexHealthRules(
  CATALOGUE.flatMap(({ health = [] }) => health).map((entry) => ({
    ...entry,
    compile: once(() => ({
      ready: compileExpression(entry.ready),
      progressing: compileExpression(entry.progressing),
      failed: compileExpression(entry.failed),
      observedGeneration: entry.observedGeneration,
    })),
  })),
);

export function findCatalogueRule(object: JsonObject): HealthRule | undefined {
  return isBuiltInKind(object) ? undefined : CATALOGUE_RULES.get(kindKey(idOf(object)))?.compile();
}
