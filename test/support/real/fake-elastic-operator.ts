import { setTimeout as delay } from "node:timers/promises";
import { type JsonObject, valueAt } from "../../../src/core/model/object/json.ts";
import { generationOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import { type KubeClient, KubeError, objectAddressOf } from "../cluster/kube-client.ts";
import {
  type ElasticStatus,
  elasticProgress,
  setElasticStatus,
} from "../rollout/elastic-status.ts";

const POLL_MS = 500;

/** The kinds that have a version, with their API versions. */
const KINDS = [
  { kind: "Elasticsearch", apiVersion: "elasticsearch.k8s.elastic.co/v1" },
  { kind: "Kibana", apiVersion: "kibana.k8s.elastic.co/v1" },
  { kind: "ApmServer", apiVersion: "apm.k8s.elastic.co/v1" },
  { kind: "EnterpriseSearch", apiVersion: "enterprisesearch.k8s.elastic.co/v1" },
  { kind: "Beat", apiVersion: "beat.k8s.elastic.co/v1beta1" },
  { kind: "Agent", apiVersion: "agent.k8s.elastic.co/v1alpha1" },
  { kind: "ElasticMapsServer", apiVersion: "maps.k8s.elastic.co/v1alpha1" },
  { kind: "Logstash", apiVersion: "logstash.k8s.elastic.co/v1alpha1" },
  { kind: "PackageRegistry", apiVersion: "packageregistry.k8s.elastic.co/v1alpha1" },
] as const;

/**
 * Acts as the operator of the Elastic kinds until aborted. Each object reports a rollout for
 * `rolloutMs`, and then its declared version.
 */
export async function runFakeElasticOperator(
  client: KubeClient,
  options: { readonly rolloutMs: number; readonly signal: AbortSignal },
): Promise<void> {
  // When each rollout in progress ends, by the object's uid and generation.
  const readyAt = new Map<string, number>();
  while (!options.signal.aborted) {
    const objects = (await Promise.all(KINDS.map(async (kind) => client.list(kind)))).flat();
    await Promise.all(
      objects.map(async (object) => {
        const status = nextStatus(object, { readyAt, rolloutMs: options.rolloutMs });
        if (status !== undefined) await writeStatus(client, { object, status });
      }),
    );
    await delay(POLL_MS, undefined, { signal: options.signal }).catch(() => undefined);
  }
}

async function writeStatus(
  client: KubeClient,
  { object, status }: { readonly object: JsonObject; readonly status: ElasticStatus },
): Promise<void> {
  try {
    await setElasticStatus(client, objectAddressOf(object), status);
  } catch (error) {
    // The object was deleted after it was listed.
    if (!(error instanceof KubeError && error.status === 404)) throw error;
  }
}

/** The status to write now, or `undefined` if it is up to date. */
function nextStatus(
  object: JsonObject,
  state: { readonly readyAt: Map<string, number>; readonly rolloutMs: number },
): ElasticStatus | undefined {
  const finalStatus = elasticProgress(object, true);
  if (
    Object.entries(finalStatus).every(
      ([field, value]) => valueAt(object, "status", field) === value,
    )
  ) {
    return undefined;
  }
  const key = `${uidOf(object)} ${generationOf(object)}`;
  const readyAt = state.readyAt.get(key);
  if (readyAt === undefined) {
    state.readyAt.set(key, Date.now() + state.rolloutMs);
    return elasticProgress(object, false);
  }
  if (Date.now() < readyAt) return undefined;
  state.readyAt.delete(key);
  return finalStatus;
}
