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
  appliedVersionOf,
  desiredVersionOf,
  highestCertainVersion,
  knownVersions,
  minVersionOf,
} from "./version-bounds.ts";

interface TargetCheck extends ResolvedEdge {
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
  if (error !== undefined) return rejectedGate(resolvedEdge, error);
  if (endpoint.hasNothingToRun === true) return OPEN;
  if (direction !== "raises" && !isChange) return OPEN;
  if (edge.externalKind !== "") return checkExternalTarget(resolvedEdge, newVersion, direction);
  if (newVersion === undefined) {
    return endpoint.isDowngradeHeld === true ? OPEN : rolledOutGate(resolvedEdge, paths);
  }
  const check = { edge, endpoint, paths, newVersion, direction };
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
  const { edge, endpoint, paths, newVersion, direction } = check;
  const inGit = endpoint.desired && parseVersion(desiredVersionOf(endpoint, paths));
  if (inGit !== undefined && compareVersions(newVersion, inGit, edge.compare) > 0) {
    return closedGate(check, "VersionUnsatisfiable", newVersion.text, inGit.text);
  }
  if (direction === "lowers") return OPEN;
  const upgrade = checkUpgrade(check);
  // The rollout rule could deadlock with a target that waits for its dependents.
  if (upgrade.blockers.length > 0 || endpoint.isDowngradeHeld === true) return upgrade;
  const rollout = checkRollout(check);
  return rollout.blockers.length === 0 && upgrade.overrides.length > 0 ? upgrade : rollout;
}

/** The upgrade rule, for a write that raises the dependent's highest version. */
function checkUpgrade(check: TargetCheck): GateResult {
  const { edge, endpoint, paths, newVersion, direction } = check;
  const want = newVersion.text;
  if (direction !== "raises") return OPEN;
  const presence = assessPresence(endpoint);
  if (presence.kind !== "ok") return gateOfVerdict(check, presence, want);
  const options = { paths, trust: edge.trust };
  const min = minVersionOf(endpoint, options);
  if (min.kind === "unknown") return unknownMinVersionGate(check, min);
  const { rollout, memos } = endpoint;
  if (min.kind !== "version" || rollout === undefined) {
    return closedGate(check, "RollingOut", want, "it has yet to roll out");
  }
  const versions = readVersions(rollout, options, memos);
  if (!mayExceed(newVersion, min.version, edge.compare)) {
    // If the version comes from the status of an older generation, the target may have been downgraded since.
    if (!versions.isOutdated) return OPEN;
    return closedGate(check, "NotObserved", want, describeUnobservedGeneration(rollout.object));
  }
  if (compareVersions(newVersion, min.version, edge.compare) <= 0) {
    return unknownMinVersionGate(check, { detail: explainMajorOnly(newVersion, min.version) });
  }
  const { text } = min.version;
  if (versions.statusBehindPods && !versions.hasVisiblePods && versions.running.includes(text)) {
    const have = `status reports ${text}, but its pods run a newer version`;
    return closedGate(check, "StatusBehindPods", want, have);
  }
  return closedGate(check, "VersionBehind", want, text);
}

/**
 * The result when the target's lowest version is unknown. A version known to be too low is reported
 * first, because only unknown versions can be overridden.
 */
function unknownMinVersionGate(check: TargetCheck, unknown: UnknownVersion): GateResult {
  const { edge, endpoint, newVersion, paths } = check;
  const versions = knownVersions(endpoint, { paths, trust: edge.trust });
  const tooLow = versions.find((each) => compareVersions(each, newVersion, edge.compare) < 0);
  return tooLow === undefined
    ? unknownVersionGate(check, newVersion.text, unknown)
    : closedGate(check, "VersionBehind", newVersion.text, tooLow.text);
}

/** The rollout rule: the target must be rolled out, and must declare a valid version. */
function checkRollout(check: TargetCheck): GateResult {
  const result = rolledOutGate(check, check.paths);
  const text = desiredVersionOf(check.endpoint, check.paths);
  if (result.blockers.length > 0 || parseVersion(text) !== undefined) return result;
  const detail = text === undefined ? "it declares no version" : `${text} is not a valid version`;
  return unknownVersionGate(check, undefined, { detail });
}

/** What a write does to the highest version of its object. */
type Direction = "raises" | "keeps" | "lowers";

/**
 * Compares the new version with the highest that the dependent certainly runs, and with the one that
 * was last applied. The stricter result counts, so that no manual edit opens a gate. A write without a
 * valid version is `keeps`. Otherwise, a recreate or an unknown earlier version is `raises`.
 */
function findDirection(
  { isRecreate, self }: SkewWrite,
  newVersion: Version | undefined,
  compare: Edge["compare"],
  paths: VersionPaths,
): Direction {
  if (newVersion === undefined) return "keeps";
  if (isRecreate === true || self.applied === "lost") return "raises";
  const highest = highestCertainVersion(self, { paths, trust: "status" });
  const earlier = self.applied === undefined ? [highest] : [highest, appliedVersionOf(self, paths)];
  if (earlier.some((each) => !each || mayExceed(newVersion, each, compare))) return "raises";
  const isLower = earlier.every((each) => each && compareVersions(newVersion, each, "full") < 0);
  return isLower ? "lowers" : "keeps";
}
