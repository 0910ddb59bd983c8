import { plannedLines, type SentWrite, writeLines } from "../stack/sent-writes.ts";
import type { StateResult } from "./state-run.ts";

/**
 * One line per difference between the plan and the writes of the pass. If the server rejects a
 * write, its dependents are planned but not sent, which is not a difference.
 */
export function checkState({
  state,
  plan,
  sentByPlan,
  sentByPass,
}: StateResult): readonly string[] {
  const plannedWriteLines = plannedLines(plan);
  const sent = writeLines(sentByPass);
  const blockedIds = findBlockedDependents(state.edges, sentByPass);
  const missingLines = plannedWriteLines.filter(
    (line) => !sent.includes(line) && !blockedIds.has(idOf(line)),
  );
  const unplannedLines = sent.filter((line) => !plannedWriteLines.includes(line));
  return [
    ...sentByPlan.map(({ id, verb }) => `the plan itself wrote: ${id} ${verb}`),
    ...missingLines.map((line) => `planned, not sent: ${line}`),
    ...unplannedLines.map((line) => `sent, not planned: ${line}`),
    ...findOrderViolations(state.edges, sentByPass),
    ...findUnpredictedRejections(state, sentByPass),
  ];
}

function idOf(line: string): string {
  return line.slice(0, line.indexOf(" "));
}

/** The objects that depend, directly or transitively, on an object whose write was rejected. */
function findBlockedDependents(
  edges: readonly (readonly [string, string])[],
  sent: readonly SentWrite[],
): ReadonlySet<string> {
  const blockedIds = new Set(sent.filter(({ entry }) => entry.code >= 400).map(({ id }) => id));
  const rejectedIds = new Set(blockedIds);
  // Repeats until the set stops growing.
  for (let size = -1; size < blockedIds.size;) {
    size = blockedIds.size;
    for (const [dependent, target] of edges) if (blockedIds.has(target)) blockedIds.add(dependent);
  }
  return new Set([...blockedIds].filter((id) => !rejectedIds.has(id)));
}

/** Checks that a dependent is written only after all writes of its target have completed. */
function findOrderViolations(
  edges: readonly (readonly [string, string])[],
  sent: readonly SentWrite[],
): readonly string[] {
  return edges.flatMap(([dependent, target]) => {
    const indexedWrites = sent.map(({ id, verb }, index) => ({ id, verb, index }));
    const firstDependentWrite = indexedWrites.find(({ id }) => id === dependent)?.index;
    const lastTargetWrite = indexedWrites.findLast(({ id }) => id === target)?.index;
    const isInOrder =
      firstDependentWrite === undefined ||
      lastTargetWrite === undefined ||
      lastTargetWrite < firstDependentWrite;
    return isInOrder ? [] : [`${dependent} was written before its target ${target}`];
  });
}

/**
 * Finds rejected writes that the preflight should have predicted. Skips objects whose namespace is
 * written in the same pass, or whose ownership is transferred first.
 */
function findUnpredictedRejections(
  { config }: StateResult["state"],
  sent: readonly SentWrite[],
): readonly string[] {
  if (config.includes("apply: { preflight: false }")) return [];
  const writtenNamespaces = new Set(
    sent.flatMap(({ id }) => (id.startsWith("Namespace/") ? [id] : [])),
  );
  const transferredIds = new Set(sent.flatMap(({ id, verb }) => (verb === "transfer" ? [id] : [])));
  return sent
    .filter(({ entry }) => entry.code >= 400)
    .filter(
      ({ id, entry }) =>
        !transferredIds.has(id) && !writtenNamespaces.has(`Namespace/${entry.namespace}`),
    )
    .map(({ id, verb, entry }) => `not predicted by the preflight: ${id} ${verb} ${entry.code}`);
}
