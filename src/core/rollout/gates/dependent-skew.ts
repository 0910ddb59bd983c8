import type { JsonObject } from "../../model/object/json.ts";
import { declaredVersion, type VersionPaths } from "../graph/declared-version.ts";
import { waiting } from "../verdict.ts";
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
import {
  closedGate,
  type GateResult,
  gateOfVerdict,
  OPEN,
  unboundedGate,
  unknownVersionGate,
} from "./result.ts";
import { assessPresence } from "./rolled-out.ts";
import {
  appliedVersionOf,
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
    return gateOfVerdict(resolvedEdge, assessPresence(endpoint), versionString);
  }
  if (newVersion !== undefined) {
    return checkDowngrade(write, resolvedEdge, paths, { newVersion, maxVersion });
  }
  // The write leaves the target without a valid version to compare with the dependent's.
  const running = highestOf(knownVersions(endpoint, dependentOptions(paths)));
  if (running === undefined) return OPEN;
  const value =
    versionString === undefined
      ? "this object's value in Git"
      : `${versionString}, this object's value in Git,`;
  const detail = `it runs ${running.text}, but ${value} is not a valid version to compare with`;
  return unknownVersionGate(resolvedEdge, undefined, { detail });
}

function checkDowngrade(
  write: VersionWrite,
  resolvedEdge: ResolvedEdge,
  paths: VersionPaths,
  { newVersion, maxVersion }: { readonly newVersion: Version; readonly maxVersion: VersionBound },
): GateResult {
  const { edge, endpoint } = resolvedEdge;
  const want = newVersion.text;
  function versionIn(body: JsonObject | undefined): Version | undefined {
    return parseVersion(body && declaredVersion(body, paths));
  }
  const inGit = write.kind === "change" ? versionIn(endpoint.desired) : undefined;
  if (inGit !== undefined && compareVersions(inGit, newVersion, edge.compare) > 0) {
    return closedGate(resolvedEdge, "VersionUnsatisfiable", want, inGit.text);
  }
  const running = highestOf(knownVersions(endpoint, dependentOptions(paths)));
  if (running !== undefined && compareVersions(running, newVersion, edge.compare) > 0) {
    return closedGate(resolvedEdge, "VersionAhead", want, running.text);
  }
  switch (maxVersion.kind) {
    case "unbounded":
      return unboundedGate(resolvedEdge, want);
    case "unknown": {
      // A dependent that declares no valid version does not limit its target's version.
      if (versionIn(endpoint.rollout?.object ?? endpoint.desired) === undefined) break;
      const { detail, facts } = maxVersion;
      return gateOfVerdict(resolvedEdge, waiting("VersionUnknown", detail, facts), want);
    }
    case "absent":
    case "version":
      break;
  }
  return running !== undefined && mayExceed(running, newVersion, edge.compare)
    ? unknownVersionGate(resolvedEdge, want, { detail: explainMajorOnly(running, newVersion) })
    : OPEN;
}

/**
 * Whether a write may set a version below the highest that the object runs, or removes its version.
 */
export function mayLowerMaxVersion(
  { self, body, isRecreate }: VersionWrite,
  paths: VersionPaths,
): boolean {
  const applied = appliedVersionOf(self, paths);
  const highest = highestOf(knownVersions(self, dependentOptions(paths)).concat(applied ?? []));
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
 * Whether the new version may be below the object's lowest known one, or below the last applied one,
 * which a manual edit may have lowered since. Removing the version counts too, and so does writing any
 * version in a recreate, or while none is known.
 */
function mayGoBelowLowestVersion(
  write: VersionWrite,
  edge: Pick<ResolvedEdge["edge"], "compare" | "trust">,
  newVersion: Version | undefined,
  paths: VersionPaths,
): boolean {
  if (write.self.rollout === undefined && write.self.change !== "sent") return false;
  const lowestKnownVersion = lowestOf(knownVersions(write.self, { paths, trust: edge.trust }));
  const earlier = [lowestKnownVersion, appliedVersionOf(write.self, paths)].flatMap(
    (each) => each ?? [],
  );
  if (newVersion === undefined) return earlier.length > 0;
  const isUnknown = lowestKnownVersion === undefined || write.self.applied === "lost";
  if (isUnknown || write.isRecreate === true) return true;
  return earlier.some((each) => mayExceed(each, newVersion, edge.compare));
}
