import type { HealthConfig } from "../../core/config/agent-config.ts";
import type { HealthScript } from "../../core/config/surroundings/model.ts";
import type { ArgoObject } from "../../core/config/surroundings/objects.ts";
import { readSettings } from "../../core/config/tools/argocd/settings.ts";
import type { Warning } from "../../core/manifests/manifest.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { assessScriptResult, findScript } from "../../core/rollout/health/script.ts";
import {
  decidesReadiness,
  type HealthRule,
  type HealthRules,
  indexHealthRules,
} from "../../core/rollout/health-rule.ts";
import type { LuaInterpreter } from "./lua/interpreter.ts";

/**
 * A stack's health rules: its entries of `health`, and the scripts of `argocd-cm`. A rule in CEL or Lua reports
 * no object as ready until `load` has ended.
 */
export class LazyHealthRules implements HealthRules {
  readonly #entries: readonly HealthConfig[];
  readonly #scripts: readonly HealthScript[];
  /** The planner's caches need the same rule in each lookup. */
  readonly #rulesByKind = new Map<string, HealthRule | undefined>();
  #configured: HealthRules;
  #lua: LuaInterpreter | undefined;
  #isLoaded = false;

  constructor(entries: readonly HealthConfig[], scripts: readonly HealthScript[] = []) {
    this.#entries = entries;
    this.#scripts = scripts;
    this.#configured = indexHealthRules(entries);
  }

  get size(): number {
    return this.#configured.size + this.#scripts.length;
  }

  get(kind: string): HealthRule | undefined {
    if (this.size === 0) return undefined;
    if (!this.#rulesByKind.has(kind)) this.#rulesByKind.set(kind, this.#combine(kind));
    return this.#rulesByKind.get(kind);
  }

  async load(): Promise<void> {
    if (this.#isLoaded) return;
    if (this.#entries.some(({ cel }) => cel !== undefined)) {
      const { compileCelRule } = await import("../../core/rollout/health/cel.ts");
      this.#configured = indexHealthRules(
        this.#entries.map((each) => ({ ...each, assessCel: each.cel && compileCelRule(each.cel) })),
      );
    }
    if ([...this.#entries, ...this.#scripts].some(({ lua }) => lua !== undefined)) {
      this.#lua = await loadLua();
    }
    this.#rulesByKind.clear();
    this.#isLoaded = true;
  }

  #combine(kind: string): HealthRule | undefined {
    const rule = this.#configured.get(kind);
    const lua = decidesReadiness(rule) ? rule?.lua : findScript(this.#scripts, kind);
    if (lua === undefined) return rule;
    const run = this.#lua?.run;
    const assessLua =
      run &&
      memoize((object: JsonObject, nowMs: number) =>
        assessScriptResult(run(lua, object, nowMs), object),
      );
    return { ...rule, lua, assessLua };
  }
}

async function loadLua(): Promise<LuaInterpreter> {
  const { loadInterpreter } = await import("./lua/interpreter.ts");
  return loadInterpreter();
}

/**
 * The errors in CEL expressions and Lua scripts. They are checked here because the configuration's parser is
 * synchronous, and both libraries are loaded on demand.
 */
export async function findHealthProblems(
  entries: readonly HealthConfig[],
): Promise<readonly Problem[]> {
  const scriptProblems = (await findScriptErrors(entries)).map(({ kind, error }) => ({
    where: `health rule of ${kind}`,
    what: `lua does not compile (${error})`,
    expected: "a Lua script that returns a table with a status",
  }));
  return [...(await findCelProblems(entries)), ...scriptProblems];
}

/** A script of `argocd-cm` that does not compile is only a warning, because it holds only its own objects. */
export async function findScriptWarnings(
  objects: readonly ArgoObject[] = [],
): Promise<readonly Warning[]> {
  const scripts = objects
    .filter(({ type }) => type === "settings")
    .flatMap((object) =>
      (readSettings(object, "").healthScripts ?? []).map((each) => ({ ...each, object })),
    );
  return (await findScriptErrors(scripts)).map(({ object, pattern, error }) => ({
    where: object.where,
    what: `argocd-cm: the health script of ${pattern} does not compile (${error}), so no such object becomes ready`,
  }));
}

async function findScriptErrors<Entry extends Pick<HealthRule, "lua">>(
  entries: readonly Entry[],
): Promise<readonly (Entry & { readonly error: string })[]> {
  if (entries.every(({ lua }) => lua === undefined)) return [];
  const { findError } = await loadLua();
  return entries.flatMap((each) => {
    const error = each.lua === undefined ? undefined : findError(each.lua);
    return error === undefined ? [] : [{ ...each, error }];
  });
}

async function findCelProblems(entries: readonly HealthConfig[]): Promise<readonly Problem[]> {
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
