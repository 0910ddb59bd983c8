import { readFile } from "node:fs/promises";
import { parse } from "yaml";
import { z } from "zod";
import type { ClusterState, Fields } from "./cluster-state.ts";

const EVENTS = ["restarted", "recreated", "ran", "order"] as const;

const resultSchema = z.strictObject({
  step: z.string(),
  /** The fields that changed, by object. A removed object or field is `null`. */
  changed: z.record(z.string(), z.record(z.string(), z.string().nullable()).nullable()).default({}),
  /** The workloads that replaced all their pods. */
  restarted: z.array(z.string()).default([]),
  recreated: z.array(z.string()).default([]),
  /** The Jobs and Pods that the tool created, once for each time. */
  ran: z.array(z.string()).default([]),
  order: z.array(z.string()).default([]),
});
/** What one step of a history did to the cluster. */
export type StepResult = z.output<typeof resultSchema>;

export async function readResults(path: string): Promise<readonly StepResult[]> {
  return z.array(resultSchema).parse(parse(await readFile(path, "utf8")));
}

export function changesBetween(
  { objects: before }: ClusterState,
  { objects: after }: ClusterState,
): Pick<StepResult, "changed" | "restarted" | "recreated"> {
  const changes: ReturnType<typeof changesBetween> = { changed: {}, restarted: [], recreated: [] };
  for (const key of union(before.keys(), after.keys())) {
    const [old, now] = [before.get(key), after.get(key)];
    const paths = differingPaths(old?.fields ?? {}, now?.fields ?? {});
    if (now === undefined) changes.changed[key] = null;
    else if (old === undefined || paths.length > 0) {
      changes.changed[key] = Object.fromEntries(paths.map((at) => [at, now.fields[at] ?? null]));
    }
    if (old === undefined || now === undefined || /^(?:Job|Pod)\//.test(key)) continue;
    if (old.uid !== now.uid) changes.recreated.push(key);
    if (areAllReplaced(old.pods, now.pods)) changes.restarted.push(key);
  }
  return changes;
}

function areAllReplaced(before: readonly string[], after: readonly string[]): boolean {
  return before.length > 0 && after.length > 0 && !before.some((each) => after.includes(each));
}

/** The differences that begin with the last of Lockstep's steps, one line each. */
export function newDifferences(
  recorded: readonly StepResult[],
  played: readonly StepResult[],
): readonly string[] {
  const tool = recorded.slice(0, played.length);
  const earlier = stateDifferences(tool.slice(0, -1), played.slice(0, -1));
  return [
    ...stateDifferences(tool, played).filter((line) => !earlier.includes(line)),
    ...EVENTS.flatMap((event) => {
      const [theirs, ours] = [tool, played].map((each) => each.at(-1)?.[event].join(", ") ?? "");
      return theirs === ours ? [] : describe(event, theirs, ours);
    }),
  ];
}

function stateDifferences(tool: readonly StepResult[], played: readonly StepResult[]): string[] {
  const [toolState, ourState] = [stateAfter(tool), stateAfter(played)];
  return union(toolState.keys(), ourState.keys()).flatMap((key) => {
    const [theirs, ours] = [toolState.get(key), ourState.get(key)];
    if (theirs === undefined) return `${key} exists only under Lockstep`;
    if (ours === undefined) return `${key} exists only under the tool`;
    return differingPaths(theirs, ours).map((at) => describe(`${key} ${at}`, theirs[at], ours[at]));
  });
}

function stateAfter(results: readonly StepResult[]): ReadonlyMap<string, Fields> {
  const state = new Map<string, Fields>();
  for (const [key, changes] of results.flatMap(({ changed }) => Object.entries(changed))) {
    const fields = Object.entries({ ...state.get(key), ...changes }).flatMap(([path, value]) =>
      value === null ? [] : [[path, value] as const],
    );
    if (changes === null) state.delete(key);
    else state.set(key, Object.fromEntries(fields));
  }
  return state;
}

function describe(subject: string, theirs = "", ours = ""): string {
  return `${subject} is (${theirs}) under the tool, (${ours}) under Lockstep`;
}

function differingPaths(a: Fields, b: Fields): readonly string[] {
  return union(Object.keys(a), Object.keys(b)).filter((path) => a[path] !== b[path]);
}

function union(a: Iterable<string>, b: Iterable<string>): readonly string[] {
  return [...new Set([...a, ...b])].toSorted();
}
