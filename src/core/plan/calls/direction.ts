import { CONTROL_PREFIXES } from "../../model/base/control-keys.ts";
import { type Json, type JsonObject, objectAt, valueAt } from "../../model/object/json.ts";
import { podTemplateOrPodOf } from "../../model/object/kind-family.ts";
import { podTemplateOf } from "../../model/object/live-object.ts";
import type { ObjectKey } from "../../model/object/object-id.ts";
import type { PodChange } from "../../state/status/pod-change.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { changesImages, isReturning } from "../images/change.ts";

/** How many pod templates, ConfigMaps and Secrets are remembered for a workload. */
const SETTINGS_MAX = 20;

/** The digests of a pod template, ConfigMap or Secret before and after a commit. */
type Step = readonly [from: string, to: string];

/** The images decide. If they stay, the change goes back if all settings that it changes return to earlier ones. */
export function findDirection(
  item: ObjectState,
  steps: readonly Step[],
  { snapshot }: PlanContext,
): PodChange["direction"] {
  if (snapshot.isRollback === true || isReturning(item, snapshot)) return "back";
  if (changesImages(item, snapshot)) return "forward";
  const { podChange, settingsOrder } = item.history;
  // A restart that is still due, after its ConfigMap or Secret has been written.
  const wasGoingBack = podChange?.direction === "back" && !podChange.isApplied;
  if (steps.length === 0) return wasGoingBack ? "back" : "same";
  const order = withSteps(settingsOrder, steps);
  return steps.every(([from, to]) => order.indexOf(to) < order.indexOf(from)) ? "back" : "same";
}

/** Adds digests in the order in which they first came, so that the revert of a revert goes forward. */
export function withSteps(
  order: readonly string[] | undefined,
  steps: readonly Step[],
): readonly string[] {
  return [...new Set([...(order ?? []), ...steps.flat()])].slice(-SETTINGS_MAX);
}

/** What Git's pending change does to the pod template, and to these ConfigMaps and Secrets. */
export function listSteps(
  item: ObjectState,
  sources: readonly ObjectKey[],
  { snapshot, states }: PlanContext,
): readonly Step[] {
  return [item, ...sources.flatMap((key) => states.get(key) ?? [])].flatMap(
    ({ key, lastApplied, wanted }): Step[] => {
      if (lastApplied.kind !== "known") return [];
      const [from = "", to = ""] = [lastApplied.desired, wanted].map(({ body, hash }) =>
        key === item.key ? snapshot.digest(describeSettings(body)) : hash,
      );
      return from === to ? [] : [[from, to]];
    },
  );
}

/** The pod template without the marks of restarts. */
function describeSettings(body: JsonObject): string {
  const template = templateOf(body);
  const annotations = Object.entries(objectAt(template, "metadata", "annotations") ?? {});
  const own = annotations.filter(([key]) => !key.startsWith(CONTROL_PREFIXES.content));
  return JSON.stringify([own, valueAt(template, "spec") ?? template]);
}

/** What the pods are made from. Any part of a custom resource's `spec` may be. */
export function templateOf(body: JsonObject): Json | undefined {
  return podTemplateOrPodOf(body) ?? podTemplateOf(body) ?? body["spec"];
}
