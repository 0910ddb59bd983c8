// Import this module only dynamically, so that a configuration without Lua does not load it.

import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { isJsonList, type Json, type JsonObject } from "../../../core/model/object/json.ts";
import {
  LONG_RUN_STEPS,
  type ScriptResult,
  type ScriptRun,
} from "../../../core/rollout/health/script.ts";
import { BINARY_PATH, LuaMachine } from "./machine.ts";

type LuaRun = Omit<ScriptRun, "verdict"> & { readonly result: ScriptResult };

interface LuaInterpreter {
  readonly run: (script: string, object: JsonObject, nowMs: number, stepsMax: number) => LuaRun;
  /** Why a script does not compile; `undefined` if it does. */
  readonly findError: (script: string) => string | undefined;
}

/** The two files are code of the program, which `import` cannot load. */
export async function loadInterpreter(): Promise<LuaInterpreter> {
  const sandbox = await readFile(new URL("sandbox.lua", import.meta.url), "utf8");
  const binary = await readFile(createRequire(import.meta.url).resolve(BINARY_PATH));
  const machine = await LuaMachine.compile(binary);
  function call(script: string, stepsMax: number, ...args: readonly Json[]): LuaRun {
    const input = [withKnownEscapes(script), ...args].map(toLua).join(",");
    const ended = machine.run(sandbox, `return ${input}`, stepsMax);
    if ("error" in ended) return { result: ended, steps: stepsMax, isAtLimit: true };
    const [outcome, text = "", message = ""] = ended.values;
    const result =
      outcome === "result"
        ? { status: text, message }
        : { error: text.replace(/^script:(\d+):/, "line $1:") };
    return { result, steps: ended.steps, isAtLimit: false };
  }
  return {
    run: (script, object, nowMs, stepsMax) =>
      call(script, stepsMax, object, Math.floor(nowMs / 1000)),
    findError(script) {
      const { result } = call(script, LONG_RUN_STEPS);
      return "error" in result ? result.error : undefined;
    },
  };
}

/** Writes a value as a Lua expression. As in Argo CD, a null is left out, even from a list. */
function toLua(value: Json): string {
  if (typeof value === "string") return `"${value.replaceAll(/["\\\n\r\0]/g, toEscape)}"`;
  if (value === null || value === undefined) return "nil";
  if (typeof value !== "object") return String(value);
  const items = isJsonList(value)
    ? value.filter((each) => each !== null).map(toLua)
    : Object.entries(value).map(([key, each]) => `[${toLua(key)}]=${toLua(each)}`);
  return `{${items.join(",")}}`;
}

function toEscape(character: string): string {
  return `\\${String(character.codePointAt(0)).padStart(3, "0")}`;
}

/** A long string or comment, a line comment, or a quoted string. Each may lack its end. */
const TOKEN = /(?:--)?\[(=*)\[.*?(?:\]\1\]|$)|--[^\n]*|(["'])(?:\\.|(?!\2)[^\\\n])*\2?/gs;

/** Lua 5.1 reads an unknown escape such as `"\."` as the character itself, and 5.2 rejects it. */
function withKnownEscapes(script: string): string {
  return script.replaceAll(TOKEN, (token, _level, quote: string | undefined) =>
    quote === undefined
      ? token
      : token.replaceAll(/\\(.)/gs, (escape, character: string) =>
          /[abfnrtv\\"'\n\r\d]/.test(character) ? escape : character,
        ),
  );
}
