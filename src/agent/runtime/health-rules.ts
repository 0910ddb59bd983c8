import type { HealthConfig } from "../../core/config/agent-config.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import {
  type HealthRule,
  type HealthRules,
  indexHealthRules,
} from "../../core/rollout/health-rule.ts";

/** A stack's health rules. A CEL rule reports no object as ready until `load` has compiled it. */
export class LazyHealthRules implements HealthRules {
  readonly #entries: readonly HealthConfig[];
  #rules: HealthRules;
  #isLoaded: boolean;

  constructor(entries: readonly HealthConfig[]) {
    this.#entries = entries;
    this.#rules = indexHealthRules(entries);
    this.#isLoaded = entries.every(({ cel }) => cel === undefined);
  }

  get size(): number {
    return this.#rules.size;
  }

  get(kind: string): HealthRule | undefined {
    return this.#rules.get(kind);
  }

  async load(): Promise<void> {
    if (this.#isLoaded) return;
    const { compileCelRule } = await import("../../core/rollout/health/cel.ts");
    this.#rules = indexHealthRules(
      this.#entries.map((each) => ({ ...each, assessCel: each.cel && compileCelRule(each.cel) })),
    );
    this.#isLoaded = true;
  }
}

/**
 * The errors in CEL expressions. They are checked here because the configuration's parser is synchronous,
 * and the CEL library is loaded on demand.
 */
export async function findCelProblems(
  entries: readonly HealthConfig[],
): Promise<readonly Problem[]> {
  if (entries.every(({ cel }) => cel === undefined)) return [];
  const { findCelError } = await import("../../core/rollout/health/cel.ts");
  return entries.flatMap(({ kind, cel }) =>
    Object.entries(cel ?? {}).flatMap(([key, expression]) => {
      const error = expression === undefined ? undefined : findCelError(expression);
      const expected = "a CEL expression such as status.phase == 'Ready'";
      return error === undefined
        ? []
        : [{ where: `health rule of ${kind}`, what: `cel.${key} ${error}`, expected }];
    }),
  );
}
