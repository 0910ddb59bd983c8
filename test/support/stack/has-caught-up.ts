import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { idOf, resourceVersionOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import type { ResourceWatch } from "../../../src/ports/cluster-port.ts";
import { admin } from "../cluster/real-cluster.ts";
import type { TestStack } from "./test-stack.ts";

/** The kinds that restart scenarios write. */
const KINDS: ReadonlySet<string> = new Set([
  "ConfigMap",
  "DaemonSet",
  "Deployment",
  "Secret",
  "StatefulSet",
]);

/**
 * Whether the stack's watches match the server for all Secrets, ConfigMaps and workloads, including
 * deletions. Use it only to wait: assertions read from the server.
 */
export async function hasCaughtUp({ reconciler }: TestStack): Promise<boolean> {
  const watches = reconciler.cache.watches.all.filter(({ selection }) => KINDS.has(selection.kind));
  const matches = await Promise.all(watches.map(async (each) => matchesServer(each)));
  return matches.every(Boolean);
}

async function matchesServer(watch: ResourceWatch): Promise<boolean> {
  const { apiVersion, kind, namespace, labelSelector, name } = watch.selection;
  const scope = namespace === "" ? {} : { namespace };
  const serverObjects = await admin().list({ apiVersion, kind, ...scope }, labelSelector);
  const selectedObjects =
    name === "" ? serverObjects : serverObjects.filter((each) => idOf(each).name === name);
  const { kind: state, objects } = watch.state();
  return (
    state === "synced" &&
    formatResourceVersions(selectedObjects) === formatResourceVersions([...objects.values()])
  );
}

function formatResourceVersions(objects: readonly JsonObject[]): string {
  const lines = objects.map((each) => `${uidOf(each)} ${resourceVersionOf(each)}`);
  return lines.toSorted().join("\n");
}
