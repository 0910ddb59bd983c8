import { readdirSync, readFileSync } from "node:fs";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { assessHealth } from "../../../src/core/rollout/health/health.ts";
import { liveObject, rolloutStatusOf } from "./builders.ts";

const FIXTURES = new URL("../../fixtures/health/", import.meta.url);

export interface HealthState {
  readonly kind: string;
  /** `ready`, `waiting` or `failed`. */
  readonly expectedVerdict: string;
  readonly title: string;
  /** The live object, at generation 2. */
  readonly object: JsonObject;
}

/**
 * Reads a file of `test/fixtures/health`. An unindented line lists kinds. Each indented line after
 * it is one state of those kinds, in the format of `parseState`.
 */
export function readStates(name: string): readonly HealthState[] {
  const text = readFileSync(new URL(`${name}.txt`, FIXTURES), "utf8");
  const states: HealthState[] = [];
  let kinds: readonly string[] = [];
  for (const line of text.split("\n").filter((each) => !/^\s*(#|$)/.test(each))) {
    if (line.startsWith(" ")) states.push(...kinds.map((kind) => parseState(kind, line)));
    else kinds = line.split(" ");
  }
  return states;
}

export function readStateFolder(folder: string): readonly HealthState[] {
  return readdirSync(new URL(folder, FIXTURES))
    .filter((file) => file.endsWith(".txt"))
    .flatMap((file) => readStates(`${folder}/${file.slice(0, -".txt".length)}`));
}

/** Parses `verdict | conditions as Type=Status:Reason | status fields | object fields`. */
export function parseState(kind: string, line: string): HealthState {
  const [expectedVerdict = "", conditionList = "", statusFields = "", objectFields = ""] = line
    .split("|")
    .map((cell) => cell.trim());
  const conditions = conditionList.split(" ").map((each) => {
    const [type, status, reason] = each.split(/[=:]/);
    return { type, status, reason };
  });
  const status = joinFields(
    conditionList && `conditions: ${JSON.stringify(conditions)}`,
    statusFields,
  );
  const object = liveObject(
    `${kind}/n/x`,
    `{${joinFields(status && `status: {${status}}`, objectFields)}}`,
  );
  return { kind, expectedVerdict, title: `${kind} ${line.trim()}`, object };
}

function joinFields(...fields: readonly string[]): string {
  return fields.filter((each) => each !== "").join(", ");
}

/** Lockstep's verdict on the state: `ready`, `waiting` or `failed`. */
export function assessState({ object }: HealthState): string {
  const { kind } = assessHealth(rolloutStatusOf(object));
  return kind === "ok" ? "ready" : kind;
}
