import type { EdgeEndpoint } from "../edge-endpoint.ts";
import { declaredVersion, type VersionPaths } from "../graph/declared-version.ts";
import { assessHealth } from "../health/health.ts";
import { readVersions, type VersionOptions, type VersionStatus } from "../versions/running.ts";
import {
  highestOf,
  isSameVersion,
  lowestOf,
  parseVersion,
  parseVersions,
  type Version,
} from "../versions/version.ts";
import { findUnreportedVersion, type UnknownVersion } from "./result.ts";

/** The lowest or highest version that an object runs or is about to run. */
export type VersionBound =
  | { readonly kind: "version"; readonly version: Version }
  /** The object does not exist, which ranks below every version. */
  | { readonly kind: "absent" }
  /**
   * The highest version is unknown, because a rollout may be in progress and the status reports
   * only the lowest. This ranks above every version.
   */
  | { readonly kind: "unbounded" }
  /** The object exists but its version is unknown, for the reason in `detail`. */
  | ({ readonly kind: "unknown" } & UnknownVersion);

const UNREADABLE: VersionBound = { kind: "unknown", detail: "it could not be read" };
const UNDECLARED: VersionBound = { kind: "unknown", detail: "it declares no version" };

/**
 * The lowest version that a target runs or is about to run. If it is `unknown`, upgrades of the
 * dependent are held, unless the edge has `unknownVersion: allow`.
 */
export function minVersionOf(endpoint: EdgeEndpoint, options: VersionOptions): VersionBound {
  if (endpoint.observation === "unreadable") return UNREADABLE;
  if (endpoint.rollout === undefined) return { kind: "absent" };
  const versions = readVersions(endpoint.rollout, options, endpoint.memos);
  return findUnknownBound(versions) ?? boundOf(versionStringsOf(endpoint, options), lowestOf);
}

/**
 * The highest version that an object runs or is about to run, including a write of this pass.
 */
export function maxVersionOf(endpoint: EdgeEndpoint, options: VersionOptions): VersionBound {
  if (endpoint.observation === "unreadable") return UNREADABLE;
  if (endpoint.rollout === undefined) {
    return endpoint.change === "sent"
      ? boundOf(versionStringsOf(endpoint, options), highestOf)
      : { kind: "absent" };
  }
  const versions = readVersions(endpoint.rollout, options, endpoint.memos);
  const areAllPodsVisible = versions.hasVisiblePods || versions.isScaledDown;
  if (versions.declared !== undefined && !areAllPodsVisible) {
    if (endpoint.change === "sent" || !isRolloutComplete(endpoint, versions)) {
      return { kind: "unbounded" };
    }
  }
  return findUnknownBound(versions) ?? boundOf(versionStringsOf(endpoint, options), highestOf);
}

/**
 * The versions that an object is known to run or declare, without invalid ones. The list may be
 * incomplete.
 */
export function knownVersions(endpoint: EdgeEndpoint, options: VersionOptions): readonly Version[] {
  return parseVersions(versionStringsOf(endpoint, options));
}

/**
 * The highest version that an object certainly runs or is about to run. If the running version
 * comes from the status instead of from pods, it may be outdated, so only the spec and a planned
 * write count.
 */
export function highestCertainVersion(
  endpoint: EdgeEndpoint,
  options: VersionOptions,
): Version | undefined {
  const versions = endpoint.rollout && readVersions(endpoint.rollout, options, endpoint.memos);
  const trustsOnlySpec = versions?.declared !== undefined && !versions.hasVisiblePods;
  const versionStrings = trustsOnlySpec
    ? [versions.declared, plannedVersionOf(endpoint, options.paths)]
    : versionStringsOf(endpoint, options);
  return highestOf(parseVersions(versionStrings));
}

/** The running versions, the live spec's version, and the version of a planned write. */
export function versionStringsOf(
  endpoint: EdgeEndpoint,
  options: VersionOptions,
): readonly string[] {
  const { rollout, memos } = endpoint;
  const observedVersions = rollout === undefined ? [] : readVersions(rollout, options, memos).all;
  const plannedVersion = plannedVersionOf(endpoint, options.paths);
  return plannedVersion === undefined ? observedVersions : [...observedVersions, plannedVersion];
}

/**
 * Whether the object is healthy and reports only its declared version. A status shows only the
 * lowest version, so the highest is unknown during a rollout.
 */
function isRolloutComplete(
  { rollout, memos }: EdgeEndpoint,
  { declared = "", running }: VersionStatus,
): boolean {
  return (
    running.length > 0 &&
    running.every((text) => isSameVersion(text, declared)) &&
    rollout !== undefined &&
    memos.call(assessHealth, rollout).kind === "ok"
  );
}

function findUnknownBound(versions: VersionStatus): VersionBound | undefined {
  if (versions.declared === undefined) return UNDECLARED;
  const unreported = findUnreportedVersion(versions);
  return unreported && { kind: "unknown", ...unreported };
}

export function boundOf(
  versionStrings: readonly string[],
  choose: (versions: readonly Version[]) => Version | undefined,
): VersionBound {
  const invalid = versionStrings.find((text) => parseVersion(text) === undefined);
  if (invalid !== undefined) {
    return { kind: "unknown", detail: `${invalid} is not a valid version` };
  }
  const version = choose(parseVersions(versionStrings));
  return version === undefined ? UNDECLARED : { kind: "version", version };
}

/** The version in Git, or in the live spec if the stack does not manage or update the object. */
export function desiredVersionOf(endpoint: EdgeEndpoint, paths: VersionPaths): string | undefined {
  const body = endpoint.desired ?? endpoint.rollout?.object;
  return body === undefined ? undefined : declaredVersion(body, paths);
}

/** The version that Lockstep last applied, or else that of the live spec. */
export function appliedVersionOf(
  { applied, rollout }: EdgeEndpoint,
  paths: VersionPaths,
): Version | undefined {
  const body = typeof applied === "object" ? applied : rollout?.object;
  return parseVersion(body && declaredVersion(body, paths));
}

/** The version of a write that this pass has already planned, if there is one. */
function plannedVersionOf(endpoint: EdgeEndpoint, paths: VersionPaths): string | undefined {
  const body = endpoint.planned ?? (endpoint.change === "sent" ? endpoint.desired : undefined);
  return body === undefined ? undefined : declaredVersion(body, paths);
}
