import type { Memos } from "../../model/base/memoize.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf, isTerminating } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { EdgeEndpoint } from "../edge-endpoint.ts";
import { versionRuleOf } from "../graph/declared-version.ts";
import { assessHealth } from "../health/health.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { failed, firstNotOk, isUnproven, OK, type Verdict, waiting } from "../verdict.ts";
import { readVersions, type VersionOptions } from "../versions/running.ts";
import {
  compareVersions,
  isSameVersion,
  parseVersion,
  parseVersions,
  type Version,
} from "../versions/version.ts";
import { findUnreportedVersion } from "./result.ts";

/**
 * Whether an object exists and is not being deleted. An object created in this pass counts as
 * existing, and so does a Job that was deleted after it finished.
 */
export function assessPresence(endpoint: EdgeEndpoint): Verdict {
  switch (endpoint.observation) {
    case "unreadable":
      return endpoint.missingPermission === undefined
        ? waiting("Unreadable", "it could not be read")
        : waiting("Unreadable", endpoint.missingPermission, { denied: true });
    case "not-served":
      return waiting("NotServed", "the cluster does not serve this kind yet");
    case "absent":
      if (endpoint.change === "sent" || endpoint.hasNothingToRun === true) return OK;
      return endpoint.desired === undefined
        ? waiting("TargetNotFound", "it is neither in the cluster nor in Git")
        : waiting("TargetNotApplied", "it has not been created yet");
    case "present":
      if (endpoint.isBeingRecreated === true) {
        return waiting("TargetTerminating", "it is about to be recreated");
      }
      return endpoint.rollout !== undefined && isTerminating(endpoint.rollout.object)
        ? waiting("TargetTerminating", "it is being deleted")
        : OK;
  }
}

export const NOT_OBSERVED_YET = waiting("RollingOut", "it has yet to roll out");

/**
 * Whether a target exists, matches Git and is ready, according to a read made after our last write.
 * Versions are not checked.
 */
export function assessReady(endpoint: EdgeEndpoint): Verdict {
  if (endpoint.hookVerdict !== undefined) return endpoint.hookVerdict;
  const presence = assessPresence(endpoint);
  if (presence.kind !== "ok") return presence;
  if (endpoint.hasNothingToRun === true) return OK;
  if (endpoint.change === "pending") {
    return waiting("TargetNotApplied", "its own change is not applied yet");
  }
  if (endpoint.change === "sent" || endpoint.rollout === undefined) return NOT_OBSERVED_YET;
  if (endpoint.isDrifted) {
    return waiting("TargetNotApplied", "its live spec differs from what was applied");
  }
  const health = endpoint.memos.call(assessHealth, endpoint.rollout);
  // Until the operator reacts, the pods still run the previous spec, so neither success nor a pod
  // failure counts. A failure has a `cause` only if it comes from pods or workloads.
  const mayReflectOldPods =
    health.kind === "ok" || (health.kind === "failed" && health.cause !== undefined);
  const verdict = mayReflectOldPods ? (endpoint.operatorLag ?? health) : health;
  return withRecreationNote(endpoint, withInstability(verdict, endpoint));
}

/**
 * A failure also outranks the wait for a crashed pod to become ready again, unless the pods may be
 * about to be replaced.
 */
function withInstability(verdict: Verdict, { instability, operatorLag }: EdgeEndpoint): Verdict {
  if (instability === undefined || verdict.kind === "failed") return verdict;
  if (verdict.kind === "ok") return instability;
  if (isUnproven(instability)) return verdict;
  const mayBeReplaced = verdict.reason === "NotObserved" || operatorLag !== undefined;
  return instability.kind === "failed" && !mayBeReplaced ? instability : verdict;
}

/**
 * Whether a target is ready and every running version is the declared one. A target without a
 * declared version only has to be ready. With `VersionBehind` or `VersionAhead`, the message is
 * just the running version.
 */
export function assessRolledOut(endpoint: EdgeEndpoint, options: VersionOptions): Verdict {
  const ready = assessReady(endpoint);
  if ((ready.kind !== "ok" && !isUnproven(ready)) || endpoint.rollout === undefined) return ready;
  // The time of `stableFor` starts only once the new version runs.
  const versions = assessVersions(endpoint.rollout, options, endpoint.memos);
  return firstNotOk([withRecreationNote(endpoint, versions), ready]);
}

function assessVersions(rollout: RolloutStatus, options: VersionOptions, memos: Memos): Verdict {
  const versions = readVersions(rollout, options, memos);
  const { declared } = versions;
  if (declared === undefined) return OK;
  const otherVersions = versions.running.filter((text) => !isSameVersion(text, declared));
  if (otherVersions.length > 0 && versions.statusBehindPods && !versions.hasVisiblePods) {
    return waiting(
      "StatusBehindPods",
      `status reports ${otherVersions.join(", ")}, but its pods run a newer version`,
    );
  }
  const specVersion = parseVersion(declared);
  if (specVersion === undefined && otherVersions.length > 0) {
    return waiting("RollingOut", `it runs ${otherVersions.join(", ")}`);
  }
  const gap = specVersion === undefined ? OK : assessVersionGap(otherVersions, specVersion);
  const unreported = findUnreportedVersion(versions);
  if (gap.kind !== "ok" || unreported === undefined) return gap;
  return versions.hasVisiblePods || expectsStatusVersion(rollout, options)
    ? waiting("VersionUnknown", unreported.detail, unreported.facts)
    : OK;
}

/**
 * The verdict for running versions that differ from the declared one. Known differences are
 * reported before unknown versions, because only the latter can be overridden.
 */
function assessVersionGap(otherVersions: readonly string[], specVersion: Version): Verdict {
  const sortedVersions = parseVersions(otherVersions).toSorted((a, b) =>
    compareVersions(a, b, "full"),
  );
  const [lowest, highest] = [sortedVersions[0], sortedVersions.at(-1)];
  if (lowest !== undefined && compareVersions(lowest, specVersion, "full") < 0) {
    return waiting("VersionBehind", lowest.text);
  }
  if (highest !== undefined && compareVersions(highest, specVersion, "full") > 0) {
    return waiting("VersionAhead", highest.text);
  }
  if (highest !== undefined) return waiting("RollingOut", `it runs ${highest.text}`);
  return otherVersions[0] === undefined
    ? OK
    : waiting("VersionUnknown", `${otherVersions[0]} is not a valid version`);
}

/**
 * Whether the kind's status should have a version. Many kinds have only `spec.version`. If the CRD
 * cannot be read, a status version is expected.
 */
function expectsStatusVersion(
  { object, facts }: RolloutStatus,
  { paths }: VersionOptions,
): boolean {
  if (paths.get(kindKey(idOf(object)))?.running !== undefined) return true;
  // `steps[1]` is the field below `status`, such as `version`.
  const statusField = versionRuleOf(object, paths).running?.steps[1];
  if (isBuiltInKind(object) || statusField?.kind !== "key") return false;
  return facts.statusSchema?.fields.includes(statusField.key) ?? true;
}

function withRecreationNote(endpoint: EdgeEndpoint, verdict: Verdict): Verdict {
  if (!endpoint.isRecreated || verdict.kind === "ok") return verdict;
  const message = `${verdict.message} (recreated since it was applied)`;
  if (verdict.kind === "failed") return failed(message, verdict.cause);
  const { reason, facts } = verdict;
  return waiting(
    reason,
    message,
    facts?.unreportedVersion ? { unreportedVersion: "recreated" } : facts,
  );
}
