import type { VersionPaths } from "../graph/declared-version.ts";
import { checkDowngradeRule } from "./dependent-skew.ts";
import type { ResolvedEdge, SkewWrite } from "./resolved-edge.ts";
import type { GateResult } from "./result.ts";
import { checkUpgradeAndRolloutRules } from "./target-skew.ts";

/**
 * Enforces version skew: no write may make a dependent run a higher version than the lowest that
 * its target runs. It checks every `lockstep` edge in both directions, and the write may proceed if
 * there is no blocker.
 *
 * - Upgrade rule: a dependent's version is raised only once the target runs at least that version
 * everywhere.
 * - Rollout rule: a dependent's change waits until the target's own change is rolled out, unless
 * it lowers the dependent's version or the target is waiting for a dependent.
 * - Downgrade rule: a target's version is lowered only once no live dependent runs a higher one.
 */
export function checkSkew(write: SkewWrite, paths: VersionPaths): GateResult {
  const { targets, dependents } = write;
  const results = [
    ...targets.filter(isSkewEdge).map((each) => checkUpgradeAndRolloutRules(write, each, paths)),
    ...dependents.filter(isSkewEdge).map((each) => checkDowngradeRule(write, each, paths)),
  ];
  return {
    blockers: results.flatMap((each) => each.blockers),
    overrides: results.flatMap((each) => each.overrides),
  };
}

function isSkewEdge({ edge }: ResolvedEdge): boolean {
  return edge.gate.kind === "lockstep" && !edge.informational;
}
