import { declaredVersion, type VersionPaths } from "../graph/declared-version.ts";
import type { VersionOptions } from "../versions/running.ts";
import {
  compareVersions,
  explainMajorOnly,
  highestOf,
  lowestOf,
  mayExceed,
  parseVersion,
  type Version,
} from "../versions/version.ts";
import type { ResolvedEdge, SkewWrite } from "./resolved-edge.ts";
import { closedGate, type GateResult, gateOfVerdict, OPEN, unknownVersionGate } from "./result.ts";
import { assessPresence } from "./rolled-out.ts";
import {
  desiredVersionOf,
  knownVersions,
  maxVersionOf,
  type VersionBound,
} from "./version-bounds.ts";

type VersionWrite = Pick<SkewWrite, "kind" | "self" | "body" | "isRecreate">;

/**
 * The downgrade rule (see `checkSkew`): a write that lowers the target's lowest version is held
 * while a live dependent runs a higher version than the new one.
 *
 * @param write The write of the target.
 * @param resolvedEdge An edge that points to the target, with its dependent.
 */
export function checkDowngradeRule(
  write: VersionWrite,
  resolvedEdge: ResolvedEdge,
  paths: VersionPaths,
): GateResult {
  const { edge, endpoint } = resolvedEdge;
  const versionString = declaredVersion(write.body, paths);
  const newVersion = parseVersion(versionString);
  const maxVersion = maxVersionOf(endpoint, dependentOptions(paths));
  if (maxVersion.kind === "absent" || !mayGoBelowLowestVersion(write, edge, newVersion, paths)) {
    return OPEN;
  }
  if (endpoint.observation === "unreadable") {
    return gateOfVerdict(edge, endpoint, assessPresence(endpoint), versionString);
  }
  const dependentVersion = highestOf(knownVersions(endpoint, dependentOptions(paths)));
  return newVersion === undefined
    ? invalidTargetVersionGate(resolvedEdge, versionString, dependentVersion)
    : checkDowngrade({ write, resolvedEdge, paths, newVersion }, maxVersion, dependentVersion);
}

interface Downgrade {
  readonly write: VersionWrite;
  readonly resolvedEdge: ResolvedEdge;
  readonly paths: VersionPaths;
  readonly newVersion: Version;
}

function checkDowngrade(
  downgrade: Downgrade,
  maxVersion: VersionBound,
  dependentVersion: Version | undefined,
): GateResult {
  const { resolvedEdge, paths, newVersion } = downgrade;
  const { edge, endpoint } = resolvedEdge;
  const want = newVersion.text;
  if (isDependentAheadInGit(downgrade)) {
    const have = desiredVersionOf(endpoint, paths) ?? "";
    return closedGate(edge, endpoint, { reason: "VersionUnsatisfiable", want, have });
  }
  if (
    dependentVersion !== undefined &&
    compareVersions(dependentVersion, newVersion, edge.compare) > 0
  ) {
    return closedGate(edge, endpoint, {
      reason: "VersionAhead",
      want,
      have: dependentVersion.text,
    });
  }
  const result = checkUnknownMaxVersion(downgrade, maxVersion);
  if (
    result !== OPEN ||
    dependentVersion === undefined ||
    !mayExceed(dependentVersion, newVersion, edge.compare)
  ) {
    return result;
  }
  return unknownVersionGate(edge, endpoint, want, {
    detail: explainMajorOnly(dependentVersion, newVersion),
  });
}

/**
 * Whether a write may set a version below the highest that the object runs, or removes its version.
 */
export function mayLowerMaxVersion(
  { self, body, isRecreate }: VersionWrite,
  paths: VersionPaths,
): boolean {
  const highest = highestOf(knownVersions(self, dependentOptions(paths)));
  const newVersion = parseVersion(declaredVersion(body, paths));
  if (newVersion === undefined) return highest !== undefined;
  if (highest === undefined || isRecreate === true) return self.rollout !== undefined;
  return mayExceed(highest, newVersion, "full");
}

/**
 * Whether a write may lower the object's lowest version, under at least one of the `compare` and
 * `trust` settings that an edge can have.
 */
export function mayLowerMinVersion(write: VersionWrite, paths: VersionPaths): boolean {
  const newVersion = parseVersion(declaredVersion(write.body, paths));
  return (["status", "pods"] as const).some((trust) =>
    mayGoBelowLowestVersion(write, { compare: "full", trust }, newVersion, paths),
  );
}

/**
 * The options for reading a dependent's versions. An edge's `trust` applies only to its target, so
 * this uses the default.
 */
function dependentOptions(paths: VersionPaths): VersionOptions {
  return { paths, trust: "status" };
}

/**
 * Whether the new version may be below the object's lowest known one. Removing the version counts
 * too, and so does writing any version in a recreate, or while none is known.
 */
function mayGoBelowLowestVersion(
  write: VersionWrite,
  edge: Pick<ResolvedEdge["edge"], "compare" | "trust">,
  newVersion: Version | undefined,
  paths: VersionPaths,
): boolean {
  if (write.self.rollout === undefined && write.self.change !== "sent") return false;
  const lowestKnownVersion = lowestOf(knownVersions(write.self, { paths, trust: edge.trust }));
  if (newVersion === undefined) return lowestKnownVersion !== undefined;
  if (lowestKnownVersion === undefined || write.isRecreate === true) return true;
  return mayExceed(lowestKnownVersion, newVersion, edge.compare);
}

/**
 * The result for a write that leaves the target without a valid version to compare with the
 * dependent's.
 */
function invalidTargetVersionGate(
  { edge, endpoint }: ResolvedEdge,
  versionString: string | undefined,
  dependentVersion: Version | undefined,
): GateResult {
  if (dependentVersion === undefined) return OPEN;
  const detail = `it runs ${dependentVersion.text}, but ${describeInvalidVersion(versionString)} is not a valid version to compare with`;
  return unknownVersionGate(edge, endpoint, undefined, { detail });
}

function describeInvalidVersion(versionString: string | undefined): string {
  return versionString === undefined
    ? "this object's value in Git"
    : `${versionString}, this object's value in Git,`;
}

function isDependentAheadInGit({ write, resolvedEdge, paths, newVersion }: Downgrade): boolean {
  const { edge, endpoint } = resolvedEdge;
  if (write.kind !== "change" || endpoint.desired === undefined) return false;
  const desiredVersion = parseVersion(declaredVersion(endpoint.desired, paths));
  return (
    desiredVersion !== undefined && compareVersions(desiredVersion, newVersion, edge.compare) > 0
  );
}

/**
 * Whether the dependent declares a valid version. If not, it does not limit its target's version.
 */
function declaresVersion({ endpoint }: ResolvedEdge, paths: VersionPaths): boolean {
  const body = endpoint.rollout?.object ?? endpoint.desired;
  return body !== undefined && parseVersion(declaredVersion(body, paths)) !== undefined;
}

function checkUnknownMaxVersion(
  { resolvedEdge, paths, newVersion }: Downgrade,
  maxVersion: VersionBound,
): GateResult {
  const { edge, endpoint } = resolvedEdge;
  const want = newVersion.text;
  switch (maxVersion.kind) {
    case "absent":
    case "version":
      return OPEN;
    case "unbounded":
      return closedGate(edge, endpoint, {
        reason: "RollingOut",
        want,
        have: "not rolled out, so its highest version is not known",
      });
    case "unknown":
      return declaresVersion(resolvedEdge, paths)
        ? closedGate(edge, endpoint, {
            reason: "VersionUnknown",
            want,
            have: maxVersion.detail,
            facts: maxVersion.facts,
          })
        : OPEN;
  }
}
