import type { RolloutRecord } from "../documents/rollout-record.ts";
import type { PromotedStack } from "../messages/promotion.ts";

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
    const changes = new Map<string, RolloutRecord["versions"][number]>();
    for (const change of included.flatMap((each) => each.versions)) {
      changes.set(change.id, { ...(changes.get(change.id) ?? change), after: change.after });
    }
    const versions = [...changes.values()].filter(
      ({ after, before, id }) => after !== before && !listedIds.has(id),
    );
    for (const id of changes.keys()) listedIds.add(id);
    const previous = rollouts.find(({ number }) => number === (included[0]?.number ?? 0) - 1);
    const hasNewContent = included.length > 0 && included.at(-1)?.content !== previous?.content;
    return versions.length > 0 || (hasNewContent && !(isParent && previous === undefined))
      ? [{ name, versions }]
      : [];
  });
  return promoted.toReversed();
}

/** The rollouts of the commits, with the rollbacks among them. */
function selectRollouts(
  oldestFirst: readonly RolloutRecord[],
  commits: ReadonlySet<string>,
): readonly RolloutRecord[] {
  const start = oldestFirst.findIndex(
    ({ commit, trigger }) => trigger === "commit" && commits.has(commit),
  );
  const later = start === -1 ? [] : oldestFirst.slice(start);
  const end = later.findIndex(
    ({ commit, trigger }) => trigger !== "rollback" && !commits.has(commit),
  );
  return end === -1 ? later : later.slice(0, end);
}
