import type { EdgeEndpoint } from "../edge-endpoint.ts";
import type { VersionPaths } from "../graph/declared-version.ts";
import type { Edge, Gate } from "../graph/model/edge.ts";
import { describeUnobservedGeneration } from "../observed-generation.ts";
import { reservationOf, type Verdict, waiting } from "../verdict.ts";
import { readVersions } from "../versions/running.ts";
import {
  hasNoUpperBound,
  isInRange,
  isOutOfRange,
  lowestOf,
  parseVersions,
} from "../versions/version.ts";
import { checkExternal } from "./external.ts";
import type { ResolvedEdge } from "./resolved-edge.ts";
import {
  closedGate,
  findUnreportedVersion,
  type GateResult,
  gateOfVerdict,
  OPEN,
  rejectedGate,
  type UnknownVersion,
  unboundedGate,
  unknownVersionGate,
} from "./result.ts";
import { assessPresence, assessReady, assessRolledOut, NOT_OBSERVED_YET } from "./rolled-out.ts";
import { boundOf, desiredVersionOf, maxVersionOf, versionStringsOf } from "./version-bounds.ts";

/**
 * Checks the gates of one edge before a change of its dependent, and reports the first closed one.
 * Informational edges are always open. So is a `lockstep` gate, because `checkSkew` checks it.
 *
 * The caller must make sure that the target's rollout status is fresh before it acts on an open gate.
 */
export function evaluateGate(resolvedEdge: ResolvedEdge, paths: VersionPaths): GateResult {
  const ownResult = evaluateOwnGate(resolvedEdge, paths);
  const { extraEdges } = resolvedEdge.edge;
  if (extraEdges === undefined) return ownResult;
  const results = [
    ownResult,
    ...extraEdges.map((edge) => evaluateOwnGate({ ...resolvedEdge, edge }, paths)),
  ];
  const closed = results.find(({ blockers }) => blockers.length > 0);
  return closed ?? { blockers: [], overrides: results.flatMap(({ overrides }) => overrides) };
}

function evaluateOwnGate(resolvedEdge: ResolvedEdge, paths: VersionPaths): GateResult {
  const { edge, endpoint: target } = resolvedEdge;
  const { gate } = edge;
  if (edge.informational || gate.kind === "lockstep") return OPEN;
  if (target.error !== undefined) return rejectedGate(resolvedEdge, target.error);
  if (canSkipWaiting(resolvedEdge)) return OPEN;
  if (edge.externalKind !== "") return externalGate(resolvedEdge, gate);
  if (gate.kind !== "range" && ignoresReadiness(resolvedEdge)) {
    return gateOfVerdict(resolvedEdge, assessExists(target), "exists");
  }
  switch (gate.kind) {
    case "exists":
      return gateOfVerdict(resolvedEdge, assessExists(target), "exists");
    case "ready":
      return gateOfVerdict(
        resolvedEdge,
        withReservation(resolvedEdge, assessReady(target)),
        "ready",
      );
    case "rolled-out":
      return rolledOutGate(resolvedEdge, paths);
    case "range":
      return rangeGate(resolvedEdge, gate.range, paths);
  }
}

/**
 * Whether to skip the wait for a target that has nothing left to run, or whose downgrade or
 * rollback waits for a dependent. In the second case waiting could deadlock, but a range gate still
 * waits, because it checks the running version. So does a post hook, which would not run again.
 */
function canSkipWaiting({ edge, endpoint }: ResolvedEdge): boolean {
  if (endpoint.hasNothingToRun === true) return true;
  if (edge.gate.kind === "range" || edge.origin.includes("hook:post")) return false;
  return endpoint.isDowngradeHeld === true && assessPresence(endpoint).kind === "ok";
}

function externalGate(resolvedEdge: ResolvedEdge, gate: Gate): GateResult {
  const range = gate.kind === "range" ? gate.range : undefined;
  return checkExternal(resolvedEdge, {
    want: range,
    reason: "VersionOutOfRange",
    failsRequirement: (version) => range !== undefined && !isInRange(version, range),
  });
}

/** Checks the gate `rolled-out`. For a target without a declared version it equals `ready`. */
export function rolledOutGate(resolvedEdge: ResolvedEdge, paths: VersionPaths): GateResult {
  const { edge, endpoint: target } = resolvedEdge;
  const want = desiredVersionOf(target, paths) ?? "ready";
  const verdict = assessRolledOut(target, { paths, trust: edge.trust });
  return verdict.kind === "waiting" && verdict.reason === "VersionUnknown"
    ? unknownVersionGate(resolvedEdge, want, { detail: verdict.message, facts: verdict.facts })
    : gateOfVerdict(resolvedEdge, withReservation(resolvedEdge, verdict), want);
}

/**
 * Whether an edge comes from a wave, a hook or another annotation, and not from a reference. A `lockstep` gate
 * counts too, because it replaces such an edge between the same objects.
 */
function isDeclaredOrder({ origin, gate }: Edge): boolean {
  return /\b(?:annotation|hook):/.test(origin) || gate.kind === "lockstep";
}

/** Any annotation but a sync wave names its target, and so still waits for one with `SkipHealthCheck`. */
function ignoresReadiness({ edge, endpoint }: ResolvedEdge): boolean {
  if (endpoint.isHealthIgnored === true && !isDeclaredOrder(edge)) return true;
  const namesTarget = /\bannotation:(?!argocd\.argoproj\.io\/sync-wave)/.test(edge.origin);
  return endpoint.skipsHealthCheck === true && !namesTarget;
}

function withReservation({ edge, endpoint }: ResolvedEdge, verdict: Verdict): Verdict {
  const reservation = reservationOf(endpoint.rollout?.scriptVerdict);
  if (verdict.kind !== "ok" || reservation === undefined) return verdict;
  const isHeld = isDeclaredOrder(edge) && endpoint.hasNothingToRun !== true;
  return isHeld ? waiting("NotReady", reservation.message) : verdict;
}

function assessExists(target: EdgeEndpoint): Verdict {
  const presence = assessPresence(target);
  if (presence.kind !== "ok" || target.change !== "pending") return presence;
  return waiting("TargetNotApplied", "its own change is not applied yet");
}

/**
 * Checks a semver range gate. Every running version, the live spec's version and any version
 * written in this pass must be in the range.
 */
function rangeGate(resolvedEdge: ResolvedEdge, range: string, paths: VersionPaths): GateResult {
  const { edge, endpoint: target } = resolvedEdge;
  const presence = assessPresence(target);
  if (presence.kind !== "ok") return gateOfVerdict(resolvedEdge, presence, range);
  if (target.rollout === undefined) return gateOfVerdict(resolvedEdge, NOT_OBSERVED_YET, range);
  const options = { paths, trust: edge.trust };
  const versions = readVersions(target.rollout, options, target.memos);
  const versionStrings = versionStringsOf(target, options);
  const outOfRange = parseVersions(versionStrings).filter((each) => isOutOfRange(each, range));
  if (outOfRange.length > 0) {
    const have = outOfRange.map(({ text }) => text).join(", ");
    return closedGate(resolvedEdge, "VersionOutOfRange", range, have);
  }
  if (versions.isOutdated) {
    const have = describeUnobservedGeneration(target.rollout.object);
    return closedGate(resolvedEdge, "NotObserved", range, have);
  }
  // A custom resource's status reports only the lowest version among its pods, so higher ones are
  // unknown until the rollout ends.
  if (!hasNoUpperBound(range) && maxVersionOf(target, options).kind === "unbounded") {
    return unboundedGate(resolvedEdge, range);
  }
  const bound = boundOf(versionStrings, lowestOf);
  const unknownVersion =
    bound.kind === "unknown"
      ? bound
      : (findUnreportedVersion(versions) ?? findPartlyInRange(versionStrings, range));
  return unknownVersion === undefined
    ? OPEN
    : unknownVersionGate(resolvedEdge, range, unknownVersion);
}

function findPartlyInRange(
  versionStrings: readonly string[],
  range: string,
): UnknownVersion | undefined {
  // Versions outside the range were rejected earlier. What is neither inside nor outside is a tag
  // such as `8`, which stands for all of 8.x.
  const majorOnly = parseVersions(versionStrings).find((each) => !isInRange(each, range));
  return (
    majorOnly && {
      detail: `only some versions of ${majorOnly.text} are in the range; use a more specific version`,
    }
  );
}
