import { declaredVersion } from "../../../graph/declared-version.ts";
import { lowersFloor, mayBeLower } from "../../../rollout/gates/dependent-skew.ts";
import { unseenBlocker } from "../../context/unseen-kind.ts";
import { findFreshQueries } from "../../context/world.ts";
import { needs, PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject } from "./subject.ts";

/** When a failed list is tried again. No watch event reports that it works. */
const LIST_RETRY_MS = 30_000;

/**
 * Before a downgrade, lists the cluster for dependents that the cache does not hold. Those found become edges for
 * `checkVersionSkew`. A kind that cannot be listed holds the write.
 */
export function checkUnknownDependents({ item, write, edges, world }: GateSubject): ApplyCheck {
  const paths = world.look.rules.versionPaths;
  const change = { self: edges.self, ...write };
  if (!mayBeLower(change, paths)) return PASS;
  const queries = findFreshQueries(world, [item.ref]);
  if (queries.length > 0 || !lowersFloor(change, paths)) return needs(queries);
  const found = world.look.dependents.get(item.key);
  if (found === undefined) return needs([{ ask: "dependents", ref: item.ref }]);
  const want = declaredVersion(write.body, paths) ?? "a version";
  return blockWith(
    found.unseen.map((each) => unseenBlocker(each, want)),
    world.look.nowMs + LIST_RETRY_MS,
  );
}
