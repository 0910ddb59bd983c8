import { type ChangeLog } from "../../changes/log.ts";
import { haveSameResult, isOwnChange } from "../../changes/remains.ts";
import type { PromotedStack } from "../../report/messages/promotion.ts";
import { STACK_PREFIX } from "../../state/status/rollout-record.ts";

/**
 * The versions that a promotion moves in one stack. `undefined` if it leaves the stack's objects alone.
 * @param commits Those that the promotion adds to the branch.
 * @param hide Hides the values that must stay out of Git.
 */
export function listPromotedVersions(
  { changes }: ChangeLog,
  commits: ReadonlySet<string>,
  hide: (text: string) => string,
): PromotedStack["versions"] | undefined {
  const own = changes.filter(isOwnChange);
  const included = own.filter(({ commit, isInput }) => isInput !== true && commits.has(commit));
  const previous = own[own.findLastIndex((each) => included.includes(each)) + 1];
  const changesObjects = included.some(
    ({ objects }) => objects?.some(({ id }) => !id.startsWith(STACK_PREFIX)) ?? true,
  );
  if (!changesObjects || haveSameResult(included[0], previous)) return undefined;
  const moved = included.flatMap(({ objects = [] }) => objects.filter(({ version }) => version));
  return [...Map.groupBy(moved, ({ id }) => id)].flatMap(([id, newestFirst]) => {
    const before = newestFirst.at(-1)?.version?.before ?? null;
    const after = newestFirst[0]?.version?.after ?? null;
    return before === after
      ? []
      : { id, before: before && hide(before), after: after && hide(after) };
  });
}
