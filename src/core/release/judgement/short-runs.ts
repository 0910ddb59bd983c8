import type { WriteStep } from "../../plan/model/plan.ts";
import type { WatchedFault, WatchedWorkload } from "../../report/documents/judgement.ts";
import { isGoodRollout, type RolloutRecord } from "../../report/documents/rollout-record.ts";
import type { VersionPaths } from "../../rollout/graph/declared-version.ts";
import { imageSetOf, listChangedImages } from "../../rollout/versions/image-history.ts";
import { onsetsOf } from "./bystanders.ts";
import type { RolloutObservation } from "./observation.ts";
import type { WatchContext } from "./watch.ts";

const SHORT_RUNS_MAX = 5;

/** Remembers for how long the pods ran that a write replaces, if that was short and their image stays. */
export function describeShortRuns(
  { expected, live = {} }: WriteStep,
  known: WatchedWorkload | undefined,
  { nowMs, rules, paths }: WatchContext & { readonly paths: VersionPaths },
): Pick<WatchedWorkload, "shortRuns"> {
  if (known?.changedAt === undefined) return {};
  const ranMs = Math.round(nowMs - Date.parse(known.changedAt));
  const [from, to] = [imageSetOf(live, paths), imageSetOf(expected, paths)];
  const keepsImage =
    from.version === to.version &&
    listChangedImages({ from, to }).length < Math.max(to.images.size, 1);
  if (!keepsImage || ranMs >= rules.withinMs) return {};
  const shortRuns = [{ rollout: known.rollout, ranMs }, ...(known.shortRuns ?? [])];
  return { shortRuns: shortRuns.slice(0, SHORT_RUNS_MAX) };
}

/**
 * The oldest rollout whose pods were replaced before they could show a fault. To prove a release, they must
 * run for twice as long as the failing ones did. The stack's first good rollout is better than no target.
 */
export function findUnprovenRollout(
  { blame, id }: WatchedFault,
  records: readonly RolloutRecord[],
  { notable }: RolloutObservation,
): number | undefined {
  const object = notable.get(id);
  const { changedAt = "", shortRuns = [] } =
    records[0]?.watch?.workloads.find((each) => each.id === id) ?? {};
  if (blame !== "commit" || object?.outage === undefined) return undefined;
  if (object.outage.symptom === "cannot-start") return undefined;
  const neededMs = 2 * (Math.min(...onsetsOf(object)) - Date.parse(changedAt));
  const firstGood = records.findLast(isGoodRollout)?.number ?? Infinity;
  const rollbacks = records.flatMap(({ number, trigger }) =>
    trigger === "rollback" ? number : [],
  );
  const proven = shortRuns.findIndex(
    ({ ranMs, rollout }) =>
      ranMs >= neededMs || rollout <= firstGood || rollbacks.includes(rollout),
  );
  return shortRuns.slice(0, proven < 0 ? undefined : proven).at(-1)?.rollout;
}
