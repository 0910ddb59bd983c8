import { type JsonObject, objectAt, textAt } from "../../model/object/json.ts";
import { matchesLabelSelector } from "../../model/object/label-index.ts";
import { idOf, podTemplateOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey, parseKind } from "../../model/object/object-id.ts";
import { findStallCause } from "../../rollout/health/stall-cause.ts";
import { assessLiveRollout } from "../context/endpoints.ts";
import { type PlanContext } from "../context/plan-context.ts";
import type { OrphanPlan } from "../model/plan.ts";
import { findLive } from "../model/snapshot.ts";
import {
  findBlockingRejections,
  findRejections,
  findWebhook,
  isUnfinished,
  isWebhookConfiguration,
  type Rejection,
  serviceOf,
} from "./rejections.ts";
import { rejects } from "./scope.ts";

/**
 * After this many rejected writes, a backend that is still starting counts as down. With the
 * backoff, that takes about a minute.
 */
const ATTEMPTS_MAX = 6;

type Deadlock = readonly [key: ObjectKey, message: string];

/**
 * Finds the changes and prunes that would end the outage of a webhook or aggregated API, but are
 * blocked by that same outage.
 */
export function findOutageDeadlocks(
  context: PlanContext,
  orphans: readonly OrphanPlan[],
): readonly Deadlock[] {
  const rejections = findRejections(context);
  const listDeadlocks = orphans.flatMap((each) => findListDeadlock(each, context));
  if (rejections.length === 0) return listDeadlocks;
  const configurations = [...context.select(selectConfiguration).values()];
  const webhookDeadlocks = rejections.flatMap((rejection): readonly Deadlock[] => {
    const configuration = configurations.find((each) => findWebhook(each, rejection.webhook));
    const backend = findBlockedBackend(rejection, configuration, context);
    if (backend === undefined) return [];
    const advice = findRemedy(rejection, configuration, orphans, context);
    const rejectedText = rejection.isPodCreation ? `the pods of ${rejection.key}` : rejection.key;
    const backendText = backend === rejection.key ? "which is" : `which holds ${backend},`;
    const message = `admission webhook "${rejection.webhook}" does not answer and so rejects ${rejectedText}, ${backendText} its own backend; ${advice}`;
    return advice === undefined ? [] : [[rejection.key, message]];
  });
  return [...listDeadlocks, ...webhookDeadlocks];
}

function selectConfiguration(key: ObjectKey, { snapshot }: PlanContext): JsonObject | undefined {
  const live = findLive(key, snapshot);
  return live !== undefined && isWebhookConfiguration(idOf(live)) ? live : undefined;
}

/**
 * Finds a backend of the webhook (its Service, or a workload behind it) that this rejection blocks,
 * directly or not. `undefined` while a backend may still recover by itself.
 */
function findBlockedBackend(
  rejection: Rejection,
  configuration: JsonObject | undefined,
  context: PlanContext,
): ObjectKey | undefined {
  const webhook = findWebhook(configuration, rejection.webhook);
  // A ReplicaSet keeps its error until its next attempt, which may be minutes after the repair.
  if (rejection.isPodCreation && (webhook === undefined || !rejects(webhook, rejection.request))) {
    return undefined;
  }
  const service = serviceOf(webhook) ?? rejection.service;
  if (service === undefined) return undefined;
  const backends = context
    .findPlans(isUnfinished)
    .map(({ ref }) => objectKey(ref.id))
    .filter((key) => key === service || isBackendOf(key, service, context));
  const attempts = context.states.get(rejection.key)?.history.refused?.attempts ?? 0;
  if (attempts < ATTEMPTS_MAX && backends.some((key) => mayRecover(key, context))) return undefined;
  return backends.find((backend) =>
    findBlockingRejections(backend, context).some(({ key }) => key === rejection.key),
  );
}

function isBackendOf(key: ObjectKey, serviceKey: ObjectKey, { states }: PlanContext): boolean {
  const [workload, service] = [states.get(key)?.manifest, states.get(serviceKey)?.manifest];
  const matchLabels = objectAt(service?.body, "spec", "selector") ?? {};
  if (workload === undefined || workload.id.namespace !== service?.id.namespace) return false;
  const labels = objectAt(podTemplateOf(workload.body), "metadata", "labels");
  return Object.keys(matchLabels).length > 0 && matchesLabelSelector(labels, { matchLabels });
}

/** Whether the workload's pods are starting, and nothing is known to stop them. */
function mayRecover(key: ObjectKey, context: PlanContext): boolean {
  const rollout = context.snapshot.rollouts.get(key);
  return (
    rollout !== undefined &&
    assessLiveRollout(idOf(rollout.object), context).kind === "waiting" &&
    findStallCause(rollout) === undefined
  );
}

/**
 * How a user can end the deadlock; `undefined` if this plan changes or deletes the configuration,
 * which may end it.
 */
function findRemedy(
  { webhook }: Rejection,
  configuration: JsonObject | undefined,
  orphans: readonly OrphanPlan[],
  context: PlanContext,
): string | undefined {
  if (configuration === undefined) {
    return `set failurePolicy: Ignore on ${webhook} until the backend is repaired; to find its configuration, run: kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations -o 'custom-columns=KIND:.kind,NAME:.metadata.name,WEBHOOKS:.webhooks[*].name'`;
  }
  const id = idOf(configuration);
  const key = objectKey(id);
  const plan = context.decided.get(key);
  const orphan = orphans.find(({ ref }) => objectKey(ref.id) === key);
  if (plan?.step !== undefined || orphan?.action === "prune") return undefined;
  const target = `${id.kind.toLowerCase()} ${id.name}`;
  if (plan === undefined) return `delete the webhook: kubectl delete ${target}`;
  if (plan.mode.mode !== "enforce" || plan.skip !== undefined) {
    return `set failurePolicy: Ignore on it until the backend is repaired: kubectl edit ${target}`;
  }
  const commitHint =
    plan.blockers.length > 0 ? ", in a commit that adds and widens no webhook of it" : "";
  return `in Git, exempt the backend in ${key} or set failurePolicy: Ignore there${commitHint}; an edit with kubectl would be reverted`;
}

/**
 * Reports an orphaned APIService, or CRD with a conversion webhook, that serves a kind that cannot
 * be listed. A failed list holds every prune, including this orphan's. Objects of that kind may
 * hold data, so a user has to end the deadlock.
 */
function findListDeadlock(
  { ref, action }: OrphanPlan,
  { snapshot }: PlanContext,
): readonly Deadlock[] {
  if (action !== "hold" || snapshot.listFailed.size === 0) return [];
  const key = objectKey(ref.id);
  const live = findLive(key, snapshot);
  const group = textAt(live, "spec", "group");
  const kinds = [...snapshot.listFailed.keys()].filter((each) => parseKind(each).group === group);
  if (kindKey(ref.id) === "APIService.apiregistration.k8s.io" && kinds.length > 0) {
    const message = `Deadlock: it serves ${kinds.join(", ")} itself; repair its backend, or give up these objects: kubectl delete apiservice ${ref.id.name}`;
    return [[key, message]];
  }
  const kind = `${textAt(live, "spec", "names", "kind")}.${group}`;
  if (textAt(live, "spec", "conversion", "strategy") !== "Webhook" || !kinds.includes(kind)) {
    return [];
  }
  const message = `Deadlock: listing ${kind} needs its conversion webhook; repair that, or turn conversion off: kubectl patch crd ${ref.id.name} --type merge -p '{"spec":{"conversion":{"strategy":"None","webhook":null}}}'`;
  return [[key, message]];
}
