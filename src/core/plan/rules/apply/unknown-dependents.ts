import { mayLowerMaxVersion, mayLowerMinVersion } from "../../../rollout/gates/dependent-skew.ts";
import { declaredVersion } from "../../../rollout/graph/declared-version.ts";
import { findFreshQueries } from "../../context/endpoints.ts";
import { unlistedKindBlocker } from "../../context/unlisted-kind.ts";
import { needs, PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject } from "./subject.ts";

/** The wait before a failed list is retried. No watch event reports that it works again. */
const LIST_RETRY_MS = 30_000;

/**
 * Before a downgrade, lists the cluster for dependents that are not in the cache. Those found
 * become edges for `checkVersionSkew`. If a kind cannot be listed, the write is held. Hook Jobs and
 * Pods are exempt, because they run no lasting version.
 */
export function checkUnknownDependents({ item, write, edges, context }: GateSubject): ApplyCheck {
  const paths = context.snapshot.rules.versionPaths;
  const change = { self: edges.self, ...write };
  if (item.manifest.hook?.isTask === true || !mayLowerMaxVersion(change, paths)) return PASS;
  // The lowest version decides, so it must come from a fresh read.
  const queries = findFreshQueries(context, [item.ref]);
  if (queries.length > 0 || !mayLowerMinVersion(change, paths)) return needs(queries);
  const dependentSearch = context.snapshot.dependents.get(item.key);
  if (dependentSearch === undefined) return needs([{ type: "dependents", ref: item.ref }]);
  const want = declaredVersion(write.body, paths);
  return blockWith(
    dependentSearch.listFailed.map((each) => unlistedKindBlocker(each, want)),
    context.snapshot.nowMs + LIST_RETRY_MS,
  );
}
