import { type Controller, RESOURCE_SET } from "../../catalogue/delivery/agents.ts";
import { replacedIdOf } from "../../compat/flux/replaced-object.ts";
import { isMarked } from "../../compat/flux/resource-set-objects.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { isWithin, normalizeFolder } from "../../manifests/files/source-tree.ts";
import { type JsonObject, listAt, numberAt, textAt, valueAt } from "../../model/object/json.ts";
import { annotationOf, idOf, labelOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { OtherAgentStatus } from "../../state/status/status-document.ts";

/**
 * Whether the Flux or Argo CD controller for a kind, such as Kustomization, still runs. `title` is
 * the tool's name, for messages.
 */
export type KindActivity =
  | { readonly state: "stopped" }
  | { readonly state: "unknown"; readonly title: string; readonly reason: string }
  | {
      readonly state: "running";
      readonly title: string;
      readonly objects: ReadonlyMap<ObjectKey, LiveToolObject>;
    };

/** A live Kustomization, HelmRelease, ResourceSet, Application or ApplicationSet. */
export interface LiveToolObject {
  readonly id: ObjectId;
  readonly isSuspended: boolean;
  /** The repository folders that the object applies. */
  readonly paths: readonly string[];
}

export function readLiveToolObject(live: JsonObject): LiveToolObject {
  const id = idOf(live);
  const sources = [valueAt(live, "spec", "source"), ...listAt(live, "spec", "sources")];
  const paths =
    id.kind === "Kustomization"
      ? [textAt(live, "spec", "path") ?? "."]
      : sources.flatMap((each) => textAt(each, "path") ?? []);
  // The spellings that Go's `ParseBool` reads as true.
  const isSkipped = /^(?:1|t|T|true|True|TRUE)$/.test(
    annotationOf(live, "argocd.argoproj.io/skip-reconcile") ?? "",
  );
  const isDisabled = id.kind === "ResourceSet" && isMarked(live, "reconcile", "disabled");
  return {
    id,
    isSuspended: isSkipped || isDisabled || valueAt(live, "spec", "suspend") === true,
    paths: paths.map(normalizeFolder),
  };
}

/**
 * Whether a workload runs this controller. Desired pods count as well as existing ones, so that a
 * pod restart is not mistaken for a stopped controller.
 */
export function runsController(workload: JsonObject, { name }: Controller): boolean {
  const names = [idOf(workload).name, labelOf(workload, "app.kubernetes.io/component") ?? ""];
  const counts = [
    numberAt(workload, "spec", "replicas") ?? 1,
    numberAt(workload, "status", "replicas") ?? 0,
    numberAt(workload, "status", "terminatingReplicas") ?? 0,
  ];
  return names.some((each) => each.includes(name)) && counts.some((count) => count > 0);
}

/** When a Lease runs out, in epoch milliseconds; 0 if it has no holder. */
export function leaseExpiryOf(lease: JsonObject): number {
  if ((textAt(lease, "spec", "holderIdentity") ?? "") === "") return 0;
  const durationMs = (numberAt(lease, "spec", "leaseDurationSeconds") ?? 0) * 1_000;
  return Date.parse(textAt(lease, "spec", "renewTime") ?? "") + durationMs || 0;
}

/**
 * Whether Flux or Argo CD still reconciles a stack, or may do so. This looks at the live object
 * that declares the stack, such as a Kustomization. If there is none, it checks the parent stack,
 * because a tool that reconciles the parent is about to create the missing object.
 *
 * @param lineage The stack, then its ancestors up to the configured one.
 * @param activities By `Kind.group`.
 */
export function findOtherAgentStatus(
  lineage: readonly StackConfig[],
  activities: ReadonlyMap<string, KindActivity>,
): OtherAgentStatus | undefined {
  const operator = findOperatorStatus(lineage, activities.get(RESOURCE_SET));
  if (operator !== undefined) return operator;
  for (const stack of lineage) {
    if (stack.hasOnlyRoots && stack.parent === undefined) continue;
    const id = toolObjectIdOf(stack);
    if (id === undefined) {
      const found = findByPath(normalizeFolder(stack.source.path), activities);
      if (found !== undefined) return found;
      continue;
    }
    if (kindKey(id) === RESOURCE_SET) continue;
    const activity = activities.get(kindKey(id));
    if (activity === undefined || activity.state === "stopped") return undefined;
    if (activity.state === "unknown") return describeUnknown(activity);
    const live = activity.objects.get(objectKey(id));
    if (live !== undefined) return live.isSuspended ? undefined : describeRunning(activity, live);
  }
  return undefined;
}

/** The Flux or Argo CD object that declares a child, or that a configured stack replaces. */
function toolObjectIdOf(stack: StackConfig): ObjectId | undefined {
  return stack.parent?.tool?.id ?? replacedIdOf(stack);
}

/** A ResourceSet that the Flux Operator runs also holds the stacks below it, which the operator declares. */
function findOperatorStatus(
  lineage: readonly StackConfig[],
  activity: KindActivity | undefined,
): OtherAgentStatus | undefined {
  const sets = lineage
    .flatMap(({ parent }) => parent?.tool?.id ?? [])
    .filter((id) => kindKey(id) === RESOURCE_SET);
  if (sets.length === 0 || activity === undefined || activity.state === "stopped") return undefined;
  if (activity.state === "unknown") return describeUnknown(activity);
  const live = sets
    .map((id) => activity.objects.get(objectKey(id)))
    .find((each) => each?.isSuspended === false);
  return live && describeRunning(activity, live);
}

/**
 * Checks a stack that no Flux or Argo CD object declares, by looking for one that applies the
 * stack's folder or a parent folder.
 */
function findByPath(
  path: string,
  activities: ReadonlyMap<string, KindActivity>,
): OtherAgentStatus | undefined {
  for (const activity of activities.values()) {
    if (activity.state !== "running") continue;
    const active = [...activity.objects.values()].filter(({ isSuspended }) => !isSuspended);
    const live =
      active.find(({ paths }) => paths.includes(path)) ??
      active.find(({ paths }) => paths.some((each) => isWithin(path, each)));
    if (live !== undefined) return describeRunning(activity, live);
  }
  // A ResourceSet applies no folder, so it does not matter here if they cannot be read.
  const unknown = [...activities]
    .flatMap(([kind, each]) => (kind === RESOURCE_SET ? [] : each))
    .find((each) => each.state === "unknown");
  return unknown && describeUnknown(unknown);
}

function describeRunning(
  { title }: Extract<KindActivity, { state: "running" }>,
  { id }: LiveToolObject,
): OtherAgentStatus {
  const message = `${title} still reconciles ${id.kind} ${id.namespace}/${id.name}; to take it over, run lockstep switch`;
  return { state: "running", message };
}

function describeUnknown(activity: Extract<KindActivity, { state: "unknown" }>): OtherAgentStatus {
  const message = `cannot tell whether ${activity.title} still runs: ${activity.reason}`;
  return { state: "unknown", message };
}
