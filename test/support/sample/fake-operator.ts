import { setTimeout as delay } from "node:timers/promises";
import type { KubeClient } from "../cluster/kube-client.ts";
import { elasticTarget } from "../rollout/elastic-objects.ts";
import { type ElasticStatus, setElasticStatus } from "../rollout/set-elastic-status.ts";
import { type History, hasHiddenPods, isSettled } from "./observer/history.ts";
import type { Observation } from "./observer/observation.ts";
import type { Part } from "./scenario-generator.ts";
import { versionText } from "./write-manifest.ts";

const POLL_MS = 50;

/** The status updates for one generation of one object. */
interface Rollout {
  readonly generation: number;
  readonly steps: readonly ElasticStatus[];
  /** The number of steps already written. */
  done: number;
  dueAt: number;
}

/**
 * Acts as the operator of the Elastic kinds in one namespace until aborted. It is slow, starts over
 * when the spec changes, and never reports a version above the lowest one running.
 */
export async function runFakeOperator(
  client: KubeClient,
  stage: { readonly namespace: string; readonly history: History; readonly parts: readonly Part[] },
  signal: AbortSignal,
): Promise<void> {
  const rollouts = new Map<string, Rollout>();
  while (!signal.aborted) {
    for (const part of stage.parts) {
      const object = stage.history.latest(part.name);
      if (object === undefined || !hasHiddenPods(object)) continue;
      const status = nextStatus(part, object, rollouts);
      if (status !== undefined) {
        await writeStatus(client, { part, namespace: stage.namespace, status });
      }
    }
    await delay(POLL_MS, undefined, { signal }).catch(() => undefined);
  }
}

function nextStatus(
  part: Part,
  object: Observation,
  rollouts: Map<string, Rollout>,
): ElasticStatus | undefined {
  const { generation } = object;
  const known = rollouts.get(part.name);
  if (known?.generation !== generation) {
    if (isSettled(object)) return undefined;
    const steps = stepsOf(part, object);
    rollouts.set(part.name, { generation, steps, done: 0, dueAt: Date.now() + part.paceMs });
    return undefined;
  }
  const step = known.steps[known.done];
  if (step === undefined || Date.now() < known.dueAt) return undefined;
  known.done += 1;
  known.dueAt = Date.now() + part.paceMs;
  return step;
}

function stepsOf(
  part: Part,
  { generation, version, reportedVersion: saidVersion }: Observation,
): readonly ElasticStatus[] {
  const seen = {
    observedGeneration: generation,
    phase: "ApplyingChanges",
    health: "yellow",
  } as const;
  const isDown = saidVersion !== undefined && saidVersion > version;
  // The lowest running version changes with the first pod of a downgrade, and with the last pod of
  // an upgrade.
  const first = isDown ? { version: versionText(version) } : {};
  const last = { version: versionText(version) };
  const end = { ...last, observedGeneration: generation, phase: "Ready", health: "green" } as const;
  return part.reportsVersionFirst ? [first, last, end] : [seen, { ...seen, ...first }, end];
}

async function writeStatus(
  client: KubeClient,
  {
    part,
    namespace,
    status,
  }: { readonly part: Part; readonly namespace: string; readonly status: ElasticStatus },
): Promise<void> {
  if (part.kind === "Deployment" || part.kind === "StatefulSet") return;
  await setElasticStatus(client, elasticTarget(part.kind, namespace, part.name), status);
}
