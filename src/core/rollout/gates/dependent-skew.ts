import { ANY_VERSION } from "../../base/stored-phrases.ts";
import { declaredVersion, type VersionPaths } from "../../graph/declared-version.ts";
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
import type { EdgeEnd, SkewWrite } from "./edge-end.ts";
import { type GateFinding, gateOfVerdict, OPEN, shutGate, unknownVersionGate } from "./finding.ts";
import { assessPresence } from "./rolled-out.ts";
import { type Bound, ceilOf, knownVersions, wantedVersion } from "./version-bounds.ts";

type LoweringWrite = Pick<SkewWrite, "kind" | "self" | "body" | "isMadeAnew">;

/**
 * The downgrade rule (see `checkSkew`): a write that lowers the target's lowest version is held
 * while a live dependent runs a higher version than the written one.
 *
 * @param write The write of the target.
 * @param end An edge that points to the target, with its dependent.
 */
export function checkDependent(
  write: LoweringWrite,
  end: EdgeEnd,
  paths: VersionPaths,
): GateFinding {
  const { edge, party } = end;
  const text = declaredVersion(write.body, paths);
  const written = parseVersion(text);
  const ceil = ceilOf(party, options(paths));
  if (ceil.kind === "lowest" || !mayLower(write, edge, written, paths)) return OPEN;
  if (party.sighting === "unreadable") {
    return gateOfVerdict(edge, party, assessPresence(party), text ?? ANY_VERSION);
  }
  const known = highestOf(knownVersions(party, options(paths)));
  return written === undefined
    ? unknownTargetGate(end, text, known)
    : checkLowering({ write, end, paths, written }, ceil, known);
}

interface Downward {
  readonly write: LoweringWrite;
  readonly end: EdgeEnd;
  readonly paths: VersionPaths;
  readonly written: Version;
}

function checkLowering(downward: Downward, ceil: Bound, known: Version | undefined): GateFinding {
  const { end, paths, written } = downward;
  const { edge, party } = end;
  const want = written.text;
  if (isNeverSatisfiable(downward)) {
    const have = wantedVersion(party, paths) ?? "";
    return shutGate(edge, party, { reason: "VersionUnsatisfiable", want, have });
  }
  if (known !== undefined && compareVersions(known, written, edge.compare) > 0) {
    return shutGate(edge, party, { reason: "VersionAhead", want, have: known.text });
  }
  const finding = checkCeil(downward, ceil);
  if (finding !== OPEN || known === undefined || !mayExceed(known, written, edge.compare)) {
    return finding;
  }
  return unknownVersionGate(edge, party, want, explainBareMajor(known, written));
}

/** Whether a write may set a version below one that the object runs, or removes its version. */
export function mayBeLower(
  { self, body, isMadeAnew }: LoweringWrite,
  paths: VersionPaths,
): boolean {
  const highest = highestOf(knownVersions(self, options(paths)));
  const written = parseVersion(declaredVersion(body, paths));
  if (written === undefined) return highest !== undefined;
  if (highest === undefined || isMadeAnew === true) return self.reading !== undefined;
  return mayExceed(highest, written, "full");
}

/**
 * Whether a write may lower the object's lowest version, under any `compare` and `trust` setting.
 */
export function lowersFloor(write: LoweringWrite, paths: VersionPaths): boolean {
  const written = parseVersion(declaredVersion(write.body, paths));
  return (["status", "pods"] as const).some((trust) =>
    mayLower(write, { compare: "full", trust }, written, paths),
  );
}

/** An edge's `trust` applies only to its target, so dependents use the default. */
function options(paths: VersionPaths): VersionOptions {
  return { paths, trust: "status" };
}

/**
 * Compares with the lowest known version. If none is known, any write of a version may be a
 * downgrade.
 */
function mayLower(
  write: LoweringWrite,
  edge: Pick<EdgeEnd["edge"], "compare" | "trust">,
  written: Version | undefined,
  paths: VersionPaths,
): boolean {
  if (write.self.reading === undefined && write.self.change !== "sent") return false;
  const known = lowestOf(knownVersions(write.self, { paths, trust: edge.trust }));
  if (written === undefined) return known !== undefined;
  if (known === undefined || write.isMadeAnew === true) return true;
  return mayExceed(known, written, edge.compare);
}

/**
 * The write leaves the target without a valid version, so it cannot be compared with the
 * dependent's.
 */
function unknownTargetGate(
  { edge, party }: EdgeEnd,
  text: string | undefined,
  known: Version | undefined,
): GateFinding {
  if (known === undefined) return OPEN;
  const detail = `it runs ${known.text}, but ${newVersion(text)} is not a valid version to compare with`;
  return unknownVersionGate(edge, party, ANY_VERSION, detail);
}

function newVersion(text: string | undefined): string {
  return text === undefined ? "this object's value in Git" : `${text}, this object's value in Git,`;
}

function isNeverSatisfiable({ write, end, paths, written }: Downward): boolean {
  const { edge, party } = end;
  if (write.kind !== "change" || party.intent === undefined) return false;
  const wanted = parseVersion(declaredVersion(party.intent, paths));
  return wanted !== undefined && compareVersions(wanted, written, edge.compare) > 0;
}

/** A dependent without a declared version does not limit its target's version. */
function declaresVersion({ party }: EdgeEnd, paths: VersionPaths): boolean {
  const live = party.reading?.object ?? party.intent;
  return live !== undefined && parseVersion(declaredVersion(live, paths)) !== undefined;
}

function checkCeil({ end, paths, written }: Downward, ceil: Bound): GateFinding {
  const { edge, party } = end;
  const want = written.text;
  switch (ceil.kind) {
    case "lowest":
    case "version":
      return OPEN;
    case "highest":
      return shutGate(edge, party, {
        reason: "RollingOut",
        want,
        have: "not rolled out, so its highest version is not known",
      });
    case "unknown":
      return declaresVersion(end, paths)
        ? shutGate(edge, party, { reason: "VersionUnknown", want, have: ceil.detail })
        : OPEN;
  }
}
