import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { findNeededOrphans } from "../../../../../src/core/plan/prune/replacing-stack.ts";
import { keyOf } from "../../../../support/plan/snapshot-builder.ts";

// The stack `new` replaces `old`. Its one unready object is rejected, or has stalled.

interface Unready {
  readonly object: JsonObject;
  readonly rejection?: string;
  readonly podStatus?: JsonObject;
  /** The access mode of the claim `data`. */
  readonly accessMode?: string;
}

function ingress(namespace: string, host: string): JsonObject {
  const metadata = { name: "web", namespace };
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "Ingress",
    metadata,
    spec: { rules: [{ host }] },
  };
}

function route(namespace: string, host: string): JsonObject {
  const metadata = { name: "web", namespace };
  return {
    apiVersion: "gateway.networking.k8s.io/v1",
    kind: "HTTPRoute",
    metadata,
    spec: { hostnames: [host] },
  };
}

/** A workload that mounts the claim `data` of its namespace. */
function workload(name: string, namespace = "shop"): JsonObject {
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
  const labels = { app: name };
  const spec = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { volumes } },
  };
  return {
    apiVersion: "apps/v1",
    kind: "ReplicaSet",
    metadata: { name, namespace, uid: name },
    spec,
  };
}

const HOST = "shop.example";
const OLD_INGRESS = ingress("old", HOST);
const NEW_INGRESS = ingress("new", HOST);
const SCHEDULED = { conditions: [{ type: "PodScheduled", status: "True" }] };
const MOUNTING = { object: workload("new"), podStatus: SCHEDULED, accessMode: "ReadWriteOnce" };

function unschedulable(message: string): JsonObject {
  return { conditions: [{ type: "PodScheduled", status: "False", message }] };
}

/** Columns: title, whether the old object goes first, the old object, the new one. */
test.each<[string, boolean, JsonObject, Unready]>([
  [
    "an Ingress is rejected for its host",
    true,
    OLD_INGRESS,
    { object: NEW_INGRESS, rejection: `host "${HOST}" and path "/" is already defined` },
  ],
  [
    "an Ingress is rejected for a longer host",
    false,
    OLD_INGRESS,
    { object: NEW_INGRESS, rejection: `host "api.${HOST}" is already defined` },
  ],
  [
    "an Ingress is rejected for an annotation",
    false,
    OLD_INGRESS,
    { object: NEW_INGRESS, rejection: "snippet annotations are disabled" },
  ],
  ["an Ingress stalls with the same host", true, OLD_INGRESS, { object: NEW_INGRESS }],
  [
    "an Ingress stalls with another host",
    false,
    OLD_INGRESS,
    { object: ingress("new", "store.example") },
  ],
  ["a route stalls with the same host", true, route("old", HOST), { object: route("new", HOST) }],
  ["a pod waits for the same exclusive claim", true, workload("old"), MOUNTING],
  [
    "a pod waits for a shared claim",
    false,
    workload("old"),
    { ...MOUNTING, accessMode: "ReadWriteMany" },
  ],
  ["a pod waits for a claim of another namespace", false, workload("old", "other"), MOUNTING],
  [
    "a pod cannot pull its image",
    false,
    workload("old"),
    {
      ...MOUNTING,
      podStatus: {
        ...SCHEDULED,
        containerStatuses: [{ state: { waiting: { reason: "ErrImagePull" } } }],
      },
    },
  ],
  [
    "a pod finds no node",
    false,
    workload("old"),
    { ...MOUNTING, podStatus: unschedulable("Insufficient cpu") },
  ],
  [
    "a pod finds its claim in use",
    true,
    workload("old"),
    { ...MOUNTING, podStatus: unschedulable("a pod uses a claim with ReadWriteOncePod") },
  ],
])("if %s, the old object goes first: %s", (_, goesFirst, orphan, unready) => {
  const { object, rejection, podStatus, accessMode = "" } = unready;
  const id = keyOf(object);
  const phase = rejection === undefined ? "Stalled" : "Pending";
  const status = {
    objects: [{ id, mode: "enforce", phase, blockers: [] }],
    refusals: rejection === undefined ? [] : [{ id, message: rejection }],
  };
  const ownerReferences = [{ controller: true, uid: "new" }];
  const metadata = { name: "new-1", labels: { app: "new" }, ownerReferences };
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata,
    status: { phase: "Pending", ...podStatus },
  };
  const rollouts = new Map([
    [id, { object, pods: [pod], replicaSets: [] }],
    ["PersistentVolumeClaim/shop/data", { object: { spec: { accessModes: [accessMode] } } }],
  ]);
  expect(findNeededOrphans([orphan], status, rollouts)).toEqual(goesFirst ? [keyOf(orphan)] : []);
});
