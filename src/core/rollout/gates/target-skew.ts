import { declaredVersion, type VersionPaths } from "../graph/declared-version.ts";
import type { Edge } from "../graph/model/edge.ts";
import { describeUnobservedGeneration } from "../observed-generation.ts";
import { readVersions } from "../versions/running.ts";
import {
  compareVersions,
  explainMajorOnly,
  lowestOf,
  mayExceed,
  parseVersion,
  type Version,
} from "../versions/version.ts";
import { checkDowngradeRule } from "./dependent-skew.ts";
import { checkExternal } from "./external.ts";
import { rolledOutGate } from "./gate.ts";
import type { ResolvedEdge, SkewWrite } from "./resolved-edge.ts";
import {
  closedGate,
  type GateResult,
  gateOfVerdict,
  OPEN,
  rejectedGate,
  type UnknownVersion,
  unknownVersionGate,
} from "./result.ts";
import { assessPresence } from "./rolled-out.ts";
import {
  desiredVersionOf,
  highestCertainVersion,
  knownVersions,
  minVersionOf,
} from "./version-bounds.ts";

interface TargetCheck {
  readonly write: SkewWrite;
  readonly resolvedEdge: ResolvedEdge;
  readonly paths: VersionPaths;
  readonly newVersion: Version;
  readonly direction: Direction;
}

/**
 * Applies two rules of `checkSkew` to one target. The upgrade rule: the dependent's version is
 * raised only once the target runs at least that version everywhere. The rollout rule: the
 * dependent's change waits until the target's own change is rolled out.
 *
 * @param write The write of the dependent.
 * @param resolvedEdge An edge that starts at the dependent, with its target.
 */
export function checkUpgradeAndRolloutRules(
  write: SkewWrite,
  resolvedEdge: ResolvedEdge,
  paths: VersionPaths,
): GateResult {
  const { edge, endpoint } = resolvedEdge;
  const isChange = write.kind === "change";
  const newVersion = parseVersion(declaredVersion(write.body, paths));
  const direction = findDirection(write, newVersion, edge.compare, paths);
  const error = isChange ? findBlockingError(resolvedEdge, direction, paths) : undefined;
  if (error !== undefined) return rejectedGate(edge, endpoint, error);
  if (endpoint.hasNothingToRun === true) return OPEN;
  if (direction !== "raises" && !isChange) return OPEN;
  if (edge.externalKind !== "") return checkExternalTarget(resolvedEdge, newVersion, direction);
  if (newVersion === undefined) return rolledOutGate(edge, endpoint, paths);
  const check = { write, resolvedEdge, paths, newVersion, direction };
  return isChange ? checkChange(check) : checkUpgrade(check);
}

/**
 * The target's error, if it blocks the dependent's change. It always does, with one exception: the
 * dependent is being downgraded, and the server rejected a write that is known not to downgrade the
 * target. If the target's downgrade is rejected, downgrading the dependent would be pointless.
 */
function findBlockingError(
  { edge, endpoint }: ResolvedEdge,
  direction: Direction,
  paths: VersionPaths,
): string | undefined {
  const { error } = endpoint;
  if (direction !== "lowers" || endpoint.isRejectedInGit === true) return error;
  const desiredVersion = parseVersion(desiredVersionOf(endpoint, paths));
  const lowest = lowestOf(knownVersions(endpoint, { paths, trust: edge.trust }));
  if (desiredVersion === undefined || lowest === undefined) return error;
  return compareVersions(desiredVersion, lowest, edge.compare) < 0 ? error : undefined;
}

/**
 * The upgrade rule for a target outside the cluster. Lockstep never changes it, so the rollout rule
 * does not apply.
 */
function checkExternalTarget(
  resolvedEdge: ResolvedEdge,
  newVersion: Version | undefined,
  direction: Direction,
): GateResult {
  if (direction === "lowers") return OPEN;
  return checkExternal(resolvedEdge, {
    want: newVersion?.text,
    reason: "VersionBehind",
    failsRequirement: (version) =>
      newVersion !== undefined &&
      direction === "raises" &&
      mayExceed(newVersion, version, resolvedEdge.edge.compare),
  });
}

function checkChange(check: TargetCheck): GateResult {
  const { write, resolvedEdge, paths, newVersion, direction } = check;
  const { edge, endpoint } = resolvedEdge;
  const desiredVersion = parseVersion(desiredVersionOf(endpoint, paths));
  const isManaged = endpoint.desired !== undefined;
  if (
    isManaged &&
    desiredVersion !== undefined &&
    compareVersions(newVersion, desiredVersion, edge.compare) > 0
  ) {
    return closedGate(edge, endpoint, {
      reason: "VersionUnsatisfiable",
      want: newVersion.text,
      have: desiredVersion.text,
    });
  }
  if (direction === "lowers") return OPEN;
  const upgradeResult = checkUpgrade(check);
  if (upgradeResult.blockers.length > 0 || isTargetHeldByDependents(write, resolvedEdge, paths)) {
    return upgradeResult;
  }
  return chooseResult(upgradeResult, checkRollout(check));
}

/** The upgrade rule, for a write that raises the dependent's highest version. */
function checkUpgrade(check: TargetCheck): GateResult {
  const { resolvedEdge, paths, newVersion, direction } = check;
  const { edge, endpoint } = resolvedEdge;
  const want = newVersion.text;
  if (direction !== "raises") return OPEN;
  const presence = assessPresence(endpoint);
  if (presence.kind !== "ok") return gateOfVerdict(edge, endpoint, presence, want);
  const minVersion = minVersionOf(endpoint, { paths, trust: edge.trust });
  switch (minVersion.kind) {
    case "version":
      if (!mayExceed(newVersion, minVersion.version, edge.compare)) {
        return checkStatusIsCurrent(check);
      }
      return compareVersions(newVersion, minVersion.version, edge.compare) > 0
        ? versionBehindGate(check, minVersion.version)
        : unknownMinVersionGate(check, {
            detail: explainMajorOnly(newVersion, minVersion.version),
          });
    case "absent":
    case "unbounded":
      return closedGate(edge, endpoint, { reason: "RollingOut", want, have: "applied just now" });
    case "unknown":
      return unknownMinVersionGate(check, minVersion);
  }
}

/**
 * Closes the gate if the target's version comes from the status of an older generation. The target
 * may have been downgraded since.
 */
function checkStatusIsCurrent({ resolvedEdge, newVersion, paths }: TargetCheck): GateResult {
  const { edge, endpoint } = resolvedEdge;
  const { rollout, memos } = endpoint;
  const options = { paths, trust: edge.trust };
  if (rollout === undefined || !readVersions(rollout, options, memos).isOutdated) return OPEN;
  return closedGate(edge, endpoint, {
    reason: "NotObserved",
    want: newVersion.text,
    have: describeUnobservedGeneration(rollout.object),
  });
}

/**
 * The result when the target's lowest version is unknown. A version known to be too low is reported
 * first, because only unknown versions can be overridden.
 */
function unknownMinVersionGate(
  { resolvedEdge, newVersion, paths }: TargetCheck,
  unknown: UnknownVersion,
): GateResult {
  const { edge, endpoint } = resolvedEdge;
  const want = newVersion.text;
  const versions = knownVersions(endpoint, { paths, trust: edge.trust });
  const tooLow = versions.find((each) => compareVersions(each, newVersion, edge.compare) < 0);
  return tooLow === undefined
    ? unknownVersionGate(edge, endpoint, want, unknown)
    : closedGate(edge, endpoint, { reason: "VersionBehind", want, have: tooLow.text });
}

function versionBehindGate(
  { resolvedEdge, newVersion, paths }: TargetCheck,
  minVersion: Version,
): GateResult {
  const { edge, endpoint } = resolvedEdge;
  const want = newVersion.text;
  const versions =
    endpoint.rollout &&
    readVersions(endpoint.rollout, { paths, trust: edge.trust }, endpoint.memos);
  const isOnlyStatusBehind =
    versions?.statusBehindPods === true &&
    !versions.hasVisiblePods &&
    versions.running.includes(minVersion.text);
  return isOnlyStatusBehind
    ? closedGate(edge, endpoint, {
        reason: "StatusBehindPods",
        want,
        have: `status reports ${minVersion.text}, but its pods run a newer version`,
      })
    : closedGate(edge, endpoint, { reason: "VersionBehind", want, have: minVersion.text });
}

/** The rollout rule: the target must be rolled out, and must declare a valid version. */
function checkRollout({ resolvedEdge, paths }: TargetCheck): GateResult {
  const { edge, endpoint } = resolvedEdge;
  const rolloutResult = rolledOutGate(edge, endpoint, paths);
  if (rolloutResult.blockers.length > 0) return rolloutResult;
  const versionString = desiredVersionOf(endpoint, paths);
  if (parseVersion(versionString) !== undefined) return rolloutResult;
  const detail =
    versionString === undefined
      ? "it declares no version"
      : `${versionString} is not a valid version`;
  return unknownVersionGate(edge, endpoint, undefined, { detail });
}

/**
 * Whether the target waits for one of its dependents to be downgraded or rolled back. The rollout
 * rule then does not apply, because it could deadlock. The target's write may be a change from Git
 * or a revert.
 */
function isTargetHeldByDependents(
  write: SkewWrite,
  { edge, endpoint }: ResolvedEdge,
  paths: VersionPaths,
): boolean {
  if (endpoint.isDowngradeHeld === true) return true;
  const needsWrite =
    endpoint.change === "pending" || (endpoint.change === "none" && endpoint.isDrifted);
  if (!needsWrite || endpoint.desired === undefined || endpoint.rollout === undefined) return false;
  const targetWrite = { kind: "revert", self: endpoint, body: endpoint.desired } as const;
  return checkDowngradeRule(targetWrite, { edge, endpoint: write.self }, paths).blockers.length > 0;
}

function chooseResult(upgradeResult: GateResult, rolloutResult: GateResult): GateResult {
  if (rolloutResult.blockers.length > 0) return rolloutResult;
  return upgradeResult.overrides.length > 0 ? upgradeResult : rolloutResult;
}

/** What a write does to the highest version of its object. */
type Direction = "raises" | "keeps" | "lowers";

/**
 * Compares the new version with the highest that the dependent certainly runs. A write without a
 * valid version is `keeps`. Otherwise, a recreate or an unknown highest version is `raises`.
 */
function findDirection(
  write: SkewWrite,
  newVersion: Version | undefined,
  compare: Edge["compare"],
  paths: VersionPaths,
): Direction {
  if (newVersion === undefined) return "keeps";
  if (write.isRecreate === true) return "raises";
  const highest = highestCertainVersion(write.self, { paths, trust: "status" });
  if (highest === undefined) return "raises";
  if (mayExceed(newVersion, highest, compare)) return "raises";
  return compareVersions(newVersion, highest, "full") < 0 ? "lowers" : "keeps";
}
