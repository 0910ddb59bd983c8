import { declaredVersion, type VersionPaths } from "../graph/declared-version.ts";
import type { Edge } from "../graph/model/edge.ts";
import { notObservedText } from "../observed-generation.ts";
import { readVersions } from "../versions/running.ts";
import {
  compareVersions,
  explainBareMajor,
  lowestOf,
  mayExceed,
  parseVersion,
  type Version,
} from "../versions/version.ts";
import { checkDependent } from "./dependent-skew.ts";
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
  highestCertainVersion,
  knownVersions,
  minVersionOf,
  wantedVersion,
} from "./version-bounds.ts";

interface TargetCheck {
  readonly write: SkewWrite;
  readonly end: ResolvedEdge;
  readonly paths: VersionPaths;
  readonly written: Version;
  readonly direction: Direction;
}

/**
 * Applies the upgrade rule and the rollout rule (see `checkSkew`) to one target.
 *
 * @param write The write of the dependent.
 * @param resolvedEdge An edge that starts at the dependent, with its target.
 */
export function checkTarget(write: SkewWrite, end: ResolvedEdge, paths: VersionPaths): GateResult {
  const { edge, endpoint } = end;
  const isChange = write.kind === "change";
  const written = parseVersion(declaredVersion(write.body, paths));
  const direction = findDirection(write, written, edge.compare, paths);
  const error = isChange ? findBlockingError(end, direction, paths) : undefined;
  if (error !== undefined) return rejectedGate(edge, endpoint, error);
  if (endpoint.isDone === true) return OPEN;
  if (direction !== "raises" && !isChange) return OPEN;
  if (edge.external !== "") return checkExternalTarget(end, written, direction);
  if (written === undefined) return rolledOutGate(edge, endpoint, paths);
  const check = { write, end, paths, written, direction };
  return isChange ? checkChange(check) : checkUpgrade(check);
}

/**
 * The target's error, if it blocks the dependent's change. A dependent may be downgraded although
 * the server rejects the target's change, unless that change is a downgrade too: then the dependent
 * would be downgraded for nothing.
 */
function findBlockingError(
  { edge, endpoint }: ResolvedEdge,
  direction: Direction,
  paths: VersionPaths,
): string | undefined {
  const { error } = endpoint;
  if (direction !== "lowers" || endpoint.isRejectedInGit === true) return error;
  const wanted = parseVersion(wantedVersion(endpoint, paths));
  const lowest = lowestOf(knownVersions(endpoint, { paths, trust: edge.trust }));
  if (wanted === undefined || lowest === undefined) return error;
  return compareVersions(wanted, lowest, edge.compare) < 0 ? error : undefined;
}

/**
 * The upgrade rule for a target outside the cluster. Lockstep never changes it, so the rollout rule
 * does not apply.
 */
function checkExternalTarget(
  end: ResolvedEdge,
  written: Version | undefined,
  direction: Direction,
): GateResult {
  if (direction === "lowers") return OPEN;
  return checkExternal(end, {
    want: written?.text,
    reason: "VersionBehind",
    failsRequirement: (version) =>
      written !== undefined &&
      direction === "raises" &&
      mayExceed(written, version, end.edge.compare),
  });
}

function checkChange(check: TargetCheck): GateResult {
  const { write, end, paths, written, direction } = check;
  const { edge, endpoint } = end;
  const wanted = parseVersion(wantedVersion(endpoint, paths));
  const isManaged = endpoint.desired !== undefined;
  if (isManaged && wanted !== undefined && compareVersions(written, wanted, edge.compare) > 0) {
    return closedGate(edge, endpoint, {
      reason: "VersionUnsatisfiable",
      want: written.text,
      have: wanted.text,
    });
  }
  if (direction === "lowers") return OPEN;
  const upgrade = checkUpgrade(check);
  if (upgrade.blockers.length > 0 || isHeldByDependents(write, end, paths)) return upgrade;
  return mergeOverrides(upgrade, checkRollout(check));
}

/** The upgrade rule, for a write that raises the dependent's highest version. */
function checkUpgrade(check: TargetCheck): GateResult {
  const { end, paths, written, direction } = check;
  const { edge, endpoint } = end;
  const want = written.text;
  if (direction !== "raises") return OPEN;
  const presence = assessPresence(endpoint);
  if (presence.kind !== "ok") return gateOfVerdict(edge, endpoint, presence, want);
  const minVersion = minVersionOf(endpoint, { paths, trust: edge.trust });
  switch (minVersion.kind) {
    case "version":
      if (!mayExceed(written, minVersion.version, edge.compare)) return observedGate(check);
      return compareVersions(written, minVersion.version, edge.compare) > 0
        ? behindGate(check, minVersion.version)
        : unknownMinVersionGate(check, { detail: explainBareMajor(written, minVersion.version) });
    case "lowest":
    case "highest":
      return closedGate(edge, endpoint, { reason: "RollingOut", want, have: "applied just now" });
    case "unknown":
      return unknownMinVersionGate(check, minVersion);
  }
}

/**
 * Closes the gate if the target's version comes from the status of an older generation, because it
 * may have been downgraded since.
 */
function observedGate({ end, written, paths }: TargetCheck): GateResult {
  const { edge, endpoint } = end;
  const { rollout, memos } = endpoint;
  const options = { paths, trust: edge.trust };
  if (rollout === undefined || !readVersions(rollout, options, memos).isOutdated) return OPEN;
  return closedGate(edge, endpoint, {
    reason: "NotObserved",
    want: written.text,
    have: notObservedText(rollout.object),
  });
}

/**
 * The result when the target's lowest version is unknown. A version known to be too low is reported
 * first, because only unknown versions can be overridden.
 */
function unknownMinVersionGate(
  { end, written, paths }: TargetCheck,
  unknown: UnknownVersion,
): GateResult {
  const { edge, endpoint } = end;
  const want = written.text;
  const known = knownVersions(endpoint, { paths, trust: edge.trust });
  const low = known.find((each) => compareVersions(each, written, edge.compare) < 0);
  return low === undefined
    ? unknownVersionGate(edge, endpoint, want, unknown)
    : closedGate(edge, endpoint, { reason: "VersionBehind", want, have: low.text });
}

function behindGate({ end, written, paths }: TargetCheck, minVersion: Version): GateResult {
  const { edge, endpoint } = end;
  const want = written.text;
  const versions =
    endpoint.rollout &&
    readVersions(endpoint.rollout, { paths, trust: edge.trust }, endpoint.memos);
  const isStatusOnly =
    versions?.statusBehindPods === true &&
    !versions.hasVisiblePods &&
    versions.running.includes(minVersion.text);
  return isStatusOnly
    ? closedGate(edge, endpoint, {
        reason: "StatusBehindPods",
        want,
        have: `status reports ${minVersion.text}, but its pods run a newer version`,
      })
    : closedGate(edge, endpoint, { reason: "VersionBehind", want, have: minVersion.text });
}

/** The rollout rule: the target's own change must be rolled out. */
function checkRollout({ end, paths }: TargetCheck): GateResult {
  const { edge, endpoint } = end;
  const rollout = rolledOutGate(edge, endpoint, paths);
  if (rollout.blockers.length > 0) return rollout;
  const text = wantedVersion(endpoint, paths);
  if (parseVersion(text) !== undefined) return rollout;
  const detail = text === undefined ? "it declares no version" : `${text} is not a valid version`;
  return unknownVersionGate(edge, endpoint, undefined, { detail });
}

/**
 * The exception to the rollout rule: the target's write is itself held by the downgrade rule, for
 * this dependent or another. That write may be a change from Git or a revert.
 */
function isHeldByDependents(
  write: SkewWrite,
  { edge, endpoint }: ResolvedEdge,
  paths: VersionPaths,
): boolean {
  if (endpoint.isDowngradeHeld === true) return true;
  const needsWrite =
    endpoint.change === "pending" || (endpoint.change === "none" && endpoint.isDrifted);
  if (!needsWrite || endpoint.desired === undefined || endpoint.rollout === undefined) return false;
  const targetWrite = { kind: "revert", self: endpoint, body: endpoint.desired } as const;
  return checkDependent(targetWrite, { edge, endpoint: write.self }, paths).blockers.length > 0;
}

function mergeOverrides(upgrade: GateResult, rollout: GateResult): GateResult {
  if (rollout.blockers.length > 0) return rollout;
  return upgrade.overrides.length > 0 ? upgrade : rollout;
}

/** What a write does to the highest version of its object. */
type Direction = "raises" | "keeps" | "lowers";

/**
 * Compares the new version with the highest that the dependent certainly runs. If none is known,
 * the write counts as an upgrade. A write without a version never does.
 */
function findDirection(
  write: SkewWrite,
  written: Version | undefined,
  compare: Edge["compare"],
  paths: VersionPaths,
): Direction {
  if (written === undefined) return "keeps";
  if (write.isRecreate === true) return "raises";
  const highest = highestCertainVersion(write.self, { paths, trust: "status" });
  if (highest === undefined) return "raises";
  if (mayExceed(written, highest, compare)) return "raises";
  return compareVersions(written, highest, "full") < 0 ? "lowers" : "keeps";
}
