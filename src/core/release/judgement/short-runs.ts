import type { WriteStep } from "../../plan/model/plan.ts";
import type { VersionPaths } from "../../rollout/graph/declared-version.ts";
import { imageSetOf, listChangedImages } from "../../rollout/versions/image-history.ts";
import type { WatchedFault, WatchedWorkload } from "../../state/status/judgement.ts";
import {
  findMigration,
  isGoodRollout,
  type RolloutRecord,
} from "../../state/status/rollout-record.ts";
import { onsetsOf, WELL_MS } from "./bystanders.ts";
import type { RolloutObservation } from "./observation.ts";
import type { WatchContext } from "./watch.ts";

const SHORT_RUNS_MAX = 5;

type Records = readonly RolloutRecord[];

/** A rollout without a good one before it is better than no target, unless its pods were failing. */
export function isLastResort(rollout: number, records: Records): boolean {
  return !records.some((each) => each.number < rollout && isGoodRollout(each));
}

/**
 * Remembers for how long the pods ran that a write replaces, if that was short. Another image need not have
 * the new one's fault, so it only has to have been well, and is a better target than one behind a migration.
 */
export function describeShortRuns(
  { expected, live = {} }: WriteStep,
  known: WatchedWorkload | undefined,
  {
    earlier,
    nowMs,
    paths,
    rules,
  }: WatchContext & { readonly earlier: Records; readonly paths: VersionPaths },
): Pick<WatchedWorkload, "shortRuns"> {
  if (known?.changedAt === undefined) return {};
  const ranMs = Math.round(nowMs - Date.parse(known.changedAt));
  const [from, to] = [imageSetOf(live, paths), imageSetOf(expected, paths)];
  const keepsImage =
    from.version === to.version &&
    listChangedImages({ from, to }).length < Math.max(to.images.size, 1);
  const runs = [{ rollout: known.rollout, ranMs }, ...(known.shortRuns ?? [])];
  const proven = runs.findIndex((run) => {
    const since = earlier.filter(({ number }) => number >= run.rollout);
    if (run.ranMs >= rules.withinMs || since.at(-1)?.trigger === "rollback") return true;
    if (isLastResort(run.rollout, earlier)) return true;
    return !keepsImage && (run.ranMs >= WELL_MS || since.some((each) => findMigration(each)));
  });
  const shortRuns = runs.slice(0, proven < 0 ? SHORT_RUNS_MAX : proven);
  return shortRuns.length === 0 ? {} : { shortRuns };
}

/**
 * The oldest rollout whose pods were replaced before they could show a fault. To prove a release, they must
 * run for twice as long as the failing ones did.
 */
export function findUnprovenRollout(
  { blame, id }: WatchedFault,
  records: Records,
  { notable }: RolloutObservation,
): number | undefined {
  const object = notable.get(id);
  const { changedAt = "", shortRuns = [] } =
    records[0]?.watch?.workloads.find((each) => each.id === id) ?? {};
  if (blame !== "commit" || object?.outage === undefined) return undefined;
  if (object.outage.symptom === "cannot-start") return undefined;
  const neededMs = 2 * (Math.min(...onsetsOf(object)) - Date.parse(changedAt));
  const proven = shortRuns.findIndex(({ ranMs }) => ranMs >= neededMs);
  return shortRuns.slice(0, proven < 0 ? undefined : proven).at(-1)?.rollout;
}
