import { REPORTS_NO_VERSION } from "../../base/stored-phrases.ts";
import type { VersionPaths } from "../../graph/declared-version.ts";
import type { Edge, Gate } from "../../graph/model/edge.ts";
import { notObservedText } from "../observed-generation.ts";
import type { Party } from "../party.ts";
import { type Verdict, waiting } from "../verdict.ts";
import { readVersions } from "../versions/running.ts";
import {
  isInRange,
  isOpenUpwards,
  isOutOfRange,
  parseVersion,
  parseVersions,
} from "../versions/version.ts";
import type { EdgeEnd } from "./edge-end.ts";
import { checkExternal } from "./external.ts";
import {
  type GateFinding,
  gateOfVerdict,
  OPEN,
  refusedGate,
  shutGate,
  unknownVersionGate,
} from "./finding.ts";
import { assessPresence, assessReady, assessRolledOut } from "./rolled-out.ts";
import { ceilOf, sentVersion, wantedVersion } from "./version-bounds.ts";

/**
 * Checks the gate of one edge before a change of its dependent. Informational edges are always
 * open, and so are `lockstep` edges, which `checkSkew` handles.
 *
 * @param end The edge and its target. The caller must make sure that the rollout status is fresh
 * before it acts on an open gate.
 */
export function evaluateGate(end: EdgeEnd, paths: VersionPaths): GateFinding {
  const { edge, party: target } = end;
  const { gate } = edge;
  if (edge.informational || gate.kind === "lockstep") return OPEN;
  if (target.refusal !== undefined) return refusedGate(edge, target, target.refusal);
  if (isNotAwaited(end)) return OPEN;
  if (edge.external !== "") return externalGate(end, gate);
  switch (gate.kind) {
    case "exists":
      return gateOfVerdict(edge, target, assessExists(target), "exists");
    case "ready":
      return gateOfVerdict(edge, target, assessReady(target), "ready");
    case "rolled-out":
      return rolledOutGate(edge, target, paths);
    case "range":
      return rangeGate(end, gate.range, paths);
  }
}

/**
 * Whether waiting is pointless: the target is a finished Job, or its own downgrade is held until a
 * dependent goes first. The rollout rule has the same exception. It does not apply to a range,
 * which is about the running version.
 */
function isNotAwaited({ edge, party }: EdgeEnd): boolean {
  if (party.isDone === true || edge.gate.kind === "range") return party.isDone === true;
  return party.isHeldBelow === true && assessPresence(party).kind === "ok";
}

function externalGate(end: EdgeEnd, gate: Gate): GateFinding {
  const range = gate.kind === "range" ? gate.range : undefined;
  return checkExternal(end, {
    want: range,
    reason: "VersionOutOfRange",
    isUnfit: (version) => range !== undefined && !isInRange(version, range),
  });
}

/** Checks the gate `rolled-out`. For a target without a declared version it equals `ready`. */
export function rolledOutGate(edge: Edge, target: Party, paths: VersionPaths): GateFinding {
  const want = wantedVersion(target, paths) ?? "ready";
  const verdict = assessRolledOut(target, { paths, trust: edge.trust });
  if (verdict.kind === "waiting" && verdict.reason === "VersionUnknown") {
    return unknownVersionGate(edge, target, want, verdict.message);
  }
  return gateOfVerdict(edge, target, verdict, want);
}

function assessExists(target: Party): Verdict {
  const presence = assessPresence(target);
  if (presence.kind !== "ok" || target.change !== "pending") return presence;
  return waiting("TargetNotApplied", "its own change is not applied yet");
}

/**
 * Every running version, the live spec's version and any version written in this pass must be in
 * the range.
 */
function rangeGate(
  { edge, party: target }: EdgeEnd,
  range: string,
  paths: VersionPaths,
): GateFinding {
  const want = range;
  const presence = assessPresence(target);
  if (presence.kind !== "ok") return gateOfVerdict(edge, target, presence, want);
  if (target.reading === undefined) {
    const verdict = waiting("RollingOut", "applied just now; not observed yet");
    return gateOfVerdict(edge, target, verdict, want);
  }
  const versions = readVersions(target.reading, { paths, trust: edge.trust }, target.memos);
  const sentText = sentVersion(target, paths);
  const texts = sentText === undefined ? versions.all : [...versions.all, sentText];
  const outside = texts.filter((text) => isOutside(text, range));
  if (outside.length > 0) {
    return shutGate(edge, target, { reason: "VersionOutOfRange", want, have: outside.join(", ") });
  }
  if (versions.isOutdated) {
    const have = notObservedText(target.reading.object);
    return shutGate(edge, target, { reason: "NotObserved", want, have });
  }
  // A status reports only the lowest version, so higher ones are unknown until the rollout ends.
  if (!isOpenUpwards(range) && ceilOf(target, { paths, trust: edge.trust }).kind === "highest") {
    const have = "not rolled out, so its highest version is not known";
    return shutGate(edge, target, { reason: "RollingOut", want, have });
  }
  const detail = silenceOf(versions.unknown, texts) ?? findPartlyInRange(texts, range);
  return detail === undefined ? OPEN : unknownVersionGate(edge, target, want, detail);
}

function isOutside(text: string, range: string): boolean {
  const version = parseVersion(text);
  return version !== undefined && isOutOfRange(version, range);
}

function findPartlyInRange(texts: readonly string[], range: string): string | undefined {
  const bare = parseVersions(texts).find((each) => !isInRange(each, range));
  return bare && `only some versions of ${bare.text} are in the range; use a more specific version`;
}

function silenceOf(unknown: readonly string[], texts: readonly string[]): string | undefined {
  const strange = texts.find((text) => parseVersion(text) === undefined);
  if (strange !== undefined) return `${strange} is not a valid version`;
  if (texts.length === 0) return "it declares no version";
  return unknown[0] === undefined ? undefined : `${unknown[0]} ${REPORTS_NO_VERSION}`;
}
