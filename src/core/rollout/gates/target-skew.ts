import { ANY_VERSION } from "../../base/stored-phrases.ts";
import { declaredVersion, type VersionPaths } from "../../graph/declared-version.ts";
import type { Edge } from "../../graph/model/edge.ts";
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
import type { EdgeEnd, SkewWrite } from "./edge-end.ts";
import { checkExternal } from "./external.ts";
import {
  type GateFinding,
  gateOfVerdict,
  OPEN,
  refusedGate,
  shutGate,
  unknownVersionGate,
} from "./finding.ts";
import { rolledOutGate } from "./gate.ts";
import { assessPresence } from "./rolled-out.ts";
import { floorOf, knownVersions, surelyHighest, wantedVersion } from "./version-bounds.ts";

interface Upward {
  readonly write: SkewWrite;
  readonly end: EdgeEnd;
  readonly paths: VersionPaths;
  readonly written: Version;
  readonly direction: Direction;
}

/**
 * Applies the upgrade rule and the rollout rule (see `checkSkew`) to one target.
 *
 * @param write The write of the dependent.
 * @param end An edge that starts at the dependent, with its target.
 */
export function checkTarget(write: SkewWrite, end: EdgeEnd, paths: VersionPaths): GateFinding {
  const { edge, party } = end;
  const isChange = write.kind === "change";
  const written = parseVersion(declaredVersion(write.body, paths));
  const direction = findDirection(write, written, edge.compare, paths);
  const refusal = isChange ? findRefusal(end, direction, paths) : undefined;
  if (refusal !== undefined) return refusedGate(edge, party, refusal);
  if (party.isDone === true) return OPEN;
  if (direction !== "raises" && !isChange) return OPEN;
  if (edge.external !== "") return checkOutside(end, written, direction);
  if (written === undefined) return rolledOutGate(edge, party, paths);
  const upward = { write, end, paths, written, direction };
  return isChange ? checkChange(upward) : checkRise(upward);
}

/**
 * The target's error, if it blocks the dependent's change. A dependent may be downgraded although
 * the server rejects the target's change, unless that change is a downgrade too: then the dependent
 * would be downgraded for nothing.
 */
function findRefusal(
  { edge, party }: EdgeEnd,
  direction: Direction,
  paths: VersionPaths,
): string | undefined {
  const { refusal } = party;
  if (direction !== "lowers" || party.isRefusedInGit === true) return refusal;
  const wanted = parseVersion(wantedVersion(party, paths));
  const lowest = lowestOf(knownVersions(party, { paths, trust: edge.trust }));
  if (wanted === undefined || lowest === undefined) return refusal;
  return compareVersions(wanted, lowest, edge.compare) < 0 ? refusal : undefined;
}

/**
 * The upgrade rule for a target outside the cluster. Lockstep never changes it, so the rollout rule
 * does not apply.
 */
function checkOutside(
  end: EdgeEnd,
  written: Version | undefined,
  direction: Direction,
): GateFinding {
  if (direction === "lowers") return OPEN;
  return checkExternal(end, {
    want: written?.text,
    reason: "VersionBehind",
    isUnfit: (version) =>
      written !== undefined &&
      direction === "raises" &&
      mayExceed(written, version, end.edge.compare),
  });
}

function checkChange(upward: Upward): GateFinding {
  const { write, end, paths, written, direction } = upward;
  const { edge, party } = end;
  const wanted = parseVersion(wantedVersion(party, paths));
  const isOurs = party.intent !== undefined;
  if (isOurs && wanted !== undefined && compareVersions(written, wanted, edge.compare) > 0) {
    return shutGate(edge, party, {
      reason: "VersionUnsatisfiable",
      want: written.text,
      have: wanted.text,
    });
  }
  if (direction === "lowers") return OPEN;
  const rise = checkRise(upward);
  if (rise.blockers.length > 0 || isHeldByDependents(write, end, paths)) return rise;
  return mergeOverrides(rise, checkRollout(upward));
}

/** The upgrade rule, for a write that raises the dependent's highest version. */
function checkRise(upward: Upward): GateFinding {
  const { end, paths, written, direction } = upward;
  const { edge, party } = end;
  const want = written.text;
  if (direction !== "raises") return OPEN;
  const presence = assessPresence(party);
  if (presence.kind !== "ok") return gateOfVerdict(edge, party, presence, want);
  const floor = floorOf(party, { paths, trust: edge.trust });
  switch (floor.kind) {
    case "version":
      if (!mayExceed(written, floor.version, edge.compare)) return observedGate(upward);
      return compareVersions(written, floor.version, edge.compare) > 0
        ? behindGate(upward, floor.version)
        : unknownFloorGate(upward, explainBareMajor(written, floor.version));
    case "lowest":
    case "highest":
      return shutGate(edge, party, { reason: "RollingOut", want, have: "applied just now" });
    case "unknown":
      return unknownFloorGate(upward, floor.detail);
  }
}

/**
 * A status from an older generation is not trusted: the target may have been downgraded and
 * upgraded since.
 */
function observedGate({ end, written, paths }: Upward): GateFinding {
  const { edge, party } = end;
  const { reading, memos } = party;
  const options = { paths, trust: edge.trust };
  if (reading === undefined || !readVersions(reading, options, memos).isOutdated) return OPEN;
  return shutGate(edge, party, {
    reason: "NotObserved",
    want: written.text,
    have: notObservedText(reading.object),
  });
}

/**
 * A version known to be too low is reported even if others are unknown, because only unknown
 * versions can be overridden.
 */
function unknownFloorGate({ end, written, paths }: Upward, detail: string): GateFinding {
  const { edge, party } = end;
  const want = written.text;
  const known = knownVersions(party, { paths, trust: edge.trust });
  const low = known.find((each) => compareVersions(each, written, edge.compare) < 0);
  return low === undefined
    ? unknownVersionGate(edge, party, want, detail)
    : shutGate(edge, party, { reason: "VersionBehind", want, have: low.text });
}

function behindGate({ end, written, paths }: Upward, floor: Version): GateFinding {
  const { edge, party } = end;
  const want = written.text;
  const versions =
    party.reading && readVersions(party.reading, { paths, trust: edge.trust }, party.memos);
  const isStatusOnly =
    versions?.statusBehindPods === true &&
    !versions.seesPods &&
    versions.running.includes(floor.text);
  return isStatusOnly
    ? shutGate(edge, party, {
        reason: "StatusBehindPods",
        want,
        have: `status reports ${floor.text}, but its pods run a newer version`,
      })
    : shutGate(edge, party, { reason: "VersionBehind", want, have: floor.text });
}

/** The rollout rule: the target's own change must be rolled out. */
function checkRollout({ end, paths }: Upward): GateFinding {
  const { edge, party } = end;
  const rollout = rolledOutGate(edge, party, paths);
  if (rollout.blockers.length > 0) return rollout;
  const text = wantedVersion(party, paths);
  if (parseVersion(text) !== undefined) return rollout;
  const detail = text === undefined ? "it declares no version" : `${text} is not a valid version`;
  return unknownVersionGate(edge, party, ANY_VERSION, detail);
}

/**
 * The exception to the rollout rule: the target's write is itself held by the downgrade rule, for
 * this dependent or another. That write may be a change from Git or a revert.
 */
function isHeldByDependents(
  write: SkewWrite,
  { edge, party }: EdgeEnd,
  paths: VersionPaths,
): boolean {
  if (party.isHeldBelow === true) return true;
  const isToBeWritten = party.change === "pending" || (party.change === "none" && party.isDrifted);
  if (!isToBeWritten || party.intent === undefined || party.reading === undefined) return false;
  const targetWrite = { kind: "revert", self: party, body: party.intent } as const;
  return checkDependent(targetWrite, { edge, party: write.self }, paths).blockers.length > 0;
}

function mergeOverrides(rise: GateFinding, rollout: GateFinding): GateFinding {
  if (rollout.blockers.length > 0) return rollout;
  return rise.overrides.length > 0 ? rise : rollout;
}

/** What a write does to the highest version of its object. */
type Direction = "raises" | "keeps" | "lowers";

/**
 * Compares the written version with the highest that the dependent certainly runs. If none is
 * known, the write counts as an upgrade. A write without a version never does.
 */
function findDirection(
  write: SkewWrite,
  written: Version | undefined,
  compare: Edge["compare"],
  paths: VersionPaths,
): Direction {
  if (written === undefined) return "keeps";
  if (write.isMadeAnew === true) return "raises";
  const highest = surelyHighest(write.self, { paths, trust: "status" });
  if (highest === undefined) return "raises";
  if (mayExceed(written, highest, compare)) return "raises";
  return compareVersions(written, highest, "full") < 0 ? "lowers" : "keeps";
}
