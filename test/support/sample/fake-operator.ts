import { setTimeout as delay } from "node:timers/promises";
import type { KubeClient } from "../cluster/kube-client.ts";
import { elasticTarget } from "../rollout/elastic-objects.ts";
import { type ElasticStatus, setElasticStatus } from "../rollout/elastic-status.ts";
import { versionText } from "./manifests.ts";
import { type History, hasHiddenPods, isSettled } from "./observer/history.ts";
import type { Observation } from "./observer/observation.ts";
import type { ScenarioObject } from "./scenario-generator.ts";

const POLL_MS = 50;

/** The status updates for one generation of one object. */
interface Rollout {
  readonly generation: number;
  readonly steps: readonly ElasticStatus[];
  /** The number of steps already written. */
  writtenCount: number;
  dueAt: number;
}

/**
 * Acts as the operator of the Elastic kinds in one namespace until aborted. It rolls out in timed
 * steps, starts over when the spec changes, and never reports a version above the lowest running
 * one.
 */
export async function runFakeOperator(
  client: KubeClient,
  context: {
    readonly namespace: string;
    readonly history: History;
    readonly scenarioObjects: readonly ScenarioObject[];
  },
  signal: AbortSignal,
): Promise<void> {
  const rollouts = new Map<string, Rollout>();
  while (!signal.aborted) {
    for (const scenarioObject of context.scenarioObjects) {
      const object = context.history.latest(scenarioObject.name);
      if (object === undefined || !hasHiddenPods(object)) continue;
      const status = nextStatus(scenarioObject, object, rollouts);
      if (status !== undefined) {
        await writeStatus(client, { scenarioObject, namespace: context.namespace, status });
      }
    }
    await delay(POLL_MS, undefined, { signal }).catch(() => undefined);
  }
}

function nextStatus(
  scenarioObject: ScenarioObject,
  object: Observation,
  rollouts: Map<string, Rollout>,
): ElasticStatus | undefined {
  const { generation } = object;
  const rollout = rollouts.get(scenarioObject.name);
  if (rollout?.generation !== generation) {
    if (isSettled(object)) return undefined;
    const steps = statusUpdatesOf(scenarioObject, object);
    rollouts.set(scenarioObject.name, {
      generation,
      steps,
      writtenCount: 0,
      dueAt: Date.now() + scenarioObject.statusIntervalMs,
    });
    return undefined;
  }
  const step = rollout.steps[rollout.writtenCount];
  if (step === undefined || Date.now() < rollout.dueAt) return undefined;
  rollout.writtenCount += 1;
  rollout.dueAt = Date.now() + scenarioObject.statusIntervalMs;
  return step;
}

function statusUpdatesOf(
  scenarioObject: ScenarioObject,
  { generation, version, reportedVersion }: Observation,
): readonly ElasticStatus[] {
  const inProgress = {
    observedGeneration: generation,
    phase: "ApplyingChanges",
    health: "yellow",
  } as const;
  const isDowngrade = reportedVersion !== undefined && reportedVersion > version;
  // The lowest running version changes with the first pod of a downgrade, and with the last pod of
  // an upgrade.
  const versionAtStart = isDowngrade ? { version: versionText(version) } : {};
  const versionAtEnd = { version: versionText(version) };
  const finalStatus = {
    ...versionAtEnd,
    observedGeneration: generation,
    phase: "Ready",
    health: "green",
  } as const;
  return scenarioObject.reportsVersionFirst
    ? [versionAtStart, versionAtEnd, finalStatus]
    : [inProgress, { ...inProgress, ...versionAtStart }, finalStatus];
}

async function writeStatus(
  client: KubeClient,
  {
    scenarioObject,
    namespace,
    status,
  }: {
    readonly scenarioObject: ScenarioObject;
    readonly namespace: string;
    readonly status: ElasticStatus;
  },
): Promise<void> {
  if (scenarioObject.kind === "Deployment" || scenarioObject.kind === "StatefulSet") return;
  await setElasticStatus(
    client,
    elasticTarget(scenarioObject.kind, namespace, scenarioObject.name),
    status,
  );
}
