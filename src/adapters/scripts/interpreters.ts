import { LRUCache } from "lru-cache";
import { once } from "../../core/model/base/memoize.ts";
import type { CompiledCelRule } from "../../core/rollout/health/cel.ts";
import { assessScriptResult, type ScriptRun } from "../../core/rollout/health/script.ts";
import type { CelRule } from "../../core/rollout/health-rule.ts";
import { OK } from "../../core/rollout/verdict.ts";
import type { ScriptPort, ScriptRequest, ScriptText } from "../../ports/script-port.ts";

const NOTHING_RUN: ScriptRun = { verdict: OK, steps: 0, isAtLimit: false };

/** Runs scripts on the calling thread. Each language is loaded at its first use. */
export class Interpreters implements ScriptPort {
  readonly #loadCel = once(async () => import("../../core/rollout/health/cel.ts"));
  readonly #loadLua = once(async () => (await import("./lua/interpreter.ts")).loadInterpreter());
  readonly #celRules = new LRUCache<string, CompiledCelRule>({ max: 200 });

  async run(request: ScriptRequest): Promise<ScriptRun> {
    const { cel, lua, object, nowMs, stepsMax } = request;
    const first = cel === undefined ? NOTHING_RUN : (await this.#compile(cel))(object, stepsMax);
    if (lua === undefined || first.verdict.kind !== "ok") return first;
    const { result, steps, isAtLimit } = (await this.#loadLua()).run(lua, object, nowMs, stepsMax);
    return { verdict: assessScriptResult(result, object), steps: first.steps + steps, isAtLimit };
  }

  async findError({ language, text }: ScriptText): Promise<string | undefined> {
    return language === "cel"
      ? (await this.#loadCel()).findCelError(text)
      : (await this.#loadLua()).findError(text);
  }

  async #compile(rule: CelRule): Promise<CompiledCelRule> {
    const key = JSON.stringify(rule);
    const compiled = this.#celRules.get(key) ?? (await this.#loadCel()).compileCelRule(rule);
    this.#celRules.set(key, compiled);
    return compiled;
  }
}
