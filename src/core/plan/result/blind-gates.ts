import { formatLocation, type Warning } from "../../manifests/manifest.ts";
import { objectKey } from "../../model/object/object-id.ts";
import {
  type BlindSpot,
  comparesVersions,
  explainUnversionedImage,
  findBlindSpots,
} from "../../rollout/gates/blind.ts";
import { unmergeEdge } from "../../rollout/graph/model/edge.ts";
import { findLockstepEdgesTo } from "../context/live-edges.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { findUnversionedContainer } from "../images/change.ts";
import { findLive } from "../model/snapshot.ts";

/** Warns of the object's version gates that cannot see a version, and of its images that gates miss. */
export function warnOfBlindGates(item: ObjectState, context: PlanContext): readonly Warning[] {
  const { key, manifest, mode, wanted } = item;
  const { edgesFrom, snapshot, states } = context;
  if (mode.mode === "off") return [];
  function toWarning(spot: BlindSpot, objects: readonly string[]): Warning {
    const { location } = states.get(spot.key)?.manifest ?? manifest;
    return { where: formatLocation(location), what: spot.what, objects };
  }
  const edges = (edgesFrom.get(key) ?? []).filter((edge) =>
    unmergeEdge(edge).some(comparesVersions),
  );
  const warnings = edges.flatMap((edge) => {
    const targetKey = objectKey(edge.target);
    const inStack = states.get(targetKey)?.wanted.expected;
    const target = inStack ?? findLive(targetKey, snapshot);
    if (target === undefined) return [];
    const bodies = { dependent: wanted.expected, target, isSameStack: inStack !== undefined };
    return findBlindSpots(edge, bodies, snapshot.rules.versionPaths).map((each) =>
      toWarning(each, [key, targetKey]),
    );
  });
  const container = findUnversionedContainer(item, snapshot);
  if (container === undefined || !isVersionGated(item, context)) return warnings;
  return [...warnings, toWarning(explainUnversionedImage(key, wanted.expected, container), [key])];
}

function isVersionGated({ key }: ObjectState, context: PlanContext): boolean {
  return (
    context.edgesFrom.get(key)?.some(({ gate }) => gate.kind === "lockstep") === true ||
    findLockstepEdgesTo(context, key).length > 0 ||
    context.gatedEdges.some(
      (edge) => objectKey(edge.target) === key && unmergeEdge(edge).some(comparesVersions),
    )
  );
}
