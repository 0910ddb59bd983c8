import { REPORTS_NO_VERSION } from "../../base/stored-phrases.ts";
import { declaredVersion, type VersionPaths } from "../../graph/declared-version.ts";
import { assessHealth } from "../health/health.ts";
import type { Party } from "../party.ts";
import { readVersions, type VersionOptions, type VersionReading } from "../versions/running.ts";
import {
  highestOf,
  isSameVersion,
  lowestOf,
  parseVersion,
  parseVersions,
  type Version,
} from "../versions/version.ts";

/** The lowest or highest version that an object runs or is about to run. */
export type Bound =
  | { readonly kind: "version"; readonly version: Version }
  /** The object does not exist, which ranks below every version. */
  | { readonly kind: "lowest" }
  /** The object may run any version, which ranks above every version. */
  | { readonly kind: "highest" }
  /** The object exists but its version is unknown, for the reason in `detail`. */
  | { readonly kind: "unknown"; readonly detail: string };

/** The lowest version of a target. `unknown` counts as below every version. */
export function floorOf(party: Party, options: VersionOptions): Bound {
  if (party.sighting === "unreadable") return { kind: "unknown", detail: "it could not be read" };
  if (party.reading === undefined) return { kind: "lowest" };
  const versions = readVersions(party.reading, options, party.memos);
  return silenceOf(versions) ?? boundOf(textsOf(party, options), lowestOf);
}

/** The highest version of a dependent. */
export function ceilOf(party: Party, options: VersionOptions): Bound {
  if (party.sighting === "unreadable") return { kind: "unknown", detail: "it could not be read" };
  if (party.reading === undefined) {
    return party.change === "sent"
      ? boundOf(textsOf(party, options), highestOf)
      : { kind: "lowest" };
  }
  const versions = readVersions(party.reading, options, party.memos);
  const isComplete = versions.seesPods || versions.nothingRuns;
  if (versions.declared !== undefined && !isComplete) {
    if (party.change === "sent" || !isSettled(party, versions)) return { kind: "highest" };
  }
  return silenceOf(versions) ?? boundOf(textsOf(party, options), highestOf);
}

/** The versions that an object is known to have. There may be others. */
export function knownVersions(party: Party, options: VersionOptions): readonly Version[] {
  return parseVersions(textsOf(party, options));
}

/**
 * The highest version that an object certainly runs or is about to run. A status may be outdated,
 * so without visible pods only the spec counts.
 */
export function surelyHighest(party: Party, options: VersionOptions): Version | undefined {
  const versions = party.reading && readVersions(party.reading, options, party.memos);
  const isOfStatus = versions?.declared !== undefined && !versions.seesPods;
  const texts = isOfStatus
    ? [versions.declared, sentVersion(party, options.paths)]
    : textsOf(party, options);
  return highestOf(parseVersions(texts));
}

/** The running versions, the live spec's version, and any version written since the read. */
function textsOf(party: Party, options: VersionOptions): readonly string[] {
  const seen =
    party.reading === undefined ? [] : readVersions(party.reading, options, party.memos).all;
  const sentText = sentVersion(party, options.paths);
  return sentText === undefined ? seen : [...seen, sentText];
}

/**
 * If the status reports only the lowest version, the highest is known only once the rollout has
 * ended.
 */
function isSettled({ reading, memos }: Party, { declared = "", running }: VersionReading): boolean {
  return (
    running.length > 0 &&
    running.every((text) => isSameVersion(text, declared)) &&
    reading !== undefined &&
    memos.call(assessHealth, reading).kind === "ok"
  );
}

function silenceOf(versions: VersionReading): Bound | undefined {
  if (versions.declared === undefined) return { kind: "unknown", detail: "it declares no version" };
  const [silent] = versions.unknown;
  if (silent === undefined) return undefined;
  return { kind: "unknown", detail: `${silent} ${REPORTS_NO_VERSION}` };
}

function boundOf(
  texts: readonly string[],
  choose: (versions: readonly Version[]) => Version | undefined,
): Bound {
  const strange = texts.find((text) => parseVersion(text) === undefined);
  if (strange !== undefined) {
    return { kind: "unknown", detail: `${strange} is not a valid version` };
  }
  const version = choose(parseVersions(texts));
  return version === undefined
    ? { kind: "unknown", detail: "it declares no version" }
    : { kind: "version", version };
}

/** The version in Git, or in the live spec of an unmanaged object. */
export function wantedVersion(party: Party, paths: VersionPaths): string | undefined {
  const body = party.intent ?? party.reading?.object;
  return body === undefined ? undefined : declaredVersion(body, paths);
}

/** The version of a write that was planned after the read, if there is one. */
export function sentVersion(party: Party, paths: VersionPaths): string | undefined {
  const body = party.planned ?? (party.change === "sent" ? party.intent : undefined);
  return body === undefined ? undefined : declaredVersion(body, paths);
}
