import { objectKey } from "../../model/object/object-id.ts";
import { readVersions, type VersionStatus } from "../../rollout/versions/running.ts";
import {
  compareVersions,
  highestOf,
  lowestOf,
  parseVersions,
} from "../../rollout/versions/version.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { Condition } from "../model/plan.ts";

/** Reports each `lockstep` target that runs a lower version than the object, as after a manual edit. */
export function describeExistingSkew(
  { key, mode }: ObjectState,
  versions: VersionStatus | undefined,
  { edgesFrom, snapshot }: PlanContext,
): readonly Condition[] {
  if (versions === undefined || mode.mode === "off") return [];
  return (edgesFrom.get(key) ?? []).flatMap((edge): Condition | [] => {
    if (edge.gate.kind !== "lockstep" || edge.externalKind !== "") return [];
    const targetKey = objectKey(edge.target);
    const target = snapshot.rollouts.get(targetKey);
    const highest = highestOf(parseVersions(versions.running));
    if (target === undefined || highest === undefined) return [];
    const options = { paths: snapshot.rules.versionPaths, trust: edge.trust };
    const lowest = lowestOf(parseVersions(readVersions(target, options, snapshot.memos).running));
    if (lowest === undefined || compareVersions(highest, lowest, edge.compare) <= 0) return [];
    return {
      type: "VersionSkew",
      message: `it runs ${highest.text}, but its dependency ${targetKey} runs ${lowest.text}. Upgrade the dependency, or downgrade the dependent`,
    };
  });
}
