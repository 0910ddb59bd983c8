import type { PromotedStack } from "../../report/messages/promotion.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";

type VersionChange = RolloutRecord["versions"][number];

/**
 * Finds what a promotion moves in the rollouts that its commits caused in this cluster.
 * @param stacks Each parent comes before its children. The rollouts are newest first.
 * @param commits Those that the promotion adds to the branch.
 */
export function listPromotedStacks(
  stacks: readonly {
    readonly name: string;
    readonly isParent: boolean;
    readonly rollouts: readonly RolloutRecord[];
  }[],
  commits: ReadonlySet<string>,
): readonly PromotedStack[] {
  // A parent's rollouts repeat the versions of its children, so the children come first.
  const listedIds = new Set<string>();
  const promoted = stacks.toReversed().flatMap(({ isParent, name, rollouts }) => {
    const included = selectRollouts(rollouts.toReversed(), commits);
    // The stored history has gaps, behind which a version may be outdated.
    const earlier = rollouts.filter(
      ({ number, trigger }, index) =>
        trigger !== "rollback" &&
        number < (included[0]?.number ?? 0) &&
        number + index === rollouts[0]?.number,
    );
    const changes = new Map<string, VersionChange>();
    for (const change of included.flatMap((each) => each.versions)) {
      const first = changes.get(change.id) ?? findBranchVersion(change, earlier);
      changes.set(change.id, { ...first, after: change.after });
    }
    const versions = [...changes.values()].filter(
      ({ after, before, id }) => after !== before && !listedIds.has(id),
    );
    for (const id of changes.keys()) listedIds.add(id);
    const [previous] = earlier;
    const hasNewContent = included.length > 0 && included.at(-1)?.content !== previous?.content;
    return versions.length > 0 || (hasNewContent && !(isParent && previous === undefined))
      ? [{ name, versions }]
      : [];
  });
  return promoted.toReversed();
}

/** A hot-fix may have replaced the version that the last commit of the target branch had rolled out. */
function findBranchVersion(
  change: VersionChange,
  earlier: readonly RolloutRecord[],
): VersionChange {
  const last = earlier.flatMap(({ versions }) => versions).find(({ id }) => id === change.id);
  return last === undefined ? change : { ...change, before: last.after };
}

/**
 * The rollouts of the commits, with the rollbacks among them and just before them. The target branch
 * had no rollback, so its versions are those that the first rollback replaced.
 */
function selectRollouts(
  oldestFirst: readonly RolloutRecord[],
  commits: ReadonlySet<string>,
): readonly RolloutRecord[] {
  const start = oldestFirst.findIndex(
    ({ commit, trigger }) => trigger === "commit" && commits.has(commit),
  );
  if (start === -1) return [];
  const previous = oldestFirst
    .slice(0, start)
    .findLastIndex(({ trigger }) => trigger !== "rollback");
  const later = oldestFirst.slice(previous + 1);
  const end = later.findIndex(
    ({ commit, trigger }) => trigger !== "rollback" && !commits.has(commit),
  );
  return end === -1 ? later : later.slice(0, end);
}
