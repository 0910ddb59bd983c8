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
  const planned = plannedLines(plan);
  const sent = writeLines(sentByPass);
  const cut = findCut(state.edges, sentByPass);
  const missing = planned.filter((line) => !sent.includes(line) && !cut.has(idOf(line)));
  const more = sent.filter((line) => !planned.includes(line));
  return [
    ...sentByPlan.map(({ id, verb }) => `the plan itself wrote: ${id} ${verb}`),
    ...missing.map((line) => `planned, not sent: ${line}`),
    ...more.map((line) => `sent, not planned: ${line}`),
    ...findDisorder(state.edges, sentByPass),
    ...findUnforeseen(state, sentByPass),
  ];
}

function idOf(line: string): string {
  return line.slice(0, line.indexOf(" "));
}

/** The objects that depend on a rejected write. */
function findCut(
  edges: readonly (readonly [string, string])[],
  sent: readonly SentWrite[],
): ReadonlySet<string> {
  const cut = new Set(sent.filter(({ entry }) => entry.code >= 400).map(({ id }) => id));
  const refused = new Set(cut);
  for (let size = -1; size < cut.size; ) {
    size = cut.size;
    for (const [dependent, target] of edges) if (cut.has(target)) cut.add(dependent);
  }
  return new Set([...cut].filter((id) => !refused.has(id)));
}

/** Checks that a dependent is written only after all writes of its target have completed. */
function findDisorder(
  edges: readonly (readonly [string, string])[],
  sent: readonly SentWrite[],
): readonly string[] {
  return edges.flatMap(([dependent, target]) => {
    const places = sent.map(({ id, verb }, index) => ({ id, verb, index }));
    const first = places.find(({ id }) => id === dependent)?.index;
    const last = places.findLast(({ id }) => id === target)?.index;
    const isInOrder = first === undefined || last === undefined || last < first;
    return isInOrder ? [] : [`${dependent} was written before its target ${target}`];
  });
}

/**
 * Finds rejected writes that the preflight should have predicted. Skips objects whose namespace is
 * written in the same pass, or whose ownership is transferred first.
 */
function findUnforeseen(
  { config }: StateResult["state"],
  sent: readonly SentWrite[],
): readonly string[] {
  if (config.includes("apply: { preflight: false }")) return [];
  const written = new Set(sent.flatMap(({ id }) => (id.startsWith("Namespace/") ? [id] : [])));
  const moved = new Set(sent.flatMap(({ id, verb }) => (verb === "transfer" ? [id] : [])));
  return sent
    .filter(({ entry }) => entry.code >= 400)
    .filter(({ id, entry }) => !moved.has(id) && !written.has(`Namespace/${entry.namespace}`))
    .map(({ id, verb, entry }) => `not predicted by the preflight: ${id} ${verb} ${entry.code}`);
}
