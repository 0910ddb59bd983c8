import type { JsonObject } from "../core/model/object/json.ts";
import type { ScriptRun } from "../core/rollout/health/script.ts";
import type { Scripts } from "../core/rollout/health-rule.ts";

export interface ScriptRequest extends Scripts {
  readonly object: JsonObject;
  readonly nowMs: number;
  readonly stepsMax: number;
}

export interface ScriptText {
  readonly language: "cel" | "lua";
  readonly text: string;
}

/** Runs health scripts in Lua and CEL, without blocking the caller's thread. */
export interface ScriptPort {
  /**
   * The result depends only on the request.
   * @returns `undefined` if the run had to be ended from outside, which says nothing about the object.
   */
  run(request: ScriptRequest): Promise<ScriptRun | undefined>;
  /** Why a script does not compile; `undefined` if no error is known. */
  findError(script: ScriptText): Promise<string | undefined>;
}
