import { once } from "../../core/model/base/memoize.ts";
import { compareText } from "../../core/model/base/text.ts";
import { parseObjectId } from "../../core/model/object/object-id.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { ObjectStatus } from "../../core/state/status/status-document.ts";
import { assess, isHeld } from "../../core/state/verdict/assessment.ts";
import type { Triaged } from "../../core/state/verdict/triage.ts";
import type { ListChoice, ListState, SortKey } from "./list-choice.ts";
import { findLastRollout } from "./rollouts.ts";

/** What the list filters and sorts a stack by. */
interface Traits {
  readonly state: ListState;
  /** The one with the most objects comes first. */
  readonly namespaces: readonly [string, ...string[]];
  readonly team: string;
  /** Each is `key=value`. */
  readonly labels: readonly string[];
  /** It parses the history, so only a sort by it asks. */
  readonly rolloutAtMs: () => number;
}

export type ListEntry = Traits & Triaged<PageStack>;

function listNamespaces(objects: readonly ObjectStatus[]): readonly string[] {
  return [...Map.groupBy(objects, ({ id }) => parseObjectId(id)?.namespace ?? "")]
    .toSorted(([a, inA], [b, inB]) => inB.length - inA.length || compareText(a, b))
    .flatMap(([namespace]) => namespace || []);
}

export function traitsOf(stack: PageStack): Traits {
  const verdict = assess(stack.status, stack.mode);
  const [namespace = stack.namespace, ...others] = listNamespaces(stack.status.objects);
  const labels = Object.entries(stack.status.labels ?? {});
  return {
    state: isHeld(stack.status, verdict) ? "held" : verdict.group,
    namespaces: [namespace, ...others],
    team: labels.find(([key, value]) => /(?:^|\/)team$/.test(key) && value)?.[1] ?? namespace,
    labels: labels.map((each) => each.join("=")),
    rolloutAtMs: once(() => Date.parse(findLastRollout(stack)?.start ?? "") || 0),
  };
}

function hasState({ need, state }: ListEntry, wanted: ListState): boolean {
  return wanted === need || wanted === state;
}

export function filterEntries(
  entries: readonly ListEntry[],
  { group, team, labels = [] }: ListChoice,
): readonly ListEntry[] {
  return entries.filter(
    (each) =>
      (group === undefined || hasState(each, group)) &&
      (!team || each.team === team) &&
      labels.every((label) => each.labels.includes(label)),
  );
}

const COMPARISONS: Readonly<
  Record<Exclude<SortKey, "state">, (a: ListEntry, b: ListEntry) => number>
> = {
  name: (a, b) => compareText(a.stack.status.name, b.stack.status.name),
  namespace: (a, b) => compareText(a.namespaces[0], b.namespaces[0]),
  rollout: (a, b) => b.rolloutAtMs() - a.rolloutAtMs(),
};

/** @param entries In the order of `triage`. */
export function sortEntries(
  entries: readonly ListEntry[],
  { sort = "state", isReversed }: ListChoice,
): readonly ListEntry[] {
  if (sort === "state") return isReversed === true ? entries.toReversed() : entries;
  const sign = isReversed === true ? -1 : 1;
  return entries.toSorted((a, b) => sign * COMPARISONS[sort](a, b) || COMPARISONS.name(a, b));
}
