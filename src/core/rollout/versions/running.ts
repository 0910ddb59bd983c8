import { fieldAt } from "../../catalogue/expression/expression.ts";
import { sortedUnique } from "../../model/base/collections.ts";
import type { Memos } from "../../model/base/memoize.ts";
import { type JsonObject, listAt, numberAt, textAt } from "../../model/object/json.ts";
import { podTemplateOrPodOf, workloadFamilyOf } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import {
  declaredVersion,
  findVersionLocation,
  isScaledToZero,
  isVersionIgnored,
  isVersionInPods,
  reportedVersion,
  type VersionLocation,
  type VersionPaths,
  versionAt,
  versionRuleOf,
} from "../graph/declared-version.ts";
import type { Edge } from "../graph/model/edge.ts";
import { isGenerationObserved } from "../observed-generation.ts";
import { findServingWorkload } from "../owned/primary.ts";
import { findLivePods } from "../pods/owned-pods.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { compareVersions, lowestOf, parseVersion, parseVersions } from "./version.ts";

export interface VersionOptions {
  readonly paths: VersionPaths;
  /**
   * With `pods`, the versions of a custom resource's pods, if any are found, are used instead of
   * `status.version`.
   */
  readonly trust: Edge["trust"];
}

/** The versions in one rollout status. They are raw strings, and may not be valid versions. */
export interface VersionStatus {
  /** The version in the live spec. */
  readonly declared: string | undefined;
  /**
   * The versions of the live pods if `hasVisiblePods`, and otherwise `status.version`. Sorted and
   * unique. Empty for a CronJob, whose Jobs are never updated and end on their own.
   */
  readonly running: readonly string[];
  /**
   * The versions in `running`, the live spec's version, and those of a CronJob's pods. Sorted and
   * unique.
   */
  readonly all: readonly string[];
  /** The names of pods that lack an expected version, or `["status"]` if `statusLacksVersion`. */
  readonly unknown: readonly string[];
  /**
   * Versions that the pods in `unknown` have in a different place than their template does. For
   * example, a pod that predates the template's version annotation has only an image tag. They are
   * shown, but gates do not compare them.
   */
  readonly incomparable?: readonly string[];
  /** The versions in `running` whose pods are all `Pending`, as when an image cannot be pulled. */
  readonly notStarted?: readonly string[];
  /** The spec declares a version, but the status reports none and `hasVisiblePods` is false. */
  readonly statusLacksVersion?: true;
  /**
   * The versions were read from pods, so `all` is complete. Otherwise they come from the status, which
   * reports only the lowest running version.
   */
  readonly hasVisiblePods: boolean;
  /** `running` comes from a status of an older generation, so it may have changed since. */
  readonly isOutdated: boolean;
  /** `status.version` is lower than every pod's version. Set even without `hasVisiblePods`. */
  readonly statusBehindPods: boolean;
  /** The object is scaled to zero and no pod is left. Gates then use the live spec's version. */
  readonly isScaledDown: boolean;
}

/** Reads an object's declared and running versions. `memos` caches the result. */
export function readVersions(
  rollout: RolloutStatus,
  options: VersionOptions,
  memos?: Memos,
): VersionStatus {
  const { paths, trust } = options;
  return (
    memos?.call(computeVersions, rollout, paths, trust) ?? computeVersions(rollout, paths, trust)
  );
}

/** The running versions to show, including those that gates do not compare. */
export function listShownVersions({ incomparable, running }: VersionStatus): readonly string[] {
  return incomparable === undefined ? running : sortedUnique([...running, ...incomparable]);
}

function computeVersions(
  rollout: RolloutStatus,
  paths: VersionPaths,
  trust: Edge["trust"],
): VersionStatus {
  return workloadFamilyOf(rollout.object) === undefined
    ? readFromStatus(rollout, { paths, trust })
    : readFromPods(rollout, { paths, trust });
}

function readFromPods(rollout: RolloutStatus, options: VersionOptions): VersionStatus {
  const { object } = rollout;
  // Flagger's primary serves in place of this workload, so its pods count for version gates too.
  const primary = findServingWorkload(rollout);
  const pods = [...findLivePods(rollout), ...(primary === undefined ? [] : findLivePods(primary))];
  const podTemplate = podTemplateOrPodOf(object);
  const location = podTemplate === undefined ? undefined : findVersionLocation(podTemplate);
  const declared = declaredVersion(object, options.paths);
  const podVersions = location === undefined ? [] : podVersionsAt(pods, location);
  const rollingPods = workloadFamilyOf(object) === "CronJob" ? [] : pods;
  const unknownPods = rollingPods.filter((pod) => lacksVersion(pod, location));
  const incomparable = unknownPods.flatMap((pod) => {
    const ownLocation = findVersionLocation(pod, podTemplate) ?? findVersionLocation(pod);
    return listIfDefined(ownLocation && versionAt(pod, ownLocation));
  });
  const startedPods = pods.filter((pod) => textAt(pod, "status", "phase") !== "Pending");
  const started = new Set(location === undefined ? [] : podVersionsAt(startedPods, location));
  const notStarted = sortedUnique(podVersions.filter((each) => !started.has(each)));
  return {
    declared,
    ...(notStarted.length > 0 && { notStarted }),
    running: rollingPods.length === 0 ? [] : sortedUnique(podVersions),
    all: sortedUnique([...podVersions, ...listIfDefined(declared)]),
    unknown: unknownPods.map((pod) => idOf(pod).name),
    ...(incomparable.length > 0 && { incomparable }),
    hasVisiblePods: true,
    isOutdated: false,
    statusBehindPods: false,
    isScaledDown: pods.length === 0 && isScaledToZero(object),
  };
}

function readFromStatus(rollout: RolloutStatus, options: VersionOptions): VersionStatus {
  const { object } = rollout;
  const declared = declaredVersion(object, options.paths);
  const statusVersion = reportedVersion(object, options.paths);
  const versionsByPod = readPodVersions(rollout, options.paths);
  const podVersions = versionsByPod.flatMap(({ text }) => listIfDefined(text));
  const isOnlyInPods = isVersionInPods(object, options.paths);
  const statusBehindPods = isStatusBehindPods(statusVersion, podVersions);
  const hasVisiblePods = (isOnlyInPods || options.trust === "pods") && podVersions.length > 0;
  const isScaledDown = podVersions.length === 0 && isScaleDownComplete(rollout, options.paths);
  const observedVersions = hasVisiblePods ? podVersions : listIfDefined(statusVersion);
  const running = isScaledDown ? [] : observedVersions;
  const statusLacksVersion = declared !== undefined && !isScaledDown && running.length === 0;
  return {
    declared,
    running: sortedUnique(running),
    all: sortedUnique([...running, ...listIfDefined(declared)]),
    unknown: statusLacksVersion
      ? ["status"]
      : versionsByPod
          .filter(({ text }) => isOnlyInPods && text === undefined)
          .map(({ pod }) => pod),
    ...(statusLacksVersion && { statusLacksVersion }),
    hasVisiblePods,
    isOutdated: !hasVisiblePods && running.length > 0 && !isGenerationObserved(rollout),
    statusBehindPods,
    isScaledDown,
  };
}

/**
 * Whether the spec asks for zero replicas, the controller has observed that, and the status counts
 * none.
 */
function isScaleDownComplete(rollout: RolloutStatus, paths: VersionPaths): boolean {
  const { object } = rollout;
  const { runningReplicas: replicaCountPaths } = versionRuleOf(object, paths);
  const counts = replicaCountPaths?.map((path) => fieldAt(object, path)) ?? [
    numberAt(object, "status", "replicas"),
  ];
  return (
    isScaledToZero(object, paths) &&
    isGenerationObserved(rollout) &&
    counts.every((count) => (count ?? 0) === 0)
  );
}

function isStatusBehindPods(
  statusVersionText: string | undefined,
  podVersions: readonly string[],
): boolean {
  const parsedPodVersions = parseVersions(podVersions);
  const lowestPodVersion =
    parsedPodVersions.length === podVersions.length ? lowestOf(parsedPodVersions) : undefined;
  const statusVersion = parseVersion(statusVersionText);
  if (lowestPodVersion === undefined || statusVersion === undefined) return false;
  return compareVersions(statusVersion, lowestPodVersion, "full") < 0;
}

/**
 * Whether a pod lacks a version where its template has one, such as in a container's image tag. A
 * version from another place would not be comparable.
 */
function lacksVersion(pod: JsonObject, location: VersionLocation | undefined): boolean {
  return location !== undefined && versionAt(pod, location) === undefined;
}

function podVersionsAt(pods: readonly JsonObject[], location: VersionLocation): readonly string[] {
  return pods.flatMap((pod) => listIfDefined(versionAt(pod, location)));
}

function listIfDefined(text: string | undefined): readonly string[] {
  return text === undefined ? [] : [text];
}

/**
 * The versions in a custom resource's pods, with one entry per relevant container. `text` is
 * `undefined` where an expected version is missing.
 */
function readPodVersions(
  rollout: RolloutStatus,
  paths: VersionPaths,
): readonly { readonly pod: string; readonly text: string | undefined }[] {
  const rule = versionRuleOf(rollout.object, paths);
  const { container, declared: declaredVersionPath, podField } = rule;
  const pods = isVersionIgnored(rollout.object, rule) ? [] : findLivePods(rollout, paths);
  const image = textAt(fieldAt(rollout.object, declaredVersionPath)) ?? "";
  const containerNames = new Set(
    container === undefined
      ? pods.flatMap((pod) => namesOfContainersWithImage(pod, image))
      : [container],
  );
  return pods.flatMap((pod) => {
    const locations =
      containerNames.size === 0 ? [findVersionLocation(pod)] : locationsOf(pod, containerNames);
    return locations.map((location) => ({
      pod: idOf(pod).name,
      text:
        podField === undefined
          ? location && versionAt(pod, location)
          : textAt(fieldAt(pod, podField)),
    }));
  });
}

/**
 * The names of the pod's containers that run the image. The caller looks for these names in every pod, so that
 * old pods still count after a switch to another image.
 */
function namesOfContainersWithImage(pod: JsonObject, image: string): readonly string[] {
  return listAt(pod, "spec", "containers")
    .filter((each) => imageName(textAt(each, "image") ?? "") === imageName(image))
    .flatMap((each) => textAt(each, "name") ?? []);
}

function locationsOf(
  pod: JsonObject,
  containerNames: ReadonlySet<string>,
): readonly VersionLocation[] {
  return listAt(pod, "spec", "containers")
    .map((each) => textAt(each, "name") ?? "")
    .filter((name) => containerNames.has(name))
    .map((container) => ({ kind: "image", container }));
}

/**
 * An image's name without its registry, path and tag. A mirroring webhook may rewrite the registry and
 * path.
 */
export function imageName(image: string): string | undefined {
  return image.slice(image.lastIndexOf("/") + 1).split(/[:@]/)[0];
}
