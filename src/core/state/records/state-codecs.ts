import { dequal } from "dequal";
import type { JobResult } from "../../model/object/job-result.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";

/**
 * What it means if a stored value does not parse, as after a manual edit.
 * - `tolerated`: the readable parts are used. Losing the rest changes no object by mistake.
 * - Otherwise the stack stops until the key is repaired or removed.
 */
type Damage =
  | "tolerated"
  | {
      readonly key: string;
      /** Called for a text that is not empty. */
      readonly isIntact: (text: string) => boolean;
      /** What removing the key would do. Completes "remove the key, which …". */
      readonly risk: string;
    };

/** How one field of the stored state maps to the `data` of the state ConfigMap. */
export interface Codec<Value> {
  readonly read: (live: JsonObject) => Value;
  readonly write: (value: Value) => JsonObject;
  /** By default, values are the same if they are written alike. */
  readonly isSame?: (a: Value, b: Value) => boolean;
}

/** How each field of `State` is stored. */
export type StoredFields<State> = {
  readonly [Name in keyof State & string]: Codec<State[Name]> & { readonly damage: Damage };
};

export function textOf(live: JsonObject, key: string): string {
  return textAt(live, "data", key) ?? "";
}

/** A text that is stored unless it is empty. */
export function text(key: string): Codec<string> {
  return {
    read: (live) => textOf(live, key),
    write: (value) => (value === "" ? {} : { [key]: value }),
  };
}

/** A text that is stored even if it is empty. */
export function requiredText(key: string): Codec<string> {
  return { ...text(key), write: (value) => ({ [key]: value }) };
}

/** Like `text`, but an empty text reads as `undefined`. */
export function optionalText(key: string): Codec<string | undefined> {
  const { read, write } = text(key);
  return { read: (live) => read(live) || undefined, write: (value) => write(value ?? "") };
}

/** A value with a text form, by default JSON. The order of its keys makes no difference. */
export function parsedText<Value>(
  key: string,
  parse: (text: string) => Value | undefined,
  format: (value: Value) => string = JSON.stringify,
): Codec<Value | undefined> {
  function normalize(value: Value | undefined): Value | undefined {
    return value === undefined ? undefined : parse(format(value));
  }
  return {
    read: (live) => (textOf(live, key) === "" ? undefined : parse(textOf(live, key))),
    write: (value) => text(key).write(value === undefined ? "" : format(value)),
    isSame: (a, b) => a === b || dequal(normalize(a), normalize(b)),
  };
}

/** A comma-separated list. An empty list is stored, unlike `undefined`. */
export function optionalList(key: string): Codec<readonly string[] | undefined> {
  return {
    read: (live) => (textOf(live, key) === "" ? undefined : splitList(textOf(live, key))),
    write: (value) => (value === undefined ? {} : { [key]: value.join(",") }),
  };
}

export function splitList(list: string | undefined): readonly string[] {
  return (list ?? "").split(",").filter((each) => each !== "");
}

/** The maximum number of stored Job outcomes. A Job beyond the limit may run again after its TTL deletes it. */
const JOB_RESULTS_MAX = 1_000;

const JOB_RESULT_LINE = /^(\S+) (complete|failed) ([0-9a-f]{16})$/;

/** One line for each Job: `Job.batch/shop/migrate complete 0123456789abcdef`. */
export function jobResults(key: string): Codec<ReadonlyMap<string, JobResult>> {
  return {
    read(live) {
      const lines = textOf(live, key).split("\n");
      const results = lines.flatMap((line): [string, JobResult][] => {
        const [, job = "", outcome, desiredHash = ""] = JOB_RESULT_LINE.exec(line) ?? [];
        if (outcome !== "complete" && outcome !== "failed") return [];
        return [[job, { outcome, desiredHash }]];
      });
      return new Map(results.slice(0, JOB_RESULTS_MAX));
    },
    write(results) {
      const lines = [...results]
        .slice(0, JOB_RESULTS_MAX)
        .map(([job, { outcome, desiredHash }]) => `${job} ${outcome} ${desiredHash}`);
      return text(key).write(lines.toSorted().join("\n"));
    },
  };
}

/** Whether each line names a Job and its outcome. */
export function areJobResults(lines: string): boolean {
  return lines.split("\n").every((line) => /^$|^\S+ (?:complete|failed) \S*$/.test(line));
}
