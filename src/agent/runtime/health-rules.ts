import { readSettings } from "../../core/compat/argocd/settings.ts";
import type { HealthConfig } from "../../core/config/agent-config.ts";
import type { ArgoObject } from "../../core/config/surroundings/objects.ts";
import type { Warning } from "../../core/manifests/manifest.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { findScript, type HealthScript } from "../../core/rollout/health/script.ts";
import {
  decidesReadiness,
  type HealthRule,
  type HealthRules,
  indexHealthRules,
} from "../../core/rollout/health-rule.ts";
import type { ScriptPort } from "../../ports/script-port.ts";
import { lengthOf, offload } from "../../workers/pool.ts";
import { takeTurn } from "./turns.ts";

/** A stack's health rules: its entries of `health`, and the scripts of `argocd-cm`. */
export class StackHealthRules implements HealthRules {
  readonly #scripts: readonly HealthScript[];
  /** The planner's caches need the same rule in each lookup. */
  readonly #rulesByKind = new Map<string, HealthRule | undefined>();
  readonly #configured: HealthRules;

  constructor(entries: readonly HealthConfig[], scripts: readonly HealthScript[] = []) {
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

  #combine(kind: string): HealthRule | undefined {
    const rule = this.#configured.get(kind);
    const lua = decidesReadiness(rule) ? rule?.lua : findScript(this.#scripts, kind);
    return lua === undefined ? rule : { ...rule, lua };
  }
}

/**
 * The errors in CEL expressions and Lua scripts. They are checked here because the configuration's parser is
 * synchronous, and both are compiled in a worker thread.
 */
export async function findHealthProblems(
  entries: readonly HealthConfig[],
  port: ScriptPort,
): Promise<readonly Problem[]> {
  const scriptProblems = (await findScriptErrors(entries, port)).map(({ kind, error }) => ({
    where: `health rule of ${kind}`,
    what: `lua does not compile (${error})`,
    expected: "a Lua script that returns a table with a status",
  }));
  return [...(await findCelProblems(entries, port)), ...scriptProblems];
}

/** A script of `argocd-cm` that does not compile is only a warning, because it holds only its own objects. */
export async function findScriptWarnings(
  objects: readonly ArgoObject[] | undefined,
  port: ScriptPort,
): Promise<readonly Warning[]> {
  const scriptsByObject = (objects ?? [])
    .filter(({ type }) => type === "settings")
    .map(async (object) => {
      await takeTurn();
      const length = lengthOf(Object.values(object.data));
      const { healthScripts = [] } = await offload(length, readSettings, object);
      return healthScripts.map((each) => ({ ...each, object }));
    });
  const scripts = (await Promise.all(scriptsByObject)).flat();
  return (await findScriptErrors(scripts, port)).map(({ object, pattern, error }) => ({
    where: object.where,
    what: `argocd-cm: the health script of ${pattern} does not compile (${error}), so no such object becomes ready`,
  }));
}

/** Compiles one script at a time, so that other stacks get their turns. */
async function findScriptErrors<Entry extends Pick<HealthRule, "lua">>(
  entries: readonly Entry[],
  port: ScriptPort,
): Promise<readonly (Entry & { readonly error: string })[]> {
  const invalid = [];
  for (const entry of entries) {
    if (entry.lua === undefined) continue;
    const error = await port.findError({ language: "lua", text: entry.lua });
    if (error !== undefined) invalid.push({ ...entry, error });
  }
  return invalid;
}

async function findCelProblems(
  entries: readonly HealthConfig[],
  port: ScriptPort,
): Promise<readonly Problem[]> {
  const problems: Problem[] = [];
  for (const { kind, cel } of entries) {
    for (const [key, text] of Object.entries(cel ?? {})) {
      const error =
        text === undefined ? undefined : await port.findError({ language: "cel", text });
      if (error === undefined) continue;
      const expected = "a CEL expression such as status.phase == 'Ready'";
      problems.push({ where: `health rule of ${kind}`, what: `cel.${key} ${error}`, expected });
    }
  }
  return problems;
}
