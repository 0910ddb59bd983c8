import type { Memos } from "../../base/memoize.ts";
import { fieldAt } from "../../expression/expression.ts";
import {
  declaredVersion,
  findVersionPlace,
  isScaledToNothing,
  isUnversioned,
  isVersionInPods,
  reportedVersion,
  type VersionPaths,
  type VersionPlace,
  versionAtPlace,
  versionRuleOf,
} from "../../graph/declared-version.ts";
import type { Edge } from "../../graph/model/edge.ts";
import { type JsonObject, listAt, numberAt, textAt } from "../../object/json.ts";
import { podShapeOf, workloadFamilyOf } from "../../object/kind-family.ts";
import { idOf } from "../../object/live-object.ts";
import { isObserved } from "../observed-generation.ts";
import { ownPods } from "../pods/owned.ts";
import type { RolloutReading } from "../reading.ts";
import { compareVersions, lowestOf, parseVersion, parseVersions } from "./version.ts";

export interface VersionOptions {
  readonly paths: VersionPaths;
  /** `pods` trusts the visible pods of a kind whose `status.version` lags behind them. */
  readonly trust: Edge["trust"];
}

/** The versions in one rollout status. They are raw strings, and may not be valid versions. */
export interface VersionReading {
  /** The version in the live spec. */
  readonly declared: string | undefined;
  /**
   * The versions of the live pods, or `status.version` if pods are not visible. Sorted and unique.
   * Empty for a CronJob, whose Jobs are never updated and end on their own.
   */
  readonly running: readonly string[];
  /** The versions of all live pods and of the live spec. Sorted and unique. */
  readonly all: readonly string[];
  /** What should report a version but does not: pod names, or `status`. */
  readonly unknown: readonly string[];
  /**
   * The pods are visible, so `all` is complete. Otherwise `running` has only the lowest version.
   */
  readonly seesPods: boolean;
  /** `running` comes from a status of an older generation, so it may have changed since. */
  readonly isOutdated: boolean;
  /** `status.version` is lower than that of every visible pod. */
  readonly statusBehindPods: boolean;
  /** The object is scaled to zero and no pod is left. The spec's version then counts as running. */
  readonly nothingRuns: boolean;
}

/** Reads the declared and running versions, both from the same field. */
export function readVersions(
  reading: RolloutReading,
  options: VersionOptions,
  memos?: Memos,
): VersionReading {
  const { paths, trust } = options;
  return memos?.call(read, reading, paths, trust) ?? read(reading, paths, trust);
}

function read(reading: RolloutReading, paths: VersionPaths, trust: Edge["trust"]): VersionReading {
  return workloadFamilyOf(reading.object) === undefined
    ? readFromStatus(reading, { paths, trust })
    : readFromPods(reading, { paths, trust });
}

function readFromPods(reading: RolloutReading, options: VersionOptions): VersionReading {
  const { object } = reading;
  const pods = ownPods(reading);
  const shape = podShapeOf(object);
  const place = shape === undefined ? undefined : findVersionPlace(shape);
  const declared = declaredVersion(object, options.paths);
  const texts = place === undefined ? [] : textsOf(pods, place);
  const rolls = workloadFamilyOf(object) === "CronJob" ? [] : pods;
  return {
    declared,
    running: rolls.length === 0 ? [] : sortedOnce(texts),
    all: sortedOnce([...texts, ...textIfAny(declared)]),
    unknown: rolls.filter((pod) => isSilent(pod, place)).map((pod) => idOf(pod).name),
    seesPods: true,
    isOutdated: false,
    statusBehindPods: false,
    nothingRuns: pods.length === 0 && isScaledToNothing(object),
  };
}

function readFromStatus(reading: RolloutReading, options: VersionOptions): VersionReading {
  const { object } = reading;
  const declared = declaredVersion(object, options.paths);
  const reported = reportedVersion(object, options.paths);
  const pods = readPodVersions(reading, options.paths);
  const podTexts = pods.flatMap(({ text }) => textIfAny(text));
  const isInPods = isVersionInPods(object, options.paths);
  const statusBehindPods = isBehind(reported, podTexts);
  const seesPods = (isInPods || options.trust === "pods") && podTexts.length > 0;
  const nothingRuns = podTexts.length === 0 && isSettledAtNothing(reading, options.paths);
  const seen = seesPods ? podTexts : textIfAny(reported);
  const running = nothingRuns ? [] : seen;
  const isSilentStatus = declared !== undefined && !nothingRuns && running.length === 0;
  return {
    declared,
    running: sortedOnce(running),
    all: sortedOnce([...running, ...textIfAny(declared)]),
    unknown: isSilentStatus
      ? ["status"]
      : pods.filter(({ text }) => isInPods && text === undefined).map(({ pod }) => pod),
    seesPods,
    isOutdated: !seesPods && running.length > 0 && !isObserved(reading),
    statusBehindPods,
    nothingRuns,
  };
}

/**
 * Whether the spec asks for zero replicas, the controller has observed that, and the status counts
 * none.
 */
function isSettledAtNothing(reading: RolloutReading, paths: VersionPaths): boolean {
  const { object } = reading;
  const { runningReplicas } = versionRuleOf(object, paths);
  const counts = runningReplicas?.map((path) => fieldAt(object, path)) ?? [
    numberAt(object, "status", "replicas"),
  ];
  return (
    isScaledToNothing(object, paths) &&
    isObserved(reading) &&
    counts.every((count) => (count ?? 0) === 0)
  );
}

function isBehind(reported: string | undefined, podTexts: readonly string[]): boolean {
  const pods = parseVersions(podTexts);
  const lowestPod = pods.length === podTexts.length ? lowestOf(pods) : undefined;
  const status = parseVersion(reported);
  if (lowestPod === undefined || status === undefined) return false;
  return compareVersions(status, lowestPod, "full") < 0;
}

/**
 * A pod must have its version where its template does. Another location would not be comparable.
 */
function isSilent(pod: JsonObject, place: VersionPlace | undefined): boolean {
  return place !== undefined && versionAtPlace(pod, place) === undefined;
}

function textsOf(pods: readonly JsonObject[], place: VersionPlace): readonly string[] {
  return pods.flatMap((pod) => textIfAny(versionAtPlace(pod, place)));
}

function textIfAny(text: string | undefined): readonly string[] {
  return text === undefined ? [] : [text];
}

function sortedOnce(texts: readonly string[]): readonly string[] {
  return [...new Set(texts)].toSorted();
}

/** The version of each of a custom resource's pods; `undefined` for a pod that should have one and does not. */
function readPodVersions(
  reading: RolloutReading,
  paths: VersionPaths,
): readonly { readonly pod: string; readonly text: string | undefined }[] {
  const rule = versionRuleOf(reading.object, paths);
  const { container, declared, podField } = rule;
  const pods = isUnversioned(reading.object, rule) ? [] : ownPods(reading, paths);
  const image = textAt(fieldAt(reading.object, declared)) ?? "";
  const names = new Set(
    container === undefined ? pods.flatMap((pod) => containersRunning(pod, image)) : [container],
  );
  return pods.flatMap((pod) => {
    const places = names.size === 0 ? [findVersionPlace(pod)] : placesOf(pod, names);
    return places.map((place) => ({
      pod: idOf(pod).name,
      text:
        podField === undefined
          ? place && versionAtPlace(pod, place)
          : textAt(fieldAt(pod, podField)),
    }));
  });
}

/**
 * The containers that run the image. Their names then apply to every pod, so that old pods still
 * count after a switch to another image.
 */
function containersRunning(pod: JsonObject, image: string): readonly string[] {
  return listAt(pod, "spec", "containers")
    .filter((each) => imageName(textAt(each, "image") ?? "") === imageName(image))
    .flatMap((each) => textAt(each, "name") ?? []);
}

function placesOf(pod: JsonObject, names: ReadonlySet<string>): readonly VersionPlace[] {
  return listAt(pod, "spec", "containers")
    .map((each) => textAt(each, "name") ?? "")
    .filter((name) => names.has(name))
    .map((container) => ({ kind: "image", container }));
}

/** Without the registry and path, which a mirroring webhook may rewrite. */
function imageName(image: string): string | undefined {
  return image.slice(image.lastIndexOf("/") + 1).split(/[:@]/)[0];
}
