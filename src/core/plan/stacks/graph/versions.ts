import { compileHealth } from "../../../config/health-rules.ts";
import { formatLocation } from "../../../manifests/manifest.ts";
import { objectKey } from "../../../model/object/object-id.ts";
import { findBlindSpots } from "../../../rollout/gates/blind.ts";
import { type Edge, formatGate, unmergeEdge } from "../../../rollout/graph/model/edge.ts";
import { REASONS } from "../../../rollout/reasons.ts";
import { compareVersions, isOutOfRange, type Version } from "../../../rollout/versions/version.ts";
import { type Definition, mayBeSecret, modeIn, publicVersionOf } from "./definition.ts";
import type { GraphFinding } from "./finding.ts";

/** The version or range that a gate requires, and the one that Git gives its target. */
interface VersionConflict {
  readonly want: string;
  readonly have: string;
}

/** Compares the versions that Git gives the two ends of an edge. An unknown one conflicts with none. */
export function findVersionConflict(
  { gate, compare, externalKind }: Edge,
  dependent: Version | undefined,
  target: Version | undefined,
): VersionConflict | undefined {
  if (target === undefined || externalKind !== "") return undefined;
  const have = target.text;
  if (gate.kind === "range") {
    return isOutOfRange(target, gate.range) ? { want: gate.range, have } : undefined;
  }
  if (gate.kind !== "lockstep" || dependent === undefined) return undefined;
  return compareVersions(dependent, target, compare) > 0
    ? { want: dependent.text, have }
    : undefined;
}

/** Whether the object is going to run its version in Git. A hook runs only for a while. */
export function followsGit(definition: Definition): boolean {
  const mode = modeIn(definition);
  return definition.manifest.hook === undefined && mode !== "off" && mode !== "create-only";
}

/** Reports the version gates of an edge that stay closed once Git is applied. */
export function findClosedGates(
  edge: Edge,
  dependent: Definition,
  target: Definition,
): readonly GraphFinding[] {
  const key = objectKey(edge.dependent);
  const isUncertain = dependent.stack.lacksInputs === true || target.stack.lacksInputs === true;
  return unmergeEdge(edge).flatMap((each): GraphFinding | [] => {
    const gate = formatGate(each.gate);
    const isRange = each.gate.kind === "range";
    if (isRange ? mayBeSecret(gate, dependent.manifest) : gate !== "lockstep") return [];
    const conflict = findVersionConflict(each, publicVersionOf(dependent), publicVersionOf(target));
    if (conflict === undefined || modeIn(dependent) === "off" || !followsGit(target)) return [];
    const subject = `${objectKey(edge.target)} (${formatLocation(target.manifest.location)})`;
    return {
      kind: "version",
      severity: isUncertain ? "warning" : "error",
      key,
      stacks: [dependent.stack.config.name, target.stack.config.name],
      problem: {
        where: formatLocation(dependent.manifest.location),
        what: `${key}: its gate to ${subject} cannot open: ${REASONS.VersionUnsatisfiable.message(conflict)}`,
        expected: "",
      },
    };
  });
}

/** Reports the version gates of an edge that cannot see a version. */
export function findBlindGates(
  edge: Edge,
  dependent: Definition,
  target: Definition | undefined,
): readonly GraphFinding[] {
  if (target === undefined || modeIn(dependent) === "off") return [];
  // A variable from the cluster may hold the version.
  if (dependent.stack.lacksInputs === true || target.stack.lacksInputs === true) return [];
  const isSameStack = dependent.stack === target.stack;
  const bodies = { dependent: dependent.manifest.body, target: target.manifest.body, isSameStack };
  const { versionPaths } = compileHealth(dependent.stack.config.health);
  return findBlindSpots(edge, bodies, versionPaths).map(({ key, what }) => {
    const { manifest, stack } = key === objectKey(edge.target) ? target : dependent;
    const problem = { where: formatLocation(manifest.location), what, expected: "" };
    return { kind: "version", severity: "warning", key, stacks: [stack.config.name], problem };
  });
}
