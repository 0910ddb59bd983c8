import { compareText, shortCommit, truncate } from "../../model/base/text.ts";
import { webUrl } from "../messages/forge-urls.ts";
import { explainPromotion } from "../messages/promotion.ts";
import { isStale, type ReportedPromotion, type StatusFile } from "./status-file.ts";

/** Its `state` is `unknown` if the report is stale. */
export interface FleetPromotion extends ReportedPromotion {
  /** The cluster that promotes. */
  readonly cluster: string;
}

/** The clusters that follow one branch. */
export interface FleetWave {
  /** 1 for a branch that no cluster moves, and else one more than the last wave that moves it. */
  readonly number: number;
  readonly branch: string;
  readonly clusters: readonly string[];
  readonly promotions: readonly FleetPromotion[];
}

/**
 * The branches that promotions connect, in the order in which a commit passes them.
 * @param isSelected The other files still count for the numbers, so that a filter does not change them.
 */
export function listWaves(
  files: readonly StatusFile[],
  isSelected: (file: StatusFile) => boolean,
  nowMs: number,
): readonly FleetWave[] {
  const byTarget = Map.groupBy(files, ({ promotion }) => promotion?.branch);
  const numbers = new Map<string | undefined, number>([[undefined, 1]]);
  function numberOf(branch: string | undefined): number {
    if (!numbers.has(branch)) {
      // This ends a cycle of branches.
      numbers.set(branch, 0);
      const earlier = (byTarget.get(branch) ?? []).map((each) => numberOf(each.branch));
      numbers.set(branch, Math.max(0, ...earlier) + 1);
    }
    return numbers.get(branch) ?? 1;
  }
  const waves = [...Map.groupBy(files, ({ branch }) => branch)].flatMap(([branch, all]) => {
    const isConnected = byTarget.has(branch) || all.some(({ promotion }) => promotion);
    const own = all.filter(isSelected).toSorted((a, b) => compareText(a.cluster, b.cluster));
    if (branch === undefined || !isConnected || own.length === 0) return [];
    const clusters = [...new Set(own.map(({ cluster }) => cluster))];
    return { number: numberOf(branch), branch, clusters, promotions: listPromotions(own, nowMs) };
  });
  return waves.toSorted((a, b) => a.number - b.number || compareText(a.branch, b.branch));
}

function listPromotions(files: readonly StatusFile[], nowMs: number): readonly FleetPromotion[] {
  const promotions = files.flatMap((file): FleetPromotion | [] => {
    const { cluster, promotion } = file;
    if (promotion === undefined) return [];
    if (isStale(file, nowMs)) return { cluster, branch: promotion.branch, state: "unknown" };
    const { url: given = "", ...rest } = promotion;
    const url = webUrl(given);
    return { cluster, ...rest, ...(url && { url }) };
  });
  // Of the stacks that are promoted together, only one has a state.
  return [
    ...Map.groupBy(promotions, ({ branch, cluster }) => `${cluster} ${branch}`).values(),
  ].flatMap((group) => group.find(({ state }) => state) ?? group.slice(0, 1));
}

const STATES = ["held", "waiting", "proposed", "promoted", "failed"] as const;

/** `west: 3846d12 will be promoted to production at … if it stays healthy`. */
export function explainWave(promotion: FleetPromotion, reasonLengthMax: number): string {
  const { branch, cluster, commit = "", reason } = promotion;
  const state = STATES.find((each) => each === promotion.state);
  if (promotion.state === undefined) return `${cluster}: no commit waits for ${branch}`;
  if (state === undefined) {
    const subject = commit === "" ? "" : ` of ${shortCommit(commit)}`;
    return `${cluster}: the promotion${subject} to ${branch} is ${promotion.state}`;
  }
  const cause = reason && { reason: truncate(reason, reasonLengthMax) };
  return `${cluster}: ${explainPromotion({ url: "a pull request", ...promotion, commit, state, ...cause })}`;
}
