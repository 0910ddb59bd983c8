import { declaredVersion, type VersionPaths } from "../graph/declared-version.ts";
import type { VersionOptions } from "../versions/running.ts";
import {
  compareVersions,
  explainBareMajor,
  highestOf,
  lowestOf,
  mayExceed,
  parseVersion,
  type Version,
} from "../versions/version.ts";
import type { ResolvedEdge, SkewWrite } from "./resolved-edge.ts";
import { closedGate, type GateResult, gateOfVerdict, OPEN, unknownVersionGate } from "./result.ts";
import { assessPresence } from "./rolled-out.ts";
import { knownVersions, maxVersionOf, type VersionBound, wantedVersion } from "./version-bounds.ts";

type LoweringWrite = Pick<SkewWrite, "kind" | "self" | "body" | "isRecreate">;

/**
 * The downgrade rule (see `checkSkew`): a write that lowers the target's lowest version is held
 * while a live dependent runs a higher version than the new one.
 *
 * @param write The write of the target.
 * @param resolvedEdge An edge that points to the target, with its dependent.
 */
export function checkDependent(
  write: LoweringWrite,
  end: ResolvedEdge,
  paths: VersionPaths,
): GateResult {
  const { edge, endpoint } = end;
  const text = declaredVersion(write.body, paths);
  const written = parseVersion(text);
  const maxVersion = maxVersionOf(endpoint, options(paths));
  if (maxVersion.kind === "lowest" || !mayLower(write, edge, written, paths)) return OPEN;
  if (endpoint.observation === "unreadable") {
    return gateOfVerdict(edge, endpoint, assessPresence(endpoint), text);
  }
  const known = highestOf(knownVersions(endpoint, options(paths)));
  return written === undefined
    ? unknownTargetGate(end, text, known)
    : checkDowngrade({ write, end, paths, written }, maxVersion, known);
}

interface Downgrade {
  readonly write: LoweringWrite;
  readonly end: ResolvedEdge;
  readonly paths: VersionPaths;
  readonly written: Version;
}

function checkDowngrade(
  downgrade: Downgrade,
  maxVersion: VersionBound,
  known: Version | undefined,
): GateResult {
  const { end, paths, written } = downgrade;
  const { edge, endpoint } = end;
  const want = written.text;
  if (isNeverSatisfiable(downgrade)) {
    const have = wantedVersion(endpoint, paths) ?? "";
    return closedGate(edge, endpoint, { reason: "VersionUnsatisfiable", want, have });
  }
  if (known !== undefined && compareVersions(known, written, edge.compare) > 0) {
    return closedGate(edge, endpoint, { reason: "VersionAhead", want, have: known.text });
  }
  const finding = checkMaxVersion(downgrade, maxVersion);
  if (finding !== OPEN || known === undefined || !mayExceed(known, written, edge.compare)) {
    return finding;
  }
  return unknownVersionGate(edge, endpoint, want, { detail: explainBareMajor(known, written) });
}

/** Whether a write may set a version below one that the object runs, or removes its version. */
export function mayBeLower(
  { self, body, isRecreate }: LoweringWrite,
  paths: VersionPaths,
): boolean {
  const highest = highestOf(knownVersions(self, options(paths)));
  const written = parseVersion(declaredVersion(body, paths));
  if (written === undefined) return highest !== undefined;
  if (highest === undefined || isRecreate === true) return self.rollout !== undefined;
  return mayExceed(highest, written, "full");
}

/**
 * Whether a write may lower the object's lowest version, under any `compare` and `trust` setting.
 */
export function lowersMinVersion(write: LoweringWrite, paths: VersionPaths): boolean {
  const written = parseVersion(declaredVersion(write.body, paths));
  return (["status", "pods"] as const).some((trust) =>
    mayLower(write, { compare: "full", trust }, written, paths),
  );
}

/**
 * The options for reading a dependent's versions. An edge's `trust` applies only to its target, so
 * this uses the default.
 */
function options(paths: VersionPaths): VersionOptions {
  return { paths, trust: "status" };
}

/**
 * Whether the new version may be below the object's lowest known one. If none is known, any write
 * of a version may be a downgrade.
 */
function mayLower(
  write: LoweringWrite,
  edge: Pick<ResolvedEdge["edge"], "compare" | "trust">,
  written: Version | undefined,
  paths: VersionPaths,
): boolean {
  if (write.self.rollout === undefined && write.self.change !== "sent") return false;
  const known = lowestOf(knownVersions(write.self, { paths, trust: edge.trust }));
  if (written === undefined) return known !== undefined;
  if (known === undefined || write.isRecreate === true) return true;
  return mayExceed(known, written, edge.compare);
}

/**
 * The result for a write that leaves the target without a valid version to compare with the
 * dependent's.
 */
function unknownTargetGate(
  { edge, endpoint }: ResolvedEdge,
  text: string | undefined,
  known: Version | undefined,
): GateResult {
  if (known === undefined) return OPEN;
  const detail = `it runs ${known.text}, but ${newVersion(text)} is not a valid version to compare with`;
  return unknownVersionGate(edge, endpoint, undefined, { detail });
}

function newVersion(text: string | undefined): string {
  return text === undefined ? "this object's value in Git" : `${text}, this object's value in Git,`;
}

function isNeverSatisfiable({ write, end, paths, written }: Downgrade): boolean {
  const { edge, endpoint } = end;
  if (write.kind !== "change" || endpoint.desired === undefined) return false;
  const wanted = parseVersion(declaredVersion(endpoint.desired, paths));
  return wanted !== undefined && compareVersions(wanted, written, edge.compare) > 0;
}

/**
 * Whether the dependent declares a valid version. If not, it does not limit its target's version.
 */
function declaresVersion({ endpoint }: ResolvedEdge, paths: VersionPaths): boolean {
  const live = endpoint.rollout?.object ?? endpoint.desired;
  return live !== undefined && parseVersion(declaredVersion(live, paths)) !== undefined;
}

function checkMaxVersion({ end, paths, written }: Downgrade, maxVersion: VersionBound): GateResult {
  const { edge, endpoint } = end;
  const want = written.text;
  switch (maxVersion.kind) {
    case "lowest":
    case "version":
      return OPEN;
    case "highest":
      return closedGate(edge, endpoint, {
        reason: "RollingOut",
        want,
        have: "not rolled out, so its highest version is not known",
      });
    case "unknown":
      return declaresVersion(end, paths)
        ? closedGate(edge, endpoint, {
            reason: "VersionUnknown",
            want,
            have: maxVersion.detail,
            facts: maxVersion.facts,
          })
        : OPEN;
  }
}
