import { setTimeout as delay } from "node:timers/promises";
import { type JsonObject, valueAt } from "../../../src/core/model/object/json.ts";
import { generationOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import { type KubeClient, KubeRefusal, targetOf } from "../cluster/kube-client.ts";
import {
  type ElasticStatus,
  elasticProgress,
  setElasticStatus,
} from "../rollout/set-elastic-status.ts";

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
 * `takesMs`, and then its declared version.
 */
export async function runFakeElasticOperator(
  client: KubeClient,
  options: { readonly takesMs: number; readonly signal: AbortSignal },
): Promise<void> {
  const readyAt = new Map<string, number>();
  while (!options.signal.aborted) {
    const objects = (await Promise.all(KINDS.map(async (kind) => client.list(kind)))).flat();
    await Promise.all(
      objects.map(async (object) => {
        const status = nextStatus(object, { readyAt, takesMs: options.takesMs });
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
    await setElasticStatus(client, targetOf(object), status);
  } catch (error) {
    // The object was deleted after it was listed.
    if (!(error instanceof KubeRefusal && error.status === 404)) throw error;
  }
}

/** The status to write now, or `undefined` if it is up to date. */
function nextStatus(
  object: JsonObject,
  play: { readonly readyAt: Map<string, number>; readonly takesMs: number },
): ElasticStatus | undefined {
  const done = elasticProgress(object, true);
  if (Object.entries(done).every(([field, value]) => valueAt(object, "status", field) === value)) {
    return undefined;
  }
  const key = `${uidOf(object)} ${generationOf(object)}`;
  const readyAt = play.readyAt.get(key);
  if (readyAt === undefined) {
    play.readyAt.set(key, Date.now() + play.takesMs);
    return elasticProgress(object, false);
  }
  if (Date.now() < readyAt) return undefined;
  play.readyAt.delete(key);
  return done;
}
