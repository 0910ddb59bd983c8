import { join, parse } from "node:path";
import { RenderError } from "../core/manifests/render/error.ts";
import { share } from "../core/manifests/yaml/strings.ts";
import { once } from "../core/model/base/memoize.ts";
import type { Problem } from "../core/model/base/problem.ts";

/** The longest text that is parsed on the calling thread. It takes a few hundredths of a second. */
export const INLINE_LENGTH_MAX: number = 64 * 1024;

const IDLE_MS = 5_000;

/** The build puts the worker beside the compiled module. */
const { dir, ext } = parse(import.meta.filename);
const WORKER_FILE = join(dir, ext === ".ts" ? "../worker.ts" : "worker.js");

/** A copy of a `RenderError` would lose its class and its fields. */
export type TaskOutcome<Result> = { readonly result: Result } | { readonly problem: Problem };

/** The threads start when needed, end when idle, and never keep the process alive. */
const openPool = once(async () => {
  const { Tinypool } = await import("tinypool");
  return new Tinypool({
    filename: WORKER_FILE,
    minThreads: 0,
    // One stack's huge file must not hold up the large files of the others.
    maxThreads: 2,
    idleTimeout: IDLE_MS,
    // A thread that waits on atomics collects no garbage.
    useAtomics: false,
  });
});

let inlineLengthMax = INLINE_LENGTH_MAX;

/** For a process in which nothing else waits for the event loop, so that threads would only add copies. */
export function neverOffload(): void {
  inlineLengthMax = Infinity;
}

/**
 * Calls a pure function, in a worker thread if it has much to do. The function must be listed in `src/worker.ts`,
 * and take and return plain data, because both are copied.
 *
 * @param length The work, as the length of a text that takes as long to parse.
 */
export async function offload<Input extends readonly unknown[], Result>(
  length: number,
  task: (...input: Input) => Result,
  ...input: Input
): Promise<Result> {
  if (length <= inlineLengthMax) return task(...input);
  const pool = await openPool();
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the worker calls the same function
  const outcome = (await pool.run(
    { name: task.name, input },
    { name: "run" },
  )) as TaskOutcome<Result>;
  if ("problem" in outcome) throw new RenderError(outcome.problem);
  shareStrings(outcome.result);
  return outcome.result;
}

export function lengthOf(texts: Iterable<string>): number {
  return Iterator.from(texts).reduce((sum, { length }) => sum + length, 0);
}

/** The `length` for matching patterns against paths. A character takes far less time to match than to parse. */
export function lengthOfMatching(patterns: Iterable<string>, pathCount: number): number {
  return (lengthOf(patterns) * pathCount) / 32;
}

/** Every string of a copy has its own memory. */
function shareStrings(value: unknown): void {
  if (typeof value === "string") share(value);
  else if (typeof value === "object" && value !== null) Object.values(value).forEach(shareStrings);
}
